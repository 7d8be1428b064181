//! Writes the summary table and the list of differences. The reason for a difference is edited in that list,
//! and is kept while the difference exists.

use crate::results::{Results, Score};
use std::collections::BTreeMap;
use std::path::Path;

const HEAD: &str = "# Upstream test suites

`cargo xtask conformance suites` runs each client's own tests on a new Apache Kafka cluster and on a new Tidemark
cluster. A test counts if Kafka passes it in every run. `suites/` has the result of each test. The command writes
this page, except for the reasons in the second table.

| suite | tests | Apache Kafka passes | of those, Tidemark passes | commit |
|-|-|-|-|-|
";

const DIFFERENCES: &str = "
## Differences

| suite | test | why |
|-|-|-|
";

/// Reasons, by suite and test.
type Reasons = BTreeMap<(String, String), String>;

/// Regenerates the file, keeping its existing reasons. Returns the number of differences without a reason.
pub(crate) fn rewrite(path: &Path, suites: &[(&str, Results)]) -> Result<usize, String> {
    // The file does not exist on the first run.
    let reasons = reasons(&std::fs::read_to_string(path).unwrap_or_default());
    let (text, unexplained) = text(suites, &reasons);
    std::fs::write(path, text).map_err(|why| format!("{}: {why}", path.display()))?;
    Ok(unexplained)
}

fn reasons(text: &str) -> Reasons {
    let rows = text.split(DIFFERENCES).nth(1).unwrap_or_default().lines();
    let reason = |row: &str| {
        let mut cells = row.trim_matches('|').splitn(3, '|').map(|cell| cell.trim().to_string());
        Some(((cells.next()?, cells.next()?), cells.next()?))
    };
    rows.filter_map(reason).filter(|(_, why)| !why.is_empty()).collect()
}

fn text(suites: &[(&str, Results)], reasons: &Reasons) -> (String, usize) {
    let (mut table, mut differences, mut unexplained) = (HEAD.to_string(), String::new(), 0);
    for (name, results) in suites {
        let Score { tests, kafka, tidemark } = results.score();
        let (version, commit) = (&results.version, results.commits());
        table += &format!("| {version} | {tests} | {kafka} | {tidemark} | {commit} |\n");
        for test in results.differences() {
            let why = reasons.get(&(name.to_string(), test.to_string())).map_or("", String::as_str);
            unexplained += usize::from(why.is_empty());
            differences += &format!("| {name} | {test} | {why} |\n");
        }
    }
    // Keep the reasons for suites that have no results yet.
    let is_measured = |name: &str| suites.iter().any(|(suite, _)| *suite == name);
    for ((name, test), why) in reasons.iter().filter(|((name, _), _)| !is_measured(name)) {
        differences += &format!("| {name} | {test} | {why} |\n");
    }
    (table + DIFFERENCES + &differences, unexplained)
}

#[cfg(test)]
#[path = "table_test.rs"]
mod tests;
