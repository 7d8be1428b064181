//! In a release build, passes those [`SIZE_FLAGS`] to the linker that work on this machine.

// A build script reads files and runs programs.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

use std::path::PathBuf;
use std::process::Command;

/// The first flag merges identical functions, which generic code has many of. GNU ld lacks it. The second
/// packs the relocations, which needs glibc 2.36.
const SIZE_FLAGS: [&str; 2] = ["-Wl,--icf=all", "-Wl,-z,pack-relative-relocs"];

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    let variable = |name| std::env::var(name).unwrap_or_default();
    if variable("PROFILE") == "release" && variable("HOST") == variable("TARGET") {
        for flag in SIZE_FLAGS.into_iter().filter(|flag| links_and_runs(flag) == Some(true)) {
            println!("cargo::rustc-link-arg-bins={flag}");
        }
    }
}

/// Whether an empty program runs if the linker of this build gets the flag.
fn links_and_runs(flag: &str) -> Option<bool> {
    let program = PathBuf::from(std::env::var_os("OUT_DIR")?).join("probe");
    let source = program.with_extension("rs");
    std::fs::write(&source, "fn main() {}").ok()?;
    let mut rustc = Command::new(std::env::var_os("RUSTC")?);
    let flags = std::env::var("CARGO_ENCODED_RUSTFLAGS").unwrap_or_default();
    rustc.args(flags.split('\x1f').filter(|flag| !flag.is_empty()));
    rustc.args(std::env::var("RUSTC_LINKER").ok().map(|linker| format!("-Clinker={linker}")));
    rustc.arg(format!("-Clink-arg={flag}")).arg("-o").arg(&program).arg(source);
    Some(rustc.output().ok()?.status.success() && Command::new(program).status().ok()?.success())
}
