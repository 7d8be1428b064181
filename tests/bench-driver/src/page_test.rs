//! Tests updates of the results table, and that the README agrees with the table.

use super::*;
use crate::cargo;

fn checked_in(name: &str) -> String {
    read(&cargo::root(), name).unwrap()
}

fn empty_page() -> String {
    format!("# Benchmarks\n\nwords\n\n{BEGIN}\nanything\n{END}\n\nmore words\n")
}

fn line(row: &str, metric: &str) -> Line {
    [row, "page cache", metric, "1", "2", "3", "4", "5", "6"].map(str::to_string).to_vec()
}

#[test]
fn row_replaces_only_its_own_lines_and_other_rows_keep_their_setup() {
    let (first, second) = (ROWS[0].name, ROWS[1].name);
    let text = with_row(&empty_page(), second, &[line(second, "old")], "retired machine").unwrap();
    let text = with_row(&text, first, &[line(first, "kept")], "one machine").unwrap();
    let text = with_row(&text, second, &[line(second, "new")], "another machine").unwrap();
    assert!(text.starts_with("# Benchmarks\n\nwords\n\n") && text.ends_with("\n\nmore words\n"), "{text}");
    assert!(!text.contains("retired") && !text.contains("anything"), "{text}");
    let expected = [
        Entry { cells: line(first, "kept"), setup: "one machine".to_string() },
        Entry { cells: line(second, "new"), setup: "another machine".to_string() },
    ];
    assert_eq!(parse(&text, BEGIN, HEAD).unwrap(), expected);
}

#[test]
fn page_without_markers_or_with_an_unknown_setup_is_rejected() {
    assert!(with_row("# Benchmarks\n", "start", &[], "a machine").is_err());
    let text = with_row(&empty_page(), "start", &[line("start", "a")], "a machine").unwrap();
    assert!(parse(&text.replace("Setup 1", "Setup 2"), BEGIN, HEAD).is_err());
}

#[test]
fn new_result_changes_the_readme() {
    let mut lines = [Metric::FirstAck, Metric::Resident].map(|metric| line("start", metric.label()));
    lines[0][3] = "0.01 (0.00–0.02)".to_string();
    let page = with_row(&checked_in(&Page::Paired.path()), "start", &lines, "a new machine").unwrap();
    let readme = with_headlines(&checked_in(README), &checked_in(&Page::Traffic.path()), &page).unwrap();
    assert!(
        readme.contains("| start to first acknowledgement, ms | page cache | 0.01 | 2 | 6 |"),
        "{readme}"
    );
    assert!(readme.contains(": a new machine\n"), "{readme}");
}

#[test]
fn generated_page_readme_agrees_with_the_benchmark_table() {
    if std::env::var_os("TIDEMARK_UPDATE_DOCS").is_some() {
        update_readme(&cargo::root()).unwrap();
    }
    let [traffic, paired] = [Page::Traffic, Page::Paired].map(|page| checked_in(&page.path()));
    let expected = with_headlines(&checked_in(README), &traffic, &paired).unwrap();
    assert!(checked_in(README) == expected, "README.md differs from docs/benchmarks: run `cargo xtask docs`");
}

#[test]
fn traffic_leads_the_readme() {
    let section = "Setup of the workloads: a machine\n\n\
                   | keyed-java | 3 | 3 | MB/s | 1 | 2 | 3 | 0.33× |\n\
                   | keyed-java | 3 | 3 | broker CPU, s/GB | 9 | 9 | 9 | 1.00× |\n\
                   | keyed-java | 3 | 100 | MB/s | 4 | 5 | failed | – |\n";
    let traffic = with_generated(&checked_in(&Page::Traffic.path()), WORKLOADS_BEGIN, section).unwrap();
    let readme = with_headlines(&checked_in(README), &traffic, &checked_in(&Page::Paired.path())).unwrap();
    let expected = "|---|\n| three replicas, MB/s | 3 / 100 | 1 / 4 | 2 / 5 | 3 / failed |\n\n\
                    Setup of the workloads: a machine\n\n| metric |";
    assert!(readme.contains(expected), "{readme}");
}
