//! Tests user-supplied text: config files, environment variables, lines for `produce`, names with control
//! characters, and HTTP requests.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use tidemark_tests::{Broker, Output, binary, directory, run, wait_until};

fn client(broker: &Broker, arguments: &[&str], input: &[u8]) -> Output {
    run(Command::new(binary()).args(arguments).args(["-b", &broker.address()]), input)
}

/// Every record of a topic as `key|value`, one per line.
fn records(broker: &Broker, topic: &str) -> String {
    let arguments = ["consume", topic, "--from-beginning", "--exit-at-end", "--print-key", "-K", r"\x7c"];
    client(broker, &arguments, b"").expect("consume").text()
}

/// Runs `tidemark format` in `dir` with exactly these variables. It reads settings as a node does.
fn format(dir: &Path, arguments: &[&str], variables: &[(&str, &str)]) -> Output {
    let mut command = Command::new(binary());
    command.arg("format").args(arguments).current_dir(dir).env_clear().envs(variables.iter().copied());
    run(&mut command, b"")
}

fn http(broker: &Broker, method: &str, path: &str) -> String {
    let mut stream = TcpStream::connect(broker.address()).expect("the broker listens");
    stream
        .write_all(format!("{method} {path} HTTP/1.1\r\nHost: test\r\n\r\n").as_bytes())
        .expect("a request");
    let mut response = String::new();
    stream.read_to_string(&mut response).expect("a response");
    response
}

#[test]
fn a_latin1_file_with_a_provider_and_security_defaults_is_accepted() {
    let dir = directory();
    let file = b"# ge\xe4ndert\nssl.client.auth=none\nsecurity.protocol=PLAINTEXT\nconfig.providers=env\n\
        config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n\
        log.dirs=${env:DATA_DIR}\n";
    std::fs::write(dir.path().join("server.properties"), file).unwrap();
    let output = format(dir.path(), &["-c", "server.properties"], &[("DATA_DIR", "data")]).expect("format");
    assert!(dir.path().join("data/meta.properties").exists());
    assert!(
        output.stderr.contains("ignoring unsupported Kafka settings: security.protocol")
            && output.stderr.contains("accepted settings that have no effect: ssl.client.auth"),
        "{}",
        output.stderr
    );
}

#[test]
fn utf16_file_without_byte_order_mark_is_rejected() {
    let dir = directory();
    let file: Vec<u8> = "log.dirs=data\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    std::fs::write(dir.path().join("server.properties"), file).unwrap();
    let output = format(dir.path(), &["-c", "server.properties"], &[]);
    assert!(!output.success && output.stderr.contains("UTF-16 without a byte order mark"), "{output:?}");
}

#[test]
fn container_variables_are_read_with_the_flag_and_named_once_without_it() {
    let dir = directory();
    let variables =
        [("KAFKA_NODE_ID", "7"), ("KAFKA_LOG_DIRS", "vol"), ("CLUSTER_ID", "MkU3OEVBNTcwNTJENDM2Qk")];
    let output = format(dir.path(), &["--settings-from-env"], &variables).expect("format");
    assert_eq!(output.text(), "formatted vol for node 7 of cluster MkU3OEVBNTcwNTJENDM2Qk\n");
    assert_eq!(output.stderr, "");
    let output = format(dir.path(), &[], &variables).expect("format");
    assert!(output.text().starts_with("formatted tidemark-data for node 1 "), "{output:?}");
    let warning = "without --settings-from-env: CLUSTER_ID, KAFKA_LOG_DIRS, KAFKA_NODE_ID\n";
    assert!(output.stderr.ends_with(warning) && output.stderr.lines().count() == 1, "{output:?}");
}

#[test]
fn produce_reads_windows_line_ends_and_an_escaped_separator() {
    let broker = Broker::start(&[]);
    client(&broker, &["topics", "create", "lines", "--partitions", "1"], b"").expect("create");
    client(&broker, &["produce", "lines", "-K", ","], b"\xef\xbb\xbfa,1\r\nb,2\r\n").expect("CRLF");
    client(&broker, &["produce", "lines", "-K", r"\t"], b"c\t3\n\n").expect("a tab");
    client(&broker, &["produce", "lines", "-K", ",", "--keep-bytes"], b"d,\x1b4\r\n").expect("bytes");
    assert_eq!(records(&broker, "lines"), "a|1\nb|2\nc|3\nd|\x1b4\r\n");
}

#[test]
fn produce_sends_a_line_as_long_as_the_topic_allows_and_numbers_a_longer_one() {
    let broker = Broker::start(&[]);
    let create = ["topics", "create", "long", "--partitions", "1", "--set", "max.message.bytes=3000000"];
    client(&broker, &create, b"").expect("create");
    let (allowed, too_long) = ("x".repeat(2_900_000), "y".repeat(3_000_001));
    let output = client(&broker, &["produce", "long"], format!("a\n{allowed}\n{too_long}\nb\n").as_bytes());
    assert!(!output.success, "{}", output.stderr);
    assert!(output.stderr.contains("line 3 was not delivered: it has 3000001 bytes"), "{}", output.stderr);
    client(&broker, &["produce", "long", "-z", "lz4"], too_long.as_bytes()).expect("it fits when compressed");
    let expected = format!("null|a\nnull|{allowed}\nnull|b\nnull|{too_long}\n");
    assert!(records(&broker, "long") == expected, "the records differ from the lines");
}

#[test]
fn control_characters_from_clients_are_escaped_in_commands_the_log_and_metrics() {
    let Some(broker) = Broker::start_own(&[]) else { return };
    let (group, escaped) = ("evil\n\x1b[2Jgroup", r"evil\n\u{1b}[2Jgroup");
    client(&broker, &["produce", "topic"], b"1\n").expect("produce");
    let consume = ["consume", "topic", "--group", group, "--from-beginning", "--max-messages", "1"];
    client(&broker, &consume, b"").expect("consume");
    let status = client(&broker, &["status"], b"").text();
    assert!(status.contains(escaped), "{status}");
    let value = format!("compression.type={group}");
    let error = client(&broker, &["topics", "create", "other", "--set", &value], b"").stderr;
    assert!(error.contains(escaped) && error.lines().count() == 1, "{error}");
    // An internal config is described as it was set, and parsing trims control characters.
    let create = ["topics", "create", "raw", "--set", "internal.segment.bytes=4096\n\x1b"];
    client(&broker, &create, b"").expect("create");
    let described = client(&broker, &["topics", "describe", "raw"], b"").text();
    assert!(described.contains(r"internal.segment.bytes=4096\n\u{1b}"), "{described}");
    let metrics = http(&broker, "GET", "/metrics");
    assert!(metrics.contains(r#"group="evil\n\\u{1b}[2Jgroup""#), "{metrics}");
    let log = broker.output();
    assert!(!log.contains('\x1b') && !log.contains("evil\n"), "{log}");
}

#[test]
fn a_topic_config_without_effect_is_reported_by_the_command_and_the_broker() {
    let Some(broker) = Broker::start_own(&[]) else { return };
    let output =
        client(&broker, &["topics", "create", "t", "--set", "preallocate=true"], b"").expect("create");
    assert!(output.stderr.contains("but ignores them: preallocate"), "{}", output.stderr);
    wait_until("the broker warns", || broker.output().contains("stored and ignored: preallocate (topic t)"));
}

#[test]
fn head_returns_the_headers_of_get_and_post_is_not_allowed() {
    let Some(broker) = Broker::start_own(&[]) else { return };
    let head = http(&broker, "HEAD", "/health");
    assert!(head.starts_with("HTTP/1.1 200 OK\r\n"), "{head}");
    assert_eq!(head + "alive\n", http(&broker, "GET", "/health"));
    assert!(http(&broker, "HEAD", "/other").starts_with("HTTP/1.1 404 "));
    assert!(http(&broker, "POST", "/health").starts_with("HTTP/1.1 405 "));
}

#[test]
fn only_logs_that_survived_a_crash_count_as_recovered_unclean() {
    let Some(mut broker) = Broker::start_own(&[]) else { return };
    let unclean = |broker: &Broker| {
        let metrics = http(broker, "GET", "/metrics");
        let count =
            metrics.lines().find_map(|line| line.strip_prefix("tidemark_recovered_unclean_logs_total "));
        count.expect("the counter").to_owned()
    };
    client(&broker, &["produce", "before"], b"1\n").expect("produce");
    assert_eq!(unclean(&broker), "0");
    broker.kill();
    broker.restart();
    for topic in ["before", "after"] {
        client(&broker, &["produce", topic], b"2\n").expect("produce");
    }
    assert_eq!(unclean(&broker), "2", "the metadata log and the first topic");
}
