//! The `app` command: runs the seeds until one fails, and shrinks its faults.

use super::arguments::{AppArguments, command_line};
use super::ended::{Ended, NO_CONNECTION, signature};
use super::{process_group, report, run};
use sim_app::fault::{Fault, Kind};
use sim_app::plan::Profile;
use sim_scenario::shrink::{Verdict, ddmin};
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

const RUNS: u32 = 10;
/// By default, shrinking gets the time of this many runs, and at least this many seconds.
const SHRINK_TIME: (u64, u64) = (4, 30);

pub fn run(mut arguments: AppArguments) -> Result<(), String> {
    arguments.cluster.named_kinds().try_for_each(|kind| arguments.cluster_setup().allows(kind))?;
    if !arguments.services.is_empty() && !cfg!(target_os = "linux") {
        return Err("--service needs Linux, where /proc shows the process of a connection".into());
    }
    process_group::catch_signals()?;
    let (first, is_chosen) = (arguments.cluster.seed, !arguments.cluster.faults.is_empty());
    let runs = arguments.runs.unwrap_or(if first.is_some() || is_chosen { 1 } else { RUNS });
    let mut summary = Summary::default();
    if !arguments.drawn_kinds().is_empty() {
        arguments.profile = Some(summary.run_without_faults(&arguments)?);
    }
    let mut failed = 0;
    for count in 1..=runs {
        arguments.cluster.seed = Some(first.unwrap_or(0).wrapping_add(u64::from(count - 1)));
        let ended = run::once(&arguments, None)?;
        if let Some(why) = ended.failure(&arguments.cluster) {
            failed += 1;
            explain(&arguments, ended, &why)?;
        } else {
            say!(
                "seed {} passed in {:.1} s, faults: {}",
                ended.seed,
                ended.time.as_secs_f64(),
                report::faults(&ended)
            );
            summary.add(&arguments, &ended);
        }
        if failed > 0 && (count == runs || !arguments.keep_going) {
            return Err(format!("{failed} of {count} runs failed"));
        }
    }
    summary.finish(&arguments, runs)
}

const FAILS_WITHOUT_FAULTS: &str = "the run without faults failed";

/// What the runs that have passed have exercised and found.
#[derive(Default)]
struct Summary {
    fails_without_faults: bool,
    has_connected: bool,
    has_ordered_faults: bool,
    injected: BTreeSet<Kind>,
    found: BTreeSet<String>,
}

impl Summary {
    fn run_without_faults(&mut self, arguments: &AppArguments) -> Result<Profile, String> {
        let arguments = &arguments.with_faults(&[]);
        let ended = run::once(arguments, None)?;
        let profile = Profile { seconds: ended.time.as_secs(), ..ended.outcome.profile.clone() };
        let Some(why) = ended.failure(&arguments.cluster) else {
            say!("the run without faults took {:.1} s", ended.time.as_secs_f64());
            self.add(arguments, &ended);
            return Ok(profile);
        };
        self.fails_without_faults = true;
        explain(arguments, ended, &why)?;
        if arguments.keep_going { Ok(profile) } else { Err(FAILS_WITHOUT_FAULTS.into()) }
    }

    /// Prints the run's warnings, and its findings of a new kind.
    fn add(&mut self, AppArguments { cluster, .. }: &AppArguments, ended: &Ended) {
        self.has_connected |= ended.outcome.connections > 0;
        self.has_ordered_faults |= ended.outcome.ordered > 0;
        self.injected.extend(ended.outcome.injected.iter().map(|fault| fault.kind));
        let findings = ended.outcome.findings.iter().filter(|it| !cluster.allows(it));
        findings.filter(|it| self.found.insert(it.name.clone())).for_each(report::print_finding);
        ended.unmet(cluster).for_each(|why| say!("  warning: {why}"));
    }

    fn finish(self, arguments: &AppArguments, runs: u32) -> Result<(), String> {
        let drawn = BTreeSet::from_iter(arguments.drawn_kinds());
        let unused = Vec::from_iter(drawn.difference(&self.injected).map(Kind::to_string));
        if !self.has_connected {
            say!("warning: {NO_CONNECTION}");
        } else if !unused.is_empty() && (runs > 1 || self.injected.is_empty()) {
            say!("not exercised: {}", unused.join(", "));
        }
        if self.fails_without_faults {
            return Err(FAILS_WITHOUT_FAULTS.into());
        }
        // One seed can miss its faults by chance, if the application batches its requests differently.
        let may_have_missed = runs == 1 && !arguments.cluster_setup().faults.is_empty();
        if arguments.cluster.strict
            && !may_have_missed
            && !drawn.is_empty()
            && self.injected.is_empty()
            && !self.has_ordered_faults
        {
            return Err("no run had a fault, which --strict requires".into());
        }
        let findings = if self.found.is_empty() { "" } else { ", with findings that --strict fails on" };
        say!("{runs} of {runs} runs passed{findings}");
        Ok(())
    }
}

fn explain(arguments: &AppArguments, ended: Ended, why: &str) -> Result<(), String> {
    report::print_failure(&ended, why);
    let (out, repeat) = (&arguments.cluster.out, command_line(&arguments.words()));
    if ended.outcome.connections == 0
        && ended.outcome.violations.is_empty()
        && !why.starts_with(run::SETUP)
        && why != NO_CONNECTION
    {
        say!("  warning: {NO_CONNECTION}");
    }
    let saved = report::save(&ended, out, "", Some(&repeat));
    say!("  repeat: {repeat}");
    saved?;
    let by_default = SHRINK_TIME.1.max(SHRINK_TIME.0 * ended.time.as_secs());
    let (count, seconds) =
        (ended.outcome.injected.len(), arguments.shrink_seconds.map_or(by_default, u64::from));
    let is_unmet = ended.unmet(&arguments.cluster).any(|unmet| unmet == why);
    if arguments.no_shrink || count == 0 || is_unmet || ended.outcome.is_disk_full {
        return Ok(());
    }
    if ended.time.as_secs() >= seconds {
        say!("not shrunk: a run takes longer than {seconds} s (--shrink-seconds)");
        return Ok(());
    }
    say!("running the command again with fewer faults, for up to {seconds} s");
    let (smallest, is_complete) = shrink(arguments, &ended, why, seconds)?;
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
    smallest.output().lines().for_each(|line| say!("  | {line}"));
    report::print_causes(&smallest.outcome);
    let saved = report::save(&smallest, out, "-shrunk", Some(&repeat));
    say!("  repeat: {repeat}");
    saved
}

/// The run with the fewest faults that fails for the same reason, and whether the search had enough time.
fn shrink(
    arguments: &AppArguments,
    ended: &Ended,
    why: &str,
    seconds: u64,
) -> Result<(Option<Ended>, bool), String> {
    let deadline = Instant::now() + Duration::from_secs(seconds);
    let (mut smallest, mut passed, mut result) = (None, Vec::<Vec<Fault>>::new(), Ok(true));
    if arguments.profile.is_some() && !arguments.keep_going {
        passed.push(Vec::new());
    }
    // The last output of a command that hangs is arbitrary.
    let has_same_output = |again: &Ended| {
        why.ends_with("(--timeout)") || signature(again.output()) == signature(ended.output())
    };
    ddmin(&ended.outcome.injected, |faults| {
        if passed.iter().any(|earlier| earlier == faults) {
            return Verdict::Passes;
        }
        let arguments = arguments.with_faults(faults);
        match run::once(&arguments, Some(deadline)) {
            Ok(again)
                if again.failure(&arguments.cluster).as_deref() == Some(why) && has_same_output(&again) =>
            {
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
