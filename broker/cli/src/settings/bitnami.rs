//! The variables of Bitnami's Kafka image that are not plain settings: users, certificates and the options of
//! the first start. `environment` maps `KAFKA_CFG_*`.
//!
//! They only fill in settings that no source gives. Unlike in that image, no user has a default password.

mod logins;
mod stores;

use super::Problems;
use super::environment::{CFG_PREFIX, Environment};
use super::listeners::{Declared, Given, declared, is_broker, value};
use formatter::InitialController;
use model::security::{ScramMechanism, Secret};
use std::path::{Path, PathBuf};

/// The directory in which the image's users mount files, unless `KAFKA_MOUNTED_CONF_DIR` names another.
const MOUNTED_DIR: &str = "/bitnami/kafka/config";
/// The image's own directory, in which files may be mounted too.
const CONFIG_DIR: &str = "/opt/bitnami/kafka/config";

/// The variables for the first start, and those that only configure the image's own scripts and clients.
const OTHER_VARIABLES: [&str; 11] = [
    "KAFKA_CLIENT_LISTENER",
    "KAFKA_CLIENT_LISTENER_NAME",
    "KAFKA_CLIENT_SASL_MECHANISM",
    "KAFKA_CLUSTER_ID",
    "KAFKA_ENABLE_KRAFT",
    "KAFKA_INITIAL_CONTROLLERS",
    "KAFKA_KRAFT_BOOTSTRAP_SCRAM_USERS",
    "KAFKA_KRAFT_CLUSTER_ID",
    "KAFKA_MOUNTED_CONF_DIR",
    "KAFKA_SKIP_KRAFT_STORAGE_INIT",
    "KAFKA_VOLUME_DIR",
];

/// Variables whose value is a shell command that prints a setting.
const COMMANDS: [(&str, &str); 4] = [
    ("BROKER_ID_COMMAND", "KAFKA_CFG_NODE_ID"),
    ("KAFKA_BROKER_ID_COMMAND", "KAFKA_CFG_NODE_ID"),
    ("KAFKA_CONTROLLER_QUORUM_VOTERS_COMMAND", "KAFKA_CFG_CONTROLLER_QUORUM_VOTERS"),
    ("KAFKA_NODE_ID_COMMAND", "KAFKA_CFG_NODE_ID"),
];

/// What a new directory is formatted with.
#[derive(Debug, Default)]
pub struct FirstStart {
    pub cluster_id: Option<String>,
    /// The SCRAM credentials: a user's name, the password and the mechanism.
    pub users: Vec<(String, Secret, ScramMechanism)>,
    /// The first voters of a dynamic quorum, if this node is among them.
    pub controllers: Vec<InitialController>,
}

/// Whether this module reads the variable, so that it does not name a setting.
pub fn is_own(variable: &str) -> bool {
    OTHER_VARIABLES.contains(&variable) || logins::VARIABLES.contains(&variable) || stores::is_own(variable)
}

/// The variables and the listeners to which they apply.
struct Image<'a> {
    environment: &'a Environment,
    listeners: Vec<Declared>,
}

impl Image<'_> {
    /// The value of a variable, unless it is empty.
    fn get(&self, variable: &str) -> Option<&str> {
        self.environment.get(variable).ok().flatten().filter(|value| !value.is_empty())
    }

    /// The variables for which `is_wanted` holds and that are not empty.
    fn set(&self, is_wanted: impl Fn(&str) -> bool) -> Vec<&str> {
        let names = self.environment.setting_variables().into_iter();
        names.filter(|name| is_wanted(name) && self.get(name).is_some()).collect()
    }

    /// Whether `KAFKA_CFG_*` configures the node, so that the image's defaults apply.
    fn has_settings(&self) -> bool {
        !self.set(|name| name.starts_with(CFG_PREFIX)).is_empty()
    }

    /// The path of a mounted file, whether or not it exists.
    fn mounted(&self, file: &str) -> PathBuf {
        let mounted = Path::new(self.get("KAFKA_MOUNTED_CONF_DIR").unwrap_or(MOUNTED_DIR)).join(file);
        let own = Path::new(CONFIG_DIR).join(file);
        if own.exists() && !mounted.exists() { own } else { mounted }
    }

    /// Refuses variables for a feature that no listener has. Controllers often share the brokers' variables.
    fn unused(&self, given: &Given, variables: &[&str], feature: &str, problems: &mut Problems) {
        let names = variables.join(", ");
        match is_broker(given) {
            _ if variables.is_empty() => {}
            true => problems.errors.push(format!(
                "no listener uses {feature}, so {names} would protect nothing: set KAFKA_CFG_LISTENERS and \
                 KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP, or remove the variables"
            )),
            false => problems.warnings.push(format!("no listener uses {feature}: ignoring {names}")),
        }
    }
}

/// Adds the settings that the variables stand for.
pub fn complete(given: &mut Given, environment: &Environment, problems: &mut Problems) -> FirstStart {
    let image = Image { environment, listeners: declared(given) };
    for (command, variable) in COMMANDS.into_iter().filter(|(command, _)| image.get(command).is_some()) {
        problems
            .errors
            .push(format!("{command} is not supported, because a node runs no commands: set {variable}"));
    }
    let forbids_plaintext =
        image.get("ALLOW_PLAINTEXT_LISTENER").is_some_and(|it| ["no", "false"].contains(&it));
    if forbids_plaintext && is_broker(given) && !image.listeners.iter().any(Declared::is_secured) {
        let error = "ALLOW_PLAINTEXT_LISTENER is off, but all listeners are PLAINTEXT: secure one of them";
        problems.errors.push(error.to_owned());
    }
    stores::add(&image, given, problems);
    let users = logins::add(&image, given, problems);
    let ids = ["KAFKA_CLUSTER_ID", "KAFKA_KRAFT_CLUSTER_ID"].map(|variable| image.get(variable));
    if matches!(ids, [Some(first), Some(second)] if first != second) {
        problems.errors.push("KAFKA_CLUSTER_ID and KAFKA_KRAFT_CLUSTER_ID differ: remove one".to_owned());
    }
    let controllers = controllers(&image, given).unwrap_or_else(|why| {
        problems.errors.push(format!("KAFKA_INITIAL_CONTROLLERS: {why}"));
        Vec::new()
    });
    FirstStart { cluster_id: ids[0].or(ids[1]).map(|id| id.trim().to_owned()), users, controllers }
}

fn controllers(image: &Image<'_>, given: &Given) -> Result<Vec<InitialController>, String> {
    let Some(list) = image.get("KAFKA_INITIAL_CONTROLLERS") else { return Ok(Vec::new()) };
    let controllers = list.split(',').map(str::parse).collect::<Result<_, _>>()?;
    let own = format!("{}@", value(given, "node.id").or(value(given, "broker.id")).unwrap_or("1"));
    let is_listed = list.split(',').any(|member| member.trim().starts_with(&own));
    Ok(if is_listed { controllers } else { Vec::new() })
}

#[cfg(test)]
#[path = "bitnami_test.rs"]
mod tests;
