//! The sources of client properties, and their order. A later source overrides an earlier one.
//!
//! ```text
//! a variable's file or profile, or else the current profile
//!   < TIDEMARK_CLIENT_* < $TIDEMARK_BOOTSTRAP_SERVER < an option's file or profile < -X < --bootstrap-server
//! ```
//!
//! A command reads at most one file or profile. It reads the current profile only if no other source names
//! brokers, so that `-b` alone never sends that profile's login to another cluster.

use super::client::is_read;
use super::environment::Environment;
use super::file::{self, Property};
use super::profiles::{PROFILE_VARIABLE, ProfileStore};
use super::redaction::{has_inline_secret, is_secret};
use std::path::Path;

/// The variable that names the brokers.
pub(super) const BOOTSTRAP_VARIABLE: &str = "TIDEMARK_BOOTSTRAP_SERVER";
/// The variable that names a properties file.
pub(super) const FILE_VARIABLE: &str = "TIDEMARK_COMMAND_CONFIG";
/// The prefix of the variables that each set one property.
const PROPERTY_PREFIX: &str = "TIDEMARK_CLIENT_";

pub(super) const BROKERS: &str = "bootstrap.servers";

/// The names of rpk's `-X` and librdkafka's older name for the brokers, each with its property.
const ALIASES: [(&str, &str); 8] = [
    ("brokers", BROKERS),
    ("metadata.broker.list", BROKERS),
    ("pass", "sasl.password"),
    ("registry.hosts", "schema.registry.url"),
    ("tls.ca", "ssl.ca.location"),
    ("tls.cert", "ssl.certificate.location"),
    ("tls.key", "ssl.key.location"),
    ("user", "sasl.username"),
];

/// What the command line says about the connection.
#[derive(Clone, Copy, Debug, Default)]
pub struct ClientOptions<'a> {
    /// `--command-config`.
    pub file: Option<&'a Path>,
    /// `--profile`.
    pub profile: Option<&'a str>,
    /// The values of `-X`.
    pub properties: &'a [String],
    /// Whether `--bootstrap-server` is given.
    pub has_brokers: bool,
    /// Whether only the profile counts, because the variables describe another cluster.
    pub is_second_cluster: bool,
}

/// The properties of several sources, in the order of their precedence.
#[derive(Default)]
pub(super) struct Sources {
    pub properties: Vec<Property>,
    /// The names of the sources, for messages.
    pub origins: Vec<String>,
    /// A warning for each value of `-X` that contains credentials.
    pub warnings: Vec<String>,
}

impl Sources {
    /// Reads all sources of a client command.
    pub fn gather(options: ClientOptions<'_>, environment: &Environment) -> Result<Sources, String> {
        let variable = |name| environment.get(name).map(|value| value.filter(|value| !value.is_empty()));
        let store = || ProfileStore::locate(environment);
        let mut sources = Sources::default();
        if options.is_second_cluster {
            sources.add_options(options, store)?;
            return Ok(sources);
        }
        let has_option = options.file.is_some() || options.profile.is_some();
        match (variable(FILE_VARIABLE)?, variable(PROFILE_VARIABLE)?) {
            _ if has_option => {}
            (Some(_), Some(_)) => {
                return Err(format!("set only one of {FILE_VARIABLE} and {PROFILE_VARIABLE}"));
            }
            (Some(path), None) => sources.add_file(format!("{FILE_VARIABLE}={path}"), Path::new(path))?,
            (None, Some(name)) => {
                let read = store()?.read(name).map_err(|why| format!("{PROFILE_VARIABLE}: {why}"))?;
                sources.add(format!("{PROFILE_VARIABLE}={name}"), read);
            }
            (None, None) => {}
        }
        let has_file = has_option || !sources.origins.is_empty();
        let properties = environment.prefixed(PROPERTY_PREFIX)?;
        if !properties.is_empty() {
            sources.add(format!("{PROPERTY_PREFIX}*"), properties.into_iter().map(Property::from).collect());
        }
        if let Some(brokers) = variable(BOOTSTRAP_VARIABLE)? {
            sources.add(BOOTSTRAP_VARIABLE.to_owned(), vec![(BROKERS.to_owned(), brokers.to_owned()).into()]);
        }
        sources.add_options(options, store)?;
        if has_file || options.has_brokers || sources.has(BROKERS) {
            return Ok(sources);
        }
        let Ok(store) = store() else { return Ok(sources) };
        let Some(name) = store.current()? else { return Ok(sources) };
        let read = store.read(&name).map_err(|why| format!("the current profile: {why}"))?;
        let origins = vec![format!("the current profile {name}")];
        let mut all = Sources { properties: read, origins, warnings: sources.warnings };
        all.add(sources.origins.join(" and "), sources.properties);
        all.origins.retain(|origin| !origin.is_empty());
        Ok(all)
    }

    /// Adds the sources that the command line names, except `--bootstrap-server`.
    pub fn add_options(
        &mut self,
        options: ClientOptions<'_>,
        store: impl FnOnce() -> Result<ProfileStore, String>,
    ) -> Result<(), String> {
        match (options.file, options.profile) {
            (Some(_), Some(_)) => return Err("pass only one of --command-config and --profile".to_owned()),
            (Some(path), None) => self.add_file(format!("--command-config {}", path.display()), path)?,
            (None, Some(name)) => self.add(format!("profile {name}"), store()?.read(name)?),
            (None, None) => {}
        }
        if !options.properties.is_empty() {
            let properties = options.properties.iter().map(|text| parse_property(text));
            let properties: Vec<Property> = properties.collect::<Result<_, _>>()?;
            self.warnings.extend(properties.iter().filter_map(exposed_credentials));
            self.add("-X".to_owned(), properties);
        }
        Ok(())
    }

    /// Adds a source that overrides the earlier ones.
    pub fn add(&mut self, origin: String, properties: Vec<Property>) {
        self.origins.push(origin);
        // Within one source, the JAAS entry has precedence. It must not hide the login of a later source.
        if properties.iter().any(|Property { name, .. }| name == "sasl.username" || name == "sasl.password") {
            self.properties.retain(|property| property.name != "sasl.jaas.config");
        }
        self.properties.extend(properties);
    }

    /// Whether a source sets this property.
    pub fn has(&self, name: &str) -> bool {
        self.properties.iter().any(|property| property.name == name)
    }

    fn add_file(&mut self, origin: String, path: &Path) -> Result<(), String> {
        let properties = file::read(path).map_err(|why| format!("{origin}: {why}"))?;
        self.add(origin, properties);
        Ok(())
    }
}

/// Parses the value of `-X`. An error never quotes the property's value.
fn parse_property(text: &str) -> Result<Property, String> {
    let (typed, value) = text.split_once('=').ok_or("-X takes KEY=VALUE, such as -X client.id=billing")?;
    let typed = typed.trim();
    let name = ALIASES.iter().find(|(alias, _)| *alias == typed).map_or(typed, |(_, name)| name);
    if !is_read(name) {
        let remedy = match name {
            "tls.enabled" => "set security.protocol to SSL or SASL_SSL",
            _ => {
                "it sets bootstrap.servers, client.id, security.protocol, ssl.*, sasl.* or schema.registry.*"
            }
        };
        return Err(format!("-X does not take {typed}: {remedy}"));
    }
    if is_secret(name.strip_prefix("schema.registry.").unwrap_or(name)) {
        return Err(format!(
            "-X does not take {typed}, because other users can read the arguments of a process: use \
             {}, --command-config, or --password-stdin of `tidemark profiles create`",
            variable_of(name)
        ));
    }
    Ok(Property::from((name.to_owned(), value.trim().to_owned())))
}

/// The warning for a value of `-X` with credentials, such as a URL with a password. It omits the value.
fn exposed_credentials(Property { name, value, .. }: &Property) -> Option<String> {
    let is_address = name.ends_with(".url") || name.starts_with("tidemark.proxy.");
    let has_login = is_address && value.contains('@') && !value.starts_with("file:");
    // The registry's client takes no login from its URL.
    let safe = if has_login && name == "schema.registry.url" { "basic.auth.user.info" } else { name };
    (has_login || has_inline_secret(value)).then(|| {
        format!(
            "{name} contains credentials, and other users can read the arguments of a process: give them with \
             {} or --command-config",
            variable_of(safe)
        )
    })
}

/// The variable that sets a property.
fn variable_of(name: &str) -> String {
    format!("{PROPERTY_PREFIX}{}", name.replace('.', "_").to_ascii_uppercase())
}

#[cfg(test)]
#[path = "client_sources_test.rs"]
mod tests;
