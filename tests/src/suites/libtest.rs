//! Runs a crate's integration tests, each in its own process, so a hang or crash affects only one test.

use crate::crates::{self, cargo};
use crate::process::{ProcessResult, run_checked};
use crate::suite::{Case, Outcome, Outcomes};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use tidemark_tests::Peers;

/// Timeout per test.
const LIMIT: Duration = Duration::from_secs(180);

/// Returns the environment variables for the tests.
pub(crate) type Environment = fn(&Peers) -> Vec<(&'static str, String)>;

/// Fetches and builds a crate's tests, and lists those that `wanted` accepts.
pub(crate) fn cases(
    name: &str,
    version: &str,
    cache_dir: &Path,
    wanted: fn(&str) -> bool,
    environment: Environment,
) -> Result<Vec<Case>, String> {
    let package = cache_dir.join(version);
    let manifest = package.join("Cargo.toml");
    let with_path = |why: std::io::Error| format!("{}: {why}", manifest.display());
    if !manifest.is_file() {
        crates::copy(name, version, ".", &package)?;
        let text = std::fs::read_to_string(&manifest).map_err(with_path)?;
        // `[workspace]` stops cargo from treating the crate as a member of the enclosing workspace.
        std::fs::write(&manifest, text + "\n[workspace]\n").map_err(with_path)?;
    }
    let mut build = cargo();
    build.args(["test", "--quiet", "--no-run", "--test", "*", "--message-format", "json-render-diagnostics"]);
    let built = run_checked(build.env("CARGO_TARGET_DIR", cache_dir.join("target")).current_dir(&package))?;
    let mut cases = Vec::new();
    for program in programs(&built) {
        let listed = run_checked(Command::new(&program).args(["--list", "--format", "terse"]))?;
        let tests = listed.lines().filter_map(|line| line.strip_suffix(": test"));
        for test in tests.filter(|test| wanted(test)) {
            cases.push(case(&program, test, &package, environment));
        }
    }
    Ok(cases)
}

fn case(program: &Path, test: &str, package: &Path, environment: Environment) -> Case {
    let (program, package, test) = (program.to_path_buf(), package.to_path_buf(), test.to_string());
    let name = format!("{}::{test}", stem(&program));
    let test_name = name.clone();
    Case {
        name,
        command: Box::new(move |cluster| {
            let mut command = Command::new(&program);
            command.arg(&test).arg("--exact").envs(environment(cluster)).current_dir(&package);
            command
        }),
        timeout: LIMIT,
        parse: Box::new(move |ended| Outcomes::from([(test_name.clone(), outcome(ended))])),
    }
}

fn outcome(ended: &ProcessResult) -> Outcome {
    match (ended.success, ended.output.contains("test result: ok. 1 passed")) {
        (true, true) => Outcome::Passed,
        // The test is marked `#[ignore]`.
        (true, false) => Outcome::Skipped,
        (false, _) => Outcome::Failed,
    }
}

/// The name of a test binary without cargo's hash suffix.
fn stem(program: &Path) -> String {
    let name = program.file_name().unwrap_or_default().to_string_lossy();
    name.rsplit_once('-').map_or(&*name, |(stem, _)| stem).to_string()
}

/// The test binaries listed in cargo's JSON messages.
fn programs(messages: &str) -> Vec<PathBuf> {
    let rests = messages.split("\"executable\":\"").skip(1);
    rests.filter_map(|rest| rest.split('"').next()).map(PathBuf::from).collect()
}

#[cfg(test)]
#[path = "libtest_test.rs"]
mod tests;
