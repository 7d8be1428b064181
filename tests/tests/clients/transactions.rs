//! Tests transactions with Apache Kafka's Java client, librdkafka and `kafka-transactions`, and across a
//! change from Apache Kafka to Tidemark and back.

use std::process::Command;
use tidemark_tests::{
    Broker, Peer, java_transactions, kafka_tools, kcat, python, run, run_interactive, script, wait_until,
};

const TRANSACTIONS: &str = "org.apache.kafka.tools.TransactionsCommand";

/// Few partitions, so that the internal topics are created quickly.
const SMALL_TOPICS: [&str; 2] = ["offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3"];

/// Three nodes, so that verification and markers cross the network.
fn start_cluster() -> Option<Vec<Broker>> {
    Broker::start_cluster(3, &[&SMALL_TOPICS[..], &["default.replication.factor=3"]].concat())
}

#[test]
fn serial_java_client_commits_aborts_and_is_fenced() {
    let _lock = crate::serial::lock();
    let Some(nodes) = start_cluster() else { return };
    let Some(mut java) = java_transactions(&nodes[0].address(), &["checks", "2"]) else { return };
    run(&mut java, b"").expect("Transactions.java");
}

#[test]
fn librdkafka_commits_aborts_and_is_fenced() {
    let (Some(python), Some(nodes)) = (python(), start_cluster()) else { return };
    script(&python, "transaction_checks.py", &[&nodes[0].address()]).expect("transaction_checks.py");
}

/// Leaves the transaction of the id `open` open, with one record in the topic `open`.
const OPEN_TRANSACTION: &str = "
import sys
from confluent_kafka import Producer
producer = Producer({'bootstrap.servers': sys.argv[1], 'transactional.id': 'open', 'transaction.timeout.ms': 600000})
producer.init_transactions(60)
producer.begin_transaction()
producer.produce('open', 'open')
assert producer.flush(60) == 0
";

fn find_and_abort_hanging_transaction() -> Option<()> {
    let python = python()?;
    let settings = [&SMALL_TOPICS[..], &["transaction.partition.verification.enable=false"]].concat();
    let broker = Broker::start_own(&settings)?;
    let address = broker.address();
    // The rows of the table that the tool prints, without its heading.
    let tool = |arguments: &[&str]| -> Option<Vec<Vec<String>>> {
        let mut java = kafka_tools()?;
        java.args([TRANSACTIONS, "--bootstrap-server", &address]).args(arguments);
        let text = run(&mut java, b"").expect("kafka-transactions").text();
        Some(text.lines().skip(1).map(|line| line.split_whitespace().map(str::to_owned).collect()).collect())
    };
    let read_committed = |topic: &str| {
        let mut consumer = kcat(&address, &["-C", "-t", topic, "-e", "-q"])?;
        Some(run(consumer.args(["-X", "isolation.level=read_committed"]), b"").expect("kcat").text())
    };
    run(Command::new(&python).args(["-c", OPEN_TRANSACTION, &address]), b"").expect("the producer");
    script(&python, "hanging_transaction.py", &[&address, "hanging"]).expect("hanging_transaction.py");
    for topic in ["open", "hanging"] {
        run(&mut kcat(&address, &["-P", "-t", topic])?, b"later\n").expect("kcat");
        assert_eq!(read_committed(topic)?, "", "{topic}");
    }

    let listed = tool(&["list"])?;
    assert!(matches!(&listed[..], [row] if row[0] == "open" && row[3] == "Ongoing"), "{listed:?}");
    let described = tool(&["describe", "--transactional-id", "open"])?;
    // Transactional id, producer id, epoch, state, timeout and partitions.
    let fields = [1, 2, 3, 4, 5, 8].map(|column| described[0][column].as_str());
    assert_eq!(fields, ["open", &listed[0][2], "0", "Ongoing", "600000", "open-0"], "{described:?}");

    let hanging = tool(&["find-hanging", "--broker-id", "1", "--max-transaction-timeout", "0"])?;
    // Topic and start offset. The coordinator knows the other transaction, so that one does not hang.
    assert!(matches!(&hanging[..], [row] if row[0] == "hanging" && row[5] == "0"), "{hanging:?}");
    tool(&["abort", "--topic", "hanging", "--partition", "0", "--start-offset", "0"])?;
    assert_eq!(read_committed("hanging")?, "later\n");

    tool(&["forceTerminateTransaction", "--transactionalId", "open"])?;
    wait_until("the abort marker", || read_committed("open").as_deref() == Some("later\n"));
    Some(())
}

#[test]
fn serial_kafka_transactions_lists_describes_and_aborts() {
    let _lock = crate::serial::lock();
    let _ = find_and_abort_hanging_transaction();
}

fn take_over_in_both_directions() -> Option<()> {
    let one_replica = ["transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1"];
    let mut kafka = Some(Peer::start_configured(&[], &[&SMALL_TOPICS[..], &one_replica].concat())?);
    let mut tidemark = None;
    let mut java = java_transactions(&kafka.as_ref()?.address(), &["take-over"])?;
    let mut replacements = 0;
    let passed = run_interactive(&mut java, "replace", || {
        replacements += 1;
        match (kafka.take(), tidemark.take()) {
            (Some(peer), _) => tidemark = Some(peer.replace_with_tidemark(true)),
            (None, broker) => kafka = broker.and_then(Peer::replace_tidemark),
        }
    });
    assert!(passed && replacements == 2, "Transactions.java failed after {replacements} replacements");
    Some(())
}

#[test]
fn serial_open_and_aborted_transactions_pass_from_kafka_to_tidemark_and_back() {
    let _lock = crate::serial::lock();
    let _ = take_over_in_both_directions();
}
