//! Produces to a compacted topic with limits for timestamps and sizes, and predicts the rejected records.

use super::{create, expect, produce_request, verdict};
use crate::workload::auditors::{Client, call};
use bytes::Bytes;
use client::single;
use model::Timestamp;
use protocol::ErrorCode::{self, InvalidRecord, InvalidTimestamp, MessageTooLarge};
use records::batch::{BatchBuilder, Compression};
use runtime::Runtime;
use sim_checkers::checkers::admin::conformance::TOPIC_LIMITS;

/// The unit of timestamps and their limits: 50 days, which is far more than any clock offset.
const UNIT_MS: i64 = 50 * 86_400_000;
/// The value size with which an uncompressed batch has exactly `max.message.bytes`.
const VALUE_MAX: usize = 400;
/// `max.decompressed.message.bytes`: a record with one more byte in its value, and eight in its other fields.
const RECORD_MAX: usize = VALUE_MAX + 1 + 8;
/// The first Produce version with the indexes of invalid records.
const RECORD_ERRORS_FROM: i16 = 8;
const RECORDS: usize = 3;

/// A timestamp in units from now, a key, and the size of a value.
type Record = (i64, Option<&'static str>, usize);
const VALID: Record = (0, Some("k"), 1);

/// A batch with `record` at the index `at`, among valid records.
fn batch(compression: Compression, now: i64, at: usize, record: Record) -> Bytes {
    let mut builder = BatchBuilder::produced().compression(compression);
    for index in 0..RECORDS {
        let (units, key, len) = if index == at { record } else { VALID };
        builder.push(Timestamp(now + units * UNIT_MS), key.map(str::as_bytes), Some(&vec![b'a'; len]));
    }
    builder.build()
}

pub(super) async fn check(client: &mut Client) -> Option<()> {
    let (decompresses, has_append_time) = (client.stream.chance(500_000), client.stream.chance(250_000));
    let (now, largest) = (client.runtime.wall_ms(), (0, Some("k"), VALUE_MAX));
    let configs = [
        ("cleanup.policy", client.stream.pick(&["compact", "compact,delete"])?.to_string()),
        ("compression.type", if decompresses { "uncompressed" } else { "producer" }.into()),
        ("max.decompressed.message.bytes", RECORD_MAX.to_string()),
        ("max.message.bytes", batch(Compression::None, now, 0, largest).len().to_string()),
        ("message.timestamp.type", if has_append_time { "LogAppendTime" } else { "CreateTime" }.into()),
        ("message.timestamp.before.max.ms", (4 * UNIT_MS).to_string()),
        ("message.timestamp.after.max.ms", (2 * UNIT_MS).to_string()),
        ("segment.ms", (10 * UNIT_MS).to_string()),
    ];
    let (mut log, mut end) = (create(client, "conformance-limits", &configs).await?, 0);
    for compression in [Compression::None, Compression::Lz4] {
        let out_of_range = (!has_append_time).then_some(InvalidTimestamp);
        let too_large = (decompresses || compression == Compression::None).then_some(MessageTooLarge);
        let large_record = if compression == Compression::None { MessageTooLarge } else { InvalidRecord };
        for (record, error) in [
            ((0, None, 1), Some(InvalidRecord)),
            ((-5, Some("k"), 1), out_of_range),
            ((3, Some("k"), 1), out_of_range),
            ((-3, Some(""), 1), None),
            ((0, Some("k"), VALUE_MAX + 1), too_large),
            ((0, Some("k"), VALUE_MAX + 2), Some(large_record)),
            (largest, None),
        ] {
            let at = client.stream.index(RECORDS);
            let request = produce_request(&log.topic, batch(compression, now, at, record));
            let response = call(client, &mut log.session, RECORD_ERRORS_FROM, &request).await?;
            let produced = single::produced(&response)?;
            let indexes = Vec::from_iter(produced.record_errors.iter().map(|it| it.batch_index as usize));
            let expected = match error {
                None => (ErrorCode::None, end, Vec::new()),
                Some(code) if record.2 > VALUE_MAX => (code, -1, Vec::new()),
                Some(code) => (code, -1, vec![at]),
            };
            let what =
                format!("the record {record:?} at {at} with compression {compression:?} and {configs:?}");
            expect(
                client,
                TOPIC_LIMITS,
                &what,
                (verdict(produced.error_code)?, produced.base_offset, indexes),
                expected,
            )?;
            end += if error.is_none() { RECORDS as i64 } else { 0 };
        }
    }
    Some(())
}
