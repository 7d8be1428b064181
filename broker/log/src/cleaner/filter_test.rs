//! Tests of the compaction rules for single batches.

use super::*;
use crate::cleaner::DedupeBuffer;
use model::Offset;
use records::batch::{Compression, HEADER_LEN};
use records::control::{ControlRecord, EndTxnMarker};

const RETENTION_MS: i64 = 100;

/// A filter at `now` for a dirty part that ends at 1000, and in which these keys have these last offsets.
fn filter(now: i64, keys: &[(&str, i64)], producers: &Producers) -> Filter {
    let mut map = OffsetMap::new(DedupeBuffer { bytes: 1 << 16, load: 0.5 }, 100, 1);
    keys.iter().for_each(|(key, offset)| assert!(map.put(key.as_bytes(), Offset(*offset))));
    let lasts = LastBatches::below(Offset(1000), producers);
    Filter::new(map, Offset(1000), lasts, Timestamp(now), RETENTION_MS)
}

fn batch(builder: BatchBuilder, records: &[(&str, Option<&str>)]) -> Bytes {
    let mut builder = builder;
    for (key, value) in records {
        let key = Some(key.as_bytes()).filter(|key| !key.is_empty());
        builder.push(Timestamp(7), key, value.map(str::as_bytes));
    }
    builder.build()
}

fn at(offset: i64) -> BatchBuilder {
    BatchBuilder::new(Offset(offset), LeaderEpoch(0))
}

fn marker(builder: BatchBuilder, record: &ControlRecord) -> Bytes {
    let mut builder = builder.control();
    builder.push(Timestamp(7), Some(&record.key()), Some(&record.value().unwrap()));
    builder.build()
}

fn pass(filter: &mut Filter, batch: &Bytes) -> Retained {
    filter.filter_batch(&BatchHeader::parse(batch).unwrap(), batch).unwrap()
}

fn header(left: &Retained) -> BatchHeader {
    let Retained::Part(part) = left else { panic!("{left:?}") };
    BatchHeader::parse(part).unwrap()
}

fn offsets(left: &Retained) -> Vec<i64> {
    let Retained::Part(part) = left else { panic!("{left:?}") };
    records(part).map(|record| record.unwrap().offset.0).collect()
}

/// A filter that has seen the first batch of the epoch.
fn filter_after_first_batch(now: i64, keys: &[(&str, i64)], producers: &Producers) -> Filter {
    let mut filter = filter(now, keys, producers);
    pass(&mut filter, &batch(at(0), &[("", None)]));
    filter
}

#[test]
fn last_record_of_key_keeps_its_offset() {
    let mut filter = filter_after_first_batch(0, &[("a", 12), ("b", 20)], &Producers::default());
    let batch = batch(
        at(10),
        &[("a", Some("1")), ("b", Some("2")), ("a", Some("3")), ("", Some("4")), ("c", Some("5"))],
    );
    assert_eq!(offsets(&pass(&mut filter, &batch)), [12, 14], "c is not in the dirty part");
}

#[test]
fn records_beyond_offset_map_are_retained() {
    let mut filter = filter_after_first_batch(0, &[("a", 999)], &Producers::default());
    let batch = batch(at(998), &[("a", None), ("a", Some("1")), ("a", None), ("", Some("2"))]);
    assert_eq!(offsets(&pass(&mut filter, &batch)), [999, 1000, 1001]);
    let emptied = emptied(&BatchHeader::parse(&self::batch(at(1002), &[("a", None)])).unwrap());
    assert_eq!(pass(&mut filter, &emptied), Retained::Whole);
}

#[test]
fn tombstone_is_retained_until_horizon_set_by_first_cleaning() {
    let none = Producers::default();
    let first =
        pass(&mut filter_after_first_batch(50, &[], &none), &batch(at(10), &[("a", None), ("b", Some("1"))]));
    assert_eq!(header(&first).delete_horizon(), Some(Timestamp(50 + RETENTION_MS)));
    let Retained::Part(first) = first else { unreachable!() };
    assert_eq!(
        pass(&mut filter_after_first_batch(149, &[], &none), &first),
        Retained::Whole,
        "the horizon is set only once"
    );
    let last = pass(&mut filter_after_first_batch(150, &[], &none), &first);
    assert_eq!(offsets(&last), [11]);
    assert_eq!(header(&last).delete_horizon(), Some(Timestamp(150)));
    assert_eq!(
        records(&first).next().unwrap().unwrap().timestamp,
        Timestamp(7),
        "the record's timestamp is unchanged"
    );
}

#[test]
fn last_batch_of_producer_is_retained_for_its_sequence_numbers() {
    let producer = |offset, sequence| at(offset).producer(ProducerId(5), 2, sequence);
    let before = batch(producer(10, 0), &[("a", Some("1"))]);
    let last = batch(producer(11, 1), &[("a", Some("2")), ("a", Some("3"))]);
    let mut producers = Producers::default();
    for batch in [&before, &last] {
        producers.apply(&BatchHeader::parse(batch).unwrap(), None);
    }
    let mut filter = filter_after_first_batch(0, &[("a", 20)], &producers);
    assert_eq!(pass(&mut filter, &before), Retained::Nothing);
    let emptied = pass(&mut filter, &last);
    let left = header(&emptied);
    assert_eq!((left.record_count, left.last_sequence(), left.last_offset()), (0, 2, Offset(12)));
    let Retained::Part(emptied) = emptied else { unreachable!() };
    assert_eq!(pass(&mut filter, &emptied), Retained::Whole);
    // The producer has written a later batch, or has expired.
    assert_eq!(
        pass(&mut filter_after_first_batch(0, &[("a", 20)], &Producers::default()), &emptied),
        Retained::Nothing
    );
}

#[test]
fn last_batch_in_cleaned_range_is_retained_despite_later_batches() {
    let sent =
        [5, 10, 1005].map(|offset| batch(at(offset).producer(ProducerId(5), 2, 0), &[("a", Some("1"))]));
    let headers = [0, 1, 2].map(|index| BatchHeader::parse(&sent[index]).unwrap());
    let mut producers = Producers::default();
    headers.iter().for_each(|header| producers.apply(header, None));
    let mut lasts = LastBatches::below(Offset(1000), &producers);
    assert!(
        lasts.contains(&headers[0]) && lasts.contains(&headers[1]),
        "the last batch in the range is not known yet"
    );
    headers[..2].iter().for_each(|header| lasts.update(header));
    assert!(!lasts.contains(&headers[0]) && lasts.contains(&headers[1]));
}

#[test]
fn first_batch_of_leader_epoch_is_retained() {
    let mut filter = filter(0, &[("a", 20)], &Producers::default());
    let in_epoch =
        |epoch, offset| batch(BatchBuilder::new(Offset(offset), LeaderEpoch(epoch)), &[("a", Some("1"))]);
    let kept = [(0, 10), (0, 11), (3, 12), (3, 13)].map(|(epoch, offset)| {
        let left = pass(&mut filter, &in_epoch(epoch, offset));
        left != Retained::Nothing
    });
    assert_eq!(kept, [true, false, true, false]);
}

#[test]
fn a_commit_marker_outlives_its_transaction() {
    let end = ControlRecord::Commit(EndTxnMarker { coordinator_epoch: 1 });
    let of = |offset| at(offset).producer(ProducerId(5), 2, 0).transactional();
    let data = batch(of(10), &[("a", Some("1"))]);
    let end = marker(of(11), &end);
    let none = Producers::default();
    let mut filter = filter_after_first_batch(0, &[("a", 20)], &none);
    assert_eq!(pass(&mut filter, &data), Retained::Nothing);
    assert_eq!(pass(&mut filter, &end), Retained::Whole, "the transaction had records until this cleaning");
    let due = pass(&mut filter_after_first_batch(0, &[], &none), &end);
    assert_eq!(header(&due).delete_horizon(), Some(Timestamp(RETENTION_MS)));
    let Retained::Part(due) = due else { unreachable!() };
    assert_eq!(pass(&mut filter_after_first_batch(99, &[], &none), &due), Retained::Whole);
    assert_eq!(pass(&mut filter_after_first_batch(100, &[], &none), &due), Retained::Nothing);
    // If only the marker holds the producer's epoch, its header is kept to fence older epochs.
    let mut producers = Producers::default();
    producers.apply(&BatchHeader::parse(&end).unwrap(), Marker::read(&end));
    assert_eq!(header(&pass(&mut filter_after_first_batch(100, &[], &producers), &due)).producer_epoch, 2);
}

#[test]
fn record_with_marker_key_does_not_supersede_marker() {
    let end = ControlRecord::Commit(EndTxnMarker { coordinator_epoch: 1 });
    let key = end.key();
    let mut map = OffsetMap::new(DedupeBuffer { bytes: 1 << 16, load: 0.5 }, 100, 1);
    assert!(map.put(&key, Offset(20)));
    let mut filter = Filter::new(map, Offset(1000), LastBatches::default(), Timestamp(0), RETENTION_MS);
    let of = |offset| at(offset).producer(ProducerId(5), 2, 0).transactional();
    pass(&mut filter, &batch(of(10), &[("a", Some("1"))]));
    assert_eq!(pass(&mut filter, &marker(of(11), &end)), Retained::Whole);
}

#[test]
fn control_records_that_end_no_transaction_stay() {
    let footer = ControlRecord::SnapshotFooter(Default::default());
    let batch = marker(at(10), &footer);
    assert_eq!(
        pass(&mut filter_after_first_batch(1 << 40, &[], &Producers::default()), &batch),
        Retained::Whole
    );
}

#[test]
fn transactional_tombstone_expires_unless_an_earlier_release_cleaned_it() {
    let filter = |now| filter_after_first_batch(now, &[], &Producers::default());
    let tombstone = batch(at(10).producer(ProducerId(5), 2, 0).transactional(), &[("a", None)]);
    let Retained::Part(due) = pass(&mut filter(0), &tombstone) else { panic!("no delete horizon") };
    assert_eq!(pass(&mut filter(RETENTION_MS).dirty_from(Offset(20)), &due), Retained::Nothing);
    assert_eq!(pass(&mut filter(0).dirty_from(Offset(20)), &tombstone), Retained::Whole);
}

#[test]
fn invalid_compressed_batches_do_not_fail_cleaning() {
    let compressed = |timestamp: i64| {
        let mut builder = at(10).compression(Compression::Gzip);
        builder.push(Timestamp(100), Some(b"a"), None);
        builder.push(Timestamp(100), Some(b"b"), Some(b"x"));
        let batch = builder.build();
        let mut header = BatchHeader::parse(&batch).unwrap();
        header.base_timestamp = Timestamp(timestamp);
        header.crc = header.computed_crc(&batch[HEADER_LEN..]);
        (header, batch)
    };
    // Invalid timestamps.
    let (odd, batch) = compressed(-5);
    let odd = Bytes::from([&odd.to_bytes()[..], &batch[HEADER_LEN..]].concat());
    let mut filter = filter_after_first_batch(0, &[("b", 20)], &Producers::default());
    let left = pass(&mut filter, &odd);
    let Retained::Part(part) = &left else { panic!("{left:?}") };
    assert_eq!(records(part).next().unwrap().unwrap().timestamp, Timestamp::NONE);
    // A payload that cannot be decompressed.
    let (mut header, _) = compressed(0);
    let garbage = [7; 9];
    header.length = (HEADER_LEN - 12 + garbage.len()) as i32;
    header.crc = header.computed_crc(&garbage);
    let unread = Bytes::from([&header.to_bytes()[..], &garbage].concat());
    assert_eq!(pass(&mut filter, &unread), Retained::Whole);
}

/// A gzip batch at offset 5 that sets the key `a`, with `edit` applied to its payload.
fn gzip_value(edit: impl Fn(&mut Vec<u8>)) -> Bytes {
    let whole = batch(at(5).compression(Compression::Gzip), &[("a", Some("secret"))]);
    let mut payload = whole[HEADER_LEN..].to_vec();
    edit(&mut payload);
    crate::scan::tests::with_payload(BatchHeader::parse(&whole).unwrap(), &payload)
}

fn expired_tombstone(offset: i64) -> Bytes {
    batch(at(offset).delete_horizon(Timestamp(10)), &[("a", None)])
}

#[test]
fn tombstones_after_an_unreadable_batch_stay() {
    let mut filter = filter_after_first_batch(50, &[], &Producers::default());
    assert_eq!(pass(&mut filter, &expired_tombstone(2)), Retained::Nothing);
    assert_eq!(filter.skipped(), None);
    assert_eq!(pass(&mut filter, &gzip_value(|payload| payload.truncate(12))), Retained::Whole);
    assert_eq!(pass(&mut filter, &expired_tombstone(10)), Retained::Whole);
    assert!(matches!(filter.skipped(), Some(Skipped { offset: Offset(5), error: Some(_) })));
}

#[test]
fn padded_gzip_in_the_dirty_part_is_compacted_or_gets_standard_framing() {
    let padded = gzip_value(|payload| payload.extend([0; 8]));
    assert_eq!(
        pass(&mut filter_after_first_batch(50, &[("a", 10)], &Producers::default()), &padded),
        Retained::Nothing
    );
    let mut filter = filter_after_first_batch(50, &[], &Producers::default());
    assert_eq!(pass(&mut filter, &padded), Retained::Part(gzip_value(|_| {})));
    assert_eq!(filter.skipped(), None);
}

#[test]
fn tombstones_stay_after_padded_gzip_that_an_earlier_cleaner_left() {
    let mut filter = filter_after_first_batch(50, &[], &Producers::default()).dirty_from(Offset(20));
    assert_eq!(pass(&mut filter, &gzip_value(|payload| payload.extend([0; 8]))), Retained::Whole);
    assert_eq!(pass(&mut filter, &expired_tombstone(10)), Retained::Whole);
    assert_eq!(filter.skipped(), Some(Skipped { offset: Offset(5), error: None }));
}

#[test]
fn an_expired_tombstone_can_be_kept() {
    for keeps in [false, true] {
        let mut filter = filter_after_first_batch(1000, &[], &Producers::default()).keeping_tombstones(keeps);
        assert_eq!(matches!(pass(&mut filter, &expired_tombstone(10)), Retained::Whole), keeps);
    }
}
