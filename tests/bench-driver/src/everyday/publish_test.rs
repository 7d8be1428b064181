//! Tests that the README agrees with the results, and that only complete sections are replaced.

use super::super::record::tests::{record, run};
use super::*;
use crate::cargo;
use crate::summary::tests::{changed, copy_of_pages};

#[test]
fn readme_quotes_the_results() {
    let [readme, results] = ["README.md", page::RESULTS].map(|it| page::read(&cargo::root(), it).unwrap());
    let table = summary(&results).unwrap();
    assert!(readme.contains(&table) && !table.contains('–'), "{table}");
}

#[test]
fn commits_come_from_the_setup_and_the_notes() {
    let section =
        "Setup: a machine; commit a1; baseline commit b2; rounds: 3.\n\n- A row is from commit c3.\n";
    assert_eq!(Vec::from_iter(named_commits(section)), ["a1", "c3"]);
}

#[test]
fn only_a_complete_section_is_replaced() {
    let rows = || ROWS.iter().filter(|row| (SECTIONS[4].has)(row));
    let measured = |row: &Row| {
        let mut record = record(row.name);
        for p99 in [1.0, 9.0, 2.0] {
            record.add(System::Tidemark, run(p99, 50.0));
            record.add(System::Kafka, run(2.0 * p99, 50.0));
        }
        record
    };
    let root = copy_of_pages();
    sections(root.path(), "local", "", rows().skip(1).map(measured).collect()).unwrap();
    assert!(changed(root.path()).is_empty());
    sections(root.path(), "local", "", rows().map(measured).collect()).unwrap();
    assert_eq!(changed(root.path()), ["local", "README.md"]);
    assert!(page::read(root.path(), "README.md").unwrap().contains("| 2.00 / 4.00 |\n"));
}
