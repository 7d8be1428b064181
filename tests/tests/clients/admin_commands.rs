//! Tests the `groups`, `configs`, `topics`, `cluster` and `reassign` commands and their JSON output.

mod clients;
mod copies;
mod directories;
mod groups;
mod quotas;
mod reassign;
mod topics;
mod transactions;

use serde_json::{Value, json};
use std::process::Command;
use tidemark_tests::{Broker, Output, binary, run, wait_until};

/// Runs commands against one broker. Their arguments are separated by spaces.
struct Cli(String);

impl Cli {
    fn command(&self, line: &str) -> Command {
        let mut command = Command::new(binary());
        command.args(line.split(' ')).args(["--bootstrap-server", &self.0]);
        command
    }

    fn with_input(&self, line: &str, input: &str) -> Output {
        run(&mut self.command(line), input.as_bytes())
    }

    fn text(&self, line: &str) -> String {
        self.with_input(line, "").expect(line).text()
    }

    fn json(&self, line: &str) -> Value {
        parse(&self.text(&format!("{line} --output json")))
    }

    /// Runs a command that must fail with `message` on standard error.
    fn fails(&self, line: &str, message: &str) {
        let output = self.with_input(line, "");
        assert!(
            !output.success && output.stderr.contains(message),
            "{line}: {}{}",
            output.text(),
            output.stderr
        );
    }

    fn produce(&self, topic: &str, partition: usize, records: usize) {
        self.with_input(&format!("produce {topic} -p {partition}"), &"record\n".repeat(records))
            .expect("produce");
    }
}

fn parse(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_else(|error| panic!("{error}: {text}"))
}

/// One field of each object in an array.
fn column(objects: &Value, field: &str) -> Value {
    objects.as_array().expect("an array").iter().map(|object| object[field].clone()).collect()
}

#[test]
fn configs_are_set_described_and_deleted() {
    let broker = Broker::start(&[]);
    let cli = Cli(broker.address());
    cli.text("topics create tide");
    cli.text("configs set --topic tide retention.ms=1 --dry-run");
    cli.text("configs set --topic tide segment.ms=600000");
    cli.text("configs append --topic tide cleanup.policy=compact");
    wait_until("the configs", || {
        column(&cli.json("configs describe --topic tide"), "value") == json!(["delete,compact", "600000"])
    });
    cli.text("configs delete --topic tide segment.ms");
    wait_until("the default", || {
        cli.json("configs describe --topic tide segment.ms")[0]["source"] == "default"
    });
    assert_eq!(cli.json("topics describe tide")[0]["configs"], json!({"cleanup.policy": "delete,compact"}));

    cli.fails("configs set --topic tide retention.m=1", "did you mean retention.ms?");
    cli.fails("configs describe --topic tide retention.m", "did you mean retention.ms?");
    cli.fails("configs set --topic tide retention.ms=soon", "InvalidConfig");
    cli.fails("configs describe --topic ebb", "does not exist");
    cli.fails("configs describe --broker 7", "broker 7 is offline or does not exist");

    let source = || cli.json("configs describe --broker 1 message.max.bytes")[0]["source"].clone();
    cli.text("configs set --broker-defaults message.max.bytes=2000000");
    wait_until("the cluster's default", || source() == "broker-defaults");
    cli.text("configs set --broker 1 message.max.bytes=3000000");
    wait_until("the broker's value", || source() == "broker");
}

#[test]
fn partitions_are_added_and_records_are_deleted_only_with_execute() {
    let broker = Broker::start(&[]);
    let cli = Cli(broker.address());
    cli.text("topics create tide");
    cli.text("topics add-partitions tide --total 2");
    cli.fails("topics add-partitions tide --total 1", "InvalidPartitions");
    cli.produce("tide", 0, 10);
    cli.produce("tide", 1, 3);
    let starts = || column(&cli.json("topics offsets tide"), "start_offset");
    assert_eq!(column(&cli.json("topics offsets tide --time -1h"), "offset_at_time"), json!([0, 0]));

    assert!(
        cli.text("topics delete-records tide --all")
            .contains("--execute to delete the records at 13 offsets")
    );
    cli.fails("topics delete-records tide --before-offset 4 --execute", "tide-1 ends at offset 3");
    cli.fails("topics delete-records tide:2 --all --execute", "has no partition 2");
    cli.text("topics delete-records tide --before-time -1h --execute");
    assert_eq!(starts(), json!([0, 0]));
    cli.text("topics delete-records tide:0 --before-offset 4 --execute");
    assert_eq!(starts(), json!([4, 0]));
    cli.text("topics delete-records tide --all --execute");
    assert_eq!(
        cli.text("topics offsets tide:1"),
        "TOPIC  PARTITION  START  STABLE  END\ntide   1          3      3       3\n"
    );
}

#[test]
fn cluster_users_acls_and_schemas_are_reported_as_json() {
    let authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let Some(broker) = Broker::start_own(&[authorizer, "super.users=User:ANONYMOUS"]) else { return };
    let cli = Cli(broker.address());
    assert_eq!(cli.json("topics create tide -p 2"), json!({"topic": "tide", "created": true}));
    cli.produce("tide", 1, 5);
    assert_eq!(column(&cli.json("topics"), "partitions"), json!([2]));
    let status = cli.json("status");
    assert_eq!((&status["healthy"], &status["brokers"][0]["replicas"]), (&json!(true), &json!(2)));
    let logs = &cli.json("cluster log-dirs --topic tide")[0]["replicas"];
    assert!(logs[0]["bytes"] == 0 && logs[1]["bytes"].as_u64() > Some(30), "{logs}");
    assert_eq!(column(&cli.json("cluster quorum")["nodes"], "role"), json!(["leader"]));

    cli.fails("cluster set-feature transaction.version 1", "InvalidUpdateVersion");
    cli.text("cluster set-feature transaction.version 1 --downgrade");
    wait_until("the feature level", || {
        let features = cli.json("cluster features");
        features
            .as_array()
            .into_iter()
            .flatten()
            .any(|at| at["feature"] == "transaction.version" && at["level"] == 1)
    });

    assert_eq!(cli.json("users create alice")["password"].as_str().map(str::len), Some(32));
    wait_until("the user", || column(&cli.json("users"), "user") == json!(["alice"]));
    let added = cli.json("acls add alice --operation read --topic tide");
    assert_eq!(column(&added, "principal"), json!(["User:alice"]));
    wait_until("the ACL", || cli.json("acls") == added);

    let registered = cli.with_input("schemas register tide-value - --type avro --output json", r#""long""#);
    assert_eq!(parse(&registered.text()), json!({"id": 1, "subject": "tide-value", "version": 1}));
    assert_eq!(cli.json("schemas"), json!(["tide-value"]));
    assert_eq!(cli.json("schemas show tide-value")["schema"], r#""long""#);
    let checked = cli.with_input("schemas check tide-value - --type avro --output json", r#""boolean""#);
    assert!(!checked.success && parse(&checked.text())["compatible"] == false);
}
