//! Metadata (key 3): returns brokers, topics, partitions and their leaders, from the image that this broker
//! has applied.
//!
//! * In version 0, an empty topic list selects all topics. From version 1 on, null selects all and an empty
//!   list selects none.
//! * An unknown name is created when both the broker (`auto.create.topics.enable`) and the client (from
//!   version 4 on) allow it. As in Kafka, that request gets UNKNOWN_TOPIC_OR_PARTITION and a later one gets
//!   the topic. `__consumer_offsets` and `__transaction_state` are created as by `find_coordinator`.
//! * A duplicated topic gets one result.
//! * The request waits for a topic that this broker has fetched but is still opening, because the client may
//!   have created it through another broker. Apache Kafka reports such a topic as unknown.
//! * From version 12 on, topics may be identified by ID, and names are then ignored. Versions 10 and 11 have
//!   the field, but an ID or a null name fails the whole request with INVALID_REQUEST.
//! * The response is built only when the connection is ready to send it, so a queued response uses no more
//!   memory than its request.
//! * Fenced brokers are omitted, except briefly after this broker lost contact with them. While a leader is
//!   suspected to have failed, the response waits briefly for the controller to fence it. A response about
//!   topics that this broker follows is delayed until ten milliseconds after the request, so that the broker
//!   can notice such a failure.
//! * The last brokers of a cluster that shuts down list all brokers instead of none.
//! * A broker without the client's listener is omitted, and its replicas are offline. A partition that it
//!   leads has no leader and LISTENER_NOT_FOUND, or LEADER_NOT_AVAILABLE before version 6.
//! * Version 0 omits such replicas and those of fenced brokers, and reports REPLICA_NOT_AVAILABLE.
//! * The broker reports itself as the controller, since every broker forwards requests (KIP-590). While it is
//!   fenced, it reports another listed broker.
//! * A name that the client may not describe gets TOPIC_AUTHORIZATION_FAILED whether or not it exists, and so
//!   does a missing topic that it may not create. The list of all topics has only those that it may describe.

use crate::context::Context;
use crate::groups::OFFSETS_TOPIC;
use crate::handlers::common::metadata_view::TOPIC_OPERATIONS;
use crate::handlers::common::{
    Outcome, RequestContext, RequestError, check_entry_count, encode, metadata_view,
};
use crate::security::Access;
use model::security::{AclOperation, ResourceType};

use crate::handlers::forward;
use crate::handlers::group::find_coordinator;
use crate::replication::suspect_leaders;
use crate::share::SHARE_STATE_TOPIC;
use crate::transactions::TRANSACTION_STATE_TOPIC;
use controller::{Broker, ClusterImage, Partition, Topic, check_topic_name};
use model::config::BrokerSettings;
use model::time::Duration;
use model::{BrokerId, INTERNAL_TOPICS, REMOTE_LOG_METADATA_TOPIC, TopicId, Uuid};
use protocol::ErrorCode;
use protocol::messages::create_topics::{CreatableTopic, CreateTopicsRequest};
use protocol::messages::metadata::{
    MetadataRequest, MetadataRequestTopic, MetadataResponse, MetadataResponseBroker,
    MetadataResponsePartition, MetadataResponseTopic,
};
use std::collections::BTreeSet;
use std::sync::Arc;
use tracing::debug;

/// Timeout for automatic topic creation. Without an active controller, the response is sent without the
/// topics.
const AUTO_CREATE_TIMEOUT: Duration = Duration::from_secs(2);

/// Interval between checks of whether a suspected leader has been fenced.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// The first version whose clients know LISTENER_NOT_FOUND.
const LISTENER_NOT_FOUND_FROM: i16 = 6;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: MetadataRequest,
) -> Result<Outcome, RequestError> {
    let access = request_ctx.access();
    let named = request.requested_topics(request_ctx.version);
    check_entry_count(named.unwrap_or_default().iter().map(|_| 0))?;
    let mut requested = match named.map(|topics| requested_topics(topics, request_ctx.version)).transpose() {
        Ok(requested) => requested,
        Err(code) => {
            let response = error_response(named.unwrap_or_default(), code);
            return Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())));
        }
    };
    let mut denied = Vec::new();
    if let Some(requested) = requested.as_mut().filter(|_| access.is_enforced()) {
        denied.extend(deny_describe(&context.image(), &access, requested));
    }
    if !requested.iter().flatten().all(|requested| find(&context.image(), requested).is_some()) {
        context.catch_up().await;
    }
    // The topics that this request creates. The response reports them as unknown.
    let mut created = BTreeSet::new();
    if request.allow_auto_topic_creation && context.settings.auto_create_topics {
        if let Some(requested) = requested.as_mut().filter(|_| access.is_enforced()) {
            denied.extend(deny_create(&context.image(), &access, requested));
        }
        let missing = missing(&context.image(), requested.as_deref().unwrap_or_default());
        // Without a controller the creation cannot succeed, and it would delay the connection's other
        // requests.
        let has_controller = !context.metadata.lacks_controller(context.now());
        if has_controller && !missing.is_empty() {
            created.extend(missing.iter().cloned().map(RequestedTopic::Named));
            auto_create(context, &request_ctx, missing).await;
        }
        // Monitoring tools request these topics before any client has created them.
        for internal in [OFFSETS_TOPIC, TRANSACTION_STATE_TOPIC, SHARE_STATE_TOPIC] {
            let is_it =
                |topic: &RequestedTopic| matches!(topic, RequestedTopic::Named(name) if name == internal);
            let is_wanted = has_controller && requested.iter().flatten().any(is_it);
            if is_wanted && context.image().topic_named(internal).is_none() {
                created.insert(RequestedTopic::Named(internal.to_owned()));
                find_coordinator::create(context, internal).await;
            }
        }
    }
    let context = context.clone();
    let include = Include {
        topic: request.include_topic_authorized_operations,
        cluster: request.include_cluster_authorized_operations,
    };
    Ok(Outcome::Delayed(Box::pin(async move {
        if follows_any_topic(&context, requested.as_deref().unwrap_or_default()) {
            context.sleep_until(request_ctx.arrived + suspect_leaders::HEAD_START).await;
        }
        wait_for_suspected_leaders(&context).await;
        let mut response = respond(&context, &request_ctx, &access, requested.as_deref(), &created, include);
        response.topics.extend(denied);
        encode(&request_ctx, &response, Vec::new())
    })))
}

/// Removes the topics that the client may not describe, and returns their results.
fn deny_describe(
    image: &ClusterImage,
    access: &Access,
    requested: &mut Vec<RequestedTopic>,
) -> Vec<MetadataResponseTopic> {
    let is_denied = |requested: &mut RequestedTopic| {
        let name = match &*requested {
            RequestedTopic::Named(name) => Some(name.as_str()),
            RequestedTopic::WithId(id) => image.topic(*id).map(|topic| &*topic.name),
        };
        name.is_some_and(|name| !access.authorize(AclOperation::Describe, ResourceType::Topic, name))
    };
    requested.extract_if(.., is_denied).map(denied).collect()
}

/// Removes the missing topics that the client may not create, and returns their results.
fn deny_create(
    image: &ClusterImage,
    access: &Access,
    requested: &mut Vec<RequestedTopic>,
) -> Vec<MetadataResponseTopic> {
    let is_denied = |requested: &mut RequestedTopic| {
        matches!(requested, RequestedTopic::Named(name) if image.topic_named(name).is_none()
            && !access.authorize_topic(AclOperation::Create, name))
    };
    let with_kind = |topic: MetadataResponseTopic| MetadataResponseTopic {
        is_internal: topic.name.as_deref().is_some_and(|name| INTERNAL_TOPICS.contains(&name)),
        ..topic
    };
    requested.extract_if(.., is_denied).map(denied).map(with_kind).collect()
}

/// The result for a denied topic. It has only the name or the ID that the request had.
fn denied(requested: RequestedTopic) -> MetadataResponseTopic {
    let (name, topic_id) = match requested {
        RequestedTopic::Named(name) => (Some(name), Uuid::ZERO),
        RequestedTopic::WithId(id) => (None, id.0),
    };
    let error_code = ErrorCode::TopicAuthorizationFailed as i16;
    MetadataResponseTopic { error_code, name, topic_id, ..MetadataResponseTopic::default() }
}

/// Creates topics with default settings, charged to the client's mutation quota. Waits until they are in the
/// image, so that the client's next request finds them.
async fn auto_create(context: &Arc<Context>, client: &RequestContext, names: Vec<String>) {
    // This broker's static settings apply if they are set, and otherwise the controller's defaults.
    let BrokerSettings { given, num_partitions, default_replication_factor, .. } = &context.settings;
    let is_set = |name| given.contains_key(name);
    let topic = |name| CreatableTopic {
        name,
        num_partitions: if is_set("num.partitions") { *num_partitions as i32 } else { -1 },
        replication_factor: if is_set("default.replication.factor") {
            *default_replication_factor as i16
        } else {
            -1
        },
        ..CreatableTopic::default()
    };
    let request = CreateTopicsRequest {
        topics: names.into_iter().map(topic).collect(),
        ..CreateTopicsRequest::default()
    };
    let deadline = context.now() + AUTO_CREATE_TIMEOUT;
    if let Err(why) = forward::create_topics(context, Some(client), &request, deadline).await {
        debug!(%why, "automatic topic creation failed");
    }
}

/// Whether this broker follows a partition of the topics. If the client sent the request because that
/// partition's leader failed, this broker will soon notice the failure too.
fn follows_any_topic(context: &Context, requested: &[RequestedTopic]) -> bool {
    let (image, me) = (context.image(), context.settings.node_id);
    let is_followed = |partition: &Arc<Partition>| {
        partition.leader.is_some_and(|leader| leader != me) && partition.is_replica(me)
    };
    requested
        .iter()
        .filter_map(|requested| find(&image, requested))
        .any(|topic| topic.partitions.values().any(is_followed))
}

/// Waits briefly while the controller may be about to fence a suspected leader.
pub(crate) async fn wait_for_suspected_leaders(context: &Context) {
    loop {
        let (now, image) = (context.now(), context.image());
        if !context
            .suspect_leaders
            .suspected(now)
            .into_iter()
            .any(|leader| metadata_view::is_online(&image, leader))
        {
            return;
        }
        context.sleep_until(now + POLL_INTERVAL).await;
    }
}

/// Which authorized operations the response includes.
#[derive(Clone, Copy)]
struct Include {
    topic: bool,
    cluster: bool,
}

/// How the client has connected, which decides how a partition is described.
#[derive(Clone, Copy)]
struct Client<'a> {
    listener: &'a str,
    version: i16,
}

/// A requested topic.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum RequestedTopic {
    Named(String),
    WithId(TopicId),
}

/// The requested topics, deduplicated, in request order. If any topic has an ID, names are ignored. An error
/// applies to the whole request.
fn requested_topics(topics: &[MetadataRequestTopic], version: i16) -> Result<Vec<RequestedTopic>, ErrorCode> {
    let has_id = |topic: &MetadataRequestTopic| topic.topic_id != Uuid::ZERO;
    if version < 12 && topics.iter().any(|topic| topic.name.is_none() || has_id(topic)) {
        return Err(ErrorCode::InvalidRequest);
    }
    let by_id = topics.iter().any(has_id);
    let mut seen = BTreeSet::new();
    let requested_topics = topics.iter().filter_map(|topic| match &topic.name {
        _ if has_id(topic) => Some(RequestedTopic::WithId(TopicId(topic.topic_id))),
        _ if by_id => None,
        Some(name) => Some(RequestedTopic::Named(name.clone())),
        None => Some(RequestedTopic::WithId(TopicId(Uuid::ZERO))),
    });
    Ok(requested_topics.filter(|requested_topics| seen.insert(requested_topics.clone())).collect())
}

/// The requested names that are valid but do not exist. Internal topics are excluded, because their
/// coordinators create them, and so is the list of the remote segments, which needs its own configs.
fn missing(image: &ClusterImage, requested: &[RequestedTopic]) -> Vec<String> {
    let names = requested.iter().filter_map(|requested| match requested {
        RequestedTopic::Named(name) => Some(name),
        RequestedTopic::WithId(_) => None,
    });
    let can_create = |name: &str| {
        check_topic_name(name).is_ok()
            && !INTERNAL_TOPICS.contains(&name)
            && name != REMOTE_LOG_METADATA_TOPIC
    };
    names.filter(|name| image.topic_named(name).is_none() && can_create(name)).cloned().collect()
}

/// The response to a request that fails as a whole. Versions before 13 have only per-topic error codes.
fn error_response(topics: &[MetadataRequestTopic], code: ErrorCode) -> MetadataResponse {
    let rejected = |topic: &MetadataRequestTopic| MetadataResponseTopic {
        error_code: code as i16,
        name: Some(topic.name.clone().unwrap_or_default()),
        topic_id: topic.topic_id,
        ..MetadataResponseTopic::default()
    };
    MetadataResponse {
        error_code: code as i16,
        topics: topics.iter().map(rejected).collect(),
        ..MetadataResponse::default()
    }
}

/// Builds the response from the current image. `None` selects all topics. Topics in `created` are reported as
/// unknown.
fn respond(
    context: &Context,
    request_ctx: &RequestContext,
    access: &Access,
    requested: Option<&[RequestedTopic]>,
    created: &BTreeSet<RequestedTopic>,
    include: Include,
) -> MetadataResponse {
    let image = context.image();
    let client = Client { listener: request_ctx.listener_name(context), version: request_ctx.version };
    let is_visible = |topic: &Topic| access.allows(AclOperation::Describe, ResourceType::Topic, &topic.name);
    let mut topics: Vec<_> = match requested {
        None => image
            .topics()
            .filter(|topic| access.lists_topic(&topic.name))
            .map(|topic| describe(&image, topic, client, include))
            .collect(),
        Some(requested) => {
            let topic = |requested: &RequestedTopic| match find(&image, requested) {
                _ if created.contains(requested) => unknown(requested, include),
                // An ID may have been unknown when the request was authorized.
                Some(topic) if !is_visible(topic) => denied(requested.clone()),
                _ => look_up(&image, requested, client, include),
            };
            requested.iter().map(topic).collect()
        }
    };
    for topic in topics.iter_mut().filter(|topic| topic.topic_authorized_operations == TOPIC_OPERATIONS) {
        let name = topic.name.as_deref().unwrap_or_default();
        topic.topic_authorized_operations = access.operations(TOPIC_OPERATIONS, ResourceType::Topic, name);
    }
    let lost = context.suspect_leaders.still_listed(context.now());
    let was_just_lost = |broker: &Broker| lost.contains(&broker.id) && !broker.in_controlled_shutdown;
    let is_online = |broker: &Broker| !broker.fenced || was_just_lost(broker);
    let shuts_down = image.broker(context.settings.node_id).is_some_and(|me| me.in_controlled_shutdown);
    let brokers = listed_brokers(&image, client.listener, shuts_down, is_online);
    MetadataResponse {
        controller_id: metadata_view::controller(
            context.settings.node_id,
            brokers.iter().map(|broker| broker.node_id),
        ),
        brokers,
        cluster_id: Some(image.cluster_id().to_string()),
        topics,
        cluster_authorized_operations: if include.cluster {
            metadata_view::cluster_operations(access)
        } else {
            i32::MIN
        },
        ..MetadataResponse::default()
    }
}

/// The online brokers. If there is none and this broker shuts down, all are listed, because librdkafka
/// connects to no broker again after an empty list.
fn listed_brokers(
    image: &ClusterImage,
    listener: &str,
    shuts_down: bool,
    is_online: impl Fn(&Broker) -> bool,
) -> Vec<MetadataResponseBroker> {
    let online = image.brokers().filter(|broker| is_online(broker));
    let mut listed = Vec::from_iter(online.filter_map(|broker| node(listener, broker)));
    if listed.is_empty() && shuts_down {
        listed.extend(image.brokers().filter_map(|broker| node(listener, broker)));
    }
    listed
}

fn find<'a>(image: &'a ClusterImage, requested: &RequestedTopic) -> Option<&'a Arc<Topic>> {
    match requested {
        RequestedTopic::Named(name) => image.topic_named(name),
        RequestedTopic::WithId(id) => image.topic(*id),
    }
}

fn look_up(
    image: &ClusterImage,
    requested: &RequestedTopic,
    client: Client,
    include: Include,
) -> MetadataResponseTopic {
    find(image, requested)
        .map_or_else(|| unknown(requested, include), |topic| describe(image, topic, client, include))
}

fn unknown(requested: &RequestedTopic, include: Include) -> MetadataResponseTopic {
    let (name, id, unknown) = match requested {
        RequestedTopic::Named(name) => {
            let unknown = match check_topic_name(name) {
                Ok(()) => ErrorCode::UnknownTopicOrPartition,
                Err(_) => ErrorCode::InvalidTopicException,
            };
            (Some(name.clone()), Uuid::ZERO, unknown)
        }
        RequestedTopic::WithId(id) => (None, id.0, ErrorCode::UnknownTopicId),
    };
    MetadataResponseTopic {
        error_code: unknown as i16,
        is_internal: name.as_deref().is_some_and(|name| INTERNAL_TOPICS.contains(&name)),
        topic_authorized_operations: if include.topic && name.is_some() {
            TOPIC_OPERATIONS
        } else {
            i32::MIN
        },
        name,
        topic_id: id,
        ..MetadataResponseTopic::default()
    }
}

fn describe(image: &ClusterImage, topic: &Topic, client: Client, include: Include) -> MetadataResponseTopic {
    let operations = if include.topic { TOPIC_OPERATIONS } else { i32::MIN };
    MetadataResponseTopic {
        name: Some(topic.name.to_string()),
        topic_id: topic.id.0,
        is_internal: INTERNAL_TOPICS.contains(&&*topic.name),
        partitions: topic
            .partitions
            .iter()
            .map(|(index, partition)| MetadataResponsePartition {
                partition_index: index.0,
                ..describe_partition(image, partition, client)
            })
            .collect(),
        topic_authorized_operations: operations,
        ..MetadataResponseTopic::default()
    }
}

fn describe_partition(
    image: &ClusterImage,
    partition: &Partition,
    client: Client,
) -> MetadataResponsePartition {
    let is_listed =
        |id: &BrokerId| client.version > 0 || metadata_view::is_reachable(image, *id, client.listener);
    let listed = |ids: &[BrokerId]| ids.iter().copied().filter(is_listed).map(|id| id.0).collect();
    let (leader, code) = match metadata_view::leader(image, partition) {
        Some(leader) if metadata_view::is_reachable(image, leader, client.listener) => {
            let is_complete = partition.replicas.iter().all(is_listed);
            (leader, if is_complete { ErrorCode::None } else { ErrorCode::ReplicaNotAvailable })
        }
        Some(_) if client.version >= LISTENER_NOT_FOUND_FROM => (BrokerId::NONE, ErrorCode::ListenerNotFound),
        _ => (BrokerId::NONE, ErrorCode::LeaderNotAvailable),
    };
    MetadataResponsePartition {
        error_code: code as i16,
        leader_id: leader.0,
        leader_epoch: partition.leader_epoch.0,
        replica_nodes: listed(&partition.replicas),
        isr_nodes: listed(&partition.isr),
        offline_replicas: metadata_view::offline_replicas(image, partition, client.listener),
        ..MetadataResponsePartition::default()
    }
}

/// A broker's entry for clients of `listener`, or `None` if the broker does not have that listener.
fn node(listener: &str, broker: &Broker) -> Option<MetadataResponseBroker> {
    let endpoint = broker.endpoint(listener)?;
    Some(MetadataResponseBroker {
        node_id: broker.id.0,
        host: endpoint.host.clone(),
        port: i32::from(endpoint.port),
        rack: broker.rack.clone(),
    })
}

#[cfg(test)]
#[path = "metadata_test.rs"]
mod tests;
