//! Converts a payload to JSON text.
//!
//! `apache-avro` fails at a NaN or an empty UUID, and by default allocates 224 MB for four damaged bytes.

use std::fmt::{Debug, Write};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use super::AvroSchema;
use super::cursor::{Blocks, Cursor};
use super::logical::Logical;
use super::types::{Kind, Type, TypeId};
use crate::limits::MAX_CONVERTED_BYTES;
use crate::tree::{quote, separate, write_key};
use crate::{DataError, JsonForm};

pub(super) fn decode(schema: &AvroSchema, payload: &[u8], form: JsonForm) -> Result<String, DataError> {
    let out = String::with_capacity(2 * payload.len().min(1 << 10));
    let mut decoder = Decoder { types: &schema.types, form, cursor: Cursor::new(payload), out };
    decoder.value(schema.root, 0)?;
    decoder.cursor.finish()?;
    Ok(decoder.out)
}

struct Decoder<'a> {
    types: &'a [Type],
    form: JsonForm,
    cursor: Cursor<'a>,
    out: String,
}

impl Decoder<'_> {
    fn value(&mut self, id: TypeId, depth: usize) -> Result<(), DataError> {
        self.cursor.budget.enter_value(1, depth)?;
        let of = &self.types[id];
        match &of.kind {
            Kind::Union(branches) => {
                let branch = self.cursor.branch(branches)?;
                if self.form == JsonForm::Plain || matches!(self.types[branch].kind, Kind::Null) {
                    return self.value(branch, depth);
                }
                self.out.push('{');
                write_key(self.types[branch].branch_name(), &mut self.out);
                self.value(branch, depth)?;
                self.out.push('}');
            }
            Kind::Array(item) => {
                self.out.push('[');
                let (mut blocks, mut index) = (Blocks::default(), 0);
                while self.cursor.has_item(&mut blocks)? {
                    separate(&mut self.out);
                    self.value(*item, depth + 1).map_err(|error| error.in_item(index))?;
                    index += 1;
                }
                self.out.push(']');
            }
            Kind::Map(value) => {
                self.out.push('{');
                let mut blocks = Blocks::default();
                while self.cursor.has_item(&mut blocks)? {
                    let key = self.cursor.string()?;
                    self.member(key, *value, depth)?;
                }
                self.out.push('}');
            }
            Kind::Record(record) => {
                self.out.push('{');
                record.fields.iter().try_for_each(|field| self.member(&field.name, field.type_id, depth))?;
                self.out.push('}');
            }
            _ => self.scalar(of)?,
        }
        if self.out.len() > MAX_CONVERTED_BYTES {
            return Err(DataError::new(format!("the JSON exceeds the limit of {MAX_CONVERTED_BYTES} bytes")));
        }
        Ok(())
    }

    fn member(&mut self, key: &str, id: TypeId, depth: usize) -> Result<(), DataError> {
        write_key(key, &mut self.out);
        self.value(id, depth + 1).map_err(|error| error.in_field(key))
    }

    fn scalar(&mut self, of: &Type) -> Result<(), DataError> {
        let logical = of.logical.filter(|_| self.form == JsonForm::Plain);
        let (cursor, out) = (&mut self.cursor, &mut self.out);
        match &of.kind {
            Kind::Boolean => out.push_str(if cursor.boolean()? { "true" } else { "false" }),
            Kind::Int => write_integer(cursor.int()?.into(), logical, out),
            Kind::Long => write_integer(cursor.long()?, logical, out),
            Kind::Float => write_float(f32::from_le_bytes(cursor.array()?), out),
            Kind::Double => write_float(f64::from_le_bytes(cursor.array()?), out),
            Kind::String => quote(cursor.string()?, out),
            Kind::Enum(symbols) => quote(cursor.symbol(symbols)?, out),
            Kind::Bytes => quote(&bytes_text(cursor.bytes()?, logical, self.form)?, out),
            Kind::Fixed(size) => quote(&bytes_text(cursor.take(*size)?, logical, self.form)?, out),
            _ => out.push_str("null"),
        }
        Ok(())
    }
}

/// A date or time that has no text, such as one after the year 9999, stays a number.
fn write_integer(value: i64, logical: Option<Logical>, out: &mut String) {
    match logical.and_then(|logical| logical.integer_to_text(value)) {
        Some(text) => quote(&text, out),
        None => _ = write!(out, "{value}"),
    }
}

fn write_float(value: impl Into<f64> + Copy + Debug, out: &mut String) {
    match value.into() {
        f64::INFINITY => quote("Infinity", out),
        f64::NEG_INFINITY => quote("-Infinity", out),
        wide if wide.is_nan() => quote("NaN", out),
        _ => _ = write!(out, "{value:?}"),
    }
}

fn bytes_text(bytes: &[u8], logical: Option<Logical>, form: JsonForm) -> Result<String, DataError> {
    match (logical, form) {
        (Some(logical), _) => logical.bytes_to_text(bytes).map_err(DataError::new),
        (None, JsonForm::Plain) => Ok(STANDARD.encode(bytes)),
        (None, JsonForm::Standard) => Ok(bytes.iter().copied().map(char::from).collect()),
    }
}
