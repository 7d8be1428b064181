//! Plans the fetches and the offset lookups that need a log's remote segments.

use crate::fetch::messages::{FetchPart, PartitionRead, Records, RemoteRead};
use crate::fetch::offset_messages::{FoundOffset, Listing, OffsetSearch, Target};
use crate::fetch::read::VisibleOffsets;
use crate::partition::Partition;
use crate::remote_reads::{Pending, RemoteFetch, RemoteReads, ReplicaView};
use log::{AbortedTransaction, AbortedTransactions};
use model::Timestamp;
use protocol::ErrorCode;
use remote::FoundRecord;
use runtime::Disk;
use std::sync::Arc;
use tiering::Abort;

impl<D: Disk> Partition<D> {
    /// Only a broker with a store opens a log with a remote prefix, or creates one.
    fn remote(&self) -> Result<(Arc<dyn RemoteReads>, ReplicaView), ErrorCode> {
        Ok((self.host.remote.clone().ok_or(ErrorCode::KafkaStorageError)?, self.replica_view()))
    }

    /// A read from the remote prefix. `local` is the planned read at the local start offset.
    pub(crate) fn read_remote(&self, part: &FetchPart, bytes_max: usize, local: &mut PartitionRead) {
        let fetch = match self.remote() {
            Ok((remote, log)) => {
                remote.fetch(log, part.from..local.read_limit, bytes_max, part.read_committed)
            }
            Err(code) => Box::pin(std::future::ready(Err(code))),
        };
        let rest = std::mem::replace(&mut local.records, Records::None);
        local.records = remote_records(fetch, bytes_max, rest, local.aborted.clone());
        local.traffic = Some(self.traffic.clone());
    }

    /// The last offset in the store, or the one after it. The caller knows that the topic is tiered.
    pub(crate) fn copied_offset(&self, target: Target) -> Result<Listing, ErrorCode> {
        let (remote, log) = self.remote()?;
        Ok(Listing::Remote(Box::pin(async move {
            let end = remote.copied_end(log.clone()).await?;
            let offset = if target == Target::LatestTiered { end.plus(-1) } else { end };
            let found = FoundOffset { offset, timestamp: Timestamp::NONE, epoch: log.epoch_at(offset) };
            Ok(Listing::Known((offset >= log.start).then_some(found)))
        })))
    }

    /// Extends a search of the `local` segments to the remote prefix.
    pub(crate) fn search_remote(
        &self,
        target: Target,
        visible: VisibleOffsets,
        local: OffsetSearch,
    ) -> Result<Listing, ErrorCode> {
        let (remote, log) = self.remote()?;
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
