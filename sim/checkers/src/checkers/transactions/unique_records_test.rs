//! Tests of the `unique_records` checker.

use super::super::builder::{read, run, tp, value};
use super::super::{Read, ReadAs};
use super::*;
use crate::checkers::support::history_builder::HistoryBuilder;
use crate::history::{Call, Reply, Step};

/// Transaction 1 has written the offsets 0 and 1 of `t`.
fn written() -> HistoryBuilder {
    run().began(1, 0).wrote(1, "t", 0).wrote(1, "t", 1)
}

fn found(topic: &str, offset: i64, value: Value) -> Observed {
    let records = vec![(offset, value, ReadAs::Uncommitted)];
    Observed::Read(Read { read_committed: false, from: offset, records, ..read(topic, offset + 1, &[]) })
}

#[test]
fn record_has_one_offset_and_an_offset_one_record() {
    written().saw(found("t", 1, value(1, 1))).assert_violations(&[]);
    written().saw(found("t", 2, value(1, 1))).assert_violations(&["unique_records"]);
    written().began(2, 1).wrote(2, "t", 1).assert_violations(&["unique_records"]);
}

#[test]
fn record_was_sent_to_its_partition() {
    written().saw(found("t", 2, value(1, 2))).assert_violations(&["unique_records"]);
    written().saw(found("u", 1, value(1, 1))).assert_violations(&["unique_records"]);
    written().saw(Observed::Corrupt(tp("t"), "a gap".into())).assert_violations(&["unique_records"]);
}

#[test]
fn deleted_record_may_be_appended_again() {
    let deleted = || {
        let call = Call::DeleteRecords { topic: "t".into(), partition: 0, to: 1 };
        written().done("d1", call, Step::Ok { reply: Reply::Offset { offset: 1 } })
    };
    deleted().saw(found("t", 2, value(1, 0))).assert_violations(&[]);
    deleted().saw(found("t", 2, value(1, 1))).assert_violations(&["unique_records"]);
}
