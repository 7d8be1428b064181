//! Reads, resets and deletes the committed offsets of groups.
//!
//! A reset has two steps, so that the user can check it: [`Admin::plan_offset_reset`] changes nothing, and
//! [`Admin::reset_offsets`] then commits the planned offsets, unless the group has moved since.

use super::groups::only;
use super::routing::{Batched, Parsed, by_topic};
use super::{Admin, AdminError, OffsetRange, OffsetSpec, PerGroup, PerPartition, TopicPartition, check};
use futures_util::future::BoxFuture;
use model::CollectByInsert;
use protocol::ErrorCode;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic, OffsetCommitResponse,
};
use protocol::messages::offset_delete::{
    OffsetDeleteRequest, OffsetDeleteRequestPartition, OffsetDeleteRequestTopic, OffsetDeleteResponse,
};
use protocol::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchResponse};
use std::collections::{BTreeMap, BTreeSet};

/// The last version of OffsetFetch and OffsetCommit that identifies topics by name.
const LAST_VERSION_WITH_NAMES: i16 = 9;

/// Some partitions of a topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicSelection {
    /// The topic name.
    pub topic: String,
    /// The partition indexes, or `None` for all.
    pub partitions: Option<Vec<i32>>,
}

/// The position to which a reset moves a group. Except for `Current`, it is within the partition's offsets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ResetTarget {
    /// The log start offset.
    Earliest,
    /// The high watermark.
    Latest,
    /// This offset.
    Offset(i64),
    /// The first record at or after this time in milliseconds, or the high watermark if there is none.
    Timestamp(i64),
    /// The committed offset plus this number.
    ShiftBy(i64),
    /// The committed offset.
    Current,
    /// These offsets, for their partitions.
    Listed(BTreeMap<TopicPartition, i64>),
    /// The offsets of this other group, for their partitions.
    Group(String),
}

/// The planned reset of one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OffsetChange {
    /// The partition.
    pub partition: TopicPartition,
    /// The committed offset, if there is one.
    pub current: Option<i64>,
    /// The offset that the target names. The partition may not have it.
    pub wanted: i64,
    /// The offset to commit.
    pub new: i64,
    /// The partition's offsets at the time of the plan.
    pub range: OffsetRange,
}

impl Admin {
    /// The committed offsets of each group. A group that does not exist has none.
    pub fn committed_offsets<'a>(
        &'a mut self,
        groups: &'a [String],
    ) -> BoxFuture<'a, Result<PerGroup<BTreeMap<TopicPartition, i64>>, AdminError>> {
        self.committed_as(groups, |offset, _| offset)
    }

    /// Like [`Admin::committed_offsets`], with what `keep` makes of each offset and its metadata.
    pub(super) fn committed_as<'a, T: Send + 'a>(
        &'a mut self,
        groups: &'a [String],
        keep: fn(i64, &str) -> T,
    ) -> BoxFuture<'a, Result<PerGroup<BTreeMap<TopicPartition, T>>, AdminError>> {
        Box::pin(async move {
            let parse = |response| fetched_offsets(response, keep);
            let build = |groups: &[String]| {
                let group = |id: &String| OffsetFetchRequestGroup {
                    group_id: id.clone(),
                    topics: None,
                    ..Default::default()
                };
                OffsetFetchRequest { groups: groups.iter().map(group).collect(), ..Default::default() }
            };
            let call = Batched { newest_version: LAST_VERSION_WITH_NAMES, build: &build, parse: &parse };
            self.call_coordinators(groups, &call).await
        })
    }

    /// The selected partitions, sorted. Fails if one of them does not exist.
    pub async fn selected_partitions(
        &mut self,
        selections: &[TopicSelection],
    ) -> Result<Vec<TopicPartition>, AdminError> {
        let names: Vec<String> = selections.iter().map(|selection| selection.topic.clone()).collect();
        let topics = self.topics_named(&names).await?;
        let mut selected = BTreeSet::new();
        for TopicSelection { topic: name, partitions } in selections {
            let topic = topics.get(name).ok_or_else(AdminError::omitted)?;
            let topic = topic.as_ref().map_err(|error| error.clone().about(format_args!("topic {name}")))?;
            let Some(indexes) = partitions else {
                selected.extend(topic.topic_partitions());
                continue;
            };
            for index in indexes {
                if topic.partition(*index).is_none() {
                    let words = Some(format!("topic {name} has no partition {index}"));
                    return Err(AdminError::Refused { code: ErrorCode::UnknownTopicOrPartition, words });
                }
                selected.insert(TopicPartition::new(name, *index));
            }
        }
        Ok(selected.into_iter().collect())
    }

    /// The committed offsets of a group, or the start offsets of a share group, and whether it is one.
    async fn positions(&mut self, group: &str) -> Result<(BTreeMap<TopicPartition, i64>, bool), AdminError> {
        if !self.describe_group(group).await.is_ok_and(|described| described.is_share()) {
            return Ok((only(self.committed_offsets(&[group.to_owned()]).await?)?, false));
        }
        let offsets = self.share_group_offsets(group).await?.0.into_iter();
        Ok((offsets.filter_map(|(at, offset)| Some((at, offset.start?))).collect_by_insert(), true))
    }

    /// Computes the new offsets of a reset. With no selection, it covers each partition that has an offset.
    /// It fails if the new offset of any partition cannot be determined.
    pub fn plan_offset_reset<'a>(
        &'a mut self,
        group: &'a str,
        selections: &'a [TopicSelection],
        mut target: ResetTarget,
    ) -> BoxFuture<'a, Result<Vec<OffsetChange>, AdminError>> {
        Box::pin(async move {
            if let ResetTarget::Group(source) = &target {
                let offsets = self.positions(source).await?.0;
                if offsets.is_empty() {
                    return Err(AdminError::invalid(format!("group {source} has no offsets to copy")));
                }
                target = ResetTarget::Listed(offsets);
            }
            let committed = self.positions(group).await?.0;
            let changes = self.plan_reset_from(committed, selections, target).await?;
            if changes.is_empty() && !selections.is_empty() {
                return Err(AdminError::invalid("there are no offsets for these partitions".to_owned()));
            }
            Ok(changes)
        })
    }

    /// Sets the planned offsets, each given with the offset that the plan has seen. It changes nothing if
    /// the group has another one by now.
    pub fn reset_offsets<'a>(
        &'a mut self,
        group: &'a str,
        planned: &'a BTreeMap<TopicPartition, (Option<i64>, i64)>,
    ) -> BoxFuture<'a, Result<PerPartition<()>, AdminError>> {
        Box::pin(async move {
            let (now, is_share) = self.positions(group).await?;
            let has_moved = |at, (seen, new)| ![seen, Some(new)].contains(&now.get(at).copied());
            if let Some((at, _)) = planned.iter().find(|(at, offsets)| has_moved(*at, **offsets)) {
                let why =
                    format!("nothing was reset: the group's offset in {at} has changed since the preview");
                return Err(AdminError::invalid(why));
            }
            let offsets = planned.iter().map(|(at, (_, new))| (at.clone(), *new)).collect_by_insert();
            match is_share {
                true => self.set_share_offsets(group, &offsets).await,
                false => self.commit_offsets(group, &offsets).await,
            }
        })
    }

    /// Computes the new offsets of a group that has the offsets `committed`.
    pub(super) async fn plan_reset_from(
        &mut self,
        committed: BTreeMap<TopicPartition, i64>,
        selections: &[TopicSelection],
        target: ResetTarget,
    ) -> Result<Vec<OffsetChange>, AdminError> {
        let listed = match &target {
            ResetTarget::Listed(offsets) => Some(offsets),
            ResetTarget::Current => Some(&committed),
            _ => None,
        };
        let mut partitions = match selections {
            [] => listed.unwrap_or(&committed).keys().cloned().collect(),
            _ => self.selected_partitions(selections).await?,
        };
        partitions.retain(|at| listed.is_none_or(|listed| listed.contains_key(at)));
        let mut by_time = PerPartition::new();
        if let ResetTarget::Timestamp(ms) = target {
            by_time = self.list_offsets(&partitions, OffsetSpec::Timestamp(ms)).await?;
        }
        let mut changes = Vec::new();
        for (partition, range) in self.offset_ranges(&partitions).await? {
            let range = range.map_err(|error| error.about(&partition))?;
            let current = committed.get(&partition).copied();
            let wanted = match (&target, current) {
                (ResetTarget::Earliest, _) => range.start,
                (ResetTarget::Latest, _) => range.end,
                (ResetTarget::Offset(offset), _) => *offset,
                (ResetTarget::Timestamp(_), _) => {
                    let found = by_time.remove(&partition).ok_or_else(AdminError::omitted)?;
                    found.map_err(|error| error.about(&partition))?.map_or(range.end, |found| found.offset)
                }
                (ResetTarget::ShiftBy(shift), Some(current)) => current.saturating_add(*shift),
                (ResetTarget::ShiftBy(_), None) => {
                    return Err(AdminError::invalid(format!("{partition} has no committed offset to shift")));
                }
                _ => listed.expect("the target lists offsets")[&partition],
            };
            let new =
                if target == ResetTarget::Current { wanted } else { wanted.clamp(range.start, range.end) };
            changes.push(OffsetChange { partition, current, wanted, new, range });
        }
        Ok(changes)
    }

    /// Commits offsets for a group, which is created if necessary. Fails with NON_EMPTY_GROUP while the group
    /// has members.
    pub fn commit_offsets<'a>(
        &'a mut self,
        group: &'a str,
        offsets: &'a BTreeMap<TopicPartition, i64>,
    ) -> BoxFuture<'a, Result<PerPartition<()>, AdminError>> {
        let offsets = offsets.iter().map(|(at, offset)| (at.clone(), (*offset, String::new())));
        self.commit_with_metadata(group, offsets.collect_by_insert())
    }

    pub(super) fn commit_with_metadata<'a>(
        &'a mut self,
        group: &'a str,
        offsets: BTreeMap<TopicPartition, (i64, String)>,
    ) -> BoxFuture<'a, Result<PerPartition<()>, AdminError>> {
        Box::pin(async move {
            let build = |_: &[String]| OffsetCommitRequest {
                group_id: group.to_owned(),
                topics: by_topic(
                    offsets.keys(),
                    |at| OffsetCommitRequestPartition {
                        partition_index: at.partition,
                        committed_offset: offsets[at].0,
                        committed_metadata: Some(offsets[at].1.clone()),
                        ..Default::default()
                    },
                    |name, partitions| OffsetCommitRequestTopic { name, partitions, ..Default::default() },
                ),
                ..Default::default()
            };
            let parse = |response| vec![(group.to_owned(), commit_results(response))];
            let call = Batched { newest_version: LAST_VERSION_WITH_NAMES, build: &build, parse: &parse };
            only(self.call_coordinators(&[group.to_owned()], &call).await?)
        })
    }

    /// Deletes committed offsets. The coordinator rejects the topics to which a member subscribes.
    pub async fn delete_offsets(
        &mut self,
        group: &str,
        partitions: &[TopicPartition],
    ) -> Result<PerPartition<()>, AdminError> {
        let partitions: BTreeSet<TopicPartition> = partitions.iter().cloned().collect_by_insert();
        let build = |_: &[String]| OffsetDeleteRequest {
            group_id: group.to_owned(),
            topics: by_topic(
                &partitions,
                |at| OffsetDeleteRequestPartition { partition_index: at.partition },
                |name, partitions| OffsetDeleteRequestTopic { name, partitions },
            ),
        };
        let parse = |response: OffsetDeleteResponse| {
            let mut results = PerPartition::new();
            for topic in &response.topics {
                for at in &topic.partitions {
                    results.insert(
                        TopicPartition::new(&topic.name, at.partition_index),
                        check(at.error_code, None),
                    );
                }
            }
            vec![(group.to_owned(), check(response.error_code, None).map(|()| results))]
        };
        let call = Batched { newest_version: i16::MAX, build: &build, parse: &parse };
        only(self.call_coordinators(&[group.to_owned()], &call).await?)
    }
}

fn fetched_offsets<T>(
    response: OffsetFetchResponse,
    keep: fn(i64, &str) -> T,
) -> Parsed<String, BTreeMap<TopicPartition, T>> {
    let groups = response.groups.into_iter().map(|group| {
        let mut offsets = BTreeMap::new();
        for topic in group.topics {
            for at in topic.partitions.iter().filter(|at| at.committed_offset >= 0) {
                let kept = keep(at.committed_offset, at.metadata.as_deref().unwrap_or_default());
                offsets.insert(TopicPartition::new(&topic.name, at.partition_index), kept);
            }
        }
        (group.group_id, check(group.error_code, None).map(|()| offsets))
    });
    groups.collect()
}

/// OffsetCommit reports an error of the whole group on each partition.
fn commit_results(response: OffsetCommitResponse) -> Result<PerPartition<()>, AdminError> {
    use ErrorCode as E;
    let mut results = PerPartition::new();
    for topic in response.topics {
        for at in topic.partitions {
            match ErrorCode::from_code(at.error_code) {
                E::UnknownMemberId | E::RebalanceInProgress | E::StaleMemberEpoch => {
                    let words = Some("the group has members: stop its consumers first".to_owned());
                    return Err(AdminError::Refused { code: E::NonEmptyGroup, words });
                }
                code @ (E::NotCoordinator
                | E::CoordinatorNotAvailable
                | E::CoordinatorLoadInProgress
                | E::GroupAuthorizationFailed
                | E::GroupIdNotFound
                | E::InvalidGroupId) => return Err(AdminError::rejected(code)),
                _ => results
                    .insert(TopicPartition::new(&topic.name, at.partition_index), check(at.error_code, None)),
            };
        }
    }
    Ok(results)
}
