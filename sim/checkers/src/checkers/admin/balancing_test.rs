//! Tests the rules for a move that the balancer starts.

use super::*;
use crate::checkers::support::history_builder::*;
use records::metadata::{ConfigRecord, PartitionChangeRecord, PartitionRecord, TopicRecord};

/// A move of `t-0` from broker 1 to broker 3, while the replicas 1 and 2 have this ISR.
fn start(isr: &[i32], reason: Reason) -> HistoryBuilder {
    let (topic_id, directory) = (T0.topic.0, model::DirectoryId::UNASSIGNED.0);
    let partition = PartitionRecord {
        topic_id,
        partition_id: 0,
        replicas: vec![1, 2],
        directories: vec![directory; 2],
        isr: isr.to_vec(),
        leader: 2,
        ..PartitionRecord::default()
    };
    let change = PartitionChangeRecord {
        topic_id,
        partition_id: 0,
        replicas: Some(vec![3, 2, 1]),
        directories: Some(vec![directory; 3]),
        adding_replicas: Some(vec![3]),
        removing_replicas: Some(vec![1]),
        ..PartitionChangeRecord::default()
    };
    let value = Some(RunningMove { partition: T0, from: 1, to: 3, reason }.to_string());
    let config =
        ConfigRecord { resource_type: 4, resource_name: String::new(), name: RUNNING_MOVES.into(), value };
    let records: [MetadataRecord; 4] =
        [TopicRecord { name: "t".into(), topic_id }.into(), partition.into(), change.into(), config.into()];
    records.into_iter().zip(0..).fold(HistoryBuilder::topic(true), |history, (record, at)| {
        history.audited(0, Observation::Balancer(Observed::Committed(Offset(at), Box::new(record))))
    })
}

#[test]
fn only_a_lost_replica_is_replaced_while_it_is_out_of_sync() {
    start(&[1, 2], Reason::Bytes).assert_violations(&[]);
    start(&[2], Reason::Lost).assert_violations(&[]);
    start(&[2], Reason::Bytes).assert_violations(&["balancing"]);
    start(&[1, 2], Reason::Lost).assert_violations(&["balancing"]);
}
