//! Runs `tidemark log` on the files of a real broker, and starts the broker from the result.

use serde_json::Value;
use std::process::Command;
use tidemark_tests::{Broker, Output, binary, files, run, wait_until};

fn client(broker: &Broker, arguments: &str, input: &str) -> Output {
    run(Command::new(binary()).args(arguments.split(' ')).args(["-b", &broker.address()]), input.as_bytes())
}

/// The exit code and the JSON output of a `tidemark log` command on a path in the data directory.
fn log(broker: &Broker, arguments: &str, path: &str) -> (Option<i32>, Value) {
    let mut command = Command::new(binary());
    command.args(["log", "--output", "json"]).args(arguments.split(' ')).arg(broker.data().join(path));
    let output = command.output().expect("running tidemark");
    (output.status.code(), serde_json::from_slice(&output.stdout).unwrap_or_default())
}

#[test]
fn a_broker_starts_from_a_salvaged_log_and_serves_its_intact_records() {
    let Some(mut broker) = Broker::start_own(&[]) else { return };
    client(&broker, "topics create t --partitions 1", "").expect("creating");
    // Offsets 0, 2 and 4 have the records, and 1, 3 and 5 their commit markers.
    client(&broker, "produce t --transactional-id x --transaction-records 1", "a\nb\nc\n")
        .expect("producing");
    assert_eq!(log(&broker, "salvage --execute", "t-0").0, Some(4), "the broker is running");
    let committed = |broker: &Broker| {
        client(broker, "consume t --from-beginning -e --isolation-level read_committed", "")
    };
    wait_until("the last marker", || committed(&broker).text() == "a\nb\nc\n");
    broker.stop();
    assert_eq!(log(&broker, "verify", "").1["status"], "intact");
    let (_, metadata) = log(&broker, "dump", "__cluster_metadata-0");
    assert!(metadata.as_array().unwrap().iter().any(|item| item["value"]["name"] == "t"), "{metadata}");

    let (_, items) = log(&broker, "dump", "t-0");
    let position = |offset: i64| {
        let batch = items.as_array().unwrap().iter().find(|item| item["base_offset"] == offset);
        batch.unwrap()["position"].as_u64().unwrap() as usize
    };
    let segment = files(&broker.data().join("t-0"), ".log").remove(0);
    let mut content = std::fs::read(&segment).unwrap();
    content[position(1)..position(3)].fill(0);
    std::fs::write(&segment, &content).unwrap();

    let (code, report) = log(&broker, "verify", "");
    let finding = &report["findings"][0];
    assert_eq!((code, finding["position"].as_u64()), (Some(1), Some(position(1) as u64)));
    assert!(finding["first_lost_offset"] == 1 && finding["last_lost_offset"] == 2, "{finding}");
    assert_eq!(log(&broker, "salvage", "t-0").1["partitions"][0]["transactions"][0]["outcome"], "committed");
    assert_eq!(std::fs::read(&segment).unwrap(), content, "a preview changes nothing");
    assert_eq!(log(&broker, "salvage --execute", "t-0").0, Some(0));
    assert_eq!(std::fs::read(segment.with_extension("log.corrupt")).unwrap(), content);
    assert_eq!(log(&broker, "verify", "").0, Some(0));

    broker.restart();
    client(&broker, "produce t", "d\n").expect("producing");
    assert_eq!(committed(&broker).text(), "a\nc\nd\n");
}
