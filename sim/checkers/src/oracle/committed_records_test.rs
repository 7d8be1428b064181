//! Compares replicas with the log `ab.Ab`: a letter is a key, a capital its tombstone, and a dot no record.

use super::*;

fn records(text: &str) -> Records {
    let record = |key: u8| Record {
        key: Some(vec![key.to_ascii_lowercase()].into()),
        value: key.is_ascii_lowercase().then_some(1),
    };
    (0..).zip(text.bytes()).filter(|(_, key)| *key != b'.').map(|(at, key)| (at, record(key))).collect()
}

fn committed(dir: &str) -> CommittedRecords {
    let mut committed = CommittedRecords::of(dir);
    committed.compare(0..5, &records("ab.Ab")).unwrap();
    committed.confirm(0..5);
    committed
}

#[test]
fn replica_may_differ_only_by_compaction() {
    for (dir, served, expected) in [
        ("t-0", "ab.Abc", None),
        ("t-0", "ab", None),
        ("t-0", ".b.Ab", Some("skips the committed record at offset 0")),
        ("t-0", "abxAb", Some("serves an aborted or removed record at offset 2")),
        ("t-0", "ab.Ax", Some("has replaced the record at offset 4")),
        ("_schemas-0", "...Ab", None),
        ("_schemas-0", "....b", None),
        ("_schemas-0", "ab.A.", Some("skips the committed record at offset 4")),
        ("_schemas-0", "a...b", Some("serves the value at offset 0 without its tombstone at 3")),
    ] {
        let result = committed(dir).compare(0..served.len() as i64, &records(served));
        assert_eq!(result.err().as_deref(), expected, "{dir} {served}");
    }
}

#[test]
fn log_start_stays_and_the_end_follows_acknowledgements() {
    let mut committed = committed("t-0");
    assert!(committed.check_start(0).is_ok() && committed.check_start(1).is_err());
    committed.add(7, &records("x")[&0]).unwrap();
    assert_eq!(committed.end(), 8);
    committed.accept_loss(0..2);
    assert!(committed.check_start(2).is_ok() && committed.check_start(3).is_err());
}

#[test]
fn all_replicas_lose_the_same_salvaged_records() {
    for (first, second, passes) in [
        ("a..Ab", "a..Ab", true),
        ("a", "a...b", true),
        ("a..Ab", "ab.Ab", false),
        ("a..Ab", "a...b", false),
        ("a..Ab", "...Ab", false),
    ] {
        let mut committed = committed("t-0");
        committed.accept_loss(1..4);
        committed.compare(0..first.len() as i64, &records(first)).unwrap();
        assert_eq!(committed.compare(0..5, &records(second)).is_ok(), passes, "{first} {second}");
    }
}
