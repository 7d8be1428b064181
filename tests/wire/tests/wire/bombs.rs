//! Tests that the decompressed size of a batch determines neither the memory nor the work needed to process
//! it.
//!
//! Zstandard allocates in C and bypasses the counting allocator. A separate test next to
//! `records::batch::Timeline` bounds its window.

use bytes::Bytes;
use model::{LeaderEpoch, Offset, Timestamp};
use records::batch::{
    BatchBuilder, BatchError, Compression, HEADER_LEN, LENGTH_PREFIX_LEN, RecordInfo, Timeline,
    records_capped,
};
use records::compression::CompressionError;
use tidemark_wire_tests::allocator::counted;

const ALL: [Compression; 4] = [Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd];

/// The decompressed size of a bomb.
const BOMB_LEN: usize = 6 << 20;

/// The decompression limit.
const LIMIT: usize = 4 << 20;

/// The memory limit for scanning a bomb of any size.
const FIXED: usize = 512 << 10;

fn bomb(codec: Compression) -> Bytes {
    let mut builder = BatchBuilder::new(Offset(0), LeaderEpoch(0)).compression(codec);
    builder.push(Timestamp(1), None, Some(&vec![0; BOMB_LEN]));
    builder.push(Timestamp(2), None, None);
    let bomb = builder.build();
    assert!(bomb.len() < BOMB_LEN / 15, "{} compresses it to {} bytes", codec.name(), bomb.len());
    bomb
}

#[test]
fn bomb_is_scanned_in_fixed_memory_up_to_the_limit() {
    let rejected = Some(Err(BatchError::Compression(CompressionError::TooLarge { cap_bytes: LIMIT })));
    for codec in ALL {
        let bomb = bomb(codec);
        let (last, allocated) = counted(|| Timeline::new(&bomb, LIMIT as u64).unwrap().last());
        assert_eq!(last, rejected, "{}", codec.name());
        assert!(allocated <= FIXED, "{}: {allocated} bytes", codec.name());
        let (seen, allocated) = counted(|| Timeline::new(&bomb, 2 * LIMIT as u64).unwrap().last());
        let last = RecordInfo { offset: Offset(1), timestamp: Timestamp(2), has_key: false };
        assert_eq!(seen, Some(Ok(last)), "{}", codec.name());
        assert!(allocated <= FIXED, "{}: {allocated} bytes", codec.name());
    }
}

#[test]
fn bomb_records_allocate_within_the_cap() {
    const CAP: usize = 1 << 20;
    for codec in ALL {
        let bomb = bomb(codec);
        let (last, allocated) = counted(|| records_capped(&bomb, CAP).last());
        let rejected = BatchError::Compression(CompressionError::TooLarge { cap_bytes: CAP });
        assert_eq!(last, Some(Err(rejected)), "{}", codec.name());
        // The output buffer doubles as it grows: up to twice the cap, plus the same again for all earlier
        // sizes.
        assert!(allocated <= 4 * CAP + FIXED, "{}: {allocated} bytes", codec.name());
    }
}

#[test]
fn raw_snappy_block_is_subject_to_the_limit() {
    let bomb = bomb(Compression::Snappy);
    let body = snappy_block_of_zeros(64 << 20);
    let mut header = records::batch::BatchHeader::parse(&bomb).unwrap();
    header.attributes = header.attributes.with_compression(Compression::Snappy);
    header.length = (HEADER_LEN - LENGTH_PREFIX_LEN + body.len()) as i32;
    let batch = [&header.to_bytes()[..], &body].concat();
    let (last, allocated) = counted(|| Timeline::new(&batch, u64::MAX).unwrap().last());
    assert!(
        matches!(last, Some(Err(BatchError::Compression(CompressionError::TooLarge { .. })))),
        "{last:?}"
    );
    assert!(allocated <= FIXED, "{allocated} bytes");
}

/// A raw snappy block: the length, one literal zero, then 64-byte copies at distance 1.
fn snappy_block_of_zeros(len: u32) -> Vec<u8> {
    let mut block: Vec<u8> =
        vec![len as u8 | 0x80, (len >> 7) as u8 | 0x80, (len >> 14) as u8 | 0x80, (len >> 21) as u8];
    assert!(len >> 28 == 0);
    block.extend([0, 0]);
    for _ in 0..len.div_ceil(64) {
        block.extend([(63 << 2) | 2, 1, 0]);
    }
    block
}
