//! Tests of `topics copy`, of saved offsets, and of the changes that say what they delete.

use super::{Cli, column};
use serde_json::json;
use std::process::Stdio;
use tidemark_tests::{Broker, directory, run, wait_until};

const WHOLE: &str = "--from-beginning -e --no-schema --isolation-level read_uncommitted -f %p,%T,%k,%h,%s\\n";

impl Cli {
    /// The records of each partition, in order.
    fn records(&self, topic: &str, partitions: i32) -> Vec<Vec<u8>> {
        let read =
            |index| self.with_input(&format!("consume {topic} -p {index} {WHOLE}"), "").expect(topic).stdout;
        (0..partitions).map(read).collect()
    }
}

#[test]
fn copy_that_is_killed_continues_without_duplicates() {
    let broker = Broker::start(&[]);
    let cli = Cli(broker.address());
    cli.text("topics create from --partitions 2 --config retention.ms=-1");
    let lines: String = (0..150_000).map(|number| format!("k{}:{number:0300}\n", number % 97)).collect();
    cli.with_input("produce from -K : -H a,b=c", &lines).expect("produce");
    let mut first = cli.command("topics copy from to").stdout(Stdio::null()).spawn().unwrap();
    wait_until("the first records", || {
        let listed = cli.with_input("topics offsets to --output json", "");
        listed.success && column(&super::parse(&listed.text()), "end_offset") != json!([0, 0])
    });
    first.kill().unwrap();
    first.wait().unwrap();
    assert_eq!(cli.json("topics copy from to")["continued"], true);
    assert!(cli.records("from", 2) == cli.records("to", 2));
    assert_eq!(cli.json("configs describe --topic to retention.ms")[0]["value"], "-1");
    cli.produce("from", 1, 3);
    assert_eq!(cli.json("topics copy from to")["records"], 3);
    cli.produce("from", 1, 4);
    cli.text("topics delete-records from:1 --all --execute");
    let notice = cli.with_input("topics copy from to", "").expect("a copy").stderr;
    assert!(notice.contains("the records at 4 offsets were deleted from the source"), "{notice}");
}

#[test]
fn copy_keeps_the_order_after_a_rejected_record() {
    let broker = Broker::start(&[]);
    let cli = Cli(broker.address());
    cli.text("topics create from --partitions 1");
    cli.text("topics create to --partitions 1 --config max.message.bytes=2000");
    cli.with_input("produce from", &format!("a\nb\n{}\nc\nd\n", "x".repeat(5_000))).expect("produce");
    cli.fails("topics copy from to", "has not stored the record at offset 2");
    assert_eq!(cli.text("consume to --from-beginning -e"), "a\nb\n");
    cli.text("configs set --topic to max.message.bytes=100000");
    cli.text("topics copy from to");
    assert!(cli.records("from", 1) == cli.records("to", 1));
}

#[test]
fn copy_takes_a_range_and_refuses_a_target_that_would_change_it() {
    let broker = Broker::start(&[]);
    let cli = Cli(broker.address());
    cli.text("topics create from --partitions 2 --config retention.ms=-1");
    let lines: String =
        (1..=9).map(|n| format!("{{\"partition\":1,\"timestamp\":{n}000,\"value\":{n}}}\n")).collect();
    cli.with_input("produce from --format jsonl --envelope", &lines).expect("produce");
    assert_eq!(cli.json("topics copy from to --from-time 3000 --before-offset 5")["records"], 3);
    assert_eq!(cli.text("consume to -p 1 --from-beginning -e -f %T=%s;"), "3000=3;4000=4;5000=5;");
    cli.fails("topics copy from to", "add --append");
    cli.fails("topics copy from from --append", "needs an end");
    cli.fails("topics copy from to --from-offset 5 --before-offset 2", "ends before it starts");
    cli.text("topics create narrow --partitions 1");
    cli.fails("topics copy from narrow", "add-partitions narrow --total 2");
    cli.text("topics create short --partitions 2");
    cli.fails("topics copy from short", "raise its retention.ms");
    cli.text("topics create stamping --partitions 2 --config message.timestamp.type=LogAppendTime");
    cli.fails("topics copy from stamping", "would replace the timestamps");
}

#[test]
fn copy_to_another_profile_needs_the_same_schema_under_the_same_id() {
    let (brokers, home) = ([Broker::start(&[]), Broker::start(&[])], directory());
    let [source, target] = brokers.each_ref().map(|broker| Cli(broker.address()));
    let with_profiles = |cli: &Cli, line: &str| {
        let mut command = cli.command(line);
        command.env("XDG_CONFIG_HOME", home.path()).env("TIDEMARK_BOOTSTRAP_SERVER", &source.0);
        run(&mut command, b"")
    };
    with_profiles(&target, "profiles create other").expect("profiles create");
    let register = |cli: &Cli, subject: &str, field: &str| {
        let schema = json!({"type": "record", "name": "R", "fields": [{"name": field, "type": "int"}]});
        let path = home.path().join("schema.avsc");
        std::fs::write(&path, schema.to_string()).unwrap();
        cli.text(&format!("schemas register {subject} {}", path.display()));
    };
    register(&source, "pay-value", "cents");
    source.with_input("produce pay --format jsonl", "{\"cents\":5}\n").expect("produce");
    let copy = |rest: &str| with_profiles(&source, &format!("topics copy pay {rest} --to-profile other"));
    assert!(copy("pay").stderr.contains("has schema ID 1, which is not registered"));
    register(&target, "people-value", "age");
    assert!(copy("pay").stderr.contains("has schema ID 1, which means another schema"));
    target.fails("topics describe pay", "does not exist");
    copy("raw --ignore-schemas").expect("a copy without the check");
    assert_eq!(source.records("pay", 1), target.records("raw", 1));
    source.text("topics copy pay again");
    assert_eq!(source.records("pay", 1), source.records("again", 1));
}

#[test]
fn offsets_are_saved_loaded_and_copied() {
    let (broker, home) = (Broker::start(&[]), directory());
    let cli = Cli(broker.address());
    cli.text("topics create t --partitions 2");
    (0..2).for_each(|partition| cli.produce("t", partition, 100));
    cli.text("groups reset g --topic t --to-offset 7 --execute");
    let saved = cli.text("groups reset g --to-current --export");
    assert_eq!(saved, "t,0,7\nt,1,7\n");
    cli.text("groups reset g --to-latest --execute");
    let path = home.path().join("offsets.csv");
    std::fs::write(&path, format!("\u{feff}{}", saved.replace('\n', "\r\n"))).unwrap();
    cli.text(&format!("groups reset g --topic t:1 --from-file {} --execute", path.display()));
    cli.text("groups reset h --from-group g --execute");
    assert_eq!(cli.text("groups reset h --to-current --export"), "t,0,100\nt,1,7\n");
    cli.fails("groups reset h --from-group typo", "typo has no offsets");
    cli.fails("groups reset new --topic t --to-current", "no offsets for these partitions");

    cli.text("topics delete-records t --before-offset 90 --execute");
    let described = cli.text("groups describe h --output json");
    assert!(described.contains("\"lag\": 10") && described.contains("\"deleted_unread\": 83"), "{described}");
}

#[test]
fn config_change_says_what_it_deletes() {
    let broker = Broker::start(&[]);
    let cli = Cli(broker.address());
    cli.text("topics create t --config retention.ms=-1");
    cli.with_input("produce t --format jsonl --envelope", "{\"timestamp\":1000,\"value\":1}\n")
        .expect("produce");
    cli.produce("t", 0, 9);
    let deletes =
        |change: &str| cli.json(&format!("configs {change} --topic t --dry-run"))["deletes"].to_string();
    assert!(deletes("set retention.ms=1h").contains("up to 1 of the topic's 10 records"));
    assert!(deletes("delete retention.ms").contains("up to 1 of"), "the default of seven days applies then");
    assert!(deletes("set retention.bytes=10").contains("the oldest records"));
    assert!(deletes("append cleanup.policy=compact").contains("the same key"));
    assert_eq!([deletes("set retention.bytes=1GB"), deletes("set segment.ms=1h")], ["[]", "[]"]);

    let defaults = "configs set --broker-defaults log.retention.bytes=10 --dry-run";
    assert!(cli.json(defaults)["deletes"].to_string().contains("from t the oldest records"));
    cli.text("configs set --topic t retention.bytes=1GB");
    assert!(!cli.json(defaults)["deletes"].to_string().contains("from t "), "the topic's own limit applies");
}
