//! The results of hunts: totals, the files of JSON lines, and the `merge` command.

use super::effects::Effects;
use super::one::{CountedResult, printable};
use super::{failure_groups, source};
use sim_scenario::scenario::swarm::SWARM;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};

/// A file that gets one JSON line per run.
pub(super) struct ResultsFile(File);

impl ResultsFile {
    pub(super) fn create(path: &Path) -> Result<ResultsFile, String> {
        super::report::create(path).map(ResultsFile)
    }

    pub(super) fn write(&mut self, run: &CountedResult) -> Result<(), String> {
        let line = serde_json::to_string(run).expect("a result is plain data") + "\n";
        self.0.write_all(line.as_bytes()).map_err(|error| format!("cannot write the results: {error}"))
    }
}

/// The sum of many runs.
#[derive(Debug, Default)]
pub(super) struct Tally {
    pub(super) runs: u64,
    swarm_runs: u64,
    sim_nanos: u128,
    pub(super) cpu_nanos: u128,
    /// The runs with a violation that has no known cause.
    pub(super) failures: Vec<CountedResult>,
    /// The number of runs with each known cause.
    known: BTreeMap<String, u64>,
    effects: Effects,
    /// Why result files are incomplete in a way that may hide a failure.
    gaps: Vec<String>,
}

impl Tally {
    pub(super) fn add(&mut self, run: CountedResult) {
        let result = &run.result;
        self.effects.add(&run);
        self.runs += 1;
        self.swarm_runs += u64::from(result.name == SWARM);
        self.sim_nanos += u128::from(result.sim_nanos);
        self.cpu_nanos += u128::from(result.cpu_nanos);
        if run.has_failed() {
            self.failures.push(run);
        } else if let Some(name) = run.known {
            *self.known.entry(name).or_default() += 1;
        }
    }

    /// The lines with what took effect, all causes of failures, and the totals.
    pub(super) fn details(&self) -> Vec<String> {
        // Results can be merged on a machine without the scenario files.
        let swarm = source::swarm().inspect_err(|why| eprintln!("warning: cannot list the features: {why}"));
        let features: Vec<String> =
            swarm.iter().flat_map(|it| it.feature_names()).map(str::to_owned).collect();
        [self.effects.describe(&features), self.summary(usize::MAX, usize::MAX)].concat()
    }

    /// The lines with the most frequent causes of failures, the most frequent known causes, and the totals.
    pub(super) fn summary(&self, causes_max: usize, known_max: usize) -> Vec<String> {
        let mut lines = failure_groups::describe(&self.failures, self.cpu_nanos as f64 / 3600e9, causes_max);
        let mut known = Vec::from_iter(&self.known);
        known.sort_by_key(|(_, runs)| std::cmp::Reverse(**runs));
        for (name, runs) in known.into_iter().take(known_max) {
            lines.push(format!("known cause {}: {runs} runs", printable(name)));
        }
        lines.push(self.to_string());
        lines
    }

    /// The result of a command: an error if a run failed.
    pub(super) fn verdict(&self) -> Result<(), String> {
        let failed = format!("{} of {} runs failed", self.failures.len(), self.runs);
        let reasons: Vec<String> =
            self.gaps.iter().cloned().chain((!self.failures.is_empty()).then_some(failed)).collect();
        if reasons.is_empty() { Ok(()) } else { Err(reasons.join("; ")) }
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (hours, cpu_s) = (self.sim_nanos as f64 / 3600e9, self.cpu_nanos as f64 / 1e9);
        write!(
            f,
            "{} runs ({} swarm), {hours:.1} simulated hours in {cpu_s:.0} CPU s, {} failed",
            self.runs,
            self.swarm_runs,
            self.failures.len()
        )?;
        match self.known.values().sum::<u64>() {
            0 => Ok(()),
            known => write!(f, ", and {known} more with a known cause"),
        }
    }
}

/// Prints the failures and the totals of result files.
pub(super) fn merge(files: &[PathBuf], require_effects: bool) -> Result<(), String> {
    let mut texts = Vec::new();
    for path in files {
        let text = std::fs::read_to_string(path).map_err(|error| format!("{}: {error}", path.display()))?;
        texts.push((path.display().to_string(), text));
    }
    let (mut tally, warnings) = combine(&texts)?;
    warnings.iter().for_each(|warning| eprintln!("warning: {warning}"));
    for failure in &mut tally.failures {
        // The kept file may be on another machine.
        failure.kept = None;
        println!("{}", failure.describe_failure());
        println!("  replay: {}", failure.replay_command());
    }
    if tally.failures.iter().any(|failure| !failure.features.is_empty()) {
        println!("after a hunt with --without, replay the JSON file that the hunt kept instead");
    }
    println!("{}", tally.details().join("\n"));
    let effects = if require_effects { tally.effects.require_all() } else { Ok(()) };
    let errors = Vec::from_iter([tally.verdict(), effects].into_iter().filter_map(Result::err));
    if errors.is_empty() { Ok(()) } else { Err(errors.join("\n")) }
}

/// Sums up files, given as name and text. A run that several files have counts once. Also returns warnings.
fn combine(files: &[(String, String)]) -> Result<(Tally, Vec<String>), String> {
    let (mut tally, mut warnings, mut seen) = (Tally::default(), Vec::new(), BTreeSet::new());
    let mut seeds = BTreeSet::new();
    for (file, text) in files {
        let (before, mut repeated, mut changed) = (tally.runs, 0, 0);
        let lines = text.trim_start_matches('\u{feff}').split_inclusive('\n').enumerate();
        for (index, line) in lines.filter(|(_, line)| !line.trim().is_empty()) {
            match serde_json::from_str::<CountedResult>(line) {
                // The hash is part of the key: two builds may give different results for one seed.
                Ok(run)
                    if seen.insert((run.result.name.clone(), run.result.seed, run.result.hash.clone())) =>
                {
                    if !seeds.insert((run.result.name.clone(), run.result.seed)) {
                        changed += 1;
                    }
                    tally.add(run)
                }
                Ok(_) => repeated += 1,
                // The hunt was killed while it wrote this line.
                Err(error) if error.is_eof() && !line.ends_with('\n') => {
                    if line.contains("\"violations\":[{") {
                        tally.gaps.push(format!("{file}: the incomplete last line is of a failed run"));
                    }
                    warnings.push(format!("{file}: the last line is incomplete"))
                }
                Err(error) => return Err(format!("{file}:{}: not the result of a run: {error}", index + 1)),
            }
        }
        if changed > 0 {
            warnings.push(format!(
                "{file}: {changed} seeds ran before with another hash; use one build and one set of options"
            ));
        }
        if repeated > 0 {
            warnings.push(format!(
                "{file}: {repeated} runs were already counted; give each machine its own --shard"
            ));
        } else if tally.runs == before {
            tally.gaps.push(format!("{file} has no results"));
        }
    }
    Ok((tally, warnings))
}

#[cfg(test)]
#[path = "results_test.rs"]
mod tests;
