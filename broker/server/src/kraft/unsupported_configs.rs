//! The configs that prevent a start: tiered storage, dead-letter topics, and dynamic restrictions of access.
//!
//! An administrator may have deleted a topic or group while this node was down, and then the local metadata
//! log still has it. So the node requests its current configs from the other controllers before it rejects
//! the start.

use crate::storage::tiered_topics;
use crate::support::node_client::NodeClient;
use controller::{ClusterImage, ConfigResource, ResourceKind};
use model::Instant;
use model::config::BrokerSettings;
use protocol::ErrorCode;
use protocol::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResponse, DescribeConfigsResult,
};
use runtime::Runtime;
use std::collections::BTreeSet;

/// The group config of Kafka 4.4 that names a dead-letter topic. Ignoring it would lose rejected records.
pub(super) const DEAD_LETTER_TOPIC: &str = "errors.deadletterqueue.topic.name";

/// The resources that have a config with which this software cannot run.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct UnsupportedConfigs {
    pub(super) tiered_topics: Vec<String>,
    /// The share groups that have a dead-letter topic.
    pub(super) dead_letter_groups: Vec<String>,
}

impl UnsupportedConfigs {
    pub(super) fn is_empty(&self) -> bool {
        self.tiered_topics.is_empty() && self.dead_letter_groups.is_empty()
    }

    /// Why the node must not start: one sentence each, with the remedy.
    pub(super) fn errors(&self) -> impl Iterator<Item = String> {
        let dead_letters = self.dead_letter_groups.iter().map(|group| {
            format!(
                "share group {group:?} has a dead-letter topic, which is not supported: delete its config \
                 {DEAD_LETTER_TOPIC} with Apache Kafka"
            )
        });
        dead_letters.chain(tiered_topics::start_error(&self.tiered_topics))
    }

    /// Removes the resources that no longer have their config according to one controller.
    pub(super) async fn refresh<R: Runtime>(&mut self, controller: &mut NodeClient<R>, deadline: Instant) {
        // A Tidemark controller omits the dead-letter config even if it is set.
        let request = self.request(!controller.is_to_tidemark());
        if let Ok((_, response)) = controller.call(1..=4, deadline, |_| Some(request)).await {
            self.apply(&response);
        }
    }

    fn request(&self, includes_groups: bool) -> DescribeConfigsRequest {
        let resource = |kind: ResourceKind, name: &String, config: &str| DescribeConfigsResource {
            resource_type: kind.code(),
            resource_name: name.clone(),
            configuration_keys: Some(vec![config.to_owned()]),
        };
        let topics = self.tiered_topics.iter();
        let topics = topics.map(|topic| resource(ResourceKind::Topic, topic, tiered_topics::CONFIG));
        let groups = self.dead_letter_groups.iter().filter(|_| includes_groups);
        let groups = groups.map(|group| resource(ResourceKind::Group, group, DEAD_LETTER_TOPIC));
        DescribeConfigsRequest { resources: topics.chain(groups).collect(), ..Default::default() }
    }

    fn apply(&mut self, response: &DescribeConfigsResponse) {
        let cleared = |kind: ResourceKind, is_cleared: fn(&DescribeConfigsResult) -> bool| {
            let results =
                response.results.iter().filter(|it| it.resource_type == kind.code() && is_cleared(it));
            results.map(|result| result.resource_name.as_str()).collect::<BTreeSet<_>>()
        };
        let topics = cleared(ResourceKind::Topic, |result| match ErrorCode::from_code(result.error_code) {
            ErrorCode::None => !value(result, tiered_topics::CONFIG).is_some_and(tiered_topics::is_enabled),
            // A node needs no ACL for topics. A broker checks the current metadata again before it opens a
            // replica (`cluster::local_replicas`).
            ErrorCode::UnknownTopicOrPartition | ErrorCode::TopicAuthorizationFailed => true,
            _ => false,
        });
        let groups = cleared(ResourceKind::Group, |result| {
            result.error_code == 0
                && value(result, DEAD_LETTER_TOPIC).is_none_or(|topic| topic.trim().is_empty())
        });
        self.tiered_topics.retain(|topic| !topics.contains(topic.as_str()));
        self.dead_letter_groups.retain(|group| !groups.contains(group.as_str()));
    }
}

/// The reason not to start, if Apache Kafka has stored dynamic configs for this broker that restrict access
/// and that Tidemark reads only from the static settings. Kafka accepts them only for a single broker.
pub(super) fn ignored_restrictions(image: &ClusterImage, settings: &BrokerSettings) -> Option<String> {
    let stored = image.overrides(&ConfigResource::broker(settings.node_id));
    let ignored = stored.iter().filter(|(name, text)| settings.ignores_restriction(name, text));
    let names: Vec<&str> = ignored.map(|(name, _)| &**name).collect();
    (settings.roles.broker && !names.is_empty()).then(|| {
        format!(
            "dynamic configs of this broker restrict access, but Tidemark reads them only from the static \
             settings ({}): give those the same values, or delete the configs while Apache Kafka runs on this \
             node",
            names.join(", ")
        )
    })
}

fn value<'a>(result: &'a DescribeConfigsResult, name: &str) -> Option<&'a str> {
    result.configs.iter().find(|config| config.name == name)?.value.as_deref()
}

#[cfg(test)]
#[path = "unsupported_configs_test.rs"]
mod tests;
