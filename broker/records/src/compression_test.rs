//! Tests of each codec: round trips, the output of other writers, and inputs that declare a false size.

use super::*;
use proptest::prelude::*;
use std::io;

const ALL: [Compression; 5] =
    [Compression::None, Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd];

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn any_bytes_round_trip_with_every_codec(part in prop::collection::vec(any::<u8>(), 0..2000), times in 0..60usize) {
        let input = part.repeat(times);
        for codec in ALL {
            let compressed = Bytes::from(compress(codec, &input));
            let output = decompress(codec, &compressed, input.len());
            prop_assert_eq!(output.as_deref(), Ok(&input[..]), "{}", codec.name());
        }
    }

    #[test]
    fn arbitrary_input_never_panics_or_exceeds_limit(input in prop::collection::vec(any::<u8>(), 0..400)) {
        for codec in &ALL[1..] {
            if let Ok(output) = decompress(*codec, &Bytes::from(input.clone()), 1000) {
                prop_assert!(output.len() <= 1000);
            }
        }
    }

    #[test]
    fn corrupt_input_never_panics(at: prop::sample::Index, byte: u8) {
        for codec in &ALL[1..] {
            let mut compressed = compress(*codec, &b"tide and time ".repeat(100));
            let at = at.index(compressed.len());
            compressed[at] = byte;
            let _ = decompress(*codec, &Bytes::from(compressed), 10_000);
        }
    }
}

#[test]
fn output_one_byte_over_limit_is_rejected() {
    let input = vec![7; 50_000];
    for codec in &ALL[1..] {
        let compressed = Bytes::from(compress(*codec, &input));
        assert_eq!(decompress(*codec, &compressed, 50_000).as_deref(), Ok(&input[..]));
        let too_large = CompressionError::TooLarge { cap_bytes: 49_999 };
        assert_eq!(decompress(*codec, &compressed, 49_999), Err(too_large), "{}", codec.name());
    }
}

#[test]
fn truncated_input_is_rejected() {
    for codec in &ALL[1..] {
        let compressed = Bytes::from(compress(*codec, &b"tide and time ".repeat(100)));
        let cut = compressed.slice(..compressed.len() - 5);
        assert_eq!(
            decompress(*codec, &cut, 10_000),
            Err(CompressionError::Malformed(*codec)),
            "{}",
            codec.name()
        );
    }
}

#[test]
fn snappy_is_read_with_and_without_framing() {
    let input = b"high water, low water".repeat(10);
    let bare = Bytes::from(snap::raw::Encoder::new().compress_vec(&input).unwrap());
    assert_eq!(decompress(Compression::Snappy, &bare, 1000).unwrap(), input);
    let framed = compress(Compression::Snappy, &input);
    assert!(framed.starts_with(b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01"));
}

#[test]
fn snappy_block_with_impossible_length_is_rejected() {
    // The block declares four gigabytes, which must never be allocated.
    let oversized = Bytes::from_static(&[0xff, 0xff, 0xff, 0xff, 0x0f, 0x00]);
    let malformed = CompressionError::Malformed(Compression::Snappy);
    assert_eq!(decompress(Compression::Snappy, &oversized, usize::MAX), Err(malformed));
}

#[test]
fn concatenated_gzip_members_are_one_stream() {
    let mut two = compress(Compression::Gzip, b"ebb ");
    two.extend_from_slice(&compress(Compression::Gzip, b"and flow"));
    assert_eq!(&decompress(Compression::Gzip, &two.into(), 100).unwrap()[..], b"ebb and flow");
}

#[test]
fn reused_encoder_state_does_not_affect_output() {
    let inputs = [b"tide and time ".repeat(100), vec![7; 300_000], b"high water, low water".repeat(20_000)];
    for input in inputs.iter().chain(inputs.iter().rev()) {
        let mut zstd = ::zstd::stream::write::Encoder::new(Vec::new(), 3).unwrap();
        io::Write::write_all(&mut zstd, input).unwrap();
        assert!(compress(Compression::Zstd, input) == zstd.finish().unwrap());
        let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
        io::Write::write_all(&mut gzip, input).unwrap();
        assert!(compress(Compression::Gzip, input) == gzip.finish().unwrap());
    }
}
