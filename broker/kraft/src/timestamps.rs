//! Metadata batches whose records have different timestamps.
//!
//! Kafka's raft client exits on a record whose timestamp delta is not 0, and cannot restart while that record
//! is in its log. Earlier Tidemark builds wrote such batches. Two measures keep them away from Kafka:
//!
//! * A node rebuilds such a batch with one timestamp whenever it sends or receives it ([`uniform`]). Offsets,
//!   epoch, records and the maximum timestamp stay the same, so all replicas still take the same snapshots.
//! * A node that finds one in its own files at startup rolls the log, takes a snapshot once everything before
//!   the roll is committed, and deletes the older segments. Each step is crash-safe by itself, and the next
//!   start repeats whatever is missing, because it scans the files again.

use super::driver::KraftDriver;
use super::driver_error::DriverError;
use bytes::{Bytes, BytesMut};
use log::AppendError;
use model::time::Duration;
use model::{Instant, Offset};
use records::batch::{BatchBuilder, BatchHeader, Record, check_crc, records, split};
use runtime::Runtime;
use tracing::info;

/// Pause before a step is repeated that did not succeed, for example on a full disk.
const RETRY_AFTER: Duration = Duration::from_secs(5);

/// Batches with timestamp deltas that are still in this node's segment files.
#[derive(Clone, Copy, Debug)]
pub(super) struct Purge {
    /// One past the last record of the last such batch.
    end: Offset,
    not_before: Instant,
}

impl Purge {
    pub(super) fn below(end: Offset) -> Purge {
        Purge { end, not_before: Instant::default() }
    }
}

/// Whether a record of the batch has a timestamp delta other than 0.
pub(super) fn has_deltas(header: &BatchHeader, batch: &Bytes) -> bool {
    records(batch).map_while(Result::ok).any(|record| record.timestamp != header.base_timestamp)
}

/// The same batches, each with one timestamp. Bytes that are not a valid batch are left for the reader to
/// reject: they never get a new checksum.
pub(super) fn uniform(batches: Bytes) -> Bytes {
    let mut rewritten = BytesMut::new();
    let (mut copied, mut position) = (0, 0);
    for batch in split(batches.clone()).map_while(Result::ok) {
        if let Some(rebuilt) = rebuilt(&batch) {
            rewritten.extend_from_slice(&batches[copied..position]);
            rewritten.extend_from_slice(&rebuilt);
            copied = position + batch.len();
        }
        position += batch.len();
    }
    if copied == 0 {
        return batches;
    }
    rewritten.extend_from_slice(&batches[copied..]);
    rewritten.freeze()
}

/// The batch with its maximum timestamp on every record; `None` if it has no deltas or is corrupt.
fn rebuilt(batch: &Bytes) -> Option<Bytes> {
    let header = BatchHeader::parse(batch).ok().filter(|header| has_deltas(header, batch))?;
    check_crc(batch).ok()?;
    let timestamp = header.max_timestamp;
    let mut builder = BatchBuilder::in_place_of(&BatchHeader { base_timestamp: timestamp, ..header });
    for record in records(batch) {
        builder.push_record(&Record { timestamp, ..record.ok()? });
    }
    Some(builder.build())
}

impl<R: Runtime> KraftDriver<R> {
    /// Takes the next step towards deleting the segments that hold batches with timestamp deltas.
    pub(super) async fn purge_timestamp_deltas(&mut self) -> Result<(), DriverError> {
        let Some(Purge { end, not_before }) = self.purge else { return Ok(()) };
        let now = self.rt.now();
        if self.taking.is_some() || self.incoming.is_some() || now < not_before {
            return Ok(());
        }
        // The leader may have truncated them.
        let end = end.min(self.log.end().0);
        let retry = Some(Purge { end, not_before: now + RETRY_AFTER });
        if self.log.active_base() < end {
            self.check_dir()?;
            match self.log.roll().await {
                Ok(()) => {}
                Err(AppendError::NoSpace(_)) => {
                    self.purge = retry;
                    return Ok(());
                }
                Err(error) => return Err(DriverError::Append(error)),
            }
        }
        let boundary = self.log.active_base();
        if let Some(snapshot) = self.snapshot_policy.latest().filter(|latest| latest.end >= boundary) {
            if !self.advance_log_start(snapshot).await? {
                self.purge = retry;
                return Ok(());
            }
            info!(%snapshot, "removed the metadata batches that Apache Kafka cannot read");
            self.purge = None;
        } else if self.controller.committed().end() >= boundary
            && self.controller.committed().transaction().is_none()
        {
            self.begin_snapshot().await?;
        }
        Ok(())
    }

    /// A snapshot could not be written: the purge must not begin another one at once.
    pub(super) fn postpone_purge(&mut self) {
        let not_before = self.rt.now() + RETRY_AFTER;
        self.purge = self.purge.map(|purge| Purge { not_before, ..purge });
    }
}

#[cfg(test)]
#[path = "timestamps_test.rs"]
mod tests;
