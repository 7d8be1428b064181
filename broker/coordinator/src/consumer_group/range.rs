//! The range assignor: the subscribers of each topic get consecutive ranges of its partitions.
//!
//! Members with the same subscription get the same partitions of topics that have equal partition counts.
//! Static members are ordered by instance ID, so a restart moves nothing.

use super::assignment::GroupSpec;
use super::messages::Partitions;

pub(super) fn assign(spec: &GroupSpec<'_>) -> Vec<Partitions> {
    let mut order: Vec<usize> = (0..spec.members.len()).collect();
    order.sort_by_key(|member| (spec.members[*member].instance.is_none(), spec.members[*member].instance));
    let mut subscribers = vec![0; spec.topics.len()];
    for member in &spec.members {
        spec.subscriptions[member.subscription].iter().for_each(|topic| subscribers[*topic] += 1);
    }
    let mut next = vec![0; spec.topics.len()];
    let mut targets = vec![Partitions::new(); spec.members.len()];
    for member in order {
        for &topic in &spec.subscriptions[spec.members[member].subscription] {
            // Rounding up gives the extra partitions to the first members.
            let count = (spec.topics[topic].partitions - next[topic])
                .unsigned_abs()
                .div_ceil(subscribers[topic]) as i32;
            targets[member].extend((next[topic]..next[topic] + count).map(|index| spec.key(topic, index)));
            next[topic] += count;
            subscribers[topic] -= 1;
        }
    }
    targets
}
