//! Tests that `tombstones` reports tombstones removed too early, and keys that reappear or vanish.

use crate::checkers::support::history_builder::HistoryBuilder;
use crate::history::{COMPACTED, Call, Note, Reply, Step, Value};

const WRITTEN: (i64, Value) = (0, Value { client: 1, counter: 7 });
const DELETED: (i64, Value) = (1, Value { client: 1, counter: 15 });

/// Acknowledges `acked` in a topic that keeps tombstones for ten seconds. A read-back `seconds` later finds
/// `present`.
fn history(acked: &[(i64, Value)], seconds: u64, present: &[(i64, Value)]) -> HistoryBuilder {
    let topic = || COMPACTED.to_owned();
    let create = Call::CreateTopic {
        topic: topic(),
        partitions: 1,
        durable: true,
        replicas: 1,
        min_insync: 1,
        retention_bytes: None,
        retention_ms: None,
        delete_retention_ms: Some(10_000),
    };
    let values = acked.iter().map(|(_, value)| *value).collect();
    let produce = Call::Produce { topic: topic(), partition: 0, acks: -1, values };
    let read = Reply::Fetched { high_watermark: acked.len() as i64, log_start: 0, records: present.to_vec() };
    HistoryBuilder::on_disks(true)
        .done("admin", create, Step::Ok { reply: Reply::Done })
        .done("p1", produce, Step::Ok { reply: Reply::Produced { base: 0 } })
        .later(seconds)
        .note(Note::ReadAll { round: 1 })
        .done("reader-1", Call::Fetch { topic: topic(), partition: 0, from: 0 }, Step::Ok { reply: read })
        .note(Note::ReadDone { round: 1 })
}

#[test]
fn tombstone_must_be_kept_for_delete_retention() {
    history(&[WRITTEN, DELETED], 9, &[WRITTEN, DELETED]).assert_violations(&[]);
    history(&[WRITTEN, DELETED], 9, &[DELETED]).assert_violations(&[]);
    history(&[WRITTEN, DELETED], 9, &[]).assert_violations(&["tombstones"]);
    history(&[WRITTEN, DELETED], 11, &[]).assert_violations(&[]);
}

#[test]
fn deleted_value_must_not_outlive_tombstone() {
    history(&[WRITTEN, DELETED], 11, &[WRITTEN]).assert_violations(&["tombstones"]);
}

#[test]
fn key_without_tombstone_must_be_kept() {
    history(&[WRITTEN], 11, &[WRITTEN]).assert_violations(&[]);
    history(&[WRITTEN], 11, &[]).assert_violations(&["tombstones"]);
}
