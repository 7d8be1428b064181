//! Tests for the leader hints in error responses.

use super::*;
use crate::support::test_image::image;
use model::{PartitionIndex, TopicId, Uuid};

fn key(topic: u8, index: i32) -> PartitionKey {
    PartitionKey { topic: TopicId(Uuid([topic; 16])), index: PartitionIndex(index) }
}

#[test]
fn hints_have_leader_epoch_and_list_each_endpoint_once() {
    let image = image();
    let mut hints = LeaderHints::new(&image, "PLAINTEXT");
    for (topic, index) in [(10, 0), (10, 2), (11, 1)] {
        assert_eq!(hints.leader(key(topic, index)), Some((BrokerId(1), LeaderEpoch(7))), "{topic}-{index}");
    }
    let broker = LeaderEndpoint { id: BrokerId(1), host: "host1".into(), port: 9092, rack: Some("r".into()) };
    assert_eq!(hints.nodes().collect::<Vec<_>>(), [broker]);
}

#[test]
fn no_hint_without_a_reachable_leader() {
    let image = image();
    for (listener, topic, index) in
        [("OTHER", 10, 0), ("PLAINTEXT", 10, 1), ("PLAINTEXT", 10, 9), ("PLAINTEXT", 99, 0)]
    {
        let mut hints = LeaderHints::new(&image, listener);
        assert_eq!(hints.leader(key(topic, index)), None, "{listener} {topic}-{index}");
        assert_eq!(hints.nodes().count(), 0);
    }
}
