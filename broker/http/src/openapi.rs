//! Builds `/openapi.json` from the descriptions of the routes.

use crate::monitoring;
use crate::response::{self, JSON};
use crate::routes::{Operation, RouteSet, Routes};
use axum::http::StatusCode;
use bytes::Bytes;
use model::CollectByInsert;
use serde_json::{Map, Value, json};

/// The route of the document, which describes `others`, the monitoring pages and itself.
pub(crate) fn routes(others: &[Operation]) -> RouteSet {
    let serving = |text: Bytes| {
        let mut routes = Routes::new("Node", ());
        let handler = move || async move { response::bytes(StatusCode::OK, JSON, text) };
        routes.get("/openapi.json", "This document", handler).produces(&[JSON]);
        routes.finish()
    };
    let all = [others, &monitoring::operations(), &serving(Bytes::new()).operations].concat();
    serving(document(&all).to_string().into())
}

/// The OpenAPI 3.1 document of these operations.
fn document(operations: &[Operation]) -> Value {
    let mut paths = json!({});
    for operation in operations {
        paths[operation.path][operation.method.as_str().to_ascii_lowercase()] = describe(operation);
    }
    json!({
        "openapi": "3.1.0",
        "info": {"title": "Tidemark", "version": env!("CARGO_PKG_VERSION")},
        "paths": paths,
        // The listener decides which one applies.
        "security": [{}, {"basic": []}, {"bearer": []}, {"certificate": []}],
        "components": {
            "securitySchemes": {
                "basic": {"type": "http", "scheme": "basic"},
                "bearer": {"type": "http", "scheme": "bearer"},
                "certificate": {"type": "mutualTLS"},
            },
            "responses": {"Error": {
                "description": "The request failed",
                "content": {JSON: {"schema": {
                    "type": "object",
                    "required": ["error_code", "message"],
                    "properties": {"error_code": {"type": "integer"}, "message": {"type": "string"}},
                }}},
            }},
        },
    })
}

fn describe(operation: &Operation) -> Value {
    let text = json!({"type": "string"});
    let in_path = path_parameters(operation.path)
        .map(|name| json!({"name": name, "in": "path", "required": true, "schema": text}));
    let in_query = (operation.queries.iter())
        .map(|(name, about)| json!({"name": name, "in": "query", "description": about, "schema": text}));
    let mut described = json!({
        "tags": [operation.tag],
        "summary": operation.summary,
        "parameters": in_path.chain(in_query).collect::<Vec<_>>(),
        "responses": {
            operation.success_status.to_string(): {
                "description": "The request succeeded",
                "content": content(operation.response_types),
            },
            "default": {"$ref": "#/components/responses/Error"},
        },
    });
    if let Some(first) = operation.request_types.first() {
        described["requestBody"]["content"] = content(operation.request_types);
        if let Some(example) = operation.request_example {
            described["requestBody"]["content"][first]["example"] =
                serde_json::from_str(example).unwrap_or_else(|_| example.into());
        }
    }
    described
}

/// The names between braces in a route's path.
fn path_parameters(path: &str) -> impl Iterator<Item = &str> {
    path.split('{').skip(1).filter_map(|rest| Some(rest.split_once('}')?.0))
}

fn content(media_types: &[&str]) -> Value {
    Value::Object(
        media_types.iter().map(|name| ((*name).to_owned(), json!({}))).collect_by_insert::<Map<_, _>>(),
    )
}

#[cfg(test)]
#[path = "openapi_test.rs"]
mod tests;
