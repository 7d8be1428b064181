//! Decodes the records of a Fetch response to what a consumer sees.

use super::compression;
use crate::codec::Input;
use serde_json::{Value, json};

/// Keys and values above this size are compared by size and checksum.
const SHOWN_BYTES_MAX: usize = 40;

/// Decodes all complete batches. Like a consumer, it ignores an incomplete batch at the end.
pub fn decode(bytes: &[u8]) -> Value {
    let mut input = Input(bytes);
    let mut batches = Vec::new();
    while let Some((base_offset, rest)) = next_batch(&mut input) {
        batches.push(batch(base_offset, Input(rest)).unwrap_or_else(|| json!("incomplete header")));
    }
    Value::Array(batches)
}

fn next_batch<'a>(input: &mut Input<'a>) -> Option<(i64, &'a [u8])> {
    let (base_offset, size) = (input.int(8)?, input.int(4)?);
    Some((base_offset, input.take(usize::try_from(size).ok()?)?))
}

fn batch(base_offset: i64, mut input: Input) -> Option<Value> {
    let (leader_epoch, magic, crc) = (input.int(4)?, input.int(1)?, input.int(4)?);
    let crc_valid = crc32c::crc32c(input.0) == crc as u32;
    let (attributes, last_offset_delta) = (input.int(2)?, input.int(4)?);
    let (base_timestamp, max_timestamp) = (input.int(8)?, input.int(8)?);
    let (producer_id, producer_epoch, sequence) = (input.int(8)?, input.int(2)?, input.int(4)?);
    let count = input.int(4)?;
    let plain = compression::decompress(attributes & 7, input.0);
    let mut plain = Input(&plain);
    let log_append_time = (attributes & 8 != 0).then_some(max_timestamp);
    let mut records = Vec::new();
    for _ in 0..count {
        let Some(record) = record(&mut plain, base_offset, base_timestamp, log_append_time) else {
            records.push(json!("unreadable"));
            break;
        };
        records.push(record);
    }
    Some(json!({
        "base_offset": base_offset, "last_offset_delta": last_offset_delta, "leader_epoch": leader_epoch,
        "magic": magic, "crc_valid": crc_valid, "attributes": attributes, "max_timestamp": max_timestamp,
        "producer_id": producer_id, "producer_epoch": producer_epoch, "sequence": sequence,
        "records": records, "bytes_after_records": plain.0.len(),
    }))
}

fn record(
    input: &mut Input,
    base_offset: i64,
    base_timestamp: i64,
    fixed_time: Option<i64>,
) -> Option<Value> {
    let size = usize::try_from(varint(input)?).ok()?;
    let input = &mut Input(input.take(size)?);
    input.take(1)?;
    let timestamp = base_timestamp.wrapping_add(varint(input)?);
    let offset = base_offset.wrapping_add(varint(input)?);
    let (key, value) = (bytes(input)?, bytes(input)?);
    let headers: Option<Value> =
        (0..varint(input)?).map(|_| Some(json!([bytes(input)?, bytes(input)?]))).collect();
    let timestamp = fixed_time.unwrap_or(timestamp);
    let record =
        json!({"offset": offset, "timestamp": timestamp, "key": key, "value": value, "headers": headers?});
    input.0.is_empty().then_some(record)
}

fn bytes(input: &mut Input) -> Option<Value> {
    let Ok(size) = usize::try_from(varint(input)?) else { return Some(Value::Null) };
    let bytes = input.take(size)?;
    Some(match size {
        0..=SHOWN_BYTES_MAX => json!(bytes.escape_ascii().to_string()),
        _ => json!(format!("{size} bytes, CRC {:08x}", crc32c::crc32c(bytes))),
    })
}

fn varint(input: &mut Input) -> Option<i64> {
    input.uvarint().map(|value| (value >> 1) as i64 ^ -((value & 1) as i64))
}
