//! Tests the table of blind results.

use super::*;
use crate::mutants::file::{self, Keys, TARGETED_SET};

fn mutant(id: &str) -> Mutant {
    file::parse(id, "source = 'x|y'\nfile = 'f'\nfind = 'a'\nreplace = 'b'", Keys::Edit).unwrap()
}

#[test]
fn first_result_is_kept() {
    let all = ["a", "b", "c"].map(mutant);
    let mut table = String::new();
    for (index, result) in [(0, "missed 1"), (1, "found 2"), (0, "missed 3"), (0, "found 4")] {
        table = with_result(&table, &all, &all[index], result);
    }
    assert!(
        table.ends_with("| a | x y | missed 1 | found 4 |\n| b | x y | found 2 | found 2 |\n"),
        "{table}"
    );
    let scores = "* First results: 1 of 2 found, 50 %.\n* Latest results: 2 of 2 found, 100 %.\n\
                  * Mutants without a result: 1.\n";
    assert!(table.contains(scores), "{table}");
}

#[test]
fn targeted_results_are_not_overwritten() {
    let root = tempfile::tempdir().unwrap();
    for (set, name) in
        BLIND_SETS.map(|set| (set, "RESULTS.md")).into_iter().chain([(TARGETED_SET, "BLIND.md")])
    {
        let set = root.path().join(set);
        std::fs::create_dir_all(&set).unwrap();
        assert_eq!(path(root.path(), &set), set.join(name));
    }
}
