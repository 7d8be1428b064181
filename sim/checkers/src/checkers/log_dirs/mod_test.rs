//! Tests the rules for several disks, and that a lost disk exempts only its own replicas.

use super::*;
use crate::checkers::support::history_builder::*;
use crate::history::Note;
use runtime::Event;

fn see(history: HistoryBuilder, observed: Observed) -> HistoryBuilder {
    history.audited(0, Observation::LogDirs(observed))
}

/// Broker 1 has `t-0` on disk 1.
fn placed(history: HistoryBuilder) -> HistoryBuilder {
    let history = history.under(|run| {
        run.settings.log_dirs = 3.try_into().unwrap();
        run.isolates_one_disk = true;
    });
    see(history, Observed::Placed { broker: B1, partition: T0, disk: Some(1) })
}

#[test]
fn offline_directory_acknowledges_nothing() {
    for (disk, fires) in [(1, &["offline_dirs"][..]), (2, &[])] {
        let history = placed(HistoryBuilder::topic(false));
        see(history, Observed::Offline { broker: B1, disk })
            .event(acknowledged(0, 1))
            .assert_violations(fires);
    }
}

#[test]
fn replica_of_an_absent_disk_is_not_created_elsewhere() {
    for (disk, fires) in [(1, &["offline_dirs"][..]), (0, &[])] {
        let history = placed(HistoryBuilder::topic(true).under(|run| run.starts_without_one_disk = true));
        let history = see(history.later(2), Observed::Offline { broker: B1, disk });
        see(history, Observed::Placed { broker: B1, partition: T0, disk: Some(2) }).assert_violations(fires);
    }
}

#[test]
fn only_the_faulty_disk_loses_replicas() {
    for (disk, fires) in [(1, &[][..]), (2, &["offline_dirs"])] {
        let history = placed(HistoryBuilder::topic(true)).event_of(2, in_sync(0, &[1, 2]));
        let history = see(history, Observed::DiskFault { broker: B1, disk: Some(disk) });
        let Event::InSync { partition, epoch, members, .. } = in_sync(0, &[2]) else { unreachable!() };
        let shrunk = Event::InSync { partition, epoch, partition_epoch: model::PartitionEpoch(9), members };
        history.event_of(2, shrunk).assert_violations(fires);
    }
}

#[test]
fn failed_directory_leaves_the_isr() {
    let history = placed(HistoryBuilder::topic(true)).event_of(2, in_sync(0, &[1, 2]));
    let history = see(history, Observed::DiskFault { broker: B1, disk: Some(1) });
    let history = see(history, Observed::Offline { broker: B1, disk: 1 }).later(11);
    see(history, Observed::DiskFault { broker: B1, disk: None }).assert_violations(&["offline_dirs"]);
}

#[test]
fn accepted_move_ends_in_its_target_unless_the_broker_restarts() {
    for (disk, restarts, fires) in [(1, false, &[][..]), (2, false, &["replica_dirs"]), (2, true, &[])] {
        let outcome = MoveOutcome::Accepted;
        let requested = Observed::MoveRequested { broker: B1, partition: T0, disk, outcome };
        let mut history = see(placed(HistoryBuilder::topic(true)), requested);
        if restarts {
            history = history.note(Note::Starting { broker: 1 });
        }
        see(history, Observed::MovesEnded).assert_violations(fires);
    }
}

#[test]
fn balancer_may_move_a_replica_out_of_the_requested_directory() {
    use crate::checkers::admin::balancing;
    let running = balancer::RunningMove { partition: T0, from: 1, to: 1, reason: balancer::Reason::Bytes };
    let (name, value) = (balancer::RUNNING_MOVES.into(), Some(running.to_string()));
    let record =
        records::metadata::ConfigRecord { resource_type: 4, resource_name: String::new(), name, value };
    let committed = balancing::Observed::Committed(model::Offset(0), Box::new(record.into()));
    let requested =
        Observed::MoveRequested { broker: B1, partition: T0, disk: 2, outcome: MoveOutcome::Accepted };
    let history =
        see(placed(HistoryBuilder::topic(true)), requested).audited(0, Observation::Balancer(committed));
    see(history, Observed::MovesEnded).assert_violations(&[]);
}

#[test]
fn switch_keeps_the_log_end() {
    for (end, fires) in [(0, &[][..]), (3, &["recovered"])] {
        let history = placed(HistoryBuilder::topic(true)).event(recovered(0, 0));
        history.event(recovered(0, end)).assert_violations(fires);
    }
}
