//! The `report`, `trace` and `diff` commands. The doc comments of their options are the text of `--help`.

use super::checkout::run_command;
use super::one::SeedResult;
use super::traces::{self, Lines};
use super::{regressions, source};
use crate::report::{Recording, diff, html};
use clap::Args;
use sim_harness::timeline::Timeline;
use sim_harness::timeline::line::Line;
use sim_scenario::scenario::Scenario;
use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};

#[derive(Debug, Args)]
pub(super) struct Output {
    /// A scenario in scenarios/, a concrete scenario FILE.json, or a saved trace FILE.jsonl
    name: String,
    /// The seed of a scenario in scenarios/
    #[arg(long, value_name = "S")]
    seed: Option<u64>,
    /// The file to write
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
}

#[derive(Debug, Args)]
pub(super) struct Comparison {
    /// A scenario in scenarios/, a concrete scenario FILE.json, or a saved trace FILE.jsonl
    first: String,
    /// The other run [default: the scenario of the first, run by this build]
    second: Option<String>,
    /// The seed of a scenario in scenarios/. Give it twice for a different seed in each run
    #[arg(long = "seed", value_name = "S")]
    seeds: Vec<u64>,
    /// Do not compare requests and responses
    #[arg(long)]
    ignore_messages: bool,
    /// Do not compare the times of events
    #[arg(long)]
    ignore_times: bool,
}

/// A run, as the command line names it.
struct Run {
    /// The words that name it.
    words: String,
    source: Source,
}

enum Source {
    Scenario(Box<Scenario>),
    Saved(PathBuf),
}

impl Run {
    fn new(name: &str, seed: Option<u64>) -> Result<Run, String> {
        let (words, source) = if name.ends_with(".jsonl") {
            (name.to_string(), Source::Saved(name.into()))
        } else if name.ends_with(".json") {
            (name.to_string(), Source::Scenario(Box::new(regressions::read(Path::new(name))?)))
        } else {
            let source = source::Source::named(name)?;
            let seed = seed.ok_or_else(|| format!("{name}: missing --seed S"))?;
            (format!("{name} --seed {seed}"), Source::Scenario(Box::new(source.sample(seed)?)))
        };
        Ok(Run { words, source })
    }

    fn lines(&self) -> Result<Lines, String> {
        match &self.source {
            Source::Scenario(scenario) => traces::run(scenario),
            Source::Saved(path) => traces::open(path),
        }
    }

    /// A new run of the scenario that a saved trace holds.
    fn again(path: &Path) -> Result<Run, String> {
        let Some(Ok(Line::Scenario(json))) = traces::open(path)?.next() else {
            unreachable!("`open` checks the first line")
        };
        let scenario =
            Scenario::from_json(&json.to_string()).map_err(|e| format!("{}: {e}", path.display()))?;
        Ok(Run { words: "this build".to_string(), source: Source::Scenario(Box::new(scenario)) })
    }
}

/// Writes the HTML report. It succeeds whether or not the run has a violation.
pub(super) fn write_report(Output { name, seed, out }: &Output) -> Result<(), String> {
    let run = Run::new(name, *seed)?;
    let recording = Recording::read(run.lines()?)?;
    let replay =
        matches!(run.source, Source::Scenario(_)).then(|| format!("{} {}", run_command(), run.words));
    let page = html::render(&recording, replay.as_deref());
    create(out)?.write_all(page.as_bytes()).map_err(|e| format!("{}: {e}", out.display()))?;
    println!("report: {}", out.display());
    Ok(())
}

/// The result and the HTML report of a run in this process.
pub fn render_report(
    scenario: &Scenario,
    replay: &str,
    run: &dyn Fn(Timeline) -> SeedResult,
) -> Result<(SeedResult, String), String> {
    let (sender, lines) = std::sync::mpsc::channel();
    let result = run(Timeline::of_lines(move |line| drop(sender.send(line))));
    let first = Line::Scenario(serde_json::from_str(&scenario.to_json()).map_err(|e| e.to_string())?);
    let lines = [first].into_iter().chain(lines.try_iter()).chain([traces::last_line(result.clone())]);
    Ok((result, html::render(&Recording::read(lines.map(Ok))?, Some(replay))))
}

/// Saves a trace.
pub(super) fn write_trace(Output { name, seed, out }: &Output) -> Result<(), String> {
    let run = Run::new(name, *seed)?;
    if matches!(run.source, Source::Saved(_)) {
        return Err(format!("{name} is already a saved trace"));
    }
    if out.extension().is_none_or(|extension| extension != "jsonl") {
        return Err(format!("{}: the name of a saved trace must end with .jsonl", out.display()));
    }
    let failed = |e| format!("{}: {e}", out.display());
    let mut file = BufWriter::new(create(out)?);
    for line in run.lines()? {
        writeln!(file, "{}", serde_json::to_string(&line?).expect("a line is plain data")).map_err(failed)?;
    }
    file.flush().map_err(failed)?;
    println!("trace: {}", out.display());
    Ok(())
}

/// Compares two runs, and fails if they differ.
pub(super) fn compare(comparison: &Comparison) -> Result<(), String> {
    let Comparison { first, second, seeds, ignore_messages, ignore_times } = comparison;
    if seeds.len() > 2 {
        return Err("diff accepts at most two --seed".to_string());
    }
    let a = Run::new(first, seeds.first().copied())?;
    let b = match (second, &a.source) {
        (None, Source::Saved(path)) => Run::again(path)?,
        _ => Run::new(second.as_ref().unwrap_or(first), seeds.last().copied())?,
    };
    println!("A: {}\nB: {}", a.words, b.words);
    let ignored = diff::Ignored { messages: *ignore_messages, times: *ignore_times };
    let result = diff::compare(a.lines()?, b.lines()?, ignored)?;
    print!("{}", result.text);
    if result.same { Ok(()) } else { Err("the runs differ".to_string()) }
}

/// Creates a file and its directory.
pub(super) fn create(path: &Path) -> Result<File, String> {
    let directory = path.parent().map_or(Ok(()), std::fs::create_dir_all);
    directory.and_then(|()| File::create(path)).map_err(|e| format!("{}: {e}", path.display()))
}
