//! What groups commit: OffsetCommit, OffsetFetch and OffsetDelete.

use crate::classic::group::{Group, State};
use crate::classic::subscription;
use crate::persisted_group::Recorded;
use crate::step_context::Turn;
use crate::uncommitted::Before;
use crate::{
    Commit, CommitOffset, CommittedOffset, DeleteOffsets, FetchOffsets, Member, Offsets, Refusal, Topics,
};
use model::{LeaderEpoch, Offset, PartitionIndex, TopicId, Uuid};
use records::group::{GroupRecord, OffsetCommitKey, OffsetCommitValue};
use std::collections::{BTreeMap, BTreeSet};

/// Bytes of names and metadata that the records of one commit have together. Each of them repeats the group's name, which the request has
/// once. Kafka writes a commit as one batch, which by default can't be longer.
const COMMIT_BYTES_MAX: usize = 1024 * 1024;

impl Group {
    /// A member commits how far it is, or somebody who assigns partitions itself.
    pub(crate) fn commit(&mut self, commit: &Commit, turn: &mut Turn) -> Vec<Result<(), Refusal>> {
        if let Err(refusal) = self.check_commit(commit) {
            return vec![Err(refusal); commit.offsets.len()];
        }
        if self.members.get(&commit.member).is_some() {
            self.hear_of(&commit.member, turn);
        }
        if self.bytes_of(commit, turn) > COMMIT_BYTES_MAX {
            return vec![Err(Refusal::InvalidCommitOffsetSize); commit.offsets.len()];
        }
        let keep = commit.retention_ms.map_or(-1, |keep| turn.wall.0.saturating_add(keep));
        commit.offsets.iter().map(|offset| self.commit_one(offset, keep, turn)).collect()
    }

    /// How much text the records of a commit would have.
    fn bytes_of(&self, commit: &Commit, turn: &Turn) -> usize {
        let written = commit.offsets.iter().filter(|offset| !says_too_much(offset, turn));
        written.map(|offset| self.id.len() + offset.topic.len() + offset.metadata.len()).sum()
    }

    fn check_commit(&self, commit: &Commit) -> Result<(), Refusal> {
        if let State::Empty = self.state
            && commit.generation < 0
        {
            return Ok(());
        }
        if commit.generation < 0 && commit.member.is_empty() && commit.instance.is_none() {
            // Others share the partitions of this group.
            return Err(Refusal::UnknownMemberId);
        }
        self.check_member(&Member {
            group: String::new(),
            member: commit.member.clone(),
            instance: commit.instance.clone(),
            generation: commit.generation,
        })?;
        match self.state {
            // Nobody has got anything in this generation yet.
            State::CompletingRebalance => Err(Refusal::RebalanceInProgress),
            _ => Ok(()),
        }
    }

    fn commit_one(&mut self, offset: &CommitOffset, keep: i64, turn: &mut Turn) -> Result<(), Refusal> {
        if says_too_much(offset, turn) {
            return Err(Refusal::OffsetMetadataTooLarge);
        }
        // A record that says when its offset expires can't say of which epoch and topic it is.
        let (epoch, topic) = if keep == -1 {
            (offset.epoch.0, offset.topic_id.0)
        } else {
            (LeaderEpoch::UNKNOWN.0, Uuid::ZERO)
        };
        let value = OffsetCommitValue {
            offset: offset.offset.0,
            leader_epoch: epoch,
            metadata: offset.metadata.clone(),
            commit_timestamp: turn.wall.0,
            expire_timestamp: keep,
            topic_id: topic,
        };
        let key = self.offset_key(&offset.topic, offset.partition.0);
        self.decide(GroupRecord::Offset(key, Some(value)), turn);
        Ok(())
    }

    /// Forgets offsets; not those of topics that members read.
    pub(crate) fn delete_offsets(
        &mut self,
        delete: &DeleteOffsets,
        turn: &mut Turn,
    ) -> Result<Vec<Result<(), Refusal>>, Refusal> {
        if !matches!(self.state, State::Empty) && !self.is_of_consumers() {
            return Err(Refusal::NonEmptyGroup);
        }
        let read = self.subscribed();
        let deleted = delete.partitions.iter().map(|(topic, partition)| {
            if read.has(topic) {
                return Err(Refusal::GroupSubscribedToTopic);
            }
            if self.recorded.offset(topic, partition.0).is_some() {
                self.decide(GroupRecord::Offset(self.offset_key(topic, partition.0), None), turn);
            }
            Ok(())
        });
        Ok(deleted.collect())
    }

    /// Forgets what was committed for topics that are gone. What was committed for a later topic of the same name stays.
    pub(crate) fn forget_topics(&mut self, gone: &Topics, turn: &mut Turn) {
        let mut keys = Vec::new();
        for (topic, partitions) in self.recorded.offsets() {
            let of_name =
                gone.range((topic.clone(), TopicId(Uuid::ZERO))..).take_while(|(name, _)| name == topic);
            let ids: Vec<Uuid> = of_name.map(|(_, id)| id.0).collect();
            let over = partitions.iter().filter(|(_, value)| ids.contains(&value.topic_id));
            keys.extend(over.map(|(partition, _)| self.offset_key(topic, *partition)));
        }
        for key in keys {
            self.decide(GroupRecord::Offset(key, None), turn);
        }
    }

    pub(crate) fn offset_key(&self, topic: &str, partition: i32) -> OffsetCommitKey {
        OffsetCommitKey { group: self.id.clone(), topic: topic.to_owned(), partition }
    }

    /// Whether members say in Kafka's own words what they read.
    pub(crate) fn is_of_consumers(&self) -> bool {
        self.protocol_type == "consumer"
    }

    /// What the members read.
    pub(crate) fn subscribed(&self) -> Subscribed {
        if !self.is_of_consumers() || matches!(self.state, State::Empty) {
            return Subscribed::To(BTreeSet::new());
        }
        let Some(protocol) = &self.protocol else { return Subscribed::Unknown };
        let mut all = BTreeSet::new();
        for (_, member) in self.members.iter() {
            // Who has joined with other assignors since has not said so in this generation.
            let Some(metadata) = member.terms.metadata(protocol) else { continue };
            let Some(topics) = subscription::topics(metadata) else { return Subscribed::Unknown };
            all.extend(topics);
        }
        Subscribed::To(all)
    }
}

/// Whether its metadata is too long. Kafka counts characters, as Java has them.
fn says_too_much(offset: &CommitOffset, turn: &Turn) -> bool {
    offset.metadata.encode_utf16().count() > turn.settings.offset_metadata_bytes_max
}

/// Topics that a group reads.
pub(crate) enum Subscribed {
    /// Members have not said yet, or not so that it can be understood: it may be any.
    Unknown,
    /// These.
    To(BTreeSet<String>),
}

impl Subscribed {
    pub(crate) fn has(&self, topic: &str) -> bool {
        match self {
            Subscribed::Unknown => true,
            Subscribed::To(topics) => topics.contains(topic),
        }
    }
}

impl Recorded {
    /// What is committed of what is asked for, with what there was `before` in the place of what may be lost.
    pub(crate) fn fetch(&self, fetch: &FetchOffsets, before: &Before<'_>) -> Offsets {
        let committed = |topic: &str, partition: i32| {
            let before = before.get(topic).and_then(|partitions| partitions.get(&partition));
            before.copied().unwrap_or_else(|| self.offset(topic, partition))
        };
        let Some(topics) = &fetch.topics else {
            let all = self.known(before).into_iter().map(|(topic, partitions)| {
                let told = partitions.into_iter().filter_map(|partition| {
                    Some((PartitionIndex(partition), Some(told(committed(topic, partition)?))))
                });
                (topic.to_owned(), told.collect::<Vec<_>>())
            });
            return all.filter(|(_, partitions)| !partitions.is_empty()).collect();
        };
        let asked = topics.iter().map(|(topic, id, partitions)| {
            let offset = |partition: &PartitionIndex| {
                let value = committed(topic, partition.0)?;
                // It may be of an earlier topic of the same name.
                let same = value.topic_id == Uuid::ZERO || id.0 == Uuid::ZERO || value.topic_id == id.0;
                same.then(|| told(value))
            };
            (topic.clone(), partitions.iter().map(|partition| (*partition, offset(partition))).collect())
        });
        asked.collect()
    }

    /// The partitions for which there is an offset, or was one before, by topic.
    fn known<'a>(&'a self, before: &Before<'a>) -> BTreeMap<&'a str, BTreeSet<i32>> {
        let mut known: BTreeMap<&str, BTreeSet<i32>> = BTreeMap::new();
        for (topic, partitions) in self.offsets() {
            known.entry(topic.as_str()).or_default().extend(partitions.keys());
        }
        for (&topic, partitions) in before {
            known.entry(topic).or_default().extend(partitions.keys());
        }
        known
    }
}

fn told(value: &OffsetCommitValue) -> CommittedOffset {
    CommittedOffset {
        topic_id: TopicId(value.topic_id),
        offset: Offset(value.offset),
        epoch: LeaderEpoch(value.leader_epoch),
        metadata: value.metadata.clone(),
    }
}

#[cfg(test)]
#[path = "offsets_test.rs"]
mod tests;
