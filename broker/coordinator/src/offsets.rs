//! Committed offsets: OffsetCommit, OffsetFetch and OffsetDelete.

use crate::classic::group::{Group, State};
use crate::classic::subscription;
use crate::kind::CommitKind;
use crate::persisted_group::PersistedGroup;
use crate::settings::Settings;
use crate::step_context::StepContext;
use crate::uncommitted::PreviousOffsets;
use crate::{
    Commit, CommitOffset, CommittedOffset, DeleteOffsets, FetchOffsets, GroupError, Member, Offsets, Topics,
};
use model::{LeaderEpoch, Offset, PartitionIndex, Timestamp, TopicId, Uuid};
use records::group::{GroupRecord, OffsetCommitKey, OffsetCommitValue};
use std::collections::{BTreeMap, BTreeSet};

impl Group {
    /// Handles OffsetCommit from a member, or from a client that assigns partitions itself.
    pub(crate) fn commit(
        &mut self,
        commit: &Commit,
        kind: CommitKind,
        context: &mut StepContext,
    ) -> Vec<Result<(), GroupError>> {
        if let Err(error) = self.check_commit(commit, kind) {
            return vec![Err(error); commit.offsets.len()];
        }
        if self.members.get(&commit.member).is_some() {
            self.renew_session(&commit.member, context);
        }
        if commit_bytes(commit, context.settings) > context.cluster.commit_bytes_max() {
            return vec![Err(GroupError::InvalidCommitOffsetSize); commit.offsets.len()];
        }
        let expire_timestamp = commit
            .retention_ms
            .map_or(-1, |expire_timestamp| context.wall.0.saturating_add(expire_timestamp));
        commit.offsets.iter().map(|offset| self.commit_one(offset, expire_timestamp, context)).collect()
    }

    fn check_commit(&self, commit: &Commit, kind: CommitKind) -> Result<(), GroupError> {
        if let Some(group) = self.kind.get() {
            return group.check_commit(commit, kind);
        }
        if let State::Empty = self.state
            && commit.generation < 0
        {
            return Ok(());
        }
        if commit.generation < 0 && commit.member.is_empty() && commit.instance.is_none() {
            // The group has members, so a client outside it must not commit.
            return Err(GroupError::UnknownMemberId);
        }
        self.check_member(&Member {
            group: String::new(),
            member: commit.member.clone(),
            instance: commit.instance.clone(),
            generation: commit.generation,
        })?;
        match self.state {
            // No member has an assignment in this generation yet.
            State::CompletingRebalance => Err(GroupError::RebalanceInProgress),
            _ => Ok(()),
        }
    }

    fn commit_one(
        &mut self,
        offset: &CommitOffset,
        expire_timestamp: i64,
        context: &mut StepContext,
    ) -> Result<(), GroupError> {
        if is_metadata_too_large(offset, context.settings) {
            return Err(GroupError::OffsetMetadataTooLarge);
        }
        let value = offset_value(offset, context.wall, expire_timestamp);
        let key = self.offset_key(&offset.topic, offset.partition.0);
        self.append(GroupRecord::Offset(key, Some(value)), context);
        Ok(())
    }

    /// Deletes committed and pending offsets, except those of subscribed topics.
    pub(crate) fn delete_offsets(
        &mut self,
        delete: &DeleteOffsets,
        context: &mut StepContext,
    ) -> Result<Vec<Result<(), GroupError>>, GroupError> {
        if !self.stores_offsets() {
            return Err(GroupError::GroupIdNotFound);
        }
        if !matches!(self.state, State::Empty) && !self.uses_consumer_protocol() {
            return Err(GroupError::NonEmptyGroup);
        }
        let subscribed = self.subscribed();
        let deleted = delete.partitions.iter().map(|(topic, partition)| {
            if subscribed.contains(topic) {
                return Err(GroupError::GroupSubscribedToTopic);
            }
            if self.persisted.values(topic, partition.0).next().is_some() {
                self.append(GroupRecord::Offset(self.offset_key(topic, partition.0), None), context);
            }
            Ok(())
        });
        Ok(deleted.collect())
    }

    /// Deletes the offsets of deleted topics, including pending ones. Offsets of a later topic with the same
    /// name remain. A tombstone deletes all offsets of a partition, so a partition that has both kinds keeps
    /// both until its transactions have ended.
    pub(crate) fn delete_topic_offsets(&mut self, deleted: &Topics, context: &mut StepContext) {
        let mut ids: BTreeMap<&str, Vec<Uuid>> = BTreeMap::new();
        let mut keys = Vec::new();
        for (topic, partition) in self.persisted.partitions() {
            let ids = ids.entry(topic).or_insert_with(|| {
                let from = deleted.range((topic.to_owned(), TopicId(Uuid::ZERO))..);
                from.take_while(|(name, _)| name == topic).map(|(_, id)| id.0).collect()
            });
            if !ids.is_empty()
                && self.persisted.values(topic, partition).all(|value| ids.contains(&value.topic_id))
            {
                keys.push(self.offset_key(topic, partition));
            }
        }
        for key in keys {
            self.append(GroupRecord::Offset(key, None), context);
        }
    }

    pub(crate) fn offset_key(&self, topic: &str, partition: i32) -> OffsetCommitKey {
        OffsetCommitKey { group: self.id.clone(), topic: topic.to_owned(), partition }
    }

    /// Whether the members use the consumer protocol, whose subscriptions the coordinator can parse.
    pub(crate) fn uses_consumer_protocol(&self) -> bool {
        self.protocol_type == "consumer"
    }

    /// The topics that the members subscribe to. In a classic group, a change counts from the next
    /// generation on.
    pub(crate) fn subscribed(&self) -> Subscribed {
        if let Some(group) = self.kind.get() {
            return group.subscribed();
        }
        if !self.uses_consumer_protocol() || matches!(self.state, State::Empty) {
            return Subscribed::To(BTreeSet::new());
        }
        let Some(subscriptions) = &self.subscriptions else { return Subscribed::Unknown };
        let mut all = BTreeSet::new();
        for metadata in subscriptions {
            let Some(topics) = subscription::topics(metadata) else { return Subscribed::Unknown };
            all.extend(topics);
        }
        Subscribed::To(all)
    }
}

/// Whether the offset's metadata is too long. Kafka counts UTF-16 code units, as Java does.
pub(crate) fn is_metadata_too_large(offset: &CommitOffset, settings: &Settings) -> bool {
    offset.metadata.encode_utf16().count() > settings.offset_metadata_bytes_max
}

/// Total bytes of the strings in a commit's records. Each record repeats the group ID, which the request
/// holds only once.
pub(crate) fn commit_bytes(commit: &Commit, settings: &Settings) -> usize {
    let written = commit.offsets.iter().filter(|offset| !is_metadata_too_large(offset, settings));
    written.map(|offset| commit.group.len() + offset.topic.len() + offset.metadata.len()).sum()
}

/// The record value for an offset that is committed at `wall`. An `expire_timestamp` of -1 means none.
pub(crate) fn offset_value(
    offset: &CommitOffset,
    wall: Timestamp,
    expire_timestamp: i64,
) -> OffsetCommitValue {
    // The record version with an expiry timestamp has no leader epoch or topic ID.
    let (epoch, topic) = if expire_timestamp == -1 {
        (offset.epoch.0, offset.topic_id.0)
    } else {
        (LeaderEpoch::UNKNOWN.0, Uuid::ZERO)
    };
    OffsetCommitValue {
        offset: offset.offset.0,
        leader_epoch: epoch,
        metadata: offset.metadata.clone(),
        commit_timestamp: wall.0,
        expire_timestamp,
        topic_id: topic,
    }
}

/// The topics that a group subscribes to.
pub(crate) enum Subscribed {
    /// The subscriptions are not known yet or cannot be parsed, so any topic may be subscribed.
    Unknown,
    /// Exactly these topics.
    To(BTreeSet<String>),
}

impl Subscribed {
    pub(crate) fn contains(&self, topic: &str) -> bool {
        match self {
            Subscribed::Unknown => true,
            Subscribed::To(topics) => topics.contains(topic),
        }
    }
}

impl PersistedGroup {
    /// The requested offsets. Values in `before` take the place of changes that are not committed in the log
    /// yet.
    pub(crate) fn fetch(&self, fetch: &FetchOffsets, before: &PreviousOffsets<'_>) -> Offsets {
        let committed = |topic: &str, partition: i32| {
            let before = before.get(topic).and_then(|partitions| partitions.get(&partition));
            before.copied().unwrap_or_else(|| self.offset(topic, partition))
        };
        let Some(topics) = &fetch.topics else {
            let all = self.known(before).into_iter().map(|(topic, partitions)| {
                let entries = partitions.into_iter().filter_map(|partition| {
                    Some((PartitionIndex(partition), Some(to_committed_offset(committed(topic, partition)?))))
                });
                (topic.to_owned(), entries.collect::<Vec<_>>())
            });
            return all.filter(|(_, partitions)| !partitions.is_empty()).collect();
        };
        let requested = topics.iter().map(|(topic, id, partitions)| {
            let offset = |partition: &PartitionIndex| {
                let value = committed(topic, partition.0)?;
                // The offset may belong to an earlier topic with the same name.
                let same = value.topic_id == Uuid::ZERO || id.0 == Uuid::ZERO || value.topic_id == id.0;
                same.then(|| to_committed_offset(value))
            };
            (topic.clone(), partitions.iter().map(|partition| (*partition, offset(partition))).collect())
        });
        requested.collect()
    }

    /// The partitions of `offsets` for which an open transaction has a pending offset.
    pub(crate) fn unstable(&self, offsets: &Offsets) -> BTreeSet<(String, PartitionIndex)> {
        let mut unstable = BTreeSet::new();
        for (topic, partitions) in offsets {
            let pending =
                partitions.iter().filter(|(index, _)| self.pending_offsets().contains(topic, index.0));
            unstable.extend(pending.map(|(index, _)| (topic.clone(), *index)));
        }
        unstable
    }

    /// The partitions with a current offset or an entry in `before`, by topic.
    fn known<'a>(&'a self, before: &PreviousOffsets<'a>) -> BTreeMap<&'a str, BTreeSet<i32>> {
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

fn to_committed_offset(value: &OffsetCommitValue) -> CommittedOffset {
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
