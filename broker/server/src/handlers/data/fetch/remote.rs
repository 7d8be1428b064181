//! Reads the partitions of a fetch that are in the object store, side by side.
//!
//! A fetch reads up to 16 partitions at a time, and holds none of the permits for local reads. It begins a
//! read only if the response has room for the partition's limit, or is at most half full. A partition that
//! fails leaves its room to the next.
//!
//! A response that has records waits 20 ms for its other reads. Without local records it waits 0.2 ms more
//! for each remote partition, because each fetch costs CPU time for all of its partitions.
//!
//! Only the first batch of a response may exceed its partition's limit. So a read stops at the header of such
//! a batch, and continues only while no earlier partition has records.

use crate::context::Context;
use model::Instant;
use model::time::Duration;
use protocol::ErrorCode;
use shard::messages::fetch::{PartitionRead, Records, RemoteRead};
use shard::remote_reads::{Pending, Receipt};
use std::collections::btree_map::OccupiedEntry;
use std::collections::{BTreeMap, VecDeque};
use std::future::poll_fn;
use std::task::Poll;

/// The partitions of one fetch that are read from the store at a time.
const READS_MAX: usize = 16;
/// How long a response that already has records waits for more from the store.
const WAIT_WITH_RECORDS: Duration = Duration::from_millis(20);
/// The further wait for each remote partition, if the response has no local records. Each fetch costs CPU
/// time for all of its partitions, so it must also serve more of them as their number grows.
const WAIT_PER_PARTITION: Duration = Duration::from_micros(200);

type Found = Result<PartitionRead, ErrorCode>;

struct Read {
    slot: usize,
    bytes_max: usize,
    /// Whether it reads a batch above that limit, which only the first partition with records may have.
    is_oversized: bool,
    result: Pending<RemoteRead>,
}

/// The remote reads of one fetch.
struct Reads<'a> {
    found: &'a mut [Found],
    waiting: VecDeque<Read>,
    /// The reads of oversized batches that have not begun, by slot.
    oversized: BTreeMap<usize, Read>,
    running: Vec<Read>,
    /// The first slot with records.
    first: Option<usize>,
    /// The bytes that the running reads may return, and those that the others have returned.
    planned: usize,
    bytes_max: usize,
    receipts: Vec<(usize, Receipt)>,
}

/// The time until which a fetch waits for its other partitions: until the quota allows it to read from the
/// store, if that is before its deadline.
pub(super) fn wait_end(found: &[Found], deadline: Instant) -> Instant {
    let throttled =
        |it: &PartitionRead| if let Records::Throttled(end) = it.records { Some(end) } else { None };
    found.iter().flatten().filter_map(throttled).fold(deadline, Instant::min)
}

/// Replaces each [`Records::Remote`] with its result, or with no records. Reads about `bytes_max` in all.
/// Returns the receipts with their slots.
pub(super) async fn read_all(
    context: &Context,
    found: &mut [Found],
    bytes_max: usize,
) -> Vec<(usize, Receipt)> {
    let mut waiting = VecDeque::new();
    for (slot, found) in found.iter_mut().enumerate() {
        if let Ok(PartitionRead { records: records @ Records::Remote { .. }, .. }) = found
            && let Records::Remote { bytes_max, read } = std::mem::replace(records, Records::None)
        {
            waiting.push_back(Read { slot, bytes_max, is_oversized: false, result: read });
        }
    }
    if waiting.is_empty() {
        return Vec::new();
    }
    let has_records = |it: &PartitionRead| !matches!(it.records, Records::None | Records::Throttled(_));
    let first = found.iter().position(|it| it.as_ref().is_ok_and(has_records));
    let wait = WAIT_WITH_RECORDS + WAIT_PER_PARTITION * first.map_or(waiting.len() as u32, |_| 0);
    let (oversized, running, receipts) = Default::default();
    let mut reads = Reads { found, waiting, oversized, running, first, planned: 0, bytes_max, receipts };
    reads.begin();
    while !reads.running.is_empty() && reads.first.is_none() {
        reads.next_result().await;
        reads.begin();
    }
    let deadline = context.now() + wait;
    while !reads.running.is_empty() {
        tokio::select! { biased;
            () = reads.next_result() => reads.begin(),
            () = context.sleep_until(deadline) => break,
        }
    }
    reads.receipts
}

impl Reads<'_> {
    /// Begins the reads that the response has room for. A partition often has less than its limit, so any
    /// read begins while the response is at most half full.
    fn begin(&mut self) {
        let ahead =
            self.running.iter().filter(|it| it.is_oversized).map(|it| it.slot).chain(self.first).min();
        let leading = self.oversized.first_entry().filter(|it| ahead.is_none_or(|slot| *it.key() < slot));
        self.running.extend(leading.map(OccupiedEntry::remove));
        while self.running.len() < READS_MAX {
            let Some(left) = self.bytes_max.checked_sub(self.planned) else { return };
            let Some(read) = self.waiting.pop_front_if(|it| it.bytes_max.min(self.planned) <= left) else {
                return;
            };
            self.planned += read.bytes_max;
            self.running.push(read);
        }
    }

    /// Waits until one of the reads ends, and moves its result to its slot. Cancel-safe.
    async fn next_result(&mut self) {
        let (at, result) = poll_fn(|cx| {
            let mut polled = self.running.iter_mut().map(|read| read.result.as_mut().poll(cx)).enumerate();
            polled
                .find(|(_, poll)| poll.is_ready())
                .map_or(Poll::Pending, |(at, poll)| poll.map(|it| (at, it)))
        })
        .await;
        let Read { slot, bytes_max, .. } = self.running.remove(at);
        let RemoteRead { records, aborted, receipt } = match result {
            Ok(read) => read,
            Err(code) => {
                self.found[slot] = Err(code);
                self.planned -= bytes_max;
                return;
            }
        };
        if let Some((bytes, _)) = records.extent() {
            self.planned = self.planned - bytes_max + bytes;
            self.first = self.first.into_iter().chain([slot]).min();
        } else {
            // The time is up, or the further partitions probably have oversized batches too.
            self.waiting.clear();
        }
        if let Records::Remote { read: result, .. } = records {
            self.oversized.insert(slot, Read { slot, bytes_max, is_oversized: true, result });
        } else {
            let found = self.found[slot].as_mut().expect("only a partition without an error is read");
            (found.records, found.aborted) = (records, aborted);
            self.receipts.extend(receipt.map(|receipt| (slot, receipt)));
        }
    }
}
