//! Tests that `bounded` checks each resource limit separately.

use crate::checkers::support::history_builder::HistoryBuilder;
use crate::checkers::{Seen, Usage};

#[test]
fn exceeding_any_limit_is_reported() {
    let fine = Usage { memory_bytes: 10, descriptors: 10, tasks: 10, disk_bytes: 10 };
    let fires = |usage: Usage, expected: &[&str]| {
        HistoryBuilder::topic(true).seen(&Seen::Usage { broker: 1, usage: &usage }).fires(expected);
    };
    fires(fine, &[]);
    fires(Usage { memory_bytes: 11, ..fine }, &["bounded"]);
    fires(Usage { descriptors: 11, ..fine }, &["bounded"]);
    fires(Usage { tasks: 11, ..fine }, &["bounded"]);
    fires(Usage { disk_bytes: 11, ..fine }, &["bounded"]);
}
