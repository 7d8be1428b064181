//! `cargo xtask api --record`: compiles and documents the libraries of a commit, and runs the recorder.

use crate::Outcome;
use crate::cargo::{self, command_line, run_command};
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The directories of the libraries whose items a released library may re-export.
const DIRECTORIES: [&str; 2] = ["broker", "sim"];

/// The page whose table lists the released libraries. The others are internal: only what a listed library
/// re-exports from them is recorded.
const PAGE: &str = "docs/use/rust.md";

struct Library {
    package: String,
    is_internal: bool,
    /// The name of the crate, and of rustdoc's file.
    target: String,
}

pub(super) fn run(commit: &str, hidden_items: bool) -> Outcome {
    let revision = format!("{commit}^{{commit}}");
    let release = stdout(git().args(["rev-parse", "--verify", "--short=8", "--end-of-options", &revision]))?;
    let source = extract(&release)?;
    let libraries = libraries(&source)?;
    let compile = |verb: &str| {
        let mut command = cargo_in(&source, &[verb, "--locked", "--lib"]);
        command.args(libraries.iter().flat_map(|library| ["--package", &library.package]));
        command
    };
    let hidden = if hidden_items { " --document-hidden-items" } else { "" };
    let flags = format!("-Zunstable-options --output-format=json --cap-lints=allow{hidden}");
    run_command(compile("doc").arg("--no-deps").env("RUSTDOCFLAGS", cargo::with_flag(&flags)))?;
    // This comes second, because `cargo doc` may compile a library again but not all of its dependents.
    let messages = stdout(compile("check").arg("--message-format=json-render-diagnostics"))?;
    let messages = messages.lines().map(parse).collect::<Result<Vec<_>, _>>()?;

    let mut recorder = cargo::command(&["run", "--quiet", "--package", "tidemark-api-recorder", "--"]);
    recorder.args(["tests/released-api", &release]);
    for Library { package, is_internal, target } in &libraries {
        let artifacts = messages.iter().filter(|message| message["target"]["name"] == target.as_str());
        let rmeta = artifacts.filter_map(|artifact| artifact["filenames"][0].as_str()).next_back();
        recorder.arg(if *is_internal { "internal" } else { "released" });
        recorder.arg(package.trim_start_matches("tidemark-").replace('-', "_"));
        recorder.arg(source.join(format!("target/doc/{target}.json")));
        recorder.arg(rmeta.ok_or_else(|| format!("cargo check reported no file for {package}"))?);
    }
    run_command(&mut recorder)?;
    // The recorder may have added dependencies to the program.
    run_command(&mut cargo::command(&["update", "--quiet", "--workspace"]))
}

/// Writes the files of the commit below the target directory, and returns their directory.
fn extract(commit: &str) -> Result<PathBuf, String> {
    let source = cargo::target_dir().join("released-api").join(commit);
    std::fs::create_dir_all(&source).map_err(|why| format!("{}: {why}", source.display()))?;
    let archive = source.with_extension("tar");
    run_command(git().args(["archive", commit, "--output"]).arg(&archive))?;
    run_command(Command::new("tar").arg("-xf").arg(&archive).current_dir(&source))?;
    source.canonicalize().map_err(|why| format!("{}: {why}", source.display()))
}

fn libraries(source: &Path) -> Result<Vec<Library>, String> {
    let metadata = parse(&stdout(&mut cargo_in(source, &["metadata", "--format-version=1", "--no-deps"]))?)?;
    let page = std::fs::read_to_string(cargo::root().join(PAGE)).map_err(|why| format!("{PAGE}: {why}"))?;
    let listed = listed_packages(&page);
    let library = |package: &Value| {
        let manifest = Path::new(package["manifest_path"].as_str()?);
        let target = package["targets"].as_array()?.iter().find(|target| target["kind"][0] == "lib")?;
        let library = Library {
            package: package["name"].as_str()?.into(),
            is_internal: !listed.contains(&package["name"].as_str()?),
            target: target["name"].as_str()?.into(),
        };
        let may_be_exported =
            DIRECTORIES.iter().any(|directory| manifest.starts_with(source.join(directory)));
        (may_be_exported || !library.is_internal).then_some(library)
    };
    Ok(metadata["packages"].as_array().into_iter().flatten().filter_map(library).collect())
}

/// The packages in the first column of the page's tables.
fn listed_packages(page: &str) -> Vec<&str> {
    let cells = page.lines().filter_map(|line| line.strip_prefix('|')?.split('|').next());
    cells.flat_map(|cell| cell.split('`')).filter(|name| name.starts_with("tidemark-")).collect()
}

/// A cargo command for the extracted commit.
fn cargo_in(source: &Path, args: &[&str]) -> Command {
    let mut command = cargo::command(args);
    // In a shared target directory, cargo would take the checkout's newer artifacts for those of the commit.
    command.current_dir(source).env("CARGO_TARGET_DIR", source.join("target"));
    // Cargo would otherwise concatenate the flags of the commit's configuration and of the checkout's.
    command.env("RUSTFLAGS", cargo::with_flag(""));
    // rustdoc's JSON output is unstable.
    command.env("RUSTC_BOOTSTRAP", "1");
    command
}

fn git() -> Command {
    let mut command = Command::new("git");
    command.current_dir(cargo::root());
    command
}

fn stdout(command: &mut Command) -> Result<String, String> {
    match command.stderr(Stdio::inherit()).output() {
        Ok(output) if output.status.success() => Ok(String::from_utf8_lossy(&output.stdout).trim().into()),
        Ok(output) => Err(format!("{} {}", command_line(command), output.status)),
        Err(why) => Err(format!("{}: {why}", command_line(command))),
    }
}

fn parse(json: &str) -> Result<Value, String> {
    serde_json::from_str(json).map_err(|why| format!("cargo's output: {why}"))
}

#[cfg(test)]
#[path = "record_test.rs"]
mod tests;
