//! Tests that `bounded` checks each resource limit separately.

use crate::checkers::support::history_builder::{B1, HistoryBuilder};
use crate::checkers::{Seen, Usage};

#[test]
fn exceeding_any_limit_is_reported() {
    let fine = Usage { memory_bytes: 10, descriptors: 10, tasks: 10, disk_bytes: 10 };
    let assert_violations = |usage: Usage, expected: &[&str]| {
        HistoryBuilder::topic(true)
            .seen(&Seen::Usage { broker: B1, usage: &usage })
            .assert_violations(expected);
    };
    assert_violations(fine, &[]);
    assert_violations(Usage { memory_bytes: 11, ..fine }, &["bounded"]);
    assert_violations(Usage { descriptors: 11, ..fine }, &["bounded"]);
    assert_violations(Usage { tasks: 11, ..fine }, &["bounded"]);
    assert_violations(Usage { disk_bytes: 11, ..fine }, &["bounded"]);
}

#[test]
fn each_produced_record_adds_to_the_memory_budget() {
    for (memory_bytes, expected) in [(10 + 512, &[][..]), (10 + 513, &["bounded"])] {
        let usage = Usage { memory_bytes, ..Usage::default() };
        HistoryBuilder::topic(true)
            .rejected(1, &[0, 1])
            .seen(&Seen::Usage { broker: B1, usage: &usage })
            .assert_violations(expected);
    }
}
