//! Validates a change of `cordoned.log.dirs` (KIP-1066).
//!
//! Only the broker itself knows its `log.dirs`, and Admin clients send the request to it. Another broker
//! accepts only the values that need no such check: `*`, or entries that are cordoned already. As in Kafka, a
//! request to a controller listener may only keep or remove entries. That works while the broker is stopped.

use controller::{
    AlterConfigs, AlteredResource, ApiError, ClusterImage, ConfigResource, Decision, Reason, ResourceKind,
};
use kraft::Handle;
use model::BrokerId;
use model::config::BrokerSettings;
use std::path::{Path, PathBuf};
use std::sync::Arc;

const ADDITION_ERROR: &str = "A request to a controller can only remove entries of cordoned.log.dirs. \
                              Send the request to the broker to add one.";

/// The value of one broker's `cordoned.log.dirs` before and after a request.
struct CordonChange {
    broker: BrokerId,
    before: Arc<str>,
    after: Arc<str>,
}

impl CordonChange {
    /// `None` unless `resource` is one broker and gives the config a value.
    fn of(image: &ClusterImage, resource: &AlteredResource) -> Option<CordonChange> {
        if resource.kind != ResourceKind::Broker.code() {
            return None;
        }
        let config = resource.configs.iter().find(|it| it.name == BrokerSettings::CORDONED_LOG_DIRS)?;
        let broker = BrokerId(resource.name.parse().ok()?);
        let current = image.overrides(&ConfigResource::broker(broker));
        let before = current.get(BrokerSettings::CORDONED_LOG_DIRS).cloned().unwrap_or_else(|| Arc::from(""));
        Some(CordonChange { broker, before, after: config.broker_value_after(current)? })
    }

    fn adds_entries(&self) -> bool {
        let before: Vec<&Path> = entries(&self.before).map(Path::new).collect();
        entries(&self.after).any(|entry| !before.contains(&Path::new(entry)))
    }
}

fn entries(value: &str) -> impl Iterator<Item = &str> {
    value.split(',').map(str::trim).filter(|entry| !entry.is_empty())
}

/// Returns the error message if `resource` sets invalid cordons. A broker calls this before it forwards the
/// request. The controller rejects all other mistakes.
pub(crate) fn check(
    settings: &BrokerSettings,
    image: &ClusterImage,
    resource: &AlteredResource,
) -> Result<(), String> {
    let Some(CordonChange { broker, before, after }) = CordonChange::of(image, resource) else {
        return Ok(());
    };
    let me = settings.node_id;
    if broker == me {
        return BrokerSettings::check_cordoned(&after, &settings.log_dirs).map_err(|error| error.to_string());
    }
    let cordoned: Vec<PathBuf> = entries(&before).filter(|entry| *entry != "*").map(PathBuf::from).collect();
    BrokerSettings::check_cordoned(&after, &cordoned)
        .map_err(|_| format!("Unexpected broker id, expected {me}, but received {broker}"))
}

/// As [`Handle::alter_configs`], but rejects each resource that adds an entry to `cordoned.log.dirs`. The
/// check is part of the write, so that it uses the active controller's latest values.
pub(super) async fn alter_without_additions(
    metadata: &Handle,
    mut request: AlterConfigs,
) -> Result<Vec<Result<(), ApiError>>, ApiError> {
    let decided = metadata.decide(move |context| {
        let mut decision = context.controller.alter_configs(&request)?;
        if !reject_additions(context.controller.speculative(), &mut request, &mut decision.reply) {
            return Ok(decision);
        }
        // The controller validates each resource separately, so the other results stay the same.
        let Decision { records, atomicity, .. } = context.controller.alter_configs(&request)?;
        Ok(Decision { records, atomicity, reply: decision.reply })
    });
    let committed = decided.await?;
    metadata.applied(committed.end).await;
    Ok(committed.value)
}

/// Removes the otherwise valid resources that add an entry from `request`, and sets their errors in
/// `outcomes`, which has one result for each resource. Returns whether it removed any.
fn reject_additions(
    image: &ClusterImage,
    request: &mut AlterConfigs,
    outcomes: &mut [Result<(), ApiError>],
) -> bool {
    let requested = std::mem::take(&mut request.resources);
    for (resource, outcome) in requested.into_iter().zip(outcomes.iter_mut()) {
        if outcome.is_ok() && CordonChange::of(image, &resource).is_some_and(|it| it.adds_entries()) {
            *outcome = Err(ApiError { reason: Reason::InvalidConfig, message: ADDITION_ERROR.to_owned() });
        } else {
            request.resources.push(resource);
        }
    }
    request.resources.len() < outcomes.len()
}

#[cfg(test)]
#[path = "cordons_test.rs"]
mod tests;
