//! Tests what the commands and the metrics show of a tiered topic, also while its store fails.

use crate::share_backlog::{client, http_get};
use serde_json::Value;
use std::process::Command;
use tidemark_tests::{Broker, binary, directory, wait_until};

/// The exit code and both outputs of a command.
fn attempt(broker: &Broker, command: &str) -> (Option<i32>, String) {
    let mut process = Command::new(binary());
    let output = process.args(command.split(' ')).args(["-b", &broker.address()]).output().unwrap();
    (output.status.code(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

fn described(broker: &Broker, topic: &str) -> Value {
    let mut process = Command::new(binary());
    process.args(["topics", "describe", topic, "--output", "json", "-b", &broker.address()]);
    serde_json::from_slice::<Value>(&process.output().unwrap().stdout).unwrap()[0].take()
}

#[test]
fn commands_and_metrics_show_both_tiers_and_a_failing_store() {
    let home = directory();
    let store = home.path().join("store");
    let url = format!("tidemark.remote.storage.url=file://{}", store.display());
    let Some(broker) = Broker::start_own(&[&url, "remote.log.manager.task.interval.ms=300"]) else { return };
    let tiers = || described(&broker, "t")["partitions"][0]["tiers"].take();
    let has_metric =
        |line: String| http_get(&broker, "/metrics").contains(&format!("\ntidemark_remote_{line}\n"));

    let create = "topics create t -p 1 --tiered --local-retention 1h --local-retention-bytes 1KB";
    client(&broker, &format!("{create} -c segment.bytes=1MiB"), b"");
    let configs = described(&broker, "t")["configs"].take();
    assert_eq!([&configs["local.retention.ms"], &configs["local.retention.bytes"]], ["3600000", "1000"]);
    for wrong in
        ["--local-retention 1h", "--tiered --local-retention 5", "--tiered -c remote.storage.enable=false"]
    {
        assert_eq!(attempt(&broker, &format!("topics create wrong {wrong}")).0, Some(2), "{wrong}");
    }

    client(&broker, "produce t", format!("{}\n", "x".repeat(1000)).repeat(4000).as_bytes());
    wait_until("segments wait for their copy", || tiers()["copy_lag_segments"].as_u64() >= Some(3));
    let waiting = tiers();
    assert!(waiting["last_tiered_offset"].is_null() && waiting["remote_bytes"] == 0, "{waiting}");
    assert!(has_metric(format!("copy_lag_bytes{{topic=\"t\"}} {}", waiting["copy_lag_bytes"])));
    assert!(has_metric("store_failing 1".to_owned()));
    for (command, code) in [("status", 1), ("topics describe t", 0)] {
        let (exit, text) = attempt(&broker, command);
        assert!(exit == Some(code) && text.contains("fails: cannot open the object store"), "{text}");
    }

    std::fs::create_dir(&store).unwrap();
    wait_until("the segments are copied", || {
        let now = tiers();
        now["copy_lag_segments"] == 0 && now["local_start_offset"].as_i64() > Some(0)
    });
    wait_until("the cluster is healthy", || attempt(&broker, "status").0 == Some(0));
    let copied = tiers();
    assert!(
        copied["log_start_offset"] == 0 && copied["remote_bytes"] == waiting["copy_lag_bytes"],
        "{copied}"
    );
    assert!(has_metric(format!("log_size_bytes{{topic=\"t\"}} {}", copied["remote_bytes"])));
    assert!(has_metric(format!("log_segments{{topic=\"t\"}} {}", waiting["copy_lag_segments"])));
    let line = attempt(&broker, "topics describe t").1;
    assert!(line.contains(&format!("\tLastTieredOffset: {}\t", copied["last_tiered_offset"])), "{line}");
    assert!(attempt(&broker, "topics describe t --output table").1.contains("LOCAL-START"));

    let preview = client(&broker, "topics delete --regex .*", b"");
    assert!(preview.starts_with("t\n") && !preview.contains("__remote_log_metadata"), "{preview}");

    client(&broker, "topics create plain -p 1", b"");
    assert!(described(&broker, "plain")["partitions"][0].get("tiers").is_none());
    assert!(attempt(&broker, "topics describe plain").1.ends_with("\tIsr: 1\n"));
}
