//! Sends a request of any API and version from a JSON object, so that one table can cover many APIs.
//!
//! A field without a key gets its default, and a key without a field is ignored. A single value stands for
//! an array with one element. Bytes and UUIDs are arrays of numbers.

use crate::wire::fields::{self, Scalar};
use crate::workload::auditors::{Client, REQUEST_MS};
use bytes::{BufMut, Bytes};
use client::Connection;
use model::time::Instant;
use protocol::{ApiKey, ErrorCode, Frame, Request};
use records::message::{Fallback, Field, Schema, Type};
use serde_json::Value;
use std::pin::Pin;

/// Keys that also set the fields with the same meaning and another name.
const SYNONYMS: [(&str, &[&str]); 6] = [
    ("topics", &["topic_data", "v3_and_below_topics"]),
    ("topic", &["name", "topic_name"]),
    ("partitions", &["partition_data", "partition_indexes"]),
    ("partition", &["index", "partition_index"]),
    ("group_id", &["group_ids", "groups_names"]),
    ("transactional_id", &["transactional_ids", "v3_and_below_transactional_id"]),
];

type ResponseFrame<'a> = Pin<Box<dyn Future<Output = Option<Bytes>> + Send + 'a>>;

/// An API with a range of its versions.
#[derive(Clone, Copy)]
pub(super) struct Api {
    pub(super) key: ApiKey,
    min: i16,
    max: i16,
    schema: &'static Schema,
    call: fn(&mut Connection, i16, Bytes, Instant) -> ResponseFrame<'_>,
}

/// The API of a request, with all versions that a node serves.
pub(super) fn api<Q: Request<Response: Send> + Send + Sync>() -> Api {
    let mut apis = protocol::supported().iter().chain(protocol::supported_by_controllers());
    let served = apis.find(|api| api.key == Q::KEY).expect("a listener serves the API");
    Api {
        key: Q::KEY,
        min: served.served_min,
        max: served.max,
        schema: Q::SCHEMA,
        call: |connection, version, body, deadline| {
            Box::pin(async move {
                let request = Q::decode_body(body, version).expect("the body follows the schema");
                let response = connection.call(version, &request, deadline).await.ok()?;
                let frame = Frame::response(0, version, &response).expect("it arrived in this version");
                Some(Bytes::from(frame.concat()).slice(size_of::<i32>()..))
            })
        },
    }
}

impl Api {
    pub(super) fn since(self, min: i16) -> Api {
        Api { min, ..self }
    }

    pub(super) fn until(self, max: i16) -> Api {
        Api { max, ..self }
    }

    /// Sends the request in a random version. Returns `None` without a response.
    pub(super) async fn send(
        self,
        client: &mut Client,
        connection: &mut Connection,
        request: &Value,
    ) -> Option<Response> {
        let version = client.stream.between(self.min as u64, self.max as u64) as i16;
        let body = encode(self.schema, version, request);
        let frame = (self.call)(connection, version, body, client.after_ms(REQUEST_MS)).await?;
        let (mut values, mut errors) = (Vec::new(), Vec::new());
        fields::response(self.key, version, frame, &mut |name, value| match value {
            Scalar::ErrorCode(code) => {
                errors.push(ErrorCode::from_code(code));
                values.push(("error", format!("{:?}", ErrorCode::from_code(code))));
            }
            Scalar::Bool(flag) => values.push((name, flag.to_string())),
            Scalar::Integer(number) => values.push((name, number.to_string())),
            Scalar::String(text) => values.push((name, String::from_utf8_lossy(text).into_owned())),
            Scalar::Float(_) | Scalar::Uuid(_) => {}
        })
        .expect("the client has decoded the response");
        Some(Response { request: format!("{:?} v{version}", self.key), errors, values })
    }
}

/// The fields of a response that are not null, in wire order.
pub(super) struct Response {
    /// The API and the version.
    pub(super) request: String,
    pub(super) errors: Vec<ErrorCode>,
    values: Vec<(&'static str, String)>,
}

impl Response {
    /// The values of the named fields. Spaces separate names and values. All error codes are named `error`.
    pub(super) fn select(&self, names: &str) -> String {
        let selected = self.values.iter().filter(|(name, _)| names.split(' ').any(|it| it == *name));
        selected.map(|(_, value)| value.as_str()).collect::<Vec<_>>().join(" ")
    }

    pub(super) fn is_retriable(&self) -> bool {
        self.errors.iter().any(|code| super::verdict(*code as i16).is_none())
    }
}

/// The object `base` with the keys of `changes` added or replaced.
pub(super) fn with(base: &Value, changes: &Value) -> Value {
    Value::Object([base, changes].into_iter().filter_map(Value::as_object).flat_map(Clone::clone).collect())
}

fn encode(schema: &Schema, version: i16, request: &Value) -> Bytes {
    let mut encoder = Encoder { out: Vec::new(), version, is_flexible: schema.flexible.contains(version) };
    encoder.structure(schema, request);
    encoder.out.into()
}

struct Encoder {
    out: Vec<u8>,
    version: i16,
    is_flexible: bool,
}

impl Encoder {
    fn structure(&mut self, schema: &Schema, object: &Value) {
        let version = self.version;
        for field in
            schema.fields.iter().filter(|it| it.versions.contains(version) && !it.tagged.contains(version))
        {
            let synonym = || object.get(SYNONYMS.iter().find(|(_, names)| names.contains(&field.name))?.0);
            self.field(field, object.get(field.name).or_else(synonym));
        }
        if self.is_flexible {
            self.out.put_u8(0);
        }
    }

    fn field(&mut self, field: &Field, value: Option<&Value>) {
        let is_nullable = field.nullable.contains(self.version);
        let is_null = is_nullable && value.map_or(field.default == Fallback::Null, Value::is_null);
        let default = match field.default {
            Fallback::Int(number) => number.into(),
            Fallback::True => true.into(),
            Fallback::Empty | Fallback::Null => Value::Null,
        };
        match field.ty {
            Type::Struct(_) if is_nullable => self.out.put_i8(if is_null { -1 } else { 1 }),
            _ if is_null => self.length(&field.ty, -1),
            _ => {}
        }
        if !is_null {
            self.value(&field.ty, value.unwrap_or(&default));
        }
    }

    fn value(&mut self, ty: &Type, value: &Value) {
        let elements = match value {
            Value::Array(elements) => elements.as_slice(),
            Value::Null => &[],
            single => std::slice::from_ref(single),
        };
        let bytes = elements.iter().filter_map(Value::as_u64).map(|byte| byte as u8);
        match ty {
            Type::Bool => self.out.put_u8(u8::from(value.as_bool() == Some(true))),
            Type::Float64 => self.out.put_f64(value.as_f64().unwrap_or_default()),
            Type::Uuid => self.out.extend(bytes.chain([0; 16]).take(16)),
            Type::Struct(schema) => self.structure(schema, value),
            Type::String => {
                let text = value.as_str().unwrap_or_default();
                self.length(ty, text.len() as i64);
                self.out.put_slice(text.as_bytes());
            }
            Type::Bytes | Type::Records => {
                self.length(ty, elements.len() as i64);
                self.out.extend(bytes);
            }
            Type::Array(element) => {
                self.length(ty, elements.len() as i64);
                elements.iter().for_each(|it| self.value(element, it));
            }
            Type::Int8 | Type::Int16 | Type::Uint16 | Type::Int32 | Type::Uint32 | Type::Int64 => {
                // Some APIs list only the indexes of partitions.
                let number = value.get("partition").unwrap_or(value).as_i64().unwrap_or_default();
                self.out.put_int(number, ty.min_size(self.version, false));
            }
        }
    }

    fn length(&mut self, ty: &Type, length: i64) {
        if !self.is_flexible {
            return self.out.put_int(length, ty.min_size(self.version, false));
        }
        let mut rest = length + 1;
        while rest >= 0x80 {
            self.out.put_u8(rest as u8 | 0x80);
            rest >>= 7;
        }
        self.out.put_u8(rest as u8);
    }
}

#[cfg(test)]
#[path = "messages_test.rs"]
mod tests;
