//! Tests that the ledger keeps the rows of mutants that were not run again.

use super::*;

fn mutant(id: &str) -> Mutant {
    Mutant {
        id: id.to_string(),
        source: "own".to_string(),
        file: "x.rs".to_string(),
        find: "sync".to_string(),
        replace: String::new(),
        invariant: "acked".to_string(),
        scenario: "storm".to_string(),
        seeds_max: 5,
        not_applicable: None,
    }
}

fn killed(seeds: &str, regression: Option<bool>) -> MutantResult {
    MutantResult::Killed { seed: "7".to_string(), seeds: seeds.to_string(), regression }
}

#[test]
fn rows_are_replaced_one_by_one() {
    let (a, b) = (mutant("a"), mutant("b"));
    let first = with_row("", &b, &killed("3", None), "c1");
    let first = with_row(&first, &a, &killed("8", Some(true)), "c1");
    let rows = "| a | own | storm | acked | 8 | shows it | c1 |\n| b | own | storm | acked | 3 |  | c1 |\n";
    assert_eq!(first, format!("{HEAD}{rows}"));

    let second = with_row(&first, &b, &MutantResult::Survived("5 seeds".to_string()), "c2");
    let rows = "| a | own | storm | acked | 8 | shows it | c1 |\n| b | own | storm | acked | SURVIVED: 5 seeds |  | c2 |\n";
    assert_eq!(second, format!("{HEAD}{rows}"));
}

#[test]
fn row_commit_is_read_from_blame() {
    let (old, none) = ("6b2e62c7".repeat(5), "0".repeat(40));
    let blame = format!(
        "{old} 1 1 2\nauthor Author\nfilename x\n\t| a | own |\n{old} 2 2\n\t| b | own |\n{none} 3 3 \
         2\nauthor Not Committed Yet\n\t| c | own |\n{none} 4 4\n\t\n"
    );
    let row = |id: &str, commit: &String| (id.to_string(), commit.clone());
    assert_eq!(rows(&blame), [row("a", &old), row("b", &old), row("c", &none)]);
}
