//! Tests of the comparison of replicas.

use super::*;
use http::inspection::EpochStart;

fn open(log_end: i64, epochs: &[(i32, i64)]) -> ReplicaState {
    let epochs = epochs.iter().map(|&(epoch, start)| EpochStart { epoch, start }).collect();
    ReplicaState::Open(ReplicaLog { log_end, epochs, ..ReplicaLog::default() })
}

/// Broker 1 has diverged, broker 2 leads, broker 3 lags, and broker 4 is silent.
fn partition(leader: Option<i32>) -> PartitionReplicas {
    let states = [
        open(2500, &[(0, 0)]),
        open(1200, &[(0, 0), (2, 900)]),
        open(1000, &[(0, 0), (2, 900)]),
        ReplicaState::Silent,
    ];
    let replica = |(broker, state)| Replica {
        broker,
        rack: None,
        is_fenced: false,
        is_in_sync: true,
        is_eligible: false,
        is_adding: false,
        is_removing: false,
        state,
    };
    let replicas = (1..).zip(states).map(replica).collect();
    PartitionReplicas { partition_count: 1, leader, leader_epoch: 2, partition_epoch: 3, replicas }
}

fn text(row: &Row) -> String {
    let cell = |cell: &Option<Cell>| match cell {
        Some(Cell { text, difference: Some(difference) }) => format!("{text} ({difference})"),
        Some(Cell { text, difference: None }) => text.clone(),
        None => "-".to_owned(),
    };
    format!("{}: {}", row.label, row.cells.iter().map(cell).collect::<Vec<_>>().join(" | "))
}

#[test]
fn offsets_are_compared_with_the_leaders_if_there_is_one() {
    let log_end = |leader| text(&log_rows(&partition(leader))[4]);
    assert_eq!(log_end(Some(2)), "Log end offset: 2,500 (1,300 ahead) | 1,200 | 1,000 (200 behind) | -");
    assert_eq!(log_end(None), "Log end offset: 2,500 | 1,200 | 1,000 | -");
}

#[test]
fn epochs_of_all_replicas_are_listed_latest_first() {
    let rows: Vec<String> = epoch_rows(&partition(Some(2))).iter().map(text).collect();
    assert_eq!(rows, ["Start of epoch 2: - | 900 | 900 | -", "Start of epoch 0: 0 | 0 | 0 | -"]);
}

#[test]
fn replica_that_is_being_added_does_not_make_the_partition_under_replicated() {
    let mut partition = partition(Some(2));
    (partition.replicas[2].is_in_sync, partition.replicas[2].is_adding) = (false, true);
    assert_eq!(health(&partition).0, "Moving");
    partition.replicas[3].is_in_sync = false;
    assert_eq!(health(&partition).0, "Under-replicated");
}
