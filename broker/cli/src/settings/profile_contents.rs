//! Decides what a new connection profile stores, and which of its values a command may print.

use super::client::{ClientProperties, is_read};
use super::client_sources::{BROKERS, ClientOptions, Sources};
use super::environment::Environment;
use super::file::Property;
use super::profiles::ProfileStore;
use super::redaction::{is_plain, is_secret};
use model::CollectByInsert;
use model::security::{Secret, SecurityProtocol};
use std::collections::BTreeMap;

/// The last words of the names whose values are shown. Any other value may be a secret under a misspelt name.
const SHOWN: &[&str] = &[
    "algorithm",
    "class",
    "id",
    "location",
    "mechanism",
    "mechanisms",
    "protocol",
    "protocols",
    "providers",
    "scope",
    "servers",
    "source",
    "type",
    "url",
    "username",
];

/// The validated properties of a new profile.
pub struct NewProfile {
    pub properties: Vec<Property>,
    /// Names the properties that were given and are not stored.
    pub warning: Option<String>,
}

impl NewProfile {
    /// Combines the options of `tidemark profiles create`. The variables of a client command are not stored,
    /// and a reference to a config provider is stored as it is written.
    pub fn of(
        options: ClientOptions<'_>,
        brokers: Option<String>,
        password: Option<Secret>,
        store: &ProfileStore,
    ) -> Result<NewProfile, String> {
        NewProfile::with_environment(options, brokers, password, store, &std::env::vars_os().collect())
    }

    fn with_environment(
        options: ClientOptions<'_>,
        brokers: Option<String>,
        password: Option<Secret>,
        store: &ProfileStore,
        environment: &Environment,
    ) -> Result<NewProfile, String> {
        let mut sources = Sources::default();
        sources.add_options(options, || Ok(store.clone()))?;
        let own = [(BROKERS, brokers), ("sasl.password", password.as_ref().map(|it| it.expose().clone()))];
        let own = own.into_iter().filter_map(|(name, value)| Some(Property::from((name.to_owned(), value?))));
        sources.add(String::new(), own.collect());
        let resolved = ClientProperties::new(sources.properties.clone(), environment)?;
        if resolved.bootstrap_servers()?.is_none() {
            return Err("a profile needs brokers: pass --bootstrap-server".to_owned());
        }
        if password.is_some() && !sources.has("sasl.username") {
            return Err("a password needs a user: pass -X sasl.username=NAME".to_owned());
        }
        let protocol = resolved.get("security.protocol").map(str::to_ascii_uppercase);
        if protocol.is_some_and(|name| SecurityProtocol::from_name(&name).is_none()) {
            return Err("security.protocol must be SASL_SSL, SSL, SASL_PLAINTEXT or PLAINTEXT".to_owned());
        }
        let mut properties = Vec::new();
        for mut property in by_name(sources.properties).into_values() {
            // The profile must work in every directory. `probe` is librdkafka's word for the system's CAs.
            let path = property.value.trim();
            if property.name.ends_with(".location") && !["", "probe"].contains(&path) && !path.contains("${")
            {
                let path =
                    std::path::absolute(path).map_err(|error| format!("{}: {error}", property.name))?;
                property.value = path.display().to_string();
            }
            properties.push(property);
        }
        sources.warnings.extend(resolved.warning());
        let warning = (!sources.warnings.is_empty()).then(|| sources.warnings.join("; "));
        Ok(NewProfile { properties, warning })
    }
}

/// The properties of a profile as a command may print them. A value that may be a secret is `None`.
pub fn shown_properties(properties: Vec<Property>) -> BTreeMap<String, Option<String>> {
    let shown = |(name, Property { value, is_continued, .. }): (String, Property)| {
        let is_listed = name.rsplit('.').next().is_some_and(|word| SHOWN.contains(&word));
        let is_shown = is_listed && !is_secret(&name) && !is_continued && is_plain(&name, &value);
        (name, is_shown.then(|| value.trim().to_owned()))
    };
    by_name(properties).into_iter().map(shown).collect_by_insert()
}

/// The last occurrence of each property that the commands read.
fn by_name(properties: Vec<Property>) -> BTreeMap<String, Property> {
    let is_kept = |Property { name, .. }: &Property| {
        (is_read(name) || name.starts_with("config.providers"))
            && name.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c))
    };
    properties.into_iter().filter(is_kept).map(|it| (it.name.clone(), it)).collect_by_insert()
}

#[cfg(test)]
#[path = "profile_contents_test.rs"]
mod tests;
