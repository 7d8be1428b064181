//! Compares the API table with the advertised versions and with `docs/reference/apis.md`.

use super::*;
use crate::handlers::ListenerType;
use crate::support::request_memory::RequestKind;
use std::fmt::Write as _;

fn rows() -> impl Iterator<Item = &'static ApiSpec> {
    BY_KEY.into_iter().flatten()
}

fn advertised(listener_type: ListenerType) -> Vec<ApiKey> {
    listener_type.supported_apis().iter().map(|versions| versions.key).collect()
}

#[test]
fn each_listener_has_handlers_for_exactly_the_apis_that_it_advertises() {
    let on_broker = rows().filter(|api| !matches!(api.broker, BrokerRoute::None));
    assert_eq!(on_broker.map(|api| api.key).collect::<Vec<_>>(), advertised(ListenerType::Broker));
    let on_controller = rows().filter(|api| !matches!(api.controller, ControllerRoute::None));
    assert_eq!(on_controller.map(|api| api.key).collect::<Vec<_>>(), advertised(ListenerType::Controller));
}

#[test]
fn quorum_requests_and_metadata_writes_do_not_share_memory_with_data() {
    let pool = |key: ApiKey, listener_type| find(key as i16).unwrap().memory_pool(listener_type);
    assert_eq!(pool(ApiKey::Fetch, ListenerType::Broker), RequestKind::Data);
    assert_eq!(pool(ApiKey::Fetch, ListenerType::Controller), RequestKind::Quorum);
    assert_eq!(pool(ApiKey::ApiVersions, ListenerType::Broker), RequestKind::Quorum);
    assert_eq!(pool(ApiKey::BrokerHeartbeat, ListenerType::Controller), RequestKind::Quorum);
    assert_eq!(pool(ApiKey::CreateTopics, ListenerType::Broker), RequestKind::MetadataChange);
    assert_eq!(pool(ApiKey::Envelope, ListenerType::Controller), RequestKind::MetadataChange);
}

#[test]
fn key_outside_the_table_has_no_row() {
    assert!([-1, 4, 127, 128, i16::MAX].into_iter().all(|key| find(key).is_none()));
}

fn versions(key: ApiKey, listener_type: ListenerType) -> String {
    match listener_type.supported_apis().iter().find(|versions| versions.key == key) {
        None => String::new(),
        Some(versions) if versions.served_min == versions.max => versions.max.to_string(),
        Some(versions) => format!("{}–{}", versions.served_min, versions.max),
    }
}

fn describe(acl: Acl) -> String {
    match acl {
        Acl::None => "None".to_owned(),
        Acl::Cluster { operation, alternative: None, .. } => format!("{operation:?} on the cluster"),
        Acl::Cluster { operation, alternative: Some(other), .. } => {
            format!("{operation:?} or {other:?} on the cluster")
        }
        Resources(text) => text.to_owned(),
    }
}

fn page() -> String {
    let mut page = String::from(
        "# APIs\n\n<!-- Generated from broker/server/src/handlers/api_table.rs by `cargo xtask docs`. -->\n\n\
         The tables give the versions that each type of listener serves. A broker sends a *forwarded* request to the\n\
         active controller. The last column is what a client needs if `authorizer.class.name` is set.\n\
         [Compatibility](differences-from-kafka.md) lists the differences from Kafka.\n\n\
         As in Kafka, a controller listener advertises some requests that it always rejects: Fetch before version 12\n\
         (INVALID_REQUEST), DescribeDelegationToken and DescribeUserScramCredentials (UNKNOWN_SERVER_ERROR).\n\n\
         | key | API | broker listener | controller listener | ACL |\n|---:|---|---|---|---|\n",
    );
    for api in rows() {
        let (key, acl) = (api.key, api.acl);
        let forwarded = if matches!(api.broker, BrokerRoute::Forwarded) { ", forwarded" } else { "" };
        let (broker, controller) =
            (versions(key, ListenerType::Broker), versions(key, ListenerType::Controller));
        let (acl, controller_acl) = (describe(acl), describe(api.controller_acl));
        let acl = match acl == controller_acl {
            true => acl,
            false => format!("{acl}. Controller listener: {controller_acl}"),
        };
        writeln!(page, "| {} | {key:?} | {broker}{forwarded} | {controller} | {acl} |", key as i16).unwrap();
    }
    page
}

#[test]
#[allow(clippy::disallowed_methods, reason = "reads and writes a page of the manual")]
fn generated_page_of_apis_is_current() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/apis.md");
    if std::env::var_os("TIDEMARK_UPDATE_DOCS").is_some() {
        std::fs::write(path, page()).unwrap();
    }
    assert!(
        std::fs::read_to_string(path).unwrap() == page(),
        "docs/reference/apis.md is stale: run `cargo xtask docs`"
    );
}
