//! The static settings of HTTP.

use super::broker::BrokerSettings;
use super::listener::{self, Listener};
use super::static_configs::StaticConfigs;
use super::value::ConfigError;

const LISTENERS: &str = "tidemark.http.listeners";
const ALLOWED_HOSTS: &str = "tidemark.http.allowed.hosts";

/// Settings for HTTP on a broker's listeners.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct HttpSettings {
    /// `tidemark.http.enable`: whether there are routes besides `/health`, `/ready` and `/metrics`.
    pub is_enabled: bool,
    /// `tidemark.http.console.enable`: whether the web console is among those routes.
    pub has_console: bool,
    /// `tidemark.http.listeners`: ports for HTTP alone, each named after the Kafka listener whose security it
    /// has. Empty on a node that is not a broker.
    pub listeners: Vec<Listener>,
    /// `tidemark.http.allowed.hosts`.
    pub allowed_hosts: Vec<String>,
    /// `tidemark.http.max.request.bytes`.
    pub body_bytes_max: usize,
    /// `tidemark.http.memory.bytes`.
    pub memory_bytes: usize,
}

impl BrokerSettings {
    /// The settings of HTTP.
    pub fn http(&self) -> HttpSettings {
        HttpSettings::read(&StaticConfigs(&self.given)).expect("validated in from_map")
    }

    /// `tidemark.http.metrics.acl.enable`, if it is set: whether `/metrics` needs Describe on the cluster on
    /// PLAINTEXT listeners too.
    pub fn metrics_need_acl(&self) -> Option<bool> {
        StaticConfigs(&self.given).optional("tidemark.http.metrics.acl.enable").map(|value| value.bool())
    }
}

impl HttpSettings {
    pub(super) fn read(given: &StaticConfigs<'_>) -> Result<HttpSettings, ConfigError> {
        let members = if given.roles().broker { given.value(LISTENERS).list() } else { Vec::new() };
        let mut listeners = Vec::new();
        for member in members {
            // One at a time, because several may have the same name.
            listeners.extend(listener::listeners(LISTENERS, std::slice::from_ref(&member))?);
            let (known, _) = given.split_listeners()?;
            if known.iter().all(|known| Some(&known.name) != listeners.last().map(|it| &it.name)) {
                let names: Vec<String> = known.into_iter().map(|known| known.name).collect();
                let names = names.join(", ");
                let reason =
                    format!("The name must be that of the Kafka listener whose security applies: {names}");
                return Err(ConfigError::invalid(LISTENERS, member, reason));
            }
        }
        let allowed_hosts = given.value(ALLOWED_HOSTS).list();
        if let Some(invalid) = allowed_hosts.iter().find(|pattern| !is_host_pattern(pattern)) {
            let reason = "Expected a host name without a scheme or port, *.domain or *";
            return Err(ConfigError::invalid(ALLOWED_HOSTS, invalid, reason));
        }
        let bytes = |name| usize::try_from(given.number(name)).unwrap_or(usize::MAX / 2);
        Ok(HttpSettings {
            is_enabled: given.value("tidemark.http.enable").bool(),
            has_console: given.value("tidemark.http.console.enable").bool(),
            listeners,
            allowed_hosts,
            body_bytes_max: bytes("tidemark.http.max.request.bytes"),
            memory_bytes: bytes("tidemark.http.memory.bytes"),
        })
    }
}

fn is_host_pattern(pattern: &str) -> bool {
    let name = pattern.strip_prefix("*.").unwrap_or(pattern);
    let is_legal = |byte: u8| byte.is_ascii_alphanumeric() || b".-_".contains(&byte);
    pattern == "*" || name.bytes().all(is_legal) && name.bytes().any(|byte| byte != b'.')
}

#[cfg(test)]
#[path = "http_test.rs"]
mod tests;
