//! Tests updates of the results table, and that the README agrees with the table.

use super::*;
use crate::cargo;

fn checked_in(name: &str) -> String {
    read(&cargo::root(), name).unwrap()
}

fn empty_page() -> String {
    format!("# Benchmarks\n\nwords\n\n{}\nanything\n{END}\n\nmore words\n", begin("paired"))
}

fn line(row: &str, metric: &str) -> Line {
    [row, "page cache", metric, "1", "2", "3", "4"].map(str::to_string).to_vec()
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
    assert_eq!(parse(&text).unwrap(), expected);
}

#[test]
fn page_without_markers_or_with_an_unknown_setup_is_rejected() {
    assert!(with_row("# Benchmarks\n", "start", &[], "a machine").is_err());
    let text = with_row(&empty_page(), "start", &[line("start", "a")], "a machine").unwrap();
    assert!(parse(&text.replace("Setup 1", "Setup 2")).is_err());
}

#[test]
fn generated_page_readme_agrees_with_the_benchmark_table() {
    if std::env::var_os("TIDEMARK_UPDATE_DOCS").is_some() {
        update_readme(&cargo::root()).unwrap();
    }
    let expected = with_headlines(&checked_in(README), &checked_in(RESULTS)).unwrap();
    assert!(checked_in(README) == expected, "README.md differs from {RESULTS}: run `cargo xtask docs`");
}

#[test]
fn readme_quotes_the_traffic_of_one_node() {
    let section = "Setup: a machine\n\n\
                   | row | nodes | partitions | metric | Tidemark | Apache Kafka |\n\
                   | keyed-java | 3 | 3 | MB/s | 8 | 8 |\n\
                   | keyed-java | 1 | 3 | broker CPU, s/GB | 9 | 9 |\n\
                   | keyed-java | 1 | 3 | MB/s | 1 | 2 |\n\
                   | keyed-java | 1 | 1000 | MB/s | 4 | failed |\n";
    let results = with_generated(&checked_in(RESULTS), "traffic", section).unwrap();
    let readme = with_headlines(&checked_in(README), &results).unwrap();
    let expected = "| partitions | Tidemark | Apache Kafka |\n|---|---|---|---|\n\
                    | Java producer, MB/s | 3 | 1 | 2 |\n\
                    | Java producer, MB/s | 1000 | 4 | failed |\n\nSetup: a machine\n";
    assert!(readme.contains(expected), "{readme}");
}
