//! The `cooperative-sticky` assignor: members keep their partitions as far as balance allows.
//!
//! First, each partition with a single owner stays with it. Unowned partitions go to the least loaded
//! subscriber. Then partitions move from heavily to lightly loaded members while that improves the balance.
//! Each move reduces the sum of the squared loads, so the loop terminates.

use super::{Plan, Subscriber};
use crate::group::config::TopicPartition;
use std::collections::{BTreeMap, BTreeSet};

/// An index into the member list.
type MemberIndex = usize;

struct Shares<'a> {
    /// The subscribers of each topic.
    subscribers: BTreeMap<&'a str, Vec<MemberIndex>>,
    owners: BTreeMap<TopicPartition, MemberIndex>,
    /// How many partitions each member has.
    loads: Vec<usize>,
}

pub(super) fn assign(members: &[Subscriber], topics: &BTreeMap<String, i32>) -> Plan {
    let mut shares = Shares::kept(members, topics);
    shares.fill(topics);
    while shares.rebalance_once() {}
    let mut plan: Plan = members.iter().map(|member| (member.member.clone(), BTreeSet::new())).collect();
    for (key, owner) in shares.owners {
        if !is_in_use(members, &key, owner) {
            plan.get_mut(&members[owner].member).expect("every member has an entry").insert(key);
        }
    }
    plan
}

/// Whether a member other than `next` still owns the partition. If so, it is assigned in the next generation.
fn is_in_use(members: &[Subscriber], key: &TopicPartition, next: MemberIndex) -> bool {
    !members[next].owned.contains(key) && members.iter().any(|member| member.owned.contains(key))
}

impl<'a> Shares<'a> {
    /// Starts from the owned partitions that still exist and that their owners still subscribe to.
    fn kept(members: &[Subscriber], topics: &'a BTreeMap<String, i32>) -> Shares<'a> {
        let subscribes = |topic: &str, member: &MemberIndex| members[*member].topics.contains(topic);
        let subscribers = |topic: &'a String| {
            let subscribers = (0..members.len()).filter(|member| subscribes(topic, member)).collect();
            (topic.as_str(), subscribers)
        };
        let subscribers: BTreeMap<&str, Vec<MemberIndex>> = topics.keys().map(subscribers).collect();
        let mut shares = Shares { subscribers, owners: BTreeMap::new(), loads: vec![0; members.len()] };
        for (key, owner) in owners(members) {
            let exists = topics.get(&key.0).is_some_and(|count| (0..*count).contains(&key.1));
            if exists && subscribes(&key.0, &owner) {
                shares.give(key, owner);
            }
        }
        shares
    }

    /// Assigns the partitions that have no owner.
    fn fill(&mut self, topics: &BTreeMap<String, i32>) {
        let mut topics: Vec<(&String, &i32)> = topics.iter().collect();
        // Topics with few subscribers go first, so that the others can restore the balance.
        topics.sort_by_key(|(topic, _)| self.subscribers[topic.as_str()].len());
        for (topic, count) in topics {
            for partition in 0..*count {
                let key = (topic.clone(), partition);
                if self.owners.contains_key(&key) {
                    continue;
                }
                let Some(subscriber) = self.least_loaded(topic) else { break };
                self.give(key, subscriber);
            }
        }
    }

    /// Makes one pass of moves that improve the balance. Returns false if there was none.
    fn rebalance_once(&mut self) -> bool {
        let assigned: Vec<(TopicPartition, MemberIndex)> =
            self.owners.iter().map(|(key, owner)| (key.clone(), *owner)).collect();
        let mut moved = false;
        for (key, owner) in assigned {
            let subscriber = self.least_loaded(&key.0).expect("the owner subscribes to the topic");
            if self.loads[owner] > self.loads[subscriber] + 1 {
                self.loads[owner] -= 1;
                self.give(key, subscriber);
                moved = true;
            }
        }
        moved
    }

    fn least_loaded(&self, topic: &str) -> Option<MemberIndex> {
        self.subscribers[topic].iter().copied().min_by_key(|member| self.loads[*member])
    }

    fn give(&mut self, key: TopicPartition, member: MemberIndex) {
        self.owners.insert(key, member);
        self.loads[member] += 1;
    }
}

/// Resolves ownership claims. The claim with the newest generation wins. In a tie, the partition has no
/// owner.
fn owners(members: &[Subscriber]) -> BTreeMap<TopicPartition, MemberIndex> {
    let mut claims: BTreeMap<&TopicPartition, Vec<MemberIndex>> = BTreeMap::new();
    for (at, member) in members.iter().enumerate() {
        for key in &member.owned {
            claims.entry(key).or_default().push(at);
        }
    }
    let mut owners = BTreeMap::new();
    for (key, claimants) in claims {
        let newest =
            claimants.iter().map(|at| members[*at].generation).max().expect("there is at least one claim");
        let mut latest = claimants.into_iter().filter(|at| members[*at].generation == newest);
        if let (Some(owner), None) = (latest.next(), latest.next()) {
            owners.insert(key.clone(), owner);
        }
    }
    owners
}
