//! Encodes requests from JSON and decodes responses to JSON, driven by Kafka's message schemas.
//!
//! In JSON, `bytes` and `records` are hexadecimal strings and a `uuid` is a string of 32 hexadecimal digits.

use serde_json::{Map, Value, json};
use tidemark_wire_tests::schema::{Field, Schema};

/// The UUID that means "none".
pub const ZERO_UUID: &str = "00000000000000000000000000000000";

/// The value of a field that a request leaves out: what an ordinary client sends, else the schema's default.
fn ordinary(field: &Field, version: i16) -> Value {
    match (field.name.as_str(), field.ty.as_str()) {
        ("TimeoutMs" | "timeoutMs", _) => json!(30_000),
        // Long enough that no timer of a group expires during a case.
        ("SessionTimeoutMs" | "RebalanceTimeoutMs" | "TransactionTimeoutMs", _) => json!(120_000),
        ("Acks" | "ReplicaId", _) => json!(-1),
        ("NumPartitions" | "ReplicationFactor", _) => json!(1),
        ("PartitionMaxBytes", _) => json!(8 << 20),
        ("AllowAutoTopicCreation", _) => json!(false),
        ("ProtocolType", _) if field.default.is_empty() => json!("consumer"),
        _ if field.nullable.contains(version) && field.ty != "records" => Value::Null,
        (_, "bool") => json!(field.default == "true"),
        (_, "string" | "bytes" | "records") => json!(""),
        (_, "uuid") => json!(ZERO_UUID),
        (_, ty) if ty.starts_with("[]") => json!([]),
        _ if !field.fields.is_empty() => json!({}),
        _ => json!(field.number()),
    }
}

/// Bytes as a hexadecimal string.
pub fn hex(bytes: &[u8]) -> String {
    let digit = |nibble: u8| char::from(b"0123456789abcdef"[usize::from(nibble)]);
    bytes.iter().flat_map(|byte| [digit(byte >> 4), digit(byte & 15)]).collect()
}

/// The inverse of [`hex`].
pub fn unhex(text: &str) -> Vec<u8> {
    let digit = |byte: u8| char::from(byte).to_digit(16).expect("a hexadecimal digit") as u8;
    text.as_bytes().chunks_exact(2).map(|pair| digit(pair[0]) << 4 | digit(pair[1])).collect()
}

/// Appends an unsigned varint.
pub fn put_uvarint(mut value: u64, out: &mut Vec<u8>) {
    while value >= 0x80 {
        out.push(value as u8 | 0x80);
        value >>= 7;
    }
    out.push(value as u8);
}

/// Encodes a message. Fields that the version does not have are left out.
pub fn encode(schema: &Schema, version: i16, body: &Value) -> Vec<u8> {
    let mut out = Vec::new();
    Format::of(schema, version).put_struct(&schema.fields, body, &mut out);
    out
}

/// Decodes a message. `None` if the bytes do not match the schema exactly.
pub fn decode(schema: &Schema, version: i16, input: &mut Input) -> Option<Value> {
    Format::of(schema, version).get_struct(&schema.fields, input).filter(|_| input.0.is_empty())
}

/// Bytes that remain to be read.
pub struct Input<'a>(pub &'a [u8]);

impl<'a> Input<'a> {
    /// The next `count` bytes.
    pub fn take(&mut self, count: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.0.split_at_checked(count)?;
        self.0 = rest;
        Some(taken)
    }

    /// A signed big-endian integer of `size` bytes.
    pub fn int(&mut self, size: usize) -> Option<i64> {
        let bytes = self.take(size)?;
        Some(bytes[1..].iter().fold(i64::from(bytes[0] as i8), |value, byte| value << 8 | i64::from(*byte)))
    }

    /// An unsigned varint.
    pub fn uvarint(&mut self) -> Option<u64> {
        let mut value = 0;
        for shift in (0..64).step_by(7) {
            let byte = self.take(1)?[0];
            value |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Some(value);
            }
        }
        None
    }
}

#[derive(Clone, Copy)]
struct Format {
    version: i16,
    flexible: bool,
}

fn integer_size(ty: &str) -> Option<usize> {
    match ty {
        "int8" => Some(1),
        "int16" | "uint16" => Some(2),
        "int32" => Some(4),
        "int64" => Some(8),
        _ => None,
    }
}

impl Format {
    fn of(schema: &Schema, version: i16) -> Format {
        Format { version, flexible: schema.flexible.contains(version) }
    }

    /// The fields of this version that are tagged, or those that are not.
    fn present(self, fields: &[Field], tagged: bool) -> impl Iterator<Item = &Field> {
        let version = self.version;
        fields.iter().filter(move |f| f.versions.contains(version) && f.tagged.contains(version) == tagged)
    }

    fn put_struct(self, fields: &[Field], value: &Value, out: &mut Vec<u8>) {
        for name in value.as_object().into_iter().flat_map(Map::keys) {
            assert!(fields.iter().any(|field| field.name == *name), "the schema has no field {name}");
        }
        for field in self.present(fields, false) {
            let given =
                value.get(&field.name).filter(|v| !v.is_null() || field.nullable.contains(self.version));
            self.put_field(field, given.unwrap_or(&ordinary(field, self.version)), out);
        }
        if self.flexible {
            let mut tagged: Vec<&Field> =
                self.present(fields, true).filter(|field| !value[&field.name].is_null()).collect();
            tagged.sort_by_key(|field| field.tag);
            put_uvarint(tagged.len() as u64, out);
            for field in tagged {
                let mut bytes = Vec::new();
                self.put_field(field, &value[&field.name], &mut bytes);
                put_uvarint(field.tag.expect("a tagged field has a tag").into(), out);
                put_uvarint(bytes.len() as u64, out);
                out.extend(bytes);
            }
        }
    }

    fn put_field(self, field: &Field, value: &Value, out: &mut Vec<u8>) {
        if let Some(element) = field.ty.strip_prefix("[]") {
            self.put_length(value.as_array().map(Vec::len), 4, out);
            for item in crate::case::elements(value) {
                self.put_value(element, &field.fields, item, out);
            }
            return;
        }
        if !field.fields.is_empty() && field.nullable.contains(self.version) {
            out.push(if value.is_null() { 0xff } else { 1 });
            if value.is_null() {
                return;
            }
        }
        self.put_value(&field.ty, &field.fields, value, out);
    }

    fn put_value(self, ty: &str, fields: &[Field], value: &Value, out: &mut Vec<u8>) {
        if let Some(size) = integer_size(ty) {
            let number = value.as_i64().unwrap_or_else(|| panic!("{value} is not an {ty}"));
            return out.extend(&number.to_be_bytes()[8 - size..]);
        }
        match ty {
            "bool" => out.push(u8::from(value == true)),
            "float64" => out.extend(value.as_f64().expect("a number").to_be_bytes()),
            "uuid" => out.extend(unhex(value.as_str().expect("a UUID"))),
            "string" => {
                self.put_length(value.as_str().map(str::len), 2, out);
                out.extend(value.as_str().unwrap_or_default().as_bytes());
            }
            "bytes" | "records" => {
                let bytes = value.as_str().map(unhex);
                self.put_length(bytes.as_ref().map(Vec::len), 4, out);
                out.extend(bytes.unwrap_or_default());
            }
            _ => self.put_struct(fields, value, out),
        }
    }

    /// `size` is the size of the length in versions that are not flexible.
    fn put_length(self, length: Option<usize>, size: usize, out: &mut Vec<u8>) {
        let length = length.map_or(-1, |length| length as i64);
        if self.flexible {
            put_uvarint((length + 1) as u64, out);
        } else {
            out.extend(&length.to_be_bytes()[8 - size..]);
        }
    }

    fn get_struct(self, fields: &[Field], input: &mut Input) -> Option<Value> {
        let mut object = Map::new();
        for field in self.present(fields, false) {
            object.insert(field.name.clone(), self.get_field(field, input)?);
        }
        for _ in 0..if self.flexible { input.uvarint()? } else { 0 } {
            let (tag, size) = (input.uvarint()?, input.uvarint()?);
            let bytes = input.take(size as usize)?;
            match self.present(fields, true).find(|field| field.tag == Some(tag as u32)) {
                Some(field) => object.insert(field.name.clone(), self.get_field(field, &mut Input(bytes))?),
                None => object.insert(format!("Tag{tag}"), json!(hex(bytes))),
            };
        }
        Some(Value::Object(object))
    }

    fn get_field(self, field: &Field, input: &mut Input) -> Option<Value> {
        let nullable = field.nullable.contains(self.version);
        let value = if let Some(element) = field.ty.strip_prefix("[]") {
            match self.get_length(4, input)? {
                Some(count) => (0..count).map(|_| self.get_value(element, &field.fields, input)).collect(),
                None => Some(Value::Null),
            }
        } else if !field.fields.is_empty() && nullable && input.int(1)? < 0 {
            Some(Value::Null)
        } else {
            self.get_value(&field.ty, &field.fields, input)
        };
        value.filter(|value| nullable || !value.is_null())
    }

    fn get_value(self, ty: &str, fields: &[Field], input: &mut Input) -> Option<Value> {
        if let Some(size) = integer_size(ty) {
            return input
                .int(size)
                .map(|number| json!(if ty == "uint16" { number & 0xffff } else { number }));
        }
        Some(match ty {
            "bool" => json!(input.int(1)? != 0),
            "float64" => json!(f64::from_bits(input.int(8)? as u64)),
            "uuid" => json!(hex(input.take(16)?)),
            "string" | "bytes" | "records" => {
                match self.get_length(if ty == "string" { 2 } else { 4 }, input)? {
                    None => Value::Null,
                    Some(length) if ty == "string" => json!(std::str::from_utf8(input.take(length)?).ok()?),
                    Some(length) => json!(hex(input.take(length)?)),
                }
            }
            _ => self.get_struct(fields, input)?,
        })
    }

    /// The inner `None` is a null.
    fn get_length(self, size: usize, input: &mut Input) -> Option<Option<usize>> {
        let length = if self.flexible { input.uvarint()? as i64 - 1 } else { input.int(size)? };
        Some(usize::try_from(length).ok())
    }
}
