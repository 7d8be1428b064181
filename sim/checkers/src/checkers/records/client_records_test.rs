//! Tests of the `client_records` checker, on a history alone.

use crate::checkers::Checkers;
use crate::checkers::support::history_builder::{HistoryBuilder, fetch};
use crate::history::{Call, Reply, Step};

const FAILS: &[&str] = &["client_records"];

/// Producer 1 has got the offsets 0 to 2 for its records 10 to 12.
fn acked() -> HistoryBuilder {
    HistoryBuilder::with(Checkers::of_history()).created(true, 1).acked(1, &[10, 11], 0).acked(1, &[12], 2)
}

#[test]
fn read_back_finds_every_acknowledged_record() {
    acked().read_all(1, &[(0, 10), (1, 11), (2, 12)]).assert_violations(&[]);
    acked().read_all(1, &[(0, 10), (1, 11)]).assert_violations(FAILS);
    acked().read_all(1, &[(1, 11), (2, 12)]).assert_violations(FAILS);
    acked().acked(1, &[13], -1).read_all(1, &[(0, 10), (1, 11), (2, 12)]).assert_violations(FAILS);
    let deletion = Call::DeleteRecords { topic: "t".into(), partition: 0, to: 1 };
    acked()
        .done("admin", deletion, Step::Ok { reply: Reply::Done })
        .read_all(1, &[(1, 11), (2, 12)])
        .assert_violations(&[]);
}

#[test]
fn record_has_one_offset_and_was_sent() {
    acked().read("c", 2, &[(2, 11)], 3).assert_violations(FAILS);
    acked().read("c", 3, &[(3, 12)], 4).assert_violations(FAILS);
    acked().read("c", 3, &[(3, 13)], 4).assert_violations(FAILS);
    acked().rejected(1, &[13]).read("c", 3, &[(3, 13)], 4).assert_violations(FAILS);
}

#[test]
fn records_of_a_producer_are_in_send_order() {
    acked().acked(2, &[5], 3).assert_violations(&[]);
    acked().acked(1, &[5], 3).assert_violations(FAILS);
}

#[test]
fn polls_are_contiguous_and_committed() {
    let first = || acked().read("c", 0, &[(0, 10)], 3);
    first().read("c", 1, &[(1, 11)], 3).assert_violations(&[]);
    first().read("c", 2, &[(2, 12)], 3).assert_violations(FAILS);
    first().assigned("c", 2, false).read("c", 2, &[(2, 12)], 3).assert_violations(&[]);
    first().read("c", 1, &[(2, 12)], 3).assert_violations(FAILS);
    first().read("c", 1, &[(1, 11)], 1).assert_violations(FAILS);
    for (from, expected) in [(3, FAILS), (4, &[])] {
        first()
            .done("d", fetch(from), Step::Fail { error: "OffsetOutOfRange (1)".into() })
            .assert_violations(expected);
    }
}
