//! Parses `--name value` options, and a command to start after `--`.

use std::collections::BTreeMap;
use std::str::FromStr;

/// The parsed command line.
pub(crate) struct Arguments {
    options: BTreeMap<String, String>,
    /// The words after `--`.
    pub(crate) command: Vec<String>,
}

impl Arguments {
    pub(crate) fn parse(mut words: impl Iterator<Item = String>) -> Result<Arguments, String> {
        let mut options = BTreeMap::new();
        while let Some(word) = words.next() {
            if word == "--" {
                break;
            }
            let name = word.strip_prefix("--").ok_or_else(|| format!("{word:?} is not an option"))?;
            let value = words.next().ok_or_else(|| format!("--{name} requires a value"))?;
            options.insert(name.to_string(), value);
        }
        Ok(Arguments { options, command: words.collect() })
    }

    /// The value of a required option.
    pub(crate) fn text(&self, name: &str) -> Result<&str, String> {
        self.options.get(name).map(String::as_str).ok_or_else(|| format!("--{name} is missing"))
    }

    /// The value of an option, or `default`.
    pub(crate) fn or<T: FromStr>(&self, name: &str, default: T) -> Result<T, String> {
        match self.options.get(name) {
            None => Ok(default),
            Some(text) => text.parse().map_err(|_| format!("invalid value for --{name}: {text:?}")),
        }
    }

    /// The value of an option, if it was given.
    pub(crate) fn maybe<T: FromStr>(&self, name: &str) -> Result<Option<T>, String> {
        let Some(text) = self.options.get(name) else { return Ok(None) };
        text.parse().map(Some).map_err(|_| format!("invalid value for --{name}: {text:?}"))
    }
}
