//! Tests nodes with two log directories on one file system. `file_systems` has the cases with real devices,
//! and `migration` those with Apache Kafka's broker.

use serde_json::{Value, json};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use tempfile::TempDir;
use tidemark_tests::{
    Broker, Output, REASSIGN, TOPICS, ThreeNodeCluster, batches, binary, directory, files, run, wait_until,
};

const LOG_DIRS: &str = "org.apache.kafka.tools.LogDirsCommand";

/// A single node. The first of its two directories also has the metadata log.
struct Node {
    broker: Broker,
    directories: [PathBuf; 2],
    _parent: TempDir,
}

impl Node {
    fn start() -> Option<Node> {
        let parent = directory();
        let directories = ["first", "second"].map(|name| parent.path().join(name));
        let broker = Broker::start_own(&[&log_dirs(&directories)])?;
        Some(Node { broker, directories, _parent: parent })
    }

    fn try_client(&self, command: &str, input: &str) -> Output {
        let mut client = Command::new(binary());
        run(client.args(command.split(' ')).args(["-b", &self.broker.address()]), input.as_bytes())
    }

    fn client(&self, command: &str, input: &str) -> String {
        self.try_client(command, input).expect(command).text()
    }

    fn records(&self, topic: &str) -> String {
        self.client(&format!("consume {topic} --from-beginning -e"), "")
    }

    /// The number of the topic's replicas in each directory.
    fn replicas(&self, topic: &str) -> [usize; 2] {
        self.directories.each_ref().map(|directory| replicas(directory, topic).len())
    }

    /// Creates two topics of one partition, each with its name as a record. Returns their names in the order
    /// of their directories.
    fn create_topic_in_each_directory(&self) -> [&'static str; 2] {
        let mut topics = ["ebb", "flood"];
        for topic in topics {
            self.client(&format!("topics create {topic} -p 1"), "");
            self.client(&format!("produce {topic}"), &format!("{topic}\n"));
        }
        topics.sort_by_key(|topic| self.replicas(topic)[1]);
        assert_eq!(topics.map(|topic| self.replicas(topic)), [[1, 0], [0, 1]]);
        topics
    }

    fn offline_directories(&self) -> String {
        let mut curl = Command::new("curl");
        curl.args(["--silent", "--noproxy", "*", &format!("http://{}/metrics", self.broker.address())]);
        let metrics = run(&mut curl, b"").expect("curl").text();
        let name = "kafka_log_logmanager_offlinelogdirectorycount ";
        metrics.lines().find_map(|line| line.strip_prefix(name)).expect(name).to_owned()
    }

    fn wait_until_healthy(&self) {
        wait_until("a healthy cluster", || self.try_client("status", "").success);
    }
}

fn log_dirs(directories: &[PathBuf; 2]) -> String {
    format!("log.dirs={},{}", directories[0].display(), directories[1].display())
}

/// The directories of a topic's current replicas. Future, deleted and stray ones have a longer name.
fn replicas(directory: &Path, topic: &str) -> Vec<PathBuf> {
    let is_replica = |path: &PathBuf| {
        let name = path.file_name().unwrap().to_string_lossy();
        name.rsplit_once('-').is_some_and(|(of, index)| of == topic && index.parse::<u32>().is_ok())
    };
    files(directory, "").into_iter().filter(is_replica).collect()
}

#[test]
fn empty_mount_point_is_offline_until_its_disk_is_back() {
    let Some(mut node) = Node::start() else { return };
    let [kept, absent] = node.create_topic_in_each_directory();
    node.broker.stop();
    let (mount_point, disk) = (node.directories[1].clone(), node.broker.scratch().join("disk"));
    fs::rename(&mount_point, &disk).unwrap();
    fs::create_dir(&mount_point).unwrap();

    node.broker.restart();
    assert_eq!(node.records(kept), format!("{kept}\n"));
    assert_eq!(node.offline_directories(), "1");
    wait_until("an unhealthy cluster", || !node.try_client("status", "").success);
    node.client("topics create later -p 2", "");
    wait_until("the new replicas", || node.replicas("later") == [2, 0]);
    node.broker.stop();
    assert_eq!(files(&mount_point, ""), [] as [PathBuf; 0]);
    assert_eq!(node.replicas(absent), [0, 0]);

    fs::remove_dir(&mount_point).unwrap();
    fs::rename(&disk, &mount_point).unwrap();
    node.broker.restart();
    node.wait_until_healthy();
    assert_eq!(node.records(absent), format!("{absent}\n"));
    assert_eq!(node.offline_directories(), "0");
}

#[test]
fn empty_metadata_directory_refuses_the_start() {
    let Some(mut node) = Node::start() else { return };
    node.create_topic_in_each_directory();
    node.broker.stop();
    fs::remove_dir_all(&node.directories[0]).unwrap();
    fs::create_dir(&node.directories[0]).unwrap();
    let (status, output) = node.broker.run_second_process(&[]);
    assert_eq!(status.code(), Some(4), "{output}");
    // With `--replacement`, the only controller would discard its topics.
    assert!(output.contains("restore that log") && !output.contains("--replacement"), "{output}");
    assert_eq!(files(&node.directories[0], "meta.properties"), [] as [PathBuf; 0]);
}

#[test]
fn partition_that_was_moved_by_hand_after_a_kill_gets_its_records_from_the_old_journal() {
    let Some(mut node) = Node::start() else { return };
    let [_, topic] = node.create_topic_in_each_directory();
    let [to, from] = node.directories.each_ref().map(|directory| directory.join(format!("{topic}-0")));
    node.client(&format!("produce {topic}"), "second\n");
    node.broker.kill();
    // As after a power loss, only the journal has the second record. A log's first append fsyncs its segment.
    fs::write(&files(&from, ".log")[0], &batches(&from)[&0]).unwrap();
    fs::rename(&from, &to).unwrap();

    node.broker.restart();
    node.wait_until_healthy();
    node.client(&format!("produce {topic}"), "third\n");
    node.broker.kill();
    node.broker.restart();
    node.wait_until_healthy();
    assert_eq!(node.records(topic), format!("{topic}\nsecond\nthird\n"));
    assert_eq!(node.replicas(topic), [1, 0]);
}

#[test]
fn partition_from_a_killed_directory_that_is_no_longer_listed_refuses_the_start() {
    let Some(mut node) = Node::start() else { return };
    let [_, topic] = node.create_topic_in_each_directory();
    let [to, from] = node.directories.each_ref().map(|directory| directory.join(format!("{topic}-0")));
    node.broker.kill();
    fs::rename(&from, &to).unwrap();
    let only_first = format!("log.dirs={}", node.directories[0].display());
    let (status, output) = node.broker.run_second_process(&[&only_first]);
    let is_remedy = |line: &str| line.contains(&format!("{topic}-0 was moved")) && line.contains("log.dirs");
    assert!(!status.success() && output.lines().any(is_remedy), "{output}");

    node.broker.restart();
    node.wait_until_healthy();
    assert_eq!(node.records(topic), format!("{topic}\n"));
}

#[test]
fn cordoned_directory_keeps_its_replicas_and_gets_no_new_ones() {
    let Some(mut node) = Node::start() else { return };
    let [_, kept] = node.create_topic_in_each_directory();
    let create = |node: &Node, topic: &str| {
        node.client(&format!("topics create {topic} -p 4"), "");
        wait_until("the new replicas", || node.replicas(topic).iter().sum::<usize>() == 4);
        node.replicas(topic)
    };
    node.client(&format!("configs set --broker 1 cordoned.log.dirs={}", node.directories[1].display()), "");
    assert_eq!(create(&node, "during"), [4, 0]);
    node.broker.stop();
    node.broker.restart();
    assert_eq!(create(&node, "restarted"), [4, 0]);
    node.client(&format!("produce {kept}"), "more\n");
    assert_eq!((node.records(kept), node.replicas(kept)), (format!("{kept}\nmore\n"), [0, 1]));

    node.client("configs delete --broker 1 cordoned.log.dirs", "");
    assert_eq!(create(&node, "after"), [0, 4]);
}

/// The replicas that `kafka-log-dirs` lists, as `BROKER DIRECTORY` with ` future` for a future replica.
fn described(cluster: &ThreeNodeCluster) -> Vec<String> {
    let text =
        cluster.tool(LOG_DIRS, &["--describe", "--topic-list", "tide"]).expect("kafka-log-dirs").text();
    let report: Value = serde_json::from_str(text.lines().last().unwrap()).unwrap();
    let mut found = Vec::new();
    for broker in report["brokers"].as_array().unwrap() {
        assert_eq!(broker["logDirs"].as_array().unwrap().len(), 2, "{text}");
        for directory in broker["logDirs"].as_array().unwrap() {
            assert!(directory["error"].is_null(), "{text}");
            let name = directory["logDir"].as_str().unwrap().rsplit('/').next().unwrap();
            for replica in directory["partitions"].as_array().unwrap() {
                let is_future = replica["isFuture"] == true;
                assert!(replica[if is_future { "offsetLag" } else { "size" }].as_i64() > Some(0), "{text}");
                found.push(format!("{} {name}{}", broker["broker"], if is_future { " future" } else { "" }));
            }
        }
    }
    found.sort();
    found
}

#[test]
fn serial_kafkas_tools_describe_and_move_replicas() {
    let _lock = crate::serial::lock();
    let parent = directory();
    let path = |id: &str, name: &str| parent.path().join(id).join(name);
    let Some(cluster) = ThreeNodeCluster::start(&[&log_dirs(&[path("{id}", "a"), path("{id}", "b")])]) else {
        return;
    };
    let client = |command: &str, input: &str| {
        let mut client = Command::new(binary());
        client.args(command.split(' ')).args(["-b", &cluster.node(1).address()]);
        run(&mut client, input.as_bytes()).expect(command).text()
    };
    cluster.tool(TOPICS, &["--create", "--topic", "tide", "--replica-assignment", "1:2"]).expect("creating");
    let records: String = (0..8000).map(|number| format!("{number:01000}\n")).collect();
    client("produce tide", &records);
    let holds = |id: &str, name: &str| path(id, name).join("tide-0").exists();
    let [from, to] = if holds("1", "a") { ["a", "b"] } else { ["b", "a"] };
    let leaving = if holds("2", "a") { "a" } else { "b" };
    assert_eq!(described(&cluster), [format!("1 {from}"), format!("2 {leaving}")]);

    // The leader's replica changes its directory, and the follower's moves to a given directory of broker 3.
    let log_dirs = [path("1", to), path("3", "b")];
    let partition = json!({"topic": "tide", "partition": 0, "replicas": [1, 3], "log_dirs": log_dirs});
    let plan = parent.path().join("plan.json");
    fs::write(&plan, json!({"version": 1, "partitions": [partition]}).to_string()).unwrap();
    let reassign = |arguments: &[&str]| {
        let all = [&["--reassignment-json-file", plan.to_str().unwrap()], arguments].concat();
        cluster.tool(REASSIGN, &all).expect("kafka-reassign-partitions").text()
    };
    let started = reassign(&["--execute", "--replica-alter-log-dirs-throttle", "10000"]);
    assert_eq!(started.matches("Successfully started moving log directory").count(), 2, "{started}");
    wait_until("the new follower", || !holds("2", leaving));
    let mut moving = [format!("1 {from}"), format!("1 {to} future")];
    moving.sort();
    assert_eq!(described(&cluster)[..2], moving);
    let state = reassign(&["--verify"]);
    assert!(state.contains("Reassignment of replica tide-0-1 is still in progress"), "{state}");

    reassign(&["--execute", "--additional", "--replica-alter-log-dirs-throttle", "1000000000"]);
    wait_until("the moves", || holds("1", to) && holds("3", "b"));
    wait_until("--verify", || reassign(&["--verify"]).matches("completed successfully").count() == 2);
    assert!(!client("configs describe --broker 1", "").contains("1000000000"), "the throttle is still set");
    assert_eq!(described(&cluster), [format!("1 {to}"), "3 b".to_owned()]);
    assert!(client("consume tide --from-beginning -e", "") == records, "the records have changed");
}
