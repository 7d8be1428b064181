//! DescribeTopicPartitions (key 75): returns topics and their partitions in pages, from the image that this
//! broker has applied.
//!
//! * Version 0 (KIP-966). Topics are sorted by name and deduplicated. An empty topic list selects all topics.
//! * A page holds the requested number of partitions, at least 1 and at most 2,000 (Kafka's
//!   `max.request.partition.size.limit`). `next_cursor` points to the start of the next page. The client may
//!   omit the topics of earlier pages; topics before the cursor are skipped.
//! * A cursor with a topic that was not requested, or with a negative partition, fails every topic with
//!   INVALID_REQUEST. A cursor beyond a topic's last partition continues with the next topic.
//! * Unknown topics are listed with an error and do not count towards the page limit. They are never
//!   auto-created.
//! * A broker without the client's listener is not named as a leader, and its replicas are offline.
//! * Topics that the client may not describe are left out, also from the cursor. Those that it names follow
//!   the page, with TOPIC_AUTHORIZATION_FAILED.

use crate::context::Context;
use crate::handlers::common::metadata_view::TOPIC_OPERATIONS;
use crate::handlers::common::{
    Outcome, RequestContext, RequestError, check_entry_count, metadata_view, respond_lazily,
};
use crate::security::Access;
use controller::{ClusterImage, Partition, Topic, check_topic_name};
use model::security::{AclOperation, ResourceType};
use model::{BrokerId, CollectByInsert, INTERNAL_TOPICS, PartitionIndex};
use protocol::ErrorCode;
use protocol::messages::describe_topic_partitions::{
    AnsweredCursor, DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse,
    DescribeTopicPartitionsResponsePartition, DescribeTopicPartitionsResponseTopic, RequestedCursor,
};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Maximum partitions on a page.
const PARTITIONS_MAX: usize = 2000;

pub(crate) fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: DescribeTopicPartitionsRequest,
) -> Result<Outcome, RequestError> {
    let access = request_ctx.access();
    check_entry_count(request.topics.iter().map(|_| 0))?;
    let listener = request_ctx.listener_name(context).to_owned();
    Ok(respond_lazily(context, request_ctx, move |context| {
        respond(&context.image(), &listener, &access, request)
    }))
}

fn respond(
    image: &ClusterImage,
    listener: &str,
    access: &Access,
    request: DescribeTopicPartitionsRequest,
) -> DescribeTopicPartitionsResponse {
    let DescribeTopicPartitionsRequest { topics, response_partition_limit, cursor } = request;
    let names: BTreeSet<String> = topics.iter().map(|topic| topic.name.clone()).collect_by_insert();
    let begin = match begin(&names, cursor) {
        Ok(begin) => begin,
        Err(code) => {
            let rejected = |name| DescribeTopicPartitionsResponseTopic {
                error_code: code as i16,
                name: Some(name),
                ..DescribeTopicPartitionsResponseTopic::default()
            };
            return DescribeTopicPartitionsResponse {
                topics: topics.into_iter().map(|topic| rejected(topic.name)).collect(),
                ..DescribeTopicPartitionsResponse::default()
            };
        }
    };
    let remaining = usize::try_from(response_partition_limit).unwrap_or(0).clamp(1, PARTITIONS_MAX);
    let mut page = Page { image, listener, begin, remaining, topics: Vec::new() };
    let from = page.begin.0.clone();
    let is_allowed = |name: &&String| access.authorize(AclOperation::Describe, ResourceType::Topic, name);
    let (allowed, denied): (Vec<_>, Vec<_>) = names.range(from.clone()..).partition(is_allowed);
    let next_cursor = if names.is_empty() {
        let all = image.topics_from(&from);
        let visible =
            all.filter(|topic| access.allows(AclOperation::Describe, ResourceType::Topic, &topic.name));
        page.fill(visible.map(|topic| (topic.name.to_string(), Some(topic))))
    } else {
        page.fill(allowed.into_iter().map(|name| (name.clone(), image.topic_named(name))))
    };
    for topic in &mut page.topics {
        let name = topic.name.as_deref().unwrap_or_default();
        topic.topic_authorized_operations = access.operations(TOPIC_OPERATIONS, ResourceType::Topic, name);
    }
    page.topics.extend(denied.into_iter().map(|name| DescribeTopicPartitionsResponseTopic {
        error_code: ErrorCode::TopicAuthorizationFailed as i16,
        name: Some(name.clone()),
        ..DescribeTopicPartitionsResponseTopic::default()
    }));
    DescribeTopicPartitionsResponse {
        topics: page.topics,
        next_cursor,
        ..DescribeTopicPartitionsResponse::default()
    }
}

/// The topic and the partition at which the page begins.
fn begin(
    names: &BTreeSet<String>,
    cursor: Option<RequestedCursor>,
) -> Result<(String, PartitionIndex), ErrorCode> {
    let Some(RequestedCursor { topic_name, partition_index }) = cursor else {
        return Ok((String::new(), PartitionIndex(0)));
    };
    let is_requested = names.is_empty() || names.contains(&topic_name);
    if !is_requested || partition_index < 0 {
        return Err(ErrorCode::InvalidRequest);
    }
    Ok((topic_name, PartitionIndex(partition_index)))
}

/// A page that is being filled.
struct Page<'a> {
    image: &'a ClusterImage,
    /// The listener on which the client has connected.
    listener: &'a str,
    begin: (String, PartitionIndex),
    /// The number of partitions that still fit.
    remaining: usize,
    topics: Vec<DescribeTopicPartitionsResponseTopic>,
}

impl<'a> Page<'a> {
    /// Adds topics until the page is full. Returns the cursor of the next page, if there is one.
    fn fill(
        &mut self,
        topics: impl Iterator<Item = (String, Option<&'a Arc<Topic>>)>,
    ) -> Option<AnsweredCursor> {
        for (name, topic) in topics {
            if self.remaining == 0 {
                return Some(AnsweredCursor { topic_name: name, partition_index: 0 });
            }
            let Some(topic) = topic else {
                let code = match check_topic_name(&name) {
                    Ok(()) => ErrorCode::UnknownTopicOrPartition,
                    Err(_) => ErrorCode::InvalidTopicException,
                };
                self.topics.push(failed(name, code));
                continue;
            };
            if let Some(next) = self.add_topic(topic) {
                return Some(AnsweredCursor { topic_name: name, partition_index: next.0 });
            }
        }
        None
    }

    /// Adds a topic, starting at the cursor's partition if it is the cursor's topic. Returns the first
    /// partition that does not fit, if any.
    fn add_topic(&mut self, topic: &Topic) -> Option<PartitionIndex> {
        let from = if *topic.name == self.begin.0 { self.begin.1 } else { PartitionIndex(0) };
        let mut rest = topic.partitions.range(from..);
        let Page { image, listener, .. } = *self;
        let partitions: Vec<_> = rest
            .by_ref()
            .take(self.remaining)
            .map(|(index, partition)| describe(image, listener, *index, partition))
            .collect();
        self.remaining -= partitions.len();
        self.topics.push(DescribeTopicPartitionsResponseTopic {
            name: Some(topic.name.to_string()),
            topic_id: topic.id.0,
            is_internal: INTERNAL_TOPICS.contains(&&*topic.name),
            partitions,
            ..DescribeTopicPartitionsResponseTopic::default()
        });
        rest.next().map(|(index, _)| *index)
    }
}

fn describe(
    image: &ClusterImage,
    listener: &str,
    index: PartitionIndex,
    partition: &Partition,
) -> DescribeTopicPartitionsResponsePartition {
    let leader = partition.leader.filter(|leader| metadata_view::is_reachable(image, *leader, listener));
    DescribeTopicPartitionsResponsePartition {
        partition_index: index.0,
        leader_id: leader.unwrap_or(BrokerId::NONE).0,
        leader_epoch: partition.leader_epoch.0,
        replica_nodes: metadata_view::ids(&partition.replicas),
        isr_nodes: metadata_view::ids(&partition.isr),
        eligible_leader_replicas: Some(metadata_view::ids(&partition.elr)),
        last_known_elr: Some(metadata_view::ids(&partition.last_known_elr)),
        offline_replicas: metadata_view::offline_replicas(image, partition, listener),
        ..DescribeTopicPartitionsResponsePartition::default()
    }
}

fn failed(name: String, code: ErrorCode) -> DescribeTopicPartitionsResponseTopic {
    DescribeTopicPartitionsResponseTopic {
        error_code: code as i16,
        is_internal: INTERNAL_TOPICS.contains(&&*name),
        name: Some(name),
        ..DescribeTopicPartitionsResponseTopic::default()
    }
}

#[cfg(test)]
#[path = "describe_topic_partitions_test.rs"]
mod tests;
