//! Tests runs of several suites, with functions in place of the worker processes.

use super::*;
use crate::runner::known::tests::{known, listed};
use crate::runner::one::SeedResult;
use std::sync::{Arc, mpsc};

const FIRST: &str = "slow_disk";
const SECOND: &str = "disk_faults";

/// Runs two scenarios and one regression. Returns the result and the output.
fn run_suites(
    change: impl FnOnce(&mut Plan),
    workers: impl Fn() -> Workers + Sync,
) -> (Result<usize, String>, Vec<String>) {
    let dir = tempfile::tempdir().unwrap();
    let mut plan = Plan {
        file: None,
        seeds: 0..1,
        minutes: None,
        jobs: 1,
        twice: false,
        twice_only: Vec::new(),
        hashes: false,
        until: Vec::new(),
        until_failure: false,
        ledger: false,
        results: None,
        keep: dir.path().into(),
        known: KnownCauses::default(),
    };
    change(&mut plan);
    let [first, second] = [FIRST, SECOND].map(|name| Suite::Seeds(Source::named(name).unwrap()));
    let stored = Scenario { name: "stored".into(), ..Source::named(FIRST).unwrap().sample(9).unwrap() };
    let suites = [first, second, Suite::Regressions(vec![keep(&stored, dir.path()).unwrap()])];
    let mut output = Vec::new();
    // Leaves out the details of failures, and the times.
    let mut print = |text: &str| {
        let lines = text.lines().filter(|line| !line.starts_with(' '));
        output.extend(lines.map(|line| line.split(" in ").next().unwrap().to_string()));
    };
    (run_with(&suites, &plan, &workers, &mut print), output)
}

/// A worker whose runs pass, unless `change` edits the result.
fn worker(mut change: impl FnMut(&mut SeedResult) + 'static) -> Execute {
    Box::new(move |input, _| {
        let mut result = input.empty_result();
        result.hash = format!("hash-of-{}", result.name);
        change(&mut result);
        Ok(result.into())
    })
}

fn only_fresh(fresh: Execute) -> Workers {
    Workers { fresh, long_lived: worker(|_| panic!("a second run without --twice")) }
}

#[test]
fn later_suites_run_during_the_first_and_are_printed_after_it() {
    let (sender, receiver) = mpsc::channel();
    let receiver = Arc::new(Mutex::new(receiver));
    let workers = || {
        let (sender, receiver) = (sender.clone(), receiver.clone());
        only_fresh(worker(move |result| match result.name.as_str() {
            FIRST => receiver.lock().unwrap().recv_timeout(Duration::from_secs(60)).unwrap(),
            SECOND => {}
            _ => sender.send(()).unwrap(),
        }))
    };
    let (failed, output) = run_suites(|plan| (plan.jobs, plan.hashes) = (2, true), workers);
    assert_eq!(failed, Ok(0));
    let expected = [
        "0 hash-of-slow_disk",
        "slow_disk: 1 seeds",
        "0 hash-of-disk_faults",
        "disk_faults: 1 seeds",
        "regressions: 1 scenarios; 0 failed",
    ];
    assert_eq!(output, expected);
}

#[test]
fn twice_only_repeats_the_scenarios_that_it_names() {
    let workers = || Workers { fresh: worker(|_| {}), long_lived: worker(|result| result.hash += "x") };
    let only =
        |name: &str| run_suites(|plan| (plan.twice, plan.twice_only) = (true, vec![name.into()]), workers);
    let (failed, output) = only(SECOND);
    assert_eq!((failed, output[1].as_str()), (Ok(1), "FAILED disk_faults seed 0"));
    assert!(only("misspelt").0.is_err_and(|why| why.contains("not among the scenarios")));
}

#[test]
fn twice_finds_state_that_leaks_between_scenarios_of_one_seed() {
    let workers = || {
        let mut leaked = String::new();
        let long_lived = worker(move |result| {
            result.hash += &leaked;
            leaked.push('x');
        });
        Workers { fresh: worker(|_| {}), long_lived }
    };
    let (failed, output) = run_suites(|plan| plan.twice = true, workers);
    assert_eq!(failed, Ok(2));
    let expected = [
        "slow_disk: 1 seeds",
        "FAILED disk_faults seed 0",
        "disk_faults: 1 seeds",
        "FAILED regressions/stored-9.json",
        "regressions: 1 scenarios; 1 failed",
    ];
    assert_eq!(output, expected);
}

#[test]
fn time_limit_and_first_failure_end_only_their_own_scenario() {
    let workers = || {
        only_fresh(worker(|result| {
            result.cpu_nanos = 20_000_000_000;
            if result.name == FIRST && result.seed == 6 {
                result.violations.push(panicked("an assertion failed".into()));
            }
        }))
    };
    let limits = |plan: &mut Plan| (plan.seeds, plan.minutes, plan.until_failure) = (5..99, Some(1.0), true);
    let (failed, output) = run_suites(limits, workers);
    assert_eq!(failed, Ok(1));
    let expected = [
        "FAILED slow_disk seed 6",
        "KILLED by seed 6 after 2 seeds",
        "slow_disk: 2 seeds",
        "disk_faults: 3 seeds",
        "regressions: 1 scenarios; 0 failed",
    ];
    assert_eq!(output, expected);
}

#[test]
fn known_cause_neither_fails_nor_stops_the_seeds_that_it_matches() {
    let workers = || only_fresh(worker(|result| result.violations.push(listed())));
    let change = |plan: &mut Plan| (plan.seeds, plan.known, plan.until_failure) = (0..2, known(), true);
    let (failed, output) = run_suites(change, workers);
    assert_eq!(failed, Ok(2));
    let expected = [
        "KNOWN slow_disk seed 0: entry0",
        "KNOWN slow_disk seed 1: entry0",
        "slow_disk: 2 seeds",
        "FAILED disk_faults seed 0",
        "KILLED by seed 0 after 1 seeds",
        "disk_faults: 1 seeds",
        "FAILED regressions/stored-9.json",
        "regressions: 1 scenarios; 1 failed",
    ];
    assert_eq!(output, expected);
}

#[test]
fn error_of_one_job_ends_all_jobs() {
    let workers = || {
        let mut passing = worker(|_| {});
        only_fresh(Box::new(move |input, timeout| match input.empty_result().seed {
            3 => Err("cannot start a worker".into()),
            _ => passing(input, timeout),
        }))
    };
    let (failed, output) = run_suites(|plan| (plan.jobs, plan.seeds) = (2, 0..u64::MAX), workers);
    assert_eq!(failed, Err("cannot start a worker".into()));
    assert_eq!(output, [""; 0]);
}
