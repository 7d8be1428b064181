//! Checks that Apache Kafka's DumpLogSegments reads the broker's segments, both indexes and the metadata log.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::Command;
use tidemark_tests::{Broker, binary, dump, files, kafka_tools, kcat, run, wait_until};

const RECORDS: usize = 4000;

#[test]
fn serial_dump_log_reads_segments_indexes_and_metadata_log() {
    let _lock = crate::serial::lock();
    if kafka_tools().is_none() || kcat("", &[]).is_none() {
        return;
    }
    let Some(mut broker) = Broker::start_own(&["log.segment.bytes=1048576", "num.partitions=1"]) else {
        return;
    };
    let lines: String = (0..RECORDS).map(|n| format!("k{n}:value {n} {}\n", "x".repeat(1000))).collect();
    for codec in ["none", "gzip", "zstd"] {
        let arguments = ["-P", "-t", "dumped", "-p", "0", "-K:", "-z", codec, "-X", "batch.num.messages=100"];
        run(&mut kcat(&broker.address(), &arguments).expect("checked earlier"), lines.as_bytes())
            .expect("producing");
    }
    // A clean shutdown truncates the indexes. While the broker runs, they may have preallocated space.
    broker.stop();

    let partition = broker.data().join("dumped-0");
    let segments = files(&partition, ".log");
    assert!(segments.len() > 3, "{segments:?}");
    let dumped = dump(&["--print-data-log", "--deep-iteration"], &segments).expect("checked earlier");
    for codec in ["none", "gzip", "zstd"] {
        assert!(dumped.contains(&format!("compresscodec: {codec}")), "{codec}");
    }
    let mut next = 0;
    for line in dumped.lines().filter_map(|line| line.strip_prefix("| offset: ")) {
        let n = next % RECORDS;
        assert!(line.starts_with(&format!("{next} ")), "{line}");
        assert!(line.contains(&format!(" key: k{n} payload: value {n} x")), "{line}");
        next += 1;
    }
    assert_eq!(next, 3 * RECORDS);

    // The tool verifies each index entry against the log.
    let indexes = [files(&partition, ".index"), files(&partition, ".timeindex")].concat();
    assert_eq!(indexes.len(), 2 * segments.len(), "{indexes:?}");
    let dumped = dump(&[], &indexes).expect("checked earlier");
    assert!(dumped.lines().filter(|line| line.starts_with("offset: ")).count() > segments.len(), "{dumped}");
    assert!(
        dumped.lines().filter(|line| line.starts_with("timestamp: ")).count() >= segments.len(),
        "{dumped}"
    );

    let metadata = files(&broker.data().join("__cluster_metadata-0"), ".log");
    let dumped = dump(&["--cluster-metadata-decoder"], &metadata).expect("checked earlier");
    for record in ["FEATURE_LEVEL_RECORD", "REGISTER_BROKER_RECORD", "TOPIC_RECORD", "PARTITION_RECORD"] {
        assert!(dumped.contains(&format!("\"type\":\"{record}\"")), "{record}:\n{dumped}");
    }
    assert!(dumped.contains("LeaderChange"), "{dumped}");
    assert!(dumped.contains("\"name\":\"dumped\""), "{dumped}");
}

#[test]
fn serial_dump_log_reads_compacted_segments() {
    let _lock = crate::serial::lock();
    if kafka_tools().is_none() || kcat("", &[]).is_none() {
        return;
    }
    let configs = [
        "log.segment.bytes=1048576",
        "num.partitions=1",
        "log.cleanup.policy=compact",
        "log.cleaner.backoff.ms=100",
        "log.cleaner.min.cleanable.ratio=0.01",
    ];
    let Some(mut broker) = Broker::start_own(&configs) else { return };
    for codec in ["none", "gzip", "zstd"] {
        let line = |n| format!("k{n}:{codec} {}\n", noise(n));
        let lines: String = (0..RECORDS).map(line).collect();
        let arguments = ["-P", "-t", "kept", "-p", "0", "-K:", "-z", codec, "-X", "batch.num.messages=100"];
        run(&mut kcat(&broker.address(), &arguments).expect("checked earlier"), lines.as_bytes())
            .expect("producing");
    }
    let partition = broker.data().join("kept-0");
    let len = |file: PathBuf| std::fs::metadata(file).map_or(0, |file| file.len());
    let stored = || files(&partition, ".log").into_iter().map(len).sum::<u64>();
    // The log starts at 9 MB. Compaction leaves a third of the records, plus those replaced only by records
    // in the active segment.
    wait_until("compaction removes most records", || stored() < 5_000_000);
    broker.stop();

    let segments = files(&partition, ".log");
    let dumped = dump(&["--print-data-log", "--deep-iteration"], &segments).expect("checked earlier");
    let kept = dumped.lines().filter_map(|line| line.strip_prefix("| offset: "));
    let offsets: Vec<usize> = kept.map(|line| line.split(' ').next().unwrap().parse().unwrap()).collect();
    assert!(offsets.is_sorted() && offsets.len() < 3 * RECORDS, "{} records", offsets.len());
    assert!(offsets.ends_with(&(3 * RECORDS - 100..3 * RECORDS).collect::<Vec<_>>()));
    let indexes = [files(&partition, ".index"), files(&partition, ".timeindex")].concat();
    dump(&[], &indexes).expect("checked earlier");

    broker.restart();
    let arguments = ["-C", "-t", "kept", "-p", "0", "-o", "beginning", "-e", "-q", "-K:"];
    let read = run(&mut kcat(&broker.address(), &arguments).expect("checked earlier"), b"")
        .expect("consuming")
        .text();
    let last: BTreeMap<&str, &str> = read.lines().filter_map(|line| line.split_once(':')).collect();
    assert_eq!(last.len(), RECORDS);
    assert!(last.values().all(|value| value.starts_with("zstd ")));
}

/// A thousand pseudo-random letters, which compress poorly.
fn noise(seed: usize) -> String {
    let mut state = seed as u64;
    let letter = |_| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        char::from(b'a' + (state >> 59) as u8 % 26)
    };
    (0..1000).map(letter).collect()
}

/// Creates topics until the broker has taken snapshots, and stops it.
fn with_snapshots(keep_all: bool) -> Option<(Broker, PathBuf)> {
    kafka_tools()?;
    kcat("", &[])?;
    let retention = format!("metadata.max.retention.bytes={}", if keep_all { -1 } else { 1 });
    let every = "metadata.log.max.record.bytes.between.snapshots=500";
    let mut broker = Broker::start_own(&[every, &retention, "num.partitions=2"])?;
    for topic in 0..12 {
        // kcat would wait a second for the metadata of each new topic.
        let arguments = ["produce", &format!("topic-{topic}"), "-p", "0", "-b", &broker.address()];
        run(Command::new(binary()).args(arguments), b"x\n").expect("producing");
    }
    broker.stop();
    let directory = broker.data().join("__cluster_metadata-0");
    Some((broker, directory))
}

/// Restarts the broker and asserts that it lists all the topics.
fn assert_topics_after_restart(broker: &mut Broker) {
    broker.restart();
    let listed =
        run(&mut kcat(&broker.address(), &["-L"]).expect("checked earlier"), b"").expect("listing").text();
    for topic in 0..12 {
        assert!(listed.contains(&format!("\"topic-{topic}\"")), "{listed}");
    }
    broker.stop();
}

#[test]
fn serial_dump_log_reads_snapshot_and_broker_restarts_from_it() {
    let _lock = crate::serial::lock();
    let Some((mut broker, directory)) = with_snapshots(false) else { return };
    let snapshots = files(&directory, ".checkpoint");
    assert_eq!(snapshots.len(), 1, "older snapshots must be deleted: {snapshots:?}");
    let dumped = dump(&["--cluster-metadata-decoder"], &snapshots).expect("checked earlier");
    for record in ["FEATURE_LEVEL_RECORD", "REGISTER_BROKER_RECORD", "TOPIC_RECORD", "PARTITION_RECORD"] {
        assert!(dumped.contains(&format!("\"type\":\"{record}\"")), "{record}:\n{dumped}");
    }
    assert!(dumped.contains("SnapshotHeader") && dumped.contains("SnapshotFooter"), "{dumped}");
    assert!(!directory.join("00000000000000000000.log").exists(), "the first segment must be deleted");
    assert_topics_after_restart(&mut broker);
}

#[test]
fn broker_falls_back_to_older_snapshot_when_latest_is_corrupt() {
    let Some((mut broker, directory)) = with_snapshots(true) else { return };
    let snapshots = files(&directory, ".checkpoint");
    assert!(snapshots.len() > 2, "{snapshots:?}");
    let latest = snapshots.last().expect("a snapshot");
    let mut bytes = std::fs::read(latest).expect("the latest snapshot");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    std::fs::write(latest, bytes).expect("corrupting the snapshot");
    assert_topics_after_restart(&mut broker);
    // A partial snapshot, as left by a crash.
    let part = directory.join("00000000000000099999-0000000001.checkpoint.part");
    std::fs::write(&part, b"half").expect("a file");
    assert_topics_after_restart(&mut broker);
    assert!(!part.exists());
}
