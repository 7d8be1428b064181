//! The codecs of a batch, with the framings that compression libraries produce.
//!
//! | field of the batch | meaning |
//! |---|---|
//! | `codec` | `gzip`, `snappy`, `lz4` or `zstd`; missing for none |
//! | `framing` | a variant of the codec's format; see the function of each codec |
//! | `frames` | splits the records into this many parts and compresses each one as a stream of its own |
//! | `suffix` | appends `zeros`, `text`, an `empty_frame` or a `skippable_frame` to the compressed bytes |
//! | `truncate` | removes this many bytes from the end of the compressed bytes |

use crate::codec::Input;
use lz4_flex::frame::{BlockMode, BlockSize, FrameDecoder, FrameEncoder, FrameInfo};
use serde_json::Value;
use std::io::{Read, Write};

const XERIAL_HEADER: &[u8] = b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01";

/// A frame that lz4 and zstd decoders skip: magic number, size, content.
const SKIPPABLE_FRAME: &[u8] = b"\x50\x2a\x4d\x18\x04\0\0\0skip";

const IN_MEMORY: &str = "compression into memory does not fail";

type Compress = fn(&str, &[u8]) -> Vec<u8>;

/// Returns the codec's id and the payload of the batch.
pub fn compress(batch: &Value, plain: &[u8]) -> (i64, Vec<u8>) {
    let (id, compress): (i64, Compress) = match batch["codec"].as_str() {
        None => return (0, plain.to_vec()),
        Some("gzip") => (1, gzip),
        Some("snappy") => (2, snappy),
        Some("lz4") => (3, lz4),
        Some("zstd") => (4, zstd),
        Some(other) => panic!("unknown codec {other}"),
    };
    let framing = batch["framing"].as_str().unwrap_or_default();
    let frames = batch["frames"].as_u64().unwrap_or(1) as usize;
    let part = |index: usize| &plain[plain.len() * index / frames..plain.len() * (index + 1) / frames];
    let mut out: Vec<u8> = (0..frames).flat_map(|index| compress(framing, part(index))).collect();
    match batch["suffix"].as_str() {
        None => {}
        Some("zeros") => out.extend([0; 16]),
        Some("text") => out.extend(b"trailing text"),
        Some("empty_frame") => out.extend(compress(framing, &[])),
        Some("skippable_frame") => out.extend(SKIPPABLE_FRAME),
        Some(other) => panic!("unknown suffix {other}"),
    }
    out.truncate(out.len().saturating_sub(batch["truncate"].as_u64().unwrap_or(0) as usize));
    (id, out)
}

/// Inverts the last byte, or an earlier one, to corrupt a checksum.
fn corrupt(bytes: &mut [u8], from_end: usize) {
    bytes[bytes.len() - from_end] ^= 0xff;
}

fn gzip(framing: &str, plain: &[u8]) -> Vec<u8> {
    let level = flate2::Compression::new(if framing == "stored" { 0 } else { 1 });
    let mut builder = flate2::GzBuilder::new();
    match framing {
        "not_compressed" => return plain.to_vec(),
        "zlib" => {
            let mut encoder = flate2::write::ZlibEncoder::new(Vec::new(), level);
            return encoder.write_all(plain).and_then(|()| encoder.finish()).expect(IN_MEMORY);
        }
        "header_fields" => {
            builder = builder.filename("batch").comment("comment").extra(*b"ab\x02\0cd").mtime(1)
        }
        _ => {}
    }
    let mut encoder = builder.write(Vec::new(), level);
    let mut out = encoder.write_all(plain).and_then(|()| encoder.finish()).expect(IN_MEMORY);
    if framing == "wrong_checksum" {
        corrupt(&mut out, 5);
    }
    out
}

fn snappy(framing: &str, plain: &[u8]) -> Vec<u8> {
    let raw = |plain: &[u8]| snap::raw::Encoder::new().compress_vec(plain).expect(IN_MEMORY);
    let block_size = match framing {
        "not_compressed" => return plain.to_vec(),
        "raw" => return raw(plain),
        "stream_format" => {
            let mut encoder = snap::write::FrameEncoder::new(Vec::new());
            encoder.write_all(plain).expect(IN_MEMORY);
            return encoder.into_inner().expect(IN_MEMORY);
        }
        "small_blocks" => (plain.len() / 5).max(7),
        "one_block" => plain.len().max(1),
        _ => 32 << 10,
    };
    let mut out = XERIAL_HEADER.to_vec();
    if framing == "little_endian_version" {
        out[8..].copy_from_slice(b"\x01\0\0\0\x01\0\0\0");
    }
    for block in plain.chunks(block_size).map(raw) {
        out.extend((block.len() as u32).to_be_bytes());
        out.extend(block);
    }
    out
}

fn lz4(framing: &str, plain: &[u8]) -> Vec<u8> {
    let info = FrameInfo::new().block_size(BlockSize::Max64KB).block_mode(BlockMode::Independent);
    let info = match framing {
        "not_compressed" => return plain.to_vec(),
        "raw" => return lz4_flex::block::compress(plain),
        "content_size" => info.content_size(Some(plain.len() as u64)),
        "block_checksums" | "wrong_block_checksum" => info.block_checksums(true),
        "checksum" | "wrong_checksum" => info.content_checksum(true),
        "linked_blocks" => info.block_mode(BlockMode::Linked),
        "large_blocks" => info.block_size(BlockSize::Max4MB),
        _ => info,
    };
    let mut encoder = FrameEncoder::with_frame_info(info, Vec::new());
    encoder.write_all(plain).expect(IN_MEMORY);
    let mut out = encoder.finish().expect(IN_MEMORY);
    match framing {
        "wrong_checksum" => corrupt(&mut out, 1),
        "wrong_block_checksum" => corrupt(&mut out, 5),
        "wrong_header_checksum" => out[6] ^= 0xff,
        "skippable_frame_first" => return [SKIPPABLE_FRAME, &out].concat(),
        _ => {}
    }
    out
}

fn zstd(framing: &str, plain: &[u8]) -> Vec<u8> {
    match framing {
        "not_compressed" => return plain.to_vec(),
        "content_size" => return zstd::bulk::compress(plain, 1).expect(IN_MEMORY),
        _ => {}
    }
    let mut encoder = zstd::Encoder::new(Vec::new(), 1).expect(IN_MEMORY);
    encoder.include_checksum(framing.ends_with("checksum")).expect(IN_MEMORY);
    // The flush makes this a frame of unknown size, whose sixth byte is the window descriptor.
    let written = encoder.write_all(plain).and_then(|()| encoder.flush());
    let mut out = written.and_then(|()| encoder.finish()).expect(IN_MEMORY);
    if let Some(log) = framing.strip_prefix("window_log_").filter(|_| !plain.is_empty()) {
        out[5] = (log.parse::<u8>().expect("a window log") - 10) << 3;
    }
    match framing {
        "wrong_checksum" => corrupt(&mut out, 1),
        "skippable_frame_first" => return [SKIPPABLE_FRAME, &out].concat(),
        _ => {}
    }
    out
}

/// Decompresses a payload up to the first error. The caller notices records that are missing.
pub fn decompress(codec: i64, payload: &[u8]) -> Vec<u8> {
    let mut plain = Vec::new();
    match codec {
        0 => plain.extend(payload),
        1 => drop(flate2::read::MultiGzDecoder::new(payload).read_to_end(&mut plain)),
        2 => unsnappy(payload, &mut plain).unwrap_or_default(),
        3 => {
            let mut decoder = FrameDecoder::new(payload);
            while decoder.read_to_end(&mut plain).is_ok_and(|count| count > 0) {}
        }
        4 => drop(zstd::Decoder::new(payload).and_then(|mut decoder| {
            decoder.window_log_max(31)?;
            decoder.read_to_end(&mut plain)
        })),
        _ => {}
    }
    plain
}

/// Returns `None` after an error.
fn unsnappy(payload: &[u8], plain: &mut Vec<u8>) -> Option<()> {
    let magic = &XERIAL_HEADER[..8];
    let raw = |block: &[u8]| snap::raw::Decoder::new().decompress_vec(block).ok();
    if !payload.starts_with(magic) {
        plain.extend(raw(payload)?);
        return Some(());
    }
    let mut input = Input(payload);
    while !input.0.is_empty() {
        if input.0.starts_with(magic) {
            input.take(XERIAL_HEADER.len())?;
        } else {
            let size = usize::try_from(input.int(4)?).ok()?;
            plain.extend(raw(input.take(size)?)?);
        }
    }
    Some(())
}
