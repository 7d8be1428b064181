//! Tests which failure of tiered storage a broker reports.

use super::*;
use model::{PartitionIndex, TopicId};

fn key(index: i32) -> PartitionKey {
    PartitionKey { topic: TopicId::default(), index: PartitionIndex(index) }
}

fn job(index: i32) -> Operation {
    Operation::Job(0, key(index))
}

#[test]
fn cause_is_reported_first_and_a_success_ends_only_its_own_failure() {
    let (failures, now) = (Failures::default(), Instant::default());
    failures.record(job(0), "copy", &"not open", now);
    failures.record(Operation::Open, "open", &"denied", now);
    assert_eq!(failures.current(now).as_deref(), Some("cannot open: denied"));
    failures.clear(Operation::Open);
    failures.clear(job(1));
    assert_eq!(failures.current(now).as_deref(), Some("cannot copy: not open"));
    failures.clear(job(0));
    assert_eq!(failures.current(now), None);
}

#[test]
fn failure_that_is_not_repeated_expires() {
    let read = Operation::Read(key(0), Offset(7));
    for (operation, expiry) in [(read, READ_EXPIRY), (job(0), RETRY_EXPIRY)] {
        let (failures, now) = (Failures::default(), Instant::default());
        failures.record(operation, "do it", &"timeout", now);
        assert!(failures.current(now + expiry / 2).is_some());
        assert_eq!(failures.current(now + expiry), None);
    }
}

#[test]
fn memory_is_bounded() {
    let (failures, now) = (Failures::default(), Instant::default());
    (0..1_000).for_each(|index| failures.record(job(index), "copy", &"é".repeat(5_000), now));
    assert_eq!(failures.0.with(|all| all.len()), KEPT_MAX);
    assert!(failures.current(now).unwrap().len() <= MESSAGE_BYTES_MAX);
}
