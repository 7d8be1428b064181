//! Asks git for the files and commits of the checkout.

use crate::{cargo, dist};
use std::path::Path;
use std::process::Command;

/// The existing files that git tracks or would track, relative to the root.
pub(crate) fn files() -> Result<Vec<String>, String> {
    let mut files = paths(&["ls-files", "-z", "--cached", "--others", "--exclude-standard"])?;
    files.retain(|path| cargo::root().join(path).is_file());
    Ok(files)
}

/// The files that differ from the commit `base`, including deleted and untracked files. A moved file is
/// listed under both paths.
pub(crate) fn changed_since(base: &str) -> Result<Vec<String>, String> {
    let mut changed = paths(&["diff", "-z", "--name-only", "--no-renames", "--end-of-options", base, "--"])?;
    changed.extend(paths(&["ls-files", "-z", "--others", "--exclude-standard"])?);
    Ok(changed)
}

/// The hash of a commit, if the repository at `root` has it.
pub(crate) fn resolve(root: &Path, name: &str) -> Option<String> {
    line(root, &["rev-parse", "--verify", "--end-of-options", &format!("{name}^{{commit}}")])
}

/// The hash of HEAD, if no file of the working tree differs from it.
pub(crate) fn clean_head(root: &Path) -> Option<String> {
    line(root, &["status", "--porcelain", "--untracked-files=all"]).filter(String::is_empty)?;
    resolve(root, "HEAD")
}

fn line(root: &Path, args: &[&str]) -> Option<String> {
    Some(dist::output_of(Command::new("git").args(args).current_dir(root)).ok()?.trim().to_string())
}

fn paths(args: &[&str]) -> Result<Vec<String>, String> {
    let output = Command::new("git").args(args).current_dir(cargo::root()).output();
    let output = output.map_err(|why| format!("git: {why}"))?;
    if !output.status.success() {
        return Err(format!("git {}: {}", args[0], String::from_utf8_lossy(&output.stderr).trim_end()));
    }
    Ok(String::from_utf8_lossy(&output.stdout).split_terminator('\0').map(str::to_string).collect())
}
