//! Avro schemas, with the behaviour of Apache Avro's Java library, which Confluent's registry uses.

mod compatibility;
mod cursor;
mod declarations;
mod decode;
mod defaults;
mod encode;
mod large;
mod logical;
mod resolve;
mod row;
mod text;
mod types;
mod validate;

#[cfg(test)]
mod fixture_test;
#[cfg(test)]
mod java_test;

use serde_json::Value;

use crate::origin::Origin;
use crate::{DataError, Dependency, Field, FieldType, Incompatibility, JsonForm, ParseError};
use logical::Logical;
use types::{Kind, Type, TypeId};

/// A parsed Avro schema.
pub(crate) struct AvroSchema {
    types: Vec<Type>,
    root: TypeId,
    canonical: String,
    normalized: String,
}

impl AvroSchema {
    pub(crate) fn parse(
        text: &str,
        dependencies: &[Dependency<'_>],
        origin: Origin,
    ) -> Result<AvroSchema, ParseError> {
        let resolved = resolve::resolve(text, dependencies, origin)?;
        declarations::check(&resolved, origin)?;
        if origin == Origin::New {
            defaults::check(&resolved)?;
        }
        let (canonical, normalized) = (text::canonical(&resolved)?, text::normalized(&resolved)?);
        Ok(AvroSchema { types: resolved.types, root: resolved.root, canonical, normalized })
    }

    pub(crate) fn canonical(&self) -> &str {
        &self.canonical
    }

    pub(crate) fn normalized(&self) -> &str {
        &self.normalized
    }

    pub(crate) fn record_name(&self) -> Option<&str> {
        self.types[self.root].named.as_ref().map(|named| named.name.full())
    }

    pub(crate) fn fields(&self) -> Option<Vec<Field>> {
        let Kind::Record(record) = &self.types[self.root].kind else { return None };
        let describe = |field: &types::RecordField| {
            let branches = match &self.types[field.type_id].kind {
                Kind::Union(branches) => branches.as_slice(),
                _ => std::slice::from_ref(&field.type_id),
            };
            let kinds: Vec<_> = branches.iter().filter_map(|&id| field_type(&self.types[id])).collect();
            let kind = kinds.first().copied().filter(|first| kinds.iter().all(|kind| kind == first));
            let nullable = kinds.len() < branches.len();
            Field {
                name: field.name.clone(),
                kind: kind.unwrap_or(FieldType::Any),
                nullable,
                optional: nullable || field.default.is_some(),
            }
        };
        Some(record.fields.iter().map(describe).collect())
    }

    pub(crate) fn validate(&self, payload: &[u8], batch: &mut crate::BatchBudget) -> Result<(), DataError> {
        validate::validate(self, payload, batch)
    }

    pub(crate) fn encode(&self, value: &Value, form: JsonForm) -> Result<Vec<u8>, DataError> {
        encode::encode(self, value, form)
    }

    pub(crate) fn decode(&self, payload: &[u8], form: JsonForm) -> Result<String, DataError> {
        decode::decode(self, payload, form)
    }

    pub(crate) fn incompatibilities(&self, writer: &AvroSchema) -> Vec<Incompatibility> {
        compatibility::check(self, writer)
    }
}

/// The canonical text of a stored schema, with each referenced type defined where it is first used.
pub(crate) fn inline_references(text: &str, dependencies: &[Dependency<'_>]) -> Result<String, ParseError> {
    let mut resolved = resolve::resolve(text, dependencies, Origin::Stored)?;
    resolved.imported.clear();
    text::canonical(&resolved)
}

/// What a type holds in plain JSON, or `None` for null.
fn field_type(of: &Type) -> Option<FieldType> {
    Some(match (&of.kind, of.logical) {
        (Kind::Null, _) => return None,
        (_, Some(Logical::Decimal { .. })) => FieldType::Decimal,
        (_, Some(_)) | (Kind::String | Kind::Bytes | Kind::Fixed(_) | Kind::Enum(_), _) => FieldType::Text,
        (Kind::Boolean, _) => FieldType::Boolean,
        (Kind::Int | Kind::Long, _) => FieldType::Integer,
        (Kind::Float | Kind::Double, _) => FieldType::Number,
        (Kind::Array(_) | Kind::Map(_) | Kind::Record(_), _) => FieldType::Nested,
        (Kind::Union(_), _) => FieldType::Any,
    })
}
