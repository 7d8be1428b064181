//! The parts that all v3 resources share: the cluster in the path, `kind`, `metadata` and links.

use super::Shared;
use crate::error::ApiError;
use crate::extract::Path;
use crate::response::{self, JSON};
use crate::rest::admin::{self, Admin};
use crate::rest::url::BaseUrl;
use crate::rest::{CLIENT_ID, ReadLimit, error};
use crate::session::Session;
use axum::extract::FromRequestParts;
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::Response;
use client::admin::TopicPartition;
use serde_json::{Value, json};
use std::collections::BTreeMap;

pub(super) type Reply = Result<Response, ApiError>;

/// The admin client that finds coordinators, leaders and the active controller.
pub(super) type ClusterAdmin = client::admin::Admin;

/// A request whose path names this cluster, or names no cluster.
pub(super) struct Cluster {
    pub session: Session,
    pub id: String,
    pub streamed_lists: ReadLimit,
    base: BaseUrl,
    parameters: BTreeMap<String, String>,
}

impl FromRequestParts<Shared> for Cluster {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &Shared) -> Result<Cluster, ApiError> {
        let session = Session::from_request_parts(parts, state).await?;
        let Path(parameters): Path<BTreeMap<String, String>> = Path::from_request_parts(parts, state).await?;
        let id = session.node().cluster_id();
        if let Some(other) = parameters.get("cluster_id").filter(|given| **given != id) {
            return Err(ApiError::coded(404, format!("Cluster {} cannot be found.", error::excerpt(other))));
        }
        let streamed_lists = state.streamed_lists.clone();
        Ok(Cluster { base: BaseUrl::of(&session), session, id, streamed_lists, parameters })
    }
}

impl Cluster {
    pub async fn admin(&self) -> Result<Admin, ApiError> {
        Admin::open(&self.session).await
    }

    pub async fn cluster_admin(&self) -> Result<ClusterAdmin, ApiError> {
        let config = self.session.cluster_config(CLIENT_ID);
        ClusterAdmin::connect(self.session.runtime(), config).await.map_err(error::admin)
    }

    pub fn has_parameter(&self, name: &str) -> bool {
        self.parameters.contains_key(name)
    }

    /// A parameter of the route's path.
    pub fn parameter(&self, name: &str) -> &str {
        self.parameters.get(name).expect("the route has the parameter")
    }

    pub fn topic(&self) -> &str {
        self.parameter("topic")
    }

    pub fn group(&self) -> &str {
        self.parameter("group")
    }

    pub fn topic_partition(&self) -> Result<TopicPartition, ApiError> {
        Ok(TopicPartition::new(self.topic(), self.number("partition")?))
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
    /// the name of one of its members. It may end with the name of a single resource, such as `lag-summary`.
    pub fn resource(&self, kind: &str, path: &[&str], mut fields: Value) -> Value {
        let mut name = format!("crn:///kafka={}", self.id);
        let (pairs, single) = path.as_chunks::<2>();
        for [collection, member] in pairs {
            name += &format!("/{}={member}", collection.strip_suffix('s').unwrap_or(collection));
        }
        name.extend(single.iter().flat_map(|segment| ["/", *segment]));
        fields["kind"] = kind.into();
        fields["metadata"] = json!({"self": self.url(path), "resource_name": name});
        fields["cluster_id"] = self.id.as_str().into();
        fields
    }
}

pub(super) fn ok(body: &Value) -> Reply {
    Ok(response::json(StatusCode::OK, JSON, body))
}
