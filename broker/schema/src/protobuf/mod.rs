//! Protocol Buffers schemas, in proto2 and proto3.
//!
//! A schema arrives as `.proto` text or as a base64 `FileDescriptorProto`. A descriptor is first printed as
//! text, so both forms pass the same checks and end in the same canonical text. protox parses the text and
//! prost-reflect resolves its names. Payloads are read and written here, directly in the wire format, so that
//! errors have a path and every step has a limit.
//!
//! A schema that `protoc` would reject gets a second attempt with the rules of other registries.

mod built_in;
mod compatibility;
mod compile;
mod decode;
mod descriptor;
mod encode;
mod guard;
mod indexes;
mod names;
mod options;
mod print;
mod tolerant;
mod validate;
mod well_known;
mod wire;
mod written_options;

#[cfg(test)]
mod fixture_test;

use prost_reflect::{Cardinality, FileDescriptor, MessageDescriptor};
use serde_json::Value;

use self::compile::Linked;
use self::names::Names;
use self::print::Style;
use self::validate::RequiredFields;
use crate::limits::MAX_SCHEMA_BYTES;
use crate::origin::Origin;
use crate::{DataError, Dependency, Field, FieldType, Incompatibility, JsonForm, ParseError, Temporal};

/// One `.proto` file, linked with its imports.
pub(crate) struct ProtobufSchema {
    file: FileDescriptor,
    /// The file that message indexes refer to: `file`, or the one file that it only re-exports.
    types: FileDescriptor,
    required: RequiredFields,
    canonical: String,
    normalized: String,
    record_name: Option<String>,
    /// The canonical text of `file`, if that had to be repaired.
    repaired: Option<String>,
    /// Whether the schema was given as a descriptor.
    is_descriptor: bool,
    /// Why no payload can be read or written.
    ambiguity: Option<String>,
}

impl ProtobufSchema {
    /// Parses a schema by the rules of `protoc`, or else by those of other registries.
    pub(crate) fn parse_from(
        text: &str,
        dependencies: &[Dependency<'_>],
        origin: Origin,
    ) -> Result<ProtobufSchema, ParseError> {
        match ProtobufSchema::parse(text, dependencies) {
            Err(ParseError::Invalid(_) | ParseError::InvalidDependency { .. }) => {
                ProtobufSchema::new(text, &|text| tolerant::link(text, dependencies, origin))
            }
            result => result,
        }
    }

    /// Parses a schema by the rules of `protoc`.
    fn parse(text: &str, dependencies: &[Dependency<'_>]) -> Result<ProtobufSchema, ParseError> {
        ProtobufSchema::new(text, &|text| compile::link(text, dependencies).map(Linked::from))
    }

    fn new(text: &str, link: compile::Link<'_>) -> Result<ProtobufSchema, ParseError> {
        let Linked { file, written, ambiguity } = compile::compile(text, link)?;
        let pool = file.parent_pool();
        let (tree, names) = (descriptor::tree(pool, &file.encode_to_vec())?, Names::of(pool));
        let print = |style| print::file(&tree, Some(&names), style);
        let repaired = written.is_some().then(|| print(Style::Canonical));
        let [canonical, normalized] =
            written.unwrap_or_else(|| [Style::Canonical, Style::Normalized].map(print));
        // The registry stores these texts, so they must be within the limits when it parses them again.
        for text in [&canonical, &normalized] {
            guard::at_most(text.len(), MAX_SCHEMA_BYTES, "bytes in canonical form")?;
            guard::prepare_text(text)?;
        }
        let declares_types = file.messages().len() + file.enums().len() > 0;
        let types = match file.public_dependencies().next() {
            Some(exported) if !declares_types && file.dependencies().len() == 1 => exported,
            _ => file.clone(),
        };
        let first_message = types.messages().next().map(|message| message.full_name().to_owned());
        let record_name = first_message.or_else(|| Some(types.enums().next()?.full_name().to_owned()));
        let required = RequiredFields::of(pool);
        let is_descriptor = descriptor::from_base64(text).is_some();
        Ok(ProtobufSchema {
            file,
            types,
            required,
            canonical,
            normalized,
            record_name,
            repaired,
            is_descriptor,
            ambiguity,
        })
    }

    pub(crate) fn is_descriptor_of(&self, stored: &ProtobufSchema) -> bool {
        let [ours, theirs] =
            [self, stored].map(|schema| schema.repaired.as_ref().unwrap_or(&schema.canonical));
        self.is_descriptor && ours == theirs
    }

    pub(crate) fn canonical(&self) -> &str {
        &self.canonical
    }

    pub(crate) fn normalized(&self) -> &str {
        &self.normalized
    }

    pub(crate) fn serialized(&self) -> String {
        descriptor::serialize(&self.file)
    }

    pub(crate) fn record_name(&self) -> Option<&str> {
        self.record_name.as_deref()
    }

    /// The fields of the first message, by number.
    pub(crate) fn fields(&self) -> Option<Vec<Field>> {
        let message = self.first_message().ok()?;
        let fields = message.fields().map(|field| {
            let repeated = field.cardinality() == Cardinality::Repeated;
            let optional = field.cardinality() != Cardinality::Required;
            let kind = if repeated { FieldType::Nested } else { well_known::field_type(&field.kind()) };
            Field { name: field.name().to_owned(), kind, nullable: optional, optional }
        });
        Some(fields.collect())
    }

    pub(crate) fn fields_without_presence(&self) -> Vec<usize> {
        let Ok(message) = self.first_message() else { return Vec::new() };
        let fields = message.fields().enumerate();
        fields.filter(|(_, field)| !field.supports_presence()).map(|(index, _)| index).collect()
    }

    pub(crate) fn temporal_fields(&self) -> Vec<Option<Temporal>> {
        let Ok(message) = self.first_message() else { return Vec::new() };
        let timestamp = well_known::Form::Text(well_known::Text::Timestamp);
        let fields = message.fields().map(|field| {
            let is_timestamp = field.kind().as_message().is_some_and(|of| well_known::form(of) == timestamp);
            (is_timestamp && !field.is_list()).then_some(Temporal::Timestamp { digits: 9, is_local: false })
        });
        fields.collect()
    }

    pub(crate) fn validate(&self, mut payload: &[u8]) -> Result<(), DataError> {
        let message = indexes::read(self.payload_types()?, &mut payload)?;
        validate::message(&self.required, &message, payload, 0)
    }

    /// Encodes `value` as the first message. The two JSON forms are both accepted.
    pub(crate) fn encode(&self, value: &Value, _: JsonForm) -> Result<Vec<u8>, DataError> {
        encode::payload(&self.required, &self.first_message()?, value)
    }

    pub(crate) fn decode(&self, mut payload: &[u8], form: JsonForm) -> Result<String, DataError> {
        let message = indexes::read(self.payload_types()?, &mut payload)?;
        decode::json(&message, payload, form)
    }

    /// Why this schema cannot read what `writer` wrote.
    pub(crate) fn incompatibilities(&self, writer: &ProtobufSchema) -> Vec<Incompatibility> {
        compatibility::check(&self.types, &writer.types)
    }

    fn first_message(&self) -> Result<MessageDescriptor, DataError> {
        self.payload_types()?
            .messages()
            .next()
            .ok_or_else(|| DataError::new("the schema declares no message"))
    }

    fn payload_types(&self) -> Result<&FileDescriptor, DataError> {
        match &self.ambiguity {
            Some(cause) => Err(DataError::new(format!("the schema is ambiguous: {cause}"))),
            None => Ok(&self.types),
        }
    }
}
