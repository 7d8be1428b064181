//! Calls the routes as a client does, with a real registry behind them.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

use crate::fixture::{Fixture, MockNode};
use crate::{BoxFuture, Identity, RegistryService, SubjectSchema};
use ::registry::{Error, Registry, Request, Response, Step};
use serde_json::{Value, json};
use std::sync::Arc;
use tokio::sync::{mpsc, oneshot};

/// Sends requests to a task that owns a registry.
struct InMemory(mpsc::Sender<(Request, oneshot::Sender<Result<Response, Error>>)>);

impl RegistryService for InMemory {
    fn request<'a>(&'a self, _: &'a Identity, request: Request) -> BoxFuture<'a, Result<Response, Error>> {
        let (sender, response) = oneshot::channel();
        assert!(self.0.try_send((request, sender)).is_ok());
        Box::pin(async { response.await.unwrap() })
    }

    fn schema_by_key<'a>(
        &'a self,
        _: &'a Identity,
        _: schema::wire::SchemaKey,
        _: Option<&'a str>,
    ) -> BoxFuture<'a, Result<schema::Schema, Error>> {
        unreachable!("the registry's routes use no cache")
    }

    fn latest_schema<'a>(
        &'a self,
        _: &'a Identity,
        _: &'a str,
    ) -> BoxFuture<'a, Result<Option<SubjectSchema>, Error>> {
        unreachable!("the registry's routes use no cache")
    }
}

struct Api(Fixture);

impl Api {
    fn new() -> Api {
        let (sender, mut requests) = mpsc::channel(1);
        let service = InMemory(sender);
        tokio::spawn(async move {
            let mut registry = Registry::default();
            while let Some((request, sender)) = requests.recv().await {
                let mut step = registry.handle(request, &|_, _| true, 7);
                let outcome = loop {
                    match step {
                        Step::Done(outcome) => break outcome,
                        Step::Check(check) => step = registry.finish(check.run(), 7),
                    }
                };
                sender.send(outcome.response).unwrap();
            }
        });
        Api(Fixture::new(MockNode::default().with_registry(Arc::new(service))))
    }

    /// Sends `METHOD target`, and returns the body of a success.
    async fn ok(&self, line: &str, body: Value) -> Value {
        let (method, target) = line.split_once(' ').unwrap();
        let reply = self.0.request(method, target, &[], &body.to_string()).await;
        assert_eq!(reply.status, 200, "{line}: {reply:?}");
        reply.json()
    }

    async fn get(&self, target: &str) -> Value {
        self.ok(&format!("GET {target}"), Value::Null).await
    }

    /// Sends `METHOD target`, and returns the status and the code of an error.
    async fn fails(&self, line: &str, body: &str) -> (u16, Value) {
        let (method, target) = line.split_once(' ').unwrap();
        let reply = self.0.request(method, target, &[], body).await;
        (reply.status, reply.json()["error_code"].clone())
    }
}

#[tokio::test]
async fn schema_has_confluents_fields_on_each_route() {
    let api = Api::new();
    // The GUID is the MD5 hash of `"string"`.
    let (guid, text) = ("095d71cf-1255-6b9d-5e33-0ad575b3df5d", r#""string""#);
    let body = json!({"schema": r#"{"type": "string"}"#, "references": null, "unknown": 1});
    let mut expected = json!({"id": 1, "version": 1, "guid": guid, "schemaType": "AVRO", "schema": text});
    assert_eq!(api.ok("POST /subjects/a%2Fb/versions", body.clone()).await, expected);
    expected["subject"] = json!("a/b");
    assert_eq!(api.ok("POST /subjects/a%2Fb", body).await, expected);
    (expected["ts"], expected["deleted"]) = (json!(7), json!(false));
    assert_eq!(api.get("/subjects/a%2Fb/versions/latest").await, expected);
    assert_eq!(api.get("/schemas?latestOnly=true").await, json!([expected]));

    let by_id = json!({"guid": guid, "schemaType": "AVRO", "schema": text, "ts": 7, "deleted": false});
    assert_eq!(api.get("/schemas/ids/1").await, by_id);
    assert_eq!(api.get(&format!("/schemas/guids/{guid}")).await, by_id);
    assert_eq!(api.get("/schemas/ids/1?fetchMaxId=True").await["maxId"], 1);
    assert_eq!(api.get("/schemas/ids/1/schema").await, "string");
    assert_eq!(api.get("/subjects/a%2Fb/versions/1/schema").await, "string");
    assert_eq!(api.get("/schemas/ids/1/subjects").await, json!(["a/b"]));
    assert_eq!(api.get("/schemas/ids/1/versions").await, json!([{"subject": "a/b", "version": 1}]));
    assert_eq!(api.get(&format!("/schemas/guids/{guid}/ids")).await, json!([{"context": ".", "id": 1}]));
    assert_eq!(api.get("/subjects/a%2Fb/versions/1/referencedby").await, json!([]));
    assert_eq!(api.ok("DELETE /subjects/a%2Fb/versions/latest", Value::Null).await, 1);
    assert_eq!(api.get("/subjects?deletedOnly=true").await, json!(["a/b"]));
    assert_eq!(api.ok("DELETE /subjects/a%2Fb?permanent=true", Value::Null).await, json!([1]));
}

#[tokio::test]
async fn config_and_mode_have_confluents_bodies() {
    let api = Api::new();
    assert_eq!(api.get("/config").await, json!({"compatibilityLevel": "BACKWARD"}));
    assert_eq!(
        api.ok("PUT /config", json!({"compatibility": "full"})).await,
        json!({"compatibility": "FULL"})
    );
    assert_eq!(api.get("/config/s?defaultToGlobal=true").await, json!({"compatibilityLevel": "FULL"}));
    assert_eq!(api.ok("DELETE /config", Value::Null).await, json!({"compatibilityLevel": "FULL"}));
    assert_eq!(api.ok("PUT /mode/s", json!({"mode": "READONLY"})).await, json!({"mode": "READONLY"}));
    assert_eq!(api.get("/mode").await, json!({"mode": "READWRITE"}));
    assert_eq!(api.ok("DELETE /mode/s", Value::Null).await, json!({"mode": "READONLY"}));
}

#[tokio::test]
async fn compatibility_has_messages_only_if_verbose() {
    let api = Api::new();
    api.ok("POST /subjects/s/versions", json!({"schema": r#""string""#})).await;
    let int = json!({"schema": r#""int""#});
    assert_eq!(
        api.ok("POST /compatibility/subjects/s/versions/1", int.clone()).await,
        json!({"is_compatible": false})
    );
    let verbose = api.ok("POST /compatibility/subjects/s/versions?verbose=true", int).await;
    assert!(verbose["messages"][0].as_str().unwrap().contains("TYPE_MISMATCH"), "{verbose}");
}

#[tokio::test]
async fn context_in_the_path_applies_to_subjects_ids_and_configs() {
    let api = Api::new();
    api.ok("POST /subjects/s/versions", json!({"schema": r#""int""#})).await;
    assert_eq!(
        api.ok("POST /contexts/.test/subjects/s/versions", json!({"schema": r#""long""#})).await["id"],
        1
    );
    assert_eq!(api.get("/contexts/test/schemas/ids/1/schema").await, "long");
    assert_eq!(api.get("/contexts/./schemas/ids/1/schema").await, "int");
    assert_eq!(api.get("/contexts/:.test:/subjects").await, json!([":.test:s"]));
    assert_eq!(api.get("/subjects").await, json!([":.test:s", "s"]));
    assert_eq!(api.get("/subjects?offset=1&limit=-1").await, json!(["s"]));
    assert_eq!(api.get("/contexts").await, json!([".", ".test"]));
    api.ok("PUT /contexts/.test/config", json!({"compatibility": "NONE"})).await;
    assert_eq!(api.get("/config/:.test:").await, json!({"compatibilityLevel": "NONE"}));
    assert_eq!(api.0.request("DELETE", "/contexts/:.empty:", &[], "").await.status, 204);
    assert_eq!(api.fails("DELETE /contexts/:.test:", "").await, (422, json!(42211)));
}

#[tokio::test]
async fn errors_have_confluents_statuses_and_codes() {
    let api = Api::new();
    api.ok("POST /subjects/s/versions", json!({"schema": r#""string""#})).await;
    for (line, body, status, code) in [
        ("GET /subjects/t/versions", "", 404, 40401),
        ("GET /subjects/s/versions/2", "", 404, 40402),
        ("GET /schemas/ids/2", "", 404, 40403),
        ("GET /schemas/guids/x", "", 404, 40403),
        ("GET /schemas/ids/x", "", 404, 404),
        ("DELETE /subjects/s?permanent=true", "", 404, 40405),
        ("DELETE /subjects/s/versions/1?permanent=true", "", 404, 40407),
        ("GET /config/s", "", 404, 40408),
        ("GET /mode/s", "", 404, 40409),
        ("GET /subjects/s/versions/0", "", 422, 42202),
        ("GET /subjects?offset=-1", "", 400, 400),
        ("POST /subjects/s/versions", r#"{"schema": "\"int\""}"#, 409, 409),
        ("POST /subjects/s/versions", r#"{"schema": "{"}"#, 422, 42201),
        ("POST /subjects/s/versions", r#"{"schema": "1", "schemaType": "XML"}"#, 422, 42201),
        ("POST /subjects/s/versions", r#"{"propagateSchemaTags": true}"#, 422, 42205),
        ("POST /subjects/t/versions", "{}", 422, 42201),
        ("POST /subjects/a%0Ab/versions", r#"{"schema": "\"int\""}"#, 422, 42208),
        ("POST /subjects/s/versions", r#"{"schema": {"type": "int"}}"#, 400, 400),
        ("POST /subjects/s/versions", "[]", 400, 400),
        ("POST /subjects/s/versions", "", 422, 422),
        ("PUT /config", r#"{"compatibility": "SOME"}"#, 422, 42203),
        ("PUT /config", r#"{"normalize": []}"#, 400, 400),
        ("PUT /mode", r#"{"mode": "SOME"}"#, 422, 42204),
        ("PUT /mode", r#"{"mode": "IMPORT"}"#, 422, 42205),
    ] {
        assert_eq!(api.fails(line, body).await, (status, json!(code)), "{line} {body}");
    }
}

#[tokio::test]
async fn media_types_are_negotiated() {
    let api = Api::new();
    for (accept, status, media) in [
        ("*/any", 404, super::media::RESPONSE_TYPES[0]),
        ("application/json, */*", 404, "application/json"),
        (
            "application/json;q=0.5, application/vnd.schemaregistry+json",
            404,
            "application/vnd.schemaregistry+json",
        ),
        ("text/html", 406, super::media::RESPONSE_TYPES[0]),
    ] {
        let reply = api.0.request("GET", "/schemas/ids/1", &[("accept", accept)], "").await;
        assert_eq!(
            (reply.status, reply.headers["content-type"].to_str().unwrap()),
            (status, media),
            "{accept}"
        );
    }
    for (media, status) in [("application/JSON; charset=utf-8", 200), ("text/plain", 415)] {
        assert_eq!(api.0.request("PUT", "/config", &[("content-type", media)], "{}").await.status, status);
    }
}

#[tokio::test]
async fn example_of_each_route_is_accepted() {
    for operation in super::routes().operations {
        let Some(example) = operation.request_example else { continue };
        let api = Api::new();
        api.ok("POST /subjects/s/versions", json!({"schema": r#""string""#})).await;
        let path =
            operation.path.replace("{context}", ".").replace("{subject}", "s").replace("{version}", "1");
        api.ok(&format!("{} {path}", operation.method), example.parse().unwrap()).await;
    }
}

#[tokio::test]
async fn body_with_too_many_values_is_not_parsed() {
    let (api, values) = (Api::new(), "{},".repeat(10_000));
    for (line, field) in [("POST /subjects/s", "references"), ("PUT /config", "unknown")] {
        assert_eq!(api.fails(line, &format!(r#"{{"{field}": [{values}{{}}]}}"#)).await, (422, json!(42209)));
    }
}

#[tokio::test]
async fn root_and_deployment_respond_as_in_confluents_registry() {
    let api = Api::new();
    assert_eq!(api.get("/").await, json!({}));
    assert_eq!(api.ok("POST /", json!({"a": "b"})).await, json!({}));
    assert_eq!(api.get("/v1/metadata/deployment").await, json!({"attributes": []}));
}
