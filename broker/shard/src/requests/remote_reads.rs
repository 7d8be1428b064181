//! Plans the fetches and the offset lookups that need a log's remote segments.

use crate::messages::fetch::{FetchPart, PartitionRead, Records, RemoteRead};
use crate::messages::offsets::{FoundOffset, Listing, OffsetSearch, Target};
use crate::remote_reads::{Pending, RemoteFetch, RemoteReads};
use crate::replicas::Partition;
use log::{AbortedTransaction, AbortedTransactions};
use model::{Offset, Timestamp};
use protocol::ErrorCode;
use remote::FoundRecord;
use runtime::Disk;
use std::sync::Arc;
use tiering::Abort;

/// Only a broker with an object store opens a log with a remote prefix, or creates one.
type Remote = Option<Arc<dyn RemoteReads>>;

/// The offsets that a search may return.
#[derive(Clone, Copy)]
pub(super) struct VisibleOffsets {
    pub(super) below: Offset,
    /// Whether the leader knows that no later offset is committed.
    pub(super) knows_all: bool,
}

impl VisibleOffsets {
    pub(super) fn filter(self, found: Option<FoundOffset>) -> Result<Option<FoundOffset>, ErrorCode> {
        match found {
            Some(found) if found.offset < self.below => Ok(Some(found)),
            Some(_) if !self.knows_all => Err(ErrorCode::OffsetNotAvailable),
            _ => Ok(None),
        }
    }
}

/// A read from the remote prefix. `local` is the planned read at the local start offset.
pub(super) fn read_remote<D: Disk>(
    partition: &Partition<'_, D>,
    remote: &Remote,
    (part, bytes_max): (&FetchPart, usize),
    local: &mut PartitionRead,
) {
    let fetch = match remote {
        Some(remote) => remote.clone().fetch(
            partition.replica_view(),
            part.from..local.read_limit,
            bytes_max,
            part.read_committed,
        ),
        None => Box::pin(std::future::ready(Err(ErrorCode::KafkaStorageError))),
    };
    let rest = std::mem::replace(&mut local.records, Records::None);
    local.records = remote_records(fetch, bytes_max, rest, local.aborted.clone());
    local.traffic = Some(partition.traffic().clone());
}

/// The last offset in the store, or the one after it. The caller knows that the topic is tiered.
pub(super) fn copied_offset<D: Disk>(
    partition: &Partition<'_, D>,
    remote: &Remote,
    target: Target,
) -> Result<Listing, ErrorCode> {
    let (remote, log) = (remote.clone().ok_or(ErrorCode::KafkaStorageError)?, partition.replica_view());
    Ok(Listing::Remote(Box::pin(async move {
        let end = remote.copied_end(log.clone()).await?;
        let offset = if target == Target::LatestTiered { end.plus(-1) } else { end };
        let found = FoundOffset { offset, timestamp: Timestamp::NONE, epoch: log.epoch_at(offset) };
        Ok(Listing::Known((offset >= log.start).then_some(found)))
    })))
}

/// Extends a search of the `local` segments to the remote prefix.
pub(super) fn search_remote<D: Disk>(
    partition: &Partition<'_, D>,
    remote: &Remote,
    (target, visible): (Target, VisibleOffsets),
    local: OffsetSearch,
) -> Result<Listing, ErrorCode> {
    let (remote, log) = (remote.clone().ok_or(ErrorCode::KafkaStorageError)?, partition.replica_view());
    Ok(Listing::Remote(Box::pin(async move {
        let found = match target {
            Target::At(timestamp) => match remote.search(log, timestamp).await? {
                None => return Ok(Listing::Search(local)),
                found => found,
            },
            _ => {
                let found = local(None).await.expect("a search without limits has a result")?;
                let convert =
                    |FoundOffset { offset, timestamp, epoch }| FoundRecord { offset, timestamp, epoch };
                remote.highest(log, found.map(convert)).await?
            }
        };
        let convert = |FoundRecord { offset, timestamp, epoch }| FoundOffset { offset, timestamp, epoch };
        visible.filter(found.map(convert)).map(Listing::Known)
    })))
}

/// The records that `fetch` finds. `rest` and `aborted` are those of the local segments.
fn remote_records(
    fetch: Pending<RemoteFetch>,
    bytes_max: usize,
    rest: Records,
    aborted: AbortedTransactions,
) -> Records {
    let read = Box::pin(async move {
        let records = match (fetch.await?, rest) {
            (RemoteFetch::Batches { batches, to, aborts, receipt }, _) => {
                let convert = |Abort { producer, first, marker, last_stable }| AbortedTransaction {
                    producer,
                    first,
                    marker,
                    last_stable,
                };
                let (records, aborted) =
                    (Records::from_pieces(batches, to), aborted.with(aborts.into_iter().map(convert)));
                return Ok(RemoteRead { records, aborted, receipt: Some(receipt) });
            }
            (RemoteFetch::Oversized(fetch), rest) => remote_records(fetch, bytes_max, rest, aborted.clone()),
            (RemoteFetch::NotYet, _) => Records::None,
            (RemoteFetch::Local, Records::Disk { read, .. }) => read.await?,
            (RemoteFetch::Local, rest) => rest,
        };
        Ok(RemoteRead { records, aborted, receipt: None })
    });
    Records::Remote { bytes_max, read }
}
