//! The defaults of a node in a container. They apply after all sources are read, so that they never replace
//! a secured listener or add an open one beside it.

use super::Problems;
use super::directories::is_any_formatted;
use super::environment::Environment;
use super::listeners::{Declared, Given, PROTOCOL_MAP, declared, is_broker, members, value};
use model::config::JAAS_FILE;
use model::security::SecurityProtocol;

/// The image's start script sets this variable to the default of `log.dirs`.
const DATA_VARIABLE: &str = "TIDEMARK_IMAGE_DATA";

/// Fills in `listeners`, and in Tidemark's image also `advertised.listeners` and `log.dirs`. `from_variables`
/// are the settings that the environment gives, and `set` those of the command line.
pub fn add_defaults(
    given: &mut Given,
    from_variables: &Given,
    set: &[(String, String)],
    environment: &Environment,
    problems: &mut Problems,
) {
    let has_own =
        value(from_variables, "listeners").is_some() || set.iter().any(|(name, _)| name == "listeners");
    let keeps_file = value(given, "listeners").is_some() && declared(given).iter().any(Declared::is_secured);
    if value(from_variables, "advertised.listeners").is_some() && is_broker(given) && !has_own && !keeps_file
    {
        let advertised = value(given, "advertised.listeners").unwrap_or_default();
        given.insert("listeners".to_owned(), on_all_interfaces(advertised));
        problems.warnings.push(
            "KAFKA_LISTENERS is not set: the node listens on all interfaces, on the ports of \
             KAFKA_ADVERTISED_LISTENERS"
                .to_owned(),
        );
    }
    let data = environment.lossy(DATA_VARIABLE);
    if data.is_empty() {
        return;
    }
    match value(given, "log.dirs").or(value(given, "log.dir")) {
        None => drop(given.insert("log.dirs".to_owned(), data)),
        // Releases that ignored this variable stored the data in the default directory.
        Some(dir) if environment.lossy("KAFKA_CFG_LOG_DIRS").trim() == dir => {
            if is_any_formatted(&data) && !is_any_formatted(dir) {
                problems.errors.push(format!(
                    "KAFKA_CFG_LOG_DIRS names a new directory, but the node's data is in {data}: move the data, or \
                     remove the variable"
                ));
            }
        }
        Some(_) => {}
    }
    if value(given, "listeners").is_some() {
        return;
    }
    let is_open = !declared(given).iter().any(|listener| listener.is_bound && listener.is_secured());
    let securing: Vec<&str> = given.keys().filter_map(|name| securing_setting(given, name)).collect();
    if is_open && !securing.is_empty() {
        problems.errors.push(format!(
            "listeners is not set, and the image's default is PLAINTEXT on all interfaces, but {} ask(s) for TLS or \
             SASL: set KAFKA_LISTENERS",
            securing.join(", ")
        ));
    }
    // The binary's default listener is on loopback, which a published port does not reach.
    given.insert("listeners".to_owned(), "PLAINTEXT://0.0.0.0:9092".to_owned());
    if value(given, "advertised.listeners").is_none() {
        given.insert("advertised.listeners".to_owned(), "PLAINTEXT://localhost:9092".to_owned());
    }
}

/// The config that `name` sets, if that makes sense only with a secured listener.
fn securing_setting(given: &Given, name: &str) -> Option<&'static str> {
    let text = value(given, name)?.to_ascii_uppercase();
    let is_secured = |(name, protocol): (String, &str)| {
        SecurityProtocol::from_name(&name.to_ascii_uppercase()).is_none() && protocol != "PLAINTEXT"
    };
    let config = match name {
        PROTOCOL_MAP => return members(&text).any(is_secured).then_some(PROTOCOL_MAP),
        _ if ["NONE", "GSSAPI"].contains(&text.as_str()) => return None,
        _ => model::config::broker_entry(name)?.name,
    };
    let configs = [
        "sasl.enabled.mechanisms",
        "sasl.jaas.config",
        "ssl.client.auth",
        "ssl.keystore.key",
        "ssl.keystore.location",
    ];
    (configs.contains(&config) || config == JAAS_FILE).then_some(config)
}

/// The same listeners with `0.0.0.0` as their host.
fn on_all_interfaces(advertised: &str) -> String {
    let rebound = |listener: &str| {
        let (name, address) = listener.split_once("://")?;
        Some(format!("{name}://0.0.0.0:{}", address.rsplit_once(':')?.1))
    };
    let listeners = advertised.split(',').map(|listener| rebound(listener).unwrap_or(listener.to_owned()));
    listeners.collect::<Vec<_>>().join(",")
}

#[cfg(test)]
#[path = "container_test.rs"]
mod tests;
