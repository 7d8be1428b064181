//! Checks that the binaries still have every interface that the listings in `tests/released` record.
//!
//! A failure prints the missing lines. Restore the interface, and do not edit the listing.

use std::path::{Path, PathBuf};
use std::process::Command;
use tidemark_tests::{Broker, binary, python, root, run};

/// A command that runs a script from `tests/released`.
pub(crate) fn script(python: &Path, name: &str) -> Command {
    let mut command = Command::new(python);
    command.arg("-B").arg(root().join("tests/released").join(name));
    command
}

fn check(name: &str, program: &Path) {
    let Some(python) = python() else { return };
    run(script(&python, "interfaces.py").args(["check", name]).arg(program), b"").expect("interfaces.py");
}

/// `TIDEMARK_SIM` if set, otherwise the debug build, which is built first.
fn simulator() -> PathBuf {
    if let Some(path) = std::env::var_os("TIDEMARK_SIM") {
        return path.into();
    }
    let mut cargo = Command::new(env!("CARGO"));
    run(cargo.args(["build", "--package", "tidemark-sim"]).current_dir(root()), b"").expect("cargo build");
    root().join(std::env::var_os("CARGO_TARGET_DIR").unwrap_or("target".into())).join("debug/tidemark-sim")
}

#[test]
fn broker_has_every_released_interface() {
    if !Broker::skips_own() {
        check("tidemark", binary());
    }
}

#[test]
fn simulator_has_every_released_interface() {
    check("tidemark-sim", &simulator());
}
