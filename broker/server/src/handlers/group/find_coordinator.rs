//! FindCoordinator (key 10): which broker coordinates a group.
//!
//! * That is the leader of the group's partition of `__consumer_offsets`. Where there is no such topic yet it is created, and
//!   the first client that asks is answered as soon as somebody leads it; Apache Kafka has it ask again.
//! * `offsets.topic.replication.factor` replicas where that is set, and COORDINATOR_NOT_AVAILABLE until there are as many
//!   brokers, as in Kafka. Where it is not set, 3, or as many as the cluster has brokers half a minute after this one's start: a single
//!   one needs no settings, and doesn't wait where no other machine can join it.
//! * No leader, or none that clients reach: COORDINATOR_NOT_AVAILABLE, upon which they ask again.
//! * There are no transactions and no share groups yet: their coordinators are refused for good, with UNSUPPORTED_VERSION, and
//!   kinds of which Kafka has never heard with INVALID_REQUEST.

use crate::context::Context;
use crate::groups::{OFFSETS_TOPIC, partition_of};
use crate::handlers::common::RequestContext;
use crate::handlers::common::RequestError;
use crate::handlers::common::check_named;
use crate::handlers::common::metadata_view;
use crate::handlers::common::{Outcome, encode};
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

/// From this version on many are asked for at once.
const MANY_FROM: i16 = 4;
/// How long the first client may wait for `__consumer_offsets`.
const CREATE_MAX: Duration = Duration::from_secs(5);
/// How long after this broker's start others may be about to start.
const GATHERING: Duration = Duration::from_secs(30);
/// Replicas of `__consumer_offsets` where nobody says how many, and there are enough brokers: Kafka's default.
const REPLICAS: usize = 3;

pub(crate) async fn apply(
    context: &Arc<Context>,
    asked: RequestContext,
    request: FindCoordinatorRequest,
) -> Result<Outcome, RequestError> {
    check_named(request.coordinator_keys.iter().map(|_| 0))?;
    let refused = match request.key_type {
        0 => None,
        1 | 2 => Some(ErrorCode::UnsupportedVersion),
        _ => Some(ErrorCode::InvalidRequest),
    };
    if refused.is_none() && context.image().topic_named(OFFSETS_TOPIC).is_none() {
        create(context).await;
    }
    let context = context.clone();
    Ok(Outcome::Later(Box::pin(async move {
        let image = context.image();
        let find = |key: &String| match refused {
            Some(code) => none(key, code),
            None => find(&image, asked.listener_name(&context), key),
        };
        let response = if asked.version >= MANY_FROM {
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
        encode(&asked, &response, Vec::new())
    })))
}

/// The coordinator of the group `key`, as clients reach it.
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
        None => none(key, ErrorCode::CoordinatorNotAvailable),
    }
}

fn none(key: &str, code: ErrorCode) -> Coordinator {
    Coordinator {
        key: key.to_owned(),
        node_id: -1,
        host: String::new(),
        port: -1,
        error_code: code as i16,
        error_message: Some(code.to_string()),
    }
}

/// How many replicas `__consumer_offsets` is to have where so many brokers are registered, and nobody says; none while others may be
/// about to come: it keeps as many as it is created with.
fn replicas(settings: &BrokerSettings, registered: usize, uptime: Duration) -> Option<u16> {
    // A voter that is a broker, too, has others like it.
    let like_this = if settings.roles.controller { settings.quorum_voters.len() } else { 0 };
    let brokers = registered.max(like_this).max(1);
    // Nobody can join it, or nobody from another machine.
    let at_hand = settings.controller_listeners.iter().all(|listener| listener.endpoint.is_loopback());
    ((settings.roles.controller && at_hand) || brokers >= REPLICAS || uptime >= GATHERING)
        .then_some(brokers.min(REPLICAS) as u16)
}

/// Has `__consumer_offsets` created. Whatever comes of it in time shows in the image.
pub(crate) async fn create(context: &Arc<Context>) {
    if context.metadata.is_vacant(context.now()) {
        return debug!("{OFFSETS_TOPIC} is not created: there is no active controller");
    }
    let settings = &context.settings.groups;
    let replicas = match settings.topic_replication_factor {
        Some(replicas) => replicas,
        None => match replicas(&context.settings, context.image().brokers().count(), context.uptime()) {
            Some(replicas) => replicas,
            None => {
                return info!(
                    "{OFFSETS_TOPIC} waits for more brokers: offsets.topic.replication.factor says how many replicas it is to have"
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
    let deadline = context.now() + CREATE_MAX;
    if let Err(why) = forward::ask(context, None, version, &request, deadline).await {
        debug!(%why, "{OFFSETS_TOPIC} is not created");
    }
}

#[cfg(test)]
#[path = "find_coordinator_test.rs"]
mod tests;
