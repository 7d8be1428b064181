//! Converts JSON to an encoded message, by Protobuf's JSON mapping.
//!
//! A field may have the schema's name or its JSON name, and a number may be a string. Fields are written in
//! the order of their numbers and map entries in the order of their keys, so one value has one encoding.
//!
//! `DynamicMessage` rejects the largest float, and writes `null` in a repeated `Value` as one element.

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use prost_reflect::{EnumDescriptor, Kind, MessageDescriptor};
use serde_json::{Map, Value};

use super::indexes::FIRST_MESSAGE;
use super::validate::{self, RequiredFields};
use super::well_known::{self, Form};
use super::wire::{self, Declared, Item, write_field, zigzag};
use crate::DataError;
use crate::error::shorten;
use crate::limits::MAX_CONVERTED_BYTES;

/// The largest integer that a JSON number with a fraction or an exponent holds exactly.
const MAX_EXACT_FLOAT: f64 = (1u64 << 53) as f64;

/// The payload for `value` as `message`, which is the first of its file.
pub(super) fn payload(
    required: &RequiredFields,
    message: &MessageDescriptor,
    value: &Value,
) -> Result<Vec<u8>, DataError> {
    let mut payload = vec![FIRST_MESSAGE];
    payload.extend(Encoder { required }.message(message, value, 0)?);
    if payload.len() > MAX_CONVERTED_BYTES {
        return Err(DataError::new(format!("the value exceeds the limit of {MAX_CONVERTED_BYTES} bytes")));
    }
    Ok(payload)
}

struct Encoder<'a> {
    required: &'a RequiredFields,
}

impl Encoder<'_> {
    fn message(
        &self,
        message: &MessageDescriptor,
        value: &Value,
        depth: usize,
    ) -> Result<Vec<u8>, DataError> {
        wire::check_depth(depth)?;
        let number = match (well_known::form(message), value) {
            (Form::Object, Value::Object(object)) => return self.object(message, object, None, depth),
            (Form::Any, Value::Object(object)) => return self.any(message, object, depth),
            (Form::Object | Form::Any, _) => return Err(expected("an object", value)),
            (Form::Text(kind), Value::String(text)) => return kind.parse(text),
            (Form::Text(kind), _) => return Err(expected(kind.description(), value)),
            (Form::OnlyField, _) | (Form::Value, Value::Null) => 1,
            (Form::Value, Value::Number(_)) => 2,
            (Form::Value, Value::String(_)) => 3,
            (Form::Value, Value::Bool(_)) => 4,
            (Form::Value, Value::Object(_)) => 5,
            (Form::Value, Value::Array(_)) => 6,
        };
        let field = Declared::find(message, number).expect("the built-in type has this field");
        let mut out = Vec::new();
        self.field(&mut out, &field, value, depth)?;
        Ok(out)
    }

    /// Encodes the members of `object`, apart from the key `except`.
    fn object(
        &self,
        message: &MessageDescriptor,
        object: &Map<String, Value>,
        except: Option<&str>,
        depth: usize,
    ) -> Result<Vec<u8>, DataError> {
        let members = members(message, object, except)?;
        self.required.check(message, &|number| members.contains_key(&number))?;
        let mut out = Vec::new();
        for (field, key, value) in members.values() {
            self.field(&mut out, field, value, depth).map_err(|error| error.in_field(key))?;
        }
        Ok(out)
    }

    fn any(
        &self,
        any: &MessageDescriptor,
        object: &Map<String, Value>,
        depth: usize,
    ) -> Result<Vec<u8>, DataError> {
        let mut out = Vec::new();
        if object.is_empty() {
            return Ok(out);
        }
        let url = object.get("@type").and_then(Value::as_str);
        let url =
            url.ok_or_else(|| DataError::new("an Any needs the type of its message under \"@type\""))?;
        let packed = well_known::packed_type(any, url)?;
        let bytes = if well_known::form(&packed) == Form::Object {
            self.object(&packed, object, Some("@type"), depth + 1)?
        } else {
            self.message(&packed, object.get("value").unwrap_or(&Value::Null), depth + 1)?
        };
        write_field(&mut out, 1, Item::Bytes(url.as_bytes()));
        if !bytes.is_empty() {
            write_field(&mut out, 2, Item::Bytes(&bytes));
        }
        Ok(out)
    }

    fn field(
        &self,
        out: &mut Vec<u8>,
        field: &Declared,
        value: &Value,
        depth: usize,
    ) -> Result<(), DataError> {
        if let Some(entry) = field.map_entry() {
            return self.map(out, field.number, entry, value, depth + 1);
        }
        let mut buffer = Vec::new();
        if !field.repeated {
            let item = self.item(&mut buffer, field, value, depth)?;
            if field.has_presence || item != Item::zero(&field.kind) {
                write_field(out, field.number, item);
            }
            return Ok(());
        }
        let mut packed = Vec::new();
        for (index, value) in value.as_array().ok_or_else(|| expected("an array", value))?.iter().enumerate()
        {
            let item = self.item(&mut buffer, field, value, depth).map_err(|error| error.in_item(index))?;
            if field.packed {
                wire::write_item(&mut packed, item);
            } else {
                write_field(out, field.number, item);
            }
        }
        if !packed.is_empty() {
            write_field(out, field.number, Item::Bytes(&packed));
        }
        Ok(())
    }

    fn map(
        &self,
        out: &mut Vec<u8>,
        number: u32,
        entry: &MessageDescriptor,
        value: &Value,
        depth: usize,
    ) -> Result<(), DataError> {
        let object = value.as_object().ok_or_else(|| expected("an object", value))?;
        let parts = [entry.map_entry_key_field(), entry.map_entry_value_field()].map(Declared::from);
        for (name, value) in object.iter().collect::<BTreeMap<_, _>>() {
            wire::check_depth(depth)?;
            let (key, mut encoded, mut buffer) = (Value::from(name.as_str()), Vec::new(), Vec::new());
            for (part, value) in parts.iter().zip([&key, value]) {
                let item =
                    self.item(&mut buffer, part, value, depth).map_err(|error| error.in_field(name))?;
                write_field(&mut encoded, part.number, item);
            }
            write_field(out, number, Item::Bytes(&encoded));
        }
        Ok(())
    }

    /// One value of `field`. Its bytes, if they are not those of the JSON string, are in `buffer`.
    fn item<'a>(
        &self,
        buffer: &'a mut Vec<u8>,
        field: &Declared,
        value: &'a Value,
        depth: usize,
    ) -> Result<Item<'a>, DataError> {
        *buffer = match &field.kind {
            Kind::Message(message) => self.message(message, value, depth + 1)?,
            Kind::Bytes => bytes(value).ok_or_else(|| expected("base64 text", value))?,
            kind => return scalar(kind, value),
        };
        Ok(if field.group { Item::Group(buffer) } else { Item::Bytes(buffer) })
    }
}

/// The fields that `object` sets, by number, each with its key and value.
fn members<'a>(
    message: &MessageDescriptor,
    object: &'a Map<String, Value>,
    except: Option<&str>,
) -> Result<BTreeMap<u32, (Declared, &'a str, &'a Value)>, DataError> {
    let mut members = BTreeMap::new();
    let mut oneofs = BTreeMap::new();
    for (key, value) in object.iter().filter(|(key, _)| Some(key.as_str()) != except) {
        let error = |message: String| Err(DataError::new(message).in_field(key));
        let named = message.get_field_by_name(key).or_else(|| message.get_field_by_json_name(key));
        let extension = || Declared::find(message, message.get_extension_by_json_name(key)?.number());
        let Some(field) = named.map(Declared::from).or_else(extension) else {
            return error(format!("{} has no such field", message.full_name()));
        };
        if value.is_null() && (field.repeated || !well_known::holds_null(&field.kind)) {
            continue;
        }
        if let Some(oneof) = field.field.as_ref().and_then(|field| field.containing_oneof())
            && let Some(other) = oneofs.insert(oneof.name().to_owned(), key)
        {
            return error(format!("the oneof {} already has the field {other}", oneof.name()));
        }
        if let Some((_, other, _)) = members.insert(field.number, (field, key.as_str(), value)) {
            return error(format!("the field is also set as {other}"));
        }
    }
    Ok(members)
}

fn scalar<'a>(kind: &Kind, value: &'a Value) -> Result<Item<'a>, DataError> {
    let int32 = || integer(value).and_then(|number| i32::try_from(number).ok());
    let int64 = || integer(value).and_then(|number| i64::try_from(number).ok());
    let uint32 = || integer(value).and_then(|number| u32::try_from(number).ok());
    let uint64 = || integer(value).and_then(|number| u64::try_from(number).ok());
    let item = match kind {
        Kind::String => value.as_str().map(|text| Item::Bytes(text.as_bytes())),
        Kind::Bool => {
            value.as_bool().or_else(|| value.as_str()?.parse().ok()).map(|b| Item::Varint(b.into()))
        }
        Kind::Double => float(value).map(|number| Item::Fixed64(number.to_bits())),
        Kind::Float => float(value)
            .filter(|&number| (number as f32).is_finite() == number.is_finite())
            .map(|number| Item::Fixed32((number as f32).to_bits())),
        Kind::Int32 => int32().map(|number| Item::Varint(i64::from(number) as u64)),
        Kind::Int64 => int64().map(|number| Item::Varint(number as u64)),
        Kind::Uint32 => uint32().map(|number| Item::Varint(number.into())),
        Kind::Uint64 => uint64().map(Item::Varint),
        Kind::Sint32 => int32().map(|number| Item::Varint(zigzag(number.into()))),
        Kind::Sint64 => int64().map(|number| Item::Varint(zigzag(number))),
        Kind::Fixed32 => uint32().map(Item::Fixed32),
        Kind::Fixed64 => uint64().map(Item::Fixed64),
        Kind::Sfixed32 => int32().map(|number| Item::Fixed32(number as u32)),
        Kind::Sfixed64 => int64().map(|number| Item::Fixed64(number as u64)),
        Kind::Enum(_) if value.is_null() && well_known::holds_null(kind) => Some(Item::Varint(0)),
        Kind::Enum(declared) => {
            enum_number(declared, value).map(|number| Item::Varint(i64::from(number) as u64))
        }
        Kind::Bytes | Kind::Message(_) => None,
    };
    item.ok_or_else(|| expected(&format!("a value of the type {kind:?}"), value))
}

fn enum_number(declared: &EnumDescriptor, value: &Value) -> Option<i32> {
    let named = value.as_str().and_then(|name| declared.get_value_by_name(name));
    let number = named.map(|value| value.number()).or_else(|| i32::try_from(integer(value)?).ok())?;
    validate::enum_number(declared, number).is_ok().then_some(number)
}

fn integer(value: &Value) -> Option<i128> {
    let exact = value.as_i64().map(i128::from).or(value.as_u64().map(i128::from));
    exact.or_else(|| value.as_str()?.parse().ok()).or_else(|| {
        let whole = float(value).filter(|number| number.fract() == 0.0 && number.abs() < MAX_EXACT_FLOAT);
        whole.map(|number| number as i128)
    })
}

fn float(value: &Value) -> Option<f64> {
    match value.as_str() {
        Some("NaN") => Some(f64::NAN),
        Some("Infinity") => Some(f64::INFINITY),
        Some("-Infinity") => Some(f64::NEG_INFINITY),
        Some(text) => text.parse().ok().filter(|number: &f64| number.is_finite()),
        None => value.as_f64(),
    }
}

/// Decodes base64 in either alphabet, with or without padding.
fn bytes(value: &Value) -> Option<Vec<u8>> {
    STANDARD_NO_PAD.decode(value.as_str()?.trim_end_matches('=').replace('-', "+").replace('_', "/")).ok()
}

fn expected(what: &str, value: &Value) -> DataError {
    let found = match value {
        Value::Array(_) => "an array".to_owned(),
        Value::Object(_) => "an object".to_owned(),
        Value::String(text) => format!("{:?}", shorten(text)),
        _ => value.to_string(),
    };
    DataError::new(format!("expected {what}, found {found}"))
}

#[cfg(test)]
#[path = "encode_prop.rs"]
mod props;

#[cfg(test)]
#[path = "encode_test.rs"]
mod tests;
