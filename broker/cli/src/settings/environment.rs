//! Settings from the `KAFKA_*` and `CLUSTER_ID` variables, mapped as Apache Kafka's container images map
//! them, and from Bitnami's `KAFKA_CFG_*`.

use super::file::{self, Property};
use super::redaction::is_known;
use super::{Problems, bitnami, system_properties};
use model::CollectByInsert;
use model::config::{Kind, broker_entry};
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

/// The cluster id that the images use when `CLUSTER_ID` is not set.
pub const DEFAULT_CLUSTER_ID: &str = "5L6g3nShT-eMCtK--X86sw";

const CLUSTER_ID: &str = "CLUSTER_ID";

/// The prefix of Bitnami's variables for settings.
pub const CFG_PREFIX: &str = "KAFKA_CFG_";
/// Older variables of Bitnami's image, each with its setting.
const BITNAMI_ALIASES: [(&str, &str); 3] = [
    ("KAFKA_LOGS_DIRS", "log.dirs"),
    ("KAFKA_MAX_MESSAGE_BYTES", "message.max.bytes"),
    ("KAFKA_SEGMENT_BYTES", "log.segment.bytes"),
];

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
#[derive(Clone, Debug, Default)]
pub struct Environment(BTreeMap<String, OsString>);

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

    /// The path in a variable, unless it is unset or empty.
    pub fn path(&self, name: &str) -> Option<PathBuf> {
        self.0.get(name).filter(|value| !value.is_empty()).map(PathBuf::from)
    }

    /// The value of a variable, or the empty string. Bytes that are not UTF-8 are replaced.
    pub fn lossy(&self, name: &str) -> String {
        self.0.get(name).map(|value| value.to_string_lossy().into_owned()).unwrap_or_default()
    }

    /// This environment, in which Bitnami's `NAME_FILE` has set `NAME` to the content of that file.
    pub fn with_secret_files(&self, problems: &mut Problems) -> Environment {
        let mut resolved = self.clone();
        for (variable, path) in &self.0 {
            let Some(name) = variable.strip_suffix("_FILE") else { continue };
            let is_read = match name.starts_with(CFG_PREFIX) {
                true => is_known(&setting_name(name)),
                false => bitnami::is_own(name) || [KAFKA_OPTS, "JAVA_TOOL_OPTIONS"].contains(&name),
            };
            if !is_read || name == "KAFKA_TLS_TRUSTSTORE" {
                continue;
            }
            resolved.0.remove(variable);
            match file::text(Path::new(path)) {
                _ if path.is_empty() => {}
                Ok(text) => {
                    drop(resolved.0.insert(name.to_owned(), text.trim_end_matches(['\r', '\n']).into()))
                }
                // The error omits the path, in case the variable holds the secret itself.
                Err(why) => problems.errors.push(format!("{variable} must name a file: {why}")),
            }
        }
        resolved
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
        let path = file::without_scheme(path);
        (!path.is_empty()).then(|| path.to_owned())
    }

    /// The settings for the truststore and the proxies that the JVM's variables name.
    pub fn system_settings(&self) -> Vec<(String, String)> {
        let values = super::java_security::VARIABLES.map(|variable| self.lossy(variable));
        system_properties::settings(&values.iter().flat_map(|it| it.split_whitespace()).collect::<Vec<_>>())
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

    /// Maps the variables to settings. `in_file` are the properties of the settings file. Warnings and errors
    /// name variables and never their values.
    pub fn settings(&self, in_file: &[Property], problems: &mut Problems) -> Vec<Property> {
        self.settings_with_secrets_in(Path::new(SECRETS_DIR), in_file, problems)
    }

    fn settings_with_secrets_in(
        &self,
        secrets: &Path,
        in_file: &[Property],
        problems: &mut Problems,
    ) -> Vec<Property> {
        let mut mapped: BTreeMap<String, (&str, Property)> = BTreeMap::new();
        let mut variables = self.setting_variables();
        // A setting's own variable overrides the one that names a file for it.
        variables.sort_by_key(|variable| SECRET_FILES.iter().all(|(name, _)| name != variable));
        for variable in variables {
            let property = match self.property(variable, secrets, &mut problems.warnings) {
                Ok(Some(property)) => property,
                Ok(None) => continue,
                Err(why) => {
                    problems.errors.push(why);
                    continue;
                }
            };
            let differs = |other: &Property| other.value.trim() != property.value.trim();
            // Bitnami's image ignores the variables if a file is mounted, and Apache's overrides the file.
            let from_file = in_file.iter().rfind(|it| it.name == property.name);
            if variable.starts_with(CFG_PREFIX) && from_file.is_some_and(differs) {
                problems
                    .errors
                    .push(format!("{variable} and the settings file differ: remove one of the values"));
            }
            if let Some((other, earlier)) = mapped.get(&property.name)
                && differs(earlier)
                && (variable.starts_with(CFG_PREFIX) || other.starts_with(CFG_PREFIX))
            {
                problems.errors.push(format!("{other} and {variable} differ: remove one"));
            }
            mapped.insert(property.name.clone(), (variable, property));
        }
        problems.warnings.extend(self.jvm_warning());
        mapped.into_values().map(|(_, property)| property).collect()
    }

    /// The setting that one variable gives, if any.
    fn property(
        &self,
        variable: &str,
        secrets: &Path,
        warnings: &mut Vec<String>,
    ) -> Result<Option<Property>, String> {
        let value = self.get(variable)?.unwrap_or_default();
        let literal = |name: &str, value: String| Ok(Some(Property::from((name.to_owned(), value))));
        let secret_file = SECRET_FILES.into_iter().find(|(name, _)| *name == variable);
        let is_bitnami = || self.0.keys().any(|name| name.starts_with(CFG_PREFIX));
        let alias = BITNAMI_ALIASES.into_iter().find(|(name, _)| *name == variable && is_bitnami());
        let name = alias.map_or_else(|| setting_name(variable), |(_, setting)| setting.to_owned());
        let is_optional = ["listeners", "advertised.listeners", "log.dirs", "log.dir"]
            .contains(&name.as_str())
            || variable == CLUSTER_ID
            || secret_file.is_some();
        if bitnami::is_own(variable) || value.is_empty() && is_optional {
            return Ok(None);
        }
        if variable == CLUSTER_ID {
            return literal("tidemark.cluster.id", value.to_owned());
        }
        if let Some((_, setting)) = secret_file {
            let path = secrets.join(value);
            // The error omits the name, in case the variable holds the password itself.
            let unreadable = |why| format!("{variable} must name a file in {}: {why}", secrets.display());
            return match setting.ends_with(".location") {
                true => literal(setting, path.display().to_string()),
                false => literal(setting, file::text(&path).map_err(unreadable)?.trim().to_owned()),
            };
        }
        // The images write the value into server.properties, so that format's escapes apply to it.
        let lines = file::parse(&format!("key={value}")).map_err(|why| format!("{variable}: {why}"))?;
        if lines.iter().skip(1).any(|line| line.name.contains('.') && is_known(&line.name)) {
            return Err(format!(
                "{variable} has another setting on a later line: give that its own variable"
            ));
        }
        if lines.len() > 1 {
            warnings.push(format!("{variable} has several lines: all but the first are ignored"));
        }
        Ok(lines.into_iter().next().map(|first| Property { name, lines: None, ..first }))
    }

    fn jvm_warning(&self) -> Option<String> {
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
        (!for_jvm.is_empty())
            .then(|| format!("variables for the JVM, which are ignored: {}", for_jvm.join(", ")))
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
    let bitnami = variable.strip_prefix(CFG_PREFIX);
    let name = bitnami.or(variable.strip_prefix("KAFKA_")).unwrap_or(variable).to_lowercase();
    let name = name.replace('_', ".").replace("...", "-").replace("..", "_");
    // Bitnami has no escapes, but knows the listeners that are named after a protocol.
    let joined = name.replacen(".name.sasl.ssl.", ".name.sasl_ssl.", 1);
    let joined = joined.replacen(".name.sasl.plaintext.", ".name.sasl_plaintext.", 1);
    if bitnami.is_some() && is_known(&joined) { joined } else { name }
}

#[cfg(test)]
#[path = "environment_test.rs"]
mod tests;
