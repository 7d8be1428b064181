//! The `cooperative-sticky` assignor: members keep their partitions as far as balance allows.
//!
//! First, each partition with a single owner stays with it. Unowned partitions go to the least loaded
//! subscriber. Then partitions move from heavily to lightly loaded members while that improves the balance.
//! Each move reduces the sum of the squared loads, so the loop terminates.

use super::{Plan, Subscriber};
use crate::group::config::Place;
use std::collections::{BTreeMap, BTreeSet};

/// An index into the member list.
type Member = usize;

struct Shares<'a> {
    /// The subscribers of each topic.
    readers: BTreeMap<&'a str, Vec<Member>>,
    owners: BTreeMap<Place, Member>,
    /// How many partitions each member has.
    loads: Vec<usize>,
}

pub(super) fn assign(members: &[Subscriber], topics: &BTreeMap<String, i32>) -> Plan {
    let mut shares = Shares::kept(members, topics);
    shares.fill(topics);
    while shares.even_out() {}
    let mut plan: Plan = members.iter().map(|member| (member.member.clone(), BTreeSet::new())).collect();
    for (place, owner) in shares.owners {
        if !is_in_use(members, &place, owner) {
            plan.get_mut(&members[owner].member).expect("everybody has an entry").insert(place);
        }
    }
    plan
}

/// Whether a member other than `next` still owns the partition. If so, it is assigned in the next generation.
fn is_in_use(members: &[Subscriber], place: &Place, next: Member) -> bool {
    !members[next].owned.contains(place) && members.iter().any(|member| member.owned.contains(place))
}

impl<'a> Shares<'a> {
    /// Starts from the owned partitions that still exist and that their owners still subscribe to.
    fn kept(members: &[Subscriber], topics: &'a BTreeMap<String, i32>) -> Shares<'a> {
        let wants = |topic: &str, member: &Member| members[*member].topics.contains(topic);
        let readers = |topic: &'a String| {
            let readers = (0..members.len()).filter(|member| wants(topic, member)).collect();
            (topic.as_str(), readers)
        };
        let readers: BTreeMap<&str, Vec<Member>> = topics.keys().map(readers).collect();
        let mut shares = Shares { readers, owners: BTreeMap::new(), loads: vec![0; members.len()] };
        for (place, owner) in owners(members) {
            let exists = topics.get(&place.0).is_some_and(|count| (0..*count).contains(&place.1));
            if exists && wants(&place.0, &owner) {
                shares.give(place, owner);
            }
        }
        shares
    }

    /// Assigns the partitions that have no owner.
    fn fill(&mut self, topics: &BTreeMap<String, i32>) {
        let mut topics: Vec<(&String, &i32)> = topics.iter().collect();
        // Topics with few subscribers go first, so that the others can restore the balance.
        topics.sort_by_key(|(topic, _)| self.readers[topic.as_str()].len());
        for (topic, count) in topics {
            for partition in 0..*count {
                let place = (topic.clone(), partition);
                if self.owners.contains_key(&place) {
                    continue;
                }
                let Some(reader) = self.least_loaded(topic) else { break };
                self.give(place, reader);
            }
        }
    }

    /// Makes one pass of moves that improve the balance. Returns false if there was none.
    fn even_out(&mut self) -> bool {
        let places: Vec<(Place, Member)> =
            self.owners.iter().map(|(place, owner)| (place.clone(), *owner)).collect();
        let mut moved = false;
        for (place, owner) in places {
            let reader = self.least_loaded(&place.0).expect("its owner wants it");
            if self.loads[owner] > self.loads[reader] + 1 {
                self.loads[owner] -= 1;
                self.give(place, reader);
                moved = true;
            }
        }
        moved
    }

    fn least_loaded(&self, topic: &str) -> Option<Member> {
        self.readers[topic].iter().copied().min_by_key(|member| self.loads[*member])
    }

    fn give(&mut self, place: Place, member: Member) {
        self.owners.insert(place, member);
        self.loads[member] += 1;
    }
}

/// Resolves ownership claims. The claim with the newest generation wins. In a tie, the partition has no
/// owner.
fn owners(members: &[Subscriber]) -> BTreeMap<Place, Member> {
    let mut claims: BTreeMap<&Place, Vec<Member>> = BTreeMap::new();
    for (at, member) in members.iter().enumerate() {
        for place in &member.owned {
            claims.entry(place).or_default().push(at);
        }
    }
    let mut owners = BTreeMap::new();
    for (place, claimants) in claims {
        let newest = claimants.iter().map(|at| members[*at].generation).max().expect("somebody claims it");
        let mut latest = claimants.into_iter().filter(|at| members[*at].generation == newest);
        if let (Some(owner), None) = (latest.next(), latest.next()) {
            owners.insert(place.clone(), owner);
        }
    }
    owners
}
