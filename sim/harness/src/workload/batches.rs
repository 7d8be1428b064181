//! A cache of decoded batches, shared by all clients.
//!
//! Many clients read the same batches repeatedly, and a lookup is much faster than decompression. A hit
//! requires all bytes to match, so a batch that a broker has corrupted is decoded again.

use bytes::Bytes;
use model::Offset;
use protocol::messages::fetch::PartitionData;
use records::batch::{self, BatchHeader};
use records::compression::Framing;
use sim_checkers::history::Value;
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

/// Cache capacity, in bytes. The cache is cleared when it is exceeded.
const BYTES_MAX: usize = 4 << 20;

/// Offset and value.
type Record = (i64, Value);

/// The batches that the producers of one run have built.
#[derive(Default)]
pub struct Batches {
    cache: Mutex<BatchCache>,
}

#[derive(Default)]
struct BatchCache {
    /// By first offset and checksum.
    batches: BTreeMap<(Offset, u32), Batch>,
    /// Total size of the batches and their records.
    bytes: usize,
}

struct Batch {
    bytes: Bytes,
    records: Vec<Record>,
}

impl Batches {
    /// Validates the framing, CRC and offsets of each batch in a response. Returns the records from offset
    /// `from` on, and the next fetch offset. That is the end of the last batch, which compaction may have
    /// left empty.
    pub fn read_from(&self, from: i64, data: &PartitionData) -> Result<(Vec<Record>, i64), String> {
        let mut cache = self.cache.lock().unwrap_or_else(PoisonError::into_inner);
        let (mut read, mut next) = (Vec::new(), from);
        for batch in batch::split(data.records.clone().into_bytes()) {
            let batch = batch.map_err(|e| e.to_string())?;
            let header = BatchHeader::parse(&batch);
            let found = match &header {
                Ok(header) => cache.records(header, &batch),
                Err(_) => None,
            };
            match found {
                Some(records) => {
                    let before = records.partition_point(|(offset, _)| *offset < from);
                    read.extend_from_slice(&records[before..]);
                }
                // The batch is invalid, but perhaps only in records below `from`.
                None => read.extend(records_from(from, &batch)?),
            }
            next = next.max(header.map_err(|e| e.to_string())?.next_offset().0);
        }
        Ok((read, next))
    }
}

impl BatchCache {
    /// The records of a batch; `None` if any part of it is invalid.
    fn records(&mut self, header: &BatchHeader, batch: &Bytes) -> Option<&[Record]> {
        let key = (header.base_offset, header.crc);
        if self.batches.get(&key).is_none_or(|known| known.bytes != *batch) {
            let records = records_from(0, batch).ok()?;
            let bytes = batch.len() + size_of_val(&records[..]);
            if self.bytes + bytes > BYTES_MAX {
                *self = BatchCache::default();
            }
            self.bytes += bytes;
            // Copy the batch, because a slice would keep its whole response in memory.
            self.batches.insert(key, Batch { bytes: Bytes::copy_from_slice(batch), records });
        }
        self.batches.get(&key).map(|batch| &batch.records[..])
    }
}

/// The records of a batch from an offset on.
fn records_from(from: i64, batch: &Bytes) -> Result<Vec<Record>, String> {
    batch::check_crc(batch).map_err(|e| e.to_string())?;
    let mut read = Vec::new();
    let records = batch::records(batch);
    if records.framing() > Framing::Padded {
        return Err(format!(
            "a stock consumer cannot read the batch: its framing is {:?}",
            records.framing()
        ));
    }
    let mut latest = None;
    for record in records {
        let record = record.map_err(|e| e.to_string())?;
        latest = latest.max(Some(record.timestamp));
        if record.offset.0 < from {
            continue;
        }
        let value = Value::from_record(record.key.as_deref(), record.value.as_deref());
        let value = value.map_err(|e| format!("offset {}: {e}", record.offset))?;
        read.push((record.offset.0, value));
    }
    // Retention and searches by time rely on the header.
    let header = BatchHeader::parse(batch).map_err(|e| e.to_string())?;
    match latest.filter(|latest| *latest != header.max_timestamp) {
        Some(latest) => Err(format!(
            "the batch at offset {} has max timestamp {}, but its latest record has {latest}",
            header.base_offset, header.max_timestamp
        )),
        None => Ok(read),
    }
}

#[cfg(test)]
#[path = "batches_test.rs"]
mod tests;
