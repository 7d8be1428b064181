//! The members of a consumer group, with indexes over their subscriptions and partitions.

use super::member::{Current, Member, Metadata, classic_protocols, member_bytes, regex};
use super::messages::Partitions;
use crate::counts::Counts;
use crate::membership::{Deadlines, Instances};
use model::PartitionKey;
use std::collections::{BTreeMap, BTreeSet};

/// The members by ID. Changes go through methods, which keep the indexes current.
#[derive(Clone, Debug, Default)]
pub(super) struct Members {
    by_id: BTreeMap<String, Member>,
    pub(super) instances: Instances,
    /// The owners of each partition. A log that is compacted while it is loaded can show a new owner before
    /// the revocation by the previous one, so there may be two for a while (KAFKA-19862).
    owners: Counts<PartitionKey>,
    /// The subscribers of each topic name.
    pub(super) topics: Counts<String>,
    /// The subscribers of each regular expression.
    pub(super) regexes: Counts<String>,
    /// The members that prefer each assignor.
    pub(super) assignors: Counts<String>,
    /// The classic members that support each of their assignors.
    protocols: Counts<String>,
    /// Number of classic members.
    classic: usize,
    /// The sum of [`member_bytes`].
    bytes: usize,
}

impl Members {
    pub(super) fn len(&self) -> usize {
        self.by_id.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    pub(super) fn classic_count(&self) -> usize {
        self.classic
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&String, &Member)> {
        self.by_id.iter()
    }

    pub(super) fn ids(&self) -> Vec<String> {
        self.by_id.keys().cloned().collect()
    }

    pub(super) fn get(&self, id: &str) -> Option<&Member> {
        self.by_id.get(id)
    }

    pub(super) fn is_owned(&self, partition: &PartitionKey) -> bool {
        self.owners.get(partition) > 0
    }

    /// Whether all classic members support one of their assignors.
    pub(super) fn all_support(&self, protocol: &String) -> bool {
        self.protocols.get(protocol) == self.classic
    }

    /// Sets a member's metadata, and adds the member if it is new.
    pub(super) fn set_metadata(&mut self, id: &str, metadata: Metadata) {
        let member = self.remove(id).unwrap_or_default();
        self.insert(id, Member { metadata, ..member });
    }

    /// As [`Members::set_metadata`], for the target assignment.
    pub(super) fn set_target(&mut self, id: &str, target: Partitions) {
        self.get_or_add(id).target = target;
    }

    /// As [`Members::set_metadata`], for the current assignment.
    pub(super) fn set_current(&mut self, id: &str, current: Current) {
        current.owned().for_each(|partition| self.owners.change(partition, true));
        let before = std::mem::replace(&mut self.get_or_add(id).current, current);
        before.owned().for_each(|partition| self.owners.change(partition, false));
    }

    pub(super) fn deadlines(&mut self, id: &str) -> &mut Deadlines {
        &mut self.by_id.get_mut(id).expect("the member exists").deadlines
    }

    pub(super) fn insert(&mut self, id: &str, member: Member) {
        self.index(id, &member, true);
        let replaced = self.by_id.insert(id.to_owned(), member);
        assert!(replaced.is_none(), "{id:?} is inserted once");
    }

    pub(super) fn remove(&mut self, id: &str) -> Option<Member> {
        let member = self.by_id.remove(id)?;
        self.index(id, &member, false);
        Some(member)
    }

    fn get_or_add(&mut self, id: &str) -> &mut Member {
        if !self.by_id.contains_key(id) {
            self.insert(id, Member::default());
        }
        self.by_id.get_mut(id).expect("added above")
    }

    /// Adds a member to the indexes, or removes it from them.
    fn index(&mut self, id: &str, member: &Member, add: bool) {
        let metadata = &member.metadata;
        self.instances.change(metadata.instance_id.as_ref(), id, add);
        member.current.owned().for_each(|partition| self.owners.change(partition, add));
        metadata.subscribed_topic_names.iter().for_each(|topic| self.topics.change(topic, add));
        metadata.server_assignor.iter().for_each(|assignor| self.assignors.change(assignor, add));
        if !regex(metadata).is_empty() {
            self.regexes.change(&regex(metadata).to_owned(), add);
        }
        let protocols: BTreeSet<&String> = classic_protocols(metadata).iter().map(|it| &it.name).collect();
        protocols.into_iter().for_each(|protocol| self.protocols.change(protocol, add));
        let apply = |total: usize, part: usize| if add { total + part } else { total - part };
        self.classic = apply(self.classic, usize::from(member.is_classic()));
        self.bytes = apply(self.bytes, member_bytes(id, metadata));
    }
}

impl std::ops::Index<&str> for Members {
    type Output = Member;

    fn index(&self, id: &str) -> &Member {
        &self.by_id[id]
    }
}
