//! Encodes the top-level fields of a record one by one, without a JSON value.
//!
//! This covers the usual columns of a table. For any other value, and for the message about an invalid one,
//! the caller uses the general encoder.

use super::AvroSchema;
use super::encode::{Encoder, Syntax, write_bytes, write_long};
use super::logical::{Logical, decimal};
use super::types::{Kind, Type, TypeId};
use crate::{FieldValue, Temporal};

/// An integer with more characters may change when it becomes a `double`.
const EXACT_INTEGER_CHARS: usize = 15;

impl AvroSchema {
    /// The kind of date or time of each top-level field that holds only such values, or null.
    pub(crate) fn temporal_fields(&self) -> Vec<Option<Temporal>> {
        let Kind::Record(record) = &self.types[self.root].kind else { return Vec::new() };
        record.fields.iter().map(|field| self.only_type(field.type_id)?.1.logical?.temporal()).collect()
    }

    /// Appends the field at `index`, and returns whether that was possible.
    pub(crate) fn encode_field(&self, index: usize, value: FieldValue<'_>, out: &mut Vec<u8>) -> bool {
        let Kind::Record(record) = &self.types[self.root].kind else { return false };
        let field = &record.fields[index];
        match (value, &self.types[field.type_id].kind) {
            (FieldValue::Omitted, _) => {
                let mut encoder = Encoder::new(self, 1, std::mem::take(out));
                let is_encoded = encoder.omitted(field, Syntax::Plain, 1).is_ok();
                *out = encoder.out;
                is_encoded
            }
            (FieldValue::Null, Kind::Union(branches)) => {
                let branch = branches.iter().position(|&id| matches!(self.types[id].kind, Kind::Null));
                branch.map(|branch| write_long(branch as i64, out)).is_some()
            }
            _ => self.only_type(field.type_id).is_some_and(|(branch, of)| {
                if let Some(branch) = branch {
                    write_long(branch, out);
                }
                scalar(of, value, out).is_some()
            }),
        }
    }

    /// The type itself, or the branch that is not null in a union with null, with its index.
    fn only_type(&self, id: TypeId) -> Option<(Option<i64>, &Type)> {
        let Kind::Union(branches) = &self.types[id].kind else { return Some((None, &self.types[id])) };
        let is_null = |id: TypeId| matches!(self.types[id].kind, Kind::Null);
        match branches[..] {
            [only] => Some((Some(0), &self.types[only])),
            [first, second] if is_null(first) => Some((Some(1), &self.types[second])),
            [first, second] if is_null(second) => Some((Some(0), &self.types[first])),
            _ => None,
        }
    }
}

fn scalar(of: &Type, value: FieldValue<'_>, out: &mut Vec<u8>) -> Option<()> {
    match (&of.kind, value, of.logical) {
        (Kind::String, FieldValue::Text(text), _) => write_bytes(text.as_bytes(), out),
        (Kind::Boolean, FieldValue::Boolean(value), _) => out.push(u8::from(value)),
        (Kind::Int | Kind::Long, ..) => {
            let number: i64 = match (value, of.logical) {
                (FieldValue::Number(digits), _) => digits.parse().ok()?,
                (FieldValue::Text(text), Some(logical)) => logical.text_to_integer(text).ok()?,
                _ => return None,
            };
            if matches!(of.kind, Kind::Int) {
                i32::try_from(number).ok()?;
            }
            write_long(number, out);
        }
        (Kind::Double, FieldValue::Number(text), _) => out.extend_from_slice(&double(text)?.to_le_bytes()),
        (Kind::Float, FieldValue::Number(text), _) => {
            let float = Some(double(text)? as f32).filter(|float| float.is_finite())?;
            out.extend_from_slice(&float.to_le_bytes());
        }
        (Kind::Enum(symbols), FieldValue::Text(text), _) => {
            write_long(*symbols.positions.get(text)? as i64, out);
        }
        (Kind::Bytes, FieldValue::Text(text), Some(Logical::Decimal { precision, scale })) => {
            let unscaled = decimal::parse_short(text, precision, scale)?;
            // The shortest two's complement keeps one sign bit.
            let redundant_bits = (unscaled ^ (unscaled >> 63)).leading_zeros() as usize - 1;
            write_bytes(&unscaled.to_be_bytes()[redundant_bits / 8..], out);
        }
        _ => return None,
    }
    Some(())
}

fn double(text: &str) -> Option<f64> {
    if text.len() > EXACT_INTEGER_CHARS && !text.contains(['.', 'e', 'E']) {
        return None;
    }
    text.parse().ok().filter(|number: &f64| number.is_finite())
}

#[cfg(test)]
#[path = "row_prop.rs"]
mod properties;
