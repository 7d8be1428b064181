//! `cargo xtask simulate coverage`: reports the code of the broker's crates that a hunt does not execute.
//!
//! A profile is normally written when a process exits, but the hunt kills its workers. LLVM's continuous mode
//! keeps the counters in a memory-mapped file instead. The counters are not atomic, so each core runs its own
//! shard of the hunt with its own file.

mod report;
mod tools;

use crate::{Outcome, arguments, cargo};
use clap::Parser;
use std::fs::File;
use std::num::NonZeroUsize;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use tools::Tools;

/// Cargo calls this script for the workspace's crates only, so libraries run at full speed. Continuous mode
/// needs the second flag on Linux.
const RUSTC_WRAPPER: &str =
    "#!/bin/sh\nexec \"$@\" -C instrument-coverage -C llvm-args=-runtime-counter-relocation\n";

/// Reports the lines and regions of the broker's crates that a hunt does not execute.
#[derive(Debug, Parser)]
#[command(bin_name = "cargo xtask simulate coverage", args_override_self = true)]
struct Options {
    /// The length of the hunt
    #[arg(long, value_name = "M", default_value_t = 5.0, value_parser = positive)]
    minutes: f64,
    /// Number of parallel workers [default: the number of cores]
    #[arg(long, value_name = "N")]
    jobs: Option<NonZeroUsize>,
    /// The cargo profile of the simulator
    #[arg(long, value_name = "NAME", default_value = "release")]
    profile: String,
}

fn positive(text: &str) -> Result<f64, String> {
    let number = text.parse().ok().filter(|number: &f64| number.is_finite() && *number > 0.0);
    number.ok_or_else(|| "expected a positive number".to_string())
}

/// Receives the arguments after `coverage`.
pub(crate) fn run(args: &[String]) -> Outcome {
    let options: Options = arguments::parse(args)?;
    let (tools, folder) = (Tools::find()?, cargo::target_dir().join("coverage"));
    let binary = build(&folder, &options.profile)?;
    let hunt_folder = folder.join("hunt");
    let failed_logs = hunt(&binary, &hunt_folder, &options)?;

    let profile = tools.merge(&hunt_folder)?;
    let (lines, regions) = tools.export(&binary, &profile, &cargo::root().join("broker"))?;
    let files = report::parse(&cargo::root(), &lines, &regions)?;
    print!("{}", report::by_crate(&files));
    for (name, what, text) in [
        ("files.txt", "the same for each file", report::by_file(&files)),
        ("uncovered.txt", "the code that was not executed", report::uncovered(&files)),
    ] {
        let path = folder.join(name);
        std::fs::write(&path, text).map_err(|error| format!("{}: {error}", path.display()))?;
        println!("{what}: {}", path.display());
    }
    match failed_logs.first() {
        None => Ok(()),
        Some(log) => Err(format!("the hunt failed; see {}", log.display())),
    }
}

/// Builds the instrumented simulator, and returns its path.
fn build(folder: &Path, profile: &str) -> Result<PathBuf, String> {
    let (wrapper, target) = (folder.join("rustc-wrapper"), folder.join("target"));
    if !std::fs::read_to_string(&wrapper).is_ok_and(|text| text == RUSTC_WRAPPER) {
        std::fs::create_dir_all(folder)
            .and_then(|()| std::fs::write(&wrapper, RUSTC_WRAPPER))
            .and_then(|()| std::fs::set_permissions(&wrapper, std::fs::Permissions::from_mode(0o755)))
            .map_err(|error| format!("{}: {error}", wrapper.display()))?;
    }
    println!("building the instrumented simulator (profile {profile})");
    cargo::run_command(
        cargo::command(&["build", "--quiet", "--package", "tidemark-sim", "--profile", profile])
            .env("RUSTC_WORKSPACE_WRAPPER", &wrapper)
            .env("CARGO_TARGET_DIR", &target),
    )?;
    Ok(target.join(if profile == "dev" { "debug" } else { profile }).join("tidemark-sim"))
}

/// Runs one shard per job, with all output in `folder`. Returns the logs of the shards that failed.
fn hunt(binary: &Path, folder: &Path, options: &Options) -> Result<Vec<PathBuf>, String> {
    let failed = |error| format!("hunt in {}: {error}", folder.display());
    if folder.exists() {
        std::fs::remove_dir_all(folder).map_err(failed)?;
    }
    std::fs::create_dir_all(folder).map_err(failed)?;
    let (jobs, minutes) = (options.jobs.map_or(cargo::cores(), usize::from), options.minutes.to_string());
    println!("hunting for {minutes} minutes with {jobs} jobs");
    let start = |shard: usize| -> std::io::Result<(PathBuf, Child)> {
        let path = folder.join(format!("{shard}.log"));
        let log = File::create(&path)?;
        let child = Command::new(binary)
            .args(["hunt", "--minutes", &minutes, "--jobs", "1", "--no-shrink", "--keep-going"])
            .args(["--shard", &format!("{shard}/{jobs}")])
            .args([
                Path::new("--results"),
                &folder.join(format!("{shard}.jsonl")),
                Path::new("--keep"),
                folder,
            ])
            // %m adds to the counts of earlier workers, and %c is continuous mode.
            .env("LLVM_PROFILE_FILE", folder.join(format!("{shard}-%m%c.profraw")))
            .stdout(log.try_clone()?)
            .stderr(log)
            .spawn()?;
        Ok((path, child))
    };
    // Wait for every shard that started, even if another did not.
    let shards: Vec<_> = (0..jobs).map(start).collect();
    let ended: Vec<_> =
        shards.into_iter().map(|shard| shard.and_then(|(log, mut child)| Ok((log, child.wait()?)))).collect();
    let ended = ended.into_iter().collect::<Result<Vec<_>, _>>().map_err(failed)?;
    Ok(ended.into_iter().filter(|(_, status)| !status.success()).map(|(log, _)| log).collect())
}
