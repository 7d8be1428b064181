//! Tests of the choice of stored runs, and of their weights.

use super::*;

/// The corpus of these runs, which are ordered by their cost. Only site 2 is on a new line.
fn corpus(runs: &[(&str, &[u8])]) -> Vec<String> {
    let run = |(seed, (name, sites)): (u64, &(&str, &[u8]))| Run {
        name: name.to_string(),
        seed,
        sites: sites.to_vec(),
        ..Run::default()
    };
    let runs = Runs { passed: (0..).zip(runs).map(run).collect(), failed: 0 };
    Counters::of(&runs, |site| site == 2).corpus(&runs).lines().skip(1).map(str::to_owned).collect()
}

#[test]
fn runs_share_the_vote_of_a_counter_and_the_cheapest_is_stored() {
    assert_eq!(
        corpus(&[("a", &[1]), ("b", &[1]), ("b+v1", &[1]), ("b", &[1]), ("b", &[1])]),
        ["2 a", "8 b", "2 a 0"]
    );
}

#[test]
fn run_of_a_rare_counter_replaces_a_cheaper_one_that_has_only_common_counters() {
    assert_eq!(corpus(&[("a", &[1]), ("b+v1", &[2])]), ["5 a", "15 b", "15 b+v1 1"]);
}

#[test]
fn counter_on_a_new_line_has_two_votes() {
    assert_eq!(corpus(&[("a", &[0, 1]), ("b", &[0, 0, 1])]), ["10 a", "20 b", "10 a 0", "20 b 1"]);
}
