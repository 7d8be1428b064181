//! Tests of the producer snapshot format, including Kafka's own bytes and corrupt files.

use super::*;
use proptest::prelude::*;

fn kept(last_sequence: i32, last_offset: i64, offset_delta: i32, timestamp: i64) -> BatchMetadata {
    BatchMetadata {
        last_sequence,
        last_offset: Offset(last_offset),
        offset_delta,
        timestamp: Timestamp(timestamp),
    }
}

fn table(producers: impl IntoIterator<Item = (i64, Producer)>) -> Producers {
    let producers = producers.into_iter().map(|(id, producer)| (ProducerId(id), producer));
    Producers::from_snapshot(producers.collect(), Offset(1000))
}

fn listed(table: &Producers) -> Vec<(ProducerId, Producer)> {
    table.iter().map(|(id, producer)| (id, producer.clone())).collect()
}

/// A producer with these batches.
fn producer_with(epoch: i16, batches: &[BatchMetadata]) -> Producer {
    let timestamp = batches.last().map_or(Timestamp::NONE, |last| last.timestamp);
    let mut producer = Producer { epoch, timestamp, ..Producer::default() };
    batches.iter().for_each(|batch| producer.cache_batch(*batch));
    producer
}

/// Three producers: one with a batch, one in a transaction, and one with only a marker.
fn golden() -> Producers {
    let simple = Producer {
        epoch: 3,
        batches: vec![kept(41, 170, 4, 1_700_000_000_123)],
        timestamp: Timestamp(1_700_000_000_123),
        ..Producer::default()
    };
    let open = Producer {
        epoch: 0,
        batches: vec![kept(i32::MAX, 5_000_000_000, 0, 77)],
        coordinator_epoch: 9,
        timestamp: Timestamp(77),
        transaction: Some(Offset(4_999_999_990)),
    };
    let marked =
        Producer { epoch: i16::MAX, coordinator_epoch: 2, timestamp: Timestamp(88), ..Producer::default() };
    table([(1000, simple), (1001, open), (i64::MAX, marked)])
}

#[test]
fn snapshot_matches_kafka_format() {
    // The output of Apache Kafka 4.1.0's `ProducerStateManager.writeSnapshot` for these producers.
    let golden_file = include_str!("golden.hex").trim();
    let bytes: String = encode(&golden()).iter().map(|byte| format!("{byte:02x}")).collect();
    assert_eq!(bytes, golden_file);
}

#[test]
fn earlier_batches_are_encoded_before_last_batch() {
    let producer = producer_with(1, &[kept(0, 5, 0, 10), kept(3, 8, 2, 12), kept(4, 20, 0, 11)]);
    let before = table([(6, Producer::default()), (7, producer)]);
    let bytes = encode(&before);
    assert_eq!(bytes.len(), ENTRIES_AT + 4 * ENTRY_LEN);
    assert_eq!(listed(&decode(&bytes, Offset(21)).expect("whole")), listed(&before));
    // A producer's last entry holds its last batch, because Kafka's reader keeps that entry.
    let last = read(&bytes[bytes.len() - ENTRY_LEN..]);
    assert_eq!((last.0, last.1.last_sequence()), (ProducerId(7), 4));
}

#[test]
fn non_consecutive_entry_replaces_earlier_entries() {
    let one = |epoch, batch: BatchMetadata| producer_with(epoch, &[batch]);
    for (first, second) in [
        (one(0, kept(5, 5, 0, 1)), one(1, kept(0, 6, 0, 2))),
        (one(0, kept(5, 50, 0, 1)), one(0, kept(6, 50, 0, 2))),
    ] {
        let mut bytes = encode(&table([(1, first)])).to_vec();
        bytes.extend_from_slice(&encode(&table([(1, second.clone())]))[ENTRIES_AT..]);
        bytes[COUNT_AT..ENTRIES_AT].copy_from_slice(&2i32.to_be_bytes());
        let crc = crc32c(&bytes[COUNT_AT..]);
        bytes[CRC_AT..COUNT_AT].copy_from_slice(&crc.to_be_bytes());
        assert_eq!(listed(&decode(&bytes, Offset(60)).expect("whole")), [(ProducerId(1), second)]);
    }
}

#[test]
fn empty_table_encodes_to_ten_bytes() {
    let bytes = encode(&Producers::default());
    assert_eq!(bytes.len(), ENTRIES_AT);
    assert!(decode(&bytes, Offset(3)).expect("whole").is_empty());
}

#[test]
fn corrupt_snapshot_is_rejected() {
    let bytes = encode(&golden()).to_vec();
    for len in 0..bytes.len() {
        assert!(decode(&bytes[..len], Offset(0)).is_none(), "truncated to {len}");
    }
    for at in 0..bytes.len() {
        let mut corrupted = bytes.clone();
        corrupted[at] ^= 0x10;
        assert!(decode(&corrupted, Offset(0)).is_none(), "at {at}");
    }
    assert!(decode(&vec![0; bytes.len()], Offset(0)).is_none(), "a zero-filled file");
    // A count that exceeds the entries, with a valid checksum.
    let mut corrupted = bytes;
    corrupted[COUNT_AT..ENTRIES_AT].copy_from_slice(&4i32.to_be_bytes());
    let crc = crc32c(&corrupted[COUNT_AT..]);
    corrupted[CRC_AT..COUNT_AT].copy_from_slice(&crc.to_be_bytes());
    assert!(decode(&corrupted, Offset(0)).is_none());
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn decode_of_arbitrary_bytes_never_panics(bytes in prop::collection::vec(any::<u8>(), 0..200), has_valid_header in any::<bool>()) {
        let mut bytes = bytes;
        if has_valid_header && bytes.len() >= ENTRIES_AT {
            let count = ((bytes.len() - ENTRIES_AT) / ENTRY_LEN) as i32;
            bytes[COUNT_AT..ENTRIES_AT].copy_from_slice(&count.to_be_bytes());
            let crc = crc32c(&bytes[COUNT_AT..]);
            bytes[CRC_AT..COUNT_AT].copy_from_slice(&crc.to_be_bytes());
            bytes[..CRC_AT].copy_from_slice(&VERSION.to_be_bytes());
        }
        let read = decode(&bytes, Offset(0));
        prop_assert_eq!(read.is_some(), has_valid_header && bytes.len() >= ENTRIES_AT);
        if let Some(table) = read {
            // Any decoded table must round-trip.
            let again = decode(&encode(&table), Offset(0)).expect("just written");
            prop_assert_eq!(encode(&again), encode(&table));
        }
    }
}

#[test]
fn last_batch_keeps_its_timestamp_after_a_marker() {
    let mut producer = Producer { epoch: 0, timestamp: Timestamp(9), ..Producer::default() };
    producer.cache_batch(kept(0, 0, 0, 1));
    producer.cache_batch(kept(1, 1, 0, 2));
    let table = Producers::from_snapshot([(ProducerId(7), producer.clone())].into(), Offset(3));
    assert_eq!(decode(&encode(&table), Offset(3)).unwrap().get(ProducerId(7)), Some(&producer));
}
