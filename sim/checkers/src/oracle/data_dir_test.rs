//! Tests the replay and the scrub on a small valid directory, corrupting one file at a time.

use super::*;
use model::{LeaderEpoch, Timestamp};
use records::batch::BatchBuilder;

const ID: &str = "AQEBAQEBAQEBAQEBAQEBAQ";

fn batch(base: i64, records: i64, epoch: i32, timestamp: i64) -> Vec<u8> {
    let mut builder = BatchBuilder::new(Offset(base), LeaderEpoch(epoch));
    for _ in 0..records {
        builder.push(Timestamp(timestamp), None, Some(b"value"));
    }
    builder.build().to_vec()
}

/// Two segments: offsets 0..4 in epoch 0, 4..7 in epoch 2.
fn valid() -> Files {
    let first = [batch(0, 2, 0, 10), batch(2, 2, 0, 20)].concat();
    let second_at = batch(0, 2, 0, 10).len() as u32;
    let index: Vec<u8> = [3u32.to_be_bytes(), second_at.to_be_bytes()].concat();
    let time: Vec<u8> = [&20i64.to_be_bytes()[..], &3u32.to_be_bytes()[..]].concat();
    [
        ("t-0/partition.metadata", format!("version: 0\ntopic_id: {ID}\n").into_bytes()),
        ("t-0/00000000000000000000.log", first),
        ("t-0/00000000000000000000.index", index),
        ("t-0/00000000000000000000.timeindex", time),
        ("t-0/00000000000000000004.log", batch(4, 3, 2, 30)),
        ("t-0/00000000000000000004.index", Vec::new()),
        ("t-0/leader-epoch-checkpoint", b"0\n2\n0 0\n2 4\n".to_vec()),
        ("recovery-point-offset-checkpoint", b"0\n1\nt 0 7\n".to_vec()),
    ]
    .into_iter()
    .map(|(path, bytes)| (path.to_string(), Bytes::from(bytes)))
    .collect()
}

fn end(files: &Files) -> i64 {
    let replayed = replay(files, &BTreeMap::new()).logs;
    assert_eq!(replayed.len(), 1);
    let (key, log) = replayed.first_key_value().unwrap();
    assert_eq!(key.topic.0.to_string(), ID);
    log.end.0.0
}

#[test]
fn valid_directory_replays_fully_and_scrubs_clean() {
    let files = valid();
    assert_eq!(end(&files), 7);
    assert_eq!(scrub(&files, 0), []);
}

#[test]
fn directory_without_a_topic_id_belongs_to_the_topic_of_its_name() {
    let mut files = valid();
    files.remove("t-0/partition.metadata");
    let topics = BTreeMap::from([("t".to_string(), TopicId(ID.parse().unwrap()))]);
    assert_eq!(replay(&files, &topics).logs, replay(&valid(), &BTreeMap::new()).logs);
}

#[test]
fn torn_batch_ends_the_log() {
    let mut files = valid();
    let path = "t-0/00000000000000000000.log";
    let mut bytes = files[path].to_vec();
    let last = bytes.len() - 1;
    bytes[last] ^= 1;
    files.insert(path.into(), bytes.into());
    assert_eq!(end(&files), 2);
    let found = scrub(&files, 0);
    assert!(found.iter().any(|r| r.path == path), "{found:?}");
    assert!(found.iter().any(|r| r.path.ends_with("4.log")), "{found:?}");
    assert!(found.iter().any(|r| r.path == "recovery-point-offset-checkpoint"), "{found:?}");
}

#[test]
fn bytes_beyond_next_segment_base_are_stale() {
    let mut files = valid();
    let path = "t-0/00000000000000000000.log";
    // An interrupted recovery copied this batch to the next segment but did not truncate it here. It may be
    // torn.
    let moved = batch(4, 3, 2, 30);
    for left in [moved.len(), moved.len() - 1] {
        let bytes = [batch(0, 2, 0, 10), batch(2, 2, 0, 20), moved[..left].to_vec()].concat();
        files.insert(path.into(), bytes.into());
        assert_eq!(end(&files), 7);
        let found = scrub(&files, 0);
        assert!(found.len() == 1 && found[0].path == path, "{found:?}");
    }
    // A batch that differs from the next segment's first batch is not a stale copy.
    let bytes = [batch(0, 2, 0, 10), batch(2, 2, 0, 20), batch(4, 2, 2, 31)].concat();
    files.insert(path.into(), bytes.into());
    assert_ne!(end(&files), 7);
}

#[test]
fn undone_truncation_applies_when_log_continued_in_new_segment() {
    let mut files = valid();
    let bytes = [batch(0, 2, 0, 10), batch(2, 2, 0, 20), batch(4, 2, 1, 25)].concat();
    files.insert("t-0/00000000000000000000.log".into(), bytes.into());
    assert_eq!(end(&files), 7);
    files.insert("t-0/00000000000000000004.log".into(), Bytes::new());
    assert_eq!(end(&files), 4);
}

#[test]
fn an_undone_truncation_counts_when_the_replacing_batch_has_a_lower_epoch() {
    let mut files = valid();
    let bytes = [batch(0, 2, 0, 10), batch(2, 2, 0, 20), batch(4, 2, 3, 25)].concat();
    files.insert("t-0/00000000000000000000.log".into(), bytes.into());
    assert_eq!(end(&files), 7);
}

#[test]
fn a_missing_segment_ends_the_log() {
    let mut files = valid();
    files.insert("t-0/00000000000000000000.log".into(), Bytes::from(batch(0, 2, 0, 10)));
    assert_eq!(end(&files), 2);
}

#[test]
fn log_without_first_segment_starts_at_next_one() {
    let mut files = valid();
    files.remove("t-0/00000000000000000000.log");
    let log = replay(&files, &BTreeMap::new()).logs.pop_first().unwrap().1;
    assert_eq!((log.start.0, log.end.0.0), (4, 7));
}

#[test]
fn metadata_batches_are_listed_from_log_start_offset() {
    let metadata = |(path, bytes): (String, Bytes)| (path.replace("t-0/", "__cluster_metadata-0/"), bytes);
    let mut files: Files = valid().into_iter().map(metadata).collect();
    let listed = |files: &Files| -> Vec<(i64, i64, i32)> {
        let batches = replay(files, &BTreeMap::new()).metadata.batches;
        batches.iter().map(|batch| (batch.base.0, batch.end.0, batch.epoch.0)).collect()
    };
    assert_eq!(listed(&files), [(0, 2, 0), (2, 4, 0), (4, 7, 2)]);
    let trimmed = Bytes::from_static(b"0\n1\n__cluster_metadata 0 2\n");
    files.insert("log-start-offset-checkpoint".into(), trimmed);
    assert_eq!(listed(&files), [(2, 4, 0), (4, 7, 2)]);
    assert_eq!(listed(&valid()), []);
}

#[test]
fn only_checksummed_bytes_after_recovery_point_may_be_corrupted() {
    let mut files = valid();
    assert!(unproven(&files).is_empty());
    files.insert("recovery-point-offset-checkpoint".into(), Bytes::from_static(b"0\n1\nt 0 2\n"));
    let (one, last) = (batch(0, 2, 0, 10).len() as u64, batch(4, 3, 2, 30).len() as u64);
    let expected = [
        (PathBuf::from("t-0/00000000000000000000.log"), one + 21..2 * one),
        (PathBuf::from("t-0/00000000000000000004.log"), 21..last),
    ];
    assert_eq!(unproven(&files), expected);
}

#[track_caller]
fn corrupt(path: &str, bytes: Vec<u8>) {
    let mut files = valid();
    files.insert(path.into(), bytes.into());
    let found = scrub(&files, 0);
    assert!(found.len() == 1 && found[0].path == path, "{found:?}");
}

#[test]
fn inconsistent_derived_files_are_found() {
    corrupt("t-0/00000000000000000000.index", [3u32.to_be_bytes(), 5u32.to_be_bytes()].concat());
    corrupt("t-0/00000000000000000000.index", [9u32.to_be_bytes(), 0u32.to_be_bytes()].concat());
    corrupt("t-0/00000000000000000000.index", vec![0; 7]);
    let entry =
        |timestamp: i64, offset: u32| [&timestamp.to_be_bytes()[..], &offset.to_be_bytes()[..]].concat();
    corrupt("t-0/00000000000000000000.timeindex", entry(19, 3));
    corrupt("t-0/00000000000000000000.timeindex", entry(20, 9));
    corrupt("t-0/leader-epoch-checkpoint", b"0\n3\n0 0\n2 4\n3 9\n".to_vec());
    corrupt("t-0/leader-epoch-checkpoint", b"0\n1\n0 0\n".to_vec());
    corrupt("recovery-point-offset-checkpoint", b"0\n1\nt 0 8\n".to_vec());
}

/// Builds a producer snapshot from entries of (ID, epoch, last sequence, last offset).
fn snapshot(entries: &[(i64, i16, i32, i64)]) -> Vec<u8> {
    let mut counted = (entries.len() as i32).to_be_bytes().to_vec();
    for (id, epoch, sequence, offset) in entries {
        counted.extend(id.to_be_bytes());
        counted.extend(epoch.to_be_bytes());
        counted.extend(sequence.to_be_bytes());
        counted.extend(offset.to_be_bytes());
        counted.extend([0; 24]);
    }
    [&1i16.to_be_bytes()[..], &records::batch::crc32c(&counted).to_be_bytes(), &counted].concat()
}

#[test]
fn inconsistent_producer_snapshots_are_found() {
    let path = |at: i64| format!("t-0/{at:020}.snapshot");
    let mut files = valid();
    // Append a batch from producer 5 that starts at sequence 2.
    let mut builder = BatchBuilder::new(Offset(7), LeaderEpoch(2)).producer(model::ProducerId(5), 1, 2);
    (0..3).for_each(|_| builder.push(Timestamp(40), None, Some(b"value")));
    let second = "t-0/00000000000000000004.log";
    let bytes = [&files[second][..], &builder.build()].concat();
    files.insert(second.into(), bytes.into());
    let found = |at: i64, bytes: Vec<u8>| {
        let mut files = files.clone();
        files.insert(path(at), bytes.into());
        scrub(&files, 0).into_iter().map(|file| file.path).collect::<Vec<_>>()
    };
    for (at, valid) in [(0, snapshot(&[])), (7, snapshot(&[])), (10, snapshot(&[(5, 1, 4, 9)]))] {
        assert_eq!(found(at, valid), Vec::<String>::new(), "at {at}");
    }
    for (at, corrupt) in [
        (10, snapshot(&[])),
        (10, snapshot(&[(5, 0, 4, 9)])),
        (10, snapshot(&[(5, 1, 4, 9), (6, 1, 0, 3)])),
        (7, snapshot(&[(5, 1, 4, 9)])),
        (11, snapshot(&[(5, 1, 4, 9)])),
        (10, Vec::new()),
        (10, vec![0; 56]),
        (10, snapshot(&[(5, 1, 4, 9)])[..55].to_vec()),
    ] {
        assert_eq!(found(at, corrupt), [path(at)], "at {at}");
    }
    // Entries for offsets below the first segment cannot be verified.
    files.remove("t-0/00000000000000000000.log");
    files.remove("t-0/00000000000000000000.index");
    files.remove("t-0/00000000000000000000.timeindex");
    files.insert("t-0/leader-epoch-checkpoint".into(), Bytes::from_static(b"0\n1\n2 4\n"));
    files.insert(path(10), snapshot(&[(5, 1, 4, 9), (6, 1, 0, 3)]).into());
    assert_eq!(scrub(&files, 0), []);
}

#[test]
fn marker_sets_the_epoch_of_a_snapshot_entry() {
    let is_consistent = |marker_epoch: i16, entry: (i64, i16, i32, i64)| {
        let of_producer = |base, epoch| {
            BatchBuilder::new(Offset(base), LeaderEpoch(2)).producer(model::ProducerId(5), epoch, 0)
        };
        let (mut files, second) = (valid(), "t-0/00000000000000000004.log");
        let mut bytes = files[second].to_vec();
        for mut builder in [of_producer(7, 1), of_producer(8, marker_epoch).control()] {
            builder.push(Timestamp(40), Some(&[0, 0, 0, 1]), Some(&[0; 6]));
            bytes.extend(builder.build());
        }
        files.insert(second.into(), bytes.into());
        files.insert("t-0/00000000000000000009.snapshot".into(), snapshot(&[entry]).into());
        scrub(&files, 0).is_empty()
    };
    assert!(is_consistent(1, (5, 1, 0, 7)) && is_consistent(2, (5, 2, -1, -1)));
    assert!(!is_consistent(1, (5, 1, -1, -1)) && !is_consistent(2, (5, 1, 0, 7)));
}

#[test]
fn epoch_without_batches_passes() {
    let mut files = valid();
    files.insert("t-0/leader-epoch-checkpoint".into(), Bytes::from_static(b"0\n3\n0 0\n2 4\n3 7\n"));
    assert_eq!(scrub(&files, 0), []);
}

/// The valid directory as a metadata log whose start offset has advanced to a snapshot.
fn with_snapshot() -> Files {
    let mut files: Files = valid()
        .into_iter()
        .filter(|(path, _)| {
            path != "recovery-point-offset-checkpoint" && !path.contains("/00000000000000000000")
        })
        .map(|(path, bytes)| (path.replace("t-0", "__cluster_metadata-0"), bytes))
        .collect();
    let epochs = Bytes::from_static(b"0\n1\n2 5\n");
    files.insert("__cluster_metadata-0/leader-epoch-checkpoint".into(), epochs);
    let starts = Bytes::from_static(b"0\n1\n__cluster_metadata 0 5\n");
    files.insert("log-start-offset-checkpoint".into(), starts);
    let level = records::metadata::FeatureLevelRecord { name: "metadata.version".into(), feature_level: 30 };
    let batches = records::snapshot::write([level.into()], LeaderEpoch(2), Timestamp(30), Timestamp(31));
    let snapshot: Vec<u8> = batches.flat_map(|batch| batch.expect("written")).collect();
    files.insert("__cluster_metadata-0/00000000000000000005-0000000002.checkpoint".into(), snapshot.into());
    files
}

#[test]
fn metadata_log_must_start_at_complete_snapshot() {
    let files = with_snapshot();
    assert_eq!(scrub(&files, 0), []);
    let path = files.keys().find(|path| path.ends_with(".checkpoint")).expect("the snapshot").clone();
    let whole = files[&path].clone();
    let found = |change: &dyn Fn(&mut Files)| {
        let mut files = files.clone();
        change(&mut files);
        let found = scrub(&files, 0);
        assert_eq!(found.len(), 1, "{found:?}");
        found[0].path.clone()
    };
    for len in [0, 30, whole.len() - 1] {
        assert_eq!(found(&|files| drop(files.insert(path.clone(), whole.slice(..len)))), path);
    }
    assert_eq!(found(&|files| drop(files.remove(&path))), "__cluster_metadata-0");
    let earlier = "__cluster_metadata-0/00000000000000000004-0000000002.checkpoint";
    let rename = |files: &mut Files| {
        files.remove(&path);
        files.insert(earlier.into(), whole.clone());
    };
    assert_eq!(found(&rename), "__cluster_metadata-0");
}

#[test]
fn start_over_marker_empties_log_and_fails_scrub() {
    let mut files = valid();
    let path = "t-0/00000000000000000009.start-over";
    files.insert(path.into(), Bytes::new());
    let log = replay(&files, &BTreeMap::new()).logs.pop_first().unwrap().1;
    assert_eq!((log.start.0, log.end.0.0), (9, 9));
    assert!(scrub(&files, 0).iter().any(|file| file.path == path));
}

#[test]
fn only_compacted_log_may_have_gaps_between_batches() {
    let path = "t-0/00000000000000000004.log";
    let mut files = valid();
    files.insert(path.into(), Bytes::from([batch(4, 1, 2, 30), batch(6, 1, 2, 30)].concat()));
    assert_eq!(end(&files), 5);
    let compacted = |(path, bytes): (String, Bytes)| (path.replace("t-0/", "__consumer_offsets-0/"), bytes);
    let mut files: Files = files.into_iter().map(compacted).collect();
    assert_eq!(end(&files), 7);
    files.remove("__consumer_offsets-0/00000000000000000004.log");
    files.insert("__consumer_offsets-0/00000000000000000005.log".into(), Bytes::from(batch(6, 1, 2, 30)));
    assert_eq!(end(&files), 4);
}

#[test]
fn a_listed_segment_that_is_cut_short_leaves_the_later_ones_to_a_repair() {
    let ends = |files: &Files| {
        let log = replay(files, &BTreeMap::new()).logs.pop_first().unwrap().1;
        (log.end.0.0, log.end_after_repair.map(|end| end.0.0))
    };
    let mut files = valid();
    files.insert("t-0/00000000000000000000.log".to_owned(), batch(0, 2, 0, 10).into());
    assert_eq!(ends(&files), (2, None));
    files.insert("t-0/segment-list.deleted".to_owned(), "0\n1\nsegment 0 4 146 - 0 intact\n".into());
    assert_eq!(ends(&files), (2, Some(7)));
}
