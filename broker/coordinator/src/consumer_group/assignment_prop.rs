//! Properties of the assignors: complete, balanced, and for the uniform one, sticky.

use super::{Assignor, GroupSpec, MemberSpec};
use crate::TopicMetadata;
use crate::consumer_group::Partitions;
use model::{TopicId, Uuid};
use proptest::collection::{btree_set, vec};
use proptest::prelude::*;

/// A group whose member `n` has the subscription `members[n]` and the previous target `previous[n]`, if any.
fn spec<'a>(
    sizes: &[i32],
    subscriptions: &[Vec<usize>],
    members: &[usize],
    previous: &'a [Partitions],
) -> GroupSpec<'a> {
    static NONE: Partitions = Partitions::new();
    let topic = |(at, size): (usize, &i32)| TopicMetadata {
        id: TopicId(Uuid([at as u8; 16])),
        name: "".into(),
        partitions: *size,
    };
    let member = |(at, subscription): (usize, &usize)| MemberSpec {
        instance: None,
        subscription: subscription % subscriptions.len(),
        previous: previous.get(at).unwrap_or(&NONE),
    };
    GroupSpec {
        topics: sizes.iter().enumerate().map(topic).collect(),
        subscriptions: subscriptions.to_vec(),
        members: members.iter().enumerate().map(member).collect(),
    }
}

/// Checks that each partition of a subscribed topic has one owner, which subscribes to it. Calls `compare`
/// with the topic, the owner and each subscriber.
fn check(spec: &GroupSpec<'_>, targets: &[Partitions], compare: impl Fn(usize, usize, usize)) {
    let (members, mut total) = (0..spec.members.len(), 0);
    for topic in 0..spec.topics.len() {
        let subscribes =
            |member: &usize| spec.subscriptions[spec.members[*member].subscription].contains(&topic);
        let subscribers: Vec<usize> = members.clone().filter(subscribes).collect();
        for index in (0..spec.topics[topic].partitions).filter(|_| !subscribers.is_empty()) {
            let owners: Vec<_> =
                subscribers.iter().filter(|it| targets[**it].contains(&spec.key(topic, index))).collect();
            assert_eq!(owners.len(), 1, "owners of {topic}-{index}");
            subscribers.iter().for_each(|other| compare(topic, *owners[0], *other));
            total += 1;
        }
    }
    assert_eq!(targets.iter().map(Partitions::len).sum::<usize>(), total);
}

fn subscriptions() -> impl Strategy<Value = Vec<Vec<usize>>> {
    vec(btree_set(0..4usize, 0..=4).prop_map(Vec::from_iter), 1..4)
}

proptest! {
    #[test]
    fn uniform_is_balanced_and_stable_from_any_previous_assignment(
        (sizes, old_sizes) in (vec(1..12, 4), vec(1..12, 4)),
        (subscriptions, old_subscriptions) in (subscriptions(), subscriptions()),
        (members, old_members) in (vec(0..3usize, 0..8), vec(0..3usize, 0..8)),
    ) {
        let previous = Assignor::Range.assign(&spec(&old_sizes, &old_subscriptions, &old_members, &[]));
        let group = spec(&sizes, &subscriptions, &members, &previous);
        let targets = Assignor::Uniform.assign(&group);
        check(&group, &targets, |_, owner, other| assert!(targets[owner].len() <= targets[other].len() + 1));
        prop_assert_eq!(&Assignor::Uniform.assign(&spec(&sizes, &subscriptions, &members, &targets)), &targets);
    }

    #[test]
    fn uniform_moves_only_what_a_join_or_leave_requires(sizes in vec(1..40, 4), count in 2..12usize) {
        let all = [vec![0, 1, 2, 3]];
        let assign = |count, previous: &[Partitions]| Assignor::Uniform.assign(&spec(&sizes, &all, &vec![0; count], previous));
        let before = assign(count, &[]);
        let (joined, left) = (assign(count + 1, &before), assign(count - 1, &before));
        prop_assert!(before.iter().zip(&joined).all(|(before, after)| after.is_subset(before)));
        prop_assert_eq!(joined[count].len(), sizes.iter().sum::<i32>() as usize / (count + 1));
        prop_assert!(before.iter().zip(&left).all(|(before, after)| before.is_subset(after)));
    }

    #[test]
    fn range_gives_equal_consecutive_ranges(sizes in vec(1..12, 4), subscriptions in subscriptions(), members in vec(0..3usize, 0..8)) {
        let group = spec(&sizes, &subscriptions, &members, &[]);
        let targets = Assignor::Range.assign(&group);
        let indexes = |member: usize, topic: usize| -> Vec<i32> {
            targets[member].iter().filter(|it| it.topic == group.topics[topic].id).map(|it| it.index.0).collect()
        };
        check(&group, &targets, |topic, owner, other| {
            assert!(indexes(owner, topic).len() <= indexes(other, topic).len() + 1);
            assert!(indexes(owner, topic).windows(2).all(|pair| pair[1] == pair[0] + 1));
        });
    }
}

#[test]
fn range_orders_static_members_by_instance_and_copartitions_topics() {
    let mut group = spec(&[2, 2], &[vec![0, 1]], &[0, 0], &[]);
    (group.members[0].instance, group.members[1].instance) = (Some("z"), Some("a"));
    assert_eq!(Assignor::Range.assign(&group)[1], Partitions::from([group.key(0, 0), group.key(1, 0)]));
}
