//! Tests `reassign`, `status`, `cluster log-dirs`, `format` and `log` on nodes with several log directories.

use super::{Cli, column, parse};
use serde_json::{Value, json};
use std::process::Command;
use tidemark_tests::{Broker, binary, files, wait_until};

/// The paths are relative to a node's own directory.
const DIRECTORIES: [&str; 2] = ["log.dirs=a,b", "metadata.log.dir=meta"];

fn path(broker: &Broker, name: &str) -> String {
    broker.scratch().canonicalize().expect("the broker's directory").join(name).display().to_string()
}

/// The exit code and the output of a command that runs in a node's own directory.
fn offline(broker: &Broker, line: &str) -> (Option<i32>, String) {
    let line = line.replace("SETTINGS", &format!("--set {}", DIRECTORIES.join(" --set ")));
    let output = Command::new(binary()).args(line.split(' ')).current_dir(broker.scratch()).output();
    let output = output.expect("running tidemark");
    (output.status.code(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
}

/// The partitions of `tide` in each directory of each broker.
fn placement(cli: &Cli) -> Value {
    let directories = cli.json("cluster log-dirs --topic tide");
    directories.as_array().expect("an array").iter().map(|it| column(&it["replicas"], "partition")).collect()
}

/// A node with the partitions 0 and 1 of `tide` in its directory `a`, and the records of each.
fn node_with_records() -> Option<(Broker, Cli, String)> {
    let broker = Broker::start_own(&DIRECTORIES)?;
    let cli = Cli(broker.address());
    cli.text("topics create tide -p 2");
    let records = format!("{}\n", "x".repeat(1_000)).repeat(3_000);
    for partition in 0..2 {
        cli.with_input(&format!("produce tide -p {partition}"), &records).expect("produce");
    }
    cli.text(&format!("reassign move --broker 1 --topic tide --to {}/", path(&broker, "a")));
    assert_eq!(placement(&cli), json!([[0, 1], []]));
    Some((broker, cli, records))
}

#[test]
fn throttled_move_is_listed_cancelled_and_repeated() {
    let Some((broker, cli, records)) = node_with_records() else { return };
    let (a, b) = (path(&broker, "a"), path(&broker, "b"));
    let is_unthrottled = || cli.json("configs describe --broker 1") == json!([]);
    cli.fails("reassign move --broker 1 --from /none", "broker 1 has no log directory /none");
    cli.fails(&format!("reassign move --broker 1 --from {a} --to {a}"), "the same directory");

    let start = format!("reassign move --broker 1 --topic tide:1 --to {b} --throttle 1KB --no-wait");
    cli.text(&start);
    wait_until("the move", || column(&cli.json("reassign list"), "to_log_dir") == json!([b]));
    assert_eq!(placement(&cli), json!([[0, 1], []]), "a future replica is no replica");
    let status = cli.text("status");
    assert!(status.contains(&format!("tide-1 is moving from {a} to {b}")), "{status}");
    assert_eq!(
        cli.text("reassign cancel --all"),
        "cancelled 0 reassignments and 1 move between directories\n"
    );
    wait_until("the cancellation", || cli.json("reassign list") == json!([]) && is_unthrottled());

    cli.text(&start);
    cli.text("reassign throttle 1GB");
    cli.text("reassign wait");
    assert_eq!(placement(&cli), json!([[0], [1]]));
    wait_until("the removal of the throttle", is_unthrottled);

    cli.text("configs set --broker 1 cordoned.log.dirs=a replica.alter.log.dirs.io.max.bytes.per.second=7");
    wait_until("the cordon", || column(&cli.json("cluster log-dirs"), "cordoned") == json!([true, false]));
    cli.fails(&format!("reassign move --broker 1 --from {b} --to {a}"), "is cordoned");
    cli.text(&format!("reassign move --broker 1 --from {a} --throttle 1GB"));
    assert_eq!(placement(&cli), json!([[], [0, 1]]));
    wait_until("the broker's own rate", || {
        column(&cli.json("configs describe --broker 1"), "value") == json!(["a", "7"])
    });
    assert_eq!(cli.text("consume tide --from-beginning -e").len(), 2 * records.len());
}

#[test]
fn plan_names_the_directories_of_old_and_new_replicas() {
    let Some(nodes) = Broker::start_cluster(2, &DIRECTORIES) else { return };
    let cli = Cli(nodes[0].address());
    wait_until("two brokers", || column(&cli.json("cluster brokers"), "fenced") == json!([false, false]));
    cli.text("topics create tide -p 1 -r 1");
    cli.produce("tide", 0, 100);
    let start = |replicas: Value, log_dirs: Value, options: &str| {
        let entry = json!({"topic": "tide", "partition": 0, "replicas": replicas, "log_dirs": log_dirs});
        cli.with_input(&format!("reassign start -{options}"), &json!({"partitions": [entry]}).to_string())
    };
    start(json!([1]), json!([path(&nodes[0], "a")]), "").expect("start");
    let rejected = start(json!([1, 2]), json!(["any", "/none"]), "").stderr;
    assert!(rejected.contains("no reassignment was started"), "{rejected}");
    wait_until("one replica", || placement(&cli) == json!([[0], [], [], []]));

    let rollback = path(&nodes[0], "rollback.json");
    let options = format!(" --throttle 1GB --output json --rollback-file {rollback}");
    let moved = start(json!([1, 2]), json!([path(&nodes[0], "b"), path(&nodes[1], "b")]), &options);
    let moved = parse(&moved.expect("start").text());
    assert_eq!(column(&moved["completed_directory_moves"], "broker"), json!([1, 2]));
    assert_eq!(placement(&cli), json!([[], [0], [], [0]]));
    wait_until("the removal of the throttle", || cli.json("configs describe --broker 2") == json!([]));
    cli.text(&format!("reassign start {rollback}"));
    wait_until("the rollback", || placement(&cli) == json!([[0], [], [], []]));
}

#[test]
fn offline_directory_is_reported_until_it_is_formatted() {
    let Some((mut broker, cli, _)) = node_with_records() else { return };
    let b = path(&broker, "b");
    broker.stop();
    std::fs::remove_dir_all(&b).unwrap();
    let (code, text) = offline(&broker, "log verify SETTINGS");
    assert!(code == Some(1) && text.contains("corrupt: b: missing or not formatted"), "{text}");
    broker.restart();
    let status = cli.with_input("status", "");
    assert!(
        !status.success && status.text().contains(&format!("log directory {b} is offline")),
        "{status:?}"
    );
    assert_eq!(column(&cli.json("cluster log-dirs"), "offline"), json!([false, true]));
    cli.fails(&format!("reassign move --broker 1 --topic tide --to {b}"), "is offline");

    broker.stop();
    let (_, text) = offline(&broker, "format --ignore-formatted SETTINGS");
    let mut lines = Vec::from_iter(text.lines().filter_map(|line| Some(line.split_once(" for node")?.0)));
    lines.sort_unstable();
    assert_eq!(lines, ["a is already formatted", "formatted b", "meta is already formatted"], "{text}");
    broker.restart();
    wait_until("a healthy cluster", || cli.with_input("status", "").success);
}

#[test]
fn log_commands_see_all_directories_of_a_node() {
    let Some((mut broker, ..)) = node_with_records() else { return };
    broker.stop();
    let expect = |line: &str, code: i32, part: &str| {
        let (actual, text) = offline(&broker, line);
        assert!(actual == Some(code) && text.contains(part), "{line}: {actual:?}: {text}");
        text
    };
    for paths in ["SETTINGS", "a b meta", "a", "b"] {
        assert!(expect(&format!("log verify {paths}"), 0, "").starts_with("intact"), "{paths}");
    }
    expect("log verify meta", 0, "further log directories, which may hold its other 2 replicas");
    expect("log verify", 2, "name a PATH");
    expect("log dump SETTINGS", 0, "");

    let at = |name: &str| broker.scratch().join(name);
    let future = format!("b/tide-0.{}-future", "0".repeat(32));
    std::fs::create_dir(at(&future)).unwrap();
    std::fs::write(at(&future).join("00000000000000000000.log"), [1; 99]).unwrap();
    expect("log verify SETTINGS", 0, "unfinished copy");
    expect(&format!("log verify {future}"), 0, "unfinished copy");
    expect(&format!("log salvage {future}"), 2, "unfinished copy");

    std::fs::rename(at("a/tide-1"), at("b/tide-1")).unwrap();
    expect("log verify SETTINGS", 0, "which has moved to b");
    expect("log salvage a --last-copy --execute", 8, "it may have moved");
    expect("log salvage SETTINGS --execute", 0, "nothing is corrupt");
    std::fs::rename(at("b/tide-1"), at("a/tide-1")).unwrap();
    std::fs::create_dir(at("b/tide-1")).unwrap();
    expect("log verify a b meta", 0, "the partition is also in b");
    std::fs::remove_dir(at("b/tide-1")).unwrap();

    let segment = files(&at("a/tide-0"), ".log").remove(0);
    let mut content = std::fs::read(&segment).unwrap();
    content[100] ^= 1;
    std::fs::write(&segment, content).unwrap();
    expect("log salvage a/tide-0", 8, "does not show whether other nodes have replicas");
    expect("log salvage a/tide-0 SETTINGS --execute", 0, "done");
    expect("log verify SETTINGS", 0, "verified");
}
