//! Brokers that shut down inside and outside an ISR.

use super::*;
use crate::checkers::Checkers;
use crate::checkers::support::history_builder::{HistoryBuilder, T0, in_sync};
use model::LeaderEpoch;

#[test]
fn broker_leaves_a_shared_isr_before_it_stops() {
    let requested = |members: &[i32]| {
        HistoryBuilder::with(Checkers::only(ControlledShutdown::default()))
            .event(in_sync(1, members))
            .audited(0, Observation::ShutdownRequested(1))
    };
    let stopped = || Event::Stopped { broker: BrokerId(1) };
    let (epoch, partition_epoch) = (LeaderEpoch(2), PartitionEpoch(2));
    let shrunk = Event::IsrWritten { partition: T0, epoch, partition_epoch, members: vec![BrokerId(2)] };
    requested(&[1]).event(stopped()).assert_violations(&[]);
    requested(&[1, 2]).event(shrunk).event(stopped()).assert_violations(&[]);
    requested(&[1, 2]).event(stopped()).assert_violations(&["controlled_shutdown"]);
}
