//! Tests of the registry's checkers.

use super::*;
use crate::checkers::support::history_builder::HistoryBuilder;

/// Each letter is a field. An upper-case one has no default.
fn fields(letters: &str) -> Fields {
    Fields(letters.chars().map(|it| (it.to_ascii_lowercase().to_string(), it.is_lowercase())).collect())
}

fn registered(is_kept: bool, id: i64, letters: &str) -> Observed {
    Observed::Registered { subject: "s".into(), is_kept, id, schema: fields(letters) }
}

fn listed(versions: &[(i64, i64, &str)]) -> Observed {
    let version =
        |&(version, id, letters): &(i64, i64, &str)| Version { version, id, schema: fields(letters) };
    Observed::Listed { subject: "s".into(), versions: versions.iter().map(version).collect() }
}

#[track_caller]
fn check(observations: &[Observed], violations: &[&str]) {
    let add = |run: HistoryBuilder, it: &Observed| run.later(5).audited(1, Observation::Registry(it.clone()));
    observations.iter().fold(HistoryBuilder::topic(true), add).assert_violations(violations);
}

#[test]
fn an_id_names_one_schema_also_after_a_delete() {
    let unknown = Observed::ById { id: 1, schema: None };
    check(&[registered(false, 1, "a"), unknown.clone(), registered(true, 2, "b")], &[]);
    check(&[registered(false, 1, "a"), unknown, registered(true, 1, "b")], &["schema_ids"]);
    check(&[registered(true, 1, "a"), Observed::ById { id: 1, schema: Some(fields("b")) }], &["schema_ids"]);
}

#[test]
fn an_acknowledged_schema_is_found() {
    check(&[registered(true, 1, "a"), Observed::ById { id: 1, schema: None }], &["schema_ids"]);
    check(&[registered(true, 1, "a"), listed(&[(1, 1, "a")])], &[]);
    check(&[registered(true, 1, "a"), listed(&[])], &["subject_versions"]);
}

#[test]
fn each_version_reads_the_previous_one() {
    check(&[listed(&[(1, 1, "A"), (2, 2, "Ab"), (3, 3, "B")])], &[]);
    check(&[listed(&[(1, 1, "A"), (2, 2, "AB")])], &["subject_versions"]);
}

#[test]
fn versions_are_consecutive_distinct_and_permanent() {
    check(&[listed(&[(1, 1, "a"), (3, 2, "b")])], &["subject_versions"]);
    check(&[listed(&[(1, 1, "a"), (2, 1, "a")])], &["subject_versions"]);
    check(&[listed(&[(1, 1, "a")]), listed(&[(1, 2, "b"), (2, 1, "a")])], &["subject_versions"]);
}
