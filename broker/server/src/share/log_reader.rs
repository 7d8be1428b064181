//! A share-partition's reads from the shard that owns its partition.

use super::ShareService;
use ::coordinator::share_partition::LogBatch;
use bytes::Bytes;
use model::{Instant, LeaderEpoch, Offset, PartitionKey};
use protocol::ErrorCode;
use records::RecordBytes;
use records::batch::{BatchHeader, split};
use shard::messages::Message;
use shard::messages::fetch::{Fetch, FetchPart, Records, RemoteRead, ServingReplicas};
use shard::messages::offsets::{ListOffsets, Listing, OffsetQuery, OffsetRequester, Target};
use shard::remote_reads::Receipt;
use shard::topic_stats::TopicStats;
use std::sync::Arc;
use tokio::sync::oneshot;

/// The result of a read.
pub(super) struct LogRead {
    pub(super) batches: Vec<LogBatch>,
    /// The bytes of each batch.
    pub(super) bytes: Vec<Bytes>,
    /// The high watermark or the last stable offset.
    pub(super) limit: Offset,
    pub(super) traffic: Option<Arc<TopicStats>>,
    /// For batches from the object store.
    pub(super) receipt: Option<Receipt>,
    /// The time before which the quota of the object store allows no read.
    pub(super) throttled_until: Option<Instant>,
}

impl ShareService {
    /// Reads at least one whole batch from `from` on, if there is one.
    pub(super) async fn read(
        &self,
        (partition, epoch): (PartitionKey, LeaderEpoch),
        from: Offset,
        bytes_max: usize,
        read_committed: bool,
    ) -> Result<LogRead, ErrorCode> {
        let local = FetchPart::local(partition, from, bytes_max, ServingReplicas::LocalSharePartition);
        let part = FetchPart { epoch, read_committed, ..local };
        let (reply, response) = oneshot::channel();
        let fetch = Fetch { parts: vec![part], bytes_max, watchers: Vec::new(), reply };
        self.shards.send(self.shards.shard_of(partition), Message::Fetch(fetch)).await;
        let mut found =
            response.await.ok().and_then(|mut all| all.pop()).ok_or(ErrorCode::KafkaStorageError)?.result?;
        if found.is_isolated {
            return Err(ErrorCode::NotLeaderOrFollower);
        }
        let (mut records, mut receipt) = (found.records, None);
        while let Records::Remote { read, .. } = records {
            RemoteRead { records, aborted: found.aborted, receipt } = read.await?;
        }
        if let Records::Disk { read, .. } = records {
            let _open = self.cold_reads.acquire().await;
            records = read.await?;
        }
        if matches!(records, Records::Replaced) {
            return Box::pin(self.read((partition, epoch), from, bytes_max, read_committed)).await;
        }
        let mut read = LogRead {
            batches: Vec::new(),
            bytes: Vec::new(),
            limit: found.read_limit,
            traffic: found.traffic,
            receipt,
            throttled_until: if let Records::Throttled(until) = records { Some(until) } else { None },
        };
        let Records::Memory { pieces, .. } = records else { return Ok(read) };
        for bytes in split(RecordBytes::from(pieces).into_bytes()) {
            let bytes = bytes.map_err(|_| ErrorCode::CorruptMessage)?;
            let header = BatchHeader::parse(&bytes).map_err(|_| ErrorCode::CorruptMessage)?;
            let is_aborted = header.is_transactional()
                && found.aborted.overlapping(header.base_offset, header.next_offset()).any(|aborted| {
                    aborted.producer == header.producer_id
                        && (aborted.first..aborted.marker).contains(&header.base_offset)
                });
            // As in Kafka, a member acquires a marker, and acknowledges it as a gap.
            let is_deliverable = header.record_count > 0 && !is_aborted;
            read.batches.push(LogBatch {
                first: header.base_offset.0,
                last: header.last_offset().0,
                is_deliverable,
            });
            read.bytes.push(bytes);
        }
        Ok(read)
    }

    /// Looks up an offset below the high watermark of a partition that this broker leads.
    pub(super) async fn list_offset(
        &self,
        partition: PartitionKey,
        epoch: LeaderEpoch,
        target: Target,
    ) -> Result<Option<Offset>, ErrorCode> {
        let (reply, response) = oneshot::channel();
        let parts =
            vec![OffsetQuery { slot: 0, partition, epoch, target, requester: OffsetRequester::Consumer }];
        self.shards
            .send(self.shards.shard_of(partition), Message::ListOffsets(ListOffsets { parts, reply }))
            .await;
        let listed = response.await.ok().and_then(|mut all| all.pop()).ok_or(ErrorCode::KafkaStorageError)?;
        let found = match listed.result?.after_remote().await? {
            Listing::Known(found) => found,
            Listing::Incomplete(_) | Listing::Remote(_) => return Err(ErrorCode::NotLeaderOrFollower),
            Listing::Search(search) => {
                let _open = self.cold_reads.acquire().await;
                search(None).await.expect("a search without limits has a result")?
            }
        };
        Ok(found.map(|found| found.offset))
    }
}
