//! The workspace's packages and their test programs, for `cargo xtask check` and `cargo xtask docs`.
//!
//! Cargo gives a library the features that the selected packages ask for, and compiles it again for other
//! features. So a build selects either the whole workspace or also [`BROKER`].

use crate::tidy::layers;
use crate::{Outcome, cargo};
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The package whose manifest enables every feature that the workspace needs of the broker's libraries. It
/// has no tests, so a build of tests that selects it compiles nothing for it.
pub(crate) const BROKER: &str = "tidemark";

/// The load generator. It compiles a C library, and only `cargo xtask bench` needs it.
pub(crate) const BENCH: &str = "tidemark-bench";

/// Cargo's arguments for all other packages.
pub(crate) const EXCLUDE_BENCH: &[&str] = &["--workspace", "--exclude", BENCH];

/// A member of the workspace.
#[derive(Debug, Default)]
pub(crate) struct Package {
    pub name: String,
    /// Relative to the root.
    pub directory: PathBuf,
    pub dependencies: Vec<String>,
    pub dev_dependencies: Vec<String>,
    /// The names of the test programs in its `tests` directory.
    pub integration_tests: Vec<String>,
    /// Whether its manifest allows examples in doc comments. `tidy` rejects one in any other package.
    pub has_doctests: bool,
}

/// A compiled test program.
pub(crate) struct TestProgram<'a> {
    pub package: &'a Package,
    /// The name of the cargo target.
    pub target: String,
    executable: PathBuf,
}

impl TestProgram<'_> {
    /// A command that runs the program in its package's directory, as `cargo test` does.
    pub(crate) fn command(&self) -> Command {
        let directory = cargo::root().join(&self.package.directory);
        let mut command = Command::new(&self.executable);
        command.arg("--quiet").env("CARGO_MANIFEST_DIR", &directory).current_dir(directory);
        command
    }
}

/// Calls `run` with the command of every program, also after a failure.
pub(crate) fn run_each(
    programs: &[TestProgram<'_>],
    mut run: impl FnMut(&mut Command) -> Outcome,
) -> Outcome {
    let mut failed = Vec::new();
    for program in programs {
        let name = format!("{} ({})", program.package.name, program.target);
        println!("{name}");
        if let Err(why) = run(&mut program.command()) {
            println!("{why}");
            failed.push(name);
        }
    }
    if failed.is_empty() { Ok(()) } else { Err(failed.join(", ")) }
}

/// All members of the workspace.
pub(crate) fn packages() -> Result<Vec<Package>, String> {
    let metadata = layers::metadata()?;
    let root = Path::new(metadata["workspace_root"].as_str().unwrap_or_default());
    let package = |package: &Value| {
        let directory = manifest_dir(package);
        Package {
            name: package["name"].as_str().unwrap_or_default().to_string(),
            directory: directory.strip_prefix(root).unwrap_or(directory).to_path_buf(),
            dependencies: names(&package["dependencies"], |dependency| dependency["kind"] != "dev"),
            dev_dependencies: names(&package["dependencies"], |dependency| dependency["kind"] == "dev"),
            integration_tests: names(&package["targets"], |target| target["kind"][0] == "test"),
            has_doctests: !names(&package["targets"], |target| target["doctest"] == true).is_empty(),
        }
    };
    Ok(metadata["packages"].as_array().into_iter().flatten().map(package).collect())
}

/// The innermost package that contains a path, which is relative to the root.
pub(crate) fn owner<'a>(packages: &'a [Package], path: &Path) -> Option<&'a Package> {
    let containing = packages.iter().filter(|package| path.starts_with(&package.directory));
    containing.max_by_key(|package| package.directory.components().count())
}

/// Cargo's arguments for these packages, with the features of the whole workspace.
pub(crate) fn selection<'a>(names: impl IntoIterator<Item = &'a str>) -> Vec<&'a str> {
    names.into_iter().chain([BROKER]).flat_map(|name| ["--package", name]).collect()
}

/// Builds all unit tests and the named integration tests.
pub(crate) fn build_tests<'a>(
    packages: &'a [Package],
    integration_tests: &[&str],
) -> Result<Vec<TestProgram<'a>>, String> {
    let mut args = [EXCLUDE_BENCH, &["--lib", "--bins"]].concat();
    args.extend(integration_tests.iter().flat_map(|name| ["--test", name]));
    build(packages, &args)
}

/// Builds the tests of one package, and only the libraries that they use.
pub(crate) fn build_tests_of<'a>(
    packages: &'a [Package],
    name: &str,
) -> Result<Vec<TestProgram<'a>>, String> {
    build(packages, &[selection([name]), vec!["--tests"]].concat())
}

fn build<'a>(packages: &'a [Package], args: &[&str]) -> Result<Vec<TestProgram<'a>>, String> {
    let mut build = cargo::command(&["test", "--no-run", "--locked", "--quiet"]);
    build.args(args).arg("--message-format=json-render-diagnostics").stderr(Stdio::inherit());
    let output = build.output().map_err(|why| format!("cargo: {why}"))?;
    if !output.status.success() {
        return Err("cannot build the tests".to_string());
    }
    test_programs(packages, &String::from_utf8_lossy(&output.stdout))
}

/// The test programs that the messages of a build name.
pub(crate) fn test_programs<'a>(
    packages: &'a [Package],
    messages: &str,
) -> Result<Vec<TestProgram<'a>>, String> {
    let mut programs = Vec::new();
    for line in messages.lines() {
        let message: Value = serde_json::from_str(line).map_err(|why| format!("cargo test: {why}"))?;
        let Some(executable) = message["executable"].as_str().filter(|_| message["profile"]["test"] == true)
        else {
            continue;
        };
        let directory = manifest_dir(&message);
        let package = packages.iter().find(|package| cargo::root().join(&package.directory) == directory);
        programs.push(TestProgram {
            package: package.ok_or_else(|| format!("{executable} belongs to no package"))?,
            target: message["target"]["name"].as_str().unwrap_or_default().to_string(),
            executable: executable.into(),
        });
    }
    programs.sort_by(|a, b| (&a.package.name, &a.target).cmp(&(&b.package.name, &b.target)));
    Ok(programs)
}

fn manifest_dir(value: &Value) -> &Path {
    value["manifest_path"].as_str().and_then(|path| Path::new(path).parent()).unwrap_or(Path::new(""))
}

/// The `name` of each matching element of a JSON array.
fn names(array: &Value, matches: impl Fn(&Value) -> bool) -> Vec<String> {
    let matching = array.as_array().into_iter().flatten().filter(|element| matches(element));
    matching.filter_map(|element| Some(element["name"].as_str()?.to_string())).collect()
}
