//! A topic's two lists of throttled replicas, and which of their entries a reassignment has set.
//!
//! The cluster has no record of who set a config, and a reassignment may end after its command. So the
//! entries of a reassignment have a leading zero: `07:3` for partition 7 on broker 3. Tidemark and Kafka read
//! that as `7:3`. Any other entry is the operator's, or another tool's.
//!
//! A list that exceeds the size of a config becomes `*`, which cannot be marked. It counts as a
//! reassignment's only in a topic that is wide enough to need it.

use super::{ConfigChange, Reassignment, TopicDescription};
use model::CollectByInsert;
use std::collections::{BTreeMap, BTreeSet};

/// The topic configs with the throttled leaders and followers.
pub(super) const LISTS: [&str; 2] =
    ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];
/// The maximum size of a config's value.
const VALUE_BYTES_MAX: usize = i16::MAX as usize;

/// A replica, as its partition and its broker.
type Replica = (i32, i32);

/// The value of one config.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct List {
    is_all: bool,
    /// The entries that a reassignment has set.
    marked: BTreeSet<Replica>,
    others: BTreeSet<Replica>,
}

impl List {
    fn parse(text: &str) -> List {
        let mut list = List { is_all: text.trim() == "*", ..List::default() };
        for (partition, broker) in text.split(',').filter_map(|entry| entry.trim().split_once(':')) {
            let (Ok(index), Ok(broker)) = (partition.parse(), broker.parse()) else { continue };
            let is_marked = partition.len() > 1 && partition.starts_with('0');
            let entries = if is_marked { &mut list.marked } else { &mut list.others };
            entries.insert((index, broker));
        }
        list
    }

    fn text(&self) -> String {
        let others = self.others.iter().map(|(partition, broker)| format!("{partition}:{broker}"));
        let marked = self.marked.iter().map(|(partition, broker)| format!("0{partition}:{broker}"));
        let text = others.chain(marked).collect::<Vec<_>>().join(",");
        if self.is_all || text.len() > VALUE_BYTES_MAX { "*".to_owned() } else { text }
    }

    fn contains(&self, replica: Replica) -> bool {
        self.is_all || self.marked.contains(&replica) || self.others.contains(&replica)
    }
}

/// The throttled leaders and followers of one topic.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct ThrottleLists([List; 2]);

impl ThrottleLists {
    /// Reads the lists from a topic's configs.
    pub(super) fn parse(configs: &BTreeMap<String, String>) -> ThrottleLists {
        ThrottleLists(LISTS.map(|name| configs.get(name).map(|text| List::parse(text)).unwrap_or_default()))
    }

    /// The changes that turn `before` into these lists.
    pub(super) fn changes_from(&self, before: &ThrottleLists) -> Vec<ConfigChange> {
        let change = |((name, after), before): ((&str, &List), &List)| match after.text() {
            text if text == before.text() => None,
            text if text.is_empty() => Some(ConfigChange::Delete(name.to_owned())),
            text => Some(ConfigChange::Set(name.to_owned(), text)),
        };
        LISTS.into_iter().zip(&self.0).zip(&before.0).filter_map(change).collect()
    }

    /// Whether the lists throttle the copy of a partition: on its leader, and on its new replica.
    pub(super) fn throttles(&self, partition: i32, leader: i32, added: i32) -> [bool; 2] {
        [self.0[0].contains((partition, leader)), self.0[1].contains((partition, added))]
    }

    /// Throttles the copy of a partition from `sources` to `added`.
    pub(super) fn add(&mut self, partition: i32, sources: &[i32], added: &[i32]) {
        for (list, brokers) in self.0.iter_mut().zip([sources, added]) {
            list.marked.extend(brokers.iter().map(|broker| (partition, *broker)));
        }
    }

    /// The brokers that the entries of reassignments name.
    pub(super) fn marked_brokers(&self) -> impl Iterator<Item = i32> + '_ {
        self.0.iter().flat_map(|list| &list.marked).map(|(_, broker)| *broker)
    }

    /// Whether a list has `*`, or an entry for `broker` that is not marked.
    pub(super) fn has_other_entry_for(&self, broker: i32) -> bool {
        self.0.iter().any(|list| list.is_all || list.others.iter().any(|(_, id)| *id == broker))
    }

    /// Removes what reassignments have set, except for the `running` ones. `ended` are those that the caller
    /// has seen, whose throttle another tool may have set. Returns the brokers of the removed entries; `*`
    /// stands for all of `brokers`.
    pub(super) fn remove_ended(
        &mut self,
        topic: &TopicDescription,
        running: &[&Reassignment],
        ended: &[&Reassignment],
        brokers: &[i32],
    ) -> BTreeSet<i32> {
        let index = |at: &&Reassignment| at.partition.partition;
        let is_named = |at: &&&Reassignment| {
            at.adding.iter().any(|broker| self.0[1].others.contains(&(at.partition.partition, *broker)))
        };
        let of_other_tool: BTreeSet<i32> = ended.iter().filter(is_named).map(index).collect_by_insert();
        let running: BTreeSet<i32> = running.iter().map(index).collect_by_insert();
        let has_moved = self.marked_brokers().next().is_some()
            || (!ended.is_empty() && self.0.iter().all(|list| list.is_all));
        let owns_all = has_moved && self.0[0].is_all && is_wide(topic);
        let mut freed = BTreeSet::new();
        // The entries that mark a `*` stay as long as it does.
        if owns_all && !running.is_empty() {
            return freed;
        }
        for list in &mut self.0 {
            let has_ended = |(partition, _): &Replica| !running.contains(partition);
            freed.extend(list.marked.extract_if(.., has_ended).map(|(_, broker)| broker));
            let others = list.others.extract_if(.., |it| has_ended(it) && of_other_tool.contains(&it.0));
            freed.extend(others.map(|(_, broker)| broker));
            if owns_all && std::mem::take(&mut list.is_all) {
                freed.extend(brokers);
            }
        }
        freed
    }

    /// Replaces the leaders by `*` if the followers need it, so that one rule recognizes both.
    pub(super) fn widen(&mut self) {
        self.0[0].is_all |= !self.0[1].is_all && self.0[1].text() == "*";
    }
}

/// Whether a reassignment of the whole topic may exceed the size of a list. The topic may have had one more
/// replica of each partition, and brokers with longer IDs.
fn is_wide(topic: &TopicDescription) -> bool {
    let entry_bytes = |partition: i32, broker: i32| format!("0{partition}:{broker},").len() + 3;
    let replicas = topic.partitions.iter().flat_map(|at| {
        at.replicas.iter().chain(at.replicas.first()).map(move |broker| entry_bytes(at.index, *broker))
    });
    replicas.sum::<usize>() > VALUE_BYTES_MAX
}

#[cfg(test)]
#[path = "throttle_lists_test.rs"]
mod tests;
