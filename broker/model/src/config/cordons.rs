//! Validation of `cordoned.log.dirs`, the log directories that get no new replicas (KIP-1066).

use super::BrokerSettings;
use super::value::ConfigError;
use std::path::{Path, PathBuf};

impl BrokerSettings {
    /// The name of the config that cordons log directories.
    pub const CORDONED_LOG_DIRS: &str = "cordoned.log.dirs";

    /// Checks that a value of `cordoned.log.dirs` is `*` alone, or has only entries of `log_dirs`.
    pub fn check_cordoned(text: &str, log_dirs: &[PathBuf]) -> Result<(), ConfigError> {
        let entries: Vec<&str> = text.split(',').map(str::trim).filter(|entry| !entry.is_empty()).collect();
        let is_unknown = |entry: &&&str| !log_dirs.iter().any(|dir| dir == Path::new(entry));
        let reason = match entries.iter().find(is_unknown) {
            None => return Ok(()),
            Some(_) if entries.iter().all(|entry| *entry == "*") => return Ok(()),
            Some(_) if entries.contains(&"*") => "* cannot be combined with other entries".to_owned(),
            Some(_) => "each entry must also be in log.dirs or log.dir".to_owned(),
        };
        Err(ConfigError::invalid(BrokerSettings::CORDONED_LOG_DIRS, text, reason))
    }
}

#[cfg(test)]
#[path = "cordons_test.rs"]
mod tests;
