//! Property tests of the assignors. For any subscriptions and claimed partitions, the group converges to a
//! complete and balanced assignment, and no member is given a partition that another still owns.

use super::*;
use proptest::prelude::*;

const TOPICS: [&str; 3] = ["a", "b", "c"];

fn subscriber() -> impl Strategy<Value = Subscriber> {
    let topics = prop::collection::btree_set(0..TOPICS.len(), 1..=TOPICS.len());
    let owned = prop::collection::btree_set((0..TOPICS.len(), 0..12i32), 0..10);
    (topics, owned, -1..4i32).prop_map(|(topics, owned, generation)| Subscriber {
        topics: topics.into_iter().map(|at| TOPICS[at].to_string()).collect(),
        owned: owned.into_iter().map(|(at, partition)| (TOPICS[at].to_string(), partition)).collect(),
        generation,
        ..Subscriber::default()
    })
}

fn group() -> impl Strategy<Value = (Vec<Subscriber>, BTreeMap<String, i32>)> {
    let topics = prop::collection::vec(0..10i32, TOPICS.len());
    (prop::collection::vec(subscriber(), 1..7), topics).prop_map(|(mut members, counts)| {
        for (at, member) in members.iter_mut().enumerate() {
            member.member = format!("m{at}");
        }
        let topics = TOPICS.iter().zip(counts).map(|(topic, count)| (topic.to_string(), count));
        (members, topics.filter(|(_, count)| *count > 0).collect())
    })
}

/// Checks that each partition of a subscribed topic has exactly one owner, which subscribes to the topic.
fn check_complete(members: &[Subscriber], topics: &BTreeMap<String, i32>, plan: &Plan) {
    let subscribed = |topic: &&String| members.iter().any(|member| member.topics.contains(*topic));
    for topic in topics.keys().filter(subscribed) {
        for partition in 0..topics[topic] {
            let partition = (topic.clone(), partition);
            let readers: Vec<&String> = plan
                .iter()
                .filter(|(_, partitions)| partitions.contains(&partition))
                .map(|(name, _)| name)
                .collect();
            assert_eq!(readers.len(), 1, "{partition:?} is assigned to {readers:?}");
            let reader =
                members.iter().find(|member| member.member == *readers[0]).expect("the owner is a member");
            assert!(reader.topics.contains(topic), "{readers:?} does not subscribe to {topic}");
        }
    }
    let given: usize = plan.values().map(BTreeSet::len).sum();
    let expected: i32 = topics.iter().filter(|(topic, _)| subscribed(topic)).map(|(_, count)| count).sum();
    assert_eq!(given, expected as usize, "an unexpected partition was assigned");
}

/// Checks that no member has two more partitions than another member that could take one of them.
fn check_fair(members: &[Subscriber], plan: &Plan) {
    for partitions in plan.values() {
        for (topic, _) in partitions {
            for other in members.iter().filter(|member| member.topics.contains(topic)) {
                assert!(
                    partitions.len() <= plan[&other.member].len() + 1,
                    "a partition of {topic} should move to {}",
                    other.member
                );
            }
        }
    }
}

proptest! {
    #[test]
    fn range_splits_every_topic_evenly((members, topics) in group()) {
        let plan = Assignor::Range.assign(&members, &topics);
        check_complete(&members, &topics, &plan);
        for topic in topics.keys() {
            let readers = members.iter().filter(|member| member.topics.contains(topic));
            let of_topic = |member: &Subscriber| -> Vec<i32> {
                let mine = plan[&member.member].iter().filter(|(name, _)| name == topic);
                mine.map(|(_, partition)| *partition).collect()
            };
            let shares: Vec<Vec<i32>> = readers.map(of_topic).collect();
            let sizes = || shares.iter().map(Vec::len);
            prop_assert!(sizes().max().unwrap_or(0) <= sizes().min().unwrap_or(0) + 1);
            prop_assert!(shares.iter().all(|share| share.windows(2).all(|two| two[0] + 1 == two[1])));
        }
    }

    #[test]
    fn cooperative_assignment_converges((mut members, topics) in group()) {
        for generation in 4.. {
            let plan = Assignor::CooperativeSticky.assign(&members, &topics);
            for (name, partitions) in &plan {
                for other in members.iter().filter(|member| member.member != *name) {
                    let own = &members.iter().find(|member| member.member == *name).expect("the owner is a member").owned;
                    let mut taken = partitions.difference(own).filter(|partition| other.owned.contains(partition));
                    prop_assert_eq!(taken.next(), None, "{} still owns the partition", other.member);
                }
            }
            let converged = members.iter().all(|member| member.owned == plan[&member.member]);
            if converged {
                check_complete(&members, &topics, &plan);
                check_fair(&members, &plan);
                break;
            }
            prop_assert!(generation < 8, "the assignment does not converge");
            for member in &mut members {
                (member.owned, member.generation) = (plan[&member.member].clone(), generation);
            }
        }
    }

    /// A member that joins or leaves causes no unnecessary moves.
    #[test]
    fn members_keep_fair_share_of_their_partitions(before in 1..6usize, after in 1..6usize, count in 1..40i32) {
        let topics = BTreeMap::from([("t".to_string(), count)]);
        let member = |at: usize| Subscriber {
            member: format!("m{at}"),
            topics: topics.keys().cloned().collect(),
            ..Subscriber::default()
        };
        let mut members: Vec<Subscriber> = (0..before).map(member).collect();
        let plan = Assignor::CooperativeSticky.assign(&members, &topics);
        members.iter_mut().for_each(|member| member.owned = plan[&member.member].clone());
        members.truncate(after);
        members.extend((before..after).map(member));
        let plan = Assignor::CooperativeSticky.assign(&members, &topics);
        let share = count as usize / after;
        for member in &members {
            let kept = plan[&member.member].intersection(&member.owned).count();
            prop_assert!(kept >= member.owned.len().min(share));
        }
    }
}
