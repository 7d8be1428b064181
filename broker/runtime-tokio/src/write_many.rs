//! Hands many writes to the log directory's threads at once, because each round trip to a thread costs as
//! much as several small writes.

use crate::disk::TokioDisk;
use crate::file::TokioFile;
use crate::writeback::write_back;
use runtime::{AfterWrite, Disk, DiskError, FileWrite};

/// Performs all writes on one thread, and then the steps that wait for the device.
pub(crate) async fn write_many(
    disk: &TokioDisk,
    writes: Vec<FileWrite<TokioFile>>,
) -> Vec<Result<(), DiskError>> {
    let is_paced = disk.io.pacing.has_journal();
    let write = move |FileWrite { file, offset, parts, then }: FileWrite<TokioFile>| {
        file.blocking_calls().write(offset, &parts)?;
        match then {
            AfterWrite::StartWriteback(range) if !is_paced => {
                file.blocking_calls().start_writeback(range);
                Ok((file, AfterWrite::Nothing))
            }
            then => Ok((file, then)),
        }
    };
    let written: Vec<_> = disk.io.writes.run(move || writes.into_iter().map(write).collect()).await;
    let (mut results, mut ranges, mut to_sync) = (Vec::with_capacity(written.len()), Vec::new(), Vec::new());
    for (index, result) in written.into_iter().enumerate() {
        results.push(result.map(|(file, then)| match then {
            AfterWrite::Nothing => {}
            AfterWrite::StartWriteback(range) => ranges.push((file, range)),
            AfterWrite::Sync => to_sync.push((index, file)),
        }));
    }
    write_back(&disk.io, ranges).await;
    let (indexes, files): (Vec<usize>, Vec<TokioFile>) = to_sync.into_iter().unzip();
    if !files.is_empty()
        && let Err(error) = disk.sync_many(files).await
    {
        indexes.into_iter().for_each(|index| results[index] = Err(error.clone()));
    }
    results
}
