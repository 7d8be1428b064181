//! Builds the bytes of a record batch from its JSON description.

use super::compression;
use crate::case::elements;
use crate::codec::put_uvarint;
use serde_json::Value;

/// Encodes a batch. Records without a `timestamp` get `default_timestamp`.
pub fn encode(batch: &Value, default_timestamp: i64) -> Vec<u8> {
    let field = |name: &str, default: i64| batch[name].as_i64().unwrap_or(default);
    let records = elements(&batch["records"]);
    let timestamps: Vec<i64> =
        records.iter().map(|record| record["timestamp"].as_i64().unwrap_or(default_timestamp)).collect();
    let base_timestamp = field("base_timestamp", timestamps.first().copied().unwrap_or(-1));
    let mut plain = Vec::new();
    for (index, record) in records.iter().enumerate() {
        put_record(record, index, timestamps[index].wrapping_sub(base_timestamp), &mut plain);
    }
    plain.resize(plain.len() + field("after_records", 0) as usize, 0);
    let (codec, payload) = compression::compress(batch, &plain);
    let count = records.len() as i64 + field("count_error", 0);

    let mut checked = Vec::new();
    put(codec | field("attributes", 0), 2, &mut checked);
    put(count - 1 + field("last_offset_delta_error", 0), 4, &mut checked);
    put(base_timestamp, 8, &mut checked);
    put(field("max_timestamp", timestamps.iter().copied().max().unwrap_or(-1)), 8, &mut checked);
    let producer_id = field("producer_id", -1);
    let first = if producer_id == -1 { -1 } else { 0 };
    put(producer_id, 8, &mut checked);
    put(field("producer_epoch", first), 2, &mut checked);
    put(field("sequence", first), 4, &mut checked);
    put(count, 4, &mut checked);
    checked.extend(payload);

    let mut out = Vec::new();
    put(field("base_offset", 0), 8, &mut out);
    put(checked.len() as i64 + 9, 4, &mut out);
    put(field("leader_epoch", -1), 4, &mut out);
    put(field("magic", 2), 1, &mut out);
    put(i64::from(crc32c::crc32c(&checked)) + field("crc_error", 0), 4, &mut out);
    out.extend(checked);
    let mut out = out.repeat(field("copies", 1) as usize);
    out.resize(out.len().saturating_add_signed(field("resize", 0) as isize), 0);
    out
}

fn put_record(record: &Value, index: usize, timestamp_delta: i64, out: &mut Vec<u8>) {
    let mut body = vec![record["attributes"].as_i64().unwrap_or(0) as u8];
    put_varint(timestamp_delta, &mut body);
    put_varint(record["offset_delta"].as_i64().unwrap_or(index as i64), &mut body);
    put_bytes(record.get("key").unwrap_or(&Value::from("key")), &mut body);
    put_bytes(record.get("value").unwrap_or(&Value::from(format!("value {index}"))), &mut body);
    let headers = elements(&record["headers"]);
    put_varint(headers.len() as i64, &mut body);
    for header in headers {
        put_bytes(header.get("key").unwrap_or(&Value::from("header")), &mut body);
        put_bytes(&header["value"], &mut body);
    }
    put_varint(body.len() as i64 + record["length_error"].as_i64().unwrap_or(0), out);
    out.extend(body);
}

/// Appends a length and bytes: a text, that many bytes of a repeating pattern, or null.
fn put_bytes(value: &Value, out: &mut Vec<u8>) {
    let bytes = match value {
        Value::String(text) => text.clone().into_bytes(),
        Value::Number(size) => {
            let size = size.as_u64().expect("a size") as usize;
            let mut bytes = b"0123456789 abcdefghijklmnopqrstuvwxyz".repeat(size / 37 + 1);
            bytes.truncate(size);
            bytes
        }
        _ => return put_varint(-1, out),
    };
    put_varint(bytes.len() as i64, out);
    out.extend(bytes);
}

fn put_varint(value: i64, out: &mut Vec<u8>) {
    put_uvarint((value << 1 ^ value >> 63) as u64, out);
}

fn put(value: i64, size: usize, out: &mut Vec<u8>) {
    out.extend(&value.to_be_bytes()[8 - size..]);
}
