//! Tests the selection and the verdicts of the rows for several log directories.

use super::*;

fn verdicts(rounds: &[Rounds; 3]) -> Vec<String> {
    let [verdicts, _] = tables(rounds);
    verdicts[1..].iter().map(|line| format!("{} {}", line[0], line[4])).collect()
}

#[test]
fn each_verdict_compares_the_two_figures_of_the_median_round() {
    let met = [vec![[50.0, 60.0], [50.0, 95.0], [40.0, 80.0]], vec![[3.0, 6.0]], vec![[20.0, 39.0]]];
    assert_eq!(verdicts(&met), ["two-volumes met", "frozen-directory met", "idle-directory met"]);
    let missed = [vec![[50.0, 89.0]], vec![[3.0, 6.1]], vec![[20.0, 40.0]]];
    assert_eq!(verdicts(&missed), ["two-volumes missed", "frozen-directory missed", "idle-directory missed"]);
}

#[test]
fn row_that_was_not_measured_has_no_verdict() {
    assert_eq!(verdicts(&[Vec::new(), Vec::new(), vec![[20.0, 24.0]]]), ["idle-directory met"]);
}

#[test]
fn group_and_its_rows_need_no_other_program() {
    for (name, selected) in [(NAME, [true; 3]), (ROWS[1], [false, true, false])] {
        let options = Options::parse_arguments(&[name.to_string()]).unwrap();
        assert_eq!(ROWS.map(|row| options.selects_log_dirs(row)), selected);
        assert!(!options.needs_generator() && options.brings_its_own_clients() && options.rows().is_empty());
    }
}
