//! Validates a change of a listener's keystore or truststore on the broker that will use it, before the
//! request is forwarded to the controller (KIP-226).
//!
//! * The broker reads no file for a client that may not alter its configs (CVE-2026-112375).
//! * As in Kafka, the request must be sent to the broker that it names. Admin clients do that.
//! * A change of `cordoned.log.dirs` is validated here too (`controller::cordons`).
//! * If the stores or the cordons are rejected, the request changes none of its resources.
//! * The broker has reloaded the stores when it responds, even if no value has changed.

use super::api_spec::ApiSpec;
use super::common::{Outcome, RequestError, decode, encode};
use super::connection_state::ConnectionState;
use super::controller::{alter_configs, cordons, incremental_alter_configs};
use super::forward;
use super::parsed_request::Request;
use crate::context::Context;
use crate::security::reload::StoreChange;
use controller::{AlterConfigs, AlteredConfig, AlteredResource, ConfigResource, ResourceKind};
use model::config::{BrokerSettings, Change, Overrides, listener_entry};
use model::security::AclOperation;
use model::time::Duration;
use protocol::messages::{alter_configs as replacing, incremental_alter_configs as incremental};
use protocol::{ApiKey, ErrorCode};
use std::sync::Arc;
use storage::log_dirs::DataDir;

/// Maximum wait for the controller to learn of changed cordons.
const CORDONS_TIMEOUT: Duration = Duration::from_secs(1);

/// Whether the request may change a store or the cordons. This does not decode it.
pub(super) fn may_apply(api: ApiKey, body: &[u8]) -> bool {
    let contains = |text: &str| body.windows(text.len()).any(|bytes| bytes == text.as_bytes());
    matches!(api, ApiKey::AlterConfigs | ApiKey::IncrementalAlterConfigs)
        && (contains("listener.name.") || contains(BrokerSettings::CORDONED_LOG_DIRS))
}

pub(super) async fn apply(
    context: &Arc<Context>,
    connection: &mut ConnectionState,
    api: &ApiSpec,
    request: Request,
) -> Result<Outcome, RequestError> {
    // The controller denies the request, and logs that.
    if !request.context.access.allows_cluster(AclOperation::AlterConfigs) {
        return forward::apply(context, connection, api, request).await;
    }
    let (body, version) = (request.body.clone(), request.context.version);
    let altered = match api.key {
        ApiKey::AlterConfigs => alter_configs::controller_request(decode(body, version)?),
        _ => incremental_alter_configs::controller_request(decode(body, version)?),
    };
    let mut configs = altered.resources.iter().flat_map(|resource| &resource.configs);
    let may_change_store = configs.any(|config| config.name.starts_with("listener.name."));
    let me = context.settings.node_id;
    let is_own =
        |it: &&AlteredResource| it.kind == ResourceKind::Broker.code() && it.name.parse() == Ok(me.0);
    let mut own = altered.resources.iter().filter(is_own).flat_map(|resource| &resource.configs);
    let may_change_cordons = own.any(|config| config.name == BrokerSettings::CORDONED_LOG_DIRS);
    let current = context.image().overrides(&ConfigResource::broker(me)).clone();
    // The controller rejects a repeated resource, so the stores are loaded only once.
    let mut is_validated = false;
    for (at, resource) in altered.resources.iter().enumerate() {
        if let Err(message) = cordons::check(&context.settings, &context.image(), resource) {
            return Ok(reject(&request, altered, at, &message, "cordoned.log.dirs"));
        }
        let Some(change) = store_change(resource, altered.replaces, &current) else { continue };
        let validated = match resource.name.parse() == Ok(me.0) {
            true if std::mem::replace(&mut is_validated, true) => Ok(()),
            true => context.logins.reloads.validate(change).await,
            false => Err(format!("Unexpected broker id, expected {me}, but received {}", resource.name)),
        };
        if let Err(message) = validated {
            return Ok(reject(&request, altered, at, &message, "keystore or truststore"));
        }
    }
    let outcome = forward::apply(context, connection, api, request).await;
    if may_change_store {
        context.logins.reloads.reload().await;
    }
    if may_change_cordons {
        cordons_registered(context).await;
    }
    outcome
}

/// Waits briefly until a heartbeat has given the controller this broker's cordons, so that the client's next
/// request sees them.
async fn cordons_registered(context: &Context) {
    let deadline = context.now() + CORDONS_TIMEOUT;
    context.catch_up().await;
    while context.now() < deadline {
        let (image, dirs) = (context.image(), &context.dirs);
        let registered = image.broker(context.settings.node_id).and_then(|broker| broker.cordoned.clone());
        let is_registered = |dir: &DataDir| registered.iter().flatten().any(|id| dir.id() == Some(*id));
        let mut all = dirs
            .data
            .iter()
            .zip(dirs.cordons(&image.layers_below(context.settings.node_id, &context.settings.given)));
        if all.all(|(dir, is_cordoned)| dir.online().is_none() || is_registered(dir) == is_cordoned) {
            return;
        }
        context.sleep_until(context.now() + CORDONS_TIMEOUT / 100).await;
    }
}

/// The change, if `resource` is one broker and sets one of its stores. `current` is that broker's configs.
fn store_change(resource: &AlteredResource, replaces: bool, current: &Overrides) -> Option<StoreChange> {
    let is_store = |config: &&AlteredConfig| {
        listener_entry(&config.name).is_some_and(|entry| entry.change == Change::PerBroker)
    };
    let is_set = |config: &&AlteredConfig| config.operation == AlteredConfig::SET;
    let stores = || resource.configs.iter().filter(is_store);
    let names: Vec<String> = stores().filter(is_set).map(|config| config.name.clone()).collect();
    if resource.kind != ResourceKind::Broker.code() || resource.name.is_empty() || names.is_empty() {
        return None;
    }
    let mut dynamic = if replaces { Overrides::new() } else { current.clone() };
    for config in stores() {
        match config.value.as_deref().filter(|_| is_set(&config)) {
            Some(text) => dynamic.insert(config.name.as_str().into(), text.into()),
            None => dynamic.remove(config.name.as_str()),
        };
    }
    Some(StoreChange { names, dynamic })
}

/// The response that fails resource number `rejected` with `message`, and applies no other.
fn reject(request: &Request, altered: AlterConfigs, rejected: usize, message: &str, what: &str) -> Outcome {
    let not_applied = &format!("Not applied, because the request has an invalid {what} change.");
    let error_code = ErrorCode::InvalidRequest as i16;
    let results = altered.resources.into_iter().enumerate().map(|(at, resource)| {
        (Some(if at == rejected { message } else { not_applied }.to_owned()), resource.kind, resource.name)
    });
    Outcome::Ready(if altered.replaces {
        let responses = results.map(|(error_message, resource_type, resource_name)| {
            replacing::AlterConfigsResourceResponse {
                error_code,
                error_message,
                resource_type,
                resource_name,
            }
        });
        let response =
            replacing::AlterConfigsResponse { throttle_time_ms: 0, responses: responses.collect() };
        encode(&request.context, &response, Vec::new())
    } else {
        let responses = results.map(|(error_message, resource_type, resource_name)| {
            incremental::AlterConfigsResourceResponse {
                error_code,
                error_message,
                resource_type,
                resource_name,
            }
        });
        let response = incremental::IncrementalAlterConfigsResponse {
            throttle_time_ms: 0,
            responses: responses.collect(),
        };
        encode(&request.context, &response, Vec::new())
    })
}

#[cfg(test)]
#[path = "keystore_changes_test.rs"]
mod tests;
