//! Reads the names and the batches of the objects in a bucket, in the layout of Aiven's plugin.

use crate::checkers::Batch;
use bytes::Bytes;
use model::{Offset, PartitionIndex, PartitionKey, TopicId, Uuid};
use records::batch::{BatchHeader, check_crc, split};

/// The length of a UUID in Kafka's base64.
const ID_LEN: usize = 22;

/// One of the objects of a remote segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ObjectKind {
    Log,
    Indexes,
    Manifest,
}

/// What the name of a segment's object says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObjectName {
    pub topic: String,
    pub partition: PartitionKey,
    pub start: Offset,
    pub segment: Uuid,
    pub kind: ObjectKind,
}

impl ObjectName {
    /// Parses `PREFIX/TOPIC-TOPICID/PARTITION/OFFSET-SEGMENTID.KIND`.
    pub fn parse(path: &str) -> Option<ObjectName> {
        let mut parts = path.rsplit('/');
        let (file, index, topic) = (parts.next()?, parts.next()?, parts.next()?);
        let (topic, id) = topic.split_at_checked(topic.len().checked_sub(ID_LEN)?)?;
        let (stem, extension) = file.rsplit_once('.')?;
        let (start, segment) = stem.split_once('-')?;
        let kind = match extension {
            "log" => ObjectKind::Log,
            "indexes" => ObjectKind::Indexes,
            "rsm-manifest" => ObjectKind::Manifest,
            _ => return None,
        };
        Some(ObjectName {
            topic: topic.strip_suffix('-')?.to_owned(),
            partition: PartitionKey {
                topic: TopicId(id.parse().ok()?),
                index: PartitionIndex(index.parse().ok()?),
            },
            start: Offset(start.parse().ok()?),
            segment: segment.parse().ok()?,
            kind,
        })
    }
}

/// What retention needs to know of a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stored {
    /// Size in bytes.
    pub len: u64,
    /// The batch's maximum timestamp.
    pub latest_ms: i64,
}

/// A batch in either tier: what identifies it, and what retention needs of it.
pub type SizedBatch = (Batch, Stored);

/// The batches in an object or a response. They must be whole and valid, and have no gap between them.
pub fn batches(bytes: Bytes) -> Result<Vec<SizedBatch>, String> {
    let mut all = Vec::<SizedBatch>::new();
    for bytes in split(bytes) {
        let header = bytes.and_then(|it| check_crc(&it).and(BatchHeader::parse(&it)));
        let header = header.map_err(|error| format!("batch {} is invalid: {error}", all.len()))?;
        let (base, end) = (header.base_offset, header.next_offset());
        if let Some((last, _)) = all.last().filter(|(last, _)| last.end != base) {
            return Err(format!("the batch at offset {base} follows the end offset {}", last.end));
        }
        let stored = Stored { len: header.total_len() as u64, latest_ms: header.max_timestamp.0 };
        all.push((Batch { base, end, epoch: header.leader_epoch, crc: header.crc }, stored));
    }
    Ok(all)
}
