//! Reads, resets and deletes the committed offsets of groups.
//!
//! A reset has two steps, so that the user can check it: [`Admin::plan_offset_reset`] changes nothing, and
//! [`Admin::commit_offsets`] then commits the planned offsets.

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

/// The position to which a reset moves a group. The result is always within the partition's offsets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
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
}

/// The planned reset of one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OffsetChange {
    /// The partition.
    pub partition: TopicPartition,
    /// The committed offset, if there is one.
    pub current: Option<i64>,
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
        Box::pin(async move {
            let build = |groups: &[String]| {
                let group = |id: &String| OffsetFetchRequestGroup {
                    group_id: id.clone(),
                    topics: None,
                    ..Default::default()
                };
                OffsetFetchRequest { groups: groups.iter().map(group).collect(), ..Default::default() }
            };
            let call =
                Batched { newest_version: LAST_VERSION_WITH_NAMES, build: &build, parse: &fetched_offsets };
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

    /// Computes the new offsets of a reset. With no selection, it covers each partition for which the group
    /// has committed an offset. It fails if the new offset of any partition cannot be determined.
    pub fn plan_offset_reset<'a>(
        &'a mut self,
        group: &'a str,
        selections: &'a [TopicSelection],
        target: ResetTarget,
    ) -> BoxFuture<'a, Result<Vec<OffsetChange>, AdminError>> {
        Box::pin(async move {
            let committed = only(self.committed_offsets(&[group.to_owned()]).await?)?;
            self.plan_reset_from(committed, selections, target).await
        })
    }

    /// Computes the new offsets of a group that has the offsets `committed`.
    pub(super) async fn plan_reset_from(
        &mut self,
        committed: BTreeMap<TopicPartition, i64>,
        selections: &[TopicSelection],
        target: ResetTarget,
    ) -> Result<Vec<OffsetChange>, AdminError> {
        let partitions = match selections {
            [] => committed.keys().cloned().collect(),
            _ => self.selected_partitions(selections).await?,
        };
        let mut by_time = PerPartition::new();
        if let ResetTarget::Timestamp(ms) = target {
            by_time = self.list_offsets(&partitions, OffsetSpec::Timestamp(ms)).await?;
        }
        let mut changes = Vec::new();
        for (partition, range) in self.offset_ranges(&partitions).await? {
            let range = range.map_err(|error| error.about(&partition))?;
            let current = committed.get(&partition).copied();
            let wanted = match (target, current) {
                (ResetTarget::Earliest, _) => range.start,
                (ResetTarget::Latest, _) => range.end,
                (ResetTarget::Offset(offset), _) => offset,
                (ResetTarget::Timestamp(_), _) => {
                    let found = by_time.remove(&partition).ok_or_else(AdminError::omitted)?;
                    found.map_err(|error| error.about(&partition))?.map_or(range.end, |found| found.offset)
                }
                (ResetTarget::ShiftBy(shift), Some(current)) => current.saturating_add(shift),
                (ResetTarget::ShiftBy(_), None) => {
                    let words = Some(format!("{partition} has no committed offset to shift"));
                    return Err(AdminError::Refused { code: ErrorCode::InvalidRequest, words });
                }
            };
            changes.push(OffsetChange {
                partition,
                current,
                new: wanted.clamp(range.start, range.end),
                range,
            });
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
        Box::pin(async move {
            let build = |_: &[String]| OffsetCommitRequest {
                group_id: group.to_owned(),
                topics: by_topic(
                    offsets.keys(),
                    |at| OffsetCommitRequestPartition {
                        partition_index: at.partition,
                        committed_offset: offsets[at],
                        committed_metadata: Some(String::new()),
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

fn fetched_offsets(response: OffsetFetchResponse) -> Parsed<String, BTreeMap<TopicPartition, i64>> {
    let groups = response.groups.into_iter().map(|group| {
        let mut offsets = BTreeMap::new();
        for topic in group.topics {
            for at in topic.partitions.iter().filter(|at| at.committed_offset >= 0) {
                offsets.insert(TopicPartition::new(&topic.name, at.partition_index), at.committed_offset);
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
