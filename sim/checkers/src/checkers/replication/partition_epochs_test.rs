//! Tests that `partition_epochs` reports batches that their epoch's leader did not write.

use super::*;
use crate::checkers::audits::Observation;
use crate::checkers::support::history_builder::{HistoryBuilder, T0};
use crate::checkers::{Batch, Checkers, Metadata, Replayed};
use model::{BrokerId, LogEnd};

fn only() -> HistoryBuilder {
    HistoryBuilder::with(Checkers::only(PartitionEpochs::default())).created(true, 3)
}

fn leads(builder: HistoryBuilder, broker: i32, epoch: i32) -> HistoryBuilder {
    builder.event_of(broker, Event::BecameLeader { partition: T0, epoch: LeaderEpoch(epoch) })
}

fn follows(builder: HistoryBuilder, broker: i32, epoch: i32, leader: i32) -> HistoryBuilder {
    let (epoch, leader) = (LeaderEpoch(epoch), BrokerId(leader));
    builder.event_of(broker, Event::BecameFollower { partition: T0, epoch, leader })
}

fn appended(builder: HistoryBuilder, broker: i32, epoch: i32, end: i64) -> HistoryBuilder {
    let (epoch, base, end) = (LeaderEpoch(epoch), Offset(end - 1), LogEnd(Offset(end)));
    builder.event_of(broker, Event::Appended { partition: T0, epoch, base, end, crc: 7 })
}

fn starts(builder: HistoryBuilder, broker: i32, epoch: i32, end: i64) -> HistoryBuilder {
    let (base, end) = (Offset(end - 1), Offset(end));
    let batches = vec![Batch { base, end, epoch: LeaderEpoch(epoch), crc: 7 }];
    let log = Replayed { start: base, end: LogEnd(end), batches, contents: Vec::new() };
    let logs = BTreeMap::from([(T0, log)]);
    builder.seen(&Seen::Replayed { broker: BrokerId(broker), logs: &logs, metadata: &Metadata::default() })
}

#[test]
fn followers_may_have_only_batches_written_by_leader() {
    let written = || appended(leads(only(), 1, 3), 1, 3, 5);
    appended(follows(written(), 2, 3, 1), 2, 3, 5).assert_violations(&[]);
    // The batch is replicated from a later leader, which got it from this one.
    appended(follows(leads(written(), 2, 4), 3, 4, 2), 3, 3, 5).assert_violations(&[]);
    appended(follows(written(), 2, 3, 1), 2, 3, 6).assert_violations(&["partition_epochs"]);
    appended(follows(written(), 2, 3, 1), 2, 2, 5).assert_violations(&["partition_epochs"]);
}

#[test]
fn append_outside_own_leader_epoch_is_reported() {
    appended(leads(leads(only(), 1, 3), 1, 5), 1, 3, 5).assert_violations(&["partition_epochs"]);
    appended(follows(leads(only(), 1, 3), 1, 4, 2), 1, 3, 5).assert_violations(&["partition_epochs"]);
}

#[test]
fn leader_may_die_between_write_and_event() {
    let ended = || leads(only(), 1, 3).note(Note::Killed { broker: 1 });
    appended(follows(starts(ended(), 1, 3, 5), 2, 4, 1), 2, 3, 5).assert_violations(&[]);
    appended(follows(starts(ended(), 2, 3, 5), 2, 4, 1), 2, 3, 5).assert_violations(&["partition_epochs"]);
}

#[test]
fn replaced_log_leads_its_epoch_until_it_is_removed() {
    let second = || Observation::LogDirs(Observed::SecondLog { broker: BrokerId(1), partition: T0 });
    let replaced = || follows(leads(only(), 1, 3).audited(0, second()), 1, 5, 2);
    appended(replaced(), 1, 3, 5).assert_violations(&[]);
    appended(replaced(), 1, 4, 5).assert_violations(&["partition_epochs"]);
    let removed = replaced().event_of(1, Event::Left { partition: T0 });
    appended(removed, 1, 3, 5).assert_violations(&["partition_epochs"]);
}
