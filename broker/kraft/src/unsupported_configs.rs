//! The configs that prevent a start: tiered storage, and dynamic restrictions of access.
//!
//! An administrator may have deleted a topic while this node was down, and then the local metadata log still
//! has it. So the node requests its current configs from the other controllers before it rejects the start.

use crate::node_client::NodeClient;
use crate::tiered_topics;
use controller::{ClusterImage, ConfigResource, ResourceKind};
use model::Instant;
use model::config::BrokerSettings;
use protocol::ErrorCode;
use protocol::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResponse, DescribeConfigsResult,
};
use std::collections::BTreeSet;

/// The resources that have a config with which this software cannot run.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct UnsupportedConfigs {
    pub(super) tiered_topics: Vec<String>,
}

impl UnsupportedConfigs {
    pub(super) fn is_empty(&self) -> bool {
        self.tiered_topics.is_empty()
    }

    /// Why the node must not start, with the remedy.
    pub(super) fn error(&self) -> Option<String> {
        tiered_topics::start_error(&self.tiered_topics)
    }

    /// Removes the resources that no longer have their config according to one controller.
    pub(super) async fn refresh(&mut self, controller: &mut NodeClient, deadline: Instant) {
        let request = self.request();
        if let Ok((_, response)) = controller.call(1..=4, deadline, |_| Some(request)).await {
            self.apply(&response);
        }
    }

    fn request(&self) -> DescribeConfigsRequest {
        let resources = self.tiered_topics.iter().map(|topic| DescribeConfigsResource {
            resource_type: ResourceKind::Topic.code(),
            resource_name: topic.clone(),
            configuration_keys: Some(vec![tiered_topics::CONFIG.to_owned()]),
        });
        DescribeConfigsRequest { resources: resources.collect(), ..Default::default() }
    }

    fn apply(&mut self, response: &DescribeConfigsResponse) {
        let cleared =
            response.results.iter().filter(|result| match ErrorCode::from_code(result.error_code) {
                ErrorCode::None => {
                    !value(result, tiered_topics::CONFIG).is_some_and(tiered_topics::is_enabled)
                }
                // A node needs no ACL for topics. A broker checks the current metadata again before it opens
                // a replica (`cluster::local_replicas`).
                ErrorCode::UnknownTopicOrPartition | ErrorCode::TopicAuthorizationFailed => true,
                _ => false,
            });
        let topics: BTreeSet<_> = cleared.map(|result| result.resource_name.as_str()).collect();
        self.tiered_topics.retain(|topic| !topics.contains(topic.as_str()));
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
