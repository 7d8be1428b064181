//! ListPartitionReassignments (key 46): lists ongoing reassignments, from the image that this broker has
//! applied.
//!
//! * Version 0. A null topic list selects all topics, and an empty list selects none.
//! * As in Kafka, partitions that do not exist or are not being reassigned are omitted.
//! * Kafka forwards this request to the controller. This broker's image has the same data, slightly later.

use crate::context::Context;
use crate::handlers::common::{
    Outcome, RequestContext, RequestError, check_entry_count, metadata_view, respond_lazily,
};
use controller::{ClusterImage, Topic};
use model::{PartitionIndex, TopicId};
use protocol::messages::list_partition_reassignments::{
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse, ListPartitionReassignmentsTopics,
    OngoingPartitionReassignment, OngoingTopicReassignment,
};
use std::collections::BTreeMap;
use std::sync::Arc;

pub(crate) fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: ListPartitionReassignmentsRequest,
) -> Result<Outcome, RequestError> {
    let named = request.topics.as_deref().unwrap_or_default();
    check_entry_count(named.iter().map(|topic| topic.partition_indexes.len()))?;
    Ok(respond_lazily(context, request_ctx, move |context| {
        respond(&context.image(), request.topics.as_deref())
    }))
}

fn respond(
    image: &ClusterImage,
    requested: Option<&[ListPartitionReassignmentsTopics]>,
) -> ListPartitionReassignmentsResponse {
    let topics = match requested {
        None => {
            let mut by_topic: BTreeMap<TopicId, Vec<PartitionIndex>> = BTreeMap::new();
            for key in image.partitions_moving() {
                by_topic.entry(key.topic).or_default().push(key.index);
            }
            let of_topic = |(id, indexes): (TopicId, Vec<_>)| moving(image.topic(id)?, indexes.into_iter());
            by_topic.into_iter().filter_map(of_topic).collect()
        }
        Some(requested) => {
            let known = |requested: &ListPartitionReassignmentsTopics| {
                let indexes = requested.partition_indexes.iter().map(|index| PartitionIndex(*index));
                moving(image.topic_named(&requested.name)?, indexes)
            };
            requested.iter().filter_map(known).collect()
        }
    };
    ListPartitionReassignmentsResponse {
        topics,
        error_message: None,
        ..ListPartitionReassignmentsResponse::default()
    }
}

/// The topic's partitions among `requested` that are being reassigned, if there are any.
fn moving(
    topic: &Topic,
    requested: impl Iterator<Item = PartitionIndex>,
) -> Option<OngoingTopicReassignment> {
    let partitions: Vec<_> = requested
        .filter_map(|index| Some((index, topic.partition(index).filter(|partition| partition.is_moving())?)))
        .map(|(index, partition)| OngoingPartitionReassignment {
            partition_index: index.0,
            replicas: metadata_view::ids(&partition.replicas),
            adding_replicas: metadata_view::ids(&partition.adding),
            removing_replicas: metadata_view::ids(&partition.removing),
        })
        .collect();
    (!partitions.is_empty()).then(|| OngoingTopicReassignment { name: topic.name.to_string(), partitions })
}

#[cfg(test)]
#[path = "list_partition_reassignments_test.rs"]
mod tests;
