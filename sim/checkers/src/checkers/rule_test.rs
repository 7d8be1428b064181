//! Generates the invariants page from the checkers' rules.

use crate::checkers::{Checkers, Expected, RuleCount, Usage};
use std::collections::BTreeSet;

const HEADER: &str = "# Invariants

`cargo xtask docs` generates this page from the rules of the [simulator's](overview.md) checkers. Each checker is a file
below `sim/checkers/src/checkers`, whose header gives its method and its exemptions. The numbering has gaps.
The [overview](overview.md#what-a-run-checks) maps the guarantees in the manual to these invariants.

| id | checker | rule | what must hold |
|---|---|---|---|
";

fn checkers() -> Checkers {
    Checkers::of_simulation(&Expected { budget: Usage::default(), voters: 3, calm: true, sound: true })
}

fn page() -> String {
    let mut rules = checkers().rule_counts();
    rules.sort_by_key(|it| (it.invariant.len(), it.invariant, it.checker));
    let (mut page, mut previous) = (HEADER.to_string(), "");
    for RuleCount { invariant, checker, rule, .. } in rules {
        let owner = if checker == previous { "|".to_string() } else { format!("{invariant} | `{checker}`") };
        page += &format!("| {owner} | `{}` | {} |\n", rule.name(), rule.text());
        previous = checker;
    }
    page
}

#[test]
fn generated_page_of_invariants_is_current() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/simulator/invariants.md");
    if std::env::var_os("TIDEMARK_UPDATE_DOCS").is_some() {
        std::fs::write(path, page()).unwrap();
    }
    assert!(std::fs::read_to_string(path).unwrap() == page(), "{path} is stale: run `cargo xtask docs`");
}

#[test]
fn every_checker_has_rules_with_distinct_names() {
    for registered in checkers().checkers {
        let (name, rules) = (registered.checker.name(), registered.checker.rules());
        assert!(!rules.is_empty(), "{name} has no rule");
        assert_eq!(BTreeSet::from_iter(rules.iter().map(|rule| rule.name())).len(), rules.len(), "{name}");
    }
}
