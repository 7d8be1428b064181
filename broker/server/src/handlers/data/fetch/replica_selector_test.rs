//! Tests for selecting a preferred read replica.

use super::*;
use crate::support::test_image::{add, image as usual};
use model::{ClusterId, PartitionIndex};
use records::metadata::RegisterBrokerRecord;

/// Brokers 1 to 5: 1 in rack a, 2, 3 and 4 in b, of which 4 is fenced, and 5 in none.
fn image() -> ClusterImage {
    let mut image = ClusterImage::new(ClusterId("here".into()));
    for (broker_id, rack) in [(1, "a"), (2, "b"), (3, "b"), (4, "b"), (5, "")] {
        let broker_epoch = image.end().0;
        let rack = Some(rack.to_owned()).filter(|rack| !rack.is_empty());
        let fenced = broker_id == 4;
        let record = RegisterBrokerRecord { broker_id, broker_epoch, rack, fenced, ..Default::default() };
        add(&mut image, record.into());
    }
    image
}

#[test]
fn consumer_is_redirected_to_most_caught_up_replica_in_its_rack() {
    let image = image();
    let all = [(2, 10), (3, 12), (4, 20), (5, 20)].map(|(id, end)| (BrokerId(id), Offset(end)));
    for (leader, rack, followers, expected) in [
        (1, "b", &all[..], Some(3)),
        (1, "b", &all[..1], Some(2)),
        (1, "b", &all[2..], None),
        (1, "a", &all[..], None),
        (1, "c", &all[..], None),
        (1, "b", &[], None),
        // The leader is in the consumer's rack.
        (2, "b", &all[1..], None),
        (5, "b", &all[..], Some(3)),
    ] {
        let sent = nearest(&image, BrokerId(leader), rack, followers);
        assert_eq!(sent, expected.map(BrokerId), "{leader} {rack} {followers:?}");
    }
    let level = [(3, 10), (2, 10)].map(|(id, end)| (BrokerId(id), Offset(end)));
    assert_eq!(
        nearest(&image, BrokerId(1), "b", &level),
        Some(BrokerId(2)),
        "a tie always selects the same replica"
    );
}

/// Broker 1 leads partition 0 of topic b and is its only ISR member; broker 3 is a replica. Partition 1 has
/// no leader.
#[test]
fn follower_is_stale_if_out_of_isr_or_leader_is_lost() {
    let image = usual();
    let topic = image.topic_named("b").unwrap();
    for (me, index, lost, expected) in [
        (1, 0, &[2][..], false),
        (1, 0, &[2, 1], true),
        (3, 0, &[], true),
        (3, 1, &[1], false),
        (2, 1, &[], true),
        (2, 9, &[], false),
    ] {
        let lost: Vec<BrokerId> = lost.iter().copied().map(BrokerId).collect();
        let is_stale = is_stale_follower(&image, BrokerId(me), topic.key(PartitionIndex(index)), &lost);
        assert_eq!(is_stale, expected, "{me} of partition {index}, without {lost:?}");
    }
}

#[test]
fn follower_without_the_consumers_listener_is_not_eligible() {
    let mut followers = vec![(BrokerId(1), Offset(1)), (BrokerId(2), Offset(1))];
    retain_reachable(&usual(), "OTHER", &mut followers);
    assert_eq!(followers, [(BrokerId(2), Offset(1))]);
}
