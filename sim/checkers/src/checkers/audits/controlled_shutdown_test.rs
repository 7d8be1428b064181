//! Brokers that shut down inside and outside an ISR.

use super::*;
use crate::checkers::Checkers;
use crate::checkers::support::history_builder::{B1, HistoryBuilder, T0, in_sync};
use model::{BrokerEpoch, LeaderEpoch};
use runtime::FencingReason;

#[test]
fn broker_leaves_a_shared_isr_before_it_stops() {
    let requested = |members: &[i32]| {
        HistoryBuilder::with(Checkers::only(ControlledShutdown::default()))
            .event(in_sync(1, members))
            .audited(0, Observation::ShutdownRequested(B1))
    };
    let stopped = || Event::Stopped { broker: B1 };
    let (epoch, partition_epoch) = (LeaderEpoch(2), PartitionEpoch(2));
    let shrunk = Event::IsrWritten { partition: T0, epoch, partition_epoch, members: vec![BrokerId(2)] };
    requested(&[1]).event(stopped()).assert_violations(&[]);
    requested(&[1, 2]).event(shrunk).event(stopped()).assert_violations(&[]);
    requested(&[1, 2]).event(stopped()).assert_violations(&["controlled_shutdown"]);
}

#[test]
fn isr_of_a_killed_leader_counts_only_if_it_is_reported_again() {
    let killed = || {
        HistoryBuilder::with(Checkers::only(ControlledShutdown::default()))
            .event(in_sync(1, &[1, 2]))
            .note(Note::Killed { broker: 1 })
    };
    let stop = |history: HistoryBuilder| {
        history.audited(0, Observation::ShutdownRequested(B1)).event(Event::Stopped { broker: B1 })
    };
    stop(killed()).assert_violations(&[]);
    stop(killed().event(in_sync(2, &[1, 2]))).assert_violations(&["controlled_shutdown"]);
}

#[test]
fn stopping_broker_is_not_fenced_as_dead() {
    let fenced = |id| {
        HistoryBuilder::with(Checkers::only(ControlledShutdown::default()))
            .audited(0, Observation::ShutdownRequested(B1))
            .event(Event::BrokerFenced {
                broker: BrokerId(id),
                epoch: BrokerEpoch(1),
                sign: FencingReason::Refused,
            })
    };
    fenced(2).assert_violations(&[]);
    fenced(1).assert_violations(&["controlled_shutdown"]);
}
