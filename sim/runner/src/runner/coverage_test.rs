//! Tests that the coverage table has one row per scenario.

use super::*;

#[test]
fn run_replaces_its_row_and_drops_deleted_scenarios() {
    let sum = Totals {
        seeds: 10,
        failed: vec![(3, "I1".into()), (5, "I2".into())],
        sim_nanos: 7_200_000_000_000,
        cpu_nanos: 90_000_000_000,
        operations: (1, 2, 3),
        ..Totals::default()
    };
    let names = ["b", "deleted", "a"].map(String::from);
    let table =
        names.iter().fold(String::new(), |table, name| with_row(&table, &names, name, &Totals::default()));
    let rows = "| a | 0 | 0.0 | 0.0 | 0 | 0 |\n| b | 10 | 1.5 | 2.0 | 6 | 2: 3 (I1), 5 (I2) |\n";
    assert_eq!(with_row(&table, &["a", "b"].map(String::from), "b", &sum), format!("{HEAD}{rows}"));
}
