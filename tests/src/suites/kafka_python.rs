//! Runs kafka-python's integration tests from its source distribution, with its optional compression
//! libraries.

use crate::cluster::kafka_version;
use crate::process::{ProcessResult, run_checked};
use crate::suite::{Case, Outcome, Outcomes, Part, Suite};
use std::path::Path;
use std::process::Command;
use std::time::Duration;

pub(crate) const SUITE: Suite = Suite { name: "kafka-python", version: "kafka-python 3.0.13", prepare };

const VERSION: &str = "3.0.13";

/// Timeout per test file. Each test also has its own timeout.
const LIMIT: Duration = Duration::from_secs(1800);

/// The test files that can use an external broker.
const FILES: [&str; 3] =
    ["test_admin_integration.py", "test_consumer_integration.py", "test_producer_integration.py"];

/// The upstream broker settings that the tests depend on: four partitions, and sessions of three seconds.
const SETTINGS: &[&str] = &[
    "num.partitions=4",
    "offsets.topic.num.partitions=2",
    "group.min.session.timeout.ms=1000",
    "group.initial.rebalance.delay.ms=0",
];

/// Replaces the test module that starts brokers, which the source distribution omits.
const SERVICE: &str = "\"\"\"The broker runs already.\"\"\"


class ExternalService:
    def __init__(self, host, port):
        pass

    def dump_logs(self):
        pass


class SpawnedService:
    def __init__(self, *args):
        raise RuntimeError('there is nothing here to start a broker with')
";

fn prepare(cache_dir: &Path) -> Result<Vec<Part>, String> {
    let (environment, source) = (cache_dir.join("venv"), cache_dir.join(format!("kafka_python-{VERSION}")));
    let python = environment.join("bin/python3");
    // This file is written last, so it marks a complete setup.
    let service = source.join("test/service.py");
    if !service.is_file() {
        run_checked(Command::new("python3").args(["-m", "venv", "--clear"]).arg(&environment))?;
        let pip = || {
            let mut pip = Command::new(&python);
            pip.args(["-m", "pip", "--quiet", "--disable-pip-version-check"]).current_dir(cache_dir);
            pip
        };
        let with_extras = format!("kafka-python[crc32c,lz4,snappy,zstd,testing]=={VERSION}");
        run_checked(pip().args(["install", "py", &with_extras]))?;
        let distribution = format!("kafka-python=={VERSION}");
        run_checked(pip().args(["download", "--no-deps", "--no-binary", ":all:", &distribution]))?;
        let archive = format!("kafka_python-{VERSION}.tar.gz");
        run_checked(Command::new("tar").args(["-xzf", &archive]).current_dir(cache_dir))?;
        // Without this file, Python's own `test` package would take precedence.
        let written = std::fs::write(source.join("test/__init__.py"), "");
        let written = written.and_then(|()| std::fs::write(&service, SERVICE));
        written.map_err(|why| format!("{}: {why}", service.display()))?;
    }
    let cases = FILES.into_iter().map(|file| case(file, &python, &source)).collect();
    Ok(vec![Part { nodes: 1, settings: SETTINGS, cases }])
}

fn case(file: &'static str, python: &Path, source: &Path) -> Case {
    let (python, source) = (python.to_path_buf(), source.to_path_buf());
    Case {
        name: file.trim_end_matches("_integration.py").to_string(),
        command: Box::new(move |cluster| {
            let mut command = Command::new(&python);
            command.args(["-B", "-m", "pytest", "-v", "--timeout=120", "--timeout-method=signal"]);
            command.arg(format!("test/integration/{file}")).current_dir(&source);
            command.env("KAFKA_URI", format!("kafka://{}", cluster.bootstrap()));
            // `KAFKA_ROOT` should be a Kafka installation, but any directory works.
            command.env("KAFKA_VERSION", kafka_version()).env("KAFKA_ROOT", &source);
            command
        }),
        timeout: LIMIT,
        parse: Box::new(outcomes),
    }
}

/// Parses lines such as `test/integration/test_x.py::test_y[gzip] PASSED [ 10%]`. A test whose teardown fails
/// has a second line.
fn outcomes(ended: &ProcessResult) -> Outcomes {
    let mut outcomes = Outcomes::new();
    for line in ended.output.lines() {
        let mut words = line.split_whitespace();
        let (Some(name), Some(state)) = (words.next(), words.next()) else { continue };
        let Some((_, name)) = name.split_once(".py::") else { continue };
        let outcome = match state {
            "PASSED" => Outcome::Passed,
            "SKIPPED" => Outcome::Skipped,
            "FAILED" | "ERROR" => Outcome::Failed,
            _ => continue,
        };
        outcomes.insert(name.to_string(), outcome);
    }
    outcomes
}

#[cfg(test)]
#[path = "kafka_python_test.rs"]
mod tests;
