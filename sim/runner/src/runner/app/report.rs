//! Explains a failed run, and the `replay` command.
//!
//! A run keeps only its input log. The report comes from a replay, whose hash must be that of the run.

use super::arguments::{ClusterArguments, ReplayArguments, command_line};
use super::ended::Ended;
use super::worker::{Message, Order, Worker};
use super::{INTERRUPTED, POLL_INTERVAL, process_group};
use crate::report::{APPLICATION, Recording, html};
use crate::runner::report::create;
use serde_json::json;
use sim_app::fault::Fault;
use sim_app::{Finding, Outcome, input_log};
use sim_checkers::checkers::Violation;
use sim_harness::timeline::line::{Kind, Line, Summary};
use std::io::Write;
use std::path::{Path, PathBuf};

/// A run prints this many findings, and its report has all.
const FINDINGS_MAX: usize = 10;

/// Lists these faults of a run, and counts those that it has ordered over HTTP.
pub(super) fn faults(injected: &[Fault], Ended { outcome, .. }: &Ended) -> String {
    let mut faults: Vec<String> = injected.iter().map(ToString::to_string).collect();
    faults.extend((outcome.ordered > 0).then(|| format!("{} ordered over HTTP", outcome.ordered)));
    if faults.is_empty() { "none".into() } else { faults.join(", ") }
}

/// The faults of a suite are too many for a list.
pub(super) fn all_faults(ended @ Ended { outcome, .. }: &Ended) -> String {
    match outcome.tests.iter().filter(|test| !test.injected.is_empty()).count() {
        0 | 1 => faults(&outcome.injected, ended),
        hit => format!("{} in {hit} of {} tests", outcome.injected.len(), outcome.tests.len()),
    }
}

pub(super) fn print_finding(Finding { name, what, remedy, test, .. }: &Finding) {
    say!("  finding {name}: {}", what.replace('\n', "\\n"));
    test.iter().for_each(|test| say!("    test: {test}"));
    say!("    remedy: {remedy}");
}

pub(super) fn print_failure(ended: &Ended, arguments: &ClusterArguments, why: &str) {
    say!("FAILED seed {}: {why}\n  faults: {}", ended.seed, all_faults(ended));
    if let Some(test) = ended.failed_test(arguments) {
        say!("  test: {}, with the faults: {}", test.name, faults(&test.injected, ended));
    }
    print_causes(&ended.outcome);
    ended.outcome.warnings.iter().for_each(|why| say!("  warning: {why}"));
}

pub(super) fn print_causes(Outcome { findings, hints, violations, .. }: &Outcome) {
    for violation in violations {
        say!("  {} ({}): {}", violation.invariant, violation.checker, violation.what);
    }
    findings.iter().take(FINDINGS_MAX).for_each(print_finding);
    if findings.len() > FINDINGS_MAX {
        say!("  and {} more findings", findings.len() - FINDINGS_MAX);
    }
    print_hints(hints);
}

pub(super) fn print_hints(hints: &[Finding]) {
    for alike in hints.chunk_by(|one, next| one.name == next.name) {
        alike.iter().take(FINDINGS_MAX).for_each(|hint| say!("  hint {}: {}", hint.name, hint.what));
        say!("    remedy: {}", alike[0].remedy);
    }
}

/// Stores the input log and the report of a run in `dir`, and returns the report's path.
pub(super) fn save(ended: &Ended, dir: &Path, suffix: &str, repeat: Option<&str>) -> Result<PathBuf, String> {
    let log = dir.join(format!("seed-{}{suffix}.inputs", ended.seed));
    create(&log)?;
    let moved = std::fs::rename(ended.dir.input_log(), &log)
        .or_else(|_| std::fs::copy(ended.dir.input_log(), &log).map(drop));
    moved.map_err(|why| format!("{}: {why}", log.display()))?;
    say!("  input log: {}", log.display());
    let page = log.with_extension("html");
    let (_, is_exact) = write(&log, &page, repeat)?;
    say!("  report: {}", page.display());
    if is_exact == Some(false) {
        say!("  warning: the report's replay differs from the run, which is a bug in the simulator");
    }
    Ok(page)
}

/// The `replay` command. It succeeds if the replay is exact, whether or not the run had failed.
pub fn replay(ReplayArguments { file, out }: &ReplayArguments) -> Result<(), String> {
    let page = out.clone().unwrap_or_else(|| file.with_extension("html"));
    input_log::check(file)?;
    if page.canonicalize().ok() == file.canonicalize().ok() {
        return Err(format!(
            "{}: the report would replace the input log; choose another --out",
            page.display()
        ));
    }
    let (outcome, is_exact) = write(file, &page, None)?;
    if let Some((_, why)) = &outcome.failure {
        say!("in this run, {}", why.lines().next().unwrap_or_default());
    }
    print_causes(&outcome);
    say!("  report: {}", page.display());
    match is_exact {
        Some(true) => say!("the replay is exact: hash {}", outcome.hash),
        Some(false) => return Err("the replay differs from the run: use the build that wrote the log".into()),
        None => return Err("the log ends before its run did, so the replay cannot be compared".into()),
    }
    Ok(())
}

/// Replays a log into a report. Also returns whether the hash is the stored one, if the log has one.
fn write(log: &Path, page: &Path, repeat: Option<&str>) -> Result<(Outcome, Option<bool>), String> {
    let (setup, hash) = input_log::check(log)?;
    let (mut worker, mut done) = (Worker::start(&Order::Replay(log.into()))?, Err(INTERRUPTED.to_owned()));
    let faults = Vec::from_iter(setup.all_faults().map(ToString::to_string));
    let about = json!({
        "name": APPLICATION,
        "seed": setup.seed,
        "planned_faults": faults,
        "topics": setup.topics,
        "configs": setup.configs,
    });
    let lines = std::iter::from_fn(|| {
        while !process_group::is_interrupted() {
            match worker.receive(POLL_INTERVAL) {
                Some(Message::Line(line)) => return Some(line),
                Some(Message::Done(outcome)) => {
                    done = outcome;
                    break;
                }
                Some(Message::Notice(_)) | None => {}
            }
        }
        None
    });
    let mut recording = Recording::read([Line::Scenario(about)].into_iter().chain(lines).map(Ok))?;
    let mut outcome = *done?;
    recording.summary = hash.as_ref().map(|_| Summary::default());
    for violation in late_violations(&outcome) {
        // A finding has the time of a request, and its report should reach to the consequence.
        let consequence = match violation.checker.as_str() {
            "duplicates" => Some(Kind::Served),
            "lost_records" => Some(Kind::Leader),
            _ => None,
        };
        let time = consequence.and_then(|kind| recording.next_time(kind, &violation));
        recording.insert(Violation { time: time.unwrap_or(violation.time), ..violation });
    }
    let own = command_line(&["replay".into(), log.display().to_string()]);
    let mut text = html::render(&recording, Some(repeat.unwrap_or(&own)));
    // After a panic, only the brokers' events are left.
    if let Some(mut data) = outcome.report.take() {
        (data["seed"], data["repeat"]) = (setup.seed.to_string().into(), repeat.unwrap_or(&own).into());
        text = html::render_application(&data, &text);
    }
    create(page)?.write_all(text.as_bytes()).map_err(|why| format!("{}: {why}", page.display()))?;
    let is_exact = hash.map(|hash| hash == outcome.hash);
    Ok((outcome, is_exact))
}

/// What is known only at the end of a run: a panic, the findings and the command's failure.
fn late_violations(outcome: &Outcome) -> impl Iterator<Item = Violation> {
    let of_application = |name: &str, time, what| Violation {
        invariant: APPLICATION.into(),
        checker: name.into(),
        time,
        what,
    };
    let panics = outcome.violations.iter().filter(|violation| violation.invariant == "panic");
    let findings = outcome.causes().map(move |Finding { name, what, remedy, at, lane, .. }| {
        let connection = if lane.is_empty() { String::new() } else { format!("\nConnection: {lane}") };
        of_application(name, *at, format!("{}\nRemedy: {remedy}{connection}", what.replacen(". ", ".\n", 1)))
    });
    let failure = outcome.failure.iter().map(move |(at, why)| of_application("failure", *at, why.clone()));
    panics.map(|panic| Violation { time: u64::MAX, ..panic.clone() }).chain(findings).chain(failure)
}
