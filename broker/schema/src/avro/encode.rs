//! Converts a JSON value to a payload.
//!
//! `apache-avro` writes the decimal "12.50" as 2112952865.76, and drops fields in a union of records.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Map, Value};

use super::AvroSchema;
use super::logical::Logical;
use super::types::{Kind, Record, RecordField, Type, TypeId};
use crate::budget::{Budget, too_expensive};
use crate::error::shorten;
use crate::limits::{AVRO_ENCODE_BASE_STEPS, AVRO_ENCODE_STEPS_PER_VALUE, MAX_CONVERTED_BYTES};
use crate::{DataError, JsonForm};

/// The bytes of a string or a key that count as one more value.
const BYTES_PER_STEP: usize = 64;

/// Up to this size, an `f64` holds every whole number.
const MAX_EXACT_DOUBLE: f64 = (1u64 << 53) as f64;

pub(super) fn encode(schema: &AvroSchema, value: &Value, form: JsonForm) -> Result<Vec<u8>, DataError> {
    let mut encoder = Encoder::new(schema, size(value), Vec::new());
    let syntax = if form == JsonForm::Plain { Syntax::Plain } else { Syntax::Standard };
    encoder.value(schema.root, value, syntax, 0)?;
    Ok(encoder.out)
}

/// The two JSON forms, and the form of a field's default: standard, but with unions unwrapped.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Syntax {
    Standard,
    Plain,
    Default,
}

pub(super) struct Encoder<'a> {
    pub(super) types: &'a [Type],
    /// Bounds the attempts at union branches and the expansion of defaults.
    pub(super) budget: Budget,
    pub(super) out: Vec<u8>,
}

impl<'a> Encoder<'a> {
    /// An encoder that appends to `out`, with the budget for JSON that has this many values.
    pub(super) fn new(schema: &'a AvroSchema, values: usize, out: Vec<u8>) -> Encoder<'a> {
        let steps = values.saturating_mul(AVRO_ENCODE_STEPS_PER_VALUE).saturating_add(AVRO_ENCODE_BASE_STEPS);
        Encoder { types: &schema.types, budget: Budget::new(steps), out }
    }

    pub(super) fn value(
        &mut self,
        id: TypeId,
        value: &Value,
        syntax: Syntax,
        depth: usize,
    ) -> Result<(), DataError> {
        self.budget.enter_value(own_size(value), depth)?;
        let of = &self.types[id];
        match (&of.kind, value) {
            (Kind::Union(branches), _) if syntax == Syntax::Standard => {
                self.wrapped(branches, value, depth)?
            }
            (Kind::Union(branches), _) => self.unwrapped(branches, value, syntax, depth)?,
            (Kind::Record(record), Value::Object(members)) => self.record(record, members, syntax, depth)?,
            (Kind::Array(id), Value::Array(items)) => {
                self.start_block(items.len());
                for (index, item) in items.iter().enumerate() {
                    self.value(*id, item, syntax, depth + 1).map_err(|error| error.in_item(index))?;
                }
                self.out.push(0);
            }
            (Kind::Map(id), Value::Object(members)) => {
                self.start_block(members.len());
                for (key, member) in members {
                    self.bytes(key.as_bytes());
                    self.value(*id, member, syntax, depth + 1).map_err(|error| error.in_field(key))?;
                }
                self.out.push(0);
            }
            _ => self.scalar(of, value, syntax).map_err(DataError::new)?,
        }
        if self.out.len() > MAX_CONVERTED_BYTES {
            return Err(DataError::new(format!(
                "the payload exceeds the limit of {MAX_CONVERTED_BYTES} bytes"
            )));
        }
        Ok(())
    }

    fn record(
        &mut self,
        record: &Record,
        members: &Map<String, Value>,
        syntax: Syntax,
        depth: usize,
    ) -> Result<(), DataError> {
        if syntax != Syntax::Default
            && let Some(unknown) = members.keys().find(|key| !record.positions.contains_key(*key))
        {
            return Err(DataError::new("the schema has no such field").in_field(unknown));
        }
        for field in &record.fields {
            let encoded = match members.get(&field.name) {
                Some(value) => self.value(field.type_id, value, syntax, depth + 1),
                None => self.omitted(field, syntax, depth + 1),
            };
            encoded.map_err(|error| error.in_field(&field.name))?;
        }
        Ok(())
    }

    pub(super) fn omitted(
        &mut self,
        field: &RecordField,
        syntax: Syntax,
        depth: usize,
    ) -> Result<(), DataError> {
        if let Some((_, default)) = &field.default {
            self.value(field.type_id, default, Syntax::Default, depth)
        } else if syntax == Syntax::Plain && self.value(field.type_id, &Value::Null, syntax, depth).is_ok() {
            Ok(())
        } else if self.budget.is_exhausted() {
            Err(too_expensive())
        } else {
            Err(DataError::new("the field is missing and has no default"))
        }
    }

    /// A union's value in Avro's JSON encoding: null, or an object whose only key names the branch.
    fn wrapped(&mut self, branches: &[TypeId], value: &Value, depth: usize) -> Result<(), DataError> {
        self.budget.enter_value(branches.len() / 8, depth)?;
        let named = match value {
            Value::Null => Some(("null", value)),
            Value::Object(members) if members.len() == 1 => {
                members.iter().next().map(|(k, v)| (k.as_str(), v))
            }
            _ => None,
        };
        let chosen = named.and_then(|(name, inner)| {
            Some((branches.iter().position(|&id| self.types[id].branch_name() == name)?, inner))
        });
        let Some((index, inner)) = chosen else {
            return Err(DataError::new(format!(
                "expected an object whose only key names a branch of the union {}, found {}",
                self.list(branches),
                describe(value)
            )));
        };
        self.long(index as i64);
        self.value(branches[index], inner, Syntax::Standard, depth)
    }

    /// A union's value without a wrapper takes the first branch that accepts it.
    fn unwrapped(
        &mut self,
        branches: &[TypeId],
        value: &Value,
        syntax: Syntax,
        depth: usize,
    ) -> Result<(), DataError> {
        self.budget.enter_value(branches.len() / 8, depth)?;
        let (types, start) = (self.types, self.out.len());
        let mut closest: Option<DataError> = None;
        for wanted in 0..=LAST_PREFERENCE {
            for (index, &id) in branches.iter().enumerate() {
                if preference(&types[id], value, syntax) != Some(wanted) {
                    continue;
                }
                self.long(index as i64);
                match self.value(id, value, syntax, depth) {
                    Ok(()) => return Ok(()),
                    Err(error) if self.budget.is_exhausted() => return Err(error),
                    Err(error) if closest.as_ref().is_some_and(|best| levels(best) >= levels(&error)) => {}
                    Err(error) => closest = Some(error),
                }
                self.out.truncate(start);
            }
        }
        Err(closest.unwrap_or_else(|| {
            DataError::new(format!("expected one of {}, found {}", self.list(branches), describe(value)))
        }))
    }

    fn scalar(&mut self, of: &Type, value: &Value, syntax: Syntax) -> Result<(), String> {
        let logical = of.logical.filter(|_| syntax == Syntax::Plain);
        let mismatch = || format!("expected {}, found {}", of.describe(), describe(value));
        let out_of_range = || format!("{} is out of range for {}", describe(value), of.describe());
        match (&of.kind, value) {
            (Kind::Null, Value::Null) => {}
            (Kind::Boolean, Value::Bool(value)) => self.out.push(u8::from(*value)),
            (Kind::Int | Kind::Long, _) => {
                let number = match (value, logical) {
                    (Value::String(text), Some(logical)) => logical.text_to_integer(text)?,
                    _ if value.is_u64() => value.as_i64().ok_or_else(out_of_range)?,
                    _ => whole_number(value).ok_or_else(mismatch)?,
                };
                if matches!(of.kind, Kind::Int) && i32::try_from(number).is_err() {
                    return Err(out_of_range());
                }
                self.long(number);
            }
            (Kind::Float, _) => {
                let wide = float(value).ok_or_else(mismatch)?;
                if wide.is_finite() && (wide as f32).is_infinite() {
                    return Err(out_of_range());
                }
                self.out.extend((wide as f32).to_le_bytes());
            }
            (Kind::Double, _) => self.out.extend(float(value).ok_or_else(mismatch)?.to_le_bytes()),
            (Kind::String, Value::String(text)) => self.bytes(text.as_bytes()),
            (Kind::Enum(symbols), Value::String(text)) => match symbols.positions.get(text) {
                Some(&position) => self.long(position as i64),
                None => return Err(format!("{} is not a symbol of {}", describe(value), of.describe())),
            },
            (Kind::Bytes, _) => self.bytes(&binary(value, logical, syntax, None).ok_or_else(mismatch)??),
            (Kind::Fixed(size), _) => {
                let bytes = binary(value, logical, syntax, Some(*size)).ok_or_else(mismatch)??;
                if bytes.len() != *size {
                    return Err(format!("{} has {size} bytes, not {}", of.describe(), bytes.len()));
                }
                self.out.extend(bytes);
            }
            _ => return Err(mismatch()),
        }
        Ok(())
    }

    pub(super) fn start_block(&mut self, items: usize) {
        if items > 0 {
            self.long(items as i64);
        }
    }

    fn bytes(&mut self, bytes: &[u8]) {
        write_bytes(bytes, &mut self.out);
    }

    fn long(&mut self, value: i64) {
        write_long(value, &mut self.out);
    }

    fn list(&self, branches: &[TypeId]) -> String {
        let names: Vec<_> = branches.iter().take(32).map(|&id| self.types[id].branch_name()).collect();
        format!("[{}]", shorten(&names.join(", ")))
    }
}

pub(super) fn write_bytes(bytes: &[u8], out: &mut Vec<u8>) {
    write_long(bytes.len() as i64, out);
    out.extend_from_slice(bytes);
}

pub(super) fn write_long(value: i64, out: &mut Vec<u8>) {
    let mut zigzag = ((value << 1) ^ (value >> 63)) as u64;
    while zigzag >= 0x80 {
        out.push(zigzag as u8 | 0x80);
        zigzag >>= 7;
    }
    out.push(zigzag as u8);
}

const LAST_PREFERENCE: u8 = 2;

/// When a branch is tried for `value`: lowest first, and never if the JSON type rules it out. In plain JSON,
/// branches that would round a number or reinterpret a string come last.
fn preference(branch: &Type, value: &Value, syntax: Syntax) -> Option<u8> {
    let is_plain = syntax == Syntax::Plain;
    let preference = match (&branch.kind, value) {
        (Kind::Null, Value::Null)
        | (Kind::Boolean, Value::Bool(_))
        | (Kind::Int | Kind::Long, Value::Number(_))
        | (Kind::String | Kind::Enum(_), Value::String(_))
        | (Kind::Array(_), Value::Array(_))
        | (Kind::Map(_) | Kind::Record(_), Value::Object(_)) => 0,
        (Kind::Int | Kind::Long | Kind::Bytes | Kind::Fixed(_), Value::String(_) | Value::Number(_))
            if is_plain && branch.logical.is_some() =>
        {
            0
        }
        (Kind::Double, Value::Number(_) | Value::String(_))
        | (Kind::Bytes | Kind::Fixed(_), Value::String(_)) => 1,
        (Kind::Float, Value::Number(_) | Value::String(_)) => LAST_PREFERENCE,
        _ => return None,
    };
    Some(if is_plain { preference } else { 0 })
}

/// The bytes that `value` stands for, or `None` if it has the wrong JSON type.
fn binary(
    value: &Value,
    logical: Option<Logical>,
    syntax: Syntax,
    size: Option<usize>,
) -> Option<Result<Vec<u8>, String>> {
    Some(match (value, logical) {
        (_, Some(logical)) => logical.value_to_bytes(value, size)?,
        (Value::String(text), None) if syntax == Syntax::Plain => {
            STANDARD.decode(text).map_err(|_| format!("expected bytes as base64, found {}", describe(value)))
        }
        (Value::String(text), None) => {
            let byte = |c| u8::try_from(c).map_err(|_| format!("{c:?} is above U+00FF, so it is not a byte"));
            text.chars().map(byte).collect()
        }
        _ => return None,
    })
}

fn whole_number(value: &Value) -> Option<i64> {
    let is_whole = |number: &f64| number.fract() == 0.0 && number.abs() < MAX_EXACT_DOUBLE;
    value.as_i64().or_else(|| value.as_f64().filter(is_whole).map(|number| number as i64))
}

fn float(value: &Value) -> Option<f64> {
    match value.as_str() {
        Some("NaN") => Some(f64::NAN),
        Some("Infinity") => Some(f64::INFINITY),
        Some("-Infinity") => Some(f64::NEG_INFINITY),
        _ => value.as_f64(),
    }
}

fn describe(value: &Value) -> String {
    match value {
        Value::Array(_) => "an array".to_owned(),
        Value::Object(_) => "an object".to_owned(),
        Value::String(text) => format!("{:?}", shorten(text)),
        scalar => scalar.to_string(),
    }
}

/// How deep inside a value an error is. The branch with the deepest error is probably the intended one.
fn levels(error: &DataError) -> usize {
    usize::from(!error.path.is_empty()) + error.path.matches(['.', '[']).count()
}

/// The steps for a value without its items and members.
fn own_size(value: &Value) -> usize {
    1 + match value {
        Value::String(text) => text.len() / BYTES_PER_STEP,
        Value::Object(members) => members.keys().map(|key| 1 + key.len() / BYTES_PER_STEP).sum(),
        _ => 0,
    }
}

fn size(value: &Value) -> usize {
    let (mut total, mut pending) = (0, vec![value]);
    while let Some(value) = pending.pop() {
        total += own_size(value);
        match value {
            Value::Array(items) => pending.extend(items),
            Value::Object(members) => pending.extend(members.values()),
            _ => {}
        }
    }
    total
}

#[cfg(test)]
#[path = "encode_test.rs"]
mod tests;

#[cfg(test)]
#[path = "encode_prop.rs"]
mod properties;
