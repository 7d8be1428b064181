//! The routes of Confluent's Schema Registry API.
//!
//! A route only translates: `requests` turns the call into a request of the `registry` crate, and `reply`
//! turns the response into Confluent's body. Each route also exists below `/contexts/{context}`, which a
//! client can use as its base URL.

mod call;
mod media;
mod reply;
mod requests;

use crate::error::ApiError;
use crate::extract::{Path, Query};
use crate::response;
use crate::routes::{Operation, RouteSet, Routes};
use crate::session::Session;
use ::registry::Request;
use axum::extract::FromRequest;
use axum::http::{HeaderMap, Method, StatusCode};
use axum::response::{IntoResponse, Response};
use call::Call;
use reply::Shape;
use serde_json::{Value, json};

type Pairs = Vec<(String, String)>;
type Translate = fn(&Call) -> Result<Request, ApiError>;

/// One operation of the API.
struct Route {
    method: Method,
    /// The path in the default context, and in a named one.
    paths: [&'static str; 2],
    summary: &'static str,
    /// The names of its query parameters, separated by spaces.
    queries: &'static str,
    translate: Translate,
    shape: Shape,
}

/// Lists routes as `METHOD path ? queries => function, shape, summary;`.
macro_rules! table {
    ($($method:ident $path:literal ? $queries:literal => $translate:ident, $shape:ident, $summary:literal;)*) => {
        [$(Route {
            method: Method::$method,
            paths: [$path, concat!("/contexts/{context}", $path)],
            summary: $summary,
            queries: $queries,
            translate: requests::$translate,
            shape: Shape::$shape,
        }),*]
    };
}

fn table() -> Vec<Route> {
    Vec::from(table! {
        GET "/schemas" ? "subjectPrefix aliases deleted latestOnly ruleType offset limit"
            => schemas, Whole, "List the versions of all subjects, with their schemas";
        GET "/schemas/ids/{id}" ? "subject format referenceFormat fetchMaxId"
            => schema_by_id, WithoutId, "Get the schema with an id";
        GET "/schemas/ids/{id}/schema" ? "subject format"
            => schema_by_id, Text, "Get the text of the schema with an id";
        GET "/schemas/ids/{id}/subjects" ? "subject deleted offset limit"
            => subjects_of_id, Whole, "List the subjects that have a schema";
        GET "/schemas/ids/{id}/versions" ? "subject deleted offset limit"
            => versions_of_id, Whole, "List the versions that have a schema";
        GET "/schemas/guids/{guid}" ? "format" => schema_by_guid, WithoutId, "Get the schema with a GUID";
        GET "/schemas/guids/{guid}/ids" ? "" => ids_of_guid, Whole, "List the ids of a schema in all contexts";

        GET "/subjects" ? "subjectPrefix deleted deletedOnly offset limit" => subjects, Whole, "List the subjects";
        POST "/subjects/{subject}" ? "normalize format deleted"
            => lookup, Whole, "Find the version of a subject that has a schema";
        DELETE "/subjects/{subject}" ? "permanent" => delete_subject, Whole, "Delete a subject";
        GET "/subjects/{subject}/metadata" ? "key value format deleted"
            => schema_by_metadata, Whole, "Get the latest version with some properties";
        GET "/subjects/{subject}/versions" ? "deleted deletedOnly deletedAsNegative offset limit"
            => versions, Whole, "List the versions of a subject";
        POST "/subjects/{subject}/versions" ? "normalize format" => register, WithoutSubject, "Register a schema";
        GET "/subjects/{subject}/versions/{version}" ? "format referenceFormat deleted"
            => schema_by_version, Whole, "Get a version, or `latest`";
        DELETE "/subjects/{subject}/versions/{version}" ? "permanent" => delete_version, Whole, "Delete a version";
        GET "/subjects/{subject}/versions/{version}/schema" ? "format deleted"
            => schema_by_version, Text, "Get the text of a version";
        GET "/subjects/{subject}/versions/{version}/referencedby" ? "deleted offset limit"
            => referenced_by, Whole, "List the ids of the schemas that reference a version";

        POST "/compatibility/subjects/{subject}/versions" ? "normalize verbose"
            => compatibility, Whole, "Check a schema as a registration would";
        POST "/compatibility/subjects/{subject}/versions/{version}" ? "normalize verbose"
            => compatibility, Whole, "Check a schema against one version";

        GET "/config" ? "defaultToGlobal" => get_config, Whole, "Get the global config";
        PUT "/config" ? "" => set_config, Update, "Change the global config";
        DELETE "/config" ? "" => delete_config, Whole, "Reset the global config";
        GET "/config/{subject}" ? "defaultToGlobal" => get_config, Whole, "Get the config of a subject";
        PUT "/config/{subject}" ? "" => set_config, Update, "Change the config of a subject";
        DELETE "/config/{subject}" ? "" => delete_config, Whole, "Remove the config of a subject";

        GET "/mode" ? "defaultToGlobal" => get_mode, Whole, "Get the global mode";
        PUT "/mode" ? "force" => set_mode, Whole, "Change the global mode";
        DELETE "/mode" ? "recursive" => delete_mode, Whole, "Reset the global mode";
        GET "/mode/{subject}" ? "defaultToGlobal" => get_mode, Whole, "Get the mode of a subject";
        PUT "/mode/{subject}" ? "force" => set_mode, Whole, "Change the mode of a subject";
        DELETE "/mode/{subject}" ? "recursive" => delete_mode, Whole, "Remove the mode of a subject";
    })
}

/// The description of each query parameter.
const QUERIES: &[(&str, &str)] = &[
    ("aliases", "Whether to show the aliases of each subject"),
    ("contextPrefix", "The start of the contexts to list"),
    ("defaultToGlobal", "Whether to return what applies if nothing is set here"),
    ("deleted", "Whether soft-deleted versions count"),
    ("deletedAsNegative", "Whether to list soft-deleted versions too, as negative numbers"),
    ("deletedOnly", "Whether to list only what is soft-deleted"),
    ("fetchMaxId", "Whether to add the highest id of the context"),
    ("force", "Whether to start an import although subjects exist"),
    (
        "format",
        "`serialized` returns a Protobuf schema as a descriptor in base64, and `resolved` an Avro schema with its references inlined",
    ),
    ("key", "The name of a property of the metadata. It may be repeated"),
    ("latestOnly", "Whether to list only the latest version of each subject"),
    ("limit", "The maximum number of entries"),
    ("normalize", "Whether to normalize the schema first"),
    ("offset", "The number of entries to skip"),
    ("permanent", "Whether to remove what is already soft-deleted"),
    ("recursive", "Whether the subjects of a context lose their modes too"),
    ("referenceFormat", "`qualified` adds the context to the subject of each reference"),
    ("ruleType", "Lists only schemas with a rule of this type"),
    ("subject", "The subject or context in which to look first"),
    ("subjectPrefix", "The start of the subjects to list. `:*:` matches every context"),
    ("value", "The value for the `key` at the same position"),
    ("verbose", "Whether to return the reasons"),
];

pub(crate) fn routes() -> RouteSet {
    let mut routes = Routes::new("Schema registry", ());
    let mut in_context = Routes::new("Schema registry, within one context", ());
    for route in table() {
        for (routes, path) in [&mut routes, &mut in_context].into_iter().zip(route.paths) {
            let operation =
                add(routes, route.method.clone(), path, route.summary, route.translate, route.shape);
            describe(operation, route.queries);
        }
    }
    let list =
        add(&mut routes, Method::GET, "/contexts", "List the contexts", requests::contexts, Shape::Whole);
    describe(list, "contextPrefix offset limit");
    let (path, summary) = ("/contexts/{context}", "Delete an empty context");
    add(&mut routes, Method::DELETE, path, summary, requests::delete_context, Shape::Whole).status(204);

    type Fact = fn(&Session) -> Value;
    let facts: [(_, _, Fact); 6] = [
        ("/", "Check that the server responds", |_| json!({})),
        ("/v1/metadata/deployment", "Get the attributes of the deployment", |_| json!({"attributes": []})),
        ("/schemas/types", "List the schema types", |_| json!(["JSON", "PROTOBUF", "AVRO"])),
        ("/contexts/{context}/schemas/types", "List the schema types", |_| {
            json!(["JSON", "PROTOBUF", "AVRO"])
        }),
        (
            "/v1/metadata/version",
            "Get the server's version",
            |_| json!({"version": env!("CARGO_PKG_VERSION")}),
        ),
        ("/v1/metadata/id", "Get the cluster's id", |session| {
            let id = session.node().cluster_id();
            json!({"scope": {"path": [], "clusters": {"kafka-cluster": id, "schema-registry-cluster": "schema-registry"}}})
        }),
    ];
    for (path, summary, fact) in facts {
        let handler = move |session: Session, headers: HeaderMap| async move {
            media::negotiate(&headers).map(|media| response::json(StatusCode::OK, media, &fact(&session)))
        };
        let routes = if path.starts_with("/contexts") { &mut in_context } else { &mut routes };
        routes.get(path, summary, handler).produces(media::RESPONSE_TYPES);
        if path == "/" {
            routes.add(Method::POST, path, summary, handler).produces(media::RESPONSE_TYPES);
        }
    }
    routes.finish().merge(in_context.finish())
}

/// Adds a route. All of them have the same type of handler, so that the compiler generates it once.
fn add<'a>(
    routes: &'a mut Routes<()>,
    method: Method,
    path: &'static str,
    summary: &'static str,
    translate: Translate,
    shape: Shape,
) -> &'a mut Operation {
    let handler = move |session: Session,
                        Path(path): Path<Pairs>,
                        Query(query): Query<Pairs>,
                        request: axum::extract::Request| async move {
        match media::negotiate(request.headers()) {
            Ok(media) => {
                let call = Call { path, query, body: None };
                let result = respond(&session, call, request, translate, shape, media).await;
                result.unwrap_or_else(|error| error.with_content_type(media).into_response())
            }
            Err(error) => error.into_response(),
        }
    };
    routes.add(method, path, summary, handler)
}

async fn respond(
    session: &Session,
    mut call: Call,
    request: axum::extract::Request,
    translate: Translate,
    shape: Shape,
    media: &'static str,
) -> Result<Response, ApiError> {
    if has_body(request.method()) {
        media::check_content_type(request.headers())?;
        call.body = Some(crate::body::RequestBody::from_request(request, &()).await?);
    }
    let response = session.registry(translate(&call)?).await.map_err(reply::error)?;
    Ok(reply::render(response, shape, call.flag("verbose"), media))
}

fn has_body(method: &Method) -> bool {
    method == Method::POST || method == Method::PUT
}

fn describe(operation: &mut Operation, queries: &str) {
    for name in queries.split_whitespace() {
        let (name, description) =
            QUERIES.iter().find(|query| query.0 == name).expect("QUERIES has every name");
        operation.query(name, description);
    }
    operation.produces(media::RESPONSE_TYPES);
    if has_body(&operation.method) {
        let example = match operation.path {
            path if path.contains("/config") => r#"{"compatibility": "FULL_TRANSITIVE"}"#,
            path if path.contains("/mode") => r#"{"mode": "READONLY"}"#,
            _ => r#"{"schemaType": "AVRO", "schema": "{\"type\": \"string\"}", "references": []}"#,
        };
        operation.consumes(media::REQUEST_TYPES).example(example);
    }
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;
