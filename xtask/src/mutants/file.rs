//! Parses the TOML files of mutants.

use std::collections::BTreeMap;
use std::path::Path;

/// The mutants that each name a scenario and an invariant, relative to the root.
pub(crate) const TARGETED_SET: &str = "scenarios/mutants";
/// The mutants that name neither.
pub(crate) const BLIND_SET: &str = "scenarios/blind";
/// All sets of such mutants. Each has a score of its own.
pub(crate) const BLIND_SETS: [&str; 6] = [
    BLIND_SET,
    "scenarios/unseen",
    "scenarios/unseen-2",
    "scenarios/unseen-3",
    "scenarios/unseen-4",
    "scenarios/tiered",
];
/// The start of a scenario name that selects a machine of `sim/cores`.
pub(crate) const CORE_PREFIX: &str = "core.";

/// The keys that a file must have, beside those of its edit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Keys {
    /// `invariant`, `scenario` and `seeds_max`.
    Targeted,
    /// None. The keys of a targeted mutant are allowed.
    Edit,
}

/// A bug to inject.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Mutant {
    /// The file's name without `.toml`.
    pub(crate) id: String,
    /// The origin of the bug: an issue, a paper or other reference, or `own` if it comes from this project.
    pub(crate) source: String,
    /// The file to edit, relative to the root.
    pub(crate) file: String,
    /// The text to replace, which must occur exactly once.
    pub(crate) find: String,
    /// The replacement text.
    pub(crate) replace: String,
    /// The invariant (or checker) that must fail.
    pub(crate) invariant: String,
    /// The scenario that exposes it: a file in `scenarios`, `swarm` or `core.NAME`.
    pub(crate) scenario: String,
    /// The maximum number of seeds to try.
    pub(crate) seeds_max: u64,
    /// The reason why it cannot be applied yet.
    pub(crate) not_applicable: Option<String>,
}

impl Mutant {
    /// Returns `text` with the edit applied.
    pub(crate) fn apply(&self, text: &str) -> Result<String, String> {
        match text.matches(self.find.as_str()).count() {
            1 => Ok(text.replacen(&self.find, &self.replace, 1)),
            count => Err(format!("the text to replace occurs {count} times in {}", self.file)),
        }
    }
}

/// All mutants of a folder, by id.
pub(crate) fn all(folder: &Path, required: Keys) -> Result<Vec<Mutant>, String> {
    let entries = std::fs::read_dir(folder).map_err(|error| format!("{}: {error}", folder.display()))?;
    let mut paths: Vec<_> = entries.filter_map(|entry| Some(entry.ok()?.path())).collect();
    paths.retain(|path| path.extension().is_some_and(|extension| extension == "toml"));
    paths.sort();
    paths
        .iter()
        .map(|path| {
            let text =
                std::fs::read_to_string(path).map_err(|error| format!("{}: {error}", path.display()))?;
            let id = path.file_stem().unwrap_or_default().to_string_lossy();
            parse(&id, &text, required).map_err(|why| format!("{}: {why}", path.display()))
        })
        .collect()
}

/// The mutants of all sets in the tree.
pub(super) fn all_sets(root: &Path) -> Result<Vec<Mutant>, String> {
    let folders = [TARGETED_SET].into_iter().chain(BLIND_SETS).map(|set| root.join(set));
    let sets = folders.filter(|folder| folder.is_dir()).map(|folder| all(&folder, Keys::Edit));
    Ok(sets.collect::<Result<Vec<_>, _>>()?.concat())
}

/// Parses one mutant.
pub(crate) fn parse(id: &str, text: &str, required: Keys) -> Result<Mutant, String> {
    let mut keys = keys(text)?;
    let not_applicable = keys.remove("not_applicable");
    let optional = not_applicable.is_some();
    let mut take = |key: &str| match keys.remove(key) {
        Some(value) => Ok(value),
        None if optional => Ok(String::new()),
        None if required == Keys::Edit && ["invariant", "scenario", "seeds_max"].contains(&key) => {
            Ok(String::new())
        }
        None => Err(format!("{key} is missing")),
    };
    let mutant = Mutant {
        id: id.to_string(),
        source: take("source")?,
        file: take("file")?,
        find: take("find")?,
        replace: take("replace")?,
        invariant: take("invariant")?,
        scenario: take("scenario")?,
        seeds_max: match take("seeds_max")?.as_str() {
            "" => 0,
            number => number.parse().map_err(|_| format!("seeds_max: {number}"))?,
        },
        not_applicable,
    };
    match keys.keys().next() {
        Some(key) => Err(format!("unknown key {key}")),
        None => Ok(mutant),
    }
}

/// The file's values as text. All are strings or integers.
fn keys(text: &str) -> Result<BTreeMap<String, String>, String> {
    let table = text.parse::<toml::Table>().map_err(|error| error.to_string())?;
    let entry = |(key, value)| match value {
        toml::Value::String(text) => Ok((key, text)),
        toml::Value::Integer(number) => Ok((key, number.to_string())),
        _ => Err(format!("{key} must be a string or an integer")),
    };
    table.into_iter().map(entry).collect()
}

#[cfg(test)]
#[path = "file_test.rs"]
mod tests;
