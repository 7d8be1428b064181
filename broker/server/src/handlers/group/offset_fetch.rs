//! OffsetFetch (key 9): returns the committed offsets of groups.
//!
//! * Versions 1 to 10. A request has one group up to version 7, and several from 8 on. From version 2 on,
//!   null selects all of a group's offsets. From version 10 on, topics are identified by ID.
//! * A partition without a committed offset gets -1. Neither that nor an unknown group is an error.
//! * Offsets for an earlier topic with the same name are not returned. Apache Kafka returns them, unless the
//!   topic is identified by ID.
//! * An error applies to a whole group. Version 1 has only per-partition error codes.
//! * With `require_stable` (from version 7 on), the response has the latest offsets, and is sent when their
//!   records are committed. Without it, the response is immediate and has the offsets whose records are
//!   already committed. A new coordinator may not know those while too few replicas are in sync. It then
//!   waits, where Apache Kafka may return an older offset.
//! * With `require_stable`, a partition for which an open transaction has an offset gets
//!   UNSTABLE_OFFSET_COMMIT (KIP-447).

use super::{error_codes, routing};
use crate::context::Context;
use crate::groups::CoordinatorResponse;
use crate::handlers::common::{Outcome, RequestContext, RequestError, check_entry_count, denial, encode};
use crate::security::Access;
use controller::ClusterImage;
use coordinator::{CommittedOffset, FetchOffsets, GroupRequest, GroupResponse, Offsets};
use model::security::{AclOperation, ResourceType};
use model::{PartitionIndex, TopicId, Uuid};
use protocol::ErrorCode;
use protocol::messages::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopics, OffsetFetchResponse,
    OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions,
    OffsetFetchResponseTopic, OffsetFetchResponseTopics,
};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The first version with several groups in one request.
const BATCHED_FROM: i16 = 8;
/// From this version on topics are named by id.
const IDS_FROM: i16 = 10;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: OffsetFetchRequest,
) -> Result<Outcome, RequestError> {
    let access = request_ctx.access();
    let (version, stable) = (request_ctx.version, request.require_stable);
    let mut groups = if version >= BATCHED_FROM { request.groups } else { vec![single_group(request)] };
    let named = groups.iter().flat_map(|group| group.topics.iter().flatten());
    check_entry_count(named.map(|topic| topic.partition_indexes.len()).chain(groups.iter().map(|_| 0)))?;
    // A response can be much longer than its request, so deduplicate the groups and their partitions.
    let mut named = BTreeSet::new();
    groups.retain(|group| named.insert(group.group_id.clone()));
    groups.iter_mut().filter_map(|group| group.topics.as_deref_mut()).for_each(deduplicate_partitions);
    let mut pending = Vec::with_capacity(groups.len());
    for group in groups {
        let mut requested = RequestedGroup::of(&context.image(), group, version);
        if let Some(code) = denial::of_group(&access, AclOperation::Describe, &requested.group) {
            pending.push((requested, Err(code)));
            continue;
        }
        requested.authorize_topics(&access);
        let fetch = FetchOffsets {
            group: requested.group.clone(),
            member: requested.member.clone(),
            topics: requested
                .topics
                .as_ref()
                .map(|topics| topics.iter().filter_map(QueriedTopic::to_query).collect()),
            stable,
        };
        let submitted = context.coordinators.send(&requested.group, GroupRequest::Fetch(fetch)).await;
        pending.push((requested, Ok(submitted)));
    }
    let context = context.clone();
    Ok(Outcome::Delayed(Box::pin(async move {
        let mut groups = Vec::with_capacity(pending.len());
        for (requested, pending) in pending {
            let mut unstable_partitions = BTreeSet::new();
            let mut found = match async { routing::response(&context, pending?).await }.await {
                Ok(CoordinatorResponse { body: GroupResponse::Offsets(offsets), unstable, .. }) => {
                    unstable_partitions = unstable;
                    offsets.map_err(error_codes::group)
                }
                Ok(other) => routing::unexpected_response(&other.body),
                // Java consumers before 3.9 treat COORDINATOR_NOT_AVAILABLE as fatal here, although the
                // coordinator is only slow.
                Err(ErrorCode::CoordinatorNotAvailable) => Err(ErrorCode::NotCoordinator),
                Err(code) => Err(code),
            };
            if let (None, Ok(all)) = (&requested.topics, &mut found) {
                all.retain(|(topic, _)| access.allows(AclOperation::Describe, ResourceType::Topic, topic));
            }
            groups.push(requested.into_response(&context.image(), found, &unstable_partitions, version));
        }
        let response = if version >= BATCHED_FROM {
            OffsetFetchResponse { groups, ..OffsetFetchResponse::default() }
        } else {
            single_group_response(groups.pop().expect("the request has one group"))
        };
        encode(&request_ctx, &response, Vec::new())
    })))
}

/// Removes duplicate partitions, keeping the first of each.
fn deduplicate_partitions(topics: &mut [OffsetFetchRequestTopics]) {
    let mut numbers = BTreeMap::new();
    let mut named = BTreeSet::new();
    for topic in topics {
        let next = numbers.len();
        let number = *numbers.entry((topic.name.clone(), topic.topic_id)).or_insert(next);
        topic.partition_indexes.retain(|partition| named.insert((number, *partition)));
    }
}

/// Converts a single-group request to the multi-group form.
fn single_group(request: OffsetFetchRequest) -> OffsetFetchRequestGroup {
    let topic = |topic: protocol::messages::offset_fetch::OffsetFetchRequestTopic| OffsetFetchRequestTopics {
        name: topic.name,
        partition_indexes: topic.partition_indexes,
        ..OffsetFetchRequestTopics::default()
    };
    OffsetFetchRequestGroup {
        group_id: request.group_id,
        topics: request.topics.map(|topics| topics.into_iter().map(topic).collect()),
        ..OffsetFetchRequestGroup::default()
    }
}

/// The request for one group.
struct RequestedGroup {
    group: String,
    member: Option<(String, i32)>,
    topics: Option<Vec<QueriedTopic>>,
}

/// A requested topic.
struct QueriedTopic {
    /// The name, or `None` if the request has an unknown topic ID.
    name: Option<String>,
    /// The ID, or zero if the request has an unknown topic name.
    id: Uuid,
    partitions: Vec<i32>,
    /// Whether the client lacks Describe on the topic.
    is_denied: bool,
}

impl QueriedTopic {
    fn to_query(&self) -> Option<(String, TopicId, Vec<PartitionIndex>)> {
        let partitions = self.partitions.iter().copied().map(PartitionIndex).collect();
        Some((self.name.clone().filter(|_| !self.is_denied)?, TopicId(self.id), partitions))
    }
}

impl RequestedGroup {
    fn of(image: &ClusterImage, group: OffsetFetchRequestGroup, version: i16) -> RequestedGroup {
        let topic = |topic: OffsetFetchRequestTopics| {
            let OffsetFetchRequestTopics { name, topic_id, partition_indexes: partitions } = topic;
            if version >= IDS_FROM {
                let known = image.topic(TopicId(topic_id));
                QueriedTopic {
                    name: known.map(|known| known.name.to_string()),
                    id: topic_id,
                    partitions,
                    is_denied: false,
                }
            } else {
                let id = image.topic_named(&name).map_or(Uuid::ZERO, |known| known.id.0);
                QueriedTopic { name: Some(name), id, partitions, is_denied: false }
            }
        };
        RequestedGroup {
            group: group.group_id,
            member: match (group.member_id, group.member_epoch) {
                (None, ..0) => None,
                (member, epoch) => Some((member.unwrap_or_default(), epoch)),
            },
            topics: group.topics.map(|topics| topics.into_iter().map(topic).collect()),
        }
    }

    fn authorize_topics(&mut self, access: &Access) {
        let is_denied = |name: &String| !access.authorize(AclOperation::Describe, ResourceType::Topic, name);
        for topic in self.topics.iter_mut().flatten() {
            topic.is_denied = topic.name.as_ref().is_some_and(is_denied);
        }
    }

    fn into_response(
        mut self,
        image: &ClusterImage,
        found: Result<Offsets, ErrorCode>,
        unstable: &BTreeSet<(String, PartitionIndex)>,
        version: i16,
    ) -> OffsetFetchResponseGroup {
        let group_id = self.group;
        let found = match found {
            Ok(found) if self.topics.is_none() => retain_current_topics(image, found),
            Ok(found) => found,
            Err(code) => {
                let error_code = code as i16;
                let unknown = |topic: QueriedTopic| {
                    let none = |index| partition(index, None, code);
                    topics(topic.name, topic.id, topic.partitions.into_iter().map(none).collect())
                };
                // Only version 1 reports the error for each partition.
                let requested = self.topics.filter(|_| version < 2).unwrap_or_default();
                return OffsetFetchResponseGroup {
                    group_id,
                    topics: requested.into_iter().map(unknown).collect(),
                    error_code,
                };
            }
        };
        let mut found = found.into_iter().map(|(name, offsets)| {
            let reported = offsets.into_iter().map(|(index, offset)| {
                if !unstable.is_empty() && unstable.contains(&(name.clone(), index)) {
                    partition(index.0, None, ErrorCode::UnstableOffsetCommit)
                } else {
                    partition(index.0, offset, ErrorCode::None)
                }
            });
            let reported: Vec<_> = reported.collect();
            (name, reported)
        });
        // As in Kafka, denied topics and unknown IDs come last. The others keep the order of the request.
        if let Some(requested) = &mut self.topics {
            requested.sort_by_key(|topic| topic.is_denied || topic.name.is_none());
        }
        let topics = match self.topics {
            Some(requested) => requested
                .into_iter()
                .map(|topic| match topic.name {
                    Some(name) if topic.is_denied => {
                        let none = |index| partition(index, None, ErrorCode::TopicAuthorizationFailed);
                        topics(Some(name), topic.id, topic.partitions.into_iter().map(none).collect())
                    }
                    Some(name) => {
                        let (_, partitions) = found.next().expect("one result for each requested topic");
                        topics(Some(name), topic.id, partitions)
                    }
                    None => {
                        let none = |index| partition(index, None, ErrorCode::UnknownTopicId);
                        topics(None, topic.id, topic.partitions.into_iter().map(none).collect())
                    }
                })
                .collect(),
            None if version >= IDS_FROM => found
                .filter_map(|(name, partitions)| {
                    let id = image.topic_named(&name)?.id;
                    Some(topics(None, id.0, partitions))
                })
                .collect(),
            None => found.map(|(name, partitions)| topics(Some(name), Uuid::ZERO, partitions)).collect(),
        };
        OffsetFetchResponseGroup { group_id, topics, error_code: ErrorCode::None as i16 }
    }
}

/// Removes the offsets that belong to earlier topics with the same names.
fn retain_current_topics(image: &ClusterImage, mut all: Offsets) -> Offsets {
    for (name, partitions) in &mut all {
        let Some(topic) = image.topic_named(name) else { continue };
        let is_current =
            |offset: &CommittedOffset| [TopicId(Uuid::ZERO), topic.id].contains(&offset.topic_id);
        partitions.retain(|(_, offset)| offset.as_ref().is_some_and(is_current));
    }
    all.retain(|(_, partitions)| !partitions.is_empty());
    all
}

fn topics(
    name: Option<String>,
    topic_id: Uuid,
    partitions: Vec<OffsetFetchResponsePartitions>,
) -> OffsetFetchResponseTopics {
    OffsetFetchResponseTopics { name: name.unwrap_or_default(), topic_id, partitions }
}

fn partition(index: i32, offset: Option<CommittedOffset>, code: ErrorCode) -> OffsetFetchResponsePartitions {
    let (committed_offset, committed_leader_epoch, metadata) =
        offset.map_or((-1, -1, String::new()), |found| (found.offset.0, found.epoch.0, found.metadata));
    OffsetFetchResponsePartitions {
        partition_index: index,
        committed_offset,
        committed_leader_epoch,
        metadata: Some(metadata),
        error_code: code as i16,
    }
}

/// Converts a group's result to the single-group response.
fn single_group_response(group: OffsetFetchResponseGroup) -> OffsetFetchResponse {
    let partition = |result: OffsetFetchResponsePartitions| OffsetFetchResponsePartition {
        partition_index: result.partition_index,
        committed_offset: result.committed_offset,
        committed_leader_epoch: result.committed_leader_epoch,
        metadata: result.metadata,
        error_code: result.error_code,
    };
    let topic = |topic: OffsetFetchResponseTopics| OffsetFetchResponseTopic {
        name: topic.name,
        partitions: topic.partitions.into_iter().map(partition).collect(),
    };
    OffsetFetchResponse {
        topics: group.topics.into_iter().map(topic).collect(),
        error_code: group.error_code,
        ..OffsetFetchResponse::default()
    }
}

#[cfg(test)]
#[path = "offset_fetch_test.rs"]
mod tests;
