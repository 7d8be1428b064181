//! Confluent's REST API v2.

mod consumer;
mod metadata;
mod produce;

use super::media::{V2, V2_AVRO, V2_BINARY, V2_JSON, V2_JSON_SCHEMA, V2_PROTOBUF};
use super::producers::Producers;
use crate::error::ApiError;
use crate::response;
use crate::routes::{RouteSet, Routes};
use axum::http::StatusCode;
use axum::response::Response;

const TAG: &str = "REST v2";
const EMBEDDED_TYPES: &[&str] = &[V2_JSON, V2_BINARY, V2_AVRO, V2_PROTOBUF, V2_JSON_SCHEMA];

pub(super) fn routes(producers: &Producers) -> RouteSet {
    const PARTITION: &str = "/topics/{topic}/partitions/{partition}";
    const EXAMPLE: &str = r#"{"records": [{"key": "a", "value": {"price": 1}}]}"#;
    let mut routes = Routes::new(TAG, producers.clone());
    routes.get("/brokers", "List the brokers", metadata::brokers).produces(&[V2]);
    routes.get("/topics", "List the topics", metadata::topics).produces(&[V2]);
    routes.get("/topics/{topic}", "Get a topic's configs and partitions", metadata::topic).produces(&[V2]);
    routes
        .get("/topics/{topic}/partitions", "List a topic's partitions", metadata::partitions)
        .produces(&[V2]);
    routes.get(PARTITION, "Get a partition", metadata::partition).produces(&[V2]);
    routes
        .get(
            "/topics/{topic}/partitions/{partition}/offsets",
            "Get the beginning and end offsets",
            metadata::offsets,
        )
        .produces(&[V2]);
    routes
        .post("/topics/{topic}", "Produce records to a topic", produce::to_topic)
        .consumes(EMBEDDED_TYPES)
        .example(EXAMPLE)
        .produces(&[V2]);
    routes
        .post(PARTITION, "Produce records to a partition", produce::to_partition)
        .consumes(EMBEDDED_TYPES)
        .example(EXAMPLE)
        .produces(&[V2]);
    routes.finish().merge(consumer::routes())
}

fn ok(body: &serde_json::Value) -> Result<Response, ApiError> {
    Ok(response::json(StatusCode::OK, V2, body))
}
