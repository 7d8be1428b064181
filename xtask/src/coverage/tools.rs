//! Finds and runs `llvm-profdata` and `llvm-cov`, which must be from the same LLVM release as rustc.

use crate::cargo;
use std::path::{Path, PathBuf};
use std::process::Command;

pub(super) struct Tools {
    profdata: PathBuf,
    cov: PathBuf,
}

impl Tools {
    /// Looks in rustup's `llvm-tools` component, then in `PATH`.
    pub(super) fn find() -> Result<Tools, String> {
        let rustc = |args: &[&str]| stdout(Command::new("rustc").args(args).current_dir(cargo::root()));
        let version = rustc(&["--version", "--verbose"])?;
        let major = llvm_major(&version).ok_or("rustc does not report its LLVM version")?;
        let component = Path::new(rustc(&["--print", "target-libdir"])?.trim()).with_file_name("bin");
        let find = |name: &str| {
            let matches = |path: &PathBuf| {
                stdout(Command::new(path).arg("--version")).is_ok_and(|text| llvm_major(&text) == Some(major))
            };
            let candidates = [component.join(name), format!("{name}-{major}").into(), name.into()];
            candidates.into_iter().find(matches).ok_or_else(|| {
                format!(
                    "{name} of LLVM {major} is missing: run `rustup component add llvm-tools`, or install \
                     Debian's package llvm-{major}"
                )
            })
        };
        Ok(Tools { profdata: find("llvm-profdata")?, cov: find("llvm-cov")? })
    }

    /// Merges the raw profiles in `folder`, and returns the path of the result.
    pub(super) fn merge(&self, folder: &Path) -> Result<PathBuf, String> {
        let entries = std::fs::read_dir(folder).map_err(|error| format!("{}: {error}", folder.display()))?;
        let paths = entries.filter_map(|entry| Some(entry.ok()?.path()));
        let raw = paths.filter(|path| path.extension().is_some_and(|extension| extension == "profraw"));
        let merged = folder.join("hunt.profdata");
        stdout(Command::new(&self.profdata).args(["merge", "-sparse", "-o"]).arg(&merged).args(raw))?;
        Ok(merged)
    }

    /// The coverage of the files under `sources`: lines in lcov's format, and regions as JSON.
    pub(super) fn export(
        &self,
        binary: &Path,
        profile: &Path,
        sources: &Path,
    ) -> Result<(String, String), String> {
        let export = |format| {
            let words = ["export", format, "-skip-functions", "-skip-expansions", "-instr-profile"];
            stdout(Command::new(&self.cov).args(words).args([profile, binary, sources]))
        };
        Ok((export("-format=lcov")?, export("-format=text")?))
    }
}

/// The major version in `LLVM version: 22.1.2` or `LLVM version 22.1.2`.
fn llvm_major(text: &str) -> Option<u32> {
    text.split_once("LLVM version")?.1.trim_start_matches([':', ' ']).split('.').next()?.parse().ok()
}

fn stdout(command: &mut Command) -> Result<String, String> {
    let output = command.output().map_err(|error| format!("{}: {error}", cargo::command_line(command)))?;
    if !output.status.success() {
        return Err(format!("{}: {}", cargo::command_line(command), String::from_utf8_lossy(&output.stderr)));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}
