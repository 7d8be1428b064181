//! Runs the same Kafka tool commands against Apache Kafka and Tidemark. The output must match, except for the
//! differences explained here. `cargo xtask conformance` runs this test and saves the table. CI does not run
//! it.

use std::process::Command;
use tidemark_tests::{Broker, Peer, binary, kafka_tools, root, run};

const TOPICS: &str = "org.apache.kafka.tools.TopicCommand";
const CONFIGS: &str = "org.apache.kafka.tools.ConfigCommand";
const GROUPS: &str = "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand";
const PRODUCER: &str = "org.apache.kafka.tools.ConsoleProducer";
const CONSUMER: &str = "org.apache.kafka.tools.consumer.ConsoleConsumer";
const OFFSETS: &str = "org.apache.kafka.tools.GetOffsetShell";
const DELETE_RECORDS: &str = "org.apache.kafka.tools.DeleteRecordsCommand";
const LOG_DIRS: &str = "org.apache.kafka.tools.LogDirsCommand";
const REASSIGN: &str = "org.apache.kafka.tools.reassign.ReassignPartitionsCommand";
const ELECTION: &str = "org.apache.kafka.tools.LeaderElectionCommand";
const CLUSTER: &str = "org.apache.kafka.tools.ClusterTool";
const QUORUM: &str = "org.apache.kafka.tools.MetadataQuorumCommand";
const TRANSACTIONS: &str = "org.apache.kafka.tools.TransactionsCommand";
const DUMP: &str = "org.apache.kafka.tools.DumpLogSegments";

/// One command: its name, class, arguments, input, and the reason its output may differ. An empty reason
/// means that it must match.
struct Step(&'static str, &'static str, &'static str, &'static str, &'static str);

/// The input files of the commands, by name.
const FILES: &[(&str, &str)] = &[
    ("offsets.json", r#"{"version":1,"partitions":[{"topic":"tide","partition":0,"offset":2}]}"#),
    ("topics.json", r#"{"version":1,"topics":[{"topic":"tide"}]}"#),
    ("plan.json", r#"{"version":1,"partitions":[{"topic":"tide","partition":0,"replicas":[1]}]}"#),
    ("astray.json", r#"{"version":1,"partitions":[{"topic":"tide","partition":0,"replicas":[1,7]}]}"#),
];

/// The commands in execution order. `DIR` is replaced by the data directory, and `FILES` by the directory
/// that contains [`FILES`].
const STEPS: &[Step] = &[
    Step("kafka-topics", TOPICS, "--create --topic tide --partitions 3 --config retention.ms=100000", "", ""),
    Step("kafka-topics", TOPICS, "--create --topic tide", "", ""),
    Step("kafka-topics", TOPICS, "--create --topic a,b", "", ""),
    Step("kafka-topics", TOPICS, "--create --topic wide --replication-factor 2", "", ""),
    Step("kafka-topics", TOPICS, "--list", "", ""),
    Step("kafka-topics", TOPICS, "--describe --topic tide", "", ""),
    Step("kafka-topics", TOPICS, "--alter --topic tide --partitions 2", "", ""),
    Step("kafka-topics", TOPICS, "--alter --topic tide --partitions 4", "", ""),
    Step("kafka-topics", TOPICS, "--describe --topic none", "", ""),
    Step(
        "kafka-configs",
        CONFIGS,
        "--alter --entity-type topics --entity-name tide --add-config max.message.bytes=100000",
        "",
        "",
    ),
    Step(
        "kafka-configs",
        CONFIGS,
        "--alter --entity-type topics --entity-name tide --add-config max.message.bytes=x",
        "",
        "",
    ),
    Step(
        "kafka-configs",
        CONFIGS,
        "--alter --entity-type topics --entity-name tide --add-config foo=1",
        "",
        "",
    ),
    Step("kafka-configs", CONFIGS, "--describe --entity-type topics --entity-name tide", "", ""),
    Step(
        "kafka-configs",
        CONFIGS,
        "--alter --entity-type clients --entity-name c --add-config producer_byte_rate=100000000",
        "",
        "",
    ),
    Step("kafka-configs", CONFIGS, "--describe --entity-type clients --entity-name c", "", ""),
    Step(
        "kafka-console-producer",
        PRODUCER,
        "--topic tide --reader-property parse.key=true --reader-property key.separator=:",
        "k:one\nk:two\nk:three\nk:four\n",
        "",
    ),
    Step(
        "kafka-transactions",
        TRANSACTIONS,
        "describe-producers --topic tide --partition 0",
        "",
        "the ids that producers are given",
    ),
    Step("kafka-get-offsets", OFFSETS, "--topic tide --time earliest", "", ""),
    Step(
        "kafka-console-consumer",
        CONSUMER,
        "--topic tide --group readers --from-beginning --max-messages 4 --timeout-ms 20000",
        "",
        "",
    ),
    Step("kafka-consumer-groups", GROUPS, "--list", "", ""),
    Step("kafka-consumer-groups", GROUPS, "--describe --group readers --state", "", ""),
    Step("kafka-consumer-groups", GROUPS, "--describe --group readers --offsets", "", ""),
    Step("kafka-consumer-groups", GROUPS, "--describe --group none", "", ""),
    Step(
        "kafka-consumer-groups",
        GROUPS,
        "--reset-offsets --group readers --topic tide:0 --to-earliest --dry-run",
        "",
        "",
    ),
    Step("kafka-consumer-groups", GROUPS, "--delete-offsets --group readers --topic tide:0", "", ""),
    Step("kafka-consumer-groups", GROUPS, "--delete --group readers", "", ""),
    Step("kafka-consumer-groups", GROUPS, "--delete --group readers", "", ""),
    Step("kafka-delete-records", DELETE_RECORDS, "--offset-json-file FILES/offsets.json", "", ""),
    Step("kafka-get-offsets", OFFSETS, "--topic tide --time earliest", "", ""),
    Step("kafka-get-offsets", OFFSETS, "--topic tide --time latest", "", ""),
    Step("kafka-log-dirs", LOG_DIRS, "--describe --topic-list tide", "", ""),
    Step("kafka-log-dirs", LOG_DIRS, "--describe --topic-list none", "", ""),
    Step(
        "kafka-reassign-partitions",
        REASSIGN,
        "--generate --topics-to-move-json-file FILES/topics.json --broker-list 1",
        "",
        "",
    ),
    Step(
        "kafka-reassign-partitions",
        REASSIGN,
        "--execute --reassignment-json-file FILES/astray.json",
        "",
        "",
    ),
    Step(
        "kafka-reassign-partitions",
        REASSIGN,
        "--execute --reassignment-json-file FILES/plan.json --throttle 100000",
        "",
        "",
    ),
    Step("kafka-reassign-partitions", REASSIGN, "--verify --reassignment-json-file FILES/plan.json", "", ""),
    Step("kafka-reassign-partitions", REASSIGN, "--list", "", ""),
    Step("kafka-leader-election", ELECTION, "--election-type preferred --topic tide --partition 0", "", ""),
    Step("kafka-cluster", CLUSTER, "cluster-id", "", ""),
    Step("kafka-metadata-quorum", QUORUM, "describe --replication", "", "the length of the metadata log"),
    Step(
        "kafka-broker-api-versions",
        "org.apache.kafka.tools.BrokerApiVersionsCommand",
        "",
        "",
        "the supported APIs; see docs/reference/apis.md",
    ),
    Step(
        "kafka-configs",
        CONFIGS,
        "--describe --all --entity-type topics --entity-name tide",
        "",
        "the default of flush.messages, and the settings derived from it",
    ),
    Step("kafka-dump-log", DUMP, "--print-data-log --files DIR/tide-0/00000000000000000000.log", "", ""),
    Step("kafka-topics", TOPICS, "--delete --topic tide", "", ""),
    Step("kafka-topics", TOPICS, "--delete --topic tide", "", ""),
];

/// Replaces numbers and names that vary between runs with fixed placeholders.
fn normal(text: &str, address: &str, data: &str) -> String {
    let text = text.replace(address, "ADDRESS").replace(data, "DIR");
    let is_part = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
    let mut normal = String::new();
    let mut word = String::new();
    for c in text.chars().chain(['\n']) {
        if is_part(c) {
            word.push(c);
            continue;
        }
        let digits = !word.is_empty() && word.chars().all(|c| c.is_ascii_digit());
        let is_id = word.len() == 22 && word.chars().any(|c| c.is_ascii_digit() || c.is_ascii_uppercase());
        match (digits, word.len()) {
            (true, 13) => normal.push_str("TIME"),
            (true, 8..) => normal.push_str("NUMBER"),
            _ if is_id => normal.push_str("ID"),
            _ => normal.push_str(&word),
        }
        word.clear();
        normal.push(c);
    }
    let lines = normal.lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" "));
    // Drop the tools' own log lines, which start with a timestamp.
    let output_lines =
        lines.filter(|line| !line.is_empty() && !line.starts_with('[') && !line.starts_with("SLF4J"));
    output_lines.collect::<Vec<_>>().join("\n")
}

fn run_step(Step(_, class, arguments, input, _): &Step, address: &str, data: &str, files: &str) -> String {
    let mut java = kafka_tools().expect("checked earlier");
    java.arg(class);
    if *class != DUMP {
        java.args(["--bootstrap-server", address]);
    }
    if *class == CLUSTER || *class == QUORUM {
        // These tools need a specific order of subcommand and `--bootstrap-server`.
        java = kafka_tools().expect("checked earlier");
        java.arg(class);
        let at = if *class == QUORUM { 0 } else { arguments.len() };
        java.args(["--bootstrap-server", address].iter().take(if at == 0 { 2 } else { 0 }));
        java.args(arguments.split(' '));
        java.args(["--bootstrap-server", address].iter().take(if at == 0 { 0 } else { 2 }));
    } else {
        java.args(arguments.split_whitespace().map(|word| word.replace("DIR", data).replace("FILES", files)));
    }
    let output = run(&mut java, input.as_bytes());
    let exit = if output.success { "" } else { "\n(it failed)" };
    normal(&format!("{}\n{}{exit}", output.text(), output.stderr), address, data)
}

#[test]
#[ignore = "cargo xtask conformance"]
fn tool_output_matches_kafka() {
    let _lock = crate::serial::lock();
    let Some(peer) = Peer::start() else { return };
    let ours = Broker::start(&[]);
    for (name, json) in FILES {
        std::fs::write(ours.scratch().join(name), json).expect("writing an input file");
    }
    let files = ours.scratch().display().to_string();
    let (ours_data, peers_data) = (ours.data().display().to_string(), peer.data().display().to_string());
    let version = run(Command::new(binary()).arg("--version"), b"").expect("--version").text();
    let version = version.trim();
    let mut table = format!(
        "# Apache Kafka's tools\n\n`cargo xtask conformance` runs each command against Apache Kafka and {version}, and writes this page.\n\n\
         | command | difference in the output |\n|-|-|\n",
    );
    let mut unexplained = 0;
    for step in STEPS {
        let Step(name, _, arguments, _, why) = step;
        let theirs = run_step(step, &peer.address(), &peers_data, &files);
        let ours = run_step(step, &ours.address(), &ours_data, &files);
        let comparison = match (theirs == ours, *why) {
            (true, _) => "none",
            (false, "") => {
                unexplained += 1;
                println!("── {name} {arguments}\n── Apache Kafka:\n{theirs}\n── Tidemark:\n{ours}\n");
                "unexplained"
            }
            (false, why) => why,
        };
        table += &format!("| `{name} {arguments}` | {comparison} |\n");
    }
    std::fs::write(root().join("tests/conformance/TOOLS.md"), table).expect("writing TOOLS.md");
    assert_eq!(unexplained, 0, "unexplained differences");
}
