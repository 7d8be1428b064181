//! Produce requests with unusual batches. Each case ends by reading the log as a consumer.

use super::Catalog;
use super::values::*;
use proptest::prelude::*;
use serde_json::{Value, json};

const HOUR: i64 = 3_600_000;

/// Topic configs that keep all records in one segment for the whole case. Kafka's Fetch reads only one
/// segment.
pub fn one_segment() -> Vec<Json> {
    vec![config("retention.ms", pick!["-1"]), config("segment.ms", pick![i64::MAX.to_string()])]
}

/// A topic config.
pub fn config(name: &str, value: Json) -> Json {
    object! {Name: pick![name], Value: value}
}

/// Creates the topic `~a` with two partitions. Each of the `optional` configs is set in a third of the cases.
pub fn create_topic(optional: Vec<Json>) -> Steps {
    let optional: Vec<_> =
        optional.into_iter().map(|config| proptest::option::weighted(0.33, config)).collect();
    let configs = (one_segment(), optional).prop_map(|(always, optional)| {
        always.into_iter().chain(optional.into_iter().flatten()).collect::<Value>()
    });
    latest(
        "CreateTopics",
        object! {Topics: one(object! {Name: pick!["~a"], NumPartitions: pick![2], Configs: configs.boxed()})},
    )
}

/// A timestamp shortly before the start of the case.
pub fn recent() -> Json {
    (1..=12_i64).prop_map(|step| json!(format!("T-{}", step * 10_000))).boxed()
}

/// Any timestamp, but none so close to a limit of the topic that the time of the request matters.
fn timestamp() -> Json {
    let relative = |offset: i64| format!("T{offset:+}");
    let odd = pick![
        -1,
        -1,
        0,
        1,
        -2,
        1_700_000_000,
        i64::MAX,
        i64::MIN,
        relative(-2 * HOUR),
        relative(-200 * HOUR),
        relative(HOUR / 2),
        relative(2 * HOUR),
        relative(48 * HOUR),
    ];
    mostly(recent(), 8, odd)
}

fn record() -> Json {
    let header = object! {key: sometimes(20, pick!["", "é", "h", "h", NULL]), value: sometimes(70, pick!["", "v", 300])};
    object! {
        key: sometimes(25, pick!["a", "b", "", NULL, 200]),
        value: sometimes(30, mostly(pick!["", NULL, 100, 1000], 8, pick![70_000, 200_000])),
        timestamp: sometimes(70, timestamp()),
        headers: sometimes(12, list(header, 1..3)),
        attributes: sometimes(1, pick![1, -128]),
        offset_delta: sometimes(2, pick![0, 1, 5, -1]),
        length_error: sometimes(1, pick![1, -1, 1000]),
    }
}

/// A codec in its usual framing, or no codec.
pub fn codec() -> Json {
    sometimes(80, pick!["gzip", "snappy", "lz4", "zstd"])
}

fn odd_compression() -> Json {
    let framed = |codec: &str, framings: Json| object! {codec: pick![codec], framing: framings};
    let framing = weighted(vec![
        (4, framed("gzip", pick!["stored", "header_fields", "wrong_checksum", "zlib", "not_compressed"])),
        (
            4,
            framed(
                "snappy",
                pick![
                    "raw",
                    "raw",
                    "small_blocks",
                    "one_block",
                    "little_endian_version",
                    "stream_format",
                    "not_compressed"
                ],
            ),
        ),
        (
            6,
            framed(
                "lz4",
                pick![
                    "content_size",
                    "block_checksums",
                    "checksum",
                    "linked_blocks",
                    "large_blocks",
                    "wrong_checksum",
                    "wrong_block_checksum",
                    "wrong_header_checksum",
                    "skippable_frame_first",
                    "raw",
                    "not_compressed",
                ],
            ),
        ),
        (
            6,
            framed(
                "zstd",
                pick![
                    "content_size",
                    "checksum",
                    "wrong_checksum",
                    "window_log_23",
                    "window_log_25",
                    "window_log_27",
                    "window_log_28",
                    "skippable_frame_first",
                    "not_compressed",
                ],
            ),
        ),
    ]);
    let ending = weighted(vec![
        (2, object! {frames: pick![2, 3]}),
        (3, object! {suffix: pick!["zeros", "text", "empty_frame", "skippable_frame"]}),
        (2, object! {truncate: pick![1, 4, 8, 12, 1_000_000]}),
    ]);
    let codec = object! {codec: pick!["gzip", "snappy", "lz4", "zstd"]};
    weighted(vec![
        (6, framing.clone()),
        (4, merged(vec![codec, ending.clone()])),
        (1, merged(vec![framing, ending])),
    ])
}

fn odd_header() -> Json {
    weighted(vec![
        (5, object! {max_timestamp: mostly(timestamp(), 30, pick![-1, 0])}),
        (2, object! {base_timestamp: mostly(timestamp(), 30, pick![-1, 0])}),
        (2, object! {count_error: pick![1, -1, 1000]}),
        (2, object! {last_offset_delta_error: pick![1, -1, -100]}),
        (2, object! {base_offset: pick![1, 1000, -1]}),
        (1, object! {leader_epoch: pick![0, 7]}),
        // Log append time, transactional, control, delete horizon, an unused bit, and codec bits.
        (3, object! {attributes: pick![8, 8, 16, 32, 64, 128, 7]}),
        (1, object! {after_records: pick![1, 20]}),
        (1, object! {crc_error: pick![1]}),
        (1, object! {magic: pick![0, 1, 3]}),
        (1, object! {copies: pick![0, 2, 2], resize: sometimes(40, pick![-20])}),
        (1, object! {resize: pick![-1, -20, 1, 11, 30]}),
        (
            2,
            object! {producer_id: pick![-1, -2, 0, 7], producer_epoch: pick![-1, 0, 0, 3], sequence: pick![-1, 0, 0, 5]},
        ),
    ])
}

fn batch() -> Json {
    let records =
        weighted(vec![(30, list(record(), 1..5)), (2, list(record(), 10..20)), (1, list(record(), 0))]);
    merged(vec![
        object! {records: records},
        mostly(object! {codec: codec()}, 40, odd_compression()),
        sometimes(35, odd_header()),
    ])
}

/// The `TopicData` that sends a batch to a partition of `~a`.
pub fn to_partition(index: Json, batch: Json) -> Json {
    one(object! {Name: pick!["~a"], PartitionData: one(object! {Index: index, Records: batch})})
}

/// Reads both partitions of `~a` and sends ListOffsets requests for the first.
fn read_back() -> Steps {
    let lookup = |timestamp: Json| {
        let partitions = one(object! {Timestamp: timestamp});
        latest("ListOffsets", object! {Topics: one(object! {Name: pick!["~a"], Partitions: partitions})})
    };
    sequence(vec![
        fixed(
            "Fetch",
            json!({"Topics": [{"Topic": "~a", "Partitions": [{"Partition": 0}, {"Partition": 1}]}]}),
        ),
        lookup(pick![-1]),
        lookup(pick![-3]),
        repeated(lookup(mostly(recent(), 20, pick![0, "T+1000000"])), 2),
        fixed("DescribeProducers", json!({"Topics": [{"Name": "~a", "PartitionIndexes": [0, 1]}]})),
    ])
}

/// Unusual batches on topics with different validation and compression settings.
pub fn batches(catalog: &Catalog) -> Steps {
    let create = create_topic(vec![
        config("cleanup.policy", pick!["compact", "compact,delete"]),
        config("compression.type", pick!["uncompressed", "gzip", "snappy", "lz4", "zstd", "producer"]),
        config("message.timestamp.type", pick!["LogAppendTime", "CreateTime"]),
        config("message.timestamp.before.max.ms", pick![HOUR.to_string(), (100 * HOUR).to_string()]),
        config("message.timestamp.after.max.ms", pick![(24 * HOUR).to_string(), i64::MAX.to_string()]),
        config("max.decompressed.message.bytes", pick!["110", "1010", "100000"]),
        config("max.message.bytes", pick!["50000", "2000000"]),
    ]);
    let to = |topic: &str, index: i32, batch: Json| object! {Name: pick![topic], PartitionData: one(object! {Index: pick![index], Records: batch})};
    let plain = || object! {records: one(object! {})};
    // Null records are not generated: Kafka never responds to them.
    let elsewhere = weighted(vec![
        (3, to("~a", 1, batch())),
        (1, to("~a", 2, plain())),
        (1, to("~a", -1, plain())),
        (1, to("~missing", 0, plain())),
        (1, to("__consumer_offsets", 0, plain())),
    ]);
    let two = vec![to("~a", 0, batch()), elsewhere].prop_map(Value::Array).boxed();
    let single = object! {Acks: sometimes(25, pick![1, 1, 1, 0, 0, 2, -2]), TopicData: to_partition(pick![0], batch())};
    // Not with acks=0, because a closed connection does not show which of the two partitions failed.
    let double = object! {Acks: sometimes(20, pick![1]), TopicData: two};
    let produce =
        merged(vec![mostly(single, 10, double), object! {TimeoutMs: sometimes(8, pick![0, 1, -1])}]);
    sequence(vec![create, repeated(catalog.request("Produce", produce), 2..8), read_back()])
}

/// Batches of idempotent producers: in order, repeated, with gaps, and with old and new epochs.
pub fn sequences(catalog: &Catalog) -> Steps {
    let batch = object! {
        codec: codec(),
        records: weighted(vec![(4, one(object! {timestamp: recent()})), (1, list(object! {}, 2..4))]),
        producer_id: mostly(pick![7], 15, pick![0, 8, i64::MAX]),
        producer_epoch: sometimes(20, pick![1, 1, 2, i16::MAX]),
        sequence: mostly(pick![0, 0, 1, 1, 2, 3, 4], 8, pick![9, i32::MAX - 1, i32::MAX]),
    };
    let send = |batch: Json| catalog.request("Produce", object! {TopicData: to_partition(pick![0], batch)});
    let in_order = |sequence: i32| {
        send(object! {records: one(object! {}), producer_id: pick![7], sequence: pick![sequence]})
    };
    let delete =
        object! {Topics: one(object! {Name: pick!["~a"], Partitions: one(object! {Offset: pick![-1, 1]})})};
    sequence(vec![
        create_topic(vec![
            config("message.timestamp.type", pick!["LogAppendTime"]),
            config("compression.type", pick!["lz4"]),
        ]),
        // A broker remembers the last five batches of a producer.
        weighted(
            [0, 2, 7].into_iter().map(|count| (1, sequence((0..count).map(in_order).collect()))).collect(),
        ),
        repeated(weighted(vec![(12, send(batch)), (1, latest("DeleteRecords", delete))]), 3..10),
        read_back(),
    ])
}
