//! The checks against the last release, whose files come from git.

pub(crate) mod names;
pub(crate) mod programs;
pub(crate) mod upgrade;

use crate::{cargo, dist, git};
use std::process::Command;

/// The commit of the last release.
const RELEASE: &str = "23f74bbc";

/// A git command in a repository that has the release.
fn git_with_release() -> Result<Command, String> {
    if git::resolve(&cargo::root(), RELEASE).is_none() {
        return Err(format!(
            "the repository lacks {RELEASE}, the commit of the last release: in a shallow clone, run \
             `git fetch --unshallow`"
        ));
    }
    let mut command = Command::new("git");
    command.current_dir(cargo::root());
    Ok(command)
}

/// A file of the release. `path` is relative to the root.
fn released_file(path: &str) -> Result<String, String> {
    dist::output_of(git_with_release()?.args(["show", &format!("{RELEASE}:{path}")]))
}

/// A file of the working tree. `path` is relative to the root.
fn current_file(path: &str) -> Result<String, String> {
    std::fs::read_to_string(cargo::root().join(path)).map_err(|why| format!("{path}: {why}"))
}
