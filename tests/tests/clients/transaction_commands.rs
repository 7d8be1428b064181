//! Tests `produce --transactional-id` and `consume --isolation-level` against a broker.

use std::io::Write;
use std::process::{Child, Command, Stdio};
use tidemark_tests::{Broker, binary, kcat, run, wait_until};

const USAGE: i32 = 2;
const CLIENT_FAILED: i32 = 8;

/// A topic on its own broker. Its name is also the transactional id.
struct Topic {
    broker: Broker,
    name: &'static str,
}

impl Topic {
    fn create(name: &'static str, options: &[&str]) -> Topic {
        let topic = Topic { broker: Broker::start(&[]), name };
        run(topic.command(&["topics", "create"]).args(options), b"").expect("topics create");
        topic
    }

    fn command(&self, words: &[&str]) -> Command {
        let mut command = Command::new(binary());
        command.args(words).args([self.name, "--bootstrap-server", &self.broker.address()]);
        command
    }

    /// Starts a transactional producer and gives it the first input.
    fn producer(&self, options: &[&str], input: &str) -> Child {
        let mut command = self.command(&["produce", "--transactional-id", self.name]);
        let mut child =
            command.args(options).stdin(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the binary");
        // The producer may exit before it has read all input.
        let _ = child.stdin.as_mut().expect("piped above").write_all(input.as_bytes());
        child
    }

    /// Like [`Topic::producer`], and waits until the broker has the last line.
    fn open_transaction(&self, options: &[&str], input: &str) -> Child {
        let producer = self.producer(options, input);
        wait_until("the records are written", || self.consume("read_uncommitted").ends_with(input));
        producer
    }

    fn consume(&self, isolation: &str) -> String {
        let mut command =
            self.command(&["consume", "--from-beginning", "--exit-at-end", "--isolation-level", isolation]);
        run(&mut command, b"").expect("consume").text()
    }

    /// Waits for the markers, which the coordinator writes after its response.
    fn expect_committed(&self, expected: &str) {
        wait_until(&format!("{expected:?} is committed"), || self.consume("read_committed") == expected);
    }

    fn produce_plain(&self, input: &str) {
        run(&mut self.command(&["produce"]), input.as_bytes()).expect("produce");
    }
}

/// Ends a producer's input, and returns its exit code and its last message.
fn finish(producer: Child) -> (i32, String) {
    let output = producer.wait_with_output().expect("waiting for the producer");
    let stderr = String::from_utf8_lossy(&output.stderr);
    (output.status.code().expect("an exit code"), stderr.lines().last().unwrap_or_default().to_string())
}

fn expect_failure(producer: Child, parts: &[&str]) {
    let (code, message) = finish(producer);
    assert!(code == CLIENT_FAILED && parts.iter().all(|part| message.contains(part)), "{code}: {message}");
}

#[test]
fn all_input_is_one_transaction_that_ends_with_the_input() {
    let topic = Topic::create("one-transaction", &[]);
    topic.produce_plain("before\n");
    let producer = topic.open_transaction(&[], "a\nb\n");
    topic.produce_plain("after\n");
    assert_eq!(topic.consume("read_committed"), "before\n");
    assert_eq!(finish(producer), (0, "committed 2 records in 1 transaction (lines 1 to 2)".to_string()));
    topic.expect_committed("before\na\nb\nafter\n");
    assert_eq!(topic.consume("read_uncommitted"), "before\na\nb\nafter\n");
    assert_eq!(finish(topic.producer(&[], "")), (0, "committed no records".to_string()));
}

#[test]
fn consume_omits_open_and_aborted_transactions_by_default() {
    let topic = Topic::create("default-isolation", &[]);
    topic.produce_plain("before\n");
    let mut producer = topic.producer(&["-K", ":"], "k:open\n");
    wait_until("the record is written", || topic.consume("read_uncommitted") == "before\nopen\n");
    let read =
        |end: &[&str]| run(topic.command(&["consume", "--from-beginning"]).args(end), b"").expect("consume");
    for end in [&["--exit-at-end"][..], &["--timeout-ms", "3000"]] {
        let output = read(end);
        assert_eq!(output.text(), "before\n");
        assert_eq!(output.stderr.matches("an open transaction holds back").count(), 1, "{output:?}");
    }
    producer.stdin.as_mut().unwrap().write_all(b"no separator\n").unwrap();
    expect_failure(producer, &["was aborted"]);
    topic.produce_plain("after\n");
    wait_until("the abort is complete", || read(&["--exit-at-end"]).text() == "before\nafter\n");
}

#[test]
fn pipe_that_ends_inside_a_line_aborts() {
    let topic = Topic::create("truncated", &[]);
    let csv = ["--format", "csv", "--no-schema", "--transaction-records", "2"];
    for (options, input) in [(&csv[3..], "100\n12"), (&csv[..], "id,n\n1,100\n2,12")] {
        expect_failure(topic.producer(options, input), &["--allow-unended-line", "committed no records"]);
    }
    assert_eq!(finish(topic.producer(&["--allow-unended-line"], "a")).0, 0);
    topic.expect_committed("a\n");
}

#[test]
fn transactions_of_n_records_span_partitions() {
    let topic = Topic::create("many-transactions", &["--partitions", "3"]);
    let input: String = (0..25).map(|n| format!("{n}:{n}\n")).collect();
    let producer = topic.producer(&["--transaction-records", "10", "-K", ":", "-z", "lz4"], &input);
    assert_eq!(finish(producer), (0, "committed 25 records in 3 transactions (lines 1 to 25)".to_string()));
    wait_until("all records are committed", || {
        let mut read: Vec<u32> =
            topic.consume("read_committed").lines().map(|line| line.parse().unwrap()).collect();
        read.sort_unstable();
        read.into_iter().eq(0..25)
    });
}

#[test]
fn invalid_line_aborts_only_the_open_transaction() {
    let topic = Topic::create("invalid-line", &[]);
    let mut producer = topic.producer(&["--transaction-records", "2", "-K", ":"], "k:a\nk:b\nk:c\n");
    wait_until("the records are written", || topic.consume("read_uncommitted") == "a\nb\nc\n");
    producer.stdin.as_mut().unwrap().write_all(b"no separator\nk:d\n").unwrap();
    let message = "line 4: the key separator is missing; the transaction with line 3 was aborted; \
                   committed 2 records in 1 transaction (lines 1 to 2)";
    expect_failure(producer, &[message]);
    topic.produce_plain("e\n");
    topic.expect_committed("a\nb\ne\n");
    let group = ["consume", "-g", topic.name, "--from-beginning", "--max-messages", "3"];
    let read = run(topic.command(&group).args(["--isolation-level", "read_committed"]), b"");
    assert_eq!(read.expect("consume").text(), "a\nb\ne\n");
    let committed = ["-C", "-t", topic.name, "-e", "-q", "-X", "isolation.level=read_committed"];
    if let Some(mut kcat) = kcat(&topic.broker.address(), &committed) {
        assert_eq!(run(&mut kcat, b"").expect("kcat").text(), "a\nb\ne\n");
    }
}

#[test]
fn rejected_record_aborts_the_transaction() {
    let topic = Topic::create("rejected-record", &["--set", "max.message.bytes=1000"]);
    let producer = topic.producer(&["--batch-size", "1"], &format!("a\n{}\nc\n", "x".repeat(2000)));
    expect_failure(
        producer,
        &["line 2 was not delivered: MessageTooLarge", "was aborted; committed no records"],
    );
    topic.produce_plain("d\n");
    topic.expect_committed("d\n");
}

#[test]
fn signal_aborts_even_if_it_also_ends_the_input() {
    let topic = Topic::create("interrupted", &[]);
    let producer = topic.open_transaction(&[], "a\nb\n");
    let sent = Command::new("kill").args(["-INT", &producer.id().to_string()]).status();
    assert!(sent.is_ok_and(|sent| sent.success()));
    expect_failure(
        producer,
        &["interrupted; the transaction with lines 1 to 2 was aborted; committed no records"],
    );
    topic.produce_plain("c\n");
    topic.expect_committed("c\n");
}

#[test]
fn second_producer_fences_the_first() {
    let topic = Topic::create("fenced", &[]);
    let first = topic.open_transaction(&[], "a\n");
    assert_eq!(finish(topic.producer(&[], "b\n")).0, 0);
    expect_failure(first, &["another producer uses this transactional id", "committed no records"]);
    topic.expect_committed("b\n");
}

#[test]
fn transaction_that_times_out_is_not_committed() {
    let topic = Topic::create("timed-out", &[]);
    let producer = topic.open_transaction(&["--transaction-timeout-ms", "2000"], "a\n");
    topic.produce_plain("b\n");
    topic.expect_committed("b\n");
    expect_failure(producer, &["open for more than 2000 ms", "committed no records"]);
    let too_long = topic.producer(&["--transaction-timeout-ms", "86400000"], "c\n");
    expect_failure(too_long, &["InvalidTransactionTimeout", "committed no records"]);
    assert_eq!(topic.consume("read_uncommitted"), "a\nb\n");
}

#[test]
fn invalid_options_are_usage_errors() {
    let topic = Topic::create("usage", &[]);
    for (words, named) in [
        (&["produce", "--transaction-records", "5"][..], "--transactional-id"),
        (&["produce", "--transactional-id", ""], "transactional id"),
        (&["produce", "--transactional-id", "t", "--acks", "1"], "acks=all"),
        (&["produce", "--transactional-id", "t", "--no-idempotence"], "--no-idempotence"),
        (&["produce", "--transactional-id", "t", "--transaction-records", "0"], "--transaction-records"),
        (&["produce", "--transactional-id", "t", "--transaction-timeout-ms", "0"], "timeout"),
        (&["consume", "--isolation-level", "serializable"], "read_committed"),
    ] {
        let output = topic.command(words).stdin(Stdio::null()).output().expect("the binary");
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.code() == Some(USAGE) && stderr.contains(named), "{words:?}: {stderr}");
    }
}
