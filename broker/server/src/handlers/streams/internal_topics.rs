//! Creates the changelog and repartition topics of a streams group, with the rights and the quota of the
//! member whose heartbeat found them missing.

use crate::context::Context;
use crate::handlers::common::RequestContext;
use crate::handlers::forward;
use coordinator::streams_group::summary;
use model::security::AclOperation;
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::create_topics::{CreatableTopic, CreatableTopicConfig, CreateTopicsRequest};
use records::streams_group::{TopicConfig, TopicInfo};
use std::sync::Arc;

/// How long a heartbeat waits for the controller. The next one tries again.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Tries to create the topics. The error tells the application what prevents that.
pub(super) async fn create(
    context: &Arc<Context>,
    client: &RequestContext,
    topics: &[TopicInfo],
) -> Result<(), String> {
    let access = client.access();
    let mut denied: Vec<&str> = topics.iter().map(|topic| &*topic.name).collect();
    denied.retain(|name| !access.authorize_topic(AclOperation::Create, name));
    if !denied.is_empty() {
        return Err(format!("the client may not create {}", summary(denied.into_iter())));
    }
    if context.metadata.lacks_controller(context.now()) {
        return Err("the cluster has no active controller".to_owned());
    }
    // A request may add only so many partitions. Later heartbeats create the remaining topics.
    let mut partitions = 0;
    let fitting = topics.iter().take_while(|topic| {
        partitions += topic.partitions as u64;
        partitions <= controller::PARTITIONS_MAX
    });
    let topics = topics.iter().take(fitting.count().max(1)).map(creatable).collect();
    let request = CreateTopicsRequest { topics, ..CreateTopicsRequest::default() };
    let response = forward::create_topics(context, Some(client), &request, context.now() + TIMEOUT).await;
    for topic in response.map_err(|error| error.to_string())?.topics {
        let code = ErrorCode::from_code(topic.error_code);
        if code != ErrorCode::None && code != ErrorCode::TopicAlreadyExists {
            let reason = topic.error_message.as_deref().unwrap_or(code.description());
            // The reason may quote a long config value, and a status has at most 32,767 bytes.
            return Err(format!("cannot create {}: {reason:.1000}", topic.name));
        }
    }
    Ok(())
}

fn creatable(topic: &TopicInfo) -> CreatableTopic {
    let config =
        |it: &TopicConfig| CreatableTopicConfig { name: it.key.clone(), value: Some(it.value.clone()) };
    CreatableTopic {
        name: topic.name.clone(),
        num_partitions: topic.partitions,
        replication_factor: if topic.replication_factor == 0 { -1 } else { topic.replication_factor },
        assignments: Vec::new(),
        configs: topic.topic_configs.iter().map(config).collect(),
    }
}
