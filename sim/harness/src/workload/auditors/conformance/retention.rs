//! Predicts the log start offset that retention must reach. Each segment has one record, whose timestamp is
//! far from the time at which the broker wrote it.

use super::{append, create, expect, offset, one_record};
use crate::workload::auditors::rounds::Timeout;
use crate::workload::auditors::{Client, EARLIEST};
use records::batch::BatchBuilder;
use runtime::Runtime;
use sim_checkers::checkers::admin::conformance::RETENTION;

const RETENTION_MS: i64 = 86_400_000;
const SEGMENTS: usize = 5;
const SEGMENT_BYTES: usize = 1_024;
const VALUE_BYTES: usize = 700;
/// The longest interval between retention checks that the client waits for.
const INTERVAL_MS_MAX: u64 = 2_000;
/// Time limit for the deletion, which includes a broker's delay before its first check.
const DELETED_MS: u64 = 45_000;

pub(super) async fn check(client: &mut Client) -> Option<()> {
    let interval_ms =
        client.recorder().conditions(|run| run.config("log.retention.check.interval.ms", u64::MAX));
    if interval_ms > INTERVAL_MS_MAX {
        return None;
    }
    let now = client.runtime.wall_ms();
    let batch = |has_expired: bool| {
        let age_ms = if has_expired { 3 * RETENTION_MS / 2 } else { RETENTION_MS / 2 };
        one_record(BatchBuilder::produced(), now - age_ms, VALUE_BYTES)
    };
    let (stream, len) = (&mut client.stream, batch(false).len());
    let expired: [bool; SEGMENTS] = std::array::from_fn(|_| stream.chance(600_000));
    // Within one byte of a whole number of segments.
    let limit = (1 + stream.index(2 * SEGMENTS)) * len + stream.index(3) - 1;
    let configs = [
        ("internal.segment.bytes", SEGMENT_BYTES.to_string()),
        ("retention.ms", RETENTION_MS.to_string()),
        ("retention.bytes", limit.to_string()),
    ];
    let mut log = create(client, "conformance-retention", &configs).await?;
    for (end, has_expired) in (0..).zip(expired) {
        append(client, &mut log, batch(has_expired), end).await?;
    }
    let is_deleted = |index: &usize| expired[*index] || (SEGMENTS - 1 - index) * len >= limit;
    let expected = (0..SEGMENTS).take_while(is_deleted).count() as i64;
    let timeout = Timeout::of_ms(client, DELETED_MS);
    loop {
        let found = offset(client, &mut log, EARLIEST).await?;
        if !timeout.waits(client, found >= expected).await {
            let what = format!(
                "the log start offset with retention.bytes={limit} and segments of {len} bytes (expired: \
                 {expired:?})"
            );
            return expect(client, RETENTION, &what, found, expected);
        }
    }
}
