//! Kafka's config providers (KIP-421): `${provider:path:key}` in a value is replaced from the environment, a
//! properties file or a directory of files.
//!
//! Kafka keeps a reference that it cannot resolve as literal text. Tidemark rejects it in a setting that it
//! reads, so that a node never stores its data in a directory named `${env:DATA_DIR}`.

use super::environment::Environment;
use super::file;
use super::redaction::{is_plain, is_secret, replace_words};
use model::config::ConfigError;
use regex_lite::Regex;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

const PROVIDERS: &str = "config.providers";
const PACKAGE: &str = "org.apache.kafka.common.config.provider.";

/// A declared provider, with the limit that its parameter puts on it.
enum Provider {
    /// `EnvVarConfigProvider`, with `allowlist.pattern`.
    Env(Option<Regex>),
    /// `FileConfigProvider`, with `allowed.paths`.
    File(AllowedPaths),
    /// `DirectoryConfigProvider`, with `allowed.paths`.
    Directory(AllowedPaths),
}

/// The canonical paths below which a provider may read. Empty for no limit.
struct AllowedPaths(Vec<PathBuf>);

/// What the providers supplied. A supplied value may be a secret, so messages show the reference instead.
#[derive(Debug, Default)]
pub struct References {
    /// The text as written of each setting that contained a reference.
    written: BTreeMap<String, String>,
    /// The value of each reference.
    values: BTreeMap<String, String>,
}

/// Resolves the references in `pairs`, and removes the settings that declare the providers. The errors name
/// every provider that is at fault, and every such reference in a setting for which `is_read` is true.
pub fn resolve(
    pairs: &mut BTreeMap<String, String>,
    environment: &Environment,
    is_read: fn(&str) -> bool,
) -> Result<References, Vec<String>> {
    let providers = declared(pairs)?;
    let (mut references, mut errors) = (References::default(), Vec::new());
    for (name, text) in pairs.iter_mut() {
        let (mut resolved, mut rest) = (String::new(), text.as_str());
        while let Some((before, reference, after)) = next_reference(rest) {
            resolved += before;
            match value_of(reference, &providers, environment) {
                Ok(value) => {
                    resolved += &value;
                    references.written.insert(name.clone(), text.clone());
                    references.values.insert(reference.to_owned(), value);
                }
                Err(_) if is_read(name) && may_be_secret(name, reference, &providers) => {
                    errors.push(format!(
                        "{name}: cannot resolve text of the form ${{provider:key}}: declare the provider in \
                     {PROVIDERS}, and give no default"
                    ))
                }
                Err(why) if is_read(name) => {
                    errors.push(format!("{name}: cannot resolve {reference}: {why}"))
                }
                Err(_) => resolved += reference,
            }
            rest = after;
        }
        *text = resolved + rest;
    }
    if errors.is_empty() { Ok(references) } else { Err(errors) }
}

/// Whether text that has the form of a reference may be a part of a password, or a default for one.
fn may_be_secret(name: &str, reference: &str, providers: &BTreeMap<String, Provider>) -> bool {
    let parts: Vec<&str> = reference[2..].split(':').collect();
    let expected = match providers.get(parts[0]) {
        None => 0,
        Some(Provider::Env(_)) => 2,
        Some(Provider::File(_) | Provider::Directory(_)) => 3,
    };
    !is_plain(name, reference) || is_secret(name) && parts.len() != expected
}

/// Splits `text` around its first `${…}` that contains a colon.
fn next_reference(text: &str) -> Option<(&str, &str, &str)> {
    text.match_indices("${").find_map(|(start, _)| {
        let end = start + text[start..].find('}')? + 1;
        text[start..end].contains(':').then(|| (&text[..start], &text[start..end], &text[end..]))
    })
}

fn value_of(
    reference: &str,
    providers: &BTreeMap<String, Provider>,
    environment: &Environment,
) -> Result<String, String> {
    let (name, rest) = reference[2..reference.len() - 1].split_once(':').expect("a reference has a colon");
    let (path, key) = rest.split_once(':').unwrap_or(("", rest));
    match providers.get(name) {
        None => Err(format!(
            "unknown config provider {name}: declare it in {PROVIDERS} and {PROVIDERS}.{name}.class"
        )),
        Some(Provider::Env(_)) if !path.is_empty() => {
            Err("the environment provider takes a variable's name, and no path or default".to_owned())
        }
        Some(Provider::Env(Some(pattern))) if !pattern.is_match(key) => {
            Err(format!("{key} does not match the provider's allowlist.pattern"))
        }
        Some(Provider::Env(_)) => match environment.get(key)? {
            Some(value) => Ok(value.to_owned()),
            None => Err(format!("the environment variable {key} is not set")),
        },
        Some(_) if path.is_empty() => Err(format!("expected ${{{name}:PATH:KEY}}")),
        Some(Provider::File(allowed)) => {
            let pairs = file::pairs(&allowed.check(path)?)?;
            let value = pairs.into_iter().rfind(|(known, _)| known == key).map(|(_, value)| value);
            value.ok_or_else(|| format!("the file has no key {key}"))
        }
        Some(Provider::Directory(_)) if Path::new(key).file_name().is_none_or(|file| file != key) => {
            Err("the key must be the name of a file in the directory".to_owned())
        }
        Some(Provider::Directory(allowed)) => file::text(&allowed.check(path)?.join(key)),
    }
}

/// Takes the declarations of the providers out of `pairs`. Parameters that no provider reads stay, and the
/// caller reports them as unknown settings.
fn declared(pairs: &mut BTreeMap<String, String>) -> Result<BTreeMap<String, Provider>, Vec<String>> {
    let names = pairs.remove(PROVIDERS).unwrap_or_default();
    let (mut providers, mut errors) = (BTreeMap::new(), Vec::new());
    for name in names.split(',').map(str::trim) {
        let mut take = |suffix: &str| pairs.remove(&format!("{PROVIDERS}.{name}.{suffix}"));
        // As in Kafka, a name without a class declares nothing.
        let Some(class) = take("class") else { continue };
        let provider = match class.trim().strip_prefix(PACKAGE) {
            Some("EnvVarConfigProvider") => {
                take("param.allowlist.pattern").map(whole_match).transpose().map(Provider::Env)
            }
            Some("FileConfigProvider") => AllowedPaths::new(take("param.allowed.paths")).map(Provider::File),
            Some("DirectoryConfigProvider") => {
                AllowedPaths::new(take("param.allowed.paths")).map(Provider::Directory)
            }
            _ => Err(format!(
                "the class {} is not supported: use {PACKAGE}EnvVarConfigProvider, FileConfigProvider or \
                 DirectoryConfigProvider",
                class.trim()
            )),
        };
        match provider {
            Ok(provider) => drop(providers.insert(name.to_owned(), provider)),
            Err(why) => errors.push(format!("config provider {name}: {why}")),
        }
    }
    if errors.is_empty() { Ok(providers) } else { Err(errors) }
}

/// Compiles a pattern that must match a variable's whole name.
fn whole_match(pattern: String) -> Result<Regex, String> {
    let compiled = Regex::new(&pattern).and_then(|_| Regex::new(&format!("^(?:{pattern})$")));
    compiled.map_err(|error| format!("invalid allowlist.pattern {pattern}: {error}"))
}

impl AllowedPaths {
    fn new(list: Option<String>) -> Result<AllowedPaths, String> {
        let Some(list) = list.filter(|list| !list.is_empty()) else { return Ok(AllowedPaths(Vec::new())) };
        let canonical = |path: &str| match Path::new(path.trim()) {
            path if path.is_relative() => Err(format!("allowed.paths: {path:?} is not absolute")),
            path => path.canonicalize().map_err(|error| format!("allowed.paths: {path:?}: {error}")),
        };
        list.split(',').map(canonical).collect::<Result<_, _>>().map(AllowedPaths)
    }

    /// The path to read, with symbolic links resolved, if it is below an allowed path.
    fn check(&self, path: &str) -> Result<PathBuf, String> {
        if self.0.is_empty() {
            return Ok(path.into());
        }
        let real = Path::new(path).canonicalize().map_err(|error| error.to_string())?;
        match self.0.iter().any(|allowed| real.starts_with(allowed)) {
            true => Ok(real),
            false => Err("the path is outside the provider's allowed.paths".to_owned()),
        }
    }
}

impl References {
    /// The text as written of a setting that contained a reference.
    pub fn written(&self, name: &str) -> Option<&str> {
        self.written.get(name).map(String::as_str)
    }

    /// The message for `error`, with references in place of the values that providers supplied.
    pub fn redact(&self, error: ConfigError) -> String {
        match error {
            ConfigError::Invalid { name, value, reason } => {
                let value = self.written(&name).map_or(value, str::to_owned);
                ConfigError::Invalid { name, value, reason }.to_string()
            }
            other => self.redact_text(&other.to_string()),
        }
    }

    /// A message with references in place of the values that providers supplied.
    pub fn redact_text(&self, message: &str) -> String {
        replace_words(
            message,
            self.values.iter().map(|(reference, value)| (reference.as_str(), value.trim())),
        )
    }
}

#[cfg(test)]
#[path = "providers_test.rs"]
mod tests;
