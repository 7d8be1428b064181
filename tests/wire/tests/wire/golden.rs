//! Checks that every record in logs and snapshots written by Apache Kafka decodes, and encodes to the same
//! bytes.
//!
//! * `testdata/kafka-4.1.0/metadata.log`: batches from `__cluster_metadata` of a single 4.1.0 node. They
//!   contain the first record of each type and version written during startup, topic operations and shutdown.
//! * `testdata/kafka-4.3.0/snapshot.checkpoint`: written by `RecordsSnapshotWriter` of 4.3.0 at
//!   kraft.version 0. It is snapshot 4711 of epoch 3, with a feature level, a topic and a config.
//! * `testdata/kafka-4.1.0/dynamic.checkpoint`: written by `kafka-storage format --standalone` of 4.1.0 at
//!   kraft.version 1.
//! * `testdata/kafka-4.3.0/consumer_offsets.log`: the whole `__consumer_offsets` of a 4.3.0 node with four
//!   groups. `classic` had a dynamic and a static member and was deleted. `alone` has no members. `old` has
//!   an offset whose retention time an old client set. `modern` uses the KIP-848 protocol.

use std::collections::BTreeSet;
use std::path::Path;

use bytes::Bytes;
use model::{LeaderEpoch, Timestamp};
use records::batch::{BatchHeader, check_crc, records, split};
use records::consumer_group::ConsumerRecord;
use records::control::ControlRecord;
use records::group::GroupRecord;
use records::metadata::MetadataRecord;
use records::snapshot::{self, Part, Reader};

fn stored(name: &str) -> Bytes {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata").join(name);
    Bytes::from(std::fs::read(path).unwrap())
}

/// Returns the batches, control records and metadata records of a snapshot.
fn snapshot(name: &str) -> (Vec<Bytes>, Vec<ControlRecord>, Vec<MetadataRecord>) {
    let batches: Vec<Bytes> = split(stored(name)).map(Result::unwrap).collect();
    let (mut reader, mut control_records, mut records) = (Reader::new(), Vec::new(), Vec::new());
    for batch in &batches {
        match reader.read(batch).unwrap() {
            Part::Control(more) => control_records.extend(more),
            Part::Data(batch) => records.extend(snapshot::metadata(&batch).unwrap()),
        }
    }
    reader.finish().unwrap();
    (batches, control_records, records)
}

#[test]
fn kafka_snapshot_round_trips() {
    let (batches, control_records, records) = snapshot("kafka-4.3.0/snapshot.checkpoint");
    let [ControlRecord::SnapshotHeader(header), ControlRecord::SnapshotFooter(_)] = &control_records[..]
    else {
        panic!("{control_records:?}");
    };
    assert_eq!(records.len(), 3);
    for (index, batch) in batches.iter().enumerate() {
        // Kafka stamps each batch with its creation time.
        let (last, now) =
            (header.last_contained_log_timestamp, BatchHeader::parse(batch).unwrap().max_timestamp);
        let mut written = snapshot::write(records.clone(), LeaderEpoch(3), Timestamp(last), now);
        assert_eq!(written.nth(index), Some(Ok(batch.clone())));
    }
}

#[test]
fn kafka_snapshot_with_voters_decodes() {
    let (_, control_records, records) = snapshot("kafka-4.1.0/dynamic.checkpoint");
    let kinds: Vec<i16> = control_records.iter().map(ControlRecord::kind).collect();
    assert_eq!(kinds, [3, 5, 6, 4]);
    assert_eq!(records, []);
}

#[test]
fn kafka_metadata_log_round_trips() {
    let mut seen = BTreeSet::new();
    for batch in split(stored("kafka-4.1.0/metadata.log")) {
        let batch = batch.unwrap();
        check_crc(&batch).unwrap();
        let control = BatchHeader::parse(&batch).unwrap().is_control();
        for record in records(&batch) {
            let record = record.unwrap();
            let value = record.value.clone().unwrap();
            if control {
                let decoded = ControlRecord::decode(&record).unwrap();
                assert_eq!(decoded.key()[..], record.key.unwrap()[..]);
                assert_eq!(decoded.value().unwrap(), value, "{decoded:?}");
                continue;
            }
            let decoded = MetadataRecord::decode(value.clone()).unwrap();
            let version = i16::from(value[2]);
            assert_eq!(decoded.encode_at(version).unwrap(), value, "{decoded:?}");
            // Kafka 4.1 has no cordoned directories, so it registers brokers at version 3. Kafka 4.3 uses
            // version 4.
            let register = matches!(decoded, MetadataRecord::RegisterBroker(_));
            assert_eq!(decoded.version(), if register { 4 } else { version }, "{decoded:?}");
            seen.insert((decoded.record_type(), version));
        }
    }
    let expected = [
        (0, 3),
        (2, 0),
        (3, 2),
        (4, 0),
        (5, 2),
        (12, 0),
        (17, 0),
        (17, 1),
        (20, 0),
        (23, 0),
        (24, 0),
        (27, 0),
    ];
    assert_eq!(seen, BTreeSet::from(expected));
}

#[test]
fn kafka_offsets_log_round_trips() {
    let mut seen = BTreeSet::new();
    let mut last = None;
    for batch in split(stored("kafka-4.3.0/consumer_offsets.log")) {
        for record in records(&batch.unwrap()) {
            let record = record.unwrap();
            let decoded = GroupRecord::decode(record.key.clone().unwrap(), record.value.clone()).unwrap();
            assert_eq!(decoded.encode(), Ok((record.key.unwrap(), record.value.clone())), "{decoded:?}");
            let consumer = ConsumerRecord::decode(&decoded).unwrap().map(|record| record.encode().unwrap());
            assert_eq!(consumer, (decoded.kind() >= 3).then(|| decoded.clone()));
            let version = record.value.map(|value| i16::from_be_bytes([value[0], value[1]]));
            seen.insert((decoded.kind(), version));
            last = Some(decoded);
        }
    }
    // Type 0 was written before 0.9 only.
    let known = [(1, None), (1, Some(1)), (1, Some(4)), (2, None), (2, Some(3))];
    assert_eq!(seen.iter().filter(|(kind, _)| *kind < 3).copied().collect::<Vec<_>>(), known);
    assert!(seen.iter().any(|(kind, _)| *kind >= 3), "expected records of the newer protocol: {seen:?}");
    assert!(matches!(last, Some(GroupRecord::Group(key, None)) if key.group == "classic"));
}
