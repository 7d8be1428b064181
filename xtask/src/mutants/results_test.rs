//! Tests that the table keeps the rows of mutants that were not run again.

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
    MutantResult::Killed {
        seed: 7,
        seeds: seeds.to_string(),
        others: ["order".to_string()].into(),
        regression,
    }
}

#[test]
fn result_replaces_only_its_own_row() {
    let all = [mutant("a"), mutant("b")];
    let sum = checksum(&all[0]);
    let table = with_row("", &all, &all[1], &killed("3", None));
    let table = with_row(&table, &all, &all[0], &killed("8", Some(true)));
    let table = with_row(&table, &all, &all[1], &MutantResult::Survived("5 seeds".to_string()));
    let a = format!("| a | own | storm | acked with order | 8 | detects it {sum} |");
    let b = format!("| b | own | storm | acked | SURVIVED: 5 seeds |  {sum} |");
    assert_eq!(table, format!("{HEAD}{a}\n{b}\n"));
    let without_b = with_row(&table, &all[..1], &all[0], &killed("8", Some(true)));
    assert_eq!(without_b, format!("{HEAD}{a}\n"));
}

#[test]
fn changed_mutant_has_no_current_result() {
    let all = [mutant("a"), mutant("b")];
    let table = with_row("", &all, &all[0], &killed("3", None));
    assert!(is_current(&table, &Mutant { source: "KAFKA-1".to_string(), ..mutant("a") }));
    assert!(!is_current(&table, &Mutant { replace: "skip".to_string(), ..mutant("a") }));
    assert!(!is_current(&table, &all[1]));
}
