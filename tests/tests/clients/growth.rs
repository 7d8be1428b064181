//! Grows a node without settings to a cluster of three, by the steps of `docs/operate/grow.md`.

use serde_json::{Value, json};
use std::process::Command;
use tidemark_tests::{Broker, Output, binary, free_port, run, wait_until};

const SCHEMA: &str = r#"{"type":"fixed","name":"kept","size":1}"#;

fn attempt(node: &Broker, line: &str, input: &str) -> Output {
    let mut command = Command::new(binary());
    command.args(line.split(' ')).args(["-b", &node.address()]).current_dir(node.scratch());
    run(&mut command, input.as_bytes())
}

fn text(node: &Broker, line: &str) -> String {
    attempt(node, line, "").expect(line).text()
}

/// Null if the command prints nothing.
fn json(node: &Broker, line: &str) -> Value {
    serde_json::from_slice(&attempt(node, &format!("{line} --output json"), "").stdout).unwrap_or_default()
}

fn wait_until_healthy(node: &Broker, short_topics: &Value) {
    wait_until("a healthy cluster", || {
        let status = json(node, "status");
        status["healthy"] == true
            && status["brokers"].as_array().is_some_and(|brokers| brokers.len() == 3)
            && status["moving_partitions"] == 0
            && status["topics_below_default_replicas"] == *short_topics
    });
}

/// Returns the nodes and the cluster's ID.
fn grow(mut first: Broker) -> (Vec<Broker>, String) {
    let refusal = attempt(&first, "cluster add-voter 2", "").stderr;
    assert!(refusal.contains("controller.listener.names"), "{refusal}");
    let cluster = json(&first, "status")["cluster_id"].as_str().expect("the cluster's ID").to_owned();
    let controllers = [(); 3].map(|()| format!("127.0.0.1:{}", free_port()));
    let settings = |id: usize| {
        vec![
            "process.roles=broker,controller".to_owned(),
            format!("node.id={id}"),
            format!("controller.quorum.bootstrap.servers={}", controllers.join(",")),
            "controller.listener.names=CONTROLLER".to_owned(),
            format!("listeners=PLAINTEXT://127.0.0.1:{{port}},CONTROLLER://{}", controllers[id - 1]),
        ]
    };
    first.stop();
    first.add_settings(settings(1));
    first.restart();
    let mut nodes = vec![first];
    for id in [2, 3] {
        let mut node = Broker::stopped(settings(id));
        node.format(&cluster, &["--no-initial-controllers"]);
        node.restart();
        text(&nodes[0], &format!("cluster add-voter {id}"));
        nodes.push(node);
    }
    (nodes, cluster)
}

fn set_replicas(node: &Broker) {
    assert!(text(node, "status").contains("tidemark topics set-replicas orders 3"));
    assert!(text(node, "topics set-replicas orders 3").contains("preview: add --execute"));
    let refusal = attempt(node, "topics set-replicas orders 4 --execute", "").stderr;
    assert!(refusal.contains("at most 3 replicas"), "{refusal}");
    assert_eq!(json(node, "topics describe orders")[0]["replication_factor"], 1);
    for (factor, min_isr) in [(3, "2"), (2, "1"), (3, "2")] {
        let changed = json(node, &format!("topics set-replicas orders {factor} --execute"));
        assert_eq!(
            changed["partitions"][0]["new_replicas"].as_array().map(Vec::len),
            Some(factor),
            "{changed}"
        );
        wait_until("the minimum ISR follows the factor", || {
            let configs = json(node, "configs describe --topic orders min.insync.replicas");
            let mut configs = configs.as_array().into_iter().flatten();
            configs.any(|config| config["key"] == "min.insync.replicas" && config["value"] == min_isr)
        });
    }
    assert!(text(node, "topics set-replicas orders 3 --execute").contains("already has 3 replicas"));
}

#[test]
fn serial_grown_cluster_loses_any_one_disk_and_keeps_records_offsets_and_schemas() {
    let _lock = crate::serial::lock();
    let Some(first) = Broker::start_own(&[]) else { return };
    attempt(&first, "produce orders --transactional-id shop", "a\nb\n").expect("a transaction");
    assert_eq!(text(&first, "consume orders --group billing --from-beginning -e"), "a\nb\n");
    let offset =
        |node: &Broker| json(node, "groups describe billing")["partitions"][0]["committed_offset"].clone();
    let committed = offset(&first);
    assert!(committed.as_i64() >= Some(2), "{}", json(&first, "groups describe billing"));
    std::fs::write(first.scratch().join("kept.avsc"), SCHEMA).expect("writing the schema");
    text(&first, "schemas register kept-value kept.avsc");
    let schema = text(&first, "schemas show kept-value");

    let (mut nodes, cluster) = grow(first);
    let orders = json!([{"topic": "orders", "replicas": 1, "default_replicas": 3, "grows": false}]);
    wait_until_healthy(&nodes[0], &orders);
    set_replicas(&nodes[0]);

    let mut records = "a\nb\n".to_owned();
    for lost in 0..3 {
        wait_until_healthy(&nodes[lost], &json!([]));
        nodes[lost].kill();
        std::fs::remove_dir_all(nodes[lost].data()).expect("removing the disk");
        let (other, record) = ((lost + 1) % 3, format!("without {lost}\n"));
        attempt(&nodes[other], "produce orders --transactional-id shop", &record).expect("a transaction");
        records += &record;
        wait_until("all records", || {
            attempt(&nodes[other], "consume orders --from-beginning -e", "").text() == records
        });
        wait_until("the offset", || offset(&nodes[other]) == committed);
        wait_until("the schema", || attempt(&nodes[other], "schemas show kept-value", "").text() == schema);
        nodes[lost].format(&cluster, &["--replacement"]);
        nodes[lost].restart();
        wait_until("the new voter", || {
            attempt(&nodes[other], &format!("cluster add-voter {}", lost + 1), "").success
        });
    }
}
