//! Runs librdkafka's test runner, built from the crate that bundles its source. It needs a C++ compiler, make
//! and RapidJSON's headers.
//!
//! Tests that need no broker, or that are known to fail upstream, are excluded. Each test number runs in its
//! own process, because a failing test can abort the whole runner.

use crate::cluster::kafka_version;
use crate::crates;
use crate::process::{ProcessResult, run_checked};
use crate::suite::{Case, Outcome, Outcomes, Part, Suite};
use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use tidemark_tests::Peers;
use tidemark_tests::{kafka_tools, root};

pub(crate) const SUITE: Suite =
    Suite { name: "librdkafka", version: "librdkafka 2.12.1 (rdkafka-sys 4.10.0)", prepare };

const CRATE: (&str, &str) = ("rdkafka-sys", "4.10.0");

/// Timeout per test number. The tests have their own, shorter timeouts.
const LIMIT: Duration = Duration::from_secs(600);

/// The upstream broker settings. The last is Kafka's default but not Tidemark's: some tests expect members
/// that join together to be in the same first rebalance.
const SETTINGS: &[&str] = &[
    "num.partitions=4",
    "default.replication.factor=3",
    "broker.rack=RACK{id}",
    "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector",
    "group.initial.rebalance.delay.ms=3000",
];

/// The settings for tests that need automatic topic creation disabled.
const SETTINGS_NO_AUTO_CREATE: &[&str] = &[
    "num.partitions=4",
    "default.replication.factor=3",
    "broker.rack=RACK{id}",
    "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector",
    "group.initial.rebalance.delay.ms=3000",
    "auto.create.topics.enable=false",
];

/// The numbers of the tests that need automatic topic creation disabled.
const NO_AUTO_CREATE: [&str; 3] = ["0045", "0107", "0111"];

/// The Apache Kafka scripts that tests call, and their classes.
const COMMANDS: [(&str, &str); 3] = [
    ("kafka-run-class.sh", ""),
    ("kafka-topics.sh", "org.apache.kafka.tools.TopicCommand"),
    ("kafka-acls.sh", "org.apache.kafka.tools.AclCommand"),
];

fn prepare(cache_dir: &Path) -> Result<Vec<Part>, String> {
    let source = cache_dir.join(CRATE.1);
    if !source.join("tests/test-runner").is_file() {
        build(&source)?;
    }
    let kafka = cache_dir.join("kafka");
    commands(&kafka)?;
    let case = |number: &str, scenario| case(number, scenario, &source.join("tests"), &kafka);
    let default = numbers(&source.join("tests"))?.iter().map(|number| case(number, "default")).collect();
    let no_auto_create = NO_AUTO_CREATE.iter().map(|number| case(number, "noautocreate")).collect();
    Ok(vec![
        Part { nodes: 3, settings: SETTINGS, cases: default },
        Part { nodes: 3, settings: SETTINGS_NO_AUTO_CREATE, cases: no_auto_create },
    ])
}

fn build(source: &Path) -> Result<(), String> {
    crates::copy(CRATE.0, CRATE.1, "librdkafka", source)?;
    run_checked(Command::new(source.join("configure")).current_dir(source))?;
    // Check config.h, because Makefile.config mentions the option whether or not it is enabled.
    let config_header = fs::read_to_string(source.join("config.h")).unwrap_or_default();
    if !config_header.contains("#define WITH_RAPIDJSON 1") {
        // Without RapidJSON, tests that read statistics would be skipped silently.
        let _ = fs::remove_dir_all(source);
        return Err("librdkafka's tests need RapidJSON's headers (Debian: rapidjson-dev)".to_string());
    }
    run_checked(Command::new("make").arg("libs").current_dir(source))?;
    run_checked(Command::new("make").args(["-C", "tests", "build"]).current_dir(source)).map(drop)
}

/// Creates a directory laid out like a Kafka installation, for tests that call its scripts.
fn commands(home: &Path) -> Result<(), String> {
    kafka_tools().ok_or("librdkafka's tests need Apache Kafka's tools")?;
    let written = || -> std::io::Result<()> {
        fs::create_dir_all(home.join("bin"))?;
        for (name, class) in COMMANDS {
            let path = home.join("bin").join(name);
            let script = format!(
                "#!/bin/sh\nexec java -XX:TieredStopAtLevel=1 -cp \"$CLASSPATH:$KAFKA_PATH/libs/*\" {class} \"$@\"\n"
            );
            fs::write(&path, script)?;
            fs::set_permissions(&path, fs::Permissions::from_mode(0o755))?;
        }
        if !home.join("libs").exists() {
            std::os::unix::fs::symlink(root().join("target/kafka-tools/libs"), home.join("libs"))?;
        }
        Ok(())
    };
    written().map_err(|why| format!("{}: {why}", home.display()))
}

/// The numbers of all tests except the manual ones, taken from the file names.
fn numbers(tests: &Path) -> Result<BTreeSet<String>, String> {
    let files = fs::read_dir(tests).map_err(|why| format!("{}: {why}", tests.display()))?;
    let names = files.flatten().map(|file| file.file_name().to_string_lossy().into_owned());
    let number = |name: String| {
        let (number, rest) = name.split_once('-')?;
        let is_source = rest.ends_with(".c") || rest.ends_with(".cpp");
        (is_source && number.len() == 4 && number.starts_with('0')).then(|| number.to_string())
    };
    Ok(names.filter_map(number).collect())
}

fn case(number: &str, scenario: &'static str, tests: &Path, kafka: &Path) -> Case {
    let (number, tests, kafka) = (number.to_string(), tests.to_path_buf(), kafka.to_path_buf());
    Case {
        name: format!("{number}-{scenario}"),
        command: Box::new(move |cluster| command(&number, scenario, &tests, &kafka, cluster)),
        timeout: LIMIT,
        parse: Box::new(outcomes),
    }
}

fn command(number: &str, scenario: &str, tests: &Path, kafka: &Path, cluster: &Peers) -> Command {
    let settings = kafka.join("test.conf");
    let text = format!(
        "broker.address.family=v4\ntest.timeout.multiplier=2\nbootstrap.servers={}\n",
        cluster.bootstrap()
    );
    fs::write(&settings, text).expect("a file below target");
    let mut command = Command::new(tests.join("test-runner"));
    // Quick mode, no local tests, one test at a time.
    command.args(["-Q", "-L", "-p1", "-s", scenario]).current_dir(tests);
    command.env("TESTS", number).env("RDKAFKA_TEST_CONF", settings).env("KAFKA_PATH", kafka);
    command.env("TEST_KAFKA_VERSION", kafka_version()).env("BROKERS", cluster.bootstrap());
    let libraries = [PathBuf::from("../src"), PathBuf::from("../src-cpp")];
    command.env("LD_LIBRARY_PATH", std::env::join_paths(libraries).expect("no colons"));
    // With `CI` set, the runner extends its timeouts and prints a notice.
    command.env_remove("CI");
    command
}

/// Parses the runner's output. A test reports when it starts, and when it passes or is skipped. A failing
/// test may abort the process.
fn outcomes(ended: &ProcessResult) -> Outcomes {
    let mut outcomes = Outcomes::new();
    for line in ended.output.lines() {
        if let Some((_, name)) = line.split_once("= Running test ") {
            let name = name.split(' ').next().unwrap_or_default();
            outcomes.insert(name.to_string(), Outcome::Failed);
        } else if let Some((_, report)) = line.split_once("= Test ") {
            let mut words = report.split(' ');
            let name = words.next().unwrap_or_default();
            let outcome = match words.next() {
                Some("PASSED") => Outcome::Passed,
                Some("SKIPPED") => Outcome::Skipped,
                _ => Outcome::Failed,
            };
            outcomes.insert(name.to_string(), outcome);
        }
    }
    // The runner detects leaks only after all tests have finished.
    if !ended.success && !outcomes.values().any(|outcome| *outcome == Outcome::Failed) {
        outcomes.values_mut().for_each(|outcome| *outcome = Outcome::Failed);
    }
    outcomes
}

#[cfg(test)]
#[path = "librdkafka_test.rs"]
mod tests;
