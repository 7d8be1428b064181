//! The directories that a node uses, from `log.dirs` and `metadata.log.dir`.

use super::BrokerSettings;
use crate::time::Duration;
use std::path::{Path, PathBuf};

impl BrokerSettings {
    /// `log.dir.failure.timeout.ms`.
    pub fn log_dir_failure_timeout(&self) -> Duration {
        let configured = self.given.get("log.dir.failure.timeout.ms").and_then(|it| it.trim().parse().ok());
        // A year is as good as no limit, and cannot overflow the clock.
        Duration::from_millis(configured.unwrap_or(30_000_u64).min(365 * 86_400_000))
    }

    /// The directory with the metadata log: `metadata.log.dir`, or else the first of `log.dirs`.
    pub fn metadata_dir(&self) -> &Path {
        // A program may have replaced `log_dirs` alone.
        if self.given.contains_key("metadata.log.dir") { &self.metadata_log_dir } else { &self.log_dirs[0] }
    }

    /// The directories that the node opens: `log.dirs` in order, and then the metadata directory if it is
    /// not one of those. A node that is only a controller has just that directory.
    pub fn directories(&self) -> Vec<PathBuf> {
        let mut all = if self.roles.broker { self.log_dirs.clone() } else { Vec::new() };
        if !all.iter().any(|dir| dir == self.metadata_dir()) {
            all.push(self.metadata_dir().to_owned());
        }
        all
    }
}
