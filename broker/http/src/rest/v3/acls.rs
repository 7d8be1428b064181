//! The v3 routes that list, create and delete ACLs.

use super::list::{self, Page};
use super::resource::{Cluster, Reply};
use crate::body::RequestBody;
use crate::error::ApiError;
use crate::extract::Query;
use crate::response::{self, JSON};
use crate::rest::json::{self, Scalar};
use crate::rest::yielder::Yielder;
use crate::rest::{error, url};
use axum::http::StatusCode;
use axum::http::header::LOCATION;
use axum::response::IntoResponse;
use model::security::{AclBinding, AclOperation, PatternType, Permission, ResourceType};
use protocol::messages::delete_acls::DeleteAclsFilter;
use serde::Deserialize;
use serde_json::{Value, json};
use std::fmt::Display;

/// The fields of an ACL, which are also the query parameters of a filter.
const FIELDS: [&str; 7] =
    ["resource_type", "resource_name", "pattern_type", "principal", "host", "operation", "permission"];

/// The names and IDs that only a filter may have.
const ANY: (&str, i8) = ("ANY", 1);
const MATCH: (&str, i8) = ("MATCH", 2);

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct CreateRequest {
    resource_type: Option<String>,
    resource_name: Option<Scalar<String>>,
    pattern_type: Option<String>,
    principal: Option<String>,
    host: Option<String>,
    operation: Option<String>,
    permission: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct BatchRequest {
    data: Option<Vec<CreateRequest>>,
}

/// The parameters of a filter, in the order of [`FIELDS`].
#[derive(Debug)]
struct Filter([Option<String>; 7]);

pub(super) async fn list(cluster: Cluster, Query(query): Query<Vec<(String, String)>>) -> Reply {
    let filter = Filter::of_search(query)?;
    let request = filter.to_request()?;
    let acls = cluster.cluster_admin().await?.matching_acls(request).await.map_err(error::admin)?;
    let url = search_url(&cluster, filter.0.each_ref().map(|value| value.as_deref().unwrap_or_default()));
    list::of(cluster, "KafkaAcl", url, Page::new(acls, |cluster, acl| describe(cluster, &acl))).await
}

pub(super) async fn create(cluster: Cluster, body: RequestBody) -> Reply {
    let acls = [json::body::<CreateRequest>(&body)?.into_binding()?];
    cluster.cluster_admin().await?.create_acls(&acls).await.map_err(error::admin)?;
    Ok((StatusCode::CREATED, [(LOCATION, search_url(&cluster, values(&acls[0])))]).into_response())
}

pub(super) async fn create_batch(cluster: Cluster, body: RequestBody) -> Reply {
    let entries = json::body::<BatchRequest>(&body)?.data.ok_or_else(error::empty_body)?;
    let acls: Vec<_> = entries.into_iter().map(CreateRequest::into_binding).collect::<Result<_, _>>()?;
    cluster.cluster_admin().await?.create_acls(&acls).await.map_err(error::admin)?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// The response is not streamed, because the controller limits the ACLs that one request deletes.
pub(super) async fn delete(cluster: Cluster, Query(query): Query<Vec<(String, String)>>) -> Reply {
    let request = Filter::of_deletion(query)?.to_request()?;
    let acls = cluster.cluster_admin().await?.delete_matching_acls(request).await.map_err(error::admin)?;
    let (mut text, mut yielder) = (String::from(r#"{"data":["#), Yielder::default());
    for (index, acl) in acls.into_iter().enumerate() {
        let resource = describe(&cluster, &acl).to_string();
        text.extend([if index > 0 { "," } else { "" }, resource.as_str()]);
        yielder.processed(resource.len()).await;
    }
    Ok(response::bytes(StatusCode::OK, JSON, text + "]}"))
}

impl CreateRequest {
    fn into_binding(self) -> Result<AclBinding, ApiError> {
        fn required<T>(field: &str, value: Option<T>) -> Result<T, ApiError> {
            value.ok_or_else(|| error::bad_request(format!("{field} is required")))
        }
        fn constant<T: Copy + Display>(field: &str, name: Option<String>, all: &[T]) -> Result<T, ApiError> {
            let name = required(field, name)?;
            by_name(all, &name).ok_or_else(|| error::bad_request(invalid_value(field, &name, &[], all)))
        }
        Ok(AclBinding {
            resource_type: constant("resource_type", self.resource_type, ResourceType::ALL)?,
            resource_name: required("resource_name", self.resource_name)?.0,
            pattern_type: constant("pattern_type", self.pattern_type, PatternType::ALL)?,
            principal: required("principal", self.principal)?,
            host: required("host", self.host)?,
            operation: constant("operation", self.operation, AclOperation::ALL)?,
            permission: constant("permission", self.permission, Permission::ALL)?,
        })
    }
}

impl Filter {
    /// A missing parameter matches everything.
    fn of_search(query: Vec<(String, String)>) -> Result<Filter, ApiError> {
        let mut filter = Filter::parse(query)?;
        let [resource_type, _, pattern_type, _, _, operation, permission] = &mut filter.0;
        for value in [resource_type, pattern_type, operation, permission] {
            value.get_or_insert_with(|| ANY.0.to_owned()).make_ascii_uppercase();
        }
        Ok(filter)
    }

    /// Rejects an unknown parameter. If a misspelled one were ignored, the filter would delete more ACLs.
    fn of_deletion(query: Vec<(String, String)>) -> Result<Filter, ApiError> {
        match query.iter().find(|(name, _)| !FIELDS.contains(&name.as_str())) {
            Some((name, _)) => Err(error::bad_request(format!(
                "unknown parameter '{}'. The parameters are {}.",
                error::excerpt(name),
                FIELDS.join(", ")
            ))),
            None => Filter::parse(query),
        }
    }

    fn parse(query: Vec<(String, String)>) -> Result<Filter, ApiError> {
        let mut values: [Option<String>; 7] = Default::default();
        for (name, value) in query {
            if let Some(index) = FIELDS.iter().position(|field| *field == name)
                && values[index].replace(value).is_some()
            {
                return Err(error::bad_request(format!("{name} is given twice")));
            }
        }
        Ok(Filter(values))
    }

    fn to_request(&self) -> Result<DeleteAclsFilter, ApiError> {
        let [resource_type, name, pattern_type, principal, host, operation, permission] =
            self.0.each_ref().map(Option::as_deref);
        let text = |value: Option<&str>| value.filter(|value| !value.is_empty()).map(str::to_owned);
        Ok(DeleteAclsFilter {
            resource_type_filter: filter_id(
                "resource_type",
                resource_type,
                &[ANY],
                ResourceType::ALL,
                ResourceType::id,
            )?,
            resource_name_filter: text(name),
            pattern_type_filter: filter_id(
                "pattern_type",
                pattern_type,
                &[ANY, MATCH],
                PatternType::ALL,
                PatternType::id,
            )?,
            principal_filter: text(principal),
            host_filter: text(host),
            operation: filter_id("operation", operation, &[ANY], AclOperation::ALL, AclOperation::id)?,
            permission_type: filter_id("permission", permission, &[ANY], Permission::ALL, Permission::id)?,
        })
    }
}

/// Kafka's ID for the value of a filter's parameter. As in Confluent's API, an invalid name gets 404.
fn filter_id<T: Copy + Display>(
    field: &str,
    name: Option<&str>,
    wildcards: &[(&str, i8)],
    all: &[T],
    id: fn(T) -> i8,
) -> Result<i8, ApiError> {
    let Some(name) = name.filter(|name| !name.eq_ignore_ascii_case("UNKNOWN")) else {
        return Err(error::bad_request(format!(
            "{field} cannot be unspecified or UNKNOWN. ANY matches all."
        )));
    };
    let wildcard = wildcards.iter().find(|(wildcard, _)| wildcard.eq_ignore_ascii_case(name));
    let found = wildcard.map(|(_, id)| *id).or_else(|| by_name(all, name).map(id));
    found.ok_or_else(|| ApiError::coded(404, invalid_value(field, name, wildcards, all)))
}

fn by_name<T: Copy + Display>(all: &[T], name: &str) -> Option<T> {
    all.iter().copied().find(|value| value.to_string().eq_ignore_ascii_case(name))
}

fn invalid_value<T: Display>(field: &str, name: &str, wildcards: &[(&str, i8)], all: &[T]) -> String {
    let wildcards = wildcards.iter().map(|(name, _)| (*name).to_owned());
    let valid: Vec<String> = wildcards.chain(all.iter().map(T::to_string)).collect();
    format!("{field} cannot be '{}'. Its values are {}.", error::excerpt(name), valid.join(", "))
}

/// The values of [`FIELDS`].
fn values(acl: &AclBinding) -> [&str; 7] {
    [
        acl.resource_type.name(),
        &acl.resource_name,
        acl.pattern_type.name(),
        &acl.principal,
        &acl.host,
        acl.operation.name(),
        acl.permission.name(),
    ]
}

/// An ACL has no ID, so its URL is the search for all its fields.
fn search_url(cluster: &Cluster, values: [&str; 7]) -> String {
    url::with_query(cluster.url(&["acls"]), FIELDS.into_iter().zip(values))
}

fn describe(cluster: &Cluster, acl: &AclBinding) -> Value {
    let metadata = json!({"self": search_url(cluster, values(acl))});
    let mut resource = json!({"kind": "KafkaAcl", "metadata": metadata, "cluster_id": cluster.id});
    for (field, value) in FIELDS.into_iter().zip(values(acl)) {
        resource[field] = value.into();
    }
    resource
}

#[cfg(test)]
#[path = "acls_test.rs"]
mod tests;
