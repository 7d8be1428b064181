//! Remembers the last commit that passed `cargo xtask check` or `cargo xtask ci`. It is the base of the next
//! `check`, so that a commit or a merge hides no change from it.

use crate::{Outcome, cargo, dist, git};
use std::path::{Path, PathBuf};

/// The recorded commit, if there is one and the repository still has it.
pub(crate) fn commit() -> Option<String> {
    recorded(&cargo::root(), &file())
}

fn recorded(root: &Path, file: &Path) -> Option<String> {
    git::resolve(root, std::fs::read_to_string(file).ok()?.trim())
}

fn file() -> PathBuf {
    cargo::target_dir().join("last-passed-commit")
}

/// The commit that a run is about to test. It has none if the working tree differs from HEAD.
pub(crate) struct Candidate(Option<String>);

impl Candidate {
    pub(crate) fn now() -> Candidate {
        Candidate(git::clean_head(&cargo::root()))
    }

    /// Records that the commit has passed, unless the working tree has changed during the run.
    pub(crate) fn record(self) -> Outcome {
        self.record_in(&cargo::root(), &file())
    }

    fn record_in(self, root: &Path, file: &Path) -> Outcome {
        match self.0.filter(|commit| git::clean_head(root).as_ref() == Some(commit)) {
            Some(commit) => dist::write(file, &format!("{commit}\n")),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
#[path = "last_passed_test.rs"]
mod tests;
