//! Runs one hunt of the simulator with one worker, and reads its results.

use super::binaries::Simulator;
use super::file::CORE_PREFIX;
use super::switch::VARIABLE;
use serde_json::{Value, json};
use std::fs::File;
use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};

/// The processor time after which a hunt's run hangs.
const RUN_SECONDS_MAX: u64 = 600;
/// The memory of a repeated run. A mutant's endless loop could otherwise take all of the machine's.
const RUN_BYTES_MAX: u64 = 8 << 30;

/// The outcome of a hunt.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Hunt {
    pub(super) seeds: usize,
    pub(super) cpu_seconds: f64,
    pub(super) failure: Option<Failure>,
}

/// The seed at which a hunt stopped.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Failure {
    /// The name of the scenario distribution or of the core.
    pub(super) name: String,
    pub(super) seed: u64,
    pub(super) checker: String,
    /// What a worker needs to repeat the run: the concrete scenario, or the core and its seed.
    pub(super) input: Value,
}

impl Simulator<'_> {
    /// Hunts for `cpu_seconds`, starting at the seed `from`. `folder` is emptied, and then gets the output
    /// and the failing scenario.
    pub(super) fn hunt(
        self,
        cpu_seconds: u32,
        from: u64,
        only: Option<&str>,
        folder: &Path,
    ) -> Result<Hunt, String> {
        let failed = |error| format!("hunt in {}: {error}", folder.display());
        if folder.exists() {
            std::fs::remove_dir_all(folder).map_err(failed)?;
        }
        std::fs::create_dir_all(folder).map_err(failed)?;
        let (results, log_path) = (folder.join("results.jsonl"), folder.join("log"));
        let mut log = File::create(&log_path).map_err(failed)?;
        let mut child = self
            .command(&["hunt", "--cpu-seconds", &cpu_seconds.to_string(), "--jobs", "1", "--no-shrink"])
            .args([Path::new("--results"), &results, Path::new("--keep"), folder])
            .args(["--from", &from.to_string()])
            .args(only.map(|names| format!("--only={names}")))
            .stdout(Stdio::piped())
            .stderr(log.try_clone().map_err(failed)?)
            .spawn()
            .map_err(failed)?;
        let copied = std::io::copy(&mut child.stdout.take().expect("piped"), &mut log);
        // The process has closed its output by exiting, and stays in /proc until `wait`.
        let stat = std::fs::read_to_string(format!("/proc/{}/stat", child.id())).unwrap_or_default();
        let status = child.wait().map_err(failed)?;
        copied.map_err(failed)?;

        let text = std::fs::read_to_string(&results).unwrap_or_default();
        let results: Vec<Value> = text.lines().filter_map(|line| serde_json::from_str(line).ok()).collect();
        let reported = results.iter().filter_map(|result| result["cpu_nanos"].as_f64()).sum::<f64>() / 1e9;
        let failure = match results.last() {
            Some(last) if !status.success() => Self::failure(last, folder)?,
            _ => None,
        };
        if results.is_empty() || (!status.success() && failure.is_none()) {
            return Err(format!(
                "the hunt ended with {status} and no failing seed; see {}",
                log_path.display()
            ));
        }
        // A worker that aborts or hangs reports no time, but the kernel has counted it.
        let cpu_seconds = reported.max(process_cpu_seconds(&stat).unwrap_or_default());
        Ok(Hunt { seeds: results.len(), cpu_seconds, failure })
    }

    fn failure(result: &Value, kept: &Path) -> Result<Option<Failure>, String> {
        let (Some(name), Some(seed)) = (result["name"].as_str(), result["seed"].as_u64()) else {
            return Ok(None);
        };
        if result["violations"][0].is_null() {
            return Ok(None);
        }
        let input = if name.starts_with(CORE_PREFIX) {
            json!({ "core": name, "seed": seed })
        } else {
            let path = kept.join(format!("{name}-{seed}.json"));
            let text = std::fs::read(&path).map_err(|error| format!("{}: {error}", path.display()))?;
            serde_json::from_slice(&text).map_err(|error| format!("{}: {error}", path.display()))?
        };
        let checker = failed_checkers(result, &input).into_iter().next();
        Ok(checker.map(|checker| Failure { name: name.to_string(), seed, checker, input }))
    }

    /// Whether the run with the input of a [`Failure`] passes.
    pub(super) fn passes(self, input: &Value) -> Result<bool, String> {
        Ok(failed_checkers(&self.repeat(input, RUN_SECONDS_MAX)?, input).is_empty())
    }

    /// Repeats a run, and returns its result. A worker that aborts or exceeds a limit counts as a panic,
    /// as it does in a hunt.
    pub(super) fn repeat(self, input: &Value, cpu_seconds: u64) -> Result<Value, String> {
        let failed = |error| format!("prlimit {}: {error}", self.binary.display());
        let mut worker = Command::new("prlimit")
            .args([format!("--cpu={cpu_seconds}"), format!("--data={RUN_BYTES_MAX}"), "--core=0".to_owned()])
            .args([self.binary, Path::new("worker")])
            .env(VARIABLE, self.mutant.unwrap_or_default())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .map_err(failed)?;
        let sent = writeln!(worker.stdin.take().expect("piped"), "{input}");
        let output = worker.wait_with_output().map_err(failed)?;
        sent.map_err(failed)?;
        let died = |_| json!({ "violations": [{ "invariant": "panic", "checker": "panic" }] });
        Ok(serde_json::from_slice(&output.stdout).unwrap_or_else(died))
    }
}

/// The checkers of the violations that the scenario does not expect, in their order.
pub(super) fn failed_checkers(result: &Value, scenario: &Value) -> Vec<String> {
    let is_expected = |invariant| scenario["expected"].as_array().is_some_and(|all| all.contains(invariant));
    let violations = result["violations"].as_array().into_iter().flatten();
    let unexpected = violations.filter(|one| !is_expected(&one["invariant"]));
    unexpected.filter_map(|one| Some(one["checker"].as_str()?.to_string())).collect()
}

/// The user and system time of a process and of the children that it has waited for, from `/proc/PID/stat`.
fn process_cpu_seconds(stat: &str) -> Option<f64> {
    // Fields 14 to 17, in ticks of 10 ms. The name in parentheses may contain spaces.
    let ticks = stat.rsplit_once(')')?.1.split_whitespace().skip(11).take(4);
    Some(ticks.map(|ticks| ticks.parse::<f64>().ok()).sum::<Option<f64>>()? / 100.0)
}

#[cfg(test)]
#[path = "hunt_test.rs"]
mod tests;
