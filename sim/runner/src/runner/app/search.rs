//! The `app` command: runs the seeds until one fails.

use super::arguments::{AppArguments, command_line};
use super::ended::{Ended, IDLE_SERVICES, NO_CONNECTION};
use super::junit::TestCases;
use super::summary::Summary;
use super::{PRINTED, process_group, report, run, shrink};
use sim_app::Results;
use sim_app::plan::Profile;
use std::time::Duration;

const RUNS: u32 = 10;
const FAILS_WITHOUT_FAULTS: &str = "the run without faults failed";

pub fn run(mut arguments: AppArguments) -> Result<(), String> {
    arguments.cluster.named_kinds().try_for_each(|kind| arguments.cluster_setup().allows(kind))?;
    if !arguments.services.is_empty() && !cfg!(target_os = "linux") {
        return Err("--service needs Linux, where /proc shows the process of a connection".into());
    }
    process_group::catch_signals()?;
    let (first, is_chosen) = (arguments.cluster.seed, !arguments.cluster.faults.is_empty());
    let runs = arguments.runs.unwrap_or(if first.is_some() || is_chosen { 1 } else { RUNS });
    let (mut search, mut passes_without_faults) = (Search::default(), true);
    if let Some(file) =
        arguments.cluster.out.ancestors().find(|path| path.exists()).filter(|path| !path.is_dir())
    {
        return Err(format!("--out: {} is not a directory", file.display()));
    }
    arguments.junit_xml.iter().try_for_each(|path| search.cases.write(path))?;
    if !arguments.drawn_kinds().is_empty() {
        let (profile, has_passed) = search.run(&arguments.with_faults(&[]), true)?;
        if !has_passed && !arguments.keep_going {
            return Err(FAILS_WITHOUT_FAULTS.into());
        }
        (arguments.profile, passes_without_faults) = (Some(profile), has_passed);
    }
    let compares = arguments.compare || arguments.cluster.strict && arguments.profile.is_some();
    if compares && !arguments.services.is_empty() && passes_without_faults {
        arguments.results = search.usual_results(&arguments)?;
    }
    let mut failed = 0;
    for count in 1..=runs {
        arguments.cluster.seed = Some(first.unwrap_or(0).wrapping_add(u64::from(count - 1)));
        failed += u32::from(!search.run(&arguments, false)?.1);
        if failed > 0 && (count == runs || !arguments.keep_going) {
            return Err(format!("{failed} of {count} runs failed"));
        }
    }
    search.summary.print_unexercised(&arguments, runs);
    if !passes_without_faults {
        return Err(FAILS_WITHOUT_FAULTS.into());
    }
    let result = search.summary.finish(&arguments, runs);
    search.cases.add("summary", Duration::ZERO, result.as_ref().err().map(String::as_str), &PRINTED.take());
    arguments.junit_xml.iter().try_for_each(|path| search.cases.write(path)).and(result)
}

#[derive(Default)]
struct Search {
    summary: Summary,
    cases: TestCases,
}

impl Search {
    /// The part of the services' output on which two runs without faults agree.
    fn usual_results(&mut self, arguments: &AppArguments) -> Result<Results, String> {
        let mut run = || match self.run(&arguments.with_faults(&[]), true)? {
            (profile, true) => Ok(profile.results),
            (_, false) => Err(FAILS_WITHOUT_FAULTS.to_owned()),
        };
        let mut results = arguments.profile.as_ref().map_or_else(&mut run, |it| Ok(it.results.clone()))?;
        if !results.is_empty() {
            results.keep_agreed(&run()?).iter().for_each(|why| say!("warning: {why}"));
        }
        if results.is_empty() && arguments.check.is_none() {
            say!("warning: no output can be compared with the run without faults; add --check");
        }
        Ok(results)
    }

    /// Returns what the run has shown, and whether it has passed.
    fn run(&mut self, arguments: &AppArguments, is_without_faults: bool) -> Result<(Profile, bool), String> {
        let ended = run::once(arguments, None)?;
        let (failure, seconds) = (ended.failure(&arguments.cluster), ended.time.as_secs_f64());
        let name =
            if is_without_faults { "the run without faults".into() } else { format!("seed {}", ended.seed) };
        match &failure {
            Some(why) => explain(arguments, &ended, why)?,
            None if is_without_faults => say!("{name} took {seconds:.1} s"),
            None => say!("{name} passed in {seconds:.1} s, faults: {}", report::all_faults(&ended)),
        }
        if failure.is_none() {
            self.summary.add(arguments, &ended);
        }
        self.cases.add(&name, ended.time, failure.as_deref(), &PRINTED.take());
        arguments.junit_xml.iter().try_for_each(|path| self.cases.write(path))?;
        Ok((Profile { seconds: ended.time.as_secs(), ..ended.outcome.profile }, failure.is_none()))
    }
}

fn explain(arguments: &AppArguments, ended: &Ended, why: &str) -> Result<(), String> {
    report::print_failure(ended, &arguments.cluster, why);
    let (out, repeat) = (&arguments.cluster.out, command_line(&arguments.words()));
    if ended.outcome.connections == 0
        && ended.outcome.violations.is_empty()
        && !why.starts_with(run::SETUP)
        && !why.starts_with("service-")
        && why != NO_CONNECTION
    {
        say!("  warning: {NO_CONNECTION}; if it knows only one address, use --bootstrap-port");
    }
    if ended.outcome.has_idle_services && why != IDLE_SERVICES {
        say!("  warning: {IDLE_SERVICES}");
    }
    if why.starts_with("--ready") {
        ended.outcome.output().lines().for_each(|line| say!("  | {line}"));
    }
    let saved = report::save(ended, out, "", Some(&repeat));
    say!("  repeat: {repeat}");
    let injected = &ended.outcome.injected;
    if arguments.profile.is_some() && !injected.is_empty() && arguments.cluster_setup().test_faults.is_empty()
    {
        // The seed's faults depend on a new run without faults.
        say!("  with exactly these faults: {}", command_line(&arguments.with_faults(injected).words()));
    }
    saved?;
    let is_unmet = ended.unmet(&arguments.cluster).any(|unmet| unmet == why);
    if arguments.no_shrink || is_unmet || ended.outcome.is_disk_full {
        return Ok(());
    }
    shrink::run(arguments, ended, why)
}
