//! Reads the partitions of a fetch that are in the object store, side by side.

use crate::context::Context;
use crate::remote_tier::Pending;
use crate::shard::fetch::messages::{PartitionRead, Records};
use log::AbortedTransactions;
use model::time::Duration;
use protocol::ErrorCode;
use std::future::poll_fn;
use std::task::Poll;

/// The partitions of one fetch that are read from the store. The others get no records.
const READS_MAX: usize = 16;
/// How long a response that already has records waits for more from the store.
const WAIT_WITH_RECORDS: Duration = Duration::from_millis(20);

type Found = Result<PartitionRead, ErrorCode>;
type Read = (usize, Pending<(Records, AbortedTransactions)>);

/// Replaces each [`Records::Remote`] with its result, or with no records. Reads about `bytes_max` in all.
pub(super) async fn read_all(context: &Context, found: &mut [Found], bytes_max: usize) {
    let (mut reads, mut planned) = (Vec::<Read>::new(), 0usize);
    for (slot, found) in found.iter_mut().enumerate() {
        if let Ok(PartitionRead { records: records @ Records::Remote { .. }, .. }) = found
            && let Records::Remote { bytes_max: limit, read } = std::mem::replace(records, Records::None)
            && (reads.is_empty() || (planned < bytes_max && reads.len() < READS_MAX))
        {
            planned = planned.saturating_add(limit);
            reads.push((slot, read));
        }
    }
    // Each read has its own timeout.
    while !reads.is_empty() && found.iter().flatten().all(|it| matches!(it.records, Records::None)) {
        next_result(&mut reads, found).await;
    }
    let deadline = context.now() + WAIT_WITH_RECORDS;
    while !reads.is_empty() {
        tokio::select! { biased;
            () = next_result(&mut reads, found) => {}
            () = context.sleep_until(deadline) => return,
        }
    }
}

/// Waits until one of the reads ends, and moves its result to its slot. Cancel-safe.
async fn next_result(reads: &mut Vec<Read>, found: &mut [Found]) {
    let (at, result) = poll_fn(|cx| {
        let mut polled = reads.iter_mut().map(|(_, read)| read.as_mut().poll(cx)).enumerate();
        polled.find(|(_, poll)| poll.is_ready()).map_or(Poll::Pending, |(at, poll)| poll.map(|it| (at, it)))
    })
    .await;
    match (&mut found[reads.swap_remove(at).0], result) {
        (Ok(found), Ok(read)) => (found.records, found.aborted) = read,
        (found, Err(code)) => *found = Err(code),
        (Err(_), Ok(_)) => unreachable!("only a partition without an error is read"),
    }
}
