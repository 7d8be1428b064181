//! Sends dirty pages to the device in pieces, within the budget of background I/O.

use crate::dir_io::DirIo;
use crate::file::TokioFile;
use runtime::Pace;
use std::collections::VecDeque;
use std::ops::Range;

/// The dirty bytes of a file that its background fsync may send to the device outside the budget.
const UNPACED_BYTES_MAX: u64 = 2 << 20;

/// Writes the ranges back, and waits for that. A file's next fsync reports an error.
pub(crate) async fn write_back(io: &DirIo, ranges: Vec<(TokioFile, Range<u64>)>) {
    let mut ranges: VecDeque<_> = ranges.into_iter().filter(|(_, range)| !range.is_empty()).collect();
    let mut running = Vec::new();
    while !ranges.is_empty() {
        let (piece, cost) = take_piece(&mut ranges, io.pacing.pace());
        let permit = io.pacing.transfer(cost).await;
        running.push(io.writes.spawn(move || {
            let _permit = permit;
            piece.iter().for_each(|(file, range)| file.blocking_calls().start_writeback(range.clone()));
            piece.into_iter().for_each(|(file, range)| file.blocking_calls().await_writeback(range));
        }));
    }
    for call in running {
        call.join().await;
    }
}

/// Removes the ranges for one call, and returns them with their cost. Small ranges share a call.
fn take_piece<F: Clone>(ranges: &mut VecDeque<(F, Range<u64>)>, pace: Pace) -> (Vec<(F, Range<u64>)>, u64) {
    let (mut piece, mut total) = (Vec::new(), 0);
    while let Some((file, range)) = ranges.front_mut() {
        let end = range.end.min(range.start + pace.piece_bytes);
        let cost = (end - range.start).max(pace.operation_bytes);
        if total > 0 && total + cost > pace.piece_bytes {
            break;
        }
        piece.push((file.clone(), range.start..end));
        (total, range.start) = (total + cost, end);
        if range.is_empty() {
            ranges.pop_front();
        }
    }
    (piece, total)
}

/// Also writes back what is appended meanwhile. If the appends are faster, that ends when the segment rolls.
pub(crate) async fn write_back_growing(io: &DirIo, files: &[TokioFile]) {
    let dirty = || files.iter().map(|file| (file.clone(), file.blocking_calls().dirty_range()));
    let mut ranges: Vec<_> = dirty().collect();
    while !ranges.is_empty() {
        write_back(io, ranges).await;
        ranges = dirty().filter(|(_, range)| range.end > range.start + UNPACED_BYTES_MAX).collect();
    }
}

/// Fsyncs the files within the budget. Their data goes first, so that the fsyncs are small and share the
/// file system's commit.
pub(crate) async fn sync_in_background(io: &DirIo, files: Vec<TokioFile>) -> Result<(), runtime::DiskError> {
    write_back_growing(io, &files).await;
    let mut running = Vec::with_capacity(files.len());
    for file in files {
        let permits = (io.background_threads.clone().acquire_owned().await, io.pacing.transfer(0).await);
        running.push(io.writes.spawn(move || {
            let _permits = permits;
            file.blocking_calls().sync()
        }));
    }
    let mut outcome = Ok(());
    for call in running {
        outcome = outcome.and(call.join().await);
    }
    outcome
}

#[cfg(test)]
#[path = "writeback_test.rs"]
pub(crate) mod tests;
