//! Validates a change of `cordoned.log.dirs` before the request is forwarded to the controller (KIP-1066).
//!
//! Only the broker itself knows its `log.dirs`, and Admin clients send the request to it. Another broker
//! accepts only the values that need no such check: `*`, or entries that are cordoned already.

use controller::{AlteredResource, ClusterImage, ConfigResource, ResourceKind};
use model::BrokerId;
use model::config::BrokerSettings;
use std::path::PathBuf;

/// Returns the error message if `resource` sets invalid cordons. The controller rejects all other mistakes.
pub(crate) fn check(
    settings: &BrokerSettings,
    image: &ClusterImage,
    resource: &AlteredResource,
) -> Result<(), String> {
    let is_broker = resource.kind == ResourceKind::Broker.code();
    let config = resource.configs.iter().find(|config| config.name == BrokerSettings::CORDONED_LOG_DIRS);
    let (true, Some(config), Ok(id)) = (is_broker, config, resource.name.parse().map(BrokerId)) else {
        return Ok(());
    };
    let current = image.overrides(&ConfigResource::broker(id));
    let Some(value) = config.broker_value_after(current) else { return Ok(()) };
    let me = settings.node_id;
    if id == me {
        return BrokerSettings::check_cordoned(&value, &settings.log_dirs).map_err(|error| error.to_string());
    }
    let cordoned = current.get(BrokerSettings::CORDONED_LOG_DIRS).map_or("", |text| text);
    let entries = cordoned.split(',').map(str::trim).filter(|entry| *entry != "*");
    BrokerSettings::check_cordoned(&value, &entries.map(PathBuf::from).collect::<Vec<_>>())
        .map_err(|_| format!("Unexpected broker id, expected {me}, but received {id}"))
}

#[cfg(test)]
#[path = "cordons_test.rs"]
mod tests;
