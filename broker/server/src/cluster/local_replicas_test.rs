//! Tests of config-only updates to shards, and of when a lost replica may be quarantined.

use super::configs::reconfigured;
use super::*;
use model::{ClusterId, PartitionIndex, Uuid};
use records::metadata::{ConfigRecord, MetadataRecord, PartitionChangeRecord, PartitionRecord, TopicRecord};

const TOPIC: Uuid = Uuid([7; 16]);

fn add(image: &mut ClusterImage, record: impl Into<MetadataRecord>) {
    image.replay(image.end(), &record.into()).expect("a valid record");
}

/// Broker 1 has replicas of partitions 0 and 1, and none of 2.
fn image() -> ClusterImage {
    let mut image = ClusterImage::new(ClusterId("here".into()));
    add(&mut image, TopicRecord { name: "t".into(), topic_id: TOPIC });
    for (partition_id, replicas) in [(0, vec![1, 2, 3]), (1, vec![1, 2, 3]), (2, vec![2, 3])] {
        let partition = PartitionRecord {
            partition_id,
            topic_id: TOPIC,
            isr: replicas.clone(),
            leader: replicas[0],
            directories: vec![Uuid::ZERO; replicas.len()],
            replicas,
            ..PartitionRecord::default()
        };
        add(&mut image, partition);
    }
    image
}

/// `min.insync.replicas` and one partition's ISR change in the same image. If the config arrived first, the
/// leader could commit with a removed member and get ahead of an electable replica.
#[test]
fn isr_and_min_isr_changes_are_sent_together() {
    let settings = BrokerSettings::from_pairs([("node.id", "1")]).expect("settings").0;
    let before = image();
    let mut after = before.clone();
    let config = ConfigRecord {
        resource_type: 2,
        resource_name: "t".into(),
        name: "min.insync.replicas".into(),
        value: Some("2".into()),
    };
    add(&mut after, config);
    let updates = |after: &ClusterImage| {
        let updates = reconfigured(&settings, &before, after, &after.changes_since(&before));
        updates.into_iter().map(|(key, config)| (key.index, config.min_insync_replicas)).collect::<Vec<_>>()
    };
    assert_eq!(updates(&after), [(PartitionIndex(0), 2), (PartitionIndex(1), 2)]);
    let smaller =
        PartitionChangeRecord { partition_id: 0, topic_id: TOPIC, isr: Some(vec![1]), ..Default::default() };
    add(&mut after, smaller);
    assert_eq!(updates(&after), [(PartitionIndex(1), 2)]);
    assert_eq!(updates(&before), []);
}

/// The controller marks broker 1's replica as lost. Until that begins a new epoch, a leader may still count
/// on the replica.
#[test]
fn replica_is_lost_only_after_an_epoch_begins_without_it() {
    let before = image();
    let all = PartitionChangeRecord {
        partition_id: 0,
        topic_id: TOPIC,
        isr: Some(vec![2, 3]),
        leader: 2,
        directories: Some(vec![DirectoryId::LOST.0, Uuid::ZERO, Uuid::ZERO]),
        ..PartitionChangeRecord::default()
    };
    let is_lost = |record: PartitionChangeRecord, me| {
        let mut after = before.clone();
        add(&mut after, record);
        is_marked_lost(&after.changes_since(&before).partitions[0], BrokerId(me))
    };
    assert!(is_lost(all.clone(), 1));
    assert!(!is_lost(all.clone(), 2), "broker 2's replica is not lost");
    assert!(!is_lost(PartitionChangeRecord { leader: -2, ..all.clone() }, 1), "the epoch is the same");
    assert!(!is_lost(PartitionChangeRecord { directories: None, ..all.clone() }, 1), "the replica only lags");
    assert!(!is_lost(PartitionChangeRecord { isr: Some(vec![1, 2]), ..all.clone() }, 1), "it is in sync");
    let eligible = Some(vec![1]);
    assert!(
        !is_lost(PartitionChangeRecord { eligible_leader_replicas: eligible, ..all }, 1),
        "it is in the ELR"
    );
}
