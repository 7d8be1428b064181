//! Settings from the `KAFKA_*` and `CLUSTER_ID` variables, mapped as Apache Kafka's container images map
//! them.

use super::{file, system_properties};
use model::CollectByInsert;
use model::config::{Kind, broker_entry, properties};
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::Path;

/// The cluster id that the images use when `CLUSTER_ID` is not set.
pub const DEFAULT_CLUSTER_ID: &str = "5L6g3nShT-eMCtK--X86sw";

const CLUSTER_ID: &str = "CLUSTER_ID";
const LISTENERS: &str = "KAFKA_LISTENERS";
const ADVERTISED_LISTENERS: &str = "KAFKA_ADVERTISED_LISTENERS";

const KAFKA_OPTS: &str = "KAFKA_OPTS";
/// The JVM option that names the JAAS file.
const JAAS_OPTION: &str = "-Djava.security.auth.login.config=";
/// The prefix of the variables in which `tidemark local` passes secret settings to its nodes.
const SECRET_PREFIX: &str = "TIDEMARK_LOCAL_SECRET_";

/// The directory in which the images expect keystores and password files.
const SECRETS_DIR: &str = "/etc/kafka/secrets";
/// Variables that name a file in [`SECRETS_DIR`], each with the setting that it gives: a location is the
/// file's path, and a password is its content.
const SECRET_FILES: [(&str, &str); 5] = [
    ("KAFKA_SSL_KEYSTORE_FILENAME", "ssl.keystore.location"),
    ("KAFKA_SSL_TRUSTSTORE_FILENAME", "ssl.truststore.location"),
    ("KAFKA_SSL_KEY_CREDENTIALS", "ssl.key.password"),
    ("KAFKA_SSL_KEYSTORE_CREDENTIALS", "ssl.keystore.password"),
    ("KAFKA_SSL_TRUSTSTORE_CREDENTIALS", "ssl.truststore.password"),
];

/// Variables that the images do not map to settings. They configure the JVM, its logging or the image.
const NOT_SETTINGS: &[&str] = &[
    "KAFKA_GC_LOG_OPTS",
    "KAFKA_HEAP_OPTS",
    "KAFKA_JMX_HOSTNAME",
    "KAFKA_JMX_OPTS",
    "KAFKA_JVM_PERFORMANCE_OPTS",
    "KAFKA_LOG4J_LOGGERS",
    "KAFKA_LOG4J_OPTS",
    "KAFKA_LOG4J_ROOT_LOGLEVEL",
    "KAFKA_OPTS",
    "KAFKA_TOOLS_LOG4J_LOGLEVEL",
    "KAFKA_VERSION",
];

/// A copy of the process's environment.
#[derive(Debug, Default)]
pub struct Environment(BTreeMap<String, OsString>);

/// The result of mapping the variables.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Mapped {
    /// The settings.
    pub pairs: Vec<(String, String)>,
    /// Warnings for the operator. They name variables and never their values.
    pub warnings: Vec<String>,
}

impl<K: Into<OsString>, V: Into<OsString>> FromIterator<(K, V)> for Environment {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(variables: I) -> Environment {
        let variable = |(name, value): (K, V)| (name.into().to_string_lossy().into_owned(), value.into());
        Environment(variables.into_iter().map(variable).collect_by_insert())
    }
}

impl Environment {
    /// The value of a variable, if it is set. Fails if the value is not UTF-8.
    pub fn get(&self, name: &str) -> Result<Option<&str>, String> {
        let not_text = || format!("the environment variable {name} is not valid UTF-8");
        self.0.get(name).map(|value| value.to_str().ok_or_else(not_text)).transpose()
    }

    /// The names of the variables that `--settings-from-env` reads.
    pub fn setting_variables(&self) -> Vec<&str> {
        let is_setting =
            |name: &&str| *name == CLUSTER_ID || name.starts_with("KAFKA_") && !NOT_SETTINGS.contains(name);
        self.0.keys().map(String::as_str).filter(is_setting).collect()
    }

    /// The JAAS file that `KAFKA_OPTS` names. As in Java, the value may be a `file:` URL and start with `=`.
    pub fn jaas_file(&self) -> Option<String> {
        let path = self.jvm_options().filter_map(|option| option.strip_prefix(JAAS_OPTION)).last()?;
        let path = path.trim_start_matches('=');
        let path = path.strip_prefix("file://").or(path.strip_prefix("file:")).unwrap_or(path);
        (!path.is_empty()).then(|| path.to_owned())
    }

    /// The settings for the truststore and the proxies that `KAFKA_OPTS` names.
    pub fn system_settings(&self) -> Vec<(String, String)> {
        system_properties::settings(&self.jvm_options().collect::<Vec<_>>())
    }

    fn jvm_options(&self) -> impl Iterator<Item = &str> {
        self.get(KAFKA_OPTS).ok().flatten().unwrap_or_default().split_whitespace()
    }

    /// The settings in the variables of [`secret_variable`].
    pub fn secret_settings(&self) -> impl Iterator<Item = (String, String)> {
        self.0.iter().filter_map(|(name, value)| {
            Some((name.strip_prefix(SECRET_PREFIX)?.to_owned(), value.to_str()?.to_owned()))
        })
    }

    /// The non-empty variables whose names start with `prefix`, as properties. The values are literal.
    pub fn prefixed(&self, prefix: &str) -> Result<Vec<(String, String)>, String> {
        let mut pairs = Vec::new();
        for (name, rest) in self.0.keys().filter_map(|name| Some((name, name.strip_prefix(prefix)?))) {
            let value = self.get(name)?.filter(|value| !value.is_empty());
            pairs.extend(value.map(|value| (setting_name(rest), value.to_owned())));
        }
        Ok(pairs)
    }

    /// Maps the variables to settings.
    pub fn settings(&self) -> Result<Mapped, String> {
        self.settings_with_secrets_in(Path::new(SECRETS_DIR))
    }

    fn settings_with_secrets_in(&self, secrets: &Path) -> Result<Mapped, String> {
        let mut mapped = Mapped::default();
        let mut variables = BTreeMap::new();
        for name in self.setting_variables() {
            variables.insert(name, self.get(name)?.unwrap_or_default().to_owned());
        }
        if let Some(id) = variables.remove(CLUSTER_ID).filter(|id| !id.is_empty()) {
            mapped.pairs.push(("tidemark.cluster.id".to_owned(), id));
        }
        let non_empty = |name: &str| variables.get(name).filter(|value| !value.is_empty()).cloned();
        let is_controller = non_empty("KAFKA_PROCESS_ROLES").is_some_and(|roles| roles == "controller");
        match (non_empty(LISTENERS), non_empty(ADVERTISED_LISTENERS)) {
            (_, None) if is_controller => drop(variables.remove(ADVERTISED_LISTENERS)),
            (None, Some(advertised)) if !is_controller => {
                variables.insert(LISTENERS, on_all_interfaces(&advertised));
                mapped.warnings.push(format!(
                    "{LISTENERS} is not set: the node listens on all interfaces, on the ports of \
                     {ADVERTISED_LISTENERS}"
                ));
            }
            _ => {}
        }
        for (variable, setting) in SECRET_FILES {
            let Some(name) = variables.remove(variable).filter(|name| !name.is_empty()) else { continue };
            let path = secrets.join(name);
            // The error omits the name, in case the variable holds the password itself.
            let unreadable = |why| format!("{variable} must name a file in {}: {why}", secrets.display());
            let value = match setting.ends_with(".location") {
                true => path.display().to_string(),
                false => file::text(&path).map_err(unreadable)?.trim().to_owned(),
            };
            mapped.pairs.push((setting.to_owned(), value));
        }
        for (variable, value) in variables {
            // The images write the value into server.properties, so that format's escapes apply to it.
            let lines = properties::parse(&format!("key={value}"));
            let mut lines = lines.map_err(|error| format!("{variable}: {error}"))?.into_iter();
            mapped.pairs.extend(lines.next().map(|(_, value)| (setting_name(variable), value)));
            if lines.next().is_some() {
                mapped.warnings.push(format!("{variable} has several lines: all but the first are ignored"));
            }
        }
        let is_for_jvm = |name: &&str| *name != "KAFKA_VERSION" && self.0.contains_key(*name);
        let mut for_jvm: Vec<&str> = NOT_SETTINGS.iter().copied().filter(is_for_jvm).collect();
        if self.jaas_file().is_some() || !self.system_settings().is_empty() {
            for_jvm.retain(|name| *name != KAFKA_OPTS);
            if self
                .jvm_options()
                .any(|option| !option.starts_with(JAAS_OPTION) && !system_properties::is_read(option))
            {
                for_jvm.push("KAFKA_OPTS (except for its JAAS file, truststore and proxies)");
            }
        }
        if !for_jvm.is_empty() {
            mapped.warnings.push(format!("variables for the JVM, which are ignored: {}", for_jvm.join(", ")));
        }
        Ok(mapped)
    }
}

/// The variable that passes a setting to a node of `tidemark local`, if the setting is a secret.
pub fn secret_variable(setting: &str) -> Option<String> {
    let is_secret = broker_entry(setting)
        .map_or(setting.contains("password") || setting.contains("secret"), |entry| {
            entry.kind == Kind::Password
        });
    is_secret.then(|| format!("{SECRET_PREFIX}{setting}"))
}

/// The setting that a variable names: `_` stands for `.`, `__` for `_` and `___` for `-`.
fn setting_name(variable: &str) -> String {
    let name = variable.strip_prefix("KAFKA_").unwrap_or(variable).to_lowercase();
    name.replace('_', ".").replace("...", "-").replace("..", "_")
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
#[path = "environment_test.rs"]
mod tests;
