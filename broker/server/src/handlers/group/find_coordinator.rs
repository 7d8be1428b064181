//! FindCoordinator (key 10): returns the broker that coordinates a group or a transactional id.
//!
//! * The coordinator is the leader of the group's partition of `__consumer_offsets`. If the topic does not
//!   exist, the broker creates it, and responds to the first client as soon as the partition has a leader.
//!   Apache Kafka makes that client retry.
//! * If `offsets.topic.replication.factor` is set, the result is COORDINATOR_NOT_AVAILABLE until there are
//!   that many brokers, as in Kafka. Otherwise the factor is 3, or the number of brokers 30 seconds after
//!   this one started if that is lower. So a single broker needs no settings, and it does not wait if no
//!   other machine can join it. The controller adds the missing replicas when more brokers join.
//! * If there is no leader that the client can reach, the result is COORDINATOR_NOT_AVAILABLE, which clients
//!   retry.
//! * The same holds for transactional ids, `__transaction_state` and `transaction.state.log.*`. While a
//!   broker is suspected to have failed, the response waits briefly for the controller to fence it, so that
//!   the producer does not back off after trying a dead coordinator.
//! * From version 6 on, brokers find the share coordinator of `group:topicId:partition` in
//!   `__share_group_state`, with ClusterAction. Unknown key types get INVALID_REQUEST.

use crate::context::Context;
use crate::groups::{OFFSETS_TOPIC, partition_of};
use crate::handlers::admin::metadata::wait_for_suspected_leaders;
use crate::handlers::common::{
    Outcome, RequestContext, RequestError, check_entry_count, denial, encode, metadata_view,
};
use crate::handlers::forward;
use crate::remote_tier;
use crate::share::SHARE_STATE_TOPIC;
use crate::transactions::TRANSACTION_STATE_TOPIC;
use balancer::DEFAULT_FACTOR_MAX;
use controller::{ClusterImage, default_min_isr};
use coordinator::share_state::SharePartitionKey;
use model::PartitionIndex;
use model::config::BrokerSettings;
use model::security::AclOperation;
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::create_topics::{
    CreatableTopic, CreatableTopicConfig, CreatableTopicResult, CreateTopicsRequest,
};
use protocol::messages::find_coordinator::{Coordinator, FindCoordinatorRequest, FindCoordinatorResponse};
use std::pin::Pin;
use std::sync::Arc;
use tracing::{debug, info, warn};

/// The first version with several keys in one request.
const BATCHED_FROM: i16 = 4;
/// The first version that finds share coordinators.
const SHARE_FROM: i16 = 6;
/// How long the first client waits for the creation of an internal topic.
const CREATE_TIMEOUT: Duration = Duration::from_secs(5);
/// How long after its start this broker waits for other brokers to register.
const BROKER_STARTUP_WAIT: Duration = Duration::from_secs(30);
/// Minimum interval between the warnings about one topic. Clients retry much sooner.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: FindCoordinatorRequest,
) -> Result<Outcome, RequestError> {
    let access = request_ctx.access();
    check_entry_count(request.coordinator_keys.iter().map(|_| 0))?;
    let topic = match request.key_type {
        0 => Ok(OFFSETS_TOPIC),
        1 => Ok(TRANSACTION_STATE_TOPIC),
        2 if request_ctx.version >= SHARE_FROM => Ok(SHARE_STATE_TOPIC),
        _ => Err(ErrorCode::InvalidRequest),
    };
    let keys = if request_ctx.version >= BATCHED_FROM { request.coordinator_keys } else { vec![request.key] };
    let topic_of = |key: &str| {
        let denied = match topic? {
            OFFSETS_TOPIC => denial::of_group(&access, AclOperation::Describe, key),
            SHARE_STATE_TOPIC if !access.authorize_cluster(AclOperation::ClusterAction) => {
                Some(ErrorCode::ClusterAuthorizationFailed)
            }
            SHARE_STATE_TOPIC => SharePartitionKey::parse(key).is_none().then_some(ErrorCode::InvalidRequest),
            _ => denial::of_transactional_id(&access, AclOperation::Describe, key),
        };
        denied.map_or(topic, Err)
    };
    let keys: Vec<_> = keys.into_iter().map(|key| (topic_of(&key), key)).collect();
    if let Ok(topic) = topic
        && ((!access.is_enforced() && topic != SHARE_STATE_TOPIC)
            || keys.iter().any(|(topic, _)| topic.is_ok()))
        && context.image().topic_named(topic).is_none()
    {
        create(context, topic).await;
    }
    let context = context.clone();
    Ok(Outcome::Delayed(Box::pin(async move {
        if topic == Ok(TRANSACTION_STATE_TOPIC) {
            wait_for_suspected_leaders(&context).await;
        }
        let image = context.image();
        let find = |(topic, key): &(Result<&str, ErrorCode>, String)| match *topic {
            Err(code) => error_result(key, code),
            Ok(topic) => find(&image, topic, request_ctx.listener_name(&context), key),
        };
        let response = if request_ctx.version >= BATCHED_FROM {
            let coordinators = keys.iter().map(find).collect();
            FindCoordinatorResponse { coordinators, ..FindCoordinatorResponse::default() }
        } else {
            let Coordinator { node_id, host, port, error_code, error_message, .. } = find(&keys[0]);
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

/// The coordinator of `key` in the internal `topic`, with its endpoint on `listener`.
fn find(image: &ClusterImage, topic: &str, listener: &str, key: &str) -> Coordinator {
    let leader = || {
        let topic = image.topic_named(topic)?;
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

/// The replication factor for an internal topic if none is configured. Returns `None` while more brokers
/// may be about to register, so that the first commits have enough copies too.
fn replicas(settings: &BrokerSettings, registered: usize, uptime: Duration) -> Option<u16> {
    let is_starting = uptime < BROKER_STARTUP_WAIT;
    // If this node is both a voter and a broker, assume that the other voters are brokers too.
    let combined_nodes = if settings.roles.controller && is_starting {
        settings.quorum_voters.len().max(settings.quorum_bootstrap_servers.len())
    } else {
        0
    };
    let brokers = registered.max(combined_nodes).max(1);
    // Without a controller listener, or with one on loopback only, no broker on another machine can join.
    let is_local_only = settings.controller_listeners.iter().all(|listener| listener.endpoint.is_loopback());
    ((settings.roles.controller && is_local_only) || brokers >= DEFAULT_FACTOR_MAX || !is_starting)
        .then_some(brokers.min(DEFAULT_FACTOR_MAX) as u16)
}

/// The request entry that creates a coordinator's topic with Kafka's configs, or the schema registry's topic.
///
/// Fails with the name of the replication factor's setting if that is unset and there is no
/// `default_replicas`.
fn internal_topic(
    settings: &BrokerSettings,
    name: &str,
    default_replicas: Option<u16>,
) -> Result<CreatableTopic, &'static str> {
    let (groups, transactions) = (&settings.groups, &settings.transactions);
    let mut configs = vec![("cleanup.policy", "compact".to_owned())];
    let (partitions, replicas) = if name == OFFSETS_TOPIC {
        let replicas = groups.topic_replication_factor.or(default_replicas);
        configs.push(("compression.type", "producer".to_owned()));
        configs.push(("segment.bytes", groups.topic_segment_bytes.to_string()));
        (groups.topic_partitions, replicas.ok_or("offsets.topic.replication.factor")?)
    } else if let Some(store) =
        settings.store().ok().flatten().filter(|_| name == remote_tier::METADATA_TOPIC)
    {
        let replicas = store.topic_replication_factor.or(default_replicas);
        let replicas = replicas.ok_or("rlmm.config.remote.log.metadata.topic.replication.factor")?;
        configs = remote_metadata_configs(min_isr(store.topic_min_isr.map(u32::from), replicas));
        (store.topic_partitions.unsigned_abs(), replicas)
    } else if name == SHARE_STATE_TOPIC {
        let share = &settings.share;
        let replicas =
            share.topic_replication_factor.or(groups.topic_replication_factor).or(default_replicas);
        let replicas = replicas.ok_or("share.coordinator.state.topic.replication.factor")?;
        // The share coordinator deletes old records itself.
        configs = vec![("cleanup.policy", "delete".to_owned()), ("retention.ms", "-1".to_owned())];
        configs.push(("retention.bytes", "-1".to_owned()));
        configs.push(("compression.type", "producer".to_owned()));
        configs.push(("min.insync.replicas", min_isr(share.topic_min_isr, replicas)));
        configs.push(("segment.bytes", share.topic_segment_bytes.to_string()));
        configs.push(("unclean.leader.election.enable", "false".to_owned()));
        (share.topic_partitions, replicas)
    } else if name == model::SCHEMAS_TOPIC {
        // An unclean election could lose a schema, and the registry would then give its id to another.
        configs.push(("unclean.leader.election.enable", "false".to_owned()));
        (1, groups.topic_replication_factor.or(default_replicas).ok_or("offsets.topic.replication.factor")?)
    } else {
        let replicas = transactions.topic_replication_factor.or(default_replicas);
        let replicas = replicas.ok_or("transaction.state.log.replication.factor")?;
        configs.push(("compression.type", "uncompressed".to_owned()));
        configs.push(("min.insync.replicas", min_isr(transactions.topic_min_isr, replicas)));
        configs.push(("segment.bytes", transactions.topic_segment_bytes.to_string()));
        configs.push(("unclean.leader.election.enable", "false".to_owned()));
        (transactions.topic_partitions, replicas)
    };
    let config =
        |(name, value): (&str, String)| CreatableTopicConfig { name: name.to_owned(), value: Some(value) };
    Ok(CreatableTopic {
        name: name.to_owned(),
        num_partitions: partitions as i32,
        replication_factor: replicas as i16,
        configs: configs.into_iter().map(config).collect(),
        ..CreatableTopic::default()
    })
}

/// The `min.insync.replicas` of a topic with its own setting. The controller keeps a default up to date.
fn min_isr(given: Option<u32>, replicas: u16) -> String {
    given.map_or_else(|| default_min_isr(replicas.into()).to_owned(), |given| given.to_string())
}

/// A lost record of `__remote_log_metadata` loses a segment, so no default of the brokers may apply.
fn remote_metadata_configs(min_isr: String) -> Vec<(&'static str, String)> {
    let fixed = [
        ("cleanup.policy", "delete"),
        ("flush.messages", "1"),
        ("retention.bytes", "-1"),
        ("retention.ms", "-1"),
        ("unclean.leader.election.enable", "false"),
    ];
    let fixed = fixed.into_iter().map(|(name, value)| (name, value.to_owned()));
    fixed.chain([("min.insync.replicas", min_isr)]).collect()
}

/// [`create`] for generic code. Without the box, each crate that instantiates such code would compile all
/// handlers again, because a forwarded request can reach them.
#[inline(never)]
pub(crate) fn create_internal_topic<'a>(
    context: &'a Arc<Context>,
    name: &'a str,
) -> Pin<Box<dyn Future<Output = ()> + Send + 'a>> {
    Box::pin(create(context, name))
}

/// Creates a coordinator's internal topic. If that succeeds within the timeout, the topic is in the image on
/// return.
pub(crate) async fn create(context: &Arc<Context>, name: &str) {
    if context.metadata.lacks_controller(context.now()) {
        return debug!("cannot create {name}: there is no active controller");
    }
    let default_replicas = replicas(&context.settings, context.image().brokers().count(), context.uptime());
    let topic = match internal_topic(&context.settings, name, default_replicas) {
        Ok(topic) => topic,
        // The remote log manager repeats its attempts, and has logged the first.
        Err(_) if name == remote_tier::METADATA_TOPIC => return,
        Err(setting) => {
            return info!(
                "delaying the creation of {name} until more brokers register; set {setting} to choose its \
                 replication factor"
            );
        }
    };
    let request = CreateTopicsRequest { topics: vec![topic], ..CreateTopicsRequest::default() };
    let deadline = context.now() + CREATE_TIMEOUT;
    let refusal = match forward::create_topics(context, None, &request, deadline).await {
        Ok(response) => response.topics.into_iter().find_map(|result| refusal(result, context.uptime())),
        Err(why) => return debug!(%why, "failed to create {name}"),
    };
    let Some(why) = refusal else { return };
    let now = context.now();
    let is_due = context.creation_warnings.with(|next| {
        let next = next.entry(name.to_owned()).or_insert(now);
        (now >= *next).then(|| *next = now + WARNING_INTERVAL).is_some()
    });
    if is_due {
        warn!(why, "cannot create {name}; the requests that need it fail");
    }
}

/// The controller's reason, unless a retry is likely to succeed.
fn refusal(result: CreatableTopicResult, uptime: Duration) -> Option<String> {
    match ErrorCode::from_code(result.error_code) {
        ErrorCode::None | ErrorCode::TopicAlreadyExists => None,
        ErrorCode::InvalidReplicationFactor if uptime < BROKER_STARTUP_WAIT => None,
        code if code.is_retriable() => None,
        code => Some(result.error_message.unwrap_or_else(|| code.to_string())),
    }
}

#[cfg(test)]
#[path = "find_coordinator_test.rs"]
mod tests;
