//! DescribeShareGroupOffsets (key 90): returns the start offsets of share groups, and from version 1 their
//! lag.
//!
//! * The client needs Describe on the group and on each topic. Without a list of topics, the response has the
//!   partitions with state that the client may describe.
//! * A partition without state, or of an unknown topic, has the start offset -1 and no error.
//! * As in Kafka, the lag is negative if the start offset is beyond the end of the log. Clients show none.

use super::routing::{self, Failure};
use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, check_entry_count, denial, encode};
use crate::security::Access;
use crate::share::SHARE_STATE_TOPIC;
use coordinator::share_group::{ShareRequest, ShareResponse};
use coordinator::share_state::{SharePartitionKey, StateOperation, StoredState};
use model::security::{AclOperation, ResourceType};
use model::{CollectByInsert, PartitionIndex, PartitionKey, Uuid};
use protocol::ErrorCode;
use protocol::messages::describe_share_group_offsets::{
    DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequestGroup,
    DescribeShareGroupOffsetsRequestTopic, DescribeShareGroupOffsetsResponse,
    DescribeShareGroupOffsetsResponseGroup, DescribeShareGroupOffsetsResponsePartition,
    DescribeShareGroupOffsetsResponseTopic,
};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    mut request: DescribeShareGroupOffsetsRequest,
) -> Result<Outcome, RequestError> {
    let (context, access) = (context.clone(), request_ctx.access());
    let topics = request.groups.iter().flat_map(|group| group.topics.iter().flatten());
    check_entry_count(topics.map(|topic| topic.partitions.len()).chain([request.groups.len()]))?;
    // The result for all topics can be much longer than its request.
    let mut described_fully = BTreeSet::new();
    request.groups.retain(|group| group.topics.is_some() || described_fully.insert(group.group_id.clone()));
    Ok(Outcome::Delayed(Box::pin(async move {
        let mut groups = Vec::with_capacity(request.groups.len());
        for DescribeShareGroupOffsetsRequestGroup { group_id, topics } in request.groups {
            groups.push(match describe(&context, &access, &group_id, topics).await {
                Ok(topics) => DescribeShareGroupOffsetsResponseGroup {
                    group_id,
                    topics,
                    ..DescribeShareGroupOffsetsResponseGroup::default()
                },
                Err(Failure { code, message }) => DescribeShareGroupOffsetsResponseGroup {
                    group_id,
                    topics: Vec::new(),
                    error_code: code as i16,
                    error_message: message,
                },
            });
        }
        encode(&request_ctx, &DescribeShareGroupOffsetsResponse { groups, ..Default::default() }, Vec::new())
    })))
}

async fn describe(
    context: &Context,
    access: &Access,
    group: &str,
    topics: Option<Vec<DescribeShareGroupOffsetsRequestTopic>>,
) -> Result<Vec<DescribeShareGroupOffsetsResponseTopic>, Failure> {
    routing::admit(context, access, AclOperation::Describe, group)?;
    let topics = match topics {
        Some(topics) => topics,
        None => topics_with_state(context, access, group).await?,
    };
    let image = context.image();
    let find = |topic: &DescribeShareGroupOffsetsRequestTopic| match access.authorize(
        AclOperation::Describe,
        ResourceType::Topic,
        &topic.topic_name,
    ) {
        true => Ok(image.topic_named(&topic.topic_name)),
        false => Err(ErrorCode::TopicAuthorizationFailed),
    };
    let topics: Vec<_> = topics.into_iter().map(|topic| (find(&topic), topic)).collect();
    let existing =
        topics.iter().filter_map(|(known, topic)| Some((known.ok()??, topic))).flat_map(|(known, topic)| {
            let indexes = topic.partitions.iter().map(|index| PartitionIndex(*index));
            indexes.filter(|index| known.partition(*index).is_some()).map(|index| known.key(index))
        });
    let existing: BTreeSet<PartitionKey> = existing.collect_by_insert();
    let states = summaries(context, group, existing).await;
    let started =
        states.iter().filter(|(_, state)| state.as_ref().is_ok_and(|state| state.start_offset >= 0));
    let started: BTreeSet<PartitionKey> = started.map(|(key, _)| *key).collect_by_insert();
    let ends = context.remote_offsets.lookup(started).await;
    let describe = |key: Option<PartitionKey>| {
        let state = key.and_then(|key| states.get(&key)).cloned().unwrap_or(Ok(StoredState::NONE))?;
        let end = key.and_then(|key| ends.get(&key)).filter(|_| state.complete_count >= 0);
        let lag = end.map_or(-1, |end| end.0 - state.start_offset - i64::from(state.complete_count));
        Ok((state, lag))
    };
    let results = topics.into_iter().map(
        |(known, DescribeShareGroupOffsetsRequestTopic { topic_name, partitions })| {
            let partition = |partition_index| {
                let result =
                    known.and_then(|known| describe(known.map(|it| it.key(PartitionIndex(partition_index)))));
                let code = result.as_ref().err().copied();
                let (StoredState { start_offset, leader_epoch, .. }, lag) =
                    result.unwrap_or((StoredState::NONE, -1));
                let (error_code, error_message) =
                    (code.map_or(0, |code| code as i16), code.and_then(denial::message));
                // As in Kafka, it is 0 until a leader has read the state.
                let leader_epoch = leader_epoch.max(0);
                DescribeShareGroupOffsetsResponsePartition {
                    partition_index,
                    start_offset,
                    leader_epoch,
                    lag,
                    error_code,
                    error_message,
                }
            };
            let topic_id = known.ok().flatten().map_or(Uuid::ZERO, |known| known.id.0);
            DescribeShareGroupOffsetsResponseTopic {
                topic_name,
                topic_id,
                partitions: partitions.into_iter().map(partition).collect(),
            }
        },
    );
    Ok(results.collect())
}

async fn topics_with_state(
    context: &Context,
    access: &Access,
    group: &str,
) -> Result<Vec<DescribeShareGroupOffsetsRequestTopic>, Failure> {
    let initialized = match routing::call(context, group, ShareRequest::Describe).await {
        Ok(ShareResponse::Described(description)) => description.initialized,
        Ok(other) => routing::unexpected_response(other),
        Err(Failure { code: ErrorCode::GroupIdNotFound, .. }) => BTreeMap::new(),
        Err(failure) => return Err(failure),
    };
    let image = context.image();
    let topics = initialized.into_iter().filter_map(|(id, partitions)| {
        let name = &image.topic(id)?.name;
        let topic = DescribeShareGroupOffsetsRequestTopic {
            topic_name: name.to_string(),
            partitions: partitions.into_iter().collect(),
        };
        access.allows(AclOperation::Describe, ResourceType::Topic, name).then_some(topic)
    });
    Ok(topics.collect())
}

async fn summaries(
    context: &Context,
    group: &str,
    partitions: BTreeSet<PartitionKey>,
) -> BTreeMap<PartitionKey, Result<StoredState, ErrorCode>> {
    if context.image().topic_named(SHARE_STATE_TOPIC).is_none() {
        return BTreeMap::new();
    }
    let group: Arc<str> = group.into();
    let operation = |&partition: &PartitionKey| {
        (SharePartitionKey { group: group.clone(), partition }, StateOperation::Summary)
    };
    let operations = partitions.iter().map(operation).collect();
    let results = context.shares.service(&context.settings).await.call_all(operations).await;
    partitions.into_iter().zip(results).collect_by_insert()
}
