//! The v3 routes for the configs of all topics, and of all brokers.

use super::configs::{self, ConfigEntry, Owner};
use super::list::{self, Page, Pages};
use super::resource::{Cluster, Reply};
use crate::body::RequestBody;
use crate::error::ApiError;
use crate::node::BoxFuture;
use crate::response::{self, JSON};
use crate::rest::admin::{self, Admin, TOPIC_RESOURCE};
use crate::rest::error;
use crate::rest::json::{self, Scalar};
use axum::http::StatusCode;
use axum::response::IntoResponse;
use protocol::ErrorCode;
use protocol::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResult,
};
use protocol::messages::incremental_alter_configs::IncrementalAlterConfigsRequest;
use serde::Deserialize;
use serde_json::json;
use std::collections::BTreeSet;

/// The name for all topics. It is also a valid topic name, and these routes keep serving such a topic.
const WILDCARD: &str = "-";

/// The number of topics whose configs one request describes.
const TOPICS_PER_PAGE: usize = 50;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct AlterRequest {
    data: Vec<TopicChanges>,
    validate_only: Option<Scalar<bool>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct TopicChanges {
    topic_name: String,
    configs: Vec<ConfigEntry>,
}

pub(super) async fn of_topics(cluster: Cluster) -> Reply {
    let mut admin = cluster.admin().await?;
    let topics = admin.topics(false).await?.into_iter().filter(|topic| !topic.is_internal);
    let mut names: Vec<String> = topics.filter_map(|topic| topic.name).collect();
    if names.iter().any(|name| name == WILDCARD) {
        names = vec![WILDCARD.to_owned()];
    }
    let url = cluster.url(&["topics", "-", "configs"]);
    list::paged(cluster, "KafkaTopicConfig", url, TopicPages { admin, remaining: names.into_iter() }).await
}

pub(super) async fn of_brokers(cluster: Cluster) -> Reply {
    let brokers = cluster.admin().await?.cluster().await?.brokers;
    let ids: Vec<i32> = brokers.iter().map(|broker| broker.node_id).collect();
    let url = cluster.url(&["brokers", "-", "configs"]);
    list::paged(cluster, "KafkaBrokerConfig", url, BrokerPages(ids.into_iter())).await
}

/// A missing topic or config fails the request before any change. Each topic then has its own result.
pub(super) async fn alter_topics(cluster: Cluster, body: RequestBody) -> Reply {
    let AlterRequest { data, validate_only } = match json::body(&body) {
        Ok(request) => request,
        Err(error) => {
            let request = json::body(&body).map_err(|_| error)?;
            return configs::apply(&cluster, &Owner::Topic(WILDCARD.to_owned()), request).await;
        }
    };
    let mut names = BTreeSet::new();
    for TopicChanges { topic_name, .. } in &data {
        admin::check_topic_name(topic_name)?;
        if !names.insert(topic_name) {
            return Err(error::bad_request(format!("the topic {topic_name} is given twice")));
        }
    }
    let mut admin = cluster.admin().await?;
    for page in data.chunks(TOPICS_PER_PAGE) {
        let names = page.iter().map(|topic| topic.topic_name.clone()).collect();
        let described = describe_topics(&mut admin, names).await?;
        for TopicChanges { topic_name, configs } in page {
            let result = described.iter().find(|result| result.resource_name == *topic_name);
            let result = result.ok_or_else(|| error::kafka(ErrorCode::UnknownServerError, None))?;
            error::check(result.error_code, result.error_message.clone())
                .map_err(|cause| error::about(&format!("Topic {topic_name}"), cause))?;
            let is_known = |name: &str| result.configs.iter().any(|config| config.name == name);
            if let Some(unknown) = configs.iter().find(|entry| !is_known(&entry.name)) {
                return Err(error::missing(format!("Config {}", error::excerpt(&unknown.name))));
            }
        }
    }
    let resources = data.into_iter().map(|topic| Owner::Topic(topic.topic_name).changes(topic.configs));
    let request = IncrementalAlterConfigsRequest {
        resources: resources.collect(),
        validate_only: validate_only.is_some_and(|flag| flag.0),
    };
    let mut failures = Vec::new();
    for result in admin.call(&request).await?.responses {
        if let Err(ApiError { error_code, message, .. }) =
            error::check(result.error_code, result.error_message)
        {
            failures.push(
                json!({"topic_name": result.resource_name, "error_code": error_code, "message": message}),
            );
        }
    }
    Ok(match failures.is_empty() {
        true => StatusCode::NO_CONTENT.into_response(),
        false => response::json(StatusCode::MULTI_STATUS, JSON, &json!({"failures": failures})),
    })
}

async fn describe_topics(
    admin: &mut Admin,
    names: Vec<String>,
) -> Result<Vec<DescribeConfigsResult>, ApiError> {
    let resource = |resource_name| DescribeConfigsResource {
        resource_type: TOPIC_RESOURCE,
        resource_name,
        configuration_keys: None,
    };
    let resources = names.into_iter().map(resource).collect();
    let request = DescribeConfigsRequest { resources, include_synonyms: true, include_documentation: false };
    Ok(admin.call(&request).await?.results)
}

struct TopicPages {
    admin: Admin,
    remaining: std::vec::IntoIter<String>,
}

impl Pages for TopicPages {
    fn next<'a>(&'a mut self, _: &'a Cluster) -> BoxFuture<'a, Result<Option<Page>, ApiError>> {
        Box::pin(async move {
            let names: Vec<String> = self.remaining.by_ref().take(TOPICS_PER_PAGE).collect();
            if names.is_empty() {
                return Ok(None);
            }
            let mut all = Vec::new();
            for topic in describe_topics(&mut self.admin, names).await? {
                // The topic has just been deleted, or the principal may not describe its configs.
                let code = ErrorCode::from_code(topic.error_code);
                if code != ErrorCode::UnknownTopicOrPartition && !error::is_denial(code) {
                    error::check(topic.error_code, topic.error_message)?;
                    all.extend(topic.configs.into_iter().map(|config| (topic.resource_name.clone(), config)));
                }
            }
            all.sort_by(|a, b| (&a.0, &a.1.name).cmp(&(&b.0, &b.1.name)));
            Ok(Some(Page::new(all, |cluster, (topic, config)| {
                Owner::Topic(topic).describe(cluster, &config)
            })))
        })
    }
}

/// The IDs of the remaining brokers.
struct BrokerPages(std::vec::IntoIter<i32>);

impl Pages for BrokerPages {
    fn next<'a>(&'a mut self, cluster: &'a Cluster) -> BoxFuture<'a, Result<Option<Page>, ApiError>> {
        Box::pin(async move {
            let Some(id) = self.0.next() else { return Ok(None) };
            let page = Owner::Broker(id).page(cluster).await;
            page.map(Some).map_err(|cause| error::about(&format!("Broker {id}"), cause))
        })
    }
}
