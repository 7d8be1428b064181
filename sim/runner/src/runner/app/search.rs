//! The `app` command: runs the seeds until one fails, and shrinks its faults.

use super::arguments::{AppArguments, command_line};
use super::run::{self, Ended};
use super::{process_group, report};
use sim_app::fault::Fault;
use sim_scenario::shrink::{Verdict, ddmin};
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

const RUNS: u32 = 10;

pub fn run(mut arguments: AppArguments) -> Result<(), String> {
    process_group::catch_signals()?;
    let (first, is_chosen) = (arguments.cluster.seed, !arguments.cluster.faults.is_empty());
    let runs = arguments.runs.unwrap_or(if first.is_some() || is_chosen { 1 } else { RUNS });
    let (mut failed, mut connections, mut found) = (0, 0, BTreeSet::new());
    for count in 1..=runs {
        arguments.cluster.seed = Some(first.unwrap_or(0).wrapping_add(u64::from(count - 1)));
        let ended = run::once(&arguments, None)?;
        connections += ended.outcome.connections;
        if let Some(why) = ended.failure(arguments.cluster.strict) {
            failed += 1;
            explain(&arguments, ended, &why)?;
        } else {
            say!(
                "seed {} passed in {:.1} s, faults: {}",
                ended.seed,
                ended.time.as_secs_f64(),
                report::faults(&ended)
            );
            ended
                .outcome
                .findings
                .iter()
                .filter(|it| found.insert(it.name.clone()))
                .for_each(report::print_finding);
            for fault in arguments.cluster.faults.iter().filter(|it| !ended.outcome.injected.contains(it)) {
                say!("  warning: {fault} was not injected, for lack of such a request or of a target");
            }
        }
        if failed > 0 && (count == runs || !arguments.keep_going) {
            return Err(format!("{failed} of {count} runs failed"));
        }
    }
    if connections == 0 {
        say!("warning: {NO_CONNECTION}");
    }
    say!(
        "{runs} of {runs} runs passed{}",
        if found.is_empty() { "" } else { ", with findings that --strict fails on" }
    );
    Ok(())
}

const NO_CONNECTION: &str = "the command never connected to the brokers in KAFKA_BOOTSTRAP_SERVERS";

fn explain(arguments: &AppArguments, ended: Ended, why: &str) -> Result<(), String> {
    report::print_failure(&ended, why);
    let (out, repeat) = (&arguments.cluster.out, command_line(&arguments.words()));
    if ended.outcome.connections == 0 && ended.outcome.violations.is_empty() && !why.starts_with(run::SETUP) {
        say!("  warning: {NO_CONNECTION}");
    }
    let saved = report::save(&ended, out, "", Some(&repeat));
    say!("  repeat: {repeat}");
    saved?;
    let (count, seconds) = (ended.outcome.injected.len(), arguments.shrink_seconds);
    if arguments.no_shrink || count == 0 || ended.outcome.is_disk_full {
        return Ok(());
    }
    if ended.time.as_secs() >= seconds.into() {
        say!("not shrunk: a run takes longer than {seconds} s (--shrink-seconds)");
        return Ok(());
    }
    say!("running the command again with fewer faults, for up to {seconds} s");
    let (smallest, is_complete) = shrink(arguments, &ended, why)?;
    let limit = if is_complete { "" } else { " (stopped by --shrink-seconds)" };
    let Some(smallest) = smallest else {
        say!("no run with fewer faults failed in the same way{limit}");
        return Ok(());
    };
    let repeat = command_line(&arguments.with_faults(&smallest.outcome.injected).words());
    match smallest.outcome.injected.len() {
        0 => say!("it also fails without faults"),
        left => say!("it fails with {left} of the {count} faults{limit}: {}", report::faults(&smallest)),
    }
    let saved = report::save(&smallest, out, "-shrunk", Some(&repeat));
    say!("  repeat: {repeat}");
    saved
}

/// The run with the fewest faults that fails for the same reason, and whether the search had enough time.
fn shrink(arguments: &AppArguments, ended: &Ended, why: &str) -> Result<(Option<Ended>, bool), String> {
    let deadline = Instant::now() + Duration::from_secs(arguments.shrink_seconds.into());
    let (mut smallest, mut passed, mut result) = (None, Vec::<Vec<Fault>>::new(), Ok(true));
    ddmin(&ended.outcome.injected, |faults| {
        if passed.iter().any(|earlier| earlier == faults) {
            return Verdict::Passes;
        }
        match run::once(&arguments.with_faults(faults), Some(deadline)) {
            Ok(again) if again.failure(arguments.cluster.strict).as_deref() == Some(why) => {
                smallest = Some(again);
                Verdict::Fails
            }
            Ok(_) if Instant::now() < deadline => {
                passed.push(faults.into());
                Verdict::Passes
            }
            stopped => {
                result = stopped.map(|_| false);
                Verdict::Stop
            }
        }
    });
    Ok((smallest, result?))
}
