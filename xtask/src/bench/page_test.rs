//! Tests updates of the results table, and that the README agrees with the table.

use super::*;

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
    assert_eq!(parse(&text).unwrap(), expected);
}

#[test]
fn page_without_markers_or_with_an_unknown_setup_is_rejected() {
    assert!(with_row("# Benchmarks\n", "start", &[], "a machine").is_err());
    let text = with_row(&empty_page(), "start", &[line("start", "a")], "a machine").unwrap();
    assert!(parse(&text.replace("Setup 1", "Setup 2")).is_err());
}

#[test]
fn new_result_changes_the_readme() {
    let mut lines = [Metric::FirstAck, Metric::Resident].map(|metric| line("start", metric.label()));
    lines[0][3] = "0.01 (0.00–0.02)".to_string();
    let page = with_row(&read(PAGE).unwrap(), "start", &lines, "a new machine").unwrap();
    let readme = with_headlines(&read(README).unwrap(), &page).unwrap();
    assert!(
        readme.contains("| start to first acknowledgement, ms | page cache | 0.01 | 2 | 6 |"),
        "{readme}"
    );
    assert!(readme.contains(": a new machine\n"), "{readme}");
}

#[test]
fn generated_page_readme_agrees_with_the_benchmark_table() {
    let expected = with_headlines(&read(README).unwrap(), &read(PAGE).unwrap()).unwrap();
    if std::env::var_os("TIDEMARK_UPDATE_DOCS").is_some() {
        write(README, &expected).unwrap();
    }
    assert!(read(README).unwrap() == expected, "README.md differs from {PAGE}: run `cargo xtask docs`");
}

#[test]
fn workloads_lead_the_readme_and_leave_the_paired_rows_unchanged() {
    let section = "Setup of the workloads: a machine\n\n\
                   | keyed-java | 3 | 3 | MB/s | 1 | 2 | 3 | 0.33× |\n\
                   | keyed-java | 3 | 3 | broker CPU, s/GB | 9 | 9 | 9 | 1.00× |\n\
                   | keyed-java | 3 | 100 | MB/s | 4 | 5 | failed | – |\n";
    let before = read(PAGE).unwrap();
    let page = with_generated(&before, WORKLOADS_BEGIN, section).unwrap();
    assert_eq!(parse(&page).unwrap(), parse(&before).unwrap());
    let readme = with_headlines(&read(README).unwrap(), &page).unwrap();
    let expected = "|---|\n| three replicas, MB/s | 3 / 100 | 1 / 4 | 2 / 5 | 3 / failed |\n\n\
                    Setup of the workloads: a machine\n\n| metric |";
    assert!(readme.contains(expected), "{readme}");
}
