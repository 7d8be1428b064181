//! Compiles the applications, and returns the commands that run them from the workspace root.

use super::cases::{Case, Language, Program};
use crate::cargo::{self, run_command};
use crate::conformance::kafka::java;
use crate::{Outcome, python};
use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

pub(crate) const JAVA_SOURCES: [&str; 2] = ["examples/testing/mistakes/java", "tests/applications"];
pub(crate) const PYTHON_MODULES: &str = "examples/testing/mistakes/python:tests/applications";
const GO_MODULES: [&str; 2] = ["examples/testing/mistakes/go", "tests/applications"];

/// Builds the languages that the cases use, and returns the command of each case.
pub(super) fn build(cases: &[Case], state: &Path) -> Result<Vec<Vec<String>>, String> {
    let languages = BTreeSet::from_iter(cases.iter().filter_map(|case| match case.program {
        Program::Application(language, _) => Some(language),
        Program::Tests { .. } => None,
    }));
    if languages.contains(&Language::Go) {
        build_go(state)?;
    }
    if languages.contains(&Language::Java) {
        build_java(state)?;
    }
    cases.iter().map(|case| command(case, state)).collect()
}

fn build_go(state: &Path) -> Outcome {
    GO_MODULES.iter().try_for_each(|module| {
        let mut go = Command::new("go");
        go.args(["build", "-buildvcs=false", "-o"]).arg(state.join("bin/")).arg("./...");
        run_command(go.current_dir(cargo::root().join(module)))
    })
}

fn build_java(state: &Path) -> Outcome {
    let libs = state.join("libs");
    // Jars of an earlier version must not stay on the class path.
    _ = std::fs::remove_dir_all(&libs);
    let mut maven = Command::new("mvn");
    maven.args([
        "-q",
        "-B",
        "dependency:copy-dependencies",
        &format!("-DoutputDirectory={}", libs.display()),
    ]);
    run_command(maven.current_dir(cargo::root().join(JAVA_SOURCES[0])))?;
    java::compile(&java::sources(&JAVA_SOURCES)?, &libs, &state.join("classes"))
}

fn command(case: &Case, state: &Path) -> Result<Vec<String>, String> {
    let state = state.display();
    let with_args = |words: &[&str]| words.iter().chain(&case.args).map(ToString::to_string).collect();
    Ok(match case.program {
        Program::Application(Language::Go, name) => with_args(&[&format!("{state}/bin/{name}")]),
        Program::Application(Language::Python, name) => {
            let python = python::with_clients()?;
            with_args(&[
                "env",
                &format!("PYTHONPATH={PYTHON_MODULES}"),
                &python.to_string_lossy(),
                "-m",
                name,
            ])
        }
        Program::Application(Language::Java, name) => {
            let class_path = format!("{state}/classes:{state}/libs/*");
            with_args(&[&["java", "-cp", &class_path][..], &java::JVM_OPTIONS, &[name]].concat())
        }
        Program::Tests { directory, command } => {
            with_args(&["sh", "-c", &format!("cd examples/testing/{directory} && {command}")])
        }
    })
}
