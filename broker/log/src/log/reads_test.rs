//! Tests of reads and of searches by time.

use super::*;

/// An index entry points to the preceding batch, which may be equally large.
#[test]
fn read_of_large_batch_skips_preceding_batch() {
    let disk = MemoryDisk::default();
    let mut log = fresh(&disk);
    let long = vec![7u8; 200_000];
    let batches = [0, 2, 4, 6].map(|base| {
        let mut builder = BatchBuilder::new(Offset(base), LeaderEpoch(0));
        builder.push(Timestamp(1), None, Some(&long[..]));
        builder.push(Timestamp(1), None, Some(b"short"));
        let bytes = builder.build();
        AppendBatch::whole(BatchHeader::parse(&bytes).unwrap(), bytes)
    });
    finish(log.append(&batches)).unwrap();
    for batch in &batches {
        let before = disk.bytes_read();
        assert_eq!(read(&log, batch.header.base_offset.0, 250_000, false), batch.head);
        let read = disk.bytes_read() - before;
        assert!(read < 280_000, "{read} bytes at {}", batch.header.base_offset);
    }
}

#[test]
fn corrupt_offset_index_does_not_change_read_results() {
    let disk = MemoryDisk::default();
    let config = LogConfig { index_interval_bytes: 0, ..LogConfig::default() };
    let mut log = open(&disk, &config, Recovery::default());
    for timestamp in 0..20 {
        append(&mut log, 0, timestamp, b"x");
    }
    let end = finish(log.close()).unwrap();
    let index = "t-0/00000000000000000000.index";
    let good = disk.content(index).unwrap();
    assert_eq!(good.len(), 19 * 8);
    let mut bad = good.clone();
    // Every entry but the last points 5 bytes further.
    bad.chunks_exact_mut(8).take(18).for_each(|entry| entry[7] = entry[7].wrapping_add(5));
    disk.put(index, &bad);
    let recovery = Recovery { clean: true, recovery_point: end, ..Recovery::default() };
    let log = open(&disk, &config, recovery);
    for offset in 0..20 {
        let bytes = read(&log, offset, 1, true);
        assert_eq!(BatchHeader::parse(&bytes).unwrap().base_offset, Offset(offset));
        let found = finish(log.offset_for_timestamp(Timestamp(offset)).read()).unwrap().unwrap();
        assert_eq!(found.offset, Offset(offset));
    }
}

#[test]
fn read_skips_compacted_gap() {
    let disk = MemoryDisk::default();
    let mut log = fresh(&disk);
    append(&mut log, 0, 0, b"x");
    finish(log.append(&[batch(10, 0, 0, b"y"), batch(20, 0, 0, b"z")])).unwrap();
    assert_eq!(log.end(), LogEnd(Offset(21)));
    for (from, base) in [(0, 0), (1, 10), (10, 10), (11, 20), (20, 20)] {
        let bytes = read(&log, from, 1, true);
        assert_eq!(BatchHeader::parse(&bytes).unwrap().base_offset, Offset(base), "from {from}");
    }
    drop(log);
    assert_eq!(fresh(&disk).end(), LogEnd(Offset(21)));
}

#[test]
fn undecodable_batch_does_not_fail_timestamp_search() {
    let disk = MemoryDisk::default();
    let mut log = fresh(&disk);
    append(&mut log, 0, 1, b"x");
    let whole = batch(1, 0, 50, b"not gzip");
    let mut header = whole.header;
    header.attributes = header.attributes.with_compression(Compression::Gzip);
    header.crc = header.computed_crc(&whole.head[HEADER_LEN..]);
    let (head, rest) = header.pieces(&whole.head);
    finish(log.append(&[AppendBatch { header, head, rest }])).unwrap();
    append(&mut log, 0, 60, b"y");
    for (target, offset) in [(1, 0), (2, 1), (50, 1), (51, 2)] {
        let found = finish(log.offset_for_timestamp(Timestamp(target)).read()).unwrap().unwrap();
        assert_eq!(found.offset, Offset(offset), "at {target}");
    }
}
