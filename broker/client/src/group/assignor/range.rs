//! The `range` assignor: splits each topic into contiguous ranges, one per member.

use super::{Plan, Subscriber};
use std::cmp::Ordering;
use std::collections::BTreeMap;

pub(super) fn assign(members: &[Subscriber], topics: &BTreeMap<String, i32>) -> Plan {
    let mut plan: Plan = members.iter().map(|member| (member.member.clone(), Default::default())).collect();
    for (topic, partitions) in topics {
        let mut readers: Vec<&Subscriber> =
            members.iter().filter(|member| member.topics.contains(topic)).collect();
        readers.sort_by(|one, other| member_order(one, other));
        let mut next = 0;
        for (at, reader) in readers.iter().enumerate() {
            // The first members take the remainder.
            let (share, rest) = (*partitions as usize / readers.len(), *partitions as usize % readers.len());
            let count = (share + usize::from(at < rest)) as i32;
            let mine = (next..next + count).map(|partition| (topic.clone(), partition));
            plan.get_mut(&reader.member).expect("every member has an entry").extend(mine);
            next += count;
        }
    }
    plan
}

/// Orders static members first, by instance ID, so that the new member ID after a restart moves no
/// partitions.
fn member_order(one: &Subscriber, other: &Subscriber) -> Ordering {
    match (&one.instance, &other.instance) {
        (Some(one), Some(other)) => one.cmp(other),
        (Some(_), None) => Ordering::Less,
        (None, Some(_)) => Ordering::Greater,
        (None, None) => one.member.cmp(&other.member),
    }
}
