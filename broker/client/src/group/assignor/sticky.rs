//! `cooperative-sticky`: everybody keeps what they have, as far as that is fair.
//!
//! First each partition stays where it is, if one member alone has it. What nobody has goes to whoever has the least. Then
//! partitions move from members with many to members with few, as long as that makes two of them more equal. Each such move
//! makes the sum of the squares of their loads smaller, so it ends.

use super::{Plan, Subscriber};
use crate::group::config::Place;
use std::collections::{BTreeMap, BTreeSet};

/// Members by their place in the list.
type Member = usize;

struct Shares<'a> {
    /// Who wants to read a topic.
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

/// Whether somebody reads a partition whom it is to be taken from: it waits for the next generation.
fn is_in_use(members: &[Subscriber], place: &Place, next: Member) -> bool {
    !members[next].owned.contains(place) && members.iter().any(|member| member.owned.contains(place))
}

impl<'a> Shares<'a> {
    /// What everybody has that still exists and that they still want.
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

    /// Gives away what nobody has.
    fn fill(&mut self, topics: &BTreeMap<String, i32>) {
        let mut topics: Vec<(&String, &i32)> = topics.iter().collect();
        // Those with few readers first: the others can make up for it.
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

    /// Moves what makes two members more equal. False when there is nothing.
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

/// Who has what. Of several who say so, whoever was given it last; if nobody was, they all let go of it.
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
