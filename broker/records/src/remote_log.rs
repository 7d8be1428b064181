//! The records of `__remote_log_metadata` (KIP-405), which lists the segments in an object store.
//!
//! A record has no key, and its value is framed like a [`crate::metadata`] record.

use crate::codec::EncodeError;
use crate::message::Message;
use crate::metadata::{RecordError, begin_frame, body, decode_frame};
use bytes::Bytes;
use model::Uuid;

crate::message! {
    /// The copy of a segment begins (type 0).
    pub struct RemoteLogSegmentMetadataRecord("0", flexible "0+") {
        /// The partition, and the ID of this attempt.
        remote_log_segment_id: RemoteLogSegmentIdEntry, "0+";
        /// The segment's base offset.
        start_offset: i64, "0+";
        /// The offset before the next segment's base offset.
        end_offset: i64, "0+";
        /// The broker that copies it.
        broker_id: i32, "0+";
        /// The latest timestamp of its records.
        max_timestamp_ms: i64, "0+";
        /// The time of this record.
        event_timestamp_ms: i64, "0+";
        /// Where each leader epoch starts in the segment.
        segment_leader_epochs: Vec<SegmentLeaderEpochEntry>, "0+";
        /// The size of its batches.
        segment_size_in_bytes: i32, "0+";
        /// Data that only the store's plugin interprets.
        custom_metadata: Option<Bytes>, "0+", nullable("0+"), default_null;
        /// 0 for a started copy.
        remote_log_segment_state: i8, "0+";
        /// Whether its transaction index is known to be empty.
        txn_index_empty: bool, "0+", tag(0, "0+");
    }

    /// Identifies one attempt to copy a segment.
    pub struct RemoteLogSegmentIdEntry {
        /// The partition.
        topic_id_partition: TopicIdPartitionEntry, "0+";
        /// A random ID.
        id: Uuid, "0+";
    }

    /// A partition.
    pub struct TopicIdPartitionEntry {
        /// Topic name.
        name: String, "0+";
        /// Topic id.
        id: Uuid, "0+";
        /// Partition index.
        partition: i32, "0+";
    }

    /// The start of a leader epoch.
    pub struct SegmentLeaderEpochEntry {
        /// The epoch.
        leader_epoch: i32, "0+";
        /// Its first offset in the segment.
        offset: i64, "0+";
    }

    /// A segment's state changes (type 1).
    pub struct RemoteLogSegmentMetadataUpdateRecord("0", flexible "0+") {
        /// The segment.
        remote_log_segment_id: RemoteLogSegmentIdEntry, "0+";
        /// The broker that has changed it.
        broker_id: i32, "0+";
        /// The time of this record.
        event_timestamp_ms: i64, "0+";
        /// It replaces the segment's custom metadata.
        custom_metadata: Option<Bytes>, "0+", nullable("0+"), default_null;
        /// 1 for a finished copy, 2 for a started deletion, 3 for a finished one.
        remote_log_segment_state: i8, "0+";
    }

    /// The deletion of all segments of a partition advances (type 2).
    pub struct RemotePartitionDeleteMetadataRecord("0", flexible "0+") {
        /// The partition.
        topic_id_partition: TopicIdPartitionEntry, "0+";
        /// The broker that deletes them.
        broker_id: i32, "0+";
        /// The time of this record.
        event_timestamp_ms: i64, "0+";
        /// 0 for marked, 1 for started, 2 for finished.
        remote_partition_delete_state: i8, "0+";
    }
}

/// A record of `__remote_log_metadata`. Kafka also declares a type 3, which it does not write to the topic.
#[derive(Clone, Debug, PartialEq)]
pub enum RemoteLogRecord {
    /// Type 0.
    Segment(RemoteLogSegmentMetadataRecord),
    /// Type 1.
    Update(RemoteLogSegmentMetadataUpdateRecord),
    /// Type 2.
    PartitionDelete(RemotePartitionDeleteMetadataRecord),
}

impl RemoteLogRecord {
    /// Decodes the value of a log record.
    pub fn decode(value: Bytes) -> Result<RemoteLogRecord, RecordError> {
        decode_frame(value, |ty, reader, version| match ty {
            0 => body(reader, version).map(RemoteLogRecord::Segment),
            1 => body(reader, version).map(RemoteLogRecord::Update),
            2 => body(reader, version).map(RemoteLogRecord::PartitionDelete),
            ty => Err(RecordError::UnknownType(ty)),
        })
    }

    /// Encodes the value of a log record. Fails only if the topic's name exceeds 32767 bytes.
    pub fn encode(&self) -> Result<Bytes, EncodeError> {
        match self {
            RemoteLogRecord::Segment(record) => encode(0, record),
            RemoteLogRecord::Update(record) => encode(1, record),
            RemoteLogRecord::PartitionDelete(record) => encode(2, record),
        }
    }

    /// The partition that the record is about.
    pub fn partition(&self) -> &TopicIdPartitionEntry {
        match self {
            RemoteLogRecord::Segment(record) => &record.remote_log_segment_id.topic_id_partition,
            RemoteLogRecord::Update(record) => &record.remote_log_segment_id.topic_id_partition,
            RemoteLogRecord::PartitionDelete(record) => &record.topic_id_partition,
        }
    }
}

fn encode(record_type: i16, record: &impl Message) -> Result<Bytes, EncodeError> {
    let mut writer = begin_frame(record_type, 0);
    record.encode(&mut writer, 0)?;
    Ok(writer.into_bytes())
}

#[cfg(test)]
#[path = "remote_log_golden.rs"]
mod golden;
