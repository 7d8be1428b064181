//! Sends the registry's requests, and reports the definite responses to its checkers.

use super::http::Http;
use crate::workload::Client;
use model::Instant;
use serde_json::{Value, json};
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::registry::{Fields, Observed, Version};

const INCOMPATIBLE: u16 = 409;
const NOT_FOUND: u16 = 404;

/// Registers a schema. Returns its id, unless it is incompatible or the result is unknown.
pub(super) async fn register(
    client: &mut Client,
    http: &mut Http,
    subject: &str,
    is_kept: bool,
    schema: Fields,
) -> Option<i64> {
    let (began, path) = (client.true_now(), format!("/subjects/{subject}/versions"));
    let (status, body) = http.post(client, &path, json!({ "schema": text(&schema) })).await?;
    // A schema whose fields all have defaults can read every other one.
    let may_be_incompatible = schema.missing_in(&Fields::default()).is_some();
    if status == INCOMPATIBLE && may_be_incompatible {
        return None;
    }
    let id = succeeded(client, &path, (status, body))?["id"].as_i64().expect("a registration has an id");
    client.report_registry(began, Observed::Registered { subject: subject.into(), is_kept, id, schema });
    Some(id)
}

/// Looks up a schema by its id.
pub(super) async fn look_up(client: &mut Client, http: &mut Http, id: i64) -> Option<()> {
    let (began, request) = (client.true_now(), format!("GET /schemas/ids/{id}"));
    let schema = match http.ask(client, &request).await? {
        (NOT_FOUND, _) => None,
        response => Some(fields(&succeeded(client, &request, response)?)),
    };
    client.report_registry(began, Observed::ById { id, schema });
    Some(())
}

/// Lists the versions of a subject from which no client deletes.
pub(super) async fn list(client: &mut Client, http: &mut Http, subject: &str) -> Option<Vec<Version>> {
    let (began, request) = (client.true_now(), format!("GET /schemas?subjectPrefix={subject}"));
    let response = http.ask(client, &request).await?;
    let body = succeeded(client, &request, response)?;
    let version = |entry: &Value| {
        let [version, id] = ["version", "id"].map(|key| entry[key].as_i64().expect("a version has numbers"));
        Version { version, id, schema: fields(entry) }
    };
    let versions: Vec<Version> = body.as_array().expect("a list is an array").iter().map(version).collect();
    client.report_registry(began, Observed::Listed { subject: subject.into(), versions: versions.clone() });
    Some(versions)
}

/// Deletes a subject softly, and then permanently.
pub(super) async fn delete(client: &mut Client, http: &mut Http, subject: &str) -> Option<()> {
    for query in ["", "?permanent=true"] {
        let request = format!("DELETE /subjects/{subject}{query}");
        let response = http.ask(client, &request).await?;
        succeeded(client, &request, response)?;
    }
    Some(())
}

/// The body of a success. Faults explain a server error, and a node that has not loaded its users and ACLs
/// denies access. Any other status is a violation.
fn succeeded(client: &Client, request: &str, (status, body): (u16, Value)) -> Option<Value> {
    if !matches!(status, 200 | 401 | 403 | 500..) {
        client
            .observed(client.true_now(), Observation::Unexpected(format!("{request} got {status}: {body}")));
    }
    (status == 200).then_some(body)
}

fn text(schema: &Fields) -> String {
    let field = |(name, has_default): (&String, &bool)| match has_default {
        true => json!({ "name": name, "type": "int", "default": 0 }),
        false => json!({ "name": name, "type": "int" }),
    };
    let fields: Vec<Value> = schema.0.iter().map(field).collect();
    json!({ "type": "record", "name": "R", "fields": fields }).to_string()
}

/// The fields of the schema in a response.
fn fields(entry: &Value) -> Fields {
    let text = entry["schema"].as_str().expect("the response has a schema");
    let schema: Value = serde_json::from_str(text).expect("an Avro schema is JSON");
    let field = |field: &Value| Some((field["name"].as_str()?.to_string(), field.get("default").is_some()));
    let fields = schema["fields"].as_array().and_then(|fields| fields.iter().map(field).collect());
    Fields(fields.expect("the clients register only records"))
}

impl Client {
    fn report_registry(&self, began: Instant, observed: Observed) {
        self.recorder().registry(&self.name, began, observed);
    }
}
