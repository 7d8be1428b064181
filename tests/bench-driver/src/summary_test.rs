//! Tests that publishing changes only the measured results, on a copy of the checked-in pages.

use super::super::results::tests::{case, rate, sample};
use super::super::sample::Metric;
use super::*;
use serde_json::json;
use tempfile::TempDir;

const README: &str = "README.md";

const SECTIONS: [&str; 13] = [
    "volume",
    "volume-more",
    "three-volumes",
    "fast-volume",
    "local",
    "comparison",
    "scale",
    "recovery",
    "registry",
    "files",
    "log-dirs",
    "balancer",
    "app",
];

fn read(root: &Path, name: &str) -> String {
    fs::read_to_string(root.join(name)).unwrap()
}

pub(crate) fn copy_of_pages() -> TempDir {
    let root = TempDir::new().unwrap();
    fs::create_dir_all(root.path().join("docs/results")).unwrap();
    for name in SECTIONS.into_iter().map(page::with_section).chain([README]) {
        fs::write(root.path().join(name), read(&cargo::root(), name)).unwrap();
    }
    root
}

pub(crate) fn generated(root: &Path, section: &str) -> String {
    page::split(&read(root, page::with_section(section)), section).unwrap().1.to_string()
}

/// The sections, and the README, that differ from the checked-in ones.
pub(crate) fn changed(root: &Path) -> Vec<&'static str> {
    let sections =
        SECTIONS.into_iter().filter(|name| generated(root, name) != generated(&cargo::root(), name));
    sections.chain((read(root, README) != read(&cargo::root(), README)).then_some(README)).collect()
}

fn setup() -> Setup {
    Setup {
        machine: "a machine".to_string(),
        kafka_version: Some("9.9".to_string()),
        commit: "new".to_string(),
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

#[test]
fn each_section_has_the_results_of_one_setup() {
    for section in SECTIONS {
        assert_eq!(generated(&cargo::root(), section).matches(page::SETUP).count(), 1, "{section}");
    }
}

#[test]
fn scale_shows_failures_and_only_its_published_rows() {
    let root = copy_of_pages();
    publish_scale(root.path(), &results(), &setup()).unwrap();
    assert_eq!(changed(root.path()), ["scale"]);
    let text = generated(root.path(), "scale");
    assert!(text.contains("Setup: a machine; commit new.\n"), "{text}");
    assert!(text.contains("| brokers-500 | 500 | 2000 | brokers fenced | failed |\n"), "{text}");
    let absent = ["keyed", "transactions", "idle-partitions", "/a/path", "verdict", "Kafka"];
    assert!(!absent.iter().any(|word| text.contains(word)), "{text}");
}

#[test]
fn report_has_the_verdicts_the_charts_and_the_warm_ups() {
    let dir = TempDir::new().unwrap();
    write_report(dir.path(), &results(), &Page::WORKLOADS, &setup()).unwrap();
    let text = read(dir.path(), "report.md");
    assert!(text.contains("| brokers-500 | living brokers fenced | ≤ 0 | failed | missed |"), "{text}");
    assert!(text.contains("| commits over Kafka's | ≥ 1.5 | 1.00 / – | missed |"), "{text}");
    assert!(text.contains("- Warm-up of Apache Kafka on three nodes, commits/s: 7.00"), "{text}");
    assert!(text.contains("](images/bench-cost.svg)") && dir.path().join("images/bench-cost.svg").is_file());
}

#[test]
fn report_of_one_page_lists_no_target_of_another() {
    let dir = TempDir::new().unwrap();
    write_report(dir.path(), &results().published(), &[Page::Scale], &setup()).unwrap();
    let text = read(dir.path(), "report.md");
    assert!(text.contains("| brokers-200 | living brokers fenced | ≤ 0 | – | not measured |"), "{text}");
    assert!(!["keyed", "transactions", "produce-100b"].iter().any(|row| text.contains(row)), "{text}");
}

#[test]
fn group_publishes_neither_its_verdicts_nor_its_ratios() {
    let table = |lines: [[&str; 2]; 2]| lines.map(|line| line.map(str::to_string).to_vec()).to_vec();
    let tables = [[["case", "verdict"], ["queue", "met"]], [["Tidemark", "ratio"], ["1", "2"]]].map(table);
    let root = copy_of_pages();
    let group = Group { name: "recovery", setup: "a machine".to_string(), tables: &tables };
    group.publish(root.path()).unwrap();
    assert_eq!(changed(root.path()), [group.name]);
    assert_eq!(generated(root.path(), group.name).trim(), "Setup: a machine.\n\n| Tidemark |\n|---|\n| 1 |");
}
