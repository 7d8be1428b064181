//! The directories that a node uses, from `log.dirs` and `metadata.log.dir`.

use super::BrokerSettings;
use std::path::{Path, PathBuf};

impl BrokerSettings {
    /// The directory with the metadata log: `metadata.log.dir`, or else the first of `log.dirs`.
    #[doc(hidden)]
    pub fn metadata_dir(&self) -> &Path {
        // A program may have replaced `log_dirs` alone.
        if self.given.contains_key("metadata.log.dir") { &self.metadata_log_dir } else { &self.log_dirs[0] }
    }

    /// The directories that the node opens: `log.dirs` in order, and then the metadata directory if it is
    /// not one of those. A node that is only a controller has just that directory.
    #[doc(hidden)]
    pub fn directories(&self) -> Vec<PathBuf> {
        let mut all = if self.roles.broker { self.log_dirs.clone() } else { Vec::new() };
        if !all.iter().any(|dir| dir == self.metadata_dir()) {
            all.push(self.metadata_dir().to_owned());
        }
        all
    }
}
