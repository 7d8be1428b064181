//! Converts an encoded message to JSON text, by Protobuf's JSON mapping.
//!
//! As in Confluent's REST proxy, a field without presence is written even if it is zero or empty, and unknown
//! fields are left out. The plain form has the schema's field names and writes 64-bit integers as numbers.
//!
//! `DynamicMessage` takes 129 MB for 1 MB of small messages, and a deeply nested `Any` overflows its stack.

use std::borrow::Cow;
use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use prost_reflect::{Kind, MessageDescriptor};
use serde_json::Value;

use super::well_known::{self, Form};
use super::wire::{self, Declared, Item, unzigzag};
use crate::limits::MAX_CONVERTED_BYTES;
use crate::{DataError, JsonForm};

/// The most absent fields that one conversion passes over. They take time and produce no text.
const MAX_ABSENT_FIELDS: usize = 16 << 20;

/// The occurrences of each field of one message.
type Fields<'a> = BTreeMap<u32, Vec<Item<'a>>>;

pub(super) fn json(message: &MessageDescriptor, bytes: &[u8], form: JsonForm) -> Result<String, DataError> {
    let mut decoder =
        Decoder { out: String::new(), plain: form == JsonForm::Plain, absent_fields: 0, merged_bytes: 0 };
    decoder.message(message, bytes, 0)?;
    decoder.check_size()?;
    Ok(decoder.out)
}

/// Groups the occurrences by field. Of the members of a oneof, only the last remains.
fn split<'a>(message: &MessageDescriptor, mut bytes: &'a [u8]) -> Result<Fields<'a>, DataError> {
    let mut fields = Fields::new();
    let mut chosen = BTreeMap::new();
    while !bytes.is_empty() {
        let (number, item) = wire::read_field(&mut bytes)?;
        if let Some(oneof) = message.get_field(number).and_then(|field| field.containing_oneof())
            && let Some(previous) = chosen.insert(oneof.path().last().copied(), number)
            && previous != number
        {
            fields.remove(&previous);
        }
        fields.entry(number).or_default().push(item);
    }
    Ok(fields)
}

fn occurrences<'a, 'b>(fields: &'b Fields<'a>, number: u32) -> &'b [Item<'a>] {
    fields.get(&number).map_or(&[], Vec::as_slice)
}

/// The value of a scalar field that is not repeated: its last occurrence.
fn last<'a>(field: &Declared, items: &[Item<'a>]) -> Result<Item<'a>, DataError> {
    let mut value = Item::zero(&field.kind);
    for item in items {
        field.each_value(*item, &mut |item| {
            value = item;
            Ok(())
        })?;
    }
    Ok(value)
}

struct Decoder {
    out: String,
    plain: bool,
    absent_fields: usize,
    /// The bytes that were copied to merge messages. Each level of nesting can copy the whole payload.
    merged_bytes: usize,
}

impl Decoder {
    fn check_size(&self) -> Result<(), DataError> {
        if self.out.len() + self.merged_bytes > MAX_CONVERTED_BYTES || self.absent_fields > MAX_ABSENT_FIELDS
        {
            return Err(DataError::new(format!(
                "the value exceeds the limit of {MAX_CONVERTED_BYTES} bytes of JSON or {MAX_ABSENT_FIELDS} \
                 absent fields"
            )));
        }
        Ok(())
    }

    fn message(&mut self, message: &MessageDescriptor, bytes: &[u8], depth: usize) -> Result<(), DataError> {
        wire::check_depth(depth)?;
        let fields = split(message, bytes)?;
        match well_known::form(message) {
            Form::Object => {
                self.out.push('{');
                self.members(message, &fields, depth)?;
                self.out.push('}');
            }
            Form::Text(kind) => self.string(&kind.format(bytes)?),
            Form::Any => self.any(message, &fields, depth)?,
            form @ (Form::OnlyField | Form::Value) => {
                match message
                    .fields()
                    .find(|field| form != Form::Value || fields.contains_key(&field.number()))
                {
                    Some(field) => {
                        self.field(&field.clone().into(), occurrences(&fields, field.number()), depth)?
                    }
                    None => self.out.push_str("null"),
                }
            }
        }
        Ok(())
    }

    /// Writes the fields of a message, without the braces.
    fn members(
        &mut self,
        message: &MessageDescriptor,
        fields: &Fields<'_>,
        depth: usize,
    ) -> Result<(), DataError> {
        let extensions = fields.keys().filter(|number| message.get_field(**number).is_none());
        let extensions = extensions.filter_map(|number| Declared::find(message, *number));
        for field in message.fields().map(Declared::from).chain(extensions) {
            self.check_size()?;
            let items = occurrences(fields, field.number);
            if items.is_empty() && field.has_presence {
                self.absent_fields += 1;
                continue;
            }
            self.key(if self.plain { field.name() } else { field.json_name() });
            self.field(&field, items, depth).map_err(|error| error.in_field(field.name()))?;
        }
        Ok(())
    }

    fn any(&mut self, any: &MessageDescriptor, fields: &Fields<'_>, depth: usize) -> Result<(), DataError> {
        let [url, bytes] = [1, 2].map(|number| occurrences(fields, number).last().copied());
        self.out.push('{');
        if url.is_some() || bytes.is_some() {
            let url = url.map_or(Ok(""), Item::text)?;
            let (packed, bytes) = (well_known::packed_type(any, url)?, bytes.map_or(&[][..], Item::bytes));
            self.key("@type");
            self.string(url);
            if well_known::form(&packed) == Form::Object {
                self.members(&packed, &split(&packed, bytes)?, depth + 1)?;
            } else {
                self.key("value");
                self.message(&packed, bytes, depth + 1)?;
            }
        }
        self.out.push('}');
        Ok(())
    }

    fn field(&mut self, field: &Declared, items: &[Item<'_>], depth: usize) -> Result<(), DataError> {
        if let Some(entry) = field.map_entry() {
            return self.map(field, entry, items, depth + 1);
        }
        if field.repeated {
            return self.list(field, items, depth);
        }
        let value = last(field, items)?;
        match &field.kind {
            // Several occurrences of a message are merged, which is the same as reading them as one.
            Kind::Message(message) if items.len() > 1 => {
                let parts: Vec<&[u8]> = items.iter().map(|item| item.bytes()).collect();
                self.merged_bytes += parts.iter().map(|part| part.len()).sum::<usize>();
                self.check_size()?;
                self.message(message, &parts.concat(), depth + 1)
            }
            kind => self.value(kind, value, depth),
        }
    }

    fn list(&mut self, field: &Declared, items: &[Item<'_>], depth: usize) -> Result<(), DataError> {
        self.out.push('[');
        let mut index = 0;
        for item in items {
            field.each_value(*item, &mut |item| {
                if index > 0 {
                    self.out.push(',');
                }
                index += 1;
                self.value(&field.kind, item, depth).map_err(|error| error.in_item(index - 1))
            })?;
        }
        self.out.push(']');
        Ok(())
    }

    /// Writes a map, sorted by the text of its keys. The last entry with a key replaces the others.
    fn map(
        &mut self,
        field: &Declared,
        entry: &MessageDescriptor,
        items: &[Item<'_>],
        depth: usize,
    ) -> Result<(), DataError> {
        let (key, value) = (entry.map_entry_key_field().into(), entry.map_entry_value_field().into());
        let mut entries = BTreeMap::new();
        for item in items {
            wire::check_depth(depth)?;
            let bytes = last(field, &[*item])?.bytes();
            entries.insert(map_key(&key, occurrences(&split(entry, bytes)?, 1))?, bytes);
        }
        self.out.push('{');
        for (key, bytes) in entries {
            self.key(&key);
            let written = self.field(&value, occurrences(&split(entry, bytes)?, 2), depth);
            written.map_err(|error| error.in_field(&key))?;
        }
        self.out.push('}');
        Ok(())
    }

    fn value(&mut self, kind: &Kind, item: Item<'_>, depth: usize) -> Result<(), DataError> {
        self.check_size()?;
        match kind {
            Kind::Message(message) => self.message(message, item.bytes(), depth + 1),
            _ => self.scalar(kind, item),
        }
    }

    fn scalar(&mut self, kind: &Kind, item: Item<'_>) -> Result<(), DataError> {
        let bits = item.bits();
        match kind {
            Kind::String => self.string(item.text()?),
            Kind::Bytes => self.string(&STANDARD.encode(item.bytes())),
            Kind::Double => self.float(f64::from_bits(bits)),
            // Through its shortest text, so that the float 0.1 is not written as 0.10000000149011612.
            Kind::Float => self.float(f32::from_bits(bits as u32).to_string().parse().unwrap_or(f64::NAN)),
            Kind::Enum(_) if well_known::holds_null(kind) => self.out.push_str("null"),
            Kind::Enum(declared) => match declared.get_value(bits as i32) {
                Some(value) => self.string(value.name()),
                None => self.out += &(bits as i32).to_string(),
            },
            Kind::Int64 | Kind::Uint64 | Kind::Sint64 | Kind::Fixed64 | Kind::Sfixed64 if !self.plain => {
                self.string(&integer(kind, bits));
            }
            _ => self.out += &integer(kind, bits),
        }
        Ok(())
    }

    fn float(&mut self, value: f64) {
        match serde_json::Number::from_f64(value) {
            Some(number) => self.out += &number.to_string(),
            None if value.is_nan() => self.string("NaN"),
            None => self.string(if value > 0.0 { "Infinity" } else { "-Infinity" }),
        }
    }

    fn key(&mut self, name: &str) {
        if !self.out.ends_with('{') {
            self.out.push(',');
        }
        self.string(name);
        self.out.push(':');
    }

    fn string(&mut self, text: &str) {
        self.out += &Value::from(text).to_string();
    }
}

fn map_key<'a>(key: &Declared, items: &[Item<'a>]) -> Result<Cow<'a, str>, DataError> {
    let item = last(key, items)?;
    Ok(if key.kind == Kind::String { item.text()?.into() } else { integer(&key.kind, item.bits()).into() })
}

/// The text of an integer or a boolean.
fn integer(kind: &Kind, bits: u64) -> String {
    match kind {
        Kind::Bool => (bits != 0).to_string(),
        Kind::Int32 | Kind::Sfixed32 => (bits as i32).to_string(),
        Kind::Int64 | Kind::Sfixed64 => (bits as i64).to_string(),
        Kind::Uint32 | Kind::Fixed32 => (bits as u32).to_string(),
        Kind::Sint32 => unzigzag(u64::from(bits as u32)).to_string(),
        Kind::Sint64 => unzigzag(bits).to_string(),
        _ => bits.to_string(),
    }
}

#[cfg(test)]
#[path = "decode_test.rs"]
mod tests;
