//! Tests which names a page has, and when a missing one is accepted.

use super::*;

#[test]
fn flags_belong_to_their_command() {
    let page = "# Commands\n## t a\n| argument | meaning |\n|---|---|\n| `-n`, `--count <N>` | Not `--this`. |\n\
                | `<TOPIC>` | A topic. |\n| `[FILE]...` | Files. |\n### t a b\n| `--count[=<N>]` | Again. |";
    let expected = ["p > t a", "p > t a > -n", "p > t a > --count", "p > t a b", "p > t a b > --count"];
    assert_eq!(names("p", Scope::Command, page), expected);
}

#[test]
fn configs_belong_to_their_section() {
    assert_eq!(names("p", Scope::Section, "## Topic\n| `a.b` | int | `1` |"), ["p > Topic > a.b"]);
}

#[test]
fn labels_belong_to_their_metric() {
    let page = "## Node\n| `up` | gauge | `id`, `rack` | Not `this`. |";
    assert_eq!(names("p", Scope::Metric, page), ["p > up", "p > up > id", "p > up > rack"]);
}

#[test]
fn number_is_a_name() {
    assert_eq!(names("p", Scope::Page, "## Codes\n| code | meaning |\n| 7 | It failed. |"), ["p > 7"]);
}

#[test]
fn missing_name_needs_an_entry_and_a_line_of_the_latest_changes() {
    let missing = BTreeSet::from(["p > --a".to_owned()]);
    let changelog = |latest: &str| format!("# Changelog\n\n## Unreleased\n{latest}\n## 1.0\n`--a` is new.");
    let assert_problem = |missing: &BTreeSet<String>, removed: &[&str], latest: &str, part: &str| {
        let problems = problems(missing, removed, &changelog(latest));
        assert!(matches!(&problems[..], [only] if only.contains(part)), "{problems:?}");
    };
    assert_problem(&missing, &[], "`--a`", "restore it");
    assert_problem(&missing, &["p > --a"], "`--ab`", "needs an upgrade step");
    assert_problem(&BTreeSet::new(), &["p > --a"], "`--a`", "is not missing");
    assert_eq!(problems(&missing, &["p > --a"], &changelog("Use `--b` for `--a`.")), [""; 0]);
}
