//! A segment's manifest: the JSON of Aiven's plugin, with Tidemark's checksums.
//!
//! That plugin rejects unknown fields, but does not read `remoteLogSegmentMetadata`, so the checksums are in
//! there. The manifest's own checksum is in the segment's custom metadata, as a tagged field that the plugin
//! skips. So each byte of a segment that Tidemark has written is checked against the metadata topic.
//!
//! Both writers put the segment's metadata into its manifest, so that topic can be rebuilt from the store.

use crate::indexes::IndexKind;
use crate::segment::{Author, RemoteSegment, TopicPartition};
use crate::verify::VerifiedSegment;
use bytes::Bytes;
use model::limits::limits;
use model::{ClusterId, Offset};
use records::batch::crc32c;
use records::remote_log::{RemoteLogSegmentIdEntry, RemoteLogSegmentMetadataRecord, SegmentLeaderEpochEntry};
use serde::Deserialize;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::ops::Range;

/// The start of the custom metadata: one tagged field, with the tag 1000 and four bytes.
const CUSTOM_PREFIX: [u8; 4] = [1, 0xe8, 7, 4];
/// The names of the indexes, in the order of [`IndexKind::ALL`].
const INDEX_NAMES: [&str; 5] = ["offset", "timestamp", "producerSnapshot", "leaderEpoch", "transaction"];

/// What a reader needs of a manifest.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Manifest {
    /// The CRC-32C of each chunk of the log, if Tidemark has written it.
    pub chunk_checksums: Option<Vec<u32>>,
    indexes: [IndexRange; 5],
}

/// The place of an index in the object with all indexes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IndexRange {
    pub range: Range<u64>,
    pub checksum: Option<u32>,
}

/// What a manifest says about its segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Description {
    /// With the custom metadata for the record that finishes its copy.
    pub segment: RemoteSegment,
    /// The log start offset at the time of the copy, or 0 if the manifest lacks it.
    pub log_start: Offset,
}

/// The reason why a manifest cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ManifestError {
    #[error("{0}")]
    Corrupt(&'static str),
    #[error("the segment is compressed or encrypted")]
    Transformed,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Document<M> {
    version: String,
    chunk_index: ChunkIndex,
    segment_indexes: BTreeMap<String, Option<Place>>,
    compression: bool,
    encryption: Option<Value>,
    remote_log_segment_metadata: Option<M>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ChunkIndex {
    original_file_size: u32,
}

#[derive(Deserialize)]
struct Place {
    position: u32,
    size: u32,
}

#[derive(Deserialize)]
struct Metadata {
    tidemark: Option<Checksums>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Checksums {
    chunk_crc32c: Vec<u32>,
    index_crc32c: [u32; 5],
}

/// The fields of `remoteLogSegmentMetadata` that a reader takes from the metadata topic.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ListedFields {
    remote_log_segment_id: SegmentId,
    start_offset: i64,
    end_offset: i64,
    max_timestamp_ms: i64,
    segment_leader_epochs: BTreeMap<i32, i64>,
    tidemark: Option<LogState>,
}

#[derive(Deserialize)]
struct SegmentId {
    id: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct LogState {
    #[serde(default)]
    log_start_offset: i64,
}

/// The custom metadata of a segment that Tidemark has copied.
fn custom_metadata(manifest: &[u8]) -> Box<[u8]> {
    [CUSTOM_PREFIX, crc32c(manifest).to_be_bytes()].concat().into()
}

impl RemoteSegment {
    /// The number of chunks that its batches fill.
    pub fn chunks(&self) -> u32 {
        self.bytes.div_ceil(limits().remote_chunk_bytes as u32)
    }

    /// The checksum of its manifest, if Tidemark has finished its copy.
    pub fn manifest_checksum(&self) -> Option<u32> {
        Some(u32::from_be_bytes(self.custom.as_deref()?.strip_prefix(&CUSTOM_PREFIX)?.try_into().ok()?))
    }
}

impl Manifest {
    /// Returns the manifest, and the custom metadata for the record that finishes the copy.
    pub fn encode(
        cluster: &ClusterId,
        (partition, segment): (&TopicPartition, &RemoteSegment),
        verified: &VerifiedSegment,
        by: Author,
    ) -> (Bytes, Box<[u8]>) {
        let mut position = 0;
        let places = INDEX_NAMES.into_iter().zip(&verified.indexes).map(|(name, index)| {
            let place = json!({"position": position, "size": index.len()});
            position += index.len();
            (name.to_owned(), if name == "transaction" && index.is_empty() { Value::Null } else { place })
        });
        let places: Map<String, Value> = places.collect();
        let epochs: Map<String, Value> =
            segment.epochs.iter().map(|it| (it.epoch.0.to_string(), it.start.0.into())).collect();
        let (key, last_chunk) = (
            partition.key,
            (segment.bytes as usize).checked_sub(1).map_or(0, |it| it % limits().remote_chunk_bytes + 1),
        );
        let document = json!({
            "version": "1",
            "chunkIndex": {
                "type": "fixed", "originalChunkSize": limits().remote_chunk_bytes, "originalFileSize": segment.bytes,
                "transformedChunkSize": limits().remote_chunk_bytes, "finalTransformedChunkSize": last_chunk,
            },
            "segmentIndexes": places,
            "compression": false,
            "remoteLogSegmentMetadata": {
                "remoteLogSegmentId": {
                    "topicIdPartition": {
                        "topicId": key.topic.0.to_string(),
                        "topicPartition": {"topic": &*partition.name, "partition": key.index.0},
                    },
                    "id": segment.id.to_string(),
                },
                "startOffset": segment.start.0, "endOffset": segment.end.0 - 1,
                "maxTimestampMs": segment.max_timestamp.0, "brokerId": by.broker.0, "eventTimestampMs": by.now.0,
                "segmentLeaderEpochs": epochs,
                "tidemark": {
                    "clusterId": &*cluster.0, "chunkCrc32c": verified.chunk_checksums,
                    "indexCrc32c": verified.indexes.each_ref().map(|index| crc32c(index)),
                    "logStartOffset": verified.log_start.0,
                },
            },
        });
        let bytes = Bytes::from(document.to_string());
        let custom = custom_metadata(&bytes);
        (bytes, custom)
    }

    /// Takes a segment's metadata from its manifest. `None` if it lacks that, or has impossible values.
    pub fn describe(bytes: &[u8]) -> Option<Description> {
        let document: Document<ListedFields> = serde_json::from_slice(bytes).ok()?;
        let fields = document.remote_log_segment_metadata?;
        let id = fields.remote_log_segment_id.id.parse().ok()?;
        let epoch = |(leader_epoch, offset)| SegmentLeaderEpochEntry { leader_epoch, offset };
        let segment = RemoteSegment::from_record(&RemoteLogSegmentMetadataRecord {
            remote_log_segment_id: RemoteLogSegmentIdEntry { id, ..Default::default() },
            start_offset: fields.start_offset,
            end_offset: fields.end_offset,
            max_timestamp_ms: fields.max_timestamp_ms,
            segment_leader_epochs: fields.segment_leader_epochs.into_iter().map(epoch).collect(),
            segment_size_in_bytes: document.chunk_index.original_file_size.try_into().ok()?,
            custom_metadata: fields.tidemark.as_ref().map(|_| custom_metadata(bytes).into()),
            txn_index_empty: matches!(document.segment_indexes.get("transaction"), Some(None)),
            ..Default::default()
        })?;
        let log_start = Offset(fields.tidemark.map_or(0, |it| it.log_start_offset));
        (document.version == "1" && log_start < segment.end).then_some(Description { segment, log_start })
    }

    /// Parses a manifest, and compares it with the segment's metadata.
    pub fn decode(bytes: &[u8], segment: &RemoteSegment) -> Result<Manifest, ManifestError> {
        use ManifestError::Corrupt;
        if segment.manifest_checksum().is_some_and(|expected| crc32c(bytes) != expected) {
            return Err(Corrupt("the checksum differs from the one in __remote_log_metadata"));
        }
        let document: Document<Metadata> =
            serde_json::from_slice(bytes).map_err(|_| Corrupt("it is not a manifest"))?;
        if document.compression || document.encryption.is_some() {
            return Err(ManifestError::Transformed);
        }
        if document.version != "1" || document.chunk_index.original_file_size != segment.bytes {
            return Err(Corrupt("its version is unknown, or its size differs from the segment's"));
        }
        let checksums = document.remote_log_segment_metadata.and_then(|metadata| metadata.tidemark);
        if checksums.as_ref().is_some_and(|it| {
            it.chunk_crc32c.len() != (segment.bytes as usize).div_ceil(limits().remote_chunk_bytes)
        }) {
            return Err(Corrupt("it lacks the checksum of a chunk"));
        }
        if !INDEX_NAMES.iter().all(|name| document.segment_indexes.contains_key(*name)) {
            return Err(Corrupt("it lacks an index"));
        }
        let indexes = std::array::from_fn(|at| {
            let place = document.segment_indexes[INDEX_NAMES[at]].as_ref();
            let range =
                place.map_or(0..0, |it| u64::from(it.position)..u64::from(it.position) + u64::from(it.size));
            IndexRange { range, checksum: checksums.as_ref().map(|it| it.index_crc32c[at]) }
        });
        Ok(Manifest { chunk_checksums: checksums.map(|it| it.chunk_crc32c), indexes })
    }

    pub fn index_range(&self, kind: IndexKind) -> &IndexRange {
        &self.indexes[kind as usize]
    }
}

#[cfg(test)]
#[path = "manifest_test.rs"]
mod tests;
