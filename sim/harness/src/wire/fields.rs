//! Visits the fields of an encoded message by its schema, without building the message or allocating.

use super::schemas;
use bytes::Bytes;
use model::Uuid;
use protocol::{ApiKey, DecodeError, response_header_version};
use records::codec::Reader;
use records::message::{Field, Schema, Type};

/// The value of a field or of an array element. Nulls, bytes and records are not visited.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Scalar<'a> {
    Bool(bool),
    Integer(i64),
    ErrorCode(i16),
    Float(f64),
    Uuid(Uuid),
    String(&'a [u8]),
}

/// Receives each value with the name of its field, in wire order.
pub(crate) type Visitor<'a> = &'a mut dyn FnMut(&'static str, Scalar<'_>);

/// Visits the body of a request. An API without a schema has no fields.
pub(crate) fn request(api: ApiKey, version: i16, body: Bytes, visit: Visitor<'_>) -> Result<(), DecodeError> {
    schemas::find(api).map_or(Ok(()), |schemas| message(schemas.request, version, Reader::new(body), visit))
}

/// Visits the body in a response frame.
pub(crate) fn response(
    api: ApiKey,
    version: i16,
    frame: Bytes,
    visit: Visitor<'_>,
) -> Result<(), DecodeError> {
    let mut reader = Reader::new(frame);
    let _correlation_id = reader.i32()?;
    if response_header_version(api, version) >= 1 {
        reader.skip_tagged_fields()?;
    }
    schemas::find(api).map_or(Ok(()), |schemas| message(schemas.response, version, reader, visit))
}

fn message(schema: &Schema, version: i16, reader: Reader, visit: Visitor<'_>) -> Result<(), DecodeError> {
    Walk { reader, version, flexible: schema.flexible.contains(version), visit }.structure(schema)
}

struct Walk<'a> {
    reader: Reader,
    version: i16,
    flexible: bool,
    visit: Visitor<'a>,
}

impl Walk<'_> {
    fn structure(&mut self, schema: &Schema) -> Result<(), DecodeError> {
        let version = self.version;
        for field in schema.fields {
            if field.versions.contains(version) && !field.tagged.contains(version) {
                self.field(field)?;
            }
        }
        let tagged = if self.flexible { self.reader.uvarint()? } else { 0 };
        for _ in 0..tagged {
            let (tag, size) = (self.reader.uvarint()?, self.reader.uvarint()? as usize);
            let end = self.reader.position() + size;
            if let Some(field) = schema.fields.iter().find(|it| it.tag == tag && it.tagged.contains(version))
            {
                self.field(field)?;
            }
            self.reader.skip(end.checked_sub(self.reader.position()).ok_or(DecodeError::Truncated)?)?;
        }
        Ok(())
    }

    fn field(&mut self, field: &Field) -> Result<(), DecodeError> {
        let has_null_marker = matches!(field.ty, Type::Struct(_)) && field.nullable.contains(self.version);
        if has_null_marker && self.reader.i8()? < 0 {
            return Ok(());
        }
        self.value(field.name, &field.ty)
    }

    fn value(&mut self, name: &'static str, ty: &Type) -> Result<(), DecodeError> {
        let reader = &mut self.reader;
        let scalar = match ty {
            Type::Bool => Scalar::Bool(reader.bool()?),
            Type::Int8 => Scalar::Integer(reader.i8()?.into()),
            Type::Int16 if name.ends_with("error_code") => Scalar::ErrorCode(reader.i16()?),
            Type::Int16 => Scalar::Integer(reader.i16()?.into()),
            Type::Uint16 => Scalar::Integer(reader.u16()?.into()),
            Type::Int32 => Scalar::Integer(reader.i32()?.into()),
            Type::Uint32 => Scalar::Integer(reader.u32()?.into()),
            Type::Int64 => Scalar::Integer(reader.i64()?),
            Type::Float64 => Scalar::Float(reader.f64()?),
            Type::Uuid => Scalar::Uuid(reader.uuid()?),
            Type::String => match reader.string_length(self.flexible)? {
                Some(length) => Scalar::String(reader.raw(length)?),
                None => return Ok(()),
            },
            Type::Bytes | Type::Records => {
                let length = reader.long_length(self.flexible)?;
                return reader.skip(length.unwrap_or(0));
            }
            Type::Struct(schema) => return self.structure(schema),
            Type::Array(element) => {
                let length = reader.long_length(self.flexible)?.unwrap_or(0);
                if length > reader.remaining() {
                    return Err(DecodeError::Truncated);
                }
                return (0..length).try_for_each(|_| self.value(name, element));
            }
        };
        (self.visit)(name, scalar);
        Ok(())
    }
}

#[cfg(test)]
#[path = "fields_test.rs"]
mod tests;
