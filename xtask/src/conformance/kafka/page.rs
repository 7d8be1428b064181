//! Renders the page of results.

use super::causes::Causes;
use super::java::Test;
use super::results::{Status, TestResult};
use std::collections::{BTreeMap, BTreeSet};

const UNEXPLAINED: &str = "**Unexplained.**";
const FAILS_ON_KAFKA: &str = "The test fails on Apache Kafka with the same message.";

/// A test, its result on Tidemark, and the causes of its failed cases.
pub(super) struct Row<'a> {
    pub(super) test: &'a Test,
    result: Option<TestResult>,
    causes: BTreeSet<&'a str>,
}

impl<'a> Row<'a> {
    pub(super) fn new(
        test: &'a Test,
        result: Option<TestResult>,
        on_kafka: Option<TestResult>,
        known: &'a Causes,
    ) -> Row<'a> {
        let kafka_failures = Vec::from_iter(on_kafka.iter().flat_map(|it| it.reasons(Status::Failed)));
        let cause = |reason| match known.find(test, reason) {
            Some(cause) => cause,
            None if kafka_failures.contains(&reason) => FAILS_ON_KAFKA,
            None => UNEXPLAINED,
        };
        let causes = result.iter().flat_map(|it| it.reasons(Status::Failed)).map(cause).collect();
        Row { test, result, causes }
    }

    pub(super) fn status(&self) -> Option<Status> {
        self.result.as_ref().map(TestResult::status)
    }

    pub(super) fn is_unexplained(&self) -> bool {
        self.causes.contains(UNEXPLAINED)
    }
}

pub(super) fn render(kafka_version: &str, rows: &[Row]) -> String {
    let by_commit = group(rows, |row| row.result.as_ref().map(|result| &result.commit));
    let commits = Vec::from_iter(by_commit.iter().map(|(commit, rows)| format!("{commit} ({})", rows.len())));
    format!(
        "# Apache Kafka's own tests\n\n\
         `cargo xtask conformance kafka` runs the `@ClusterTest` methods of Apache Kafka {kafka_version} on \
         Tidemark, and writes this page.\n\
         [Kafka's own tests](../../docs/internals/test-suites.md#kafkas-own-tests) describes the method.\n\n\
         Commits, with the number of tests that last ran on each: {}.\n\n\
         {}\n## Failures\n\n{}\n## Not applicable\n\n{}\n## Suites\n\n{}",
        commits.join(", "),
        counts("jar", rows, |test| test.jar.clone()),
        failures(rows),
        not_applicable(rows),
        counts("suite", rows, |test| format!("{}/{}", test.jar, test.suite())),
    )
}

fn counts(heading: &str, rows: &[Row], key: impl Fn(&Test) -> String) -> String {
    let mut text = format!("| {heading} | tests | passed | failed | not applicable |\n|-|-:|-:|-:|-:|\n");
    for (name, rows) in group(rows, |row| [key(row.test)]) {
        let [passed, failed, not_applicable] = Status::ALL.map(|status| count(&rows, status));
        text += &format!("| {name} | {} | {passed} | {failed} | {not_applicable} |\n", rows.len());
    }
    text
}

fn failures(rows: &[Row]) -> String {
    let mut text = String::from("| cause | tests |\n|-|-|\n");
    for (cause, rows) in group(rows, |row| &row.causes) {
        let suites = rows.chunk_by(|a, b| a.test.class == b.test.class).map(|rows| {
            let methods = Vec::from_iter(rows.iter().map(|row| row.test.method.as_str()));
            format!("**{}**: {}", rows[0].test.suite(), methods.join(", "))
        });
        text += &format!("| {cause} | {} |\n", Vec::from_iter(suites).join("<br>"));
    }
    text
}

fn not_applicable(rows: &[Row]) -> String {
    let mut text = String::from("| the test | with all its clusters | with some of them |\n|-|-:|-:|\n");
    let by_reason = group(rows, |row| {
        BTreeSet::from_iter(row.result.iter().flat_map(|result| result.reasons(Status::NotApplicable)))
    });
    for (reason, rows) in by_reason {
        let entirely = count(&rows, Status::NotApplicable);
        text += &format!("| {reason} | {entirely} | {} |\n", rows.len() - entirely);
    }
    text
}

fn count(rows: &[&Row], status: Status) -> usize {
    rows.iter().filter(|row| row.status() == Some(status)).count()
}

/// Puts each item into the group of each of its keys.
fn group<'a, T, Keys: IntoIterator<Item: Ord>>(
    items: &'a [T],
    keys: impl Fn(&'a T) -> Keys,
) -> BTreeMap<Keys::Item, Vec<&'a T>> {
    let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for item in items {
        keys(item).into_iter().for_each(|key| groups.entry(key).or_default().push(item));
    }
    groups
}
