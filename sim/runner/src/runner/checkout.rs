//! What differs between a simulator in its checkout and an installed one: the scenarios and replay commands.
//!
//! An installed simulator has built-in copies of the scenarios, under paths such as `scenarios/NAME.toml`.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

// Defines `STANDALONE`, and `BUILT_IN` with each file's path and text.
include!(concat!(env!("OUT_DIR"), "/scenarios.rs"));

const CHECKOUT_SCENARIOS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../scenarios");

/// Whether the simulator uses the checkout that it was built in.
pub(super) fn is_used() -> bool {
    !STANDALONE && Path::new(CHECKOUT_SCENARIOS).join("swarm").is_dir()
}

/// The folder `scenarios` of the checkout, or else of the working directory.
pub(super) fn scenarios_dir() -> PathBuf {
    PathBuf::from(if is_used() { CHECKOUT_SCENARIOS } else { "scenarios" })
}

/// The command that runs a scenario, without its arguments.
pub(super) fn run_command() -> &'static str {
    if is_used() { "cargo xtask simulate" } else { "tidemark-sim run" }
}

/// Reads a file. If that fails, an installed simulator returns its built-in copy.
pub(super) fn read(path: &Path) -> io::Result<String> {
    std::fs::read_to_string(path).or_else(|error| {
        let copy = BUILT_IN.iter().find(|(name, _)| Path::new(name) == path).filter(|_| !is_used());
        copy.map(|(_, text)| (*text).to_owned()).ok_or(error)
    })
}

/// The sorted files of a folder that have this extension. A missing folder has none. An installed simulator
/// lists only its built-in files, because a folder `scenarios` may belong to another program.
pub(super) fn list(dir: &Path, extension: &str) -> Result<Vec<PathBuf>, String> {
    let mut paths: Vec<PathBuf> = if is_used() {
        match std::fs::read_dir(dir).and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect()) {
            Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
            paths => paths.map_err(|error| format!("{}: {error}", dir.display()))?,
        }
    } else {
        BUILT_IN.iter().map(|(name, _)| PathBuf::from(name)).filter(|it| it.parent() == Some(dir)).collect()
    };
    paths.retain(|path| path.extension().is_some_and(|found| found == extension));
    paths.sort();
    Ok(paths)
}
