//! Tests of the selection of a hunt's sources.

use super::*;
use crate::runner::arguments::Command;
use clap::Parser;

const CORPUS: &str = "3 slow_disk\n1 lying_disk\n6 slow_disk+v5 7\n2 lying_disk 8\n9 deleted 1\n4 core.log 2";

fn sources(options: &[&str], first_seed: u64) -> Sources {
    let Command::Hunt(arguments) = Command::parse_from(["sim", "hunt"].iter().chain(options)) else {
        panic!("not a hunt")
    };
    Sources::select(&arguments, &Corpus::parse(CORPUS).unwrap(), first_seed).unwrap()
}

/// The run of each share for a seed, with the share's weight.
fn runs(sources: &Sources, seed: u64) -> Vec<String> {
    let run = |(index, share): (usize, &Share)| {
        let result = sources.draw(index, seed).unwrap().0.empty_result();
        format!("{} {} {}", result.name, result.seed, share.weight)
    };
    let mut runs = Vec::from_iter(sources.shares.iter().enumerate().map(run));
    runs.sort();
    runs
}

#[test]
fn stored_runs_get_half_of_the_time_and_are_repeated_before_they_are_varied() {
    let sources = sources(&["--only", "slow_disk,lying_disk"], 100);
    let first = ["lying_disk 100 0.125", "lying_disk 8 0.125", "slow_disk 100 0.375", "slow_disk+v5 7 0.375"];
    assert_eq!(runs(&sources, 100), first);
    let second = [
        "lying_disk 101 0.125",
        "lying_disk+v101 8 0.125",
        "slow_disk 101 0.375",
        "slow_disk+v5+v101 7 0.375",
    ];
    assert_eq!(runs(&sources, 101), second);
}

#[test]
fn stored_run_of_a_core_is_followed_by_other_seeds() {
    let sources = sources(&[], 100);
    let is_stored_core = |share: &Share| share.stored == Some(2);
    let share = sources.shares.iter().position(is_stored_core).unwrap();
    let [first, second, third] =
        [100, 101, 102].map(|it| sources.draw(share, it).unwrap().0.empty_result().seed);
    assert!(first == 2 && second > 1000 && third > 1000 && second != third, "{first} {second} {third}");
}

#[test]
fn first_seed_decides_the_order() {
    let order = |seed| Vec::from_iter(sources(&[], seed).shares.iter().map(|it| it.source.name().to_owned()));
    assert_eq!(order(1), order(1));
    assert_ne!(order(1), order(2));
}

#[test]
fn variation_adds_no_fault_that_the_options_have_removed() {
    let mut swarm = source::swarm().unwrap();
    let names = Vec::from_iter(swarm.feature_names().map(str::to_owned));
    names.iter().filter(|name| *name != "base").for_each(|name| swarm.disable(name).unwrap());
    let source = Source::Swarm(Arc::new(swarm));
    assert!((0..20).all(|number| source.clone().varied(number).sample(1).unwrap().faults.is_empty()));
}

#[test]
fn every_stored_run_of_the_project_gives_a_valid_input() {
    let Command::Hunt(arguments) = Command::parse_from(["sim", "hunt"]) else { panic!("not a hunt") };
    let sources = Sources::select(&arguments, &Corpus::of_project().unwrap(), 0).unwrap();
    for share in 0..sources.shares.len() {
        assert!(sources.draw(share, 0).is_ok());
    }
}
