//! A test fixture that runs a complete cleaning of an in-memory log.

use super::{Cleaned, CleanerError, CleanerParams, DedupeBuffer, Host};
use crate::{Log, Replacement};
use memory_disk::{MemoryDisk, finish};
use model::Timestamp;

/// A `Host` that swaps segments immediately, and repeats a rename that found no space.
pub(crate) struct ImmediateHost<'a>(pub(crate) &'a mut Log<MemoryDisk>);

impl Host<MemoryDisk> for ImmediateHost<'_> {
    async fn moved(&mut self, _: u64) -> bool {
        true
    }

    async fn replace(&mut self, replacement: Replacement<MemoryDisk>) -> Result<(), CleanerError> {
        let swap = self.0.begin_swap(replacement).ok_or(CleanerError::Over)?;
        let swapped = swap.run(|_| std::future::ready(true)).await.map_err(CleanerError::Failed)?;
        self.0.finish_swap(swapped);
        Ok(())
    }
}

/// Syncs the log and cleans all cleanable segments, with an offset map that holds all keys.
pub(crate) fn clean(
    log: &mut Log<MemoryDisk>,
    now: i64,
    delete_retention_ms: i64,
) -> Result<Cleaned, CleanerError> {
    if let Some(ticket) = log.begin_sync() {
        let done = finish(ticket.run(&log.disk.clone())).unwrap();
        log.finish_sync(done);
    }
    let up_to = log.dirty(log.end().0).expect("something is dirty").up_to();
    let cleaning = log.begin_cleaning(up_to).unwrap();
    let memory = DedupeBuffer { bytes: 1 << 20, load: 0.9 };
    let params = CleanerParams { now: Timestamp(now), delete_retention_ms, memory, secret: 0 };
    let cleaned = finish(cleaning.run(params, &mut ImmediateHost(log)));
    log.end_cleaning(cleaned.as_ref().ok().map(|cleaned| cleaned.to));
    cleaned
}
