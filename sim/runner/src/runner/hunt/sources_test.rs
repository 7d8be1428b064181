//! Tests of the selection of a hunt's sources.

use super::*;
use crate::runner::arguments::Command;
use clap::Parser;
use sim_scenario::scenario::variation::Actions;

fn shares(options: &[&str], first_seed: u64) -> Vec<f64> {
    let Command::Hunt(arguments) = Command::parse_from(["sim", "hunt"].iter().chain(options)) else {
        panic!("not a hunt")
    };
    let sources = Sources::select(&arguments, first_seed, &Arc::new(Corpus::new(Actions::Any))).unwrap();
    sources.all.iter().map(|(_, share)| *share).collect()
}

#[test]
fn first_seed_decides_the_order() {
    assert_eq!(shares(&[], 1), shares(&[], 1));
    assert_ne!(shares(&[], 1), shares(&[], 2));
}

#[test]
fn scenario_that_the_swarm_covers_runs_only_by_name() {
    let all = all().unwrap();
    let covered = all.iter().find(|it| it.covered_by_swarm).unwrap();
    assert_eq!(shares(&["--only", &covered.name], 0), [NAMED_SHARE]);
    assert!(shares(&[], 0).len() < all.len());
}

#[test]
fn tiered_scenarios_have_a_share_of_their_own() {
    assert_eq!(shares(&["--only", "slow_disk,tiered_logs_diverge"], 0), [TIERED_SHARE, NAMED_SHARE]);
}

#[test]
fn short_runs_have_a_share_unless_the_options_rule_them_out() {
    assert_eq!(shares(&[], 0)[..2], [SWARM_SHARE, SHORT_RUNS_SHARE]);
    for options in [["--without", "short_run"], ["--with", "secured"]] {
        assert_eq!(shares(&options, 0)[..2], [SWARM_SHARE, VARIATIONS_SHARE]);
    }
}
