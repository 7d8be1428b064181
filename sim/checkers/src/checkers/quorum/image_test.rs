//! Tests that `image` reports snapshots that have missing or extra records, or that differ between nodes.

use super::*;
use crate::checkers::support::history_builder::{B1, HistoryBuilder};
use crate::checkers::{Batch, Checkers, Snapshot};
use model::{LeaderEpoch, Uuid};
use records::metadata::TopicRecord;

fn topic(n: u8) -> MetadataRecord {
    TopicRecord { name: format!("t{n}"), topic_id: Uuid([n; 16]) }.into()
}

/// A log that begins at `start`, a topic in each batch, with these snapshots.
fn disk(start: i64, topics: &[u8], snapshots: &[(i64, &[u8])]) -> Metadata {
    let batch = |base: i64| Batch {
        base: Offset(base),
        end: Offset(base + 1),
        epoch: LeaderEpoch(1),
        crc: base as u32,
    };
    let snapshot = |(end, topics): &(i64, &[u8])| Snapshot {
        end: Offset(*end),
        epoch: LeaderEpoch(1),
        records: topics.iter().copied().map(topic).collect(),
    };
    Metadata {
        epoch: None,
        start: Offset(start),
        batches: (start..).take(topics.len()).map(batch).collect(),
        records: topics.iter().map(|n| vec![topic(*n)]).collect(),
        snapshots: snapshots.iter().map(snapshot).collect(),
    }
}

#[track_caller]
fn assert_violations(disks: &[Metadata], expected: &[&str]) {
    let builder = HistoryBuilder::with(Checkers::only(Image::default()));
    let seen =
        (1..).zip(disks).fold(builder, |builder, (broker, metadata)| builder.replayed(broker, metadata));
    seen.assert_violations(expected);
}

#[test]
fn snapshot_matching_log_replay_passes() {
    assert_violations(&[disk(0, &[1, 2, 3], &[(2, &[1, 2]), (3, &[1, 2, 3])])], &[]);
    assert_violations(&[disk(2, &[3, 4], &[(2, &[1, 2]), (3, &[1, 2, 3])])], &[]);
    // A snapshot cannot be verified once the log below it is deleted.
    assert_violations(&[disk(3, &[4], &[(3, &[1, 3])])], &[]);
}

#[test]
fn missing_or_extra_records_are_reported() {
    assert_violations(&[disk(0, &[1, 2, 3], &[(3, &[1, 3])])], &["image"]);
    assert_violations(&[disk(0, &[1, 2, 3], &[(2, &[1, 2, 3])])], &["image"]);
    assert_violations(&[disk(2, &[3, 4], &[(2, &[1, 2]), (4, &[1, 2, 4])])], &["image"]);
    assert_violations(&[disk(2, &[3, 1], &[(2, &[1, 2]), (4, &[1, 2, 3])])], &["image"]);
}

#[test]
fn different_snapshots_at_same_offset_are_reported() {
    let first = || disk(0, &[1, 2], &[(2, &[1, 2])]);
    assert_violations(&[first(), disk(2, &[], &[(2, &[1, 2])])], &[]);
    assert_violations(&[first(), disk(2, &[], &[(2, &[1])])], &["image"]);
    assert_violations(&[disk(2, &[], &[(2, &[1])]), first()], &["image"]);
}

#[test]
fn snapshot_is_checked_when_taken() {
    let metadata = disk(0, &[1, 2, 3], &[(3, &[1, 3])]);
    let builder = HistoryBuilder::with(Checkers::only(Image::default()));
    builder.seen(&Seen::Snapshotted { broker: B1, metadata: &metadata }).assert_violations(&["image"]);
}
