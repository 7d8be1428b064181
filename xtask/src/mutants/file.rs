//! Parses mutant files, which use a subset of TOML: `key = "text"`, `key = 123`, and multi-line `'''`
//! literals.
//!
//! It uses no TOML library, because one would take longer to build than the rest of xtask.

use std::collections::BTreeMap;
use std::path::Path;

/// A bug to inject.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Mutant {
    /// The file's name without `.toml`.
    pub(crate) id: String,
    /// The origin of the bug.
    pub(crate) source: String,
    /// The file to edit, relative to the root.
    pub(crate) file: String,
    /// The text to replace, which must occur exactly once.
    pub(crate) find: String,
    /// The replacement text.
    pub(crate) replace: String,
    /// The invariant (or checker) that must fail.
    pub(crate) invariant: String,
    /// The scenario that exposes it.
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

    /// Whether `other` has the same edit, scenario and invariant, so that its result also holds for this
    /// mutant.
    pub(crate) fn is_equivalent(&self, other: &Mutant) -> bool {
        let edits = (&self.find, &self.replace) == (&other.find, &other.replace);
        edits && (&self.scenario, &self.invariant) == (&other.scenario, &other.invariant)
    }
}

/// All mutants of a folder, by id.
pub(crate) fn all(folder: &Path) -> Result<Vec<Mutant>, String> {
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
            parse(&id, &text).map_err(|why| format!("{}: {why}", path.display()))
        })
        .collect()
}

/// Parses one mutant.
pub(crate) fn parse(id: &str, text: &str) -> Result<Mutant, String> {
    let mut keys = keys(text)?;
    let not_applicable = keys.remove("not_applicable");
    let optional = not_applicable.is_some();
    let mut take = |key: &str| match keys.remove(key) {
        Some(value) => Ok(value),
        None if optional => Ok(String::new()),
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

fn keys(text: &str) -> Result<BTreeMap<String, String>, String> {
    let mut keys = BTreeMap::new();
    let mut lines = text.lines();
    while let Some(line) = lines.next() {
        if line.trim().is_empty() || line.starts_with('#') {
            continue;
        }
        let (key, value) = line.split_once('=').ok_or_else(|| format!("expected key = value: {line}"))?;
        let value = value.trim();
        let value = if let Some(rest) = value.strip_prefix("'''") {
            multiline(rest, &mut lines)?
        } else if let Some(rest) = value.strip_prefix('"') {
            rest.strip_suffix('"').ok_or_else(|| format!("unterminated string: {line}"))?.to_string()
        } else {
            value.to_string()
        };
        keys.insert(key.trim().to_string(), value);
    }
    Ok(keys)
}

/// Parses a multi-line literal. A newline directly after the opening delimiter is dropped.
fn multiline<'a>(rest: &str, lines: &mut impl Iterator<Item = &'a str>) -> Result<String, String> {
    if let Some(whole) = rest.strip_suffix("'''") {
        return Ok(whole.to_string());
    }
    let mut parts = Vec::new();
    if !rest.is_empty() {
        parts.push(rest.to_string());
    }
    for line in lines {
        if let Some(last) = line.strip_suffix("'''") {
            parts.push(last.to_string());
            return Ok(parts.join("\n"));
        }
        parts.push(line.to_string());
    }
    Err("unterminated ''' string".to_string())
}

#[cfg(test)]
#[path = "file_test.rs"]
mod tests;
