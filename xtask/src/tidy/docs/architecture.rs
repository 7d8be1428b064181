//! Compares the column "may depend on" in ARCHITECTURE.md with the layer table that tidy enforces.

use super::{Tree, Violation, markdown};
use std::collections::{BTreeMap, BTreeSet};

const PAGE: &str = "ARCHITECTURE.md";

/// `allowed` has the allowed dependencies of each crate, by its directory. The crates of the broker and of
/// the simulator need a row.
pub(super) fn check(tree: &Tree, allowed: &BTreeMap<String, &[&str]>) -> Vec<Violation> {
    let mut rows = BTreeMap::new();
    for (number, line) in markdown::lines(tree.text(PAGE)) {
        if let [_layer, directory, _contents, dependencies] = markdown::cells(line)[..] {
            rows.insert(directory.trim_matches('`'), (number, dependencies));
        }
    }
    let needs_row = |directory: &str| matches!(directory.split('/').next(), Some("broker" | "sim"));
    let mut violations = Vec::new();
    for (directory, packages) in allowed.iter().filter(|(directory, _)| needs_row(directory)) {
        let names: BTreeSet<&str> =
            packages.iter().map(|name| name.trim_start_matches("tidemark-")).collect();
        let expected = if names.is_empty() { "–".to_string() } else { Vec::from_iter(names).join(", ") };
        let (number, listed) = rows.get(directory.as_str()).copied().unwrap_or_default();
        if listed != expected {
            let why = format!("`{directory}` needs a row whose last column is: {expected}");
            violations.push(Violation::new(PAGE, number, why));
        }
    }
    violations
}
