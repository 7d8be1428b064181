//! AlterShareGroupOffsets (key 91) and DeleteShareGroupOffsets (key 92): reset or delete the state of an
//! empty share group.
//!
//! * Altering needs Read on the group, and deleting needs Delete. Both need Read on each topic.
//! * Altering creates the group if it does not exist. It also erases the delivery counts.

use super::routing::{self, Failure};
use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, check_entry_count, denial, encode};
use crate::security::Access;
use crate::security::audit::{PendingChange, Quoted, Requester};
use controller::{ClusterImage, Topic};
use coordinator::share_group::ShareRequest;
use model::security::{AclOperation, ResourceType};
use model::{CollectByInsert, PartitionIndex, PartitionKey, TopicId, Uuid};
use protocol::messages::alter_share_group_offsets::{
    self as alter, AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse,
};
use protocol::messages::delete_share_group_offsets::{
    self as delete, DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse,
};
use protocol::{ApiKey, ErrorCode};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub(crate) fn alter(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: AlterShareGroupOffsetsRequest,
) -> Result<Outcome, RequestError> {
    let (context, access) = (context.clone(), request_ctx.access());
    check_entry_count(request.topics.iter().map(|topic| topic.partitions.len()))?;
    Ok(Outcome::Delayed(Box::pin(async move {
        let mut response = AlterShareGroupOffsetsResponse::default();
        let requester = request_ctx.requester(ApiKey::AlterShareGroupOffsets);
        match alter_topics(&context, &access, &requester, request).await {
            Ok(topics) => response.responses = topics,
            Err(Failure { code, message }) => {
                (response.error_code, response.error_message) = (code as i16, message)
            }
        }
        encode(&request_ctx, &response, Vec::new())
    })))
}

pub(crate) fn delete(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: DeleteShareGroupOffsetsRequest,
) -> Result<Outcome, RequestError> {
    let (context, access) = (context.clone(), request_ctx.access());
    check_entry_count(request.topics.iter().map(|_| 0))?;
    Ok(Outcome::Delayed(Box::pin(async move {
        let mut response = DeleteShareGroupOffsetsResponse::default();
        let requester = request_ctx.requester(ApiKey::DeleteShareGroupOffsets);
        match delete_topics(&context, &access, &requester, request).await {
            Ok(topics) => response.responses = topics,
            Err(Failure { code, message }) => {
                (response.error_code, response.error_message) = (code as i16, message)
            }
        }
        encode(&request_ctx, &response, Vec::new())
    })))
}

async fn alter_topics(
    context: &Arc<Context>,
    access: &Access,
    requester: &Requester,
    AlterShareGroupOffsetsRequest { group_id, topics }: AlterShareGroupOffsetsRequest,
) -> Result<Vec<alter::AlterShareGroupOffsetsResponseTopic>, Failure> {
    routing::admit(context, access, AclOperation::Read, &group_id)?;
    let image = context.image();
    let topics: Vec<_> = topics
        .into_iter()
        .filter(|topic| !topic.partitions.is_empty())
        .map(|topic| (find(&image, access, &topic.topic_name), topic))
        .collect();
    let key_of = |known: Result<&Arc<Topic>, ErrorCode>,
                  partition: &alter::AlterShareGroupOffsetsRequestPartition| {
        let (known, index) = (known?, PartitionIndex(partition.partition_index));
        known.partition(index).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        if partition.start_offset < -1 { Err(ErrorCode::InvalidRequest) } else { Ok(known.key(index)) }
    };
    let mut start_offsets: BTreeMap<PartitionKey, i64> = BTreeMap::new();
    for (known, topic) in &topics {
        start_offsets.extend(
            topic.partitions.iter().filter_map(|it| Some((key_of(*known, it).ok()?, it.start_offset))),
        );
    }
    let work =
        routing::begin(context, &group_id, ShareRequest::Reset(start_offsets.keys().copied().collect()))
            .await?;
    let begin = |(key, offset): (&PartitionKey, &i64)| {
        let fields = partition_fields(&image, &group_id, *key);
        (*key, requester.begin("reset share offset", format_args!("{fields} offset={offset}")))
    };
    let changes = start_offsets.iter().map(begin).collect();
    let errors = routing::perform(context, &group_id, work, &start_offsets).await?;
    end_changes(changes, &errors);
    let results = topics.into_iter().map(|(known, topic)| {
        let partitions = topic.partitions.iter().map(|partition| {
            let code = key_of(known, partition).map_or_else(Some, |key| errors.get(&key).copied());
            alter::AlterShareGroupOffsetsResponsePartition {
                partition_index: partition.partition_index,
                error_code: code.map_or(0, |code| code as i16),
                error_message: code.and_then(denial::message),
            }
        });
        let (partitions, topic_id) = (partitions.collect(), known.map_or(Uuid::ZERO, |known| known.id.0));
        alter::AlterShareGroupOffsetsResponseTopic { topic_name: topic.topic_name, topic_id, partitions }
    });
    Ok(results.collect())
}

async fn delete_topics(
    context: &Arc<Context>,
    access: &Access,
    requester: &Requester,
    DeleteShareGroupOffsetsRequest { group_id, topics }: DeleteShareGroupOffsetsRequest,
) -> Result<Vec<delete::DeleteShareGroupOffsetsResponseTopic>, Failure> {
    routing::admit(context, access, AclOperation::Delete, &group_id)?;
    let image = context.image();
    let id_of = |name: &str| find(&image, access, name).map(|known| known.id);
    let topics: Vec<_> =
        topics.into_iter().map(|topic| (id_of(&topic.topic_name), topic.topic_name)).collect();
    let ids = topics.iter().filter_map(|(id, _)| id.ok()).collect_by_insert();
    let work = routing::begin(context, &group_id, ShareRequest::DeleteState(Some(ids))).await?;
    let with_state: BTreeSet<TopicId> = work.partitions.iter().map(|key| key.topic).collect_by_insert();
    let begin = |key: &PartitionKey| {
        let fields = partition_fields(&image, &group_id, *key);
        (*key, requester.begin("deleted share offset", format_args!("{fields}")))
    };
    let changes = work.partitions.iter().map(begin).collect();
    let errors = routing::perform(context, &group_id, work, &BTreeMap::new()).await?;
    end_changes(changes, &errors);
    let errors: BTreeMap<TopicId, ErrorCode> =
        errors.into_iter().map(|(key, code)| (key.topic, code)).collect_by_insert();
    let results = topics.into_iter().map(|(id, topic_name)| {
        let failure = match id {
            Err(code) => Some(code.into()),
            Ok(id) if !with_state.contains(&id) => Some(Failure::new(
                ErrorCode::UnknownTopicOrPartition,
                "There is no offset information to delete.",
            )),
            Ok(id) => errors.get(&id).map(|code| Failure::from(*code)),
        };
        let topic_id = id.ok().filter(|id| with_state.contains(id)).map_or(Uuid::ZERO, |id| id.0);
        let (error_code, error_message) = failure.map_or((0, None), |it| (it.code as i16, it.message));
        delete::DeleteShareGroupOffsetsResponseTopic { topic_name, topic_id, error_code, error_message }
    });
    Ok(results.collect())
}

/// Names a share-partition in the audit log.
fn partition_fields(image: &ClusterImage, group: &str, key: PartitionKey) -> String {
    let topic = image.topic(key.topic).map_or("", |topic| &*topic.name);
    format!("group={} topic={} partition={}", Quoted(&group), Quoted(&topic), key.index)
}

fn end_changes(changes: Vec<(PartitionKey, PendingChange)>, errors: &BTreeMap<PartitionKey, ErrorCode>) {
    for (key, change) in changes {
        change.end(errors.get(&key).copied().unwrap_or(ErrorCode::None));
    }
}

fn find<'a>(image: &'a ClusterImage, access: &Access, name: &str) -> Result<&'a Arc<Topic>, ErrorCode> {
    if !access.authorize(AclOperation::Read, ResourceType::Topic, name) {
        return Err(ErrorCode::TopicAuthorizationFailed);
    }
    image.topic_named(name).ok_or(ErrorCode::UnknownTopicOrPartition)
}
