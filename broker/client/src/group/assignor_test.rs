//! Tests the assignor guarantees that other client libraries rely on.

use super::*;

fn member(name: &str, instance: Option<&str>, topics: &[&str], owned: &[(&str, i32)]) -> Subscriber {
    Subscriber {
        member: name.into(),
        instance: instance.map(str::to_string),
        topics: topics.iter().map(|topic| topic.to_string()).collect(),
        owned: partitions(owned),
        generation: 1,
    }
}

fn partitions(partitions: &[(&str, i32)]) -> BTreeSet<TopicPartition> {
    partitions.iter().map(|(topic, partition)| (topic.to_string(), *partition)).collect()
}

fn topics(topics: &[(&str, i32)]) -> BTreeMap<String, i32> {
    topics.iter().map(|(topic, count)| (topic.to_string(), *count)).collect()
}

/// The example in the documentation of Kafka's RangeAssignor.
#[test]
fn range_assigns_contiguous_partitions_and_remainder_to_first_members() {
    let members = [member("c0", None, &["t0", "t1"], &[]), member("c1", None, &["t0", "t1"], &[])];
    let plan = Assignor::Range.assign(&members, &topics(&[("t0", 3), ("t1", 3)]));
    assert_eq!(plan["c0"], partitions(&[("t0", 0), ("t0", 1), ("t1", 0), ("t1", 1)]));
    assert_eq!(plan["c1"], partitions(&[("t0", 2), ("t1", 2)]));
}

#[test]
fn range_orders_static_members_by_instance_id() {
    let members = [
        member("a", None, &["t"], &[]),
        member("z-first", Some("i1"), &["t"], &[]),
        member("b-then", Some("i2"), &["t"], &[]),
    ];
    let plan = Assignor::Range.assign(&members, &topics(&[("t", 3)]));
    assert_eq!(plan["z-first"], partitions(&[("t", 0)]));
    assert_eq!(plan["b-then"], partitions(&[("t", 1)]));
    assert_eq!(plan["a"], partitions(&[("t", 2)]));
}

/// KIP-429: the old owner revokes a partition before the new owner gets it.
#[test]
fn owned_partition_does_not_move_within_one_generation() {
    let (all, rest) = (&[("t", 0), ("t", 1), ("t", 2), ("t", 3)], &[("t", 0), ("t", 1)]);
    let mut members = [member("a", None, &["t"], all), member("b", None, &["t"], &[])];
    let plan = Assignor::CooperativeSticky.assign(&members, &topics(&[("t", 4)]));
    assert_eq!(plan["b"], partitions(&[]));
    assert_eq!(plan["a"].len(), 2);
    members[0].owned = plan["a"].clone();
    let plan = Assignor::CooperativeSticky.assign(&members, &topics(&[("t", 4)]));
    assert_eq!(plan["a"], members[0].owned);
    assert_eq!(plan["b"].len(), rest.len());
}

#[test]
fn conflicting_ownership_is_resolved_by_newer_generation() {
    let mut members = [member("a", None, &["t"], &[("t", 0)]), member("b", None, &["t"], &[("t", 0)])];
    members[1].generation = 2;
    let plan = Assignor::CooperativeSticky.assign(&members, &topics(&[("t", 1)]));
    assert_eq!((plan["a"].len(), plan["b"].len()), (0, 1));
}

#[test]
fn assignor_names_match_kafka() {
    assert_eq!(Assignor::by_name("range"), Some(Assignor::Range));
    assert_eq!(Assignor::by_name("cooperative-sticky"), Some(Assignor::CooperativeSticky));
    assert_eq!(Assignor::by_name("roundrobin"), None);
}
