//! Tests of when a broker with a full disk asks to be fenced.

use super::*;
use model::{ClusterId, Offset, Uuid};
use records::metadata::{MetadataRecord, PartitionRecord, RegisterBrokerRecord, TopicRecord};

/// One partition: replicas, ISR, ELR and leader.
type PartitionSpec = (&'static [i32], &'static [i32], &'static [i32], i32);

/// An image of brokers 1 to 3, of which some are fenced, with these partitions.
fn image(fenced: &[i32], partitions: &[PartitionSpec]) -> ClusterImage {
    image_of("t", fenced, partitions)
}

fn image_of(topic: &str, fenced: &[i32], partitions: &[PartitionSpec]) -> ClusterImage {
    let mut image = ClusterImage::new(ClusterId("here".into()));
    let mut add = |record: MetadataRecord| {
        let end = image.end();
        image.replay(end, &record).expect("a valid record");
    };
    for broker_id in 1..=3 {
        let fenced = fenced.contains(&broker_id);
        let broker_epoch = i64::from(broker_id) - 1;
        add(RegisterBrokerRecord { broker_id, broker_epoch, fenced, ..RegisterBrokerRecord::default() }
            .into());
    }
    let topic_id = Uuid([7; 16]);
    add(TopicRecord { name: topic.into(), topic_id }.into());
    for (partition_id, &(replicas, isr, elr, leader)) in (0..).zip(partitions) {
        add(PartitionRecord {
            partition_id,
            topic_id,
            replicas: replicas.to_vec(),
            directories: vec![Uuid::ZERO; replicas.len()],
            isr: isr.to_vec(),
            eligible_leader_replicas: Some(elr.to_vec()),
            leader,
            ..PartitionRecord::default()
        }
        .into());
    }
    image
}

#[track_caller]
fn check(expected: bool, fenced: &[i32], partitions: &[PartitionSpec]) {
    let image = image(fenced, partitions);
    assert_eq!(should_resign(&image, BrokerId(1), DiskReplicas::ALL), expected, "{fenced:?}, {partitions:?}");
    assert!(image.end() > Offset(0));
}

const SHARED: PartitionSpec = (&[1, 2, 3], &[1, 2], &[], 1);
const FOLLOWED: PartitionSpec = (&[2, 1], &[2, 1], &[], 2);
const OTHERS: PartitionSpec = (&[2, 1], &[2], &[], 2);
const MINE: PartitionSpec = (&[1], &[1], &[], 1);
const LAST: PartitionSpec = (&[1, 2], &[1], &[], 1);

#[test]
fn broker_that_shares_an_isr_resigns() {
    check(true, &[], &[SHARED]);
    check(true, &[], &[OTHERS, FOLLOWED]);
    check(true, &[], &[MINE, SHARED]);
}

#[test]
fn broker_that_shares_no_isr_does_not_resign() {
    check(false, &[], &[]);
    check(false, &[], &[MINE]);
    check(false, &[], &[OTHERS]);
}

#[test]
fn last_complete_replica_does_not_resign() {
    check(false, &[], &[SHARED, LAST]);
    check(false, &[1], &[(&[1, 2], &[1], &[], -1)]);
    // The ISR is empty, so the first available ELR member will lead.
    check(false, &[1, 2], &[(&[1, 2], &[], &[1, 2], -1)]);
}

#[test]
fn fenced_broker_stays_fenced_while_others_lead() {
    check(true, &[1], &[OTHERS]);
    check(true, &[1], &[OTHERS, (&[1], &[1], &[], -1)]);
    // The partition is leaderless, but this broker could not be elected.
    check(true, &[1, 3], &[(&[1, 3], &[3], &[], -1)]);
}

#[test]
fn unregistered_broker_does_not_resign() {
    assert!(!should_resign(&image(&[], &[SHARED]), BrokerId(9), DiskReplicas::ALL));
}

#[test]
fn coordinators_need_the_broker_only_to_keep_their_minimum_isr() {
    let given = Overrides::from_iter([("min.insync.replicas".into(), "2".into())]);
    let needs = |topic, isr| {
        coordinators_need(
            &image_of(topic, &[], &[(&[1, 2, 3], isr, &[], 2)]),
            BrokerId(1),
            &given,
            DiskReplicas::ALL,
        )
    };
    assert!(!needs("__consumer_offsets", &[1, 2, 3]));
    assert!(needs("__consumer_offsets", &[1, 2]));
    assert!(needs("__consumer_offsets", &[2]), "a fenced broker returns");
    assert!(!needs("t", &[1, 2]));
}
