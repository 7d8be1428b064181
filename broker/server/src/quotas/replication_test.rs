//! Tests which replicas a replication throttle applies to.

use super::*;
use crate::support::test_image::{image, with_config, with_move};
use model::PartitionIndex;

/// `ConfigResource.Type` of a topic.
const TOPIC: i8 = 2;

/// The replicas, as `partition:broker`, that the leader and that the followers throttle. Two partitions are
/// on brokers 1 and 2, of which 2 is out of sync. Partition 0 is adding `adding`.
fn throttled(adding: &[i32], leaders: &str, followers: &str) -> [String; 2] {
    let image = with_move(image(), &[1, 2], &[1], adding);
    let image =
        with_config(with_config(image, TOPIC, "m", LEADERS, leaders), TOPIC, "m", FOLLOWERS, followers);
    let image = Arc::new(image);
    let topic = image.topic_named("m").unwrap();
    [QuotaType::LeaderReplication, QuotaType::FollowerReplication].map(|side| {
        let mut throttled = Vec::new();
        for index in [0, 1].map(PartitionIndex) {
            for follower in topic.partition(index).unwrap().replicas.iter().copied() {
                let me = if side == QuotaType::LeaderReplication { BrokerId(1) } else { follower };
                let mut throttle =
                    Throttle::new(side, Some(1), image.clone(), (me, &Overrides::new())).unwrap();
                if throttle.limit_of(topic.key(index), follower) == Some(Limit::Listed) {
                    throttled.push(format!("{index}:{follower}"));
                }
            }
        }
        throttled.join(",")
    })
}

#[test]
fn throttle_of_a_move_applies_only_to_the_new_replica() {
    for (leaders, followers) in
        [("0:1,0:2", "0:3"), ("00:1,00:2", "00:3"), ("0:1,0:2,0:3", "0:1,0:2,0:3"), ("*", "0:3"), ("*", "*")]
    {
        assert_eq!(throttled(&[3], leaders, followers), ["0:3", "0:3"], "{leaders} and {followers}");
    }
    assert_eq!(throttled(&[3], "*", ""), ["0:3", ""]);
    assert_eq!(throttled(&[3], "", ""), ["", ""]);
}

#[test]
fn throttle_that_outlasts_its_move_spares_the_original_replicas() {
    assert_eq!(throttled(&[], "0:1,0:2", "0:3"), ["", ""]);
}

#[test]
fn throttle_without_a_move_applies_to_the_listed_replicas_that_are_out_of_sync() {
    assert_eq!(throttled(&[], "*", "*"), ["0:2,1:2", "0:2,1:2"]);
    assert_eq!(throttled(&[], "1:1", "1:2"), ["1:2", "1:2"]);
    assert_eq!(throttled(&[], "0:1", ""), ["0:2", ""]);
    assert_eq!(throttled(&[], "", "0:2"), ["", "0:2"]);
}

#[test]
fn balancer_throttles_only_the_replica_that_it_adds() {
    let image = with_move(image(), &[1, 2], &[1], &[3, 4]);
    let (key, none) = (image.topic_named("m").unwrap().key(PartitionIndex(0)), Overrides::new());
    let throttle = |image: &ClusterImage| {
        Throttle::new(QuotaType::LeaderReplication, None, Arc::new(image.clone()), (BrokerId(1), &none))
    };
    assert!(throttle(&image).is_none());
    let running = balancer::RunningMove { partition: key, from: 1, to: 3, reason: balancer::Reason::Bytes };
    let mut throttle =
        throttle(&with_config(image, 4, "", balancer::RUNNING_MOVES, &running.to_string())).unwrap();
    assert_eq!([2, 3, 4].map(|id| throttle.limit_of(key, BrokerId(id))), [None, Some(Limit::Balancer), None]);
}
