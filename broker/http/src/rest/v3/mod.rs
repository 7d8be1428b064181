//! Confluent's REST API v3.

mod clusters;
mod configs;
mod produce;
mod record;
mod resource;
mod splitter;
mod topics;

use super::producers::Producers;
use crate::response::JSON;
use crate::routes::{RouteSet, Routes};
use axum::http::Method;

macro_rules! cluster {
    ($suffix:literal) => {
        concat!("/v3/clusters/{cluster_id}", $suffix)
    };
}

macro_rules! topic {
    ($suffix:literal) => {
        concat!(cluster!("/topics/{topic}"), $suffix)
    };
}

pub(super) fn routes(producers: &Producers) -> RouteSet {
    let mut routes = Routes::new("REST v3", producers.clone());
    routes.get("/v3/clusters", "List the one cluster", clusters::list).produces(&[JSON]);
    routes.get(cluster!(""), "Get the cluster", clusters::get).produces(&[JSON]);
    routes.get(cluster!("/brokers"), "List the brokers", clusters::brokers).produces(&[JSON]);
    routes.get(cluster!("/brokers/{broker}"), "Get a broker", clusters::broker).produces(&[JSON]);
    routes
        .get(cluster!("/brokers/{broker}/configs"), "List a broker's configs", configs::of_broker)
        .produces(&[JSON]);
    routes
        .get(
            cluster!("/brokers/{broker}/partition-replicas"),
            "List a broker's replicas",
            topics::broker_replicas,
        )
        .produces(&[JSON]);
    routes
        .post(topic!("/records"), "Produce one record or a stream of records", produce::produce)
        .consumes(&[JSON])
        .example(
            r#"{"key": {"type": "STRING", "data": "a"}, "value": {"type": "JSON", "data": {"price": 1}}}"#,
        )
        .produces(&[JSON]);
    add_topics(&mut routes);
    add_configs(&mut routes);
    routes.finish()
}

fn add_topics(routes: &mut Routes<Producers>) {
    const OPERATIONS: &str = "Whether to list the operations that the ACLs allow";
    routes
        .get(cluster!("/topics"), "List the topics", topics::list)
        .query("includeAuthorizedOperations", OPERATIONS)
        .produces(&[JSON]);
    routes
        .post(cluster!("/topics"), "Create a topic", topics::create)
        .consumes(&[JSON])
        .example(r#"{"topic_name": "orders", "partitions_count": 3}"#)
        .produces(&[JSON])
        .status(201);
    routes
        .get(topic!(""), "Get a topic", topics::get)
        .query("include_authorized_operations", OPERATIONS)
        .produces(&[JSON]);
    routes
        .add(Method::PATCH, topic!(""), "Add partitions to a topic", topics::add_partitions)
        .consumes(&[JSON])
        .example(r#"{"partitions_count": 6}"#)
        .produces(&[JSON]);
    routes.delete(topic!(""), "Delete a topic", topics::delete).status(204);
    routes.get(topic!("/partitions"), "List a topic's partitions", topics::partitions).produces(&[JSON]);
    routes.get(topic!("/partitions/{partition}"), "Get a partition", topics::partition).produces(&[JSON]);
    routes
        .get(topic!("/partitions/{partition}/replicas"), "List a partition's replicas", topics::replicas)
        .produces(&[JSON]);
    routes
        .get(topic!("/partitions/{partition}/replicas/{broker}"), "Get a replica", topics::replica)
        .produces(&[JSON]);
}

fn add_configs(routes: &mut Routes<Producers>) {
    routes.get(topic!("/configs"), "List a topic's configs", configs::list).produces(&[JSON]);
    routes
        .post(topic!("/configs:alter"), "Set or delete several configs of a topic", configs::alter)
        .consumes(&[JSON])
        .example(r#"{"data": [{"name": "retention.ms", "operation": "DELETE"}]}"#)
        .status(204);
    routes.get(topic!("/configs/{name}"), "Get a topic's config", configs::get).produces(&[JSON]);
    routes
        .put(topic!("/configs/{name}"), "Set a topic's config", configs::set)
        .consumes(&[JSON])
        .example(r#"{"value": "86400000"}"#)
        .status(204);
    routes
        .delete(topic!("/configs/{name}"), "Reset a topic's config to its default", configs::reset)
        .status(204);
}
