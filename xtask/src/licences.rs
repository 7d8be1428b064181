//! `cargo xtask licences`: checks the licences of all that `tidemark` and `tidemark-sim` contain, and writes
//! the notices that the packages ship.
//!
//! cargo-about 0.9.3 drops NOTICE files, such as Apache Avro's, and cargo-deny 0.19 accepts bundled GPL code.

mod crates;
mod notices;
mod policy;

use crate::dist::{at, output_of, write};
use crate::{Outcome, arguments, cargo};
use clap::Parser;
use crates::Crate;
use policy::{ACCEPTED, BUNDLED, WITHOUT_LICENCE_FILE};
use spdx::{Expression, LicenseId, ParseMode};
use std::path::{Path, PathBuf};
use std::process::Command;

/// Checks the licences of the libraries in tidemark and tidemark-sim.
#[derive(Parser)]
#[command(bin_name = "cargo xtask licences")]
struct Options {
    /// Also write the notices to this directory.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
}

pub(crate) fn run(args: &[String]) -> Outcome {
    let options: Options = arguments::parse(args)?;
    match options.out {
        Some(directory) => write_notices(&directory),
        None => checked_crates().map(|crates| println!("licences: {} crates, all accepted", crates.len())),
    }
}

/// Checks the licences, and writes the notices to `directory`.
pub(crate) fn write_notices(directory: &Path) -> Outcome {
    write(&directory.join("NOTICES.txt"), &notices::render(&checked_crates()?)?)?;
    write(&directory.join(notices::STANDARD_LIBRARY_FILE), &standard_library_notices()?)
}

fn checked_crates() -> Result<Vec<Crate>, String> {
    let crates = crates::linked()?;
    let mut problems = unused_entries(&crates);
    for it in &crates {
        problems.extend(check(it).err().map(|why| format!("{} {}: {why}", it.name, it.version)));
    }
    let standard_library = check_standard_library(&standard_library_notices()?);
    problems.extend(standard_library.err().map(|why| format!("the Rust standard library: {why}")));
    if problems.is_empty() {
        return Ok(crates);
    }
    Err(format!("{}\nThe lists are in xtask/src/licences/policy.rs.", problems.join("\n")))
}

fn check(it: &Crate) -> Outcome {
    let licences = accepted(&it.licence)?;
    let bundled = policy::bundled_in(&it.name);
    if let Some(bundled) = bundled {
        accepted(bundled.licence)?;
    }
    let why = if it.has_native_code && bundled.is_none() {
        "it has C code or assembly: read the licence of that code, and add it to BUNDLED"
    } else if !it.has_licence_file() && !WITHOUT_LICENCE_FILE.contains(&it.name.as_str()) {
        "it has no licence file: add it to WITHOUT_LICENCE_FILE to ship the standard text"
    } else if it.repository.is_none() && licences.iter().any(|licence| licence.name == "MPL-2.0") {
        "MPL-2.0 requires the address of the source, and the crate names no repository"
    } else {
        return Ok(());
    };
    Err(why.to_string())
}

fn unused_entries(crates: &[Crate]) -> Vec<String> {
    let named = |name: &'static str| crates.iter().filter(move |it| it.name == name);
    let bundled = BUNDLED.iter().flat_map(|it| it.crates).filter(|name| named(name).next().is_none());
    let without = WITHOUT_LICENCE_FILE.iter().filter(|name| named(name).all(Crate::has_licence_file));
    bundled.chain(without).map(|name| format!("{name}: its entry is no longer needed")).collect()
}

/// The accepted licences that an SPDX expression names. Fails unless they satisfy the expression.
fn accepted(expression: &str) -> Result<Vec<LicenseId>, String> {
    // Older crates write `MIT/Apache-2.0`.
    let mode = ParseMode { allow_slash_as_or_operator: true, ..ParseMode::STRICT };
    let parsed = Expression::parse_mode(expression, mode)
        .map_err(|why| format!("the licence {expression:?} is not an SPDX expression: {}", why.reason))?;
    let find = |it: &spdx::LicenseReq| {
        it.license.id().filter(|id| it.addition.is_none() && ACCEPTED.contains(&id.name))
    };
    if !parsed.evaluate(|it| find(it).is_some()) {
        return Err(format!("the licence {expression:?} is not accepted"));
    }
    Ok(parsed.requirements().filter_map(|it| find(&it.req)).collect())
}

/// The toolchain's page of notices for the standard library and its dependencies.
fn standard_library_notices() -> Result<String, String> {
    let mut rustc = Command::new(std::env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()));
    let sysroot = output_of(rustc.args(["--print", "sysroot"]).current_dir(cargo::root()))?;
    let path = Path::new(sysroot.trim_end()).join("share/doc/rust/COPYRIGHT-library.html");
    let page = std::fs::read_to_string(&path).map_err(at(&path));
    page.map_err(|why| format!("{why}. Use a toolchain from rustup, which has this file."))
}

fn check_standard_library(page: &str) -> Outcome {
    let mut licences =
        page.split("<b>License:</b>").skip(1).filter_map(|rest| rest.split('<').next()).peekable();
    licences.peek().ok_or("its page of notices names no licence")?;
    licences.try_for_each(|licence| accepted(licence.trim()).map(drop))
}

#[cfg(test)]
#[path = "licences_test.rs"]
mod tests;
