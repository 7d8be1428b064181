//! `cargo xtask conformance tiered`: runs the tests of tiered storage against SeaweedFS, which `micromamba`
//! installs. `TIDEMARK_BIN` names a broker that is already built.
//!
//! The last test writes 10 GB to three nodes with disks of 1 GB. It needs root or sudo, 14 GB of disk and
//! 8 GB of memory. `TIDEMARK_TIERED_MEGABYTES` changes its size.

use crate::{Outcome, cargo, python};
use std::process::Command;

const PACKAGE: &str = "seaweedfs=4.18";

pub(super) fn run(args: &[String]) -> Outcome {
    if !args.is_empty() {
        return Err("usage: cargo xtask conformance tiered".to_owned());
    }
    let prefix = cargo::target_dir().join("seaweedfs");
    let weed = prefix.join("bin/weed");
    if !weed.exists() {
        let mut install = Command::new("micromamba");
        cargo::run_command(
            install.args(["create", "-q", "-y", "-c", "conda-forge", PACKAGE, "-p"]).arg(&prefix),
        )?;
    }
    let broker =
        std::env::var_os("TIDEMARK_BIN").map_or_else(super::build_release, |path| Ok(path.into()))?;
    let suites: [&[&str]; 3] = [
        &["--package", "tidemark-store-tests", "real_test::"],
        &["--package", "tidemark-tests", "--test", "clients", "tiered_storage::"],
        &[
            "--package",
            "tidemark-tests",
            "--test",
            "clients",
            "tiered_storage::",
            "--",
            "--ignored",
            "--nocapture",
        ],
    ];
    for suite in suites {
        let mut test = cargo::command(&["test", "--locked", "--quiet"]);
        test.env("TIDEMARK_WEED", &weed).env("TIDEMARK_BIN", &broker).env("CI", "true");
        cargo::run_command(test.env("TIDEMARK_PYTHON", python::with_clients()?).args(suite))?;
    }
    Ok(())
}
