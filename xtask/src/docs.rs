//! `cargo xtask docs`: rewrites the pages that are generated from the code.
//!
//! Each such page has a test whose name starts with `generated_page_`. The test fails if the page is stale,
//! and rewrites the page first if `TIDEMARK_UPDATE_DOCS` is set.

use crate::ci::{self, Tally};
use crate::{Outcome, arguments, cargo, git, workspace};
use clap::Parser;
use std::collections::BTreeSet;
use std::path::Path;

const PREFIX: &str = "generated_page_";

/// The variable that makes such a test rewrite its page.
pub(crate) const UPDATE: &str = "TIDEMARK_UPDATE_DOCS";

/// Rewrites the generated pages, by running the tests named generated_page_* with TIDEMARK_UPDATE_DOCS=1.
#[derive(Parser)]
#[command(bin_name = "cargo xtask docs")]
struct Options {}

pub(crate) fn run(args: &[String]) -> Outcome {
    let Options {} = arguments::parse(args)?;
    let packages = workspace::packages()?;
    let (mut owners, mut integration_tests) = (BTreeSet::new(), Vec::new());
    for path in git::files()?.iter().filter(|path| path.ends_with(".rs")).map(Path::new) {
        let text = std::fs::read_to_string(cargo::root().join(path));
        let text = text.map_err(|why| format!("{}: {why}", path.display()))?;
        if text.contains(&format!("fn {PREFIX}"))
            && let Some(package) = workspace::owner(&packages, path)
        {
            owners.insert(&package.name);
            // An integration test is either `tests/NAME.rs` or a directory `tests/NAME`.
            let (stem, tests) = (path.with_extension(""), package.directory.join("tests"));
            let names = package.integration_tests.iter().map(String::as_str);
            integration_tests.extend(names.filter(|name| stem.starts_with(tests.join(name))));
        }
    }
    let mut tally = Tally::default();
    for program in workspace::build_tests(&packages, &integration_tests)? {
        if owners.contains(&program.package.name) {
            ci::run_and_count(program.command().arg(PREFIX).env(UPDATE, "1"), &mut tally)?;
        }
    }
    if tally.passed == 0 {
        return Err(format!("no test name starts with {PREFIX}"));
    }
    println!("docs: ran {} generators", tally.passed);
    Ok(())
}
