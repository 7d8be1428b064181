//! The passes of schema validation over the records of one batch. They do no I/O.
//!
//! The first pass finds the schemas that the records name. If the registry accepts them all and no payload
//! has to be decoded, that is the only pass. Otherwise a second one finds the invalid records.

use bytes::Bytes;
use model::config::{SchemaRule, SchemaValidation};
use records::batch::{BatchError, RecordView, for_each_record};
use schema::wire::{self, KEY_SCHEMA_HEADER, SchemaKey, VALUE_SCHEMA_HEADER};
use schema::{BatchBudget, Schema};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum different schemas in one batch. Each may cost a request to the registry's leader.
const SCHEMAS_MAX: usize = 256;
/// Maximum characters of the reason why one record is invalid.
const REASON_CHARS_MAX: usize = 500;

/// The part of a record that a rule applies to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Field {
    Key,
    Value,
}

impl Field {
    pub(super) fn name(self) -> &'static str {
        match self {
            Field::Key => "key",
            Field::Value => "value",
        }
    }

    pub(super) fn rule(self, validation: &SchemaValidation) -> Option<SchemaRule> {
        match self {
            Field::Key => validation.key,
            Field::Value => validation.value,
        }
    }

    /// The field's schema header and its bytes. `None` if it has no rule or is null, which is always valid.
    #[inline]
    fn of<'a>(
        self,
        record: &RecordView<'a>,
        validation: &SchemaValidation,
    ) -> Option<(Option<&'a [u8]>, &'a [u8])> {
        self.rule(validation)?;
        let (header, data) = match self {
            Field::Key => (KEY_SCHEMA_HEADER, record.key?),
            Field::Value => (VALUE_SCHEMA_HEADER, record.value?),
        };
        Some((record.last_header(header.as_bytes()), data))
    }
}

/// The result of the first pass.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct NamedSchemas {
    pub(super) schemas: BTreeSet<(Field, SchemaKey)>,
    /// Whether a record names no schema, or one beyond [`SCHEMAS_MAX`].
    pub(super) has_invalid: bool,
}

/// Why a field may not use a schema, or else the decoder if payloads are decoded.
pub(super) type Verdict = Result<Option<Decoder>, String>;

/// The verdict on each named schema.
pub(super) type Verdicts = BTreeMap<(Field, SchemaKey), Verdict>;

/// The schema with which payloads are decoded.
pub(super) struct Decoder {
    pub(super) schema: Schema,
    /// Whether the producer may read the schema. The reason why a payload is invalid names its fields.
    pub(super) is_readable: bool,
}

/// An invalid record.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct SchemaFault {
    pub(super) index: i32,
    pub(super) reason: String,
}

/// A batch that has passed `records::batch::Validation`, and the rules for its records.
#[derive(Clone)]
pub(super) struct SchemaScan {
    pub(super) batch: Bytes,
    /// The limit for its decompressed records.
    pub(super) cap_bytes: usize,
    pub(super) validation: SchemaValidation,
}

impl SchemaScan {
    pub(super) fn named_schemas(&self) -> Result<NamedSchemas, BatchError> {
        let (mut named, mut previous) = (NamedSchemas::default(), [None; 2]);
        for_each_record(&self.batch, self.cap_bytes, |record| {
            for field in [Field::Key, Field::Value] {
                let Some((header, data)) = field.of(&record, &self.validation) else { continue };
                match wire::split(header.unwrap_or(data)) {
                    Ok((key, _)) if previous[field as usize].replace(key) == Some(key) => {}
                    Ok((key, _)) if named.schemas.len() < SCHEMAS_MAX => {
                        named.schemas.insert((field, key));
                    }
                    Ok((key, _)) => named.has_invalid |= !named.schemas.contains(&(field, key)),
                    Err(_) => named.has_invalid = true,
                }
            }
        })?;
        Ok(named)
    }

    /// The first invalid records, at most `faults_max` but at least one if there is any.
    pub(super) fn faults(
        &self,
        verdicts: &Verdicts,
        faults_max: usize,
    ) -> Result<Vec<SchemaFault>, BatchError> {
        let (mut faults, mut budget) = (Vec::new(), BatchBudget::default());
        for_each_record(&self.batch, self.cap_bytes, |record| {
            if faults.len() >= faults_max.max(1) {
                return;
            }
            let reason = [Field::Key, Field::Value].into_iter().find_map(|field| {
                let (header, data) = field.of(&record, &self.validation)?;
                let why = check(field, header, data, verdicts, &mut budget).err()?;
                let why: String = why.chars().take(REASON_CHARS_MAX).collect();
                Some(format!("The {} of record {} is invalid: {why}", field.name(), record.index))
            });
            faults.extend(reason.map(|reason| SchemaFault { index: record.index as i32, reason }));
        })?;
        Ok(faults)
    }
}

fn check(
    field: Field,
    header: Option<&[u8]>,
    data: &[u8],
    verdicts: &Verdicts,
    budget: &mut BatchBudget,
) -> Result<(), String> {
    let (key, payload) = wire::unframe(header, data).map_err(|why| why.to_string())?;
    match verdicts.get(&(field, key)) {
        None => Err(format!("the batch names more than {SCHEMAS_MAX} different schemas")),
        Some(Err(why)) => Err(why.clone()),
        Some(Ok(None)) => Ok(()),
        Some(Ok(Some(Decoder { schema, is_readable }))) => {
            schema.validate_in_batch(&payload, budget).map_err(|why| match is_readable {
                true => format!("it does not match the schema with {key}: {why}"),
                false => format!("it does not match the schema with {key}, which the client may not read"),
            })
        }
    }
}

#[cfg(test)]
#[path = "schema_scan_test.rs"]
mod tests;
