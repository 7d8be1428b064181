//! Tests the `topics`, `produce` and `consume` commands against brokers, and compares them with kcat.

mod formats;
mod perf;
mod profiles;
mod records;
mod schemas;
mod setup;

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader, Write};
use std::process::{Command, Stdio};
use std::time::Duration;
use tidemark_tests::{Broker, Output, batches, binary, kcat, run, wait_until};

/// The exit code of a client command that failed.
const CLIENT_FAILED: i32 = 8;
/// The exit code of `tidemark status` for an unhealthy cluster.
const UNHEALTHY: i32 = 1;

fn tidemark(address: &str, arguments: &[&str]) -> Command {
    let mut command = Command::new(binary());
    command.args(arguments).args(["--bootstrap-server", address]);
    command
}

fn run_ok(address: &str, arguments: &[&str], input: &str) -> Output {
    run(&mut tidemark(address, arguments), input.as_bytes()).expect(&arguments.join(" "))
}

/// Runs a command that must fail and returns its stderr.
fn run_failing(address: &str, arguments: &[&str], input: &str) -> String {
    let output = tidemark(address, arguments).stdin(Stdio::null()).output().expect("the binary");
    assert_eq!(output.status.code(), Some(CLIENT_FAILED), "{arguments:?}: {output:?}");
    if input.is_empty() {
        return String::from_utf8_lossy(&output.stderr).into_owned();
    }
    let output = run(&mut tidemark(address, arguments), input.as_bytes());
    assert!(!output.success, "{arguments:?} did not fail:\n{}", output.text());
    output.stderr
}

fn consume(address: &str, topic: &str, arguments: &[&str]) -> String {
    let all = [&["consume", topic, "--from-beginning", "--exit-at-end"], arguments].concat();
    run_ok(address, &all, "").text()
}

#[test]
fn tls_on_a_plaintext_listener_gets_one_remedy() {
    let broker = Broker::start(&[]);
    let error = run_failing(&broker.address(), &["topics", "-X", "security.protocol=SSL"], "");
    assert!(error.contains("(check security.protocol)") && !error.contains("--command-config"), "{error}");
}

#[test]
fn topics_are_created_described_listed_and_deleted() {
    let broker = Broker::start(&[]);
    let address = &broker.address();
    let create = ["topics", "create", "tide", "--partitions", "3", "--set", "retention.ms=1000"];
    assert_eq!(run_ok(address, &create, "").text(), "created topic tide\n");
    run_ok(address, &["topics", "create", "ebb"], "");
    assert!(run_failing(address, &create, "").contains("TopicAlreadyExists"));
    let misspelt = run_failing(address, &["topics", "create", "flow", "--set", "retention.m=1000"], "");
    assert!(misspelt.contains("did you mean retention.ms?"), "{misspelt}");
    run_ok(address, &[&create[..], &["--if-not-exists"]].concat(), "");
    assert_eq!(run_ok(address, &["topics"], "").text(), "ebb\ntide\n");
    let described = run_ok(address, &["topics", "describe", "tide"], "").text();
    let lines: Vec<&str> = described.lines().collect();
    assert_eq!(lines.len(), 4, "{described}");
    assert!(lines[0].contains("PartitionCount: 3\tReplicationFactor: 1\tConfigs: retention.ms=1000"));
    assert!(lines[3].contains("Partition: 2\tLeader: 1\tReplicas: 1\tIsr: 1"), "{described}");
    assert_eq!(run_ok(address, &["topics", "delete", "tide"], "").text(), "deleted topic tide\n");
    assert!(run_failing(address, &["topics", "delete", "tide"], "").contains("does not exist"));
    run_ok(address, &["topics", "delete", "tide", "--if-exists"], "");
    assert_eq!(run_ok(address, &["topics", "list"], "").text(), "ebb\n");
}

#[test]
fn status_shows_controller_partitions_and_groups() {
    let broker = Broker::start(&[]);
    let address = &broker.address();
    run_ok(address, &["topics", "create", "tide", "--partitions", "1"], "");
    run_ok(address, &["produce", "tide"], "1\n2\n3\n");
    let consume = ["consume", "tide", "--group", "readers", "--from-beginning", "--max-messages", "3"];
    assert_eq!(run_ok(address, &consume, "").text().lines().count(), 3);
    run_ok(address, &["produce", "tide"], "4\n");
    let output = run_ok(address, &["status"], "").text();
    assert!(output.contains(", active controller 1\n"), "{output}");
    assert!(output.contains("partitions: all replicas are in sync\n"), "{output}");
    let group: Vec<&str> = output.lines().last().unwrap().split_whitespace().collect();
    assert_eq!(group, ["readers", "Empty", "0", "1"], "{output}");
}

/// A broker cut off from the quorum keeps serving stale metadata, so `status` must not report it as healthy.
#[test]
fn status_reports_lost_controller_majority() {
    let Some(mut nodes) = Broker::start_cluster(3, &[]) else { return };
    let address = nodes[0].address();
    let run_status = || run(&mut tidemark(&address, &["status"]), b"");
    run_ok(&address, &["topics", "create", "tide", "--partitions", "1", "--replication-factor", "3"], "");
    wait_until("all replicas are in sync", || {
        let output = run_status();
        output.success && output.text().contains(": all replicas are in sync\n")
    });
    nodes[1].kill();
    nodes[2].kill();
    wait_until("no controller is active", || {
        run_status().text().contains("no active controller: a majority")
    });
    let output = run_status();
    assert!(!output.success && !output.text().contains("all replicas are in sync"), "{output:?}");
    let status = tidemark(&address, &["status"]).stdout(Stdio::null()).status().expect("the binary");
    assert_eq!(status.code(), Some(UNHEALTHY));
    wait_until("the broker logs the missing controller", || {
        nodes[0].output().contains("no active controller")
    });
}

#[test]
fn records_round_trip_with_every_producer_option() {
    let broker = Broker::start(&[]);
    let address = &broker.address();
    run_ok(address, &["topics", "create", "tide", "--partitions", "1"], "");
    let mut expected = String::new();
    let option_sets: [&[&str]; 8] = [
        &[],
        &["--acks", "1"],
        &["--acks", "0"],
        &["--no-idempotence", "--linger-ms", "0"],
        &["-z", "gzip"],
        &["-z", "snappy", "--batch-size", "1"],
        &["-z", "lz4"],
        &["-z", "zstd"],
    ];
    for (n, options) in option_sets.iter().enumerate() {
        let lines: String = (0..200).map(|line| format!("{n} {line}\n")).collect();
        run_ok(address, &[&["produce", "tide"], *options].concat(), &lines);
        if options.contains(&"0") && options.contains(&"--acks") {
            // With acks=0 the producer does not wait, so poll until the records arrive.
            let all_arrived = || consume(address, "tide", &[]).lines().count() == (n + 1) * 200;
            let arrived = (0..200).any(|_| {
                std::thread::sleep(Duration::from_millis(50));
                all_arrived()
            });
            assert!(arrived, "records sent with acks=0 did not arrive");
        }
        expected += &lines;
    }
    assert_eq!(consume(address, "tide", &[]), expected);
    if let Some(mut kcat) = kcat(address, &["-C", "-q", "-e", "-t", "tide", "-o", "beginning"]) {
        assert_eq!(run(&mut kcat, b"").expect("kcat").text(), expected);
    }
}

#[test]
fn topic_compression_type_overrides_producer_codec() {
    let Some(mut broker) = Broker::start_own(&[]) else { return };
    let address = &broker.address();
    // Each codec's index is its ID in Kafka's batch attributes.
    let codecs = ["uncompressed", "gzip", "snappy", "lz4", "zstd"];
    let lines: String = (0..500).map(|n| format!("{n} {}\n", "x".repeat(100))).collect();
    for codec in codecs {
        let set = format!("compression.type={codec}");
        run_ok(address, &["topics", "create", codec, "--partitions", "1", "--set", &set], "");
        for sent in ["none", "gzip", "zstd"] {
            run_ok(address, &["produce", codec, "-z", sent], &lines);
        }
        assert_eq!(consume(address, codec, &[]), lines.repeat(3), "{codec}");
    }
    broker.stop();
    for (number, codec) in codecs.iter().enumerate() {
        let stored = batches(&broker.data().join(format!("{codec}-0")));
        assert!(!stored.is_empty());
        assert!(stored.values().all(|batch| usize::from(batch[22] & 7) == number), "{codec}");
    }
}

#[test]
fn group_resumes_after_last_printed_record() {
    let broker = Broker::start(&[]);
    let address = &broker.address();
    run_ok(address, &["topics", "create", "shared", "--partitions", "4"], "");
    let lines: Vec<String> = (0..300).map(|line| format!("{line}")).collect();
    run_ok(address, &["produce", "shared", "--batch-size", "1"], &format!("{}\n", lines.join("\n")));
    let member = ["consume", "shared", "--group", "readers", "--from-beginning"];
    let read = |arguments: &[&str]| run_ok(address, &[&member[..], arguments].concat(), "").text();
    let (first, rest) = (read(&["--max-messages", "120"]), read(&["--timeout-ms", "4000"]));
    assert_eq!(first.lines().count(), 120);
    let mut both: Vec<&str> = first.lines().chain(rest.lines()).collect();
    both.sort_by_key(|line| line.parse::<u32>().expect("a number"));
    assert_eq!(both, lines);
    assert_eq!(read(&["--timeout-ms", "3000"]), "");
}

/// Records produced while the group has no members are still delivered to it.
#[test]
fn group_that_read_nothing_resumes_at_its_start_offset() {
    let broker = Broker::start(&[]);
    let address = &broker.address();
    run_ok(address, &["topics", "create", "quiet", "--partitions", "2"], "");
    let member = ["consume", "quiet", "--group", "waiting", "--timeout-ms", "5000"];
    assert_eq!(run_ok(address, &member, "").text(), "");
    run_ok(address, &["produce", "quiet"], "meanwhile\n");
    assert_eq!(run_ok(address, &member, "").text(), "meanwhile\n");
}

#[test]
fn keys_partitions_and_offsets_are_compatible_with_kcat() {
    let broker = Broker::start(&[]);
    let address = &broker.address();
    run_ok(address, &["topics", "create", "keyed", "--partitions", "4"], "");
    run_ok(address, &["produce", "keyed", "-K", "::"], "a::1\nb::2\na::x::y\n::empty\n");
    run_ok(address, &["produce", "keyed", "-p", "3"], "without\n");
    let flags = ["--print-key", "--print-partition", "--print-offset", "-K", "|"];
    let text = consume(address, "keyed", &flags);
    let read: BTreeSet<&str> = text.lines().collect();
    assert_eq!(read.len(), 5, "{text}");
    let with_a = |text: &str| -> BTreeSet<String> {
        let lines = text.lines().filter(|line| line.contains("|a|"));
        lines.filter_map(|line| line.split('|').next()).map(str::to_owned).collect()
    };
    assert_eq!(with_a(&text).len(), 1, "one key must map to one partition:\n{text}");
    assert!(text.contains("|a|1\n") && text.contains("|a|x::y\n") && text.contains("||empty\n"), "{text}");
    assert!(text.contains("Partition:3|") && text.contains("|null|without\n"), "{text}");
    let one = consume(address, "keyed", &["-p", "3", "--max-messages", "1", "--timeout-ms", "20000"]);
    assert_eq!(one.lines().count(), 1);
    let from = ["consume", "keyed", "-p", "3", "--offset", "0", "-e", "--print-offset"];
    assert!(run_ok(address, &from, "").text().starts_with("Offset:0\t"));
    if let Some(mut kcat) =
        kcat(address, &["-P", "-t", "keyed", "-K", ":", "-z", "zstd", "-X", "partitioner=murmur2"])
    {
        run(&mut kcat, b"a:theirs\n").expect("kcat");
        let text = consume(address, "keyed", &flags);
        assert!(text.contains("|a|theirs\n"), "{text}");
        assert_eq!(with_a(&text).len(), 1, "kcat must map the key to the same partition:\n{text}");
    }
}

#[test]
fn errors_name_the_problem_and_the_remedy() {
    let broker = Broker::start(&["auto.create.topics.enable=false"]);
    let address = &broker.address();
    let unreachable = run_failing("127.0.0.1:1", &["topics"], "");
    assert!(unreachable.contains("--bootstrap-server"), "{unreachable}");
    for arguments in
        [&["consume", "nowhere"][..], &["produce", "nowhere"], &["topics", "describe", "nowhere"]]
    {
        let stderr = run_failing(address, arguments, "");
        assert!(stderr.contains("tidemark topics create nowhere"), "{stderr}");
    }
    run_ok(
        address,
        &["topics", "create", "small", "--partitions", "1", "--set", "max.message.bytes=100"],
        "",
    );
    assert!(
        run_failing(address, &["produce", "small", "-p", "1"], "").contains("partition 1 does not exist")
    );
    assert!(
        run_failing(address, &["consume", "small", "-o", "9", "--timeout-ms", "20000"], "")
            .contains("offset 9")
    );
    let long = "x".repeat(200);
    let mut produce =
        tidemark(address, &["produce", "small", "--linger-ms", "0", "--batch-size", "1", "--report-gaps"]);
    let output = run(&mut produce, format!("short\n{long}\nafter\n").as_bytes());
    assert!(
        !output.success && output.stderr.contains("line 2 was not delivered: MessageTooLarge"),
        "{}",
        output.stderr
    );
    assert!(output.stderr.contains("2 records were delivered, 1 were not"), "{}", output.stderr);
    // The records before and after it arrive in order, because the producer reset its sequence numbers.
    assert_eq!(consume(address, "small", &[]), "short\nafter\n");
}

/// The leader is killed while the producer runs. Every line arrives once and in order, and the gap is
/// reported.
#[test]
fn producer_survives_leader_kill() {
    let Some(mut nodes) = Broker::start_cluster(3, &["min.insync.replicas=2"]) else { return };
    let addresses: Vec<String> = nodes.iter().map(Broker::address).collect();
    let all = addresses.join(",");
    let create = ["topics", "create", "tide", "--partitions", "1", "--replication-factor", "3"];
    run_ok(&all, &create, "");
    let described = run_ok(&all, &["topics", "describe", "tide"], "").text();
    let leader = described.split("Leader: ").nth(1).and_then(|rest| rest.split('\t').next());
    let leader: usize =
        leader.and_then(|id| id.parse().ok()).unwrap_or_else(|| panic!("no leader: {described}"));
    let mut produce = tidemark(&all, &["produce", "tide", "--report-gaps"]);
    produce.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped());
    let mut produce = produce.spawn().expect("the binary");
    let mut lines = produce.stdin.take().expect("piped above");
    let mut expected = String::new();
    for n in 0..600 {
        if n == 300 {
            nodes[leader - 1].kill();
        }
        let line = format!("{n}\n");
        lines.write_all(line.as_bytes()).expect("writing to the producer");
        expected += &line;
        std::thread::sleep(Duration::from_millis(2));
    }
    drop(lines);
    let output = produce.wait_with_output().expect("waiting for the child process");
    let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(output.status.success(), "{stderr}");
    assert!(
        stderr.contains("600 records delivered\nthe longest time without an acknowledgement: "),
        "{stderr}"
    );
    let up = addresses.iter().enumerate().find(|(index, _)| index + 1 != leader).map(|(_, address)| address);
    assert_eq!(consume(up.expect("two are up"), "tide", &[]), expected);
}

/// Leader epochs restart when a topic is recreated. The old topic's epoch must not block the consumer
/// forever.
#[test]
fn consumer_reports_recreated_topic() {
    let Some(mut broker) = Broker::start_own(&[]) else { return };
    let address = &broker.address();
    let create = ["topics", "create", "tide", "--partitions", "1"];
    run_ok(address, &create, "");
    // The restart bumps the leader epoch.
    broker.stop();
    broker.restart();
    run_ok(address, &["produce", "tide"], "old\n");
    let mut consumer = tidemark(address, &["consume", "tide", "--from-beginning"]);
    let mut consumer = consumer.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the binary");
    let mut line = String::new();
    BufReader::new(consumer.stdout.take().expect("piped above")).read_line(&mut line).expect("a line");
    assert_eq!(line, "old\n");
    run_ok(address, &["topics", "delete", "tide"], "");
    run_ok(address, &create, "");
    run_ok(address, &["produce", "tide"], "new\n");
    let output = consumer.wait_with_output().expect("waiting for the child process");
    let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_eq!(output.status.code(), Some(CLIENT_FAILED), "{stderr}");
    assert!(stderr.contains("deleted and recreated"), "{stderr}");
}

/// Lines before the invalid one are delivered, even if they are still lingering in a batch.
#[test]
fn line_without_key_does_not_lose_earlier_lines() {
    let broker = Broker::start(&[]);
    let address = &broker.address();
    run_ok(address, &["topics", "create", "keyed", "--partitions", "1"], "");
    let produce = ["produce", "keyed", "-K", ":", "--linger-ms", "500"];
    let output = run(&mut tidemark(address, &produce), b"a:1\nb:2\nwithout\nc:3\n");
    assert!(!output.success);
    assert!(
        output.stderr.contains("line 3: the key separator is missing; 2 records were delivered\n"),
        "{}",
        output.stderr
    );
    assert_eq!(consume(address, "keyed", &[]), "1\n2\n");
}

#[test]
fn export_that_a_signal_cuts_short_fails() {
    let Some(broker) = Broker::start_own(&[]) else { return };
    let address = &broker.address();
    run_ok(address, &["produce", "tide"], &format!("{}\n", "x".repeat(999)).repeat(20_000));
    for (options, code) in [
        (&["-e"][..], CLIENT_FAILED),
        (&["-e", "--group", "g"], CLIENT_FAILED),
        (&["--to-time", "now"], CLIENT_FAILED),
        (&[], 0),
    ] {
        let mut consume = tidemark(address, &["consume", "tide", "--from-beginning"]);
        let mut consume =
            consume.args(options).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        // The pipe is full long before the last record.
        BufReader::new(consume.stdout.as_mut().unwrap()).read_line(&mut String::new()).unwrap();
        run(Command::new("kill").args(["-TERM", &consume.id().to_string()]), b"").expect("kill");
        let output = consume.wait_with_output().unwrap();
        let is_reported = String::from_utf8_lossy(&output.stderr).contains("the output is incomplete");
        assert_eq!((output.status.code(), is_reported), (Some(code), code != 0), "{options:?}");
    }
}

#[test]
fn serial_export_times_out_for_a_stopped_broker_but_not_for_a_slow_reader() {
    let _lock = crate::serial::lock();
    let Some(broker) = Broker::start_own(&[]) else { return };
    let address = &broker.address();
    run_ok(address, &["produce", "tide"], &format!("{}\n", "x".repeat(999)).repeat(20_000));
    let start = || {
        let mut consume =
            tidemark(address, &["consume", "tide", "--from-beginning", "-e", "--timeout-ms", "4000"]);
        let mut consume = consume.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        std::io::Read::read_exact(consume.stdout.as_mut().unwrap(), &mut [0; 1000]).unwrap();
        consume
    };
    let (slow, cut) = (start(), start());
    std::thread::sleep(std::time::Duration::from_secs(5));
    let output = slow.wait_with_output().unwrap();
    assert_eq!((output.status.code(), output.stdout.len()), (Some(0), 19_999_000));
    drop(broker);
    let output = cut.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(CLIENT_FAILED));
    assert!(String::from_utf8_lossy(&output.stderr).contains("--timeout-ms expired"));
}

/// The broker is paused and the buffer is full. The first signal stops reading input, and the second stops
/// waiting for acknowledgements.
#[test]
fn serial_producer_with_full_buffer_stops_on_second_signal() {
    let _lock = crate::serial::lock();
    let Some(broker) = Broker::start_own(&[]) else { return };
    let address = &broker.address();
    run_ok(address, &["topics", "create", "tide", "--partitions", "1"], "");
    let mut produce = tidemark(address, &["produce", "tide", "--report-gaps"]);
    produce.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped());
    let mut produce = produce.spawn().expect("the binary");
    let mut lines = produce.stdin.take().expect("piped above");
    lines.write_all(b"first\n").expect("writing to the producer");
    wait_until("the first record", || consume(address, "tide", &[]) == "first\n");
    broker.pause();
    // Write more than the producer's buffer and input queue hold. Longer lines would hit the input limit
    // before the buffer is full.
    let feeder = std::thread::spawn(move || {
        let line = vec![b'x'; 2_000].into_iter().chain(*b"\n").collect::<Vec<u8>>();
        while lines.write_all(&line).is_ok() {}
    });
    std::thread::sleep(Duration::from_secs(3));
    let id = produce.id().to_string();
    let signal = |name: &str| Command::new("kill").args([name, &id]).status();
    assert!(signal("-TERM").is_ok_and(|sent| sent.success()));
    std::thread::sleep(Duration::from_millis(500));
    assert!(
        produce.try_wait().expect("polling the child process").is_none(),
        "the producer must wait for buffered records"
    );
    assert!(signal("-INT").is_ok_and(|sent| sent.success()));
    let ended = (0..100).any(|_| {
        std::thread::sleep(Duration::from_millis(50));
        produce.try_wait().expect("polling the child process").is_some()
    });
    if !ended {
        produce.kill().expect("killing the child process");
    }
    let output = produce.wait_with_output().expect("waiting for the child process");
    broker.resume();
    feeder.join().expect("the writer thread ends when the producer exits");
    let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(ended && output.status.code() == Some(6), "{stderr}");
    assert!(stderr.contains("records, 1 were delivered, 0 were not"), "{stderr}");
    assert!(stderr.contains("were read but not sent; interrupted by a second signal"), "{stderr}");
}

/// Ctrl-C on a pipe ends the input and sends the signal, in either order.
#[test]
fn first_signal_after_the_end_of_the_input_is_not_the_second() {
    let Some(broker) = Broker::start_own(&[]) else { return };
    let address = &broker.address();
    run_ok(address, &["topics", "create", "tide", "--partitions", "1"], "");
    let mut produce =
        tidemark(address, &["produce", "tide"]).stdin(Stdio::piped()).spawn().expect("the binary");
    let mut lines = produce.stdin.take().expect("piped above");
    lines.write_all(b"first\n").expect("writing to the producer");
    wait_until("the first record", || consume(address, "tide", &[]) == "first\n");
    broker.pause();
    lines.write_all(b"second\n").expect("writing to the producer");
    drop(lines);
    // This only makes it likely that the producer sees the end of the input first.
    std::thread::sleep(Duration::from_millis(100));
    run(Command::new("kill").args(["-INT", &produce.id().to_string()]), b"").expect("kill");
    broker.resume();
    let code = produce.wait().expect("waiting for the producer").code();
    assert!(matches!(code, Some(0 | CLIENT_FAILED)), "{code:?}");
}

/// A command that waits silently would look hung.
#[test]
fn command_reports_unresponsive_broker() {
    let Some(broker) = Broker::start_own(&[]) else { return };
    let address = broker.address();
    run_ok(&address, &["topics", "create", "tide", "--partitions", "1"], "");
    broker.pause();
    let check = |command: &str| {
        let output = run(&mut tidemark(&address, &[command, "tide"]), b"");
        assert!(
            !output.success
                && output.stderr.starts_with(&format!("waiting for a broker to respond at {address}\n")),
            "{}",
            output.stderr
        );
    };
    // Each command waits for its timeout.
    std::thread::scope(|scope| {
        scope.spawn(|| check("produce"));
        check("consume");
    });
    broker.resume();
}
