//! Runs Apache Kafka's admin tools against the broker: kafka-topics, kafka-configs, kafka-cluster,
//! kafka-reassign-partitions, kafka-delete-records, kafka-transactions and kafka-features.

use std::process::Command;
use std::time::SystemTime;
use tidemark_tests::{Broker, Output, binary, kafka_tools, kcat, run, wait_until};

const REASSIGN: &str = "org.apache.kafka.tools.reassign.ReassignPartitionsCommand";
const TRANSACTIONS: &str = "org.apache.kafka.tools.TransactionsCommand";

/// A broker and a uniquely named topic with three partitions and one config override.
struct Fixture {
    broker: Broker,
    topic: String,
}

impl Fixture {
    /// Returns None if Kafka's tools are missing.
    fn start(stem: &str) -> Option<Fixture> {
        kafka_tools()?;
        let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).expect("a clock after 1970");
        let fixture = Fixture { broker: Broker::start(&[]), topic: format!("{stem}-{}", now.as_nanos()) };
        let created = fixture.create().expect("creating").text();
        assert!(created.contains(&format!("Created topic {}.", fixture.topic)), "{created}");
        Some(fixture)
    }

    fn create(&self) -> Output {
        self.topics(&[
            "--create",
            "--topic",
            &self.topic,
            "--partitions",
            "3",
            "--config",
            "retention.ms=1000000",
        ])
    }

    fn topics(&self, arguments: &[&str]) -> Output {
        self.tool("org.apache.kafka.tools.TopicCommand", arguments)
    }

    fn tool(&self, class: &str, arguments: &[&str]) -> Output {
        let mut java = kafka_tools().expect("checked earlier");
        java.arg(class).args(arguments).args(["--bootstrap-server", &self.broker.address()]);
        run(&mut java, b"")
    }
}

#[test]
fn serial_kafka_topics_creates_lists_and_describes() {
    let _lock = crate::serial::lock();
    let Some(fixture) = Fixture::start("created") else { return };
    let again = fixture.create();
    assert!(!again.success && again.text().contains("already exists"), "{again:?}");
    let listed = fixture.topics(&["--list"]).expect("listing").text();
    assert!(listed.lines().any(|line| line == fixture.topic), "{listed}");

    let described = fixture.topics(&["--describe", "--topic", &fixture.topic]).expect("describing").text();
    let lines: Vec<&str> = described.lines().collect();
    assert_eq!(lines.len(), 4, "{described}");
    assert!(
        lines[0].contains("PartitionCount: 3") && lines[0].contains("ReplicationFactor: 1"),
        "{described}"
    );
    assert!(lines[0].contains("retention.ms=1000000"), "{described}");
    for (partition, line) in lines[1..].iter().enumerate() {
        assert!(line.contains(&format!("Partition: {partition}")), "{described}");
        let field = |name: &str| line.split(name).nth(1).and_then(|rest| rest.split_whitespace().next());
        let leader = field("Leader: ").expect("a leader");
        assert!(leader.parse::<i32>().is_ok(), "{described}");
        assert_eq!((field("Replicas: "), field("Isr: ")), (Some(leader), Some(leader)), "{described}");
    }
    let pages = ["--describe", "--topic", &fixture.topic, "--partition-size-limit-per-response", "2"];
    assert_eq!(fixture.topics(&pages).expect("describing page by page").text(), described);

    let unknown = fixture.topics(&["--describe", "--topic", "no-such-topic"]);
    assert!(!unknown.success && unknown.text().contains("does not exist"), "{unknown:?}");
}

/// A topic config, a cluster-wide broker default and a per-broker config each take effect without a restart.
#[test]
fn serial_kafka_configs_changes_take_effect_without_restart() {
    let _lock = crate::serial::lock();
    let Some(fixture) = Fixture::start("reconfigured") else { return };
    let alter = |entity: &[&str], change: [&str; 2]| {
        fixture.tool("org.apache.kafka.tools.ConfigCommand", &[&["--alter"], entity, &change[..]].concat())
    };
    // This record exceeds a batch size limit of 2000 bytes.
    let produce_succeeds = || {
        let mut produce = Command::new(binary());
        produce.args(["produce", &fixture.topic, "--bootstrap-server", &fixture.broker.address()]);
        run(&mut produce, format!("{}\n", "tide".repeat(1000)).as_bytes()).success
    };
    assert!(produce_succeeds());
    let topic = ["--entity-type", "topics", "--entity-name", &fixture.topic];
    let all = ["--entity-type", "brokers", "--entity-default"];
    let broker = ["--entity-type", "brokers", "--entity-name", "1"];
    for (entity, name) in [
        (&topic[..], "max.message.bytes"),
        (&all[..], "message.max.bytes"),
        (&broker[..], "message.max.bytes"),
    ] {
        alter(entity, ["--add-config", &format!("{name}=2000")]).expect("setting a config");
        wait_until("the lower limit takes effect", || !produce_succeeds());
        alter(entity, ["--delete-config", name]).expect("deleting a config");
        wait_until("the default limit is restored", produce_succeeds);
    }
    for (entity, change) in [(&topic[..], "no.such.config=1"), (&broker[..], "log.dirs=/tmp")] {
        let rejected = alter(entity, ["--add-config", change]);
        assert!(!rejected.success, "{change}: {rejected:?}");
    }
}

#[test]
fn serial_kafka_configs_changes_log_levels_without_restart() {
    let _lock = crate::serial::lock();
    let Some(fixture) = Fixture::start("logged") else { return };
    let loggers = ["--entity-type", "broker-loggers", "--entity-name", "1"];
    let configs = |arguments: &[&str]| {
        fixture.tool("org.apache.kafka.tools.ConfigCommand", &[&loggers[..], arguments].concat())
    };
    let assert_level = |level: &str| {
        let text = configs(&["--describe"]).expect("describing loggers").text();
        assert!(text.contains(&format!("tidemark_server.shard={level} ")), "{text}");
    };
    assert_level("INFO");
    configs(&["--alter", "--add-config", "tidemark_server.shard=TRACE"]).expect("setting a level");
    assert_level("TRACE");
    configs(&["--alter", "--delete-config", "tidemark_server.shard"]).expect("resetting a level");
    assert_level("INFO");
    let rejected = configs(&["--alter", "--add-config", "kafka.server=TRACE"]);
    assert!(!rejected.success, "{rejected:?}");
}

#[test]
fn serial_kafka_features_describes_and_updates_finalized_features() {
    let _lock = crate::serial::lock();
    let Some(fixture) = Fixture::start("finalized") else { return };
    let features = |arguments: &[&str]| {
        let mut java = kafka_tools().expect("checked earlier");
        java.args(["org.apache.kafka.tools.FeatureCommand", "--bootstrap-server", &fixture.broker.address()]);
        run(java.args(arguments), b"")
    };
    let feature = "eligible.leader.replicas.version";
    let assert_level = |level: i32| {
        let text = features(&["describe"]).expect("describing features").text();
        let line = text.lines().find(|line| line.contains(feature)).expect("a line for each feature");
        assert!(line.contains(&format!("FinalizedVersionLevel: {level} ")), "{line}");
    };
    assert_level(1);
    let down = features(&["downgrade", "--feature", &format!("{feature}=0")]).expect("downgrading").text();
    assert!(down.contains("was downgraded to 0"), "{down}");
    assert_level(0);
    features(&["upgrade", "--feature", &format!("{feature}=1")]).expect("upgrading");
    assert_level(1);
    let rejected = features(&["upgrade", "--feature", "no.such.feature=1"]);
    assert!(!rejected.success && rejected.text().contains("does not support this feature"), "{rejected:?}");
}

#[test]
fn serial_describe_commands_of_kafka_configs_cluster_and_reassign_partitions_succeed() {
    let _lock = crate::serial::lock();
    let Some(fixture) = Fixture::start("configured") else { return };
    let configs = |arguments: &[&str]| {
        let described =
            fixture.tool("org.apache.kafka.tools.ConfigCommand", &[&["--describe"], arguments].concat());
        described.expect("describing configs").text()
    };
    let topic_entity = ["--entity-type", "topics", "--entity-name", &fixture.topic];
    let set = configs(&topic_entity);
    assert!(set.contains("retention.ms=1000000") && !set.contains("segment.bytes="), "{set}");
    assert!(set.contains("DYNAMIC_TOPIC_CONFIG:retention.ms=1000000"), "{set}");
    let all = configs(&[&["--all"], &topic_entity[..]].concat());
    assert!(all.contains("segment.bytes=1073741824"), "{all}");
    assert!(all.contains("DEFAULT_CONFIG:log.segment.bytes=1073741824"), "{all}");
    let broker_configs = configs(&["--all", "--entity-type", "brokers", "--entity-name", "1"]);
    assert!(
        broker_configs.contains("node.id=1") && broker_configs.contains(&fixture.broker.address()),
        "{broker_configs}"
    );

    let cluster = "org.apache.kafka.tools.ClusterTool";
    let id = fixture.tool(cluster, &["cluster-id"]).expect("getting the cluster ID").text();
    assert!(id.starts_with("Cluster ID: "), "{id}");
    let nodes = fixture.tool(cluster, &["list-endpoints", "--include-fenced-brokers"]);
    let nodes = nodes.expect("listing endpoints").text();
    assert!(nodes.lines().count() == 2 && nodes.contains("unfenced"), "{nodes}");

    let moved = fixture.tool(REASSIGN, &["--list"]);
    let moved = moved.expect("listing reassignments").text();
    assert!(moved.contains("No partition reassignments found."), "{moved}");
}

/// A broker has one log directory, so a move to that directory is a no-op and any other is rejected.
#[test]
fn serial_kafka_reassign_partitions_accepts_only_the_current_log_dir() {
    let _lock = crate::serial::lock();
    let Some(fixture) = Fixture::start("housed") else { return };
    let described = fixture
        .tool("org.apache.kafka.tools.LogDirsCommand", &["--describe", "--topic-list", &fixture.topic]);
    let described = described.expect("describing directories").text();
    let log_dir = described.split(r#""logDir":""#).nth(1).and_then(|rest| rest.split('"').next());
    let log_dir = log_dir.unwrap_or_else(|| panic!("no directory in {described}"));
    let plan = fixture.broker.scratch().join("plan.json");
    let send = |dir: &str| {
        let topic = &fixture.topic;
        let partition = format!(r#"{{"topic":"{topic}","partition":0,"replicas":[1],"log_dirs":["{dir}"]}}"#);
        let json = format!(r#"{{"version":1,"partitions":[{partition}]}}"#);
        std::fs::write(&plan, json).expect("writing the plan");
        let file = ["--reassignment-json-file", plan.to_str().expect("UTF-8")];
        fixture.tool(REASSIGN, &[&["--execute"], &file[..]].concat())
    };
    let same_dir = send(log_dir).expect("moving a replica to its current directory").text();
    assert!(same_dir.contains("Successfully started moving log directory"), "{same_dir}");
    let unknown_dir = send("/no/such/directory");
    assert!(!unknown_dir.success, "{unknown_dir:?}");
}

#[test]
fn serial_kafka_transactions_describes_producers() {
    let _lock = crate::serial::lock();
    let Some(fixture) = Fixture::start("written") else { return };
    let mut produce = Command::new(binary());
    produce.args(["produce", &fixture.topic, "-p", "0", "--bootstrap-server", &fixture.broker.address()]);
    run(&mut produce, b"1\n2\n3\n").expect("producing");
    let producers = |partition: &str| {
        // This tool takes `--bootstrap-server` before the subcommand.
        let mut java = kafka_tools().expect("checked earlier");
        java.args([TRANSACTIONS, "--bootstrap-server", &fixture.broker.address()]);
        java.args(["describe-producers", "--topic", &fixture.topic, "--partition", partition]);
        run(&mut java, b"").expect("describing producers").text()
    };
    let output = producers("0");
    let rows: Vec<Vec<&str>> = output.lines().map(|line| line.split_whitespace().collect()).collect();
    let row = rows.last().expect("a table");
    assert_eq!((row.len(), rows.len()), (6, 2), "{output}");
    // Producer epoch, coordinator epoch, last sequence and open transaction.
    assert_eq!([row[1], row[2], row[3], row[5]], ["0", "-1", "2", "None"], "{output}");
    assert_eq!(producers("1").lines().count(), 1);
}

#[test]
fn serial_kafka_delete_records_advances_log_start_offset() {
    let _lock = crate::serial::lock();
    let Some(fixture) = Fixture::start("deleted") else { return };
    let topic = ["-t", &fixture.topic, "-p", "0"];
    let Some(mut producing) = kcat(&fixture.broker.address(), &[&["-P"], &topic[..]].concat()) else {
        return;
    };
    run(&mut producing, b"a\nb\nc\nd\n").expect("producing");
    let delete = |to: i64| {
        let wanted = format!(
            r#"{{"partitions":[{{"topic":"{}","partition":0,"offset":{to}}}],"version":1}}"#,
            fixture.topic
        );
        let file = std::env::temp_dir().join(format!("{}-{to}.json", fixture.topic));
        std::fs::write(&file, wanted).expect("a file for the tool");
        let output = fixture.tool(
            "org.apache.kafka.tools.DeleteRecordsCommand",
            &["--offset-json-file", file.to_str().expect("a path")],
        );
        std::fs::remove_file(&file).expect("removing the file");
        output.expect("deleting records").text()
    };
    assert!(delete(3).contains("low_watermark: 3"));
    let mut consuming =
        kcat(&fixture.broker.address(), &[&["-C", "-e", "-o", "beginning"], &topic[..]].concat())
            .expect("checked earlier");
    assert_eq!(run(&mut consuming, b"").expect("consuming").text(), "d\n");
    let rejected = delete(5);
    assert!(rejected.contains("OffsetOutOfRange") || rejected.contains("not within the range"), "{rejected}");
    assert!(delete(-1).contains("low_watermark: 4"));
}
