//! Tests that publishing changes only the measured results, on a copy of the checked-in pages.

use super::super::results::tests::{case, rate, sample};
use super::super::rows::ROWS;
use super::super::sample::Metric;
use super::super::workloads::System;
use super::*;
use crate::cargo;
use serde_json::json;
use tempfile::TempDir;

const README: &str = "README.md";

fn files() -> impl Iterator<Item = String> {
    Page::ALL.into_iter().map(Page::path).chain([README.to_string()])
}

fn read(root: &Path, name: &str) -> String {
    fs::read_to_string(root.join(name)).unwrap()
}

fn copy_of_pages() -> TempDir {
    let root = TempDir::new().unwrap();
    fs::create_dir_all(root.path().join("docs/benchmarks")).unwrap();
    for name in files() {
        fs::write(root.path().join(&name), read(&cargo::root(), &name)).unwrap();
    }
    root
}

fn changed(root: &Path) -> Vec<String> {
    files().filter(|name| read(root, name) != read(&cargo::root(), name)).collect()
}

fn setup(commit: &str) -> Setup {
    Setup {
        machine: "a machine".to_string(),
        kafka_version: Some("9.9".to_string()),
        commit: commit.to_string(),
        baseline_commit: Some("old".to_string()),
        seconds: 4,
    }
}

/// Results for each page of workloads.
fn results() -> Results {
    let mut results = Results::default();
    for (system, megabytes) in System::ALL.into_iter().zip([11.0, 12.0, 13.0, 14.0]) {
        for partitions in [3, 100] {
            results.add(case("keyed-java", 1, partitions), system, rate(megabytes, 1.0));
        }
    }
    results.add(case("idle-partitions", 1, 10_000), System::Tidemark, rate(50.0, 1.0));
    results.add(case("brokers-500", 500, 2000), System::Tidemark, Err("no leader in /a/path".to_string()));
    let commits = case("transactions-1", 3, 3);
    results.add_warm_up(System::Kafka, &commits, Metric::Commits, &[7.0]);
    for system in [System::Tidemark, System::Kafka] {
        results.add(commits, system, sample(json!({ "seconds": 1.0, "commits": 100 })));
    }
    results
}

/// Publishes one page, and returns the checkout and the page's generated part.
fn published(page: Page) -> (TempDir, String) {
    let root = copy_of_pages();
    publish(root.path(), page, &results(), &setup("new")).unwrap();
    let text = read(root.path(), &page.path());
    (root, text.split_once(page::WORKLOADS_SETUP).unwrap().1.to_string())
}

#[test]
fn traffic_updates_its_page_its_chart_and_the_readme() {
    let (root, text) = published(Page::Traffic);
    assert_eq!(changed(root.path()), [Page::Traffic.path(), README.to_string()]);
    let setup = "a machine; Apache Kafka 9.9; commit new; baseline commit old; runs of 4 s.\n";
    assert!(text.starts_with(setup), "{text}");
    assert!(
        !["idle-partitions", "transactions", "produce-100b", "Warm-up"].iter().any(|row| text.contains(row))
    );
    assert!(text.contains("](../images/bench-cost.svg)"), "{text}");
    assert!(root.path().join("docs/benchmarks/../images/bench-cost.svg").is_file());
    let readme = read(root.path(), README);
    assert!(
        readme.contains("| 3 / 100 | 11.0 / 11.0 | 12.0 / 12.0 | 13.0 / 13.0 |") && readme.contains(setup)
    );
}

#[test]
fn scale_has_only_its_own_targets_and_names_no_kafka_broker() {
    let (root, text) = published(Page::Scale);
    assert_eq!(changed(root.path()), [Page::Scale.path()]);
    assert!(text.starts_with("a machine; Java client 9.9; commit new; runs of 4 s.\n"), "{text}");
    assert!(text.contains("| brokers-500 | living brokers fenced | ≤ 0 | failed | missed |"), "{text}");
    assert!(text.contains("| row | nodes | partitions | metric | Tidemark |\n"), "{text}");
    assert!(!["keyed", "transactions", "produce-100b", "/a/path"].iter().any(|word| text.contains(word)));
}

#[test]
fn transactions_have_their_own_targets_and_warm_ups() {
    let (root, text) = published(Page::Transactions);
    assert_eq!(changed(root.path()), [Page::Transactions.path()]);
    assert!(text.contains("| commits over Kafka's | ≥ 1.5 | 1.00 / – | missed |"), "{text}");
    assert!(text.contains("- Warm-up of Apache Kafka on three nodes, commits/s: 7.00"), "{text}");
    assert!(!["keyed", "brokers-500", "produce-100b"].iter().any(|row| text.contains(row)), "{text}");
}

#[test]
fn report_of_one_page_lists_no_target_of_another() {
    let dir = TempDir::new().unwrap();
    write_report(dir.path(), &results().of_page(Page::Scale), &[Page::Scale], &setup("new")).unwrap();
    let text = read(dir.path(), "report.md");
    assert!(text.contains("| brokers-200 | living brokers fenced | ≤ 0 | – | not measured |"), "{text}");
    assert!(!["keyed", "transactions", "produce-100b"].iter().any(|row| text.contains(row)), "{text}");
}

/// The figure, the verdict and the setup of a target on the page of the paired rows.
fn verdict(root: &Path, target: &str) -> String {
    let text = read(root, &Page::Paired.path());
    let (_, rest) = text.split_once(&format!("| {target} | ")).unwrap();
    let cells: Vec<&str> = rest.split_once(" |\n").unwrap().0.split(" | ").collect();
    let prefix = format!("- Setup {}: ", cells[3]);
    format!(
        "{} {}: {}",
        cells[1],
        cells[2],
        rest.lines().find_map(|line| line.strip_prefix(&prefix)).unwrap()
    )
}

#[test]
fn paired_row_replaces_only_the_verdicts_that_it_measured() {
    let (dir, row) = (copy_of_pages(), ROWS.iter().find(|row| row.name == "produce-100b").unwrap());
    let (root, runs) = (dir.path(), |megabytes| vec![rate(megabytes, 1.0).unwrap()]);
    let mut measured =
        Measured { tidemark: runs(96.0), baseline: runs(120.0), ceiling: runs(100.0), ..Measured::default() };
    publish_row(root, row, &measured, &setup("first")).unwrap();
    (measured.baseline, measured.ceiling) = (Vec::new(), runs(192.0));
    publish_row(root, row, &measured, &setup("second")).unwrap();
    assert_eq!(
        verdict(root, "produce-100b | rate over the baseline's"),
        "0.80 missed: a machine; without Apache Kafka; commit first; baseline commit old"
    );
    assert_eq!(
        verdict(root, "produce-100b | rate over the client's limit (mock)"),
        "0.50 missed: a machine; without Apache Kafka; commit second"
    );
    let other = "consume-1k | CPU per GB over Kafka's";
    assert_eq!(verdict(root, other), verdict(&cargo::root(), other));
    assert_eq!(changed(root), [Page::Paired.path()]);
}
