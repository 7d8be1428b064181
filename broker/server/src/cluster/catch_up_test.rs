//! Tests which replicas keep a broker from being caught up.

use super::*;
use model::{ClusterId, Uuid};
use records::metadata::{
    MetadataRecord, PartitionChangeRecord, PartitionRecord, RemoveTopicRecord, TopicRecord,
};

const TOPIC: Uuid = Uuid([7; 16]);
const ME: BrokerId = BrokerId(3);

fn replay(image: &mut ClusterImage, record: impl Into<MetadataRecord>) {
    image.replay(image.end(), &record.into()).unwrap();
}

/// One partition on brokers 1 and 3, whose ISR is broker 1.
fn image(leader: i32, adding_replicas: Vec<i32>) -> ClusterImage {
    let mut image = ClusterImage::new(ClusterId("here".into()));
    replay(&mut image, TopicRecord { name: "t".into(), topic_id: TOPIC });
    let (replicas, isr, directories) = (vec![1, 3], vec![1], vec![Uuid::ZERO; 2]);
    let partition = PartitionRecord {
        topic_id: TOPIC,
        replicas,
        isr,
        leader,
        adding_replicas,
        directories,
        ..Default::default()
    };
    replay(&mut image, partition);
    image
}

fn set_isr(image: &mut ClusterImage, isr: Vec<i32>) {
    replay(image, PartitionChangeRecord { topic_id: TOPIC, isr: Some(isr), ..Default::default() });
}

#[test]
fn replica_counts_until_it_first_joins_the_isr() {
    let (mut image, mut catch_up) = (image(1, vec![]), CatchUp::default());
    assert_eq!(catch_up.remaining(&image, ME), 1);
    set_isr(&mut image, vec![1, 3]);
    assert_eq!(catch_up.remaining(&image, ME), 0);
    set_isr(&mut image, vec![1]);
    assert_eq!(catch_up.remaining(&image, ME), 0);
    catch_up.reset();
    assert_eq!(catch_up.remaining(&image, ME), 1, "a broker that was fenced catches up again");
    replay(&mut image, RemoveTopicRecord { topic_id: TOPIC });
    assert_eq!(catch_up.remaining(&image, ME), 0);
}

#[test]
fn partition_counts_only_while_it_has_a_leader() {
    let (mut image, mut catch_up) = (image(-1, vec![]), CatchUp::default());
    assert_eq!(catch_up.remaining(&image, ME), 0);
    replay(&mut image, PartitionChangeRecord { topic_id: TOPIC, leader: 1, ..Default::default() });
    assert_eq!(catch_up.remaining(&image, ME), 1);
}

#[test]
fn replicas_of_a_reassignment_and_of_other_brokers_do_not_count() {
    assert_eq!(CatchUp::default().remaining(&image(1, vec![3]), ME), 0);
    assert_eq!(CatchUp::default().remaining(&image(1, vec![]), BrokerId(2)), 0);
}
