//! Tests the `topics` commands on several topics, their tables, units in configs, and compacted topics.

use super::{Cli, column};
use serde_json::json;
use tidemark_tests::{Broker, wait_until};

#[test]
fn several_topics_are_created_and_deleted_by_name_or_pattern() {
    let broker = Broker::start(&[]);
    let cli = Cli(broker.address());
    cli.text("topic create tide-1");
    let created = cli.with_input("topic create tide-1 tide-2 high-tide-3 _schemas", "");
    assert!(!created.success && created.stderr.contains("\"tide-1\""), "{created:?}");
    assert_eq!(created.text().lines().count(), 3, "a failure does not stop the others");
    assert_eq!(
        column(&cli.json("topics create tide-2 ebb --if-not-exists"), "created"),
        json!([false, true])
    );

    let preview = "tide-1\ntide-2\npreview: add --execute to delete 2 topics\n";
    assert_eq!(cli.text("topics delete -r tide-."), preview);
    assert_eq!(cli.text("topics delete -r tide-. --execute"), "deleted topic tide-1\ndeleted topic tide-2\n");
    cli.fails("topics delete -r _.* --execute", "no topic matches _.*");
    cli.fails("topics delete -r (", "not a regular expression");
    assert_eq!(column(&cli.json("topics delete ebb _schemas"), "deleted"), json!([true, true]));
    assert_eq!(cli.text("topics"), "high-tide-3\n");
}

#[test]
fn configs_take_units_and_topics_are_shown_as_tables() {
    let broker = Broker::start(&[]);
    let cli = Cli(broker.address());
    cli.text("topics create tide -p 2 -c retention.ms=7d");
    cli.text("configs set --topic tide retention.bytes=1GiB");
    let end = "  retention.bytes=1073741824\n  retention.ms=604800000\n\n\
               PARTITION  LEADER  REPLICAS  ISR\n0          1       1         1\n1          1       1         1\n";
    wait_until("the configs", || cli.text("topics describe tide --output table").ends_with(end));
    assert_eq!(cli.text("topics list --output table"), "TOPIC  PARTITIONS  REPLICAS\ntide   2           1\n");
    assert!(cli.text("cluster health").contains("\nBROKER  ADDRESS  "));
    assert_eq!(cli.json("quotas set --user a consumer_byte_rate=2MB")["values"]["consumer_byte_rate"], 2e6);
}

#[test]
fn deleting_records_of_a_compacted_topic_names_the_policy() {
    let broker = Broker::start(&[]);
    let cli = Cli(broker.address());
    cli.text("topics create tide -c cleanup.policy=compact");
    cli.with_input("produce tide -k key", "value\n").expect("produce");
    cli.fails("topics delete-records tide --all", "cleanup.policy=compact");
    cli.fails(
        "topics delete-records tide --all --execute",
        "configs append --topic tide cleanup.policy=delete",
    );
    cli.text("configs append --topic tide cleanup.policy=delete");
    wait_until("the deletion", || cli.with_input("topics delete-records tide --all --execute", "").success);
    assert_eq!(column(&cli.json("topics offsets tide"), "start_offset"), json!([1]));
    cli.text("topics create _schemas -c cleanup.policy=compact");
    cli.fails("topics delete-records _schemas --all", "holds the cluster's own state");
}
