//! Startup checks. They run before anything is written, so a rejected start leaves the data directory
//! unchanged, and its error lists every reason.

use crate::network::listeners;
use formatter::StartError;
use formatter::dir_survey::{self, Surveyed};
use kraft::Inspection;
use kraft::node_security::NodeSecurity;
use model::config::BrokerSettings;
use runtime::Runtime;

/// Checks the data directories. `invalid_settings` is the result of [`invalid_settings`]: any of those fails
/// the check too, and is reported first.
pub async fn check<R: Runtime>(
    rt: &R,
    settings: &BrokerSettings,
    security: &NodeSecurity,
    invalid_settings: Vec<String>,
) -> Result<(Inspection, Vec<Surveyed<R::Disk>>), StartError> {
    let mut errors: Vec<StartError> = invalid_settings.into_iter().map(StartError::Settings).collect();
    let mut inspection = Inspection::default();
    let others = dir_survey::survey(rt, settings).await;
    match log::lock_existing(rt.disk()).await {
        Ok(_lock) => {
            errors.extend(check_identities(rt, settings, &others).await);
            inspection = kraft::inspect(rt, settings, security).await;
            errors.extend(inspection.errors.drain(..).map(StartError::Metadata));
        }
        Err(error) => errors.push(StartError::Directory(error)),
    }
    combined(errors).map_or(Ok((inspection, others)), Err)
}

async fn check_identities<R: Runtime>(
    rt: &R,
    settings: &BrokerSettings,
    others: &[Surveyed<R::Disk>],
) -> Vec<StartError> {
    let own = if others.is_empty() { None } else { formatter::identity(rt).await.ok() };
    let mut errors =
        own.as_ref().map_or(Vec::new(), |own| dir_survey::conflicts(settings, own.as_ref(), others));
    // Each of these explains the later ones.
    let first = match dir_survey::misplaced_metadata(settings, others) {
        None => dir_survey::sole_metadata_missing(rt.disk(), settings, others).await,
        misplaced => misplaced,
    };
    match first.or_else(|| dir_survey::lost_metadata(others).filter(|_| own == Some(None))) {
        Some(error) => errors.push(error),
        None => errors.extend(formatter::check_identity(rt.disk(), settings).await.err()),
    }
    errors
}

/// One error that lists all of `errors`. The first one decides the kind, and with it the exit code.
fn combined(mut errors: Vec<StartError>) -> Option<StartError> {
    if errors.len() <= 1 {
        return errors.pop();
    }
    let numbered = errors.iter().zip(1..).map(|(error, number)| format!("({number}) {error}"));
    let text = format!("{} reasons not to start: {}", errors.len(), numbered.collect::<Vec<_>>().join("; "));
    Some(match errors[0] {
        StartError::Settings(_) => StartError::Settings(text),
        StartError::Identity(_) => StartError::Identity(text),
        _ => StartError::Metadata(text),
    })
}

/// Errors in the settings that prevent a start regardless of the directory's contents.
pub fn invalid_settings(settings: &BrokerSettings) -> Vec<String> {
    let roles = &settings.roles;
    let rules = [
        (settings.shards == 0, "tidemark.shards must be at least 1"),
        (
            settings.other_controllers().next().is_none() && !roles.controller,
            "controller.quorum.voters must list the controllers when this node is not a controller, unless \
             controller.quorum.bootstrap.servers does",
        ),
        (
            roles.controller
                && settings.controller_listeners.is_empty()
                && (settings.other_controllers().next().is_some() || !roles.broker),
            "controller.listener.names must name a listener for the other nodes",
        ),
    ];
    let mut errors: Vec<String> =
        rules.iter().filter(|(broken, _)| *broken).map(|(_, why)| why.to_string()).collect();
    if roles.broker {
        errors.extend(listeners::check(settings).err());
    }
    errors
}
