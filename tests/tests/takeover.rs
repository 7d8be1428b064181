//! Starts Tidemark on Apache Kafka's data directory. It must serve every record unchanged, and groups must
//! resume from their committed offsets.

// Runs kcat.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

use tidemark_tests::{Peer, kcat, run};

/// Client-facing features that Tidemark does not support. On a cluster where they are finalized,
/// `kafka-features downgrade` disables them.
const DOWNGRADED: &[&str] = &["group.version=0", "share.version=0", "streams.version=0"];
const CODECS: [&str; 5] = ["none", "gzip", "snappy", "lz4", "zstd"];
/// A kcat format that prints every field of a record.
const RECORD_FORMAT: &str = "%p %o %T %k %h %s\n";
/// Records per topic, enough to need several batches.
const RECORDS: usize = 3000;

/// Runs kcat and returns its output.
fn run_kcat(address: &str, arguments: &[&str], input: &str) -> Option<String> {
    Some(run(&mut kcat(address, arguments)?, input.as_bytes()).expect("kcat").text())
}

fn read(address: &str, topic: &str) -> Option<String> {
    run_kcat(address, &["-C", "-t", topic, "-e", "-q", "-f", RECORD_FORMAT], "")
}

/// Consumes the records after the group's committed offsets.
fn read_as_group(address: &str, topic: &str) -> Option<Vec<String>> {
    let output =
        run_kcat(address, &["-G", "readers", "-X", "auto.offset.reset=earliest", "-e", "-q", topic], "")?;
    Some(output.lines().map(str::to_owned).collect())
}

fn take_over(clean_shutdown: bool) -> Option<()> {
    let peer = Peer::start_with(DOWNGRADED)?;
    let address = peer.address();
    let lines = |what: &str, range: std::ops::Range<usize>| -> String {
        range.map(|n| format!("key-{}:{what}-{n}\n", n % 50)).collect()
    };
    for codec in CODECS {
        let arguments = ["-P", "-t", codec, "-z", codec, "-K:", "-H", "of=kcat"];
        run_kcat(&address, &arguments, &lines(codec, 0..RECORDS))?;
    }
    assert_eq!(read_as_group(&address, "gzip")?.len(), RECORDS);
    let stored: Vec<String> = CODECS.iter().map(|codec| read(&address, codec)).collect::<Option<_>>()?;

    let mut broker = peer.replace_with_tidemark(clean_shutdown);
    for (codec, stored) in CODECS.iter().zip(&stored) {
        assert_eq!(stored.lines().count(), RECORDS);
        assert_eq!(read(&address, codec).as_ref(), Some(stored), "{codec}, clean shutdown: {clean_shutdown}");
    }
    run_kcat(&address, &["-P", "-t", "gzip", "-K:"], &lines("more", 0..10))?;
    assert_eq!(read_as_group(&address, "gzip")?, (0..10).map(|n| format!("more-{n}")).collect::<Vec<_>>());
    broker.stop();
    broker.restart();
    assert_eq!(read(&address, "gzip")?.lines().count(), RECORDS + 10);
    Some(())
}

#[test]
fn serves_kafka_data_after_clean_shutdown() {
    let _ = take_over(true);
}

#[test]
fn serves_kafka_data_after_kill() {
    let _ = take_over(false);
}
