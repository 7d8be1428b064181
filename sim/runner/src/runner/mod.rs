//! Runs scenarios outside of any simulation: one seed, or many in child processes.

mod app;
mod arguments;
mod checkout;
mod command;
mod cores;
mod coverage;
mod effects;
mod failure_groups;
mod history;
mod hunt;
mod input;
mod known;
mod many;
mod one;
mod queue;
mod regressions;
mod replay;
mod report;
mod results;
mod schedule;
mod shrink;
mod source;
mod totals;
mod traces;
mod unused_defaults;
mod worker;

pub use command::main;
pub use one::{SeedResult, printable, run_extended};
pub use regressions::read as read_scenario;
pub use report::render_report;

use checkout::scenarios_dir;
use sim_scenario::scenario::distribution::Distribution;
use std::path::Path;

/// The distribution with this name or former name, or in the file with this path.
fn distribution(name: &str) -> Result<Distribution, String> {
    if name.ends_with(".toml") {
        let text = checkout::read(Path::new(name)).map_err(|e| format!("{name}: {e}"))?;
        return parse_with_any_name(Path::new(name), &text);
    }
    read(name).or_else(|error| {
        let mut all = names().into_iter().filter_map(|name| read(&name).ok());
        all.find(|distribution| distribution.former_name.as_deref() == Some(name)).ok_or(error)
    })
}

/// Reads `scenarios/{name}.toml`.
fn read(name: &str) -> Result<Distribution, String> {
    let path = scenarios_dir().join(format!("{name}.toml"));
    let text = checkout::read(&path)
        .map_err(|e| format!("{}: {e}; available scenarios: {}", path.display(), names().join(", ")))?;
    let distribution = parse(&path, &text)?;
    if distribution.name != name {
        return Err(format!(
            "{} has name = {}, which does not match its file name",
            path.display(),
            distribution.name
        ));
    }
    Ok(distribution)
}

/// Parses a file whose scenario need not be named after it.
fn parse_with_any_name(path: &Path, text: &str) -> Result<Distribution, String> {
    let distribution = parse(path, text)?;
    // The files of failed seeds are named after the scenario.
    if distribution.name.contains('/') {
        return Err(format!("{}: the name must not contain a slash", path.display()));
    }
    Ok(distribution)
}

fn parse(path: &Path, text: &str) -> Result<Distribution, String> {
    let distribution = Distribution::from_toml(text).map_err(|e| format!("{}: {e}", path.display()))?;
    for config in distribution.unknown_configs() {
        eprintln!("warning: {}: brokers have no config {config:?}, so it has no effect", path.display());
    }
    Ok(distribution)
}

/// The distributions that `all` runs: those not marked as heavy.
fn all() -> Result<Vec<Distribution>, String> {
    let mut all = names().iter().map(|name| distribution(name)).collect::<Result<Vec<_>, _>>()?;
    all.retain(|distribution| !distribution.heavy);
    Ok(all)
}

/// The names of all distributions, sorted.
fn names() -> Vec<String> {
    let paths = checkout::list(&scenarios_dir(), "toml").unwrap_or_default();
    let mut names: Vec<String> =
        paths.iter().filter_map(|path| Some(path.file_stem()?.to_str()?.to_string())).collect();
    names.sort();
    names
}

#[cfg(test)]
#[path = "runner_test.rs"]
mod tests;
