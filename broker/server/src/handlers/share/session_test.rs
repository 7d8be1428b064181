//! Tests of the parsing of acknowledgement batches.

use super::*;

#[test]
fn types_of_single_offsets_become_runs() {
    let parsed = parse(vec![(0, 9, vec![1]), (10, 13, vec![2, 2, 0, 4])], true).unwrap();
    let runs: Vec<_> = parsed.iter().map(|it| (it.first, it.last, it.kind as i8)).collect();
    assert_eq!(runs, [(0, 9, 1), (10, 11, 2), (12, 12, 0), (13, 13, 4)]);
}

#[test]
fn invalid_batches_are_rejected() {
    for batches in [
        vec![(5, 4, vec![1])],
        vec![(-1, 4, vec![1])],
        vec![(0, 4, vec![])],
        vec![(0, 4, vec![1, 1])],
        vec![(0, i64::MAX, vec![1, 1])],
        vec![(0, 0, vec![5])],
        vec![(0, 0, vec![-1])],
        vec![(0, 0, vec![4])],
        vec![(0, 4, vec![1]), (4, 6, vec![1])],
    ] {
        assert_eq!(parse(batches.clone(), false), None, "{batches:?}");
    }
}

#[test]
fn runs_are_limited_over_all_batches() {
    let half = (0, 0, [1, 2].repeat(RUNS_MAX / 4));
    assert!(!has_too_many_runs([&half, &half].into_iter()));
    assert!(has_too_many_runs([&half, &half, &(0, 0, vec![1])].into_iter()));
}
