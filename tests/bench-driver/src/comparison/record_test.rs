//! Tests which saved records a command continues and publishes, and builds records for the other tests.

use super::*;
use tempfile::TempDir;

pub(crate) fn record(name: &str, pairs: Vec<Value>) -> Record {
    let row = *ROWS.iter().find(|row| row.name == name).expect("a row");
    let setup = "a machine".to_string();
    Record { row, seconds: row.seconds(), setup, baseline: None, is_steady: true, pairs }
}

pub(crate) fn pair(ours: Value, kafka: Value) -> Value {
    json!({ "Tidemark": ours, "Apache Kafka": kafka })
}

/// A run of 30 s, and `syncfs` seconds more, that writes this many GB at this CPU time per GB.
pub(crate) fn bulk(gigabytes: f64, syncfs: f64, cost: f64) -> Value {
    json!({
        "seconds": 30.0, "syncfs_seconds": syncfs, "bytes": gigabytes * 1e9, "broker_cpu": gigabytes * cost,
        "other_cpu": gigabytes, "stored_bytes": gigabytes * 1e9, "device_written": gigabytes * 2e9,
    })
}

/// A latency run of 90 s.
pub(crate) fn live(p99: f64, backlog: u64) -> Value {
    json!({
        "seconds": 90.0, "messages": 450_000, "broker_cpu": 9.0, "end_to_end_p99_ms": p99, "backlog": backlog,
        "written_each_second": [2e6, 9e6, 3e6],
    })
}

fn saved(dir: &TempDir, commit: Option<&str>) -> (Store, Record) {
    let store = Store::new(dir.path(), commit.map(str::to_string).as_ref());
    let record = record("latency-3", vec![pair(live(1.0, 0), live(2.0, 0))]);
    store.save(&record).unwrap();
    (store, record)
}

#[test]
fn record_is_continued_only_under_the_same_conditions() {
    let dir = TempDir::new().unwrap();
    let (store, old) = saved(&dir, Some("abc"));
    let new = record("latency-3", Vec::new());
    assert_eq!(store.resume(new.clone()), old);
    for other in [
        Record { seconds: 5, ..new.clone() },
        Record { setup: "another machine".to_string(), ..new.clone() },
        Record { baseline: Some("old".to_string()), ..new.clone() },
        record("latency-1000", Vec::new()),
    ] {
        assert_eq!(store.resume(other.clone()), other);
    }
    assert_eq!(Store::new(dir.path(), Some(&"def".to_string())).resume(new.clone()), new);
    for commit in [None, Some("abc+")] {
        assert_eq!(saved(&dir, commit).0.resume(new.clone()), new);
    }
}

#[test]
fn shorter_run_does_not_replace_a_longer_one() {
    let dir = TempDir::new().unwrap();
    let (store, long) = saved(&dir, Some("abc"));
    store.save(&Record { seconds: 5, ..long.clone() }).unwrap();
    assert_eq!(store.longest("a machine"), [long]);
    assert_eq!(store.longest("another machine"), []);
}
