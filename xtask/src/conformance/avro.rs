//! `cargo xtask conformance avro [SEED]`: compares `broker/schema` with Apache Avro's Java library on
//! generated pairs of schemas. It needs a JDK (17 or later) and Maven.

use crate::{Outcome, cargo};
use std::fs::File;
use std::process::Command;

/// The number of pairs in which both schemas are valid.
const PAIRS: &str = "10000";

pub(super) fn run(args: &[String]) -> Outcome {
    let seed = match args {
        [] => "1",
        [seed] if seed.parse::<i64>().is_ok() => seed,
        _ => return Err("usage: cargo xtask conformance avro [SEED]".to_string()),
    };
    let project = cargo::root().join("tests/conformance/avro");
    let directory = cargo::target_dir().join("conformance/avro");
    let (libs, cases) = (directory.join("libs"), directory.join("cases.jsonl"));
    let file_error = |why| format!("{}: {why}", cases.display());

    // Jars of an earlier version must not stay on the class path.
    _ = std::fs::remove_dir_all(&libs);
    let mut maven = Command::new("mvn");
    maven.args(["-q", "-B", "dependency:copy-dependencies", "-DincludeScope=runtime"]);
    cargo::run_command(maven.arg(format!("-DoutputDirectory={}", libs.display())).current_dir(&project))?;

    let mut java = Command::new("java");
    java.args(["-Dfile.encoding=UTF-8", "-cp"]).arg(libs.join("*")).arg(project.join("Oracle.java"));
    cargo::run_command(java.args([PAIRS, seed]).stdout(File::create(&cases).map_err(file_error)?))?;

    let mut test = cargo::command(&["test", "--locked", "--quiet", "--package", "tidemark-schema", "--lib"]);
    test.args(["--", "--ignored", "--nocapture", "avro::java_test"]);
    cargo::run_command(test.stdin(File::open(&cases).map_err(file_error)?))
}
