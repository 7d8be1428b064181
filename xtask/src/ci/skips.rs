//! Collects the skipped tests of a test program.
//!
//! Rust's test runner reports a test that returns early as passed. A skipped test therefore appends a line to
//! the file named by `TIDEMARK_SKIP_LOG` (`tests/src/skip.rs`): its name, a tab, and the reason.

use crate::{Outcome, cargo};
use std::collections::BTreeMap;
use std::process::Command;

/// The variable with which `release-check` rejects every skip.
pub(crate) const REJECT_ALL: &str = "TIDEMARK_REJECT_SKIPS";

/// Begins the reason of a test that needs a feature of the kernel (`tests/src/as_root.rs`).
const KERNEL: &str = ": the kernel lacks ";

/// Which skips fail a stage.
#[derive(Clone, Copy)]
pub(super) enum Rejected {
    None,
    /// Those that an installation can prevent.
    MissingTools,
    All,
}

impl Rejected {
    pub(super) fn in_this_run() -> Rejected {
        if std::env::var_os(REJECT_ALL).is_some() {
            Rejected::All
        } else if super::is_ci() {
            Rejected::MissingTools
        } else {
            Rejected::None
        }
    }

    pub(super) fn check(self, skips: &[String]) -> Outcome {
        let is_rejected = |skip: &&String| match self {
            Rejected::None => false,
            Rejected::MissingTools => !skip.contains(KERNEL),
            Rejected::All => true,
        };
        skips.iter().find(is_rejected).map_or(Ok(()), |skip| Err(format!("this run may not skip {skip}")))
    }
}

/// Calls `run` with the command, and adds one entry to `skips` for each test that was skipped.
pub(super) fn collect(
    command: &mut Command,
    skips: &mut Vec<String>,
    run: impl FnOnce(&mut Command) -> Outcome,
) -> Outcome {
    let path = cargo::target_dir().join(format!("ci-skips-{}.txt", std::process::id()));
    let failed = |why| format!("{}: {why}", path.display());
    std::fs::write(&path, "").map_err(failed)?;
    let outcome = run(command.env("TIDEMARK_SKIP_LOG", &path));
    let log = std::fs::read_to_string(&path).map_err(failed)?;
    std::fs::remove_file(&path).map_err(failed)?;
    // A test that looks for several tools can write several lines.
    let tests: BTreeMap<&str, &str> =
        log.lines().map(|line| line.split_once('\t').unwrap_or((line, ""))).collect();
    skips.extend(tests.iter().map(|(test, why)| format!("{test}: {why}")));
    outcome
}

#[cfg(test)]
#[path = "skips_test.rs"]
mod tests;
