//! Tests which differences from the runs without faults are a `changed_output`.

use super::*;
use crate::findings::fixture::{Delivered, Run};
use model::Timestamp;
use records::batch::BatchBuilder;

/// A service writes these records, each a letter for the key and a digit for the value.
fn results(records: &str) -> Results {
    let mut run = Run::new(13);
    run.start_process(1);
    for record in records.split(' ').map(str::as_bytes) {
        let mut batch = BatchBuilder::produced();
        batch.push(Timestamp(1), Some(&record[..1]), Some(&record[1..]));
        run.produce(batch.build(), Delivered);
    }
    run.analysis.results(&run.logs)
}

#[test]
fn only_another_result_for_a_key_is_reported() {
    let usual = results("a1 b1 a2 a3");
    for (records, expected) in [
        ("b1 a1 a2 a3", None),
        ("a1 a2 b1 a1 a2 a3 b1", None),
        ("a1 a3 b1 a2", None),
        ("a7 a3 b1", None),
        ("a1 a2 a3", Some("\"b\" is missing")),
        ("a1 a2 b1", Some("\"a\" lacks its last value")),
        ("a1 a2 a3 a4 b1", Some("\"a\" ends with another value")),
        ("a3 b1 c1", Some("\"c\" is new")),
    ] {
        let found = results(records).findings(&usual, 0);
        assert_eq!(found.len(), usize::from(expected.is_some()), "{records}: {found:?}");
        assert!(found.iter().zip(expected).all(|(it, text)| it.what.contains(text)), "{records}: {found:?}");
    }
}

#[test]
fn only_what_both_runs_without_faults_have_is_compared() {
    assert_eq!(Results { input: 1, ..results("a2") }.findings(&results("a1"), 0), []);
    // The other run, its warning, and whether a changed value and a missing key are then found.
    for (other, warning, found) in [
        (results("a1 a2 b1"), None, [true, true]),
        (results("a2 b1"), Some("its values differ"), [false, true]),
        (results("a1 a3 b1"), Some("its values differ"), [false, true]),
        (results("a1 a2 c1"), Some("its keys differ"), [false, false]),
        (Results { input: 1, ..results("a1 a2 b1") }, Some("the input differs"), [false, false]),
    ] {
        let mut usual = results("a1 a2 b1");
        let warnings = usual.keep_agreed(&other);
        assert_eq!(warnings.len(), usize::from(warning.is_some()), "{warnings:?}");
        assert!(warnings.iter().zip(warning).all(|(it, text)| it.contains(text)), "{warnings:?}");
        let is_found = ["a1 a2 b7", "a1 a2"].map(|it| !results(it).findings(&usual, 0).is_empty());
        assert_eq!(is_found, found, "{other:?}");
    }
}
