//! Generates the source of `tidemark-released-api`. `cargo xtask api --record` runs this program.
//!
//! [`api`] reads rustdoc's JSON of a release, [`checks`] writes lines of Rust that use each item,
//! [`compiler`] keeps the lines that compile against that release, and [`store`] adds them to the files.
//!
//! This is a separate crate so that `xtask` does not have to compile `rustdoc-types`.

// A build tool needs real files and processes.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

mod api;
mod checks;
mod compiler;
mod external;
mod store;
mod syntax;

use api::{Api, Library};
use compiler::Compiler;
use std::path::Path;
use std::process::ExitCode;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

const USAGE: &str = "usage: tidemark-api-recorder PACKAGE_DIRECTORY RELEASE \
                     (released|internal ALIAS RUSTDOC_JSON RMETA)…";

fn main() -> ExitCode {
    match run(&std::env::args().skip(1).collect::<Vec<_>>()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            eprintln!("{why}");
            ExitCode::FAILURE
        }
    }
}

fn run(args: &[String]) -> Result<()> {
    let [package, release, libraries @ ..] = args else { return Err(USAGE.into()) };
    let (libraries @ [_, ..], []) = libraries.as_chunks() else { return Err(USAGE.into()) };
    let read = |[kind, alias, json, rmeta]: &[String; 4]| -> Result<Library> {
        let is_internal = match kind.as_str() {
            "released" => false,
            "internal" => true,
            _ => return Err(USAGE.into()),
        };
        Ok(Library { is_internal, ..Library::read(alias, Path::new(json), Path::new(rmeta))? })
    };
    record(Path::new(package), release, &libraries.iter().map(read).collect::<Result<Vec<_>>>()?)
}

fn record(package: &Path, release: &str, libraries: &[Library]) -> Result<()> {
    let compiler = Compiler::new(libraries, &package.join("src/support.rs"))?;
    let api = Api::new(libraries)?;
    let mut checks = checks::all(&api);
    compiler.select(&mut checks)?;
    store::add(package, release, &checks, compiler.crates())
}

#[cfg(test)]
#[path = "main_test.rs"]
mod tests;
