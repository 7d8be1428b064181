//! Committed offsets: OffsetCommit, OffsetFetch and OffsetDelete.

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

/// Maximum total bytes of names and metadata in the records of one commit. Each record repeats the group ID,
/// which the request holds only once. Kafka writes a commit as one batch, which has about this limit by
/// default.
const COMMIT_BYTES_MAX: usize = 1024 * 1024;

impl Group {
    /// Handles OffsetCommit from a member, or from a client that assigns partitions itself.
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

    /// Total bytes of the strings in a commit's records.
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
            // The group has members, so a client outside it must not commit.
            return Err(Refusal::UnknownMemberId);
        }
        self.check_member(&Member {
            group: String::new(),
            member: commit.member.clone(),
            instance: commit.instance.clone(),
            generation: commit.generation,
        })?;
        match self.state {
            // No member has an assignment in this generation yet.
            State::CompletingRebalance => Err(Refusal::RebalanceInProgress),
            _ => Ok(()),
        }
    }

    fn commit_one(&mut self, offset: &CommitOffset, keep: i64, turn: &mut Turn) -> Result<(), Refusal> {
        if says_too_much(offset, turn) {
            return Err(Refusal::OffsetMetadataTooLarge);
        }
        // The record version with an expiry timestamp has no leader epoch or topic ID.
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

    /// Deletes offsets, except those of subscribed topics.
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

    /// Deletes the offsets of deleted topics. Offsets of a later topic with the same name remain.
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

    /// Whether the members use the consumer protocol, whose subscriptions the coordinator can parse.
    pub(crate) fn is_of_consumers(&self) -> bool {
        self.protocol_type == "consumer"
    }

    /// The topics that the members subscribe to.
    pub(crate) fn subscribed(&self) -> Subscribed {
        if !self.is_of_consumers() || matches!(self.state, State::Empty) {
            return Subscribed::To(BTreeSet::new());
        }
        let Some(protocol) = &self.protocol else { return Subscribed::Unknown };
        let mut all = BTreeSet::new();
        for (_, member) in self.members.iter() {
            // A member that has rejoined with other assignors has no metadata for this generation's assignor.
            let Some(metadata) = member.terms.metadata(protocol) else { continue };
            let Some(topics) = subscription::topics(metadata) else { return Subscribed::Unknown };
            all.extend(topics);
        }
        Subscribed::To(all)
    }
}

/// Whether the offset's metadata is too long. Kafka counts UTF-16 code units, as Java does.
fn says_too_much(offset: &CommitOffset, turn: &Turn) -> bool {
    offset.metadata.encode_utf16().count() > turn.settings.offset_metadata_bytes_max
}

/// The topics that a group subscribes to.
pub(crate) enum Subscribed {
    /// The subscriptions are not known yet or cannot be parsed, so any topic may be subscribed.
    Unknown,
    /// Exactly these topics.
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
    /// The requested offsets. Values in `before` take the place of changes that are not committed in the log
    /// yet.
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
                // The offset may belong to an earlier topic with the same name.
                let same = value.topic_id == Uuid::ZERO || id.0 == Uuid::ZERO || value.topic_id == id.0;
                same.then(|| told(value))
            };
            (topic.clone(), partitions.iter().map(|partition| (*partition, offset(partition))).collect())
        });
        asked.collect()
    }

    /// The partitions with a current offset or an entry in `before`, by topic.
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
