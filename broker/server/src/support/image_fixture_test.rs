//! A metadata image with brokers, topics and configs, for the tests of this crate.

use controller::ClusterImage;
use model::{ClusterId, Uuid};
use records::metadata::{
    BrokerEndpoint, ConfigRecord, MetadataRecord, PartitionRecord, RegisterBrokerRecord, TopicRecord,
};

/// An image with brokers 1, 2 and 3. Broker 2 has only another listener, and broker 3 is fenced. Topics a, b
/// and c have 2, 3 and 1 partitions, with leader 1 and replicas 1 and 3. Partition 1 of b is being reassigned
/// to broker 2 and has no leader.
pub fn image() -> ClusterImage {
    let mut image = ClusterImage::new(ClusterId("here".into()));
    for (id, listener, fenced) in [(1, "PLAINTEXT", false), (2, "OTHER", false), (3, "PLAINTEXT", true)] {
        let end_points = vec![BrokerEndpoint {
            name: listener.into(),
            host: format!("host{id}"),
            port: 9092,
            security_protocol: 0,
        }];
        let rack = (id == 1).then(|| "r".to_owned());
        let broker_epoch = image.end().0;
        let record = RegisterBrokerRecord {
            broker_id: id,
            broker_epoch,
            end_points,
            rack,
            fenced,
            ..RegisterBrokerRecord::default()
        };
        add(&mut image, record.into());
    }
    for (topic, name, partitions) in [(10, "b", 3), (11, "a", 2), (12, "c", 1)] {
        let topic_id = Uuid([topic; 16]);
        add(&mut image, TopicRecord { name: name.into(), topic_id }.into());
        for partition_id in 0..partitions {
            let moving = (name, partition_id) == ("b", 1);
            let partition = PartitionRecord {
                partition_id,
                topic_id,
                replicas: if moving { vec![3, 2] } else { vec![1, 3] },
                isr: if moving { vec![3] } else { vec![1] },
                adding_replicas: if moving { vec![2] } else { Vec::new() },
                leader: if moving { -1 } else { 1 },
                leader_epoch: 7,
                partition_epoch: 8,
                directories: vec![Uuid::ZERO; 2],
                eligible_leader_replicas: Some(if moving { vec![3] } else { Vec::new() }),
                ..PartitionRecord::default()
            };
            add(&mut image, partition.into());
        }
    }
    image
}

/// Adds a topic with `partitions` partitions on broker 1.
pub fn with_topic(mut image: ClusterImage, name: &str, partitions: i32) -> ClusterImage {
    let topic_id = Uuid([99; 16]);
    add(&mut image, TopicRecord { name: name.into(), topic_id }.into());
    for partition_id in 0..partitions {
        let partition = PartitionRecord {
            partition_id,
            topic_id,
            replicas: vec![1],
            isr: vec![1],
            leader: 1,
            directories: vec![Uuid::ZERO],
            ..PartitionRecord::default()
        };
        add(&mut image, partition.into());
    }
    image
}

/// Adds the topic `m`, whose two partitions have `replicas` and are led by the first of `isr`. Partition 0 is
/// also adding `adding`.
pub fn with_move(mut image: ClusterImage, replicas: &[i32], isr: &[i32], adding: &[i32]) -> ClusterImage {
    let topic_id = Uuid([98; 16]);
    add(&mut image, TopicRecord { name: "m".into(), topic_id }.into());
    for (partition_id, adding) in [(0, adding), (1, &[])] {
        let partition = PartitionRecord {
            partition_id,
            topic_id,
            replicas: [replicas, adding].concat(),
            isr: isr.to_vec(),
            adding_replicas: adding.to_vec(),
            leader: isr[0],
            directories: vec![Uuid::ZERO; replicas.len() + adding.len()],
            ..PartitionRecord::default()
        };
        add(&mut image, partition.into());
    }
    image
}

pub fn add(image: &mut ClusterImage, record: MetadataRecord) {
    image.replay(image.end(), &record).expect("a valid record");
}
/// Sets one config.
pub fn with_config(
    mut image: ClusterImage,
    kind: i8,
    resource: &str,
    name: &str,
    value: &str,
) -> ClusterImage {
    let record = ConfigRecord {
        resource_type: kind,
        resource_name: resource.into(),
        name: name.into(),
        value: Some(value.into()),
    };
    add(&mut image, record.into());
    image
}
