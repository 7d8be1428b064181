//! Runs a case under the simulator, and compares the result with the expected one.

use super::cases::{Case, Expected, KILL};
use crate::cargo;
use crate::conformance::kafka::file_error;
use std::fs::File;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

/// The time in which the seeds must find a mistake.
const SEARCH_LIMIT: Duration = Duration::from_secs(60);

/// What an application prints if its own check fails. A crash or a timeout does not show its mistake.
const WRONG_RESULT: &str = "wrong result:";

/// The details of a case that passed or failed.
type Details = Result<String, String>;

pub(super) struct Run {
    pub(super) passed: bool,
    pub(super) output: String,
    pub(super) elapsed: Duration,
}

pub(super) struct Simulator {
    state: PathBuf,
    /// The `PATH` on which the commands and the fixtures find `tidemark-sim`.
    search_path: String,
}

impl Simulator {
    pub(super) fn install(binary: &Path, state: &Path) -> Result<Simulator, String> {
        let binary = binary.canonicalize().map_err(file_error(binary))?;
        let directory = state.join("bin");
        std::fs::create_dir_all(&directory).map_err(file_error(&directory))?;
        let link = directory.join("tidemark-sim");
        _ = std::fs::remove_file(&link);
        std::os::unix::fs::symlink(binary, &link).map_err(file_error(&link))?;
        let search_path = format!("{}:{}", directory.display(), std::env::var("PATH").unwrap_or_default());
        Ok(Simulator { state: state.to_path_buf(), search_path })
    }

    pub(super) fn check(&self, case: &Case, command: &[String], seeds: RangeInclusive<u64>) -> Details {
        let out = self.state.join(&case.name);
        _ = std::fs::remove_dir_all(&out);
        std::fs::create_dir_all(&out).map_err(file_error(&out))?;
        let app = |log: &str, options: Vec<&str>| {
            let mut app = Command::new("tidemark-sim");
            app.args(["app", "--runs=1", "--no-shrink", "--out"]).arg(&out);
            self.run(app.args(options).arg("--").args(command), &out.join(log))
        };
        let with_seed = |seed: u64| {
            app(&format!("seed-{seed}.log"), [&case.options[..], &[&format!("--seed={seed}")]].concat())
        };
        let without_faults = || {
            let options = case.options.iter().copied().filter(|option| *option != KILL);
            let run = app("no-faults.log", options.chain(["--faults=none"]).collect())?;
            if run.passed { Ok(()) } else { Err("fails under `app --faults none`".to_string()) }
        };
        match case.expected {
            Expected::Fails => without_faults().and_then(|()| find_mistake(*seeds.start(), with_seed)),
            Expected::Passes => pass_all(seeds, with_seed),
            Expected::FindsCluster => {
                let mut alone = Command::new("timeout");
                alone.arg("600").args(command).env_remove("TIDEMARK_SIM_URL");
                if !self.run(&mut alone, &out.join("serve.log"))?.passed {
                    return Err("fails with its own cluster".to_string());
                }
                without_faults().map(|()| "passes with its own cluster and under `app`".to_string())
            }
        }
    }

    fn run(&self, command: &mut Command, log: &Path) -> Result<Run, String> {
        let file = File::create(log).map_err(file_error(log))?;
        command.stdin(Stdio::null()).stdout(file.try_clone().map_err(file_error(log))?).stderr(file);
        command.current_dir(cargo::root()).env("PATH", &self.search_path);
        let start = Instant::now();
        let status = command.status().map_err(|why| format!("{}: {why}", cargo::command_line(command)))?;
        let output = String::from_utf8_lossy(&std::fs::read(log).map_err(file_error(log))?).into_owned();
        Ok(Run { passed: status.success(), output, elapsed: start.elapsed() })
    }
}

/// Runs one seed after another, until the application fails or the time limit has passed.
pub(super) fn find_mistake(first: u64, run: impl Fn(u64) -> Result<Run, String>) -> Details {
    let (mut seed, mut total) = (first, Duration::ZERO);
    loop {
        let Run { passed, output, elapsed } = run(seed)?;
        total += elapsed;
        if total > SEARCH_LIMIT {
            return Err(format!("not found in {} s, with seeds {first} to {seed}", SEARCH_LIMIT.as_secs()));
        } else if passed {
            seed = seed.wrapping_add(1);
        } else if output.contains(WRONG_RESULT) {
            return Ok(format!("seed {seed} fails after {:.1} s", total.as_secs_f64()));
        } else {
            return Err(format!("seed {seed} fails, but not in the application's own check"));
        }
    }
}

pub(super) fn pass_all(seeds: RangeInclusive<u64>, run: impl Fn(u64) -> Result<Run, String>) -> Details {
    let (mut passes, mut failed, mut total) = (0, Vec::new(), Duration::ZERO);
    for seed in seeds {
        let Run { passed, elapsed, .. } = run(seed)?;
        total += elapsed;
        if passed { passes += 1 } else { failed.push(seed) }
    }
    let details = format!("{passes} of {} seeds passed in {} s", passes + failed.len(), total.as_secs());
    if failed.is_empty() { Ok(details) } else { Err(format!("{details}; failed: {failed:?}")) }
}
