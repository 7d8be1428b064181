//! Tests that recompression between any two codecs preserves the records.

use super::super::{BatchBuilder, Record, check_crc, records};
use super::*;
use crate::compression::CompressionError;
use model::{ProducerId, Timestamp};
use proptest::prelude::*;

const ALL: [Compression; 5] =
    [Compression::None, Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd];

fn batch(codec: Compression, lens: &[usize]) -> Bytes {
    let mut builder = BatchBuilder::produced().compression(codec).producer(ProducerId(7), 1, 20);
    for (at, len) in lens.iter().enumerate() {
        builder.push(Timestamp(at as i64), None, Some(&vec![at as u8; *len]));
    }
    builder.build()
}

/// Recompresses the batch in steps of `step_bytes`.
fn recompressed(batch: &Bytes, to: Compression, step_bytes: usize) -> Result<Bytes, BatchError> {
    let mut recompression = Recompression::new(BatchHeader::parse(batch)?, batch, to)?;
    while !recompression.step(step_bytes)? {}
    Ok(recompression.finish())
}

fn read(batch: &Bytes) -> Result<Vec<Record>, BatchError> {
    records(batch).collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(16))]

    #[test]
    fn recompression_preserves_records_and_header(
        lens in prop::collection::vec(0..20_000usize, 1..8),
        step_bytes in 1..100_000usize,
    ) {
        for (from, to) in ALL.iter().flat_map(|from| ALL.map(|to| (*from, to))) {
            let before = batch(from, &lens);
            let after = recompressed(&before, to, step_bytes).unwrap();
            prop_assert_eq!(check_crc(&after), Ok(()));
            prop_assert_eq!(read(&after), read(&before), "{} to {}", from.name(), to.name());
            let (old, new) = (BatchHeader::parse(&before).unwrap(), BatchHeader::parse(&after).unwrap());
            prop_assert_eq!(new.compression(), to);
            let BatchHeader { length, crc, attributes, .. } = old;
            prop_assert_eq!(BatchHeader { length, crc, attributes, ..new }, old);
        }
    }
}

#[test]
fn output_size_of_compression_bomb_is_visible_between_steps() {
    let bomb = batch(Compression::Zstd, &[50_000_000]);
    assert!(bomb.len() < 100_000);
    let header = BatchHeader::parse(&bomb).unwrap();
    let mut recompression = Recompression::new(header, &bomb, Compression::None).unwrap();
    assert_eq!(recompression.step(1_000_000), Ok(false));
    assert!((1_000_000..1_100_000).contains(&recompression.batch_len()), "{}", recompression.batch_len());
    assert_eq!(recompression.read_bytes() as usize, recompression.batch_len() - HEADER_LEN);
}

#[test]
fn truncated_payload_is_an_error() {
    for from in &ALL[1..] {
        let whole = batch(*from, &[1_000, 2_000]);
        let mut cut = BatchHeader::parse(&whole).unwrap();
        cut.length -= 5;
        let mut short = whole.to_vec();
        short.truncate(cut.total_len());
        short[..HEADER_LEN].copy_from_slice(&cut.to_bytes());
        let malformed = BatchError::Compression(CompressionError::Malformed(*from));
        assert_eq!(recompressed(&short.into(), Compression::None, 1 << 20), Err(malformed));
    }
}
