//! Tests which ISRs a silent broker leaves.

use crate::decision::Reason;
use crate::fixture::Fixture;
use crate::topics::create_topics::ReplicaAssignment;
use model::{BrokerEpoch, BrokerId};

/// Brokers 1 to 3, and a topic whose partitions have these replicas.
fn with_topic(min_isr: usize, partitions: &[&[i32]]) -> Fixture {
    let mut fixture = Fixture::with_brokers(&[1, 2, 3]);
    let mut topic = fixture.topic("t");
    let assignment =
        |(partition, ids): (i32, &&[i32])| ReplicaAssignment { partition, brokers: ids.to_vec() };
    topic.assignments = (0..).zip(partitions).map(assignment).collect();
    topic.configs = vec![("min.insync.replicas".to_owned(), Some(min_isr.to_string()))];
    fixture.create(vec![topic]).unwrap().remove(0).1.unwrap();
    fixture
}

/// Removes broker 3 while the brokers `silent` are silent too. Returns the ISRs.
fn remove(fixture: &mut Fixture, silent: &[i32]) -> Vec<Vec<i32>> {
    let before = fixture.image().topic_named("t").unwrap().clone();
    let is_silent = |id: BrokerId| silent.contains(&id.0);
    let decision = fixture.controller.remove_silent_follower(BrokerId(3), fixture.epoch_of(3), &is_silent);
    fixture.append(decision.unwrap());
    assert!(!fixture.image().broker(BrokerId(3)).unwrap().fenced);
    let after = fixture.image().topic_named("t").unwrap();
    for (old, new) in before.partitions.values().zip(after.partitions.values()) {
        assert_eq!((old.leader, old.leader_epoch, &old.elr), (new.leader, new.leader_epoch, &new.elr));
    }
    after.partitions.values().map(|partition| partition.isr.iter().map(|id| id.0).collect()).collect()
}

#[test]
fn silent_broker_leaves_isrs_as_a_follower_and_keeps_its_leaderships() {
    let mut fixture = with_topic(1, &[&[1, 2, 3], &[3, 1, 2], &[2, 3, 1]]);
    assert_eq!(remove(&mut fixture, &[]), [vec![1, 2], vec![3, 1, 2], vec![2, 1]]);
}

#[test]
fn silent_follower_stays_if_the_minimum_needs_it() {
    assert_eq!(remove(&mut with_topic(2, &[&[1, 2, 3]]), &[]), [vec![1, 2]]);
    assert_eq!(remove(&mut with_topic(2, &[&[1, 3]]), &[]), [vec![1, 3]]);
}

#[test]
fn silent_follower_of_a_silent_leader_stays() {
    let mut fixture = with_topic(1, &[&[1, 3], &[2, 3]]);
    assert_eq!(remove(&mut fixture, &[2]), [vec![1], vec![2, 3]]);
}

#[test]
fn silence_of_an_earlier_incarnation_changes_nothing() {
    let fixture = with_topic(1, &[&[1, 3]]);
    let earlier = BrokerEpoch(fixture.epoch_of(3).0 - 1);
    let decision = fixture.controller.remove_silent_follower(BrokerId(3), earlier, &|_| false);
    assert_eq!(decision.err().map(|rejection| rejection.reason), Some(Reason::StaleBrokerEpoch));
}
