//! librdkafka's own test runner, out of the crate that carries its source. It needs a C++ compiler, make and RapidJSON's headers.
//!
//! Tests that need no broker are left out, and so are those that its authors know to fail. Each number is a process of its own: a test
//! that fails can take all that run beside it with it.

use crate::cluster::{Cluster, kafka_version};
use crate::crates;
use crate::process::{Ended, done};
use crate::suite::{Case, Outcome, Outcomes, Part, Suite};
use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use tidemark_tests::{kafka_tools, root};

pub(crate) const SUITE: Suite =
    Suite { name: "librdkafka", version: "librdkafka 2.12.1 (rdkafka-sys 4.10.0)", prepare };

const CRATE: (&str, &str) = ("rdkafka-sys", "4.10.0");

/// How long the tests of a number may take. They have limits of their own, which are shorter.
const LIMIT: Duration = Duration::from_secs(600);

/// What its authors start brokers with. The last one is Kafka's default, not Tidemark's: some tests count on it that members that come
/// together begin together.
const SETTINGS: &[&str] = &[
    "num.partitions=4",
    "default.replication.factor=3",
    "broker.rack=RACK{id}",
    "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector",
    "group.initial.rebalance.delay.ms=3000",
];

/// The same for tests that want no topics to be created by themselves.
const SETTINGS_NO_AUTO_CREATE: &[&str] = &[
    "num.partitions=4",
    "default.replication.factor=3",
    "broker.rack=RACK{id}",
    "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector",
    "group.initial.rebalance.delay.ms=3000",
    "auto.create.topics.enable=false",
];

/// The numbers of those.
const NO_AUTO_CREATE: [&str; 3] = ["0045", "0107", "0111"];

/// Commands of Apache Kafka's that tests call, and their classes.
const COMMANDS: [(&str, &str); 3] = [
    ("kafka-run-class.sh", ""),
    ("kafka-topics.sh", "org.apache.kafka.tools.TopicCommand"),
    ("kafka-acls.sh", "org.apache.kafka.tools.AclCommand"),
];

fn prepare(kept: &Path) -> Result<Vec<Part>, String> {
    let source = kept.join(CRATE.1);
    if !source.join("tests/test-runner").is_file() {
        build(&source)?;
    }
    let kafka = kept.join("kafka");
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
    done(Command::new(source.join("configure")).current_dir(source))?;
    // Its Makefile.config names the option either way.
    let made = fs::read_to_string(source.join("config.h")).unwrap_or_default();
    if !made.contains("#define WITH_RAPIDJSON 1") {
        // Tests that read statistics would be skipped, and nobody would notice.
        let _ = fs::remove_dir_all(source);
        return Err("librdkafka's tests need RapidJSON's headers (Debian: rapidjson-dev)".to_string());
    }
    done(Command::new("make").arg("libs").current_dir(source))?;
    done(Command::new("make").args(["-C", "tests", "build"]).current_dir(source)).map(drop)
}

/// A folder that looks like Apache Kafka's own to tests that call its commands.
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

/// The numbers of all tests that are not to be run by hand only, by the names of their files.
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
        limit: LIMIT,
        read: Box::new(outcomes),
    }
}

fn command(number: &str, scenario: &str, tests: &Path, kafka: &Path, cluster: &Cluster) -> Command {
    let settings = kafka.join("test.conf");
    let text = format!(
        "broker.address.family=v4\ntest.timeout.multiplier=2\nbootstrap.servers={}\n",
        cluster.bootstrap()
    );
    fs::write(&settings, text).expect("a file below target");
    let mut command = Command::new(tests.join("test-runner"));
    // Quick, none that is local, one at a time.
    command.args(["-Q", "-L", "-p1", "-s", scenario]).current_dir(tests);
    command.env("TESTS", number).env("RDKAFKA_TEST_CONF", settings).env("KAFKA_PATH", kafka);
    command.env("TEST_KAFKA_VERSION", kafka_version()).env("BROKERS", cluster.bootstrap());
    let libraries = [PathBuf::from("../src"), PathBuf::from("../src-cpp")];
    command.env("LD_LIBRARY_PATH", std::env::join_paths(libraries).expect("no colons"));
    // It would wait longer, and say so.
    command.env_remove("CI");
    command
}

/// A test tells when it begins, and when it has passed or has been skipped. One that fails may take the process with it.
fn outcomes(ended: &Ended) -> Outcomes {
    let mut outcomes = Outcomes::new();
    for line in ended.said.lines() {
        if let Some((_, name)) = line.split_once("= Running test ") {
            let name = name.split(' ').next().unwrap_or_default();
            outcomes.insert(name.to_string(), Outcome::Failed);
        } else if let Some((_, told)) = line.split_once("= Test ") {
            let mut words = told.split(' ');
            let name = words.next().unwrap_or_default();
            let outcome = match words.next() {
                Some("PASSED") => Outcome::Passed,
                Some("SKIPPED") => Outcome::Skipped,
                _ => Outcome::Failed,
            };
            outcomes.insert(name.to_string(), outcome);
        }
    }
    // What tests leave behind is noticed when all of them have ended.
    if !ended.well && !outcomes.values().any(|outcome| *outcome == Outcome::Failed) {
        outcomes.values_mut().for_each(|outcome| *outcome = Outcome::Failed);
    }
    outcomes
}

#[cfg(test)]
#[path = "librdkafka_test.rs"]
mod tests;
