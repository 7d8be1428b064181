//! Converts plain JSON text to a payload, with a JSON value for only a small part of it at a time.
//!
//! A `serde_json::Value`, or one of `apache-avro`, takes up to a hundred times the memory of its text.

use std::collections::BTreeMap;

use serde_json::Value;

use super::AvroSchema;
use super::encode::{Encoder, Syntax, write_bytes, write_long};
use super::types::{Kind, Record, TypeId};
use crate::DataError;

/// The longest array or object that is parsed as a whole.
const PARSED_BYTES_MAX: usize = 64 << 10;
/// The bytes of JSON that are searched in one step of the budget.
const BYTES_PER_STEP: usize = 64;

impl AvroSchema {
    /// `json` is valid, and has no white space between its tokens.
    pub(crate) fn encode_text(&self, json: &str) -> Result<Vec<u8>, DataError> {
        encode(self, json, PARSED_BYTES_MAX)
    }
}

fn encode(schema: &AvroSchema, json: &str, parsed_bytes_max: usize) -> Result<Vec<u8>, DataError> {
    // A value takes at least two bytes with its comma.
    let encoder = Encoder::new(schema, json.len() / 2 + 1, Vec::with_capacity(json.len().min(1 << 10)));
    let mut parts = Parts { encoder, parsed_bytes_max };
    parts.value(schema.root, json, 0)?;
    Ok(parts.encoder.out)
}

struct Parts<'a> {
    encoder: Encoder<'a>,
    parsed_bytes_max: usize,
}

impl Parts<'_> {
    fn value(&mut self, id: TypeId, json: &str, depth: usize) -> Result<(), DataError> {
        if json.len() <= self.parsed_bytes_max || !json.starts_with(['[', '{']) {
            return self.encoder.value(id, &parse(json)?, Syntax::Plain, depth);
        }
        self.encoder.budget.enter_value(1 + json.len() / BYTES_PER_STEP, depth)?;
        let (types, is_array) = (self.encoder.types, json.starts_with('['));
        let takes = |id: TypeId| match types[id].kind {
            Kind::Array(_) => is_array,
            Kind::Map(_) | Kind::Record(_) => !is_array,
            _ => false,
        };
        match &types[id].kind {
            Kind::Union(branches) if branches.iter().any(|&id| takes(id)) => {
                let (start, mut first_error) = (self.encoder.out.len(), None);
                for (index, &id) in branches.iter().enumerate().filter(|(_, id)| takes(**id)) {
                    write_long(index as i64, &mut self.encoder.out);
                    let Err(error) = self.value(id, json, depth) else { return Ok(()) };
                    first_error.get_or_insert(error);
                    self.encoder.out.truncate(start);
                }
                Err(first_error.expect("a branch was tried"))
            }
            Kind::Record(record) if !is_array => self.record(record, json, depth),
            Kind::Array(item) | Kind::Map(item) if takes(id) => self.block(*item, json, depth),
            // The general encoder has the message for the wrong type.
            _ => self.encoder.value(id, &parse(if is_array { "[]" } else { "{}" })?, Syntax::Plain, depth),
        }
    }

    fn block(&mut self, id: TypeId, json: &str, depth: usize) -> Result<(), DataError> {
        let is_array = json.starts_with('[');
        self.encoder.start_block(children(json).count() / if is_array { 1 } else { 2 });
        let mut children = children(json).enumerate();
        while let Some((index, child)) = children.next() {
            if is_array {
                self.value(id, child, depth + 1).map_err(|error| error.in_item(index))?;
            } else if let Some((_, member)) = children.next() {
                let key = key(child)?;
                write_bytes(key.as_bytes(), &mut self.encoder.out);
                self.value(id, member, depth + 1).map_err(|error| error.in_field(&key))?;
            }
        }
        self.encoder.out.push(0);
        Ok(())
    }

    fn record(&mut self, record: &Record, json: &str, depth: usize) -> Result<(), DataError> {
        let (mut members, mut children) = (BTreeMap::new(), children(json));
        while let (Some(name), Some(member)) = (children.next(), children.next()) {
            let name = key(name)?;
            if !record.positions.contains_key(&name) {
                return Err(DataError::new("the schema has no such field").in_field(&name));
            }
            members.insert(name, member);
        }
        for field in &record.fields {
            let encoded = match members.get(&field.name) {
                Some(member) => self.value(field.type_id, member, depth + 1),
                None => self.encoder.omitted(field, Syntax::Plain, depth + 1),
            };
            encoded.map_err(|error| error.in_field(&field.name))?;
        }
        Ok(())
    }
}

fn parse(json: &str) -> Result<Value, DataError> {
    serde_json::from_str(json).map_err(|error| DataError::new(format!("invalid JSON: {error}")))
}

fn key(json: &str) -> Result<String, DataError> {
    serde_json::from_str(json).map_err(|error| DataError::new(format!("invalid JSON: {error}")))
}

/// The elements of an array, or the keys and values of an object in turn.
fn children(json: &str) -> impl Iterator<Item = &str> {
    let mut rest = json.get(1..json.len() - 1).unwrap_or_default();
    std::iter::from_fn(move || {
        let (mut depth, mut in_string, mut is_escaped) = (0_isize, false, false);
        let end = rest.bytes().position(|byte| {
            match byte {
                _ if is_escaped => is_escaped = false,
                b'"' => in_string = !in_string,
                _ if in_string => is_escaped = byte == b'\\',
                b'[' | b'{' => depth += 1,
                b']' | b'}' => depth -= 1,
                _ => return depth == 0 && matches!(byte, b',' | b':'),
            }
            false
        });
        let child = &rest[..end.unwrap_or(rest.len())];
        rest = end.map_or("", |end| &rest[end + 1..]);
        Some(child).filter(|child| !child.is_empty())
    })
}

#[cfg(test)]
#[path = "large_prop.rs"]
mod properties;
