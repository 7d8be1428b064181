//! Tests for offsets in committed, aborted, open and interleaved transactions.

use super::*;
use model::{LeaderEpoch, Timestamp};
use records::batch::BatchBuilder;
use records::group::{OffsetCommitKey, OffsetCommitValue};

/// One entry of a test log.
enum Entry {
    /// An offset commit for a topic, with the producer ID if it is transactional.
    Commit(&'static str, Option<i64>),
    /// A tombstone for a topic's offset.
    Tombstone(&'static str),
    /// The end of a producer's transaction.
    End(i64, ControlRecord),
}
use Entry::{Commit, End, Tombstone};

fn committed() -> ControlRecord {
    ControlRecord::Commit(Default::default())
}

fn aborted() -> ControlRecord {
    ControlRecord::Abort(Default::default())
}

/// An offset commit whose value is its own position in the log.
fn offset(topic: &str, at: Offset) -> GroupRecord {
    GroupRecord::Offset(key(topic), Some(OffsetCommitValue { offset: at.0, ..Default::default() }))
}

fn key(topic: &str) -> OffsetCommitKey {
    OffsetCommitKey { group: "g".into(), topic: topic.into(), partition: 0 }
}

fn pass(
    transactions: &mut TxnOffsets,
    producer: Option<i64>,
    at: Offset,
    record: GroupRecord,
) -> Vec<GroupRecord> {
    let (key, _) = record.encode().unwrap();
    transactions.on_record(producer.map(ProducerId), at, &key, record).into_iter().collect()
}

fn end(transactions: &mut TxnOffsets, producer: i64, at: Offset, marker: &ControlRecord) -> Vec<GroupRecord> {
    let mut batch = BatchBuilder::new(at, LeaderEpoch(0)).control();
    batch.push(Timestamp(7), Some(&marker.key()), Some(&marker.value().unwrap()));
    transactions.on_control_batch(ProducerId(producer), &batch.build())
}

/// Replays a log. Returns, for each topic, the position of the effective record.
fn read(log: &[Entry]) -> Vec<String> {
    let (mut transactions, mut known) = (TxnOffsets::default(), BTreeMap::new());
    for (at, entry) in (0..).map(Offset).zip(log) {
        let effective = match entry {
            Commit(topic, producer) => pass(&mut transactions, *producer, at, offset(topic, at)),
            Tombstone(topic) => pass(&mut transactions, None, at, GroupRecord::Offset(key(topic), None)),
            End(producer, marker) => end(&mut transactions, *producer, at, marker),
        };
        for record in effective {
            let GroupRecord::Offset(key, value) = record else { panic!("{record:?}") };
            match value {
                Some(value) => known.insert(key.topic, value.offset),
                None => known.remove(&key.topic),
            };
        }
    }
    assert_eq!(transactions.buffered, transactions.open.values().map(BTreeMap::len).sum::<usize>());
    known.into_iter().map(|(topic, at)| format!("{topic} {at}")).collect()
}

#[test]
fn offsets_take_effect_when_their_transaction_commits() {
    let log = [
        Commit("committed", Some(1)),
        Commit("aborted", Some(2)),
        Commit("open", Some(3)),
        End(2, aborted()),
        End(1, committed()),
        // The next transaction of the same producer.
        Commit("committed", Some(1)),
        End(1, aborted()),
        Commit("again", Some(2)),
        Commit("again", Some(2)),
        End(2, committed()),
    ];
    assert_eq!(read(&log), ["again 8", "committed 0"]);
}

#[test]
fn last_record_in_log_wins_regardless_of_marker_order() {
    let t = |producer| Commit("t", producer);
    let overtaken = [t(Some(1)), t(None), End(1, committed())];
    assert_eq!(read(&overtaken), ["t 1"]);
    let later = [t(None), t(Some(1)), End(1, committed())];
    assert_eq!(read(&later), ["t 1"]);
    for [first, second] in [[1, 2], [2, 1]] {
        let two = [t(Some(1)), t(Some(2)), End(first, committed()), End(second, committed())];
        assert_eq!(read(&two), ["t 1"], "{first} ends first");
    }
    let deleted = [t(None), t(Some(1)), Tombstone("t"), End(1, committed())];
    assert!(read(&deleted).is_empty());
}

#[test]
fn offsets_beyond_buffer_limit_are_skipped() {
    let mut transactions = TxnOffsets { buffered: BUFFERED_MAX, ..Default::default() };
    assert!(pass(&mut transactions, Some(1), Offset(0), offset("t", Offset(0))).is_empty());
    assert_eq!((transactions.skipped, transactions.open.len()), (1, 0));
    assert_eq!(
        pass(&mut transactions, None, Offset(1), offset("t", Offset(1))).len(),
        1,
        "a non-transactional offset is not buffered"
    );
}
