//! The parts that all v3 resources share: the cluster in the path, `kind`, `metadata` and links.

use crate::error::ApiError;
use crate::extract::Path;
use crate::response::{self, JSON};
use crate::rest::admin::{self, Admin};
use crate::rest::error;
use crate::rest::url::BaseUrl;
use crate::session::Session;
use axum::extract::FromRequestParts;
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::Response;
use serde_json::{Value, json};
use std::collections::BTreeMap;

pub(super) type Reply = Result<Response, ApiError>;

/// A request whose path names this cluster, or names no cluster.
pub(super) struct Cluster {
    pub session: Session,
    pub id: String,
    base: BaseUrl,
    parameters: BTreeMap<String, String>,
}

impl<S: Send + Sync> FromRequestParts<S> for Cluster {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Cluster, ApiError> {
        let session = Session::from_request_parts(parts, state).await?;
        let Path(parameters): Path<BTreeMap<String, String>> = Path::from_request_parts(parts, state).await?;
        let id = session.node().cluster_id();
        if let Some(other) = parameters.get("cluster_id").filter(|given| **given != id) {
            return Err(ApiError::coded(404, format!("Cluster {} cannot be found.", error::excerpt(other))));
        }
        Ok(Cluster { base: BaseUrl::of(&session), session, id, parameters })
    }
}

impl Cluster {
    pub async fn admin(&self) -> Result<Admin, ApiError> {
        Admin::open(&self.session).await
    }

    /// A parameter of the route's path.
    pub fn parameter(&self, name: &str) -> &str {
        self.parameters.get(name).expect("the route has the parameter")
    }

    pub fn topic(&self) -> &str {
        self.parameter("topic")
    }

    pub fn number(&self, name: &str) -> Result<i32, ApiError> {
        admin::path_number(self.parameter(name))
    }

    /// The URL of a path below the cluster.
    pub fn url(&self, path: &[&str]) -> String {
        self.base.join(&[&["v3", "clusters", &self.id], path].concat())
    }

    pub fn link(&self, path: &[&str]) -> Value {
        json!({"related": self.url(path)})
    }

    /// Adds the common fields to a resource. `path` alternates between a collection, such as `topics`, and
    /// the name of one of its members.
    pub fn resource(&self, kind: &str, path: &[&str], mut fields: Value) -> Value {
        let mut name = format!("crn:///kafka={}", self.id);
        for [collection, member] in path.as_chunks::<2>().0 {
            name += &format!("/{}={member}", collection.strip_suffix('s').unwrap_or(collection));
        }
        fields["kind"] = kind.into();
        fields["metadata"] = json!({"self": self.url(path), "resource_name": name});
        fields["cluster_id"] = self.id.as_str().into();
        fields
    }
}

pub(super) fn ok(body: &Value) -> Reply {
    Ok(response::json(StatusCode::OK, JSON, body))
}

/// The response with a list of resources. `kind` is that of one resource.
pub(super) fn list(kind: &str, url: String, data: impl Iterator<Item = Value>) -> Reply {
    // Each resource becomes text at once, because a tree takes much more memory.
    let data: Vec<String> = data.map(|resource| resource.to_string()).collect();
    let (metadata, data) = (json!({"self": url, "next": null}), data.join(","));
    let body = format!(r#"{{"kind":"{kind}List","metadata":{metadata},"data":[{data}]}}"#);
    Ok(response::bytes(StatusCode::OK, JSON, body))
}
