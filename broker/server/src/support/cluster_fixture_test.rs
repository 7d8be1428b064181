//! The image of a healthy cluster of three brokers, and the records that change it.

use super::test_image::add;
use controller::ClusterImage;
use model::{ClusterId, Uuid};
use records::metadata::{
    BrokerRegistrationChangeRecord, MetadataRecord, PartitionChangeRecord, PartitionRecord,
    RegisterBrokerRecord, TopicRecord,
};

/// Brokers 1, 2 and 3, and the topics a and b. Each has partition 0, led by 1, and partition 1, led by 2.
/// All replicas are in sync.
pub fn healthy() -> ClusterImage {
    let mut image = ClusterImage::new(ClusterId("here".into()));
    for id in 1..=3 {
        add(&mut image, register(id, 0, false));
    }
    for name in ["a", "b"] {
        add(&mut image, TopicRecord { name: name.into(), topic_id: topic_id(name) }.into());
        for (partition_id, replicas) in [(0, vec![1, 2, 3]), (1, vec![2, 3, 1])] {
            let partition = PartitionRecord {
                partition_id,
                topic_id: topic_id(name),
                leader: replicas[0],
                isr: replicas.clone(),
                replicas,
                directories: vec![Uuid::ZERO; 3],
                ..PartitionRecord::default()
            };
            add(&mut image, partition.into());
        }
    }
    image
}

fn topic_id(name: &str) -> Uuid {
    Uuid([name.as_bytes()[0]; 16])
}

/// `image` after `records`.
pub fn after(image: &ClusterImage, records: impl IntoIterator<Item = MetadataRecord>) -> ClusterImage {
    let mut image = image.clone();
    records.into_iter().for_each(|record| add(&mut image, record));
    image
}

/// Registers a broker's incarnation, whose number is also its broker epoch.
pub fn register(broker_id: i32, incarnation: u8, fenced: bool) -> MetadataRecord {
    let (incarnation_id, broker_epoch) = (Uuid([incarnation; 16]), incarnation.into());
    RegisterBrokerRecord { broker_id, incarnation_id, broker_epoch, fenced, ..Default::default() }.into()
}

/// Changes the registration of a broker's first incarnation. `fenced` is 1 to fence it and -1 to unfence it.
pub fn change_broker(broker_id: i32, fenced: i8, in_controlled_shutdown: i8) -> MetadataRecord {
    let unchanged = BrokerRegistrationChangeRecord::default();
    BrokerRegistrationChangeRecord { broker_id, broker_epoch: 0, fenced, in_controlled_shutdown, ..unchanged }
        .into()
}

/// Sets a partition's ISR, and its leader if `leader` is given.
pub fn change_partition(
    topic: &str,
    partition_id: i32,
    leader: Option<i32>,
    isr: &[i32],
) -> PartitionChangeRecord {
    let unchanged = PartitionChangeRecord::default();
    let (topic_id, leader) = (topic_id(topic), leader.unwrap_or(unchanged.leader));
    PartitionChangeRecord { topic_id, partition_id, leader, isr: Some(isr.to_vec()), ..unchanged }
}

/// The partition changes for the loss of broker 1.
pub fn without_broker_1() -> impl Iterator<Item = MetadataRecord> {
    let changes =
        |topic| [change_partition(topic, 0, Some(2), &[2, 3]), change_partition(topic, 1, None, &[2, 3])];
    ["a", "b"].into_iter().flat_map(changes).map(MetadataRecord::from)
}
