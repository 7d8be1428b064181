//! The settings of a node: the defaults, a file, the environment, the command line, and facts of the machine.
//!
//! ```text
//! file < KAFKA_* variables < --set  ─▶ config providers ─▶ BrokerSettings, and warnings about ignored settings
//! ```

mod client;
mod environment;
mod file;
mod notices;
mod providers;
mod system_properties;

pub use self::client::ClientProperties;
use crate::arguments::Arguments;
use crate::exit::Exit;
pub use environment::secret_variable;
use environment::{DEFAULT_CLUSTER_ID, Environment};
pub use file::{text, text_of};
use model::config::{self, BrokerSettings, JAAS_FILE};
use model::{ClusterId, CollectByInsert};
pub use notices::closest_name;
use providers::References;
use std::collections::BTreeMap;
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
    let mut given = pairs(file)?;
    let mut warnings = Vec::from_iter(notices::repeated(&given));
    if from_env {
        let mapped = environment.settings().map_err(Exit::Usage)?;
        given.extend(mapped.pairs);
        warnings.extend(mapped.warnings);
    }
    let mut given: BTreeMap<String, String> =
        given.into_iter().chain(set.iter().cloned()).collect_by_insert();
    // Kafka's scripts read KAFKA_OPTS outside of containers too.
    if let Some(path) = environment.jaas_file() {
        given.entry(JAAS_FILE.to_owned()).or_insert(path);
    }
    for (name, value) in environment.system_settings() {
        given.entry(name).or_insert(value);
    }
    let invalid = |errors: Vec<String>| Exit::Usage(errors.join("; "));
    let references = providers::resolve(&mut given, environment, is_read).map_err(invalid)?;
    let (mut settings, notices) = BrokerSettings::from_map(given)
        .map_err(|errors| invalid(errors.into_iter().map(|error| references.redact(error)).collect()))?;
    warnings.extend(notices::grouped(&notices));
    for check in [notices::superseded, notices::for_other_role, notices::literal] {
        warnings.extend(check(&settings));
    }
    check_directory(&settings, &references)?;
    // A directory that is formatted keeps its cluster id.
    if from_env && settings.cluster_id.is_none() && !is_formatted(&settings.log_dirs[0]) {
        settings.cluster_id = Some(ClusterId(DEFAULT_CLUSTER_ID.into()));
    }
    if settings.shards == 0 {
        settings.shards = std::thread::available_parallelism().map_or(1, |cores| cores.get() as u32);
    }
    advertise(&mut settings);
    Ok(Loaded { settings, references, warnings })
}

fn is_read(name: &str) -> bool {
    config::broker_entry(name).is_some()
}

fn check_directory(settings: &BrokerSettings, references: &References) -> Result<(), Exit> {
    if settings.log_dirs.len() > 1 || settings.metadata_log_dir != settings.log_dirs[0] {
        let why = "log.dirs must name exactly one directory, and metadata.log.dir must not name another: combine \
         several disks into one volume (LVM, RAID), or run one node per disk";
        return Err(Exit::Usage(why.to_owned()));
    }
    // A node that did not resolve the reference has stored its data under the literal name.
    let name = if settings.given.contains_key("log.dirs") { "log.dirs" } else { "log.dir" };
    match references.written(name).map(str::trim) {
        Some(literal) if is_formatted(Path::new(literal)) && !is_formatted(&settings.log_dirs[0]) => {
            Err(Exit::Usage(format!(
                "{name}: the node's data is in a directory that is literally named {literal}: move it to the \
                 path that the reference resolves to"
            )))
        }
        _ => Ok(()),
    }
}

fn is_formatted(dir: &Path) -> bool {
    dir.join("meta.properties").exists()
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
            format!("{name}={}", config::shown(name, self.references.written(name).unwrap_or(text)))
        };
        let given: Vec<String> = self.settings.given.iter().map(shown).collect();
        let given = if given.is_empty() { "default settings".to_owned() } else { given.join(", ") };
        format!("starting tidemark {} with {given}", env!("CARGO_PKG_VERSION"))
    }
}

/// The key-value pairs of the settings file, if there is one.
pub fn pairs(file: Option<&Path>) -> Result<Vec<(String, String)>, Exit> {
    let Some(path) = file else { return Ok(Vec::new()) };
    file::pairs(path)
        .map_err(|why| Exit::Usage(format!("cannot read the settings in {}: {why}", path.display())))
}

/// Advertises the machine's hostname for a listener without a host, as Kafka does. Like Kafka, the settings
/// reject an explicit wildcard address.
fn advertise(settings: &mut BrokerSettings) {
    let unnamed = settings.listeners.iter().any(|listener| listener.endpoint.host.is_empty());
    if !unnamed || !settings.advertised_listeners.is_empty() {
        return;
    }
    let Ok(name) = std::fs::read_to_string("/proc/sys/kernel/hostname") else { return };
    let name = name.trim();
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
