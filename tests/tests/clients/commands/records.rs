//! Tests the fields of records and the ranges that `consume` reads, and compares them with kcat.

use super::schemas::{ORDER, register};
use super::{consume, run_ok, tidemark};
use std::io::Read;
use std::process::Stdio;
use tidemark_tests::{Broker, kcat, run, wait_until};

/// The time of the first record of the tests with explicit timestamps.
const T0: &str = "2025-01-31T12:00:0";

fn start() -> Broker {
    Broker::start(&[
        "num.partitions=1",
        "log.retention.ms=-1",
        "offsets.topic.num.partitions=1",
        "transaction.state.log.num.partitions=1",
        "group.initial.rebalance.delay.ms=0",
    ])
}

/// Runs a command whose arguments contain no spaces, and returns its standard output.
fn text(address: &str, typed: &str, input: &str) -> String {
    run_ok(address, &typed.split(' ').collect::<Vec<_>>(), input).text()
}

fn sorted(text: String) -> String {
    let mut lines: Vec<&str> = text.lines().collect();
    lines.sort_unstable();
    lines.join(" ")
}

#[test]
fn headers_timestamps_and_tombstones_are_compatible_with_kcat() {
    let broker = start();
    let address = &broker.address();
    let produce = format!("produce fields -K : -Z -H a=1=2 -H b --null-marker ~ --timestamp {T0}0Z");
    text(address, &produce, "k:v\nk:\n~:\u{e9}\n");
    let format = r"%t/%p/%o/%T/%k/%K/%s/%S/%h%%\n";
    let expected = "fields/0/0/1738324800000/k/1/v/1/a=1=2,b=NULL%\n\
                    fields/0/1/1738324800000/k/1//-1/a=1=2,b=NULL%\n\
                    fields/0/2/1738324800000//-1/\u{e9}/2/a=1=2,b=NULL%\n";
    assert_eq!(consume(address, "fields", &["-f", format]), expected);
    assert_eq!(
        text(
            address,
            "consume fields -o 1 -n 1 --print-topic --print-timestamp --print-headers --print-key",
            ""
        ),
        "Topic:fields\tTimestamp:1738324800000\ta:1=2,b:null\tk\tnull\n"
    );
    let Some(mut producer) = kcat(address, &["-P", "-t", "fields", "-K", ":", "-Z", "-H", "x=y", "-H", "z"])
    else {
        return;
    };
    run(&mut producer, b"theirs:\nother:value\n").expect("kcat");
    for (format, start) in [(format, "beginning"), ("%R%s", "-2")] {
        let mut theirs =
            kcat(address, &["-C", "-q", "-e", "-t", "fields", "-o", start, "-f", format]).unwrap();
        let ours = run_ok(address, &["consume", "fields", "-e", "-o", start, "-f", format], "");
        assert_eq!(ours.stdout, run(&mut theirs, b"").expect("kcat").stdout, "{format}");
    }
}

#[test]
fn binary_records_are_copied_with_all_their_fields() {
    let broker = start();
    let address = &broker.address();
    let bytes: Vec<u8> = [0xef, 0xbb, 0xbf].into_iter().chain(0..=255).collect();
    let mut produce = tidemark(address, &["produce", "blob", "--one-record", "-k", "a b", "-H", "h=1"]);
    run(&mut produce, &bytes).expect("producing");
    text(address, "produce blob -Z", "\n");
    let format = ["-f", r"%T %k{hex} %s{base64} %h\n", "--null-marker", "-"];
    let printed = consume(address, "blob", &format);
    let results =
        run_ok(address, &[&["produce", "blob-copy", "--output", "json"], &format[..]].concat(), &printed);
    assert_eq!(
        sorted(results.text()),
        r#"{"line":1,"topic":"blob-copy","partition":0,"offset":0} {"line":2,"topic":"blob-copy","partition":0,"offset":1}"#
    );
    assert_eq!(consume(address, "blob-copy", &format), printed);
    assert_eq!(run_ok(address, &["consume", "blob-copy", "-o", "0", "-e", "-f", "%s"], "").stdout, bytes);

    let failed = run(&mut tidemark(address, &["produce", "blob", "-f", "%p:%s"]), b"0:a\n1:b\n0:c\n");
    let expected = "line 2: the topic has 1 partitions: partition 1 does not exist; 1 records were delivered";
    assert!(!failed.success && failed.stderr.contains(expected), "{}", failed.stderr);
}

#[test]
fn ranges_of_time_and_of_offsets_span_topics_and_partitions() {
    let broker = start();
    let address = &broker.address();
    text(address, "topics create range-a --partitions 3", "");
    let lines = |records: &[(u8, u8)]| -> String {
        records.iter().map(|(partition, second)| format!("{partition},{T0}{second}Z,{second}\n")).collect()
    };
    text(address, "produce range-a -f %p,%T,%s", &lines(&[(0, 1), (1, 2), (0, 3), (0, 5), (0, 6)]));
    text(address, "produce range-b -f %p,%T,%s", &lines(&[(0, 0), (0, 4)]));
    let read = |options: &str| text(address, &format!("consume {options}"), "");
    assert_eq!(read("range-a range-b --last 4"), "3\n4\n5\n6\n");
    assert_eq!(read("-r range-. --last 99"), "0\n1\n2\n3\n4\n5\n6\n");
    assert_eq!(read(&format!("range-a --last 2 --to-time {T0}5Z")), "2\n3\n");
    assert_eq!(sorted(read("range-a -o -2 -e")), "2 5 6");
    assert_eq!(sorted(read(&format!("range-a range-b --from-time {T0}2Z --to-time {T0}5Z"))), "2 3 4");
    assert_eq!(sorted(read(&format!("range-a --from-time {T0}4Z -e"))), "5 6");
    assert_eq!(read("range-a --from-time -1h -e"), "");
    // An end in the future is waited for.
    assert_eq!(read("range-b --to-time +500ms"), "0\n4\n");
    assert!(
        run(&mut tidemark(address, &["consume", "-r", "range"]), b"").stderr.contains("no topic matches")
    );
}

#[test]
fn transaction_markers_neither_count_as_last_records_nor_leave_lag() {
    let broker = start();
    let address = &broker.address();
    text(address, "produce marked --transactional-id marker --transaction-records 1", "1\n2\n3\n4\n");
    // A line without the separator aborts the transaction.
    let aborted = run(
        &mut tidemark(address, &["produce", "marked", "--transactional-id", "marker", "-K", ":"]),
        b"a:5\n6\n",
    );
    assert!(!aborted.success);
    let committed = |options: &str| {
        text(address, &format!("consume marked --isolation-level read_committed {options}"), "")
    };
    wait_until("the last commit is visible", || committed("--last 1") == "4\n");
    assert_eq!(committed("--last 3"), "2\n3\n4\n");
    assert_eq!(committed("-g marked --from-beginning -e -n 1"), "1\n");
    assert_eq!(committed("-g marked -e"), "2\n3\n4\n");
    wait_until("the group has no lag", || {
        assert_eq!(committed("-g marked -e"), "");
        text(address, "status", "")
            .lines()
            .any(|line| line.split_whitespace().eq(["marked", "Empty", "0", "0"]))
    });
}

#[test]
fn group_exits_at_the_end_and_resumes_there() {
    let broker = start();
    let address = &broker.address();
    text(address, "topics create resume-a --partitions 2", "");
    text(address, "produce resume-b", "old\n");
    let read = || sorted(text(address, "consume resume-a resume-b -g resume -e", ""));
    assert_eq!(read(), "", "a new group starts at the end");
    text(address, "produce resume-a -f %p:%s", "0:1\n1:2\n");
    text(address, "produce resume-b", "3\n");
    assert_eq!(read(), "1 2 3");
    assert_eq!(read(), "");
}

#[test]
fn group_that_has_begun_a_topic_skips_no_stored_record() {
    let broker = start();
    let address = &broker.address();
    text(address, "produce gap", "0\n");
    assert_eq!(text(address, "consume gap -g gap --from-beginning -e", ""), "0\n");
    text(address, "topics add-partitions gap --total 2", "");
    wait_until("the partition exists", || {
        text(address, "topics describe gap", "").contains("PartitionCount: 2")
    });
    text(address, "produce gap -f %p:%s", "0:1\n0:2\n0:3\n1:4\n");
    text(address, "topics delete-records gap:0 --before-offset 3 --execute", "");
    let output = run_ok(address, &["consume", "gap", "-g", "gap", "-e"], "");
    assert!(output.stderr.contains("gap-0: offsets 1 to 2 were deleted"), "{output:?}");
    assert_eq!(sorted(output.text()), "3 4");
    assert_eq!(text(address, "consume gap -g gap -e", ""), "");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "only Linux reports the unread bytes to the writer of a pipe")]
fn group_commits_only_the_records_that_have_left_the_pipe() {
    let broker = start();
    let address = &broker.address();
    text(address, "produce piped", "1\n2\n3\n4\n");
    let mut member = tidemark(address, &["consume", "piped", "-g", "piped", "--from-beginning", "-e"]);
    let mut member = member.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("the binary");
    member.stdout.take().expect("piped above").read_exact(&mut [0; 5]).expect("two records and a half");
    assert!(member.wait().expect("waiting for the member").success());
    assert_eq!(text(address, "consume piped -g piped -e", ""), "3\n4\n");
}

#[test]
fn copy_of_an_export_keeps_partitions_and_timestamps() {
    let broker = start();
    let address = &broker.address();
    let places = |topic: &str| sorted(consume(address, topic, &["-f", "%p@%T\\n"]));
    text(address, "topics create placed placed-copy --partitions 3", "");
    text(address, "produce placed -k k -f %p:%T:%s", "0:5:a\n1:6:b\n2:7:c\n");
    let export = consume(address, "placed", &["--output", "json", "--no-schema"]);
    text(address, "produce placed-copy --format jsonl --envelope --no-schema", &export);
    assert_eq!(places("placed-copy"), "0@5 1@6 2@7");
    let small = ["produce", "placed-small", "--format", "jsonl", "--envelope", "--no-schema"];
    text(address, "topics create placed-small --partitions 1", "");
    let output = run(tidemark(address, &small).arg("--dry-run"), export.as_bytes());
    assert!(!output.success && output.stderr.contains("(use --ignore-partitions)"), "{output:?}");
    run_ok(address, &[&small[..], &["--ignore-partitions"]].concat(), &export);
    assert_eq!(places("placed-small"), "0@5 0@6 0@7");
}

#[test]
fn partition_that_is_added_later_is_read_from_its_first_record() {
    let broker = start();
    let address = &broker.address();
    text(address, "topics create gains --partitions 1", "");
    text(address, "produce gains", "old\n");
    let printed = broker.scratch().join("gains");
    let mut reader = tidemark(address, &["consume", "gains", "--from-beginning", "-n", "2"]);
    reader.args(["--timeout-ms", "30000"]).stdout(std::fs::File::create(&printed).unwrap());
    let mut reader = reader.spawn().expect("the binary");
    wait_until("the command prints", || std::fs::read_to_string(&printed).unwrap() == "old\n");
    text(address, "topics add-partitions gains --total 2", "");
    text(address, "produce gains -f %p:%s", "1:new\n");
    assert!(reader.wait().expect("waiting for the command").success());
    assert_eq!(std::fs::read_to_string(&printed).unwrap(), "old\nnew\n");
}

#[test]
fn members_that_join_and_leave_print_each_record_once() {
    let broker = start();
    let address = &broker.address();
    text(address, "topics create handover --partitions 2", "");
    let printed = broker.scratch().join("first");
    let mut first =
        tidemark(address, &["consume", "handover", "-g", "handover", "--from-beginning", "-n", "4"]);
    first.stdout(std::fs::File::create(&printed).unwrap()).stderr(Stdio::null());
    let mut first = first.args(["--timeout-ms", "60000"]).spawn().expect("the binary");
    text(address, "produce handover -f %p:%s", "0:1\n1:2\n");
    wait_until("the first member prints", || std::fs::read_to_string(&printed).unwrap().lines().count() == 2);
    // The first member commits before it gives up a partition.
    assert_eq!(text(address, "consume handover -g handover --from-beginning -e", ""), "");
    text(address, "produce handover -f %p:%s", "0:3\n1:4\n");
    assert!(first.wait().expect("waiting for the member").success());
    assert_eq!(sorted(std::fs::read_to_string(&printed).unwrap()), "1 2 3 4");
}

#[test]
fn json_output_has_all_metadata_and_is_read_back() {
    let broker = start();
    if !broker.is_own() {
        return;
    }
    let address = &broker.address();
    register(address, "orders-value", ORDER, &[]);
    let order = r#"{"id":1,"item":"tea","price":2.5}"#;
    text(address, "produce orders --format json --key-field item -H h=1 --timestamp 5", order);
    let printed = consume(address, "orders", &["--output", "json"]);
    let metadata =
        r#""partition":0,"offset":0,"timestamp":5,"key":"tea","headers":[{"key":"h","value":"1"}]"#;
    assert_eq!(printed, format!("{{\"topic\":\"orders\",{metadata},\"value\":{order}}}\n"));
    let only_topic = consume(address, "orders", &["--format", "json", "--print-topic"]);
    assert_eq!(only_topic, format!("{{\"topic\":\"orders\",\"value\":{order}}}\n"));
    text(address, "produce orders --format json --envelope", &printed);
    assert_eq!(
        consume(address, "orders", &["-f", "%k{json} %h %s{json};"]),
        format!("\"tea\" h=1 {order};").repeat(2)
    );
}
