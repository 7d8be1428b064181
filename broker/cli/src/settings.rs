//! The settings of a node: the defaults, a file, the environment, the command line, and facts of the machine.
//!
//! ```text
//! file < KAFKA_* variables < --set  ─▶ config providers ─▶ a container's defaults ─▶ checks ─▶ BrokerSettings
//! ```

mod bitnami;
mod client;
mod client_sources;
mod container;
mod directories;
mod environment;
mod file;
mod java_security;
mod listeners;
mod misapplied;
mod notices;
mod profile_contents;
pub(crate) mod profiles;
mod providers;
mod redaction;
mod system_properties;
mod zookeeper;

pub use self::client::ClientProperties;
use crate::arguments::Arguments;
use crate::exit::Exit;
pub use bitnami::FirstStart;
pub use client_sources::ClientOptions;
pub use environment::secret_variable;
use environment::{DEFAULT_CLUSTER_ID, Environment};
use file::Property;
pub use file::{java_escape, text, text_of};
use listeners::{Given, value};
use model::config::{self, BrokerSettings, JAAS_FILE};
use model::{ClusterId, CollectByInsert};
pub use notices::closest_name;
pub use profile_contents::{NewProfile, shown_properties};
use providers::References;
pub use redaction::Redaction;
pub use redaction::is_secret;
use std::path::Path;
use std::sync::Arc;
use tracing::{info, warn};

/// A node's settings, with the warnings to log about them.
#[derive(Debug)]
pub struct Loaded {
    /// The settings, with every reference resolved.
    pub settings: BrokerSettings,
    /// The values that came from config providers, which messages must not show.
    references: References,
    /// The other text that messages must not show.
    pub redaction: Redaction,
    /// What the variables ask a new directory to be formatted with.
    pub first_start: FirstStart,
    warnings: Vec<String>,
}

/// What the checks of the settings have found. One message gives all errors.
#[derive(Debug, Default)]
pub struct Problems {
    errors: Vec<String>,
    warnings: Vec<String>,
}

/// Reads the settings of the broker or of `format`, and logs the warnings.
pub fn read(arguments: &Arguments) -> Result<Loaded, Exit> {
    let environment: Environment = std::env::vars_os().collect();
    let variables = environment.setting_variables().join(", ");
    if !arguments.settings_from_env && !arguments.supervised && !variables.is_empty() {
        warn!("environment variables that are ignored without --settings-from-env: {variables}");
    }
    let from_env = arguments.settings_from_env;
    let mut set = arguments.set.clone();
    if arguments.supervised {
        set.extend(environment.secret_settings());
    }
    load(arguments.config.as_deref(), from_env, &set, &environment).map(Loaded::logged)
}

/// Reads the settings of a node of `tidemark local` from a file, if there is one, and from `set`.
pub fn for_local_node(file: Option<&Path>, set: Vec<(String, String)>) -> Result<BrokerSettings, Exit> {
    Ok(load(file, false, &set, &std::env::vars_os().collect())?.logged().settings)
}

fn load(
    file: Option<&Path>,
    from_env: bool,
    set: &[(String, String)],
    environment: &Environment,
) -> Result<Loaded, Exit> {
    let mut problems = Problems::default();
    let environment =
        &if from_env { environment.with_secret_files(&mut problems) } else { environment.clone() };
    let in_file = properties(file)?;
    let variables = if from_env { environment.settings(&in_file, &mut problems) } else { Vec::new() };
    let all =
        [in_file.clone(), variables.clone(), set.iter().cloned().map(Property::from).collect()].concat();
    let redaction = Redaction::of(&all);
    problems.errors.extend(redaction::joined_settings(&all));
    problems.warnings.extend(notices::repeated(&in_file, &redaction));
    let by_name = |properties: Vec<Property>| -> Given {
        properties.into_iter().map(|property| (property.name, property.value)).collect_by_insert()
    };
    let mut given = by_name(all);
    // Kafka's scripts read KAFKA_OPTS outside of containers too.
    let jaas_file = environment.jaas_file().map(|path| (JAAS_FILE.to_owned(), path));
    for (name, value) in jaas_file.into_iter().chain(environment.system_settings()) {
        given.entry(name).or_insert(value);
    }
    let refused = |errors: &[String]| Exit::Usage(redaction.text(&errors.join("; ")));
    let references = providers::resolve(&mut given, environment, is_read)
        .map_err(|errors| refused(&[problems.errors.clone(), errors].concat()))?;

    let mut first_start = FirstStart::default();
    if from_env {
        container::add_defaults(&mut given, &by_name(variables), set, environment, &mut problems);
        first_start = bitnami::complete(&mut given, environment, &mut problems);
    }
    let Problems { mut errors, mut warnings } = problems;
    errors.extend(misapplied::errors(&given, &redaction));
    errors.extend(java_security::errors(&given, environment));
    let is_new = directories::is_new_node(&given);
    // A node that already runs as its own cluster keeps its data available.
    if is_new { &mut errors } else { &mut warnings }.extend(zookeeper::split_cluster(&given));
    warnings.extend(zookeeper::single_broker(&given));
    // A directory that is formatted keeps its cluster id.
    let mut cluster_id = None;
    if from_env && is_new {
        cluster_id = new_cluster_id(&given, &first_start, &mut errors);
    } else {
        first_start = FirstStart::default();
    }

    let (mut settings, mut notices) = match BrokerSettings::from_map(given) {
        Ok(parsed) if errors.is_empty() => parsed,
        parsed => {
            let invalid = parsed.err().unwrap_or_default().into_iter();
            errors.extend(invalid.map(|error| references.redact(redaction.error(error))));
            return Err(refused(&errors));
        }
    };
    notices.retain(|notice| redaction.shows(&notice.to_string()));
    warnings.extend(redaction.unknown_lines().map(|lines| format!("ignoring {lines}")));
    warnings.extend(notices::grouped(&notices));
    for check in [notices::superseded, notices::for_other_role, notices::literal] {
        warnings.extend(check(&settings));
    }
    directories::check(&settings, &references).map_err(|exit| redaction.exit(exit))?;
    settings.cluster_id = settings.cluster_id.or(cluster_id);
    if settings.shards == 0 {
        settings.shards = std::thread::available_parallelism().map_or(1, |cores| cores.get() as u32);
    }
    advertise(&mut settings);
    Ok(Loaded { settings, references, redaction, first_start, warnings })
}

/// Gives a node that no other can join an object store in its own directory. A path beside that directory
/// could be outside a container's volume.
pub fn add_default_store(settings: &mut BrokerSettings) {
    let is_alone =
        settings.roles.broker && settings.roles.controller && settings.controller_listeners.is_empty();
    if let Some(directory) = std::path::absolute(settings.metadata_dir()).ok().filter(|_| is_alone) {
        let store = settings.default_store(&directory);
        settings.given.extend(store.into_iter().map(|(name, value)| (name.into(), value.into())));
    }
}

/// The cluster id of a container's new directory if `tidemark.cluster.id` is not set.
fn new_cluster_id(given: &Given, first_start: &FirstStart, errors: &mut Vec<String>) -> Option<ClusterId> {
    let id = first_start.cluster_id.as_deref();
    if id.zip(value(given, "tidemark.cluster.id")).is_some_and(|(first, second)| first != second) {
        let error =
            "KAFKA_CLUSTER_ID or KAFKA_KRAFT_CLUSTER_ID gives another cluster id than CLUSTER_ID: remove one";
        errors.push(error.to_owned());
    }
    // Brokers with ZooKeeper's settings are separate clusters, so each gets a random id.
    let default = (!zookeeper::is_used(given)).then_some(DEFAULT_CLUSTER_ID);
    id.or(default).map(|id| ClusterId(id.into()))
}

fn is_read(name: &str) -> bool {
    config::broker_entry(name).is_some()
}

impl Loaded {
    fn logged(mut self) -> Loaded {
        for warning in self.warnings.drain(..) {
            warn!("{warning}");
        }
        self
    }

    /// The first line of the log: the version and the settings, with references as they were written and
    /// without passwords.
    pub fn startup_message(&self) -> String {
        let shown = |(name, text): (&Arc<str>, &Arc<str>)| {
            let text = self.redaction.value(name).or(self.references.written(name)).unwrap_or(text);
            let text = if redaction::is_plain(name, text) || self.redaction.value(name).is_some() {
                text
            } else {
                "[hidden]"
            };
            format!("{name}={}", config::shown(name, text))
        };
        let given: Vec<String> = self.settings.given.iter().map(shown).collect();
        let given = if given.is_empty() { "default settings".to_owned() } else { given.join(", ") };
        format!("starting tidemark {} with {given}", crate::arguments::long_version())
    }
}

/// The key-value pairs of the settings file, if there is one.
pub fn pairs(file: Option<&Path>) -> Result<Vec<(String, String)>, Exit> {
    Ok(properties(file)?.into_iter().map(|property| (property.name, property.value)).collect())
}

fn properties(file: Option<&Path>) -> Result<Vec<Property>, Exit> {
    let Some(path) = file else { return Ok(Vec::new()) };
    file::read(path)
        .map_err(|why| Exit::Usage(format!("cannot read the settings in {}: {why}", path.display())))
}

/// Advertises the machine's hostname for a listener without a host, as Kafka does. Like Kafka, the settings
/// reject an explicit wildcard address.
fn advertise(settings: &mut BrokerSettings) {
    let unnamed = settings.listeners.iter().any(|listener| listener.endpoint.host.is_empty());
    if !unnamed || !settings.advertised_listeners.is_empty() {
        return;
    }
    let Some(name) = runtime_tokio::hostname() else { return };
    info!(
        "advertising the hostname {name} to clients: set advertised.listeners if they cannot reach the \
         broker by that name"
    );
    settings.advertised_listeners = settings.listeners.clone();
    for listener in settings.advertised_listeners.iter_mut().filter(|l| l.endpoint.host.is_empty()) {
        name.clone_into(&mut listener.endpoint.host);
    }
}

#[cfg(test)]
#[path = "settings_test.rs"]
mod tests;
