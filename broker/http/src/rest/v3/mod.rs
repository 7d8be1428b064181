//! Confluent's REST API v3.

mod acls;
mod batch;
mod clusters;
mod config_lists;
mod configs;
mod groups;
mod lags;
mod list;
mod produce;
mod reassignments;
mod record;
mod resource;
mod splitter;
mod topics;

use super::ReadLimit;
use super::producers::Producers;
use crate::response::JSON;
use crate::routes::{Operation, RouteSet, Routes};
use axum::extract::FromRef;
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

macro_rules! group {
    ($suffix:literal) => {
        concat!(cluster!("/consumer-groups/{group}"), $suffix)
    };
}

/// The state that the routes share.
#[derive(Clone)]
struct Shared {
    producers: Producers,
    streamed_lists: ReadLimit,
}

impl Shared {
    fn new(producers: &Producers) -> Shared {
        Shared { producers: producers.clone(), streamed_lists: list::stream_limit() }
    }
}

impl FromRef<Shared> for Producers {
    fn from_ref(shared: &Shared) -> Producers {
        shared.producers.clone()
    }
}

pub(super) fn routes(producers: &Producers) -> RouteSet {
    let mut routes = Routes::new("REST v3", Shared::new(producers));
    routes.get("/v3/clusters", "List the one cluster", clusters::list).produces(&[JSON]);
    routes.get(cluster!(""), "Get the cluster", clusters::get).produces(&[JSON]);
    routes.get(cluster!("/brokers"), "List the brokers", clusters::brokers).produces(&[JSON]);
    routes.get(cluster!("/brokers/{broker}"), "Get a broker", clusters::broker).produces(&[JSON]);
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
    routes
        .post(topic!("/records:batch"), "Produce a batch of records, each with an ID", batch::produce)
        .consumes(&[JSON])
        .example(r#"{"entries": [{"id": "1", "value": {"type": "JSON", "data": {"price": 1}}}]}"#)
        .produces(&[JSON])
        .status(207);
    add_topics(&mut routes);
    add_reassignments(&mut routes);
    add_topic_configs(&mut routes);
    add_broker_configs(&mut routes);
    add_groups(&mut routes);
    add_acls(&mut routes);
    routes.finish()
}

fn add_topics(routes: &mut Routes<Shared>) {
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
        .get(
            topic!("/partitions/{partition}/offset"),
            "Get a partition's earliest and latest offsets",
            topics::offsets,
        )
        .query("offset_type", "Only earliest_and_latest")
        .produces(&[JSON]);
    routes
        .get(topic!("/partitions/{partition}/replicas"), "List a partition's replicas", topics::replicas)
        .produces(&[JSON]);
    routes
        .get(topic!("/partitions/{partition}/replicas/{broker}"), "Get a replica", topics::replica)
        .produces(&[JSON]);
}

fn add_reassignments(routes: &mut Routes<Shared>) {
    routes
        .get(cluster!("/topics/-/partitions/-/reassignment"), "List the reassignments", reassignments::list)
        .produces(&[JSON]);
    routes
        .get(topic!("/partitions/-/reassignment"), "List a topic's reassignments", reassignments::of_topic)
        .produces(&[JSON]);
    routes
        .get(topic!("/partitions/{partition}/reassignment"), "Get a reassignment", reassignments::get)
        .produces(&[JSON]);
}

fn add_topic_configs(routes: &mut Routes<Shared>) {
    routes
        .get(cluster!("/topics/-/configs"), "List the configs of all topics", config_lists::of_topics)
        .produces(&[JSON]);
    routes
        .post(
            cluster!("/topics/-/configs:alter"),
            "Set or delete configs of several topics",
            config_lists::alter_topics,
        )
        .consumes(&[JSON])
        .example(
            r#"{"data": [{"topic_name": "orders", "configs": [{"name": "retention.ms", "value": "1000"}]}]}"#,
        )
        .status(204);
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

fn add_broker_configs(routes: &mut Routes<Shared>) {
    const CHANGES: &str = r#"{"data": [{"name": "log.retention.ms", "operation": "DELETE"}]}"#;
    const VALUE: &str = r#"{"value": "86400000"}"#;
    routes
        .get(cluster!("/brokers/-/configs"), "List the configs of all brokers", config_lists::of_brokers)
        .produces(&[JSON]);
    routes
        .get(cluster!("/brokers/{broker}/configs"), "List a broker's configs", configs::list)
        .produces(&[JSON]);
    routes
        .post(
            cluster!("/brokers/{broker}/configs:alter"),
            "Set or delete configs of a broker",
            configs::alter,
        )
        .consumes(&[JSON])
        .example(CHANGES)
        .status(204);
    let config = cluster!("/brokers/{broker}/configs/{name}");
    routes.get(config, "Get a broker's config", configs::get).produces(&[JSON]);
    routes.put(config, "Set a broker's config", configs::set).consumes(&[JSON]).example(VALUE).status(204);
    routes.delete(config, "Reset a broker's config to its default", configs::reset).status(204);

    routes
        .get(cluster!("/broker-configs"), "List the cluster-wide broker configs", configs::list)
        .produces(&[JSON]);
    routes
        .post(cluster!("/broker-configs:alter"), "Set or delete cluster-wide broker configs", configs::alter)
        .consumes(&[JSON])
        .example(CHANGES)
        .status(204);
    let config = cluster!("/broker-configs/{name}");
    routes.get(config, "Get a cluster-wide broker config", configs::get).produces(&[JSON]);
    routes
        .put(config, "Set a cluster-wide broker config", configs::set)
        .consumes(&[JSON])
        .example(VALUE)
        .status(204);
    routes.delete(config, "Delete a cluster-wide broker config", configs::reset).status(204);
}

fn add_groups(routes: &mut Routes<Shared>) {
    routes.get(cluster!("/consumer-groups"), "List the consumer groups", groups::list).produces(&[JSON]);
    routes.get(group!(""), "Get a consumer group", groups::get).produces(&[JSON]);
    routes.get(group!("/consumers"), "List a group's consumers", groups::consumers).produces(&[JSON]);
    routes.get(group!("/consumers/{consumer}"), "Get a consumer", groups::consumer).produces(&[JSON]);
    routes
        .get(group!("/consumers/{consumer}/assignments"), "List a consumer's partitions", groups::assignments)
        .produces(&[JSON]);
    routes
        .get(
            group!("/consumers/{consumer}/assignments/{topic}/partitions/{partition}"),
            "Get one of a consumer's partitions",
            groups::assignment,
        )
        .produces(&[JSON]);
    routes
        .get(group!("/lag-summary"), "Get a group's total and largest lag", lags::summary)
        .produces(&[JSON]);
    routes.get(group!("/lags"), "List a group's lag in each partition", lags::list).produces(&[JSON]);
    routes
        .get(group!("/lags/{topic}/partitions/{partition}"), "Get a group's lag in a partition", lags::get)
        .produces(&[JSON]);
}

fn add_acls(routes: &mut Routes<Shared>) {
    macro_rules! example {
        () => {
            r#"{"resource_type": "TOPIC", "resource_name": "orders", "pattern_type": "LITERAL",
                "principal": "User:alice", "host": "*", "operation": "READ", "permission": "ALLOW"}"#
        };
    }
    fn with_filter(operation: &mut Operation) {
        operation
            .query("resource_type", "ANY, or a type such as TOPIC. DELETE requires it.")
            .query("resource_name", "The name of the resource")
            .query("pattern_type", "ANY, MATCH, LITERAL or PREFIXED. DELETE requires it.")
            .query("principal", "The principal, such as User:alice")
            .query("host", "The client's address, or *")
            .query("operation", "ANY, or an operation such as READ. DELETE requires it.")
            .query("permission", "ANY, ALLOW or DENY. DELETE requires it.")
            .produces(&[JSON]);
    }
    with_filter(routes.get(cluster!("/acls"), "List the ACLs that match a filter", acls::list));
    with_filter(routes.delete(cluster!("/acls"), "Delete the ACLs that match a filter", acls::delete));
    routes
        .post(cluster!("/acls"), "Create an ACL", acls::create)
        .consumes(&[JSON])
        .example(example!())
        .status(201);
    routes
        .post(cluster!("/acls:batch"), "Create several ACLs", acls::create_batch)
        .consumes(&[JSON])
        .example(concat!(r#"{"data": ["#, example!(), "]}"))
        .status(204);
}
