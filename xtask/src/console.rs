//! The `console` stage of `cargo xtask ci`: runs `tests/console`, which uses the web console of real clusters
//! in headless Chromium.

use crate::cargo::{self, run_command};
use crate::{Outcome, npm, report};
use std::path::{Path, PathBuf};
use std::process::Command;

/// The accessibility checker, and the library that controls the browser.
const PACKAGES: &[&str] = &["axe-core@4.14.1", "puppeteer-core@24.31.0"];
const TESTS: &[&str] = &[
    "tests/console/balance.test.mjs",
    "tests/console/changes.test.mjs",
    "tests/console/cluster.test.mjs",
    "tests/console/daily.test.mjs",
    "tests/console/diagnosis.test.mjs",
    "tests/console/directories.test.mjs",
    "tests/console/group_types.test.mjs",
    "tests/console/hanging.test.mjs",
    "tests/console/logins.test.mjs",
    "tests/console/tiers.test.mjs",
    "tests/console/topics.test.mjs",
];

/// Installs the tests' packages, and returns their directory.
pub(crate) fn install() -> Result<PathBuf, String> {
    npm::install("console-test", PACKAGES)
}

/// Runs the tests with this binary. Their screenshots stay in `target/console-test`.
pub(crate) fn test(binary: &Path) -> Outcome {
    let home = install()?;
    let mut node = Command::new("node");
    node.arg("--test").args(TESTS).current_dir(cargo::root());
    node.env("TIDEMARK_BINARY", binary).env("TIDEMARK_CONSOLE_HOME", home);
    run_command(node.env("TIDEMARK_CHROMIUM", report::find("chromium").ok_or("chromium is not installed")?))
}
