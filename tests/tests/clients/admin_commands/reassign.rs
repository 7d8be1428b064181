//! Tests `tidemark reassign` and the `cluster` commands that go with it, on three nodes.

use super::{Cli, column, parse};
use serde_json::json;
use tidemark_tests::{Broker, wait_until};

#[test]
fn broker_is_drained_and_refilled_and_a_throttled_move_is_cancelled() {
    let Some(mut nodes) = Broker::start_cluster(3, &["broker.rack=rack-{id}"]) else { return };
    let cli = Cli(nodes[0].address());
    let brokers = |field| column(&cli.json("cluster brokers"), field);
    let start = |options: &str, plan: &str| cli.with_input(&format!("reassign start -{options}"), plan);
    wait_until("three brokers", || brokers("fenced") == json!([false, false, false]));
    assert_eq!(brokers("rack"), json!(["rack-1", "rack-2", "rack-3"]));
    cli.text("topics create tide -p 3 -r 2");
    wait_until("the topic", || brokers("replicas") == json!([2, 2, 2]));
    let records = format!("{}\n", "x".repeat(1_000)).repeat(1_500);
    for partition in 0..3 {
        cli.with_input(&format!("produce tide -p {partition}"), &records).expect("produce");
    }
    let replicas = || column(&cli.json("topics describe tide")[0]["partitions"], "replicas");
    let original = replicas();

    cli.fails("reassign plan --drain-broker 2,3", "too few live brokers");
    cli.fails("reassign plan --add-broker 9", "broker 9 does not exist");
    cli.fails("cluster unregister 3", "broker 3 has 2 replicas");
    let drain = cli.text("reassign plan --drain-broker 3");
    let half_valid = drain.replace("\n]}", r#", {"topic": "ebb", "partition": 0, "replicas": [1]}]}"#);
    assert!(start("", &half_valid).stderr.contains("\"ebb\" does not exist; no reassignment was started"));
    assert_eq!((cli.json("reassign list"), replicas()), (json!([]), original.clone()));

    start(" --throttle 1KB --no-wait", &drain).expect("start");
    wait_until("the reassignments", || column(&cli.json("reassign list"), "removing") == json!([[3], [3]]));
    assert!(cli.json("reassign list")[0]["total_bytes"].as_u64() > Some(1_500_000));
    let status = cli.text("status");
    assert!(status.contains("all replicas are in sync\n2 partitions are moving"), "{status}");
    let described = cli.text("topics describe tide");
    assert!(described.contains("ReplicationFactor: 2\t") && described.contains("Removing Replicas: 3\n"));
    assert_eq!(column(&cli.json("topics list"), "replication_factor"), json!([2]));
    assert!(cli.text("configs describe --topic tide").contains("follower.replication.throttled.replicas"));
    assert_eq!(cli.text("reassign cancel --all"), "cancelled 2 reassignments\n");
    let is_unthrottled = || {
        ["--topic tide", "--broker 1"]
            .iter()
            .all(|on| cli.json(&format!("configs describe {on}")) == json!([]))
    };
    wait_until("the removal of the throttle", is_unthrottled);
    assert_eq!(brokers("replicas"), json!([2, 2, 2]));

    let rollback = nodes[0].scratch().join("rollback.json").display().to_string();
    start(&format!(" --throttle 1KB --no-wait --rollback-file {rollback}"), &drain).expect("start");
    cli.text("reassign throttle 1GB");
    let completed = cli.with_input("reassign wait - --output json", &drain).expect("wait").text();
    assert_eq!(parse(&completed)["completed"], parse(&drain)["partitions"]);
    assert_eq!(brokers("replicas"), json!([3, 3, 0]));
    wait_until("the removal of the throttle", is_unthrottled);

    let refill = cli.text("reassign plan --add-broker 3");
    assert_eq!(start("", &refill).expect("start").text(), "completed 2 reassignments\n");
    assert_eq!(brokers("replicas"), json!([2, 2, 2]));
    assert_eq!(cli.text("consume tide --from-beginning -e").len(), 3 * records.len());
    cli.text("cluster elect-leaders");
    wait_until("preferred leaders", || {
        let partitions = cli.json("topics describe tide")[0]["partitions"].clone();
        partitions.as_array().into_iter().flatten().all(|at| at["leader"] == at["replicas"][0])
    });

    cli.text(&format!("reassign start {rollback}"));
    start("", &cli.text("reassign plan --drain-broker 3")).expect("start");
    cli.fails("cluster unregister 3", "broker 3 is online");
    nodes[2].stop();
    wait_until("the broker's fencing", || brokers("fenced") == json!([false, false, true]));
    cli.text("cluster unregister 3");
    wait_until("two brokers", || brokers("broker") == json!([1, 2]));
}

/// A plan for partition 0 of `topic`.
fn plan(topic: &str, replicas: &[i32]) -> String {
    json!({"version": 1, "partitions": [{"topic": topic, "partition": 0, "replicas": replicas}]}).to_string()
}

#[test]
fn only_the_throttle_of_a_move_is_removed_also_from_an_offline_broker() {
    let Some(mut nodes) = Broker::start_cluster(3, &[]) else { return };
    let cli = Cli(nodes[0].address());
    let fenced = || column(&cli.json("cluster brokers"), "fenced");
    let values = |on: &str| column(&cli.json(&format!("configs describe {on}")), "value");
    let start = |options: &str, replicas: &[i32]| {
        cli.with_input(&format!("reassign start -{options}"), &plan("tide", replicas)).expect("start")
    };
    wait_until("three brokers", || fenced() == json!([false, false, false]));
    cli.text("topics create archive -p 1 -r 3 --config follower.replication.throttled.replicas=0:2");
    cli.text("topics create tide -p 1 -r 1");
    cli.text("configs set --broker 2 follower.replication.throttled.rate=7000");
    start("", &[1]);
    cli.produce("tide", 0, 10);

    start(" --no-wait", &[2]);
    cli.text("reassign wait");
    assert!(start(" --throttle 1GB", &[1]).stderr.contains("follower rate of broker 2, which was 7.0 KB/s"));
    wait_until("the operator's rate", || values("--broker 2") == json!(["7000"]));
    assert_eq!(
        ["--topic archive", "--topic tide", "--broker 1"].map(values),
        [json!(["0:2"]), json!([]), json!([])]
    );

    start(" --throttle 1GB --no-wait", &[3]);
    wait_until("the completion", || cli.json("reassign list") == json!([]));
    cli.text("reassign wait");
    wait_until("the removal", || {
        ["--topic tide", "--broker 1", "--broker 3"].map(values) == [0; 3].map(|_| json!([]))
    });

    start("", &[1]);
    nodes[2].stop();
    wait_until("the broker's fencing", || fenced() == json!([false, false, true]));
    let blocked = "tide-0 is blocked: broker 3 is offline or fenced\n";
    assert!(start(" --throttle 1GB --no-wait", &[3]).stderr.contains(blocked));
    assert!(cli.text("reassign list").ends_with(blocked));
    assert_eq!(cli.json("reassign list")[0]["blocked_by"], "broker 3 is offline or fenced");
    cli.text("reassign cancel --all");
    nodes[2].restart();
    wait_until("the broker's return", || fenced() == json!([false, false, false]));
    assert_eq!(["--topic archive", "--broker 3"].map(values), [json!(["0:2"]), json!([])]);
}
