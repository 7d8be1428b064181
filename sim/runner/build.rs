//! Copies the scenarios into the simulator, so that it runs without a checkout.
//!
//! The script writes their text instead of `include_str!`, which would make cargo build the simulator again
//! after each edit of a scenario. `src/runner/checkout.rs` decides when the copies are used.

// A build script reads and writes files.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

use std::path::{Path, PathBuf};
use std::{env, fs, io};

/// If this variable is set, the simulator never uses the checkout that it was built in.
const STANDALONE: &str = "TIDEMARK_SIM_STANDALONE";

/// The folders that the simulator reads, and the end of their files' names.
const FOLDERS: [(&str, &str); 5] = [
    ("scenarios", "corpus.txt"),
    ("scenarios", ".toml"),
    ("scenarios/swarm", ".toml"),
    ("scenarios/known", ".json"),
    ("scenarios/regressions", ".json"),
];

fn main() -> io::Result<()> {
    // `cargo package` replaces the symbolic link `scenarios` with a copy.
    let packaged = fs::symlink_metadata("scenarios").is_ok_and(|it| it.is_dir());
    let root = Path::new(if packaged { "." } else { "../.." });
    // `.cargo-ok` marks the clone that cargo makes for a git URL.
    let standalone = packaged || env::var_os(STANDALONE).is_some() || root.join(".cargo-ok").exists();
    println!("cargo::rerun-if-env-changed={STANDALONE}");
    // In a checkout, the copies are renewed when their parser changes, which needs a build anyway.
    let watched = root.join(if standalone { "scenarios" } else { "sim/scenario/src" });
    if watched.exists() {
        println!("cargo::rerun-if-changed={}", watched.display());
    }

    let mut files = Vec::new();
    // Neither git nor cargo keeps an empty folder.
    for (folder, extension) in FOLDERS.into_iter().filter(|(folder, _)| root.join(folder).is_dir()) {
        for entry in fs::read_dir(root.join(folder))? {
            let path = format!("{folder}/{}", entry?.file_name().display());
            if path.ends_with(extension) && root.join(&path).is_file() {
                let text = String::from_utf8_lossy(&fs::read(root.join(&path))?).into_owned();
                files.push((path, text));
            }
        }
    }
    assert!(!files.is_empty(), "{} has no scenarios", root.join("scenarios").display());
    files.sort();
    let code =
        format!("const STANDALONE: bool = {standalone};\nstatic BUILT_IN: &[(&str, &str)] = &{files:?};\n");
    fs::write(PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets it")).join("scenarios.rs"), code)
}
