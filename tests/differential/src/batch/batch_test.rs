//! Tests the encoder against the decoder, for every framing that a consumer can read.

use super::*;
use serde_json::{Value, json};

fn read(mut batch: Value) -> Value {
    batch["records"] =
        json!([{"key": null, "timestamp": 5}, {"value": 100_000, "headers": [{"value": "v"}]}]);
    decode(&encode(&batch, 9))[0].clone()
}

#[test]
fn every_valid_framing_decodes_to_the_same_records() {
    let plain = read(json!({}));
    assert_eq!(
        plain["records"][0],
        json!({"offset": 0, "timestamp": 5, "key": null, "value": "value 0", "headers": []})
    );
    assert_eq!((&plain["max_timestamp"], &plain["last_offset_delta"]), (&json!(9), &json!(1)));
    let framings = [
        ("gzip", &["", "stored", "header_fields"][..]),
        ("snappy", &["", "small_blocks", "one_block"]),
        ("lz4", &["", "content_size", "block_checksums", "checksum", "linked_blocks", "large_blocks"]),
        ("zstd", &["", "content_size", "checksum", "window_log_27", "skippable_frame_first"]),
    ];
    for (codec, framings) in framings {
        for framing in framings {
            for frames in [1, 3] {
                let batch = read(json!({"codec": codec, "framing": framing, "frames": frames}));
                assert_eq!(batch["records"], plain["records"], "{codec} {framing} in {frames} frames");
                assert_eq!(batch["crc_valid"], true);
            }
        }
    }
    assert_eq!(read(json!({"codec": "snappy", "framing": "raw"}))["records"], plain["records"]);
}

#[test]
fn the_decoder_reports_what_the_encoder_corrupts() {
    assert_eq!(read(json!({"crc_error": 1}))["crc_valid"], false);
    assert_eq!(read(json!({"count_error": 1}))["records"][2], "unreadable");
    assert_eq!(read(json!({"codec": "lz4", "truncate": 1_000_000}))["records"], json!(["unreadable"]));
    assert_eq!(read(json!({"after_records": 3}))["bytes_after_records"], 3);
    assert_eq!(read(json!({"resize": -1})), Value::Null, "a consumer ignores an incomplete batch");
}
