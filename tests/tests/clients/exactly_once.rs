//! Runs Kafka Streams, Kafka Connect and Flink in their exactly-once modes, while one broker after another is
//! killed. Each program in `tests/conformance/exactly-once` checks its own results.
//!
//! `cargo xtask conformance exactly_once` runs these tests and fetches the jars from Maven Central. CI does
//! not run them.

use std::fs::File;
use std::process::Command;
use std::thread::sleep;
use std::time::Duration;
use tidemark_tests::{Broker, fetch_jars, root, run, run_interactive};

/// The time for which all brokers run before a kill.
const UP: Duration = Duration::from_secs(4);
/// The time for which a killed broker stays down.
const DOWN: Duration = Duration::from_secs(2);

/// Compiles and runs the class `program` of a Maven project against three nodes.
fn check(name: &str, project: &str, program: &str, arguments: &[&str]) {
    let sources = root().join("tests").join("conformance").join("exactly-once");
    let cache_dir = root().join("target").join("conformance").join(format!("exactly-once-{project}"));
    assert!(fetch_jars(&sources.join(project), &cache_dir), "Maven is missing");
    let (classes, jars) = (cache_dir.join("classes"), cache_dir.join("libs").join("*"));
    let mut javac = Command::new("javac");
    javac.arg("-proc:none").arg("-cp").arg(&jars).arg("-d").arg(&classes).arg(sources.join("Harness.java"));
    run(javac.arg(sources.join(project).join(program).with_extension("java")), b"").expect("javac");

    let settings = ["default.replication.factor=3", "min.insync.replicas=2"];
    let Some(mut brokers) = Broker::start_cluster(3, &settings) else { return };
    let addresses: Vec<String> = brokers.iter().map(Broker::address).collect();
    let (log, scratch) = (cache_dir.join(program).with_extension("log"), brokers[0].scratch());
    let mut java = Command::new("java");
    java.arg("-cp").arg(std::env::join_paths([classes, jars]).expect("paths without a colon"));
    java.arg(format!("-Djava.io.tmpdir={}", scratch.display())).current_dir(scratch);
    java.args(["-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", program, &addresses.join(",")])
        .args(arguments);
    java.stderr(File::create(&log).expect("a file below target"));

    println!("{name} on 3");
    let mut kills = 0;
    let passed = run_interactive(&mut java, "kill", || {
        let broker = &mut brokers[kills % 3];
        sleep(UP);
        broker.kill();
        sleep(DOWN);
        broker.restart();
        kills += 1;
    });
    assert!(passed, "{name} failed after {kills} kills; its log is {}", log.display());
}

#[test]
#[ignore = "cargo xtask conformance"]
fn exactly_once_kafka_streams() {
    let _lock = crate::serial::lock();
    check("Kafka Streams, exactly_once_v2", "kafka", "StreamsSmoke", &["classic"]);
}

#[test]
#[ignore = "cargo xtask conformance"]
fn exactly_once_streams_group() {
    let _lock = crate::serial::lock();
    check("Kafka Streams, exactly_once_v2, group.protocol=streams", "kafka", "StreamsSmoke", &["streams"]);
}

#[test]
#[ignore = "cargo xtask conformance"]
fn exactly_once_kafka_connect() {
    let _lock = crate::serial::lock();
    check("Kafka Connect, exactly-once source", "kafka", "ConnectSource", &[]);
}

#[test]
#[ignore = "cargo xtask conformance"]
fn exactly_once_flink() {
    let _lock = crate::serial::lock();
    check("Flink, exactly-once sink", "flink", "FlinkSink", &[]);
}
