//! Tests the default replication factor, and the growth of the cluster's own topics.

use crate::fixture::Fixture;
use model::PartitionKey;

const OFFSETS: &str = "__consumer_offsets";

fn grow(fixture: &mut Fixture) -> usize {
    let can_grow = fixture.image().can_grow(&[OFFSETS]);
    let decision = fixture.controller.grow_topics(&[OFFSETS]).unwrap();
    let partitions = fixture.append(decision);
    assert_eq!(can_grow, partitions > 0);
    assert!(!fixture.image().can_grow(&[OFFSETS]), "one decision is enough");
    partitions
}

/// The replicas, and those of them that are being added.
fn replicas(fixture: &Fixture, key: PartitionKey) -> [Vec<i32>; 2] {
    let partition = fixture.image().partition(key).unwrap();
    [&partition.replicas, &partition.adding].map(|ids| ids.iter().map(|id| id.0).collect())
}

#[test]
fn unset_factor_follows_the_registered_brokers_up_to_three() {
    let mut fixture = Fixture::without_defaults(&[]);
    let create = |fixture: &mut Fixture, name: &str| {
        let mut topic = fixture.topic(name);
        topic.replication_factor = -1;
        fixture.create(vec![topic]).unwrap().remove(0).1.unwrap().replication_factor
    };
    for (id, expected) in [(1, 1), (2, 2), (3, 3), (4, 3)] {
        fixture.join(id);
        assert_eq!(create(&mut fixture, &format!("t{id}")), expected);
    }
    fixture.shut_down(2);
    (3..=4).for_each(|id| fixture.fence(id));
    assert_eq!(create(&mut fixture, "down"), 3);
    fixture.set_config(None, balancer::DECOMMISSIONED, Some("3,4"));
    assert_eq!(create(&mut fixture, "leaving"), 2);
}

#[test]
fn own_topic_grows_with_each_broker_and_other_topics_do_not() {
    let mut fixture = Fixture::without_defaults(&[1]);
    let (own, other) = (fixture.create_on(OFFSETS, &[1], &[]), fixture.create_on("t", &[1], &[]));
    assert_eq!(grow(&mut fixture), 0);
    fixture.register(2);
    assert_eq!(grow(&mut fixture), 0, "a fenced broker gets no replica");
    fixture.unfence(2);
    grow(&mut fixture);
    assert_eq!(replicas(&fixture, own), [vec![1, 2], vec![2]]);
    fixture.join(3);
    grow(&mut fixture);
    assert_eq!(replicas(&fixture, own), [vec![1, 2, 3], vec![2, 3]]);
    [2, 3].into_iter().for_each(|id| fixture.expand_isr(own, id).unwrap());
    fixture.join(4);
    assert_eq!(grow(&mut fixture), 0);
    assert_eq!(replicas(&fixture, own), [vec![1, 2, 3], vec![]]);
    assert_eq!(replicas(&fixture, other), [vec![1], vec![]]);
}

#[test]
fn copy_on_an_offline_broker_waits_until_another_broker_can_take_it() {
    let mut fixture = Fixture::without_defaults(&[1, 2, 3]);
    let key = fixture.create_on(OFFSETS, &[1], &[]);
    grow(&mut fixture);
    fixture.fence(2);
    assert_eq!(grow(&mut fixture), 0);
    fixture.join(4);
    grow(&mut fixture);
    assert_eq!(replicas(&fixture, key), [vec![1, 3, 4], vec![3, 4]]);
    fixture.set_config(None, balancer::DECOMMISSIONED, Some("3,4"));
    grow(&mut fixture);
    assert_eq!(replicas(&fixture, key), [vec![1], vec![]]);
}

#[test]
fn topic_that_has_opted_out_of_the_balancer_does_not_grow() {
    let mut fixture = Fixture::without_defaults(&[1, 2, 3]);
    fixture.create_on(OFFSETS, &[1], &[(balancer::EXCLUDE, "true")]);
    assert_eq!(grow(&mut fixture), 0);
}
