//! `cargo xtask conformance suites [SUITE…]`: runs the clients' own test suites on Apache Kafka and on the
//! release binary. The driver is in `tests/src/suites`.

use super::build_release;
use crate::{Outcome, cargo};

pub(super) fn run(args: &[String]) -> Outcome {
    let program = build_release()?;
    let mut command = cargo::command(&["run", "--locked", "--quiet", "--package", "tidemark-tests"]);
    command.args(["--bin", "tidemark-suites", "--", "--commit", &cargo::commit()]).args(args);
    match command.env("TIDEMARK_BIN", program).status() {
        Ok(status) if status.success() => Ok(()),
        Ok(_) => Err("a suite could not be run, or a difference is unexplained".to_string()),
        Err(why) => Err(format!("cargo run: {why}")),
    }
}
