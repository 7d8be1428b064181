//! The properties of the client commands, in the format of Kafka's tools or of kcat.
//! `client_sources` has their sources. A node reads none of those.

use super::client_sources::{ClientOptions, Sources};
use super::environment::Environment;
use super::file::{self, Property};
use super::providers;
use super::redaction::{Redaction, joined_settings};
use client::{Endpoint, Security};
use model::CollectByInsert;
use model::security::Secret;
use runtime::Runtime;
use sasl::{JaasConfig, JaasFile};
use std::collections::BTreeMap;
use std::path::Path;

/// The names and prefixes of the properties that the commands read.
const READ: &[&str] = &[
    "basic.auth.",
    "bearer.auth.token",
    "bootstrap.servers",
    "client.id",
    "https.ca.location",
    "sasl.",
    "schema.registry.",
    "security.protocol",
    "ssl.",
    "tidemark.default.truststore.",
    "tidemark.proxy.",
];

/// The contents of a client properties file. Errors and warnings never show a value.
pub struct ClientProperties {
    values: BTreeMap<String, String>,
    /// The JAAS file that `KAFKA_OPTS` names.
    jaas_file: Option<String>,
    origin: String,
    /// The warnings about the sources.
    warnings: Vec<String>,
    /// The text that messages must not show.
    pub redaction: Redaction,
}

impl ClientProperties {
    /// Reads all sources, and resolves references to config providers. Returns `None` if there is no source.
    pub fn read(options: ClientOptions<'_>) -> Result<Option<ClientProperties>, String> {
        ClientProperties::gather(options, &std::env::vars_os().collect())
    }

    fn gather(
        options: ClientOptions<'_>,
        environment: &Environment,
    ) -> Result<Option<ClientProperties>, String> {
        let Sources { properties, origins, warnings } = Sources::gather(options, environment)?;
        if origins.is_empty() {
            return Ok(None);
        }
        let origin = origins.join(" and ");
        let properties =
            ClientProperties::new(properties, environment).map_err(|why| format!("{origin}: {why}"))?;
        Ok(Some(ClientProperties { origin, warnings, ..properties }))
    }

    /// The sources that the properties come from, for messages.
    pub fn origin(&self) -> &str {
        &self.origin
    }

    pub(super) fn new(
        properties: Vec<Property>,
        environment: &Environment,
    ) -> Result<ClientProperties, String> {
        let redaction = Redaction::of(&properties);
        let mut errors: Vec<String> = joined_settings(&properties).collect();
        let pairs = properties.into_iter().map(|property| (property.name, property.value));
        let pairs =
            pairs.filter(|(name, _)| redaction.shows(name) || is_read(name) || name.starts_with("config."));
        let mut values: BTreeMap<String, String> =
            environment.system_settings().into_iter().chain(pairs).collect_by_insert();
        errors.extend(providers::resolve(&mut values, environment, is_read).err().unwrap_or_default());
        if !errors.is_empty() {
            return Err(redaction.text(&errors.join("; ")));
        }
        let properties = ClientProperties {
            values,
            jaas_file: environment.jaas_file(),
            origin: String::new(),
            warnings: Vec::new(),
            redaction,
        };
        let secures = |name: &String| name.starts_with("sasl.") || name.starts_with("ssl.");
        if properties.get("security.protocol").is_none() && properties.values.keys().any(secures) {
            let why = "it has sasl.* or ssl.* properties, but no security.protocol: set that to SASL_SSL, SSL, \
                       SASL_PLAINTEXT or PLAINTEXT";
            return Err(why.to_owned());
        }
        Ok(properties)
    }

    /// The trimmed value of a property, unless it is empty.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.values.get(name).map(|value| value.trim()).filter(|value| !value.is_empty())
    }

    /// The properties of a schema registry client, with the names that they have without their prefix
    /// `schema.registry.`. As in Confluent's serializers, the prefix is optional only for the login.
    pub fn schema_registry(&self) -> BTreeMap<String, Secret> {
        let names = || self.values.keys().map(String::as_str);
        let login =
            names().filter(|name| name.starts_with("basic.auth.") || name.starts_with("bearer.auth."));
        let prefixed = names().filter_map(|name| Some((name.strip_prefix("schema.registry.")?, name)));
        let entry = |(short, name): (&str, &str)| {
            (short.to_owned(), Secret::new(self.values[name].trim().to_owned()))
        };
        login.map(|name| (name, name)).chain(prefixed).map(entry).collect_by_insert()
    }

    /// The brokers of `bootstrap.servers`. As in Kafka, each may start with a listener name.
    pub fn bootstrap_servers(&self) -> Result<Option<Vec<Endpoint>>, String> {
        let parse = |list: &str| {
            let addresses: Vec<&str> =
                list.split(',').filter_map(|server| server.rsplit("://").next()).collect();
            Endpoint::parse_list(&addresses.join(","))
        };
        let parsed = self.get("bootstrap.servers").map(parse).transpose();
        parsed.map_err(|_| "bootstrap.servers must be a comma-separated list of HOST:PORT".to_owned())
    }

    /// A warning about the properties that the commands do not read, and about credentials in arguments.
    pub fn warning(&self) -> Option<String> {
        let ignored = self.values.keys().filter(|name| !is_read(name) && self.redaction.shows(name));
        let names: Vec<String> = ignored.cloned().chain(self.redaction.unknown_lines()).collect();
        let mut warnings = self.warnings.clone();
        warnings.extend((!names.is_empty()).then(|| format!("ignoring {}", names.join(", "))));
        (!warnings.is_empty()).then(|| warnings.join("; "))
    }

    /// Loads the stores and credentials.
    pub async fn security(&self, rt: &impl Runtime) -> Result<Security, String> {
        let jaas = self.jaas_section()?;
        let lookup = |name: &str| self.values.get(name).cloned();
        Security::load_with_jaas(rt, &lookup, jaas.as_ref())
            .await
            .map_err(|error| self.redaction.text(&error.to_string()))
    }

    /// The `KafkaClient` section of the JAAS file, if the properties need one.
    fn jaas_section(&self) -> Result<Option<JaasConfig>, String> {
        let uses_sasl =
            self.get("security.protocol").is_some_and(|name| name.to_ascii_uppercase().starts_with("SASL"));
        let is_needed = uses_sasl && self.get("sasl.jaas.config").or(self.get("sasl.username")).is_none();
        let Some(path) = self.jaas_file.as_ref().filter(|_| is_needed) else { return Ok(None) };
        let failed = |why: String| format!("the JAAS file {path} of KAFKA_OPTS: {why}");
        let text = file::text(Path::new(path)).map_err(failed)?;
        let section = JaasFile::parse(text.as_bytes()).and_then(|file| file.section("KafkaClient"));
        section.map_err(|error| failed(error.to_string()))
    }
}

/// Whether the commands read this property.
pub(super) fn is_read(name: &str) -> bool {
    READ.iter().any(|read| name == *read || read.ends_with('.') && name.starts_with(read))
}

#[cfg(test)]
#[path = "client_test.rs"]
mod tests;
