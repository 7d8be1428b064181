//! Tests `tidemark groups`.

use super::{Cli, column};
use serde_json::json;
use std::process::{Child, Command, Stdio};
use std::time::Instant;
use tidemark_tests::{Broker, python, run, wait_until};

const SETTINGS: [&str; 2] = ["offsets.topic.num.partitions=3", "group.initial.rebalance.delay.ms=0"];

/// A consumer process. Dropping it kills the process.
struct Consumer(Child);

impl Drop for Consumer {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

#[test]
fn dead_letter_topic_is_set_with_a_warning_for_each_missing_step() {
    let broker = Broker::start(&SETTINGS);
    let cli = Cli(broker.address());
    let warnings = |topic: &str| {
        let line = format!("configs set --group workers errors.deadletterqueue.topic.name={topic}");
        cli.with_input(&line, "").expect(&line).stderr
    };
    let report = warnings("jobs");
    for part in ["set-feature share.version 2", "does not start with \"dlq.\"", "topics create jobs --config"]
    {
        assert!(report.contains(part), "{report}");
    }
    cli.text("cluster set-feature share.version 2");
    cli.text("topics create dlq.jobs");
    wait_until("one warning", || {
        let report = warnings("dlq.jobs");
        report.contains("is not enabled") && report.matches("warning:").count() == 1
    });
    cli.text("configs set --topic dlq.jobs errors.deadletterqueue.group.enable=true");
    wait_until("no warning", || !warnings("dlq.jobs").contains("warning:"));
    assert!(!warnings("").contains("warning:"));
}

#[test]
fn offsets_are_previewed_reset_and_deleted() {
    let broker = Broker::start(&SETTINGS);
    let cli = Cli(broker.address());
    cli.text("topics create tide -p 2");
    cli.produce("tide", 0, 10);
    cli.produce("tide", 1, 3);
    let committed = || column(&cli.json("groups describe billing")["partitions"], "committed_offset");

    cli.fails("groups reset billing --to-earliest", "does not exist");
    cli.fails("groups reset billing --topic tide --shift-by 1", "tide-0 has no committed offset");
    assert!(cli.text("groups reset billing --topic tide --to-offset 5").contains("add --execute"));
    assert_eq!(cli.json("groups"), json!([]));
    cli.text("groups reset billing --topic tide --to-offset 5 --execute");
    assert_eq!(committed(), json!([5, 3]));
    assert_eq!(
        cli.text("groups"),
        "GROUP    TYPE     STATE  MEMBERS  LAG  COORDINATOR\nbilling  classic  Empty  0        5    1\n"
    );
    assert_eq!(cli.json("groups list --state stable"), json!([]));
    for (position, expected) in [
        ("--shift-by -4", [1, 0]),
        ("--topic tide:0 --to-latest", [10, 0]),
        ("--to-datetime 2999-01-01", [10, 3]),
        ("--to-datetime -1h", [0, 0]),
    ] {
        cli.text(&format!("groups reset billing {position} --execute"));
        assert_eq!(committed(), json!(expected), "{position}");
    }

    cli.text("groups delete-offsets billing --topic tide:0");
    assert_eq!(column(&cli.json("groups describe billing")["partitions"], "partition"), json!([1]));
    cli.fails("groups delete billing other", "group \"other\" does not exist");
    assert_eq!(cli.json("groups"), json!([]));
    cli.text("groups delete billing --if-exists");
}

#[test]
fn lag_in_time_is_the_age_of_the_first_unread_record() {
    let broker = Broker::start(&SETTINGS);
    let cli = Cli(broker.address());
    cli.text("topics create tide");
    // Returns the age of a new record's timestamp so far, as bounds in milliseconds.
    let produce = |options: &str| {
        let before = Instant::now();
        cli.with_input(&format!("produce tide{options}"), "record\n").expect("produce");
        (Instant::now(), before)
    };
    let assert_lag_at = |offset: i64, (after, before): (Instant, Instant)| {
        if offset >= 0 {
            cli.text(&format!("groups reset billing --topic tide --to-offset {offset} --execute"));
        }
        let least = after.elapsed().as_millis() as u64;
        let lag_ms = cli.json("groups describe billing")["lag_ms"].as_u64().expect("the lag is known");
        let most = before.elapsed().as_millis() as u64;
        assert!(
            (least.saturating_sub(2)..=most + 2).contains(&lag_ms),
            "{offset}: {lag_ms} in {least}..{most}"
        );
    };
    let first = produce(" --transactional-id import");
    cli.text("groups reset billing --topic tide --to-offset 1 --execute");
    // Only the commit marker follows offset 1.
    wait_until("the marker", || cli.json("topics offsets tide")[0]["end_offset"] == 2);
    let described = cli.json("groups describe billing");
    assert_eq!((&described["lag"], &described["lag_ms"]), (&json!(1), &json!(0)));

    let second = produce("");
    assert_lag_at(1, second);
    assert_lag_at(0, first);
    // The record at the committed offset is deleted.
    cli.text("topics delete-records tide --before-offset 2 --execute");
    assert_lag_at(-1, second);
}

#[test]
fn group_with_members_is_described_and_cannot_be_changed() {
    let broker = Broker::start(&SETTINGS);
    let cli = Cli(broker.address());
    let group = "live\u{1b}[2J";
    cli.text("topics create tide -p 2");
    let consumer =
        cli.command(&format!("consume tide -g {group}")).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
    let _consumer = Consumer(consumer.expect("the binary"));
    wait_until("a stable group", || column(&cli.json("groups list --state stable"), "members") == json!([1]));

    let described = cli.json(&format!("groups describe {group}"));
    assert_eq!(described["group"], group);
    let member = &described["members"][0];
    assert_eq!(column(&member["assignment"], "partition"), json!([0, 1]));
    assert_eq!(described["partitions"][1]["member_id"], member["member_id"]);
    for line in ["groups".to_owned(), format!("groups describe {group}")] {
        assert!(cli.text(&line).contains("live\\u{1b}[2J"), "{line}");
    }
    cli.fails(&format!("groups reset {group} --topic tide --to-earliest --execute"), "stop its consumers");
    cli.fails(&format!("groups delete {group}"), "NonEmptyGroup");
    cli.fails(&format!("groups delete-offsets {group} --topic tide"), "GroupSubscribedToTopic");
}

/// A member of the consumer protocol that subscribes to a regular expression, until it is killed.
const CONSUMER_MEMBER: &str = "
import sys, confluent_kafka
config = {'bootstrap.servers': sys.argv[1], 'group.id': 'billing', 'group.protocol': 'consumer'}
consumer = confluent_kafka.Consumer(config)
consumer.subscribe(['^ti.*'])
while True:
    consumer.poll(0.1)
";

#[test]
fn consumer_group_is_described_with_epochs_and_target_assignment() {
    let Some(python) = python() else { return };
    let broker = Broker::start(&SETTINGS);
    let cli = Cli(broker.address());
    cli.text("topics create tide -p 2");
    let consumer = Command::new(python).args(["-c", CONSUMER_MEMBER, &broker.address()]).spawn();
    let _consumer = Consumer(consumer.expect("Python"));
    let stable = "groups list --state stable --type consumer";
    wait_until("a stable group", || column(&cli.json(stable), "members") == json!([1]));

    let described = cli.json("groups describe billing");
    let (epoch, member) = (&described["group_epoch"], &described["members"][0]);
    assert!(epoch.as_i64() > Some(0), "{described}");
    assert_eq!((&described["assignment_epoch"], &member["member_epoch"]), (epoch, epoch));
    assert_eq!(column(&member["target_assignment"], "partition"), json!([0, 1]));
    assert_eq!(member["assignment"], member["target_assignment"]);
    assert!(member["subscribed_regex"].as_str().is_some_and(|regex| regex.contains("ti.*")), "{member}");
    let text = cli.text("groups describe billing");
    assert!(text.contains(&format!("group epoch {epoch}")) && text.contains("TARGET"), "{text}");
    cli.fails("groups reset billing --topic tide --to-earliest --execute", "stop its consumers");
    cli.fails("groups delete billing", "NonEmptyGroup");
}

/// Rejects every record of `jobs`.
const REJECTING_MEMBER: &str = "
import sys
from confluent_kafka import AcknowledgeType, ShareConsumer
consumer = ShareConsumer({'bootstrap.servers': sys.argv[1], 'group.id': 'workers', 'share.acknowledgement.mode': 'explicit'})
consumer.subscribe(['jobs'])
while True:
    for record in consumer.poll(0.1):
        consumer.acknowledge(record, AcknowledgeType.REJECT)
";

#[test]
fn share_group_is_shown_with_its_dead_letter_topic_and_the_dropped_count() {
    let Some(python) = python() else { return };
    let settings = [SETTINGS[0], "share.coordinator.state.topic.num.partitions=1"];
    let Some(broker) = Broker::start_own(&settings) else { return };
    let cli = Cli(broker.address());
    cli.text("topics create jobs -p 1");
    cli.produce("jobs", 0, 3);
    cli.text("cluster set-feature share.version 2");
    cli.text("configs set --group workers share.auto.offset.reset=earliest errors.deadletterqueue.topic.name=dlq.jobs");
    let member = Command::new(python).args(["-c", REJECTING_MEMBER, &broker.address()]).spawn();
    let _member = Consumer(member.expect("Python"));
    let url = format!("http://{}/console/groups/group?id=workers", broker.address());
    let page = || run(Command::new("curl").args(["--silent", "--noproxy", "*", &url]), b"").text();
    wait_until("the dropped dead letters", || page().contains("<dd>3 since the brokers started</dd>"));
    assert!(page().contains("because the topic does not exist"));
    assert_eq!(cli.json("groups describe workers")["dead_letters"]["topic"], "dlq.jobs");
    let text = cli.text("groups describe workers");
    assert!(
        text.contains("dead-letter topic: dlq.jobs\n") && text.contains("topics create dlq.jobs"),
        "{text}"
    );
}
