//! Tests that `committed` reports committed metadata that changes or is durable on too few brokers.

use super::*;
use crate::checkers::support::history_builder::{B1, HistoryBuilder};
use crate::checkers::{Checkers, Metadata};
use crate::history::Note;
use model::{DurableEnd, LogEnd};

/// A quorum of three.
struct Quorum(HistoryBuilder);

impl Quorum {
    fn new() -> Quorum {
        Quorum(HistoryBuilder::with(Checkers::only(Committed::new(3))))
    }

    fn seen(self, broker: i32, event: Event) -> Quorum {
        Quorum(self.0.event_of(broker, event))
    }

    /// One record at `base`, in an epoch.
    fn appended(self, broker: i32, base: i64, epoch: i32) -> Quorum {
        let (base, end, epoch) = (Offset(base), LogEnd(Offset(base + 1)), LeaderEpoch(epoch));
        self.seen(broker, Event::Appended { partition: METADATA, epoch, base, end, crc: epoch.0 as u32 })
    }

    fn synced(self, broker: i32, end: i64) -> Quorum {
        self.seen(broker, Event::Synced { partition: METADATA, end: DurableEnd(Offset(end)) })
    }

    fn committed(self, broker: i32, to: i64) -> Quorum {
        self.seen(broker, Event::HighWatermark { partition: METADATA, to: Offset(to) })
    }

    /// Starts `broker` with a log that begins at `start` and has one record for each of `epochs`.
    fn recovered(self, broker: i32, start: i64, epochs: &[i32]) -> Quorum {
        let batch = |(base, epoch): (i64, &i32)| Batch {
            base: Offset(base),
            end: Offset(base + 1),
            epoch: LeaderEpoch(*epoch),
            crc: *epoch as u32,
        };
        let metadata = Metadata {
            start: Offset(start),
            batches: (start..).zip(epochs).map(batch).collect(),
            ..Metadata::default()
        };
        let seen = Seen::Replayed { broker: BrokerId(broker), logs: &BTreeMap::new(), metadata: &metadata };
        let end = start + epochs.len() as i64;
        let (start, log_end) = (Offset(start), LogEnd(Offset(end)));
        let event = Event::Recovered {
            partition: METADATA,
            directory: None,
            start,
            end: log_end,
            truncated_bytes: 0,
            clean: false,
        };
        Quorum(self.0.seen(&seen)).seen(broker, event).synced(broker, end)
    }

    fn truncate(self, broker: i32, end: i64) -> Quorum {
        self.seen(broker, Event::Truncated { partition: METADATA, end: LogEnd(Offset(end)) })
    }

    /// Brokers 1 and 2 have committed a record of each of these epochs.
    fn agreed(self, epochs: &[i32]) -> Quorum {
        let all = (0..).zip(epochs).fold(self, |quorum, (base, epoch)| {
            quorum.appended(1, base, *epoch).synced(1, base + 1).appended(2, base, *epoch).synced(2, base + 1)
        });
        let end = epochs.len() as i64;
        all.committed(1, end).committed(2, end)
    }

    fn taken(self, broker: i32, end: i64, epoch: i32) -> Quorum {
        let (end, epoch) = (Offset(end), LeaderEpoch(epoch));
        self.seen(broker, Event::SnapshotTaken { partition: METADATA, end, epoch })
    }

    fn installed(self, broker: i32, end: i64, epoch: i32) -> Quorum {
        let (end, epoch) = (Offset(end), LeaderEpoch(epoch));
        self.seen(broker, Event::SnapshotInstalled { partition: METADATA, end, epoch })
    }

    #[track_caller]
    fn assert_violations(self, checkers: &[&str]) {
        self.0.assert_violations(checkers);
    }
}

#[test]
fn commit_durable_on_majority_passes() {
    let quorum = Quorum::new().appended(1, 0, 1).synced(1, 1).appended(2, 0, 1).synced(2, 1);
    quorum.committed(1, 1).committed(2, 1).assert_violations(&[]);
}

#[test]
fn commit_durable_on_minority_is_reported() {
    Quorum::new().appended(1, 0, 1).synced(1, 1).committed(1, 1).assert_violations(&["committed"]);
    let quorum = Quorum::new().appended(1, 0, 1).synced(1, 1).appended(2, 0, 1);
    quorum.committed(1, 1).assert_violations(&["committed"]);
    // Broker 2 has a different batch at that offset.
    let quorum = Quorum::new().appended(1, 0, 2).synced(1, 1).appended(2, 0, 1).synced(2, 1);
    quorum.committed(1, 1).assert_violations(&["committed"]);
}

#[test]
fn overwritten_committed_record_is_reported() {
    let quorum = Quorum::new().appended(1, 0, 1).synced(1, 1).appended(2, 0, 1).synced(2, 1).committed(1, 1);
    let quorum = quorum.appended(3, 0, 2).synced(3, 1).truncate(2, 0).appended(2, 0, 2).synced(2, 1);
    quorum.committed(3, 1).assert_violations(&["committed"]);
}

#[test]
fn restarted_process_has_only_its_recovered_log() {
    let quorum = Quorum::new().appended(1, 0, 1).appended(1, 1, 1).recovered(1, 0, &[1]);
    let quorum = quorum.appended(2, 0, 1).synced(2, 1).committed(2, 1).appended(1, 1, 2).synced(1, 2);
    let quorum = quorum.appended(2, 1, 2).synced(2, 2);
    quorum.committed(1, 2).assert_violations(&[]);
}

#[test]
fn snapshot_replaces_committed_prefix() {
    let quorum = Quorum::new().agreed(&[1, 1, 2]).taken(1, 2, 1).installed(3, 3, 2).committed(3, 3);
    let trimmed = |start| Event::Trimmed { partition: METADATA, start: Offset(start) };
    let quorum = quorum.seen(1, trimmed(2)).recovered(1, 2, &[2]).committed(1, 3);
    // The broker that installed the snapshot counts toward later majorities.
    let quorum = quorum.appended(3, 3, 2).synced(3, 4).appended(1, 3, 2).synced(1, 4).committed(1, 4);
    quorum.recovered(3, 3, &[2]).committed(3, 4).assert_violations(&[]);
    // The process was killed before it could report that it had installed the snapshot.
    let quorum = Quorum::new().agreed(&[1, 1, 2]).appended(3, 0, 1).recovered(3, 3, &[]);
    quorum.committed(3, 3).assert_violations(&[]);
    Quorum::new().agreed(&[1, 1]).seen(1, trimmed(3)).assert_violations(&["committed"]);
}

#[test]
fn snapshot_of_uncommitted_records_is_reported() {
    Quorum::new().agreed(&[1, 1]).appended(1, 2, 1).taken(1, 3, 1).assert_violations(&["committed"]);
    Quorum::new().agreed(&[1, 1]).taken(1, 2, 2).assert_violations(&["committed"]);
    Quorum::new().agreed(&[1, 1]).installed(3, 3, 1).assert_violations(&["committed"]);
    Quorum::new().agreed(&[1, 1]).recovered(3, 3, &[]).assert_violations(&["committed"]);
    // Installing a snapshot discards the previous log.
    let quorum =
        Quorum::new().agreed(&[1, 1]).appended(3, 0, 1).appended(3, 1, 1).appended(3, 2, 1).synced(3, 3);
    quorum
        .installed(3, 2, 1)
        .appended(1, 2, 1)
        .synced(1, 3)
        .committed(1, 3)
        .assert_violations(&["committed"]);
}

#[test]
fn recovery_includes_writes_without_events() {
    // Broker 3 has two records on disk and emitted no event for either.
    let quorum = Quorum::new().agreed(&[1]).recovered(3, 0, &[1, 2]).appended(3, 2, 2).synced(3, 3);
    // First it is the only broker with them; then its records differ from the majority's.
    quorum.committed(3, 3).assert_violations(&["committed"]);
    let quorum = Quorum::new().agreed(&[1]).recovered(3, 0, &[1, 2]).appended(1, 1, 1).synced(1, 2);
    quorum.committed(1, 2).assert_violations(&["committed"]);
    let quorum = Quorum::new().agreed(&[1]).recovered(3, 0, &[1, 2]).appended(1, 1, 2).synced(1, 2);
    quorum.committed(1, 2).committed(3, 2).assert_violations(&[]);
}

#[test]
fn removal_of_committed_batch_is_reported() {
    Quorum::new().agreed(&[1, 1]).truncate(2, 1).assert_violations(&["committed"]);
    Quorum::new().agreed(&[1, 1]).recovered(2, 0, &[1]).assert_violations(&["committed"]);
    Quorum::new().agreed(&[1, 1]).recovered(2, 0, &[1, 2]).assert_violations(&["committed"]);
    Quorum::new().agreed(&[1, 1]).installed(2, 1, 1).assert_violations(&["committed"]);
    Quorum::new()
        .agreed(&[1, 1])
        .appended(2, 2, 1)
        .truncate(2, 2)
        .recovered(2, 0, &[1, 1])
        .assert_violations(&[]);
    // A power loss may discard batches that were not durable.
    let quorum = Quorum::new().agreed(&[1, 1]).appended(3, 0, 1).appended(3, 1, 1).synced(3, 1);
    quorum.recovered(3, 0, &[1]).assert_violations(&[]);
}

#[test]
fn wiped_broker_has_empty_log() {
    let wiped = |quorum: Quorum| Quorum(quorum.0.note(Note::Wiped { broker: 2 })).recovered(2, 0, &[]);
    wiped(Quorum::new().agreed(&[1, 1])).assert_violations(&[]);
    let quorum = wiped(Quorum::new().agreed(&[1, 1])).appended(1, 2, 1).synced(1, 3);
    quorum.committed(1, 3).assert_violations(&["committed"]);
    // The leader counts an acknowledgement that it received before the wipe.
    let quorum = wiped(Quorum::new().agreed(&[1, 1]).appended(2, 2, 1).synced(2, 3));
    quorum.appended(1, 2, 1).synced(1, 3).committed(1, 3).assert_violations(&[]);
    // A broker's old and new disks count as one replica.
    let quorum = Quorum::new().agreed(&[1]).appended(2, 1, 1).synced(2, 2);
    let quorum = Quorum(quorum.0.note(Note::Wiped { broker: 2 })).recovered(2, 0, &[1, 1]);
    quorum.appended(3, 0, 1).appended(3, 1, 1).committed(3, 2).assert_violations(&["committed"]);
}

#[test]
fn only_a_deposed_leader_may_truncate_what_a_later_epoch_committed() {
    for (epoch, expected) in [(2, &[][..]), (3, &["committed"])] {
        let follows = Event::BecameFollower { partition: METADATA, epoch: LeaderEpoch(epoch), leader: B1 };
        let mut quorum = Quorum::new().agreed(&[1]).appended(3, 0, 1).appended(3, 1, 1).synced(3, 2);
        for broker in [1, 2] {
            quorum = quorum.appended(broker, 1, 1).appended(broker, 2, 3).synced(broker, 3);
        }
        quorum.committed(1, 3).seen(3, follows).truncate(3, 1).0.assert_violations(expected);
    }
}
