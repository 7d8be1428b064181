//! Tests that `stale_epochs` reports batches from non-leaders and records with stale broker epochs.

use super::*;
use crate::checkers::support::history_builder::HistoryBuilder;
use crate::checkers::{Checkers, Snapshot};
use model::{BrokerId, LogEnd};
use records::metadata::{FenceBrokerRecord, ProducerIdsRecord, RegisterBrokerRecord, UnfenceBrokerRecord};

fn only() -> HistoryBuilder {
    HistoryBuilder::with(Checkers::only(StaleEpochs::default()))
}

fn leads(builder: HistoryBuilder, broker: i32, epoch: i32) -> HistoryBuilder {
    builder.event_of(broker, Event::BecameLeader { partition: METADATA, epoch: LeaderEpoch(epoch) })
}

fn appended(builder: HistoryBuilder, broker: i32, epoch: i32, crc: u32) -> HistoryBuilder {
    let (epoch, end) = (LeaderEpoch(epoch), LogEnd(Offset(1)));
    builder.event_of(broker, Event::Appended { partition: METADATA, epoch, base: Offset(0), end, crc })
}

fn starts(builder: HistoryBuilder, broker: i32, epoch: i32, crc: u32) -> HistoryBuilder {
    let batch = Batch { base: Offset(0), end: Offset(1), epoch: LeaderEpoch(epoch), crc };
    let metadata = Metadata { batches: vec![batch], records: vec![Vec::new()], ..Metadata::default() };
    builder.replayed(broker, &metadata)
}

#[test]
fn followers_may_have_only_batches_written_by_leader() {
    let written = || appended(leads(only(), 1, 3), 1, 3, 7);
    starts(appended(written(), 2, 3, 7), 2, 3, 7).assert_violations(&[]);
    appended(written(), 2, 3, 8).assert_violations(&["stale_epochs"]);
    appended(written(), 1, 3, 8).assert_violations(&["stale_epochs"]);
    // The leader died between the write and its event.
    let ended = || leads(only(), 1, 3).note(Note::Killed { broker: 1 });
    appended(starts(ended(), 1, 3, 7), 2, 3, 7).assert_violations(&[]);
    starts(ended(), 2, 3, 7).assert_violations(&["stale_epochs"]);
}

#[test]
fn append_by_former_leader_is_reported() {
    let led = || leads(only(), 1, 3);
    let event = Event::Resigned { partition: METADATA, epoch: LeaderEpoch(3) };
    appended(led().event(event), 1, 3, 7).assert_violations(&["stale_epochs"]);
    let event = Event::BecameFollower { partition: METADATA, epoch: LeaderEpoch(4), leader: BrokerId(2) };
    appended(led().event(event), 1, 3, 7).assert_violations(&["stale_epochs"]);
    appended(led().note(Note::Killed { broker: 1 }), 1, 3, 7).assert_violations(&["stale_epochs"]);
    appended(led(), 2, 3, 7).assert_violations(&["stale_epochs"]);
    appended(led(), 1, 4, 7).assert_violations(&["stale_epochs"]);
    appended(only(), 1, 0, 7).assert_violations(&["stale_epochs"]);
}

fn register(epoch: i64) -> MetadataRecord {
    incarnation(epoch, epoch as u8)
}

fn incarnation(epoch: i64, number: u8) -> MetadataRecord {
    RegisterBrokerRecord {
        broker_id: 5,
        broker_epoch: epoch,
        incarnation_id: Uuid([number; 16]),
        ..RegisterBrokerRecord::default()
    }
    .into()
}

/// Checks a log with these records about broker 5, after an optional snapshot.
#[track_caller]
fn log(snapshot: Option<MetadataRecord>, records: Vec<MetadataRecord>, fires: &[&str]) {
    let start = snapshot.as_ref().map_or(0, |_| 10);
    let snapshots =
        snapshot.map(|record| Snapshot { end: Offset(start), epoch: LeaderEpoch(3), records: vec![record] });
    let batch = Batch {
        base: Offset(start),
        end: Offset(start + records.len() as i64),
        epoch: LeaderEpoch(3),
        crc: 7,
    };
    let metadata = Metadata {
        start: Offset(start),
        batches: vec![batch],
        records: vec![records],
        snapshots: snapshots.into_iter().collect(),
        ..Metadata::default()
    };
    let builder = leads(only(), 1, 3);
    builder.replayed(1, &metadata).assert_violations(fires);
}

#[test]
fn record_with_stale_broker_epoch_is_reported() {
    let fence = |epoch| MetadataRecord::from(FenceBrokerRecord { id: 5, epoch });
    let unfence = |epoch| MetadataRecord::from(UnfenceBrokerRecord { id: 5, epoch });
    let ids = |broker_id, broker_epoch| {
        MetadataRecord::from(ProducerIdsRecord { broker_id, broker_epoch, next_producer_id: 1000 })
    };
    log(None, vec![register(1), unfence(1), fence(1), register(4), unfence(4), ids(5, 4)], &[]);
    log(None, vec![register(1), register(4), unfence(1)], &["stale_epochs"]);
    log(None, vec![register(4), register(1)], &["stale_epochs"]);
    log(None, vec![incarnation(4, 1), incarnation(4, 1)], &[]);
    log(None, vec![incarnation(4, 1), incarnation(4, 2)], &["stale_epochs"]);
    log(None, vec![register(4), fence(3)], &["stale_epochs"]);
    log(None, vec![register(4), ids(5, 3)], &["stale_epochs"]);
    log(None, vec![ids(-1, -1)], &[]);
    log(Some(register(4)), vec![unfence(4)], &[]);
    log(Some(register(4)), vec![unfence(3)], &["stale_epochs"]);
}
