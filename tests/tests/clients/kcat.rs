//! Tests with Debian's kcat, whose librdkafka from 2022 uses older protocol versions.

use std::time::{Duration, Instant, SystemTime};
use tidemark_tests::{Broker, Output, full, kcat, run};

/// A broker and a unique topic name.
struct Fixture {
    broker: Broker,
    topic: String,
}

impl Fixture {
    /// Returns None if kcat is missing.
    fn start(stem: &str) -> Option<Fixture> {
        kcat("", &[])?;
        let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).expect("a clock after 1970");
        Some(Fixture { broker: Broker::start(&[]), topic: format!("{stem}-{}", now.as_nanos()) })
    }

    fn kcat(&self, arguments: &[&str], input: &[u8]) -> Output {
        run(&mut kcat(&self.broker.address(), arguments).expect("checked earlier"), input)
    }

    /// Produces to partition 0, creating the topic if necessary, and expects success.
    fn produce(&self, arguments: &[&str], input: &[u8]) {
        let fixed = ["-P", "-t", &self.topic, "-p", "0"];
        self.kcat(&[&fixed[..], arguments].concat(), input).expect("producing");
    }

    /// Consumes all of partition 0 with this kcat format string.
    fn consume(&self, format: &str, arguments: &[&str]) -> String {
        let fixed = ["-C", "-t", &self.topic, "-p", "0", "-e", "-q", "-f", format];
        self.kcat(&[&fixed[..], arguments].concat(), b"").expect("consuming").text()
    }
}

#[test]
fn lists_the_broker_and_a_topic() {
    let Some(fixture) = Fixture::start("listed") else { return };
    fixture.produce(&[], b"x\n");
    let listed = fixture.kcat(&["-L", "-J"], b"").expect("listing").text();
    assert!(listed.contains(&fixture.broker.address()), "{listed}");
    let topic = format!("\"topic\":\"{}\"", fixture.topic);
    assert!(listed.contains(&topic), "{listed}");
    assert!(!listed.contains("\"error\""), "{listed}");
}

#[test]
fn records_come_back_in_order_with_every_codec() {
    let Some(fixture) = Fixture::start("codec") else { return };
    let lines: String = (0..1000).map(|n| format!("line {n} {}\n", "tide ".repeat(n % 40))).collect();
    for codec in ["none", "gzip", "snappy", "lz4", "zstd"] {
        fixture.produce(&["-z", codec], lines.as_bytes());
    }
    assert!(fixture.consume("%s\n", &[]) == lines.repeat(5), "the consumed lines differ from those produced");
}

#[test]
fn keys_headers_and_tombstones_are_kept() {
    let Some(fixture) = Fixture::start("keys") else { return };
    fixture.produce(&["-K:", "-Z", "-H", "tide=high", "-H", "empty="], b"a:1\nb:\n:3\n");
    fixture.produce(&["-K:"], b"c:\n");
    assert_eq!(
        fixture.consume("%o %K %k %S %s %h\n", &[]),
        "0 1 a 1 1 tide=high,empty=\n1 1 b -1  tide=high,empty=\n2 -1  1 3 tide=high,empty=\n3 1 c 0  \n"
    );
}

#[test]
fn records_arrive_with_every_acks_setting() {
    let Some(fixture) = Fixture::start("acks") else { return };
    fixture.produce(&["-X", "acks=all"], b"all\n");
    fixture.produce(&["-X", "acks=1"], b"one\n");
    fixture.produce(&["-X", "acks=0"], b"none\n");
    let deadline = Instant::now() + Duration::from_secs(60);
    while fixture.consume("%s ", &[]) != "all one none " {
        assert!(
            Instant::now() < deadline,
            "the acks=0 record did not arrive: {:?}",
            fixture.consume("%s ", &[])
        );
    }
}

#[test]
fn consumer_starts_at_requested_offset() {
    let Some(fixture) = Fixture::start("offsets") else { return };
    fixture.produce(&[], b"0\n1\n2\n3\n4\n");
    assert_eq!(fixture.consume("%s ", &["-o", "3"]), "3 4 ");
    assert_eq!(fixture.consume("%s ", &["-o", "-2"]), "3 4 ");
    assert_eq!(fixture.consume("%s ", &["-o", "1", "-c", "2"]), "1 2 ");
    assert_eq!(fixture.consume("%s ", &["-o", "end"]), "");
    for (timestamp, offset) in [("-2", "0"), ("-1", "5"), ("1", "0")] {
        let query = format!("{}:0:{timestamp}", fixture.topic);
        let response = fixture.kcat(&["-Q", "-t", &query], b"").expect("querying an offset").text();
        assert_eq!(response.trim(), format!("{} [0] offset {offset}", fixture.topic));
    }
}

#[test]
fn oversized_message_is_rejected_and_next_is_accepted() {
    let Some(fixture) = Fixture::start("large") else { return };
    let large = fixture.broker.scratch().join("large");
    std::fs::write(&large, vec![b'x'; 2_000_000]).expect("a file");
    let large = large.display().to_string();
    let rejected = fixture
        .kcat(&["-P", "-t", &fixture.topic, "-p", "0", "-X", "message.max.bytes=4000000", &large], b"");
    assert!(!rejected.success, "a 2 MB message was accepted");
    assert!(rejected.stderr.contains("Message size too large"), "{}", rejected.stderr);
    fixture.produce(&[], b"after\n");
    assert_eq!(fixture.consume("%o %s", &[]), "0 after");
}

#[test]
fn unknown_topic_is_reported_and_not_created() {
    let Some(fixture) = Fixture::start("unknown") else { return };
    let consuming = ["-C", "-t", &fixture.topic, "-e", "-X", "allow.auto.create.topics=false"];
    for _ in 0..2 {
        let rejected = fixture.kcat(&consuming, b"");
        assert!(!rejected.success, "{}", rejected.text());
        assert!(rejected.stderr.contains("Unknown topic or partition"), "{}", rejected.stderr);
    }
}

#[test]
fn bulk_data_round_trips_unchanged() {
    let Some(fixture) = Fixture::start("bulk") else { return };
    let megabytes = if full() { 1024 } else { 16 };
    let path = fixture.broker.scratch().join("lines");
    let mut lines = Vec::with_capacity(megabytes << 20);
    let mut state = 1u64;
    while lines.len() < megabytes << 20 {
        for _ in 0..64 {
            state = state.wrapping_mul(6364136223846793005).wrapping_add(1442695040888963407);
            lines.extend_from_slice(format!("{state:016x}").as_bytes());
        }
        lines.push(b'\n');
    }
    std::fs::write(&path, &lines).expect("a file");
    fixture.produce(&["-l", &path.display().to_string()], b"");
    let read = fixture.kcat(&["-C", "-t", &fixture.topic, "-p", "0", "-e", "-q"], b"").expect("consuming");
    assert_eq!(read.stdout.len(), lines.len());
    assert!(read.stdout == lines, "the consumed lines differ from those produced");
}
