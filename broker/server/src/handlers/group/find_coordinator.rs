//! FindCoordinator (key 10): returns the broker that coordinates a group.
//!
//! * The coordinator is the leader of the group's partition of `__consumer_offsets`. If the topic does not
//!   exist, the broker creates it, and responds to the first client as soon as the partition has a leader.
//!   Apache Kafka makes that client retry.
//! * If `offsets.topic.replication.factor` is set, the result is COORDINATOR_NOT_AVAILABLE until there are
//!   that many brokers, as in Kafka. Otherwise the factor is 3, or the number of brokers 30 seconds after
//!   this one started if that is lower. So a single broker needs no settings, and it does not wait if no
//!   other machine can join it.
//! * If there is no leader that the client can reach, the result is COORDINATOR_NOT_AVAILABLE, which clients
//!   retry.
//! * There are no transactions or share groups yet. Their key types get the non-retriable
//!   UNSUPPORTED_VERSION, and unknown key types get INVALID_REQUEST.

use crate::context::Context;
use crate::groups::{OFFSETS_TOPIC, partition_of};
use crate::handlers::common::{
    Outcome, RequestContext, RequestError, check_entry_count, encode, metadata_view,
};
use crate::handlers::forward;
use controller::ClusterImage;
use model::PartitionIndex;
use model::config::BrokerSettings;
use model::time::Duration;
use protocol::messages::create_topics::{CreatableTopic, CreatableTopicConfig, CreateTopicsRequest};
use protocol::messages::find_coordinator::{Coordinator, FindCoordinatorRequest, FindCoordinatorResponse};
use protocol::{ErrorCode, Message};
use std::sync::Arc;
use tracing::{debug, info};

/// The first version with several keys in one request.
const BATCHED_FROM: i16 = 4;
/// How long the first client waits for the creation of `__consumer_offsets`.
const CREATE_TIMEOUT: Duration = Duration::from_secs(5);
/// How long after its start this broker waits for other brokers to register.
const BROKER_STARTUP_WAIT: Duration = Duration::from_secs(30);
/// The replication factor of `__consumer_offsets` if none is configured and there are enough brokers: Kafka's
/// default.
const DEFAULT_REPLICATION_FACTOR: usize = 3;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: FindCoordinatorRequest,
) -> Result<Outcome, RequestError> {
    check_entry_count(request.coordinator_keys.iter().map(|_| 0))?;
    let error = match request.key_type {
        0 => None,
        1 | 2 => Some(ErrorCode::UnsupportedVersion),
        _ => Some(ErrorCode::InvalidRequest),
    };
    if error.is_none() && context.image().topic_named(OFFSETS_TOPIC).is_none() {
        create(context).await;
    }
    let context = context.clone();
    Ok(Outcome::Delayed(Box::pin(async move {
        let image = context.image();
        let find = |key: &String| match error {
            Some(code) => error_result(key, code),
            None => find(&image, request_ctx.listener_name(&context), key),
        };
        let response = if request_ctx.version >= BATCHED_FROM {
            let coordinators = request.coordinator_keys.iter().map(find).collect();
            FindCoordinatorResponse { coordinators, ..FindCoordinatorResponse::default() }
        } else {
            let Coordinator { node_id, host, port, error_code, error_message, .. } = find(&request.key);
            let coordinators = Vec::new();
            FindCoordinatorResponse {
                throttle_time_ms: 0,
                error_code,
                error_message,
                node_id,
                host,
                port,
                coordinators,
            }
        };
        encode(&request_ctx, &response, Vec::new())
    })))
}

/// The coordinator of the group `key`, with its endpoint on `listener`.
fn find(image: &ClusterImage, listener: &str, key: &str) -> Coordinator {
    let leader = || {
        let topic = image.topic_named(OFFSETS_TOPIC)?;
        let partitions = topic.partitions.len() as u32;
        let partition = topic.partition(PartitionIndex(partition_of(key, partitions)))?;
        let broker = image.broker(metadata_view::leader(image, partition)?)?;
        Some((broker.id, broker.endpoint(listener)?))
    };
    match leader() {
        Some((id, endpoint)) => Coordinator {
            key: key.to_owned(),
            node_id: id.0,
            host: endpoint.host.clone(),
            port: i32::from(endpoint.port),
            error_code: ErrorCode::None as i16,
            error_message: None,
        },
        None => error_result(key, ErrorCode::CoordinatorNotAvailable),
    }
}

fn error_result(key: &str, code: ErrorCode) -> Coordinator {
    Coordinator {
        key: key.to_owned(),
        node_id: -1,
        host: String::new(),
        port: -1,
        error_code: code as i16,
        error_message: Some(code.to_string()),
    }
}

/// The replication factor for `__consumer_offsets` if none is configured. Returns `None` while more brokers
/// may be about to register, because the topic keeps the factor that it is created with.
fn replicas(settings: &BrokerSettings, registered: usize, uptime: Duration) -> Option<u16> {
    // If this node is both a voter and a broker, assume that the other voters are brokers too.
    let combined_nodes = if settings.roles.controller { settings.quorum_voters.len() } else { 0 };
    let brokers = registered.max(combined_nodes).max(1);
    // Without a controller listener, or with one on loopback only, no broker on another machine can join.
    let is_local_only = settings.controller_listeners.iter().all(|listener| listener.endpoint.is_loopback());
    ((settings.roles.controller && is_local_only)
        || brokers >= DEFAULT_REPLICATION_FACTOR
        || uptime >= BROKER_STARTUP_WAIT)
        .then_some(brokers.min(DEFAULT_REPLICATION_FACTOR) as u16)
}

/// Creates `__consumer_offsets`. If that succeeds within the timeout, the topic is in the image on return.
pub(crate) async fn create(context: &Arc<Context>) {
    if context.metadata.lacks_controller(context.now()) {
        return debug!("cannot create {OFFSETS_TOPIC}: there is no active controller");
    }
    let settings = &context.settings.groups;
    let replicas = match settings.topic_replication_factor {
        Some(replicas) => replicas,
        None => match replicas(&context.settings, context.image().brokers().count(), context.uptime()) {
            Some(replicas) => replicas,
            None => {
                return info!(
                    "delaying the creation of {OFFSETS_TOPIC} until more brokers register; set \
                     offsets.topic.replication.factor to choose its replication factor"
                );
            }
        },
    };
    let config =
        |name: &str, value: String| CreatableTopicConfig { name: name.to_owned(), value: Some(value) };
    let topic = CreatableTopic {
        name: OFFSETS_TOPIC.to_owned(),
        num_partitions: settings.topic_partitions as i32,
        replication_factor: replicas as i16,
        configs: vec![
            config("cleanup.policy", "compact".to_owned()),
            config("compression.type", "producer".to_owned()),
            config("segment.bytes", settings.topic_segment_bytes.to_string()),
        ],
        ..CreatableTopic::default()
    };
    let request = CreateTopicsRequest { topics: vec![topic], ..CreateTopicsRequest::default() };
    let version = CreateTopicsRequest::SCHEMA.versions.max;
    let deadline = context.now() + CREATE_TIMEOUT;
    if let Err(why) = forward::send(context, None, version, &request, deadline).await {
        debug!(%why, "failed to create {OFFSETS_TOPIC}");
    }
}

#[cfg(test)]
#[path = "find_coordinator_test.rs"]
mod tests;
