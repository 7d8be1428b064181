//! `cargo xtask api`: checks that Rust programs written against a released commit still compile.
//!
//! `tests/released-api` is one such program, generated to use every released item.

mod record;

use crate::ci::clippy;
use crate::{Outcome, arguments, cargo};
use clap::Parser;

/// The package that uses the released API.
pub(crate) const PACKAGE: &str = "tidemark-released-api";

/// The directory of its generated files, relative to the root.
pub(crate) const GENERATED: &str = "tests/released-api/src/generated/";

const RULE: &str = "\
a Rust program written against a released commit no longer compiles.
Each error above shows a use of a released item. Change the library, not tests/released-api:
  * Keep the old path of a moved or renamed item with `pub use`.
  * Add no variant to a released enum, no field to a struct that a program can construct, and no
    #[non_exhaustive] to either. Put the new data in a new type that is #[non_exhaustive].
  * Give a new trait method a default body.
  * Keep the signature of a function, and add a new function beside it.
  * Keep trait impls. A private field, or a value held across an await, can remove an auto trait like Send.";

#[derive(Parser)]
#[command(
    bin_name = "cargo xtask api",
    about = "Checks that programs written against a release still compile"
)]
struct Arguments {
    /// Adds the API of this commit to tests/released-api, instead of checking
    #[arg(long, value_name = "COMMIT")]
    record: Option<String>,
    /// Also records the items that are hidden from the documentation. A hidden alias of an item that an
    /// earlier release exported is already recorded
    #[arg(long, requires = "record")]
    hidden_items: bool,
}

pub(crate) fn run(args: &[String]) -> Outcome {
    let Arguments { record, hidden_items } = arguments::parse(args)?;
    match record {
        Some(commit) => record::run(&commit, hidden_items),
        None => check(),
    }
}

/// Type-checks the program. After CI's `clippy` stage, cargo has nothing else to compile.
pub(crate) fn check() -> Outcome {
    // The run without the program comes first, so that an error in a library is not reported as a break.
    cargo::run_command(&mut clippy(&[]))?;
    cargo::run_command(&mut clippy(&["--features", &format!("{PACKAGE}/check")])).map_err(|_| RULE)?;
    println!("api: the program that uses the released API compiles");
    Ok(())
}
