//! Hands many writes to the log directory's threads at once, because each round trip to a thread costs as
//! much as several small writes.

use crate::dir_io::DirIo;
use crate::file::TokioFile;
use crate::sync_strategy::SYNC_THREADS;
use runtime::{AfterWrite, DiskError, FileWrite};

/// Performs the writes on one thread, or on several if they wait for the device.
pub(crate) async fn write_many(io: &DirIo, writes: Vec<FileWrite<TokioFile>>) -> Vec<Result<(), DiskError>> {
    if !writes.iter().any(|write| write.then == AfterWrite::Sync) {
        return io.writes.run(move || write_each(writes)).await;
    }
    let (mut results, mut running) = (Vec::with_capacity(writes.len()), Vec::new());
    let per_thread = writes.len().div_ceil(SYNC_THREADS);
    let mut writes = writes.into_iter();
    while writes.len() > 0 {
        let chunk: Vec<_> = writes.by_ref().take(per_thread).collect();
        let permit = io.sync_threads.clone().acquire_owned().await;
        running.push(io.writes.spawn(move || {
            let _permit = permit;
            write_each(chunk)
        }));
    }
    for chunk in running {
        results.extend(chunk.join().await);
    }
    results
}

fn write_each(writes: Vec<FileWrite<TokioFile>>) -> Vec<Result<(), DiskError>> {
    let perform = |FileWrite { file, offset, parts, then }: FileWrite<TokioFile>| {
        let file = file.blocking_calls();
        file.write(offset, &parts)?;
        match then {
            AfterWrite::Nothing => {}
            AfterWrite::StartWriteback(range) => file.start_writeback(range),
            AfterWrite::Sync => file.sync()?,
        }
        Ok(())
    };
    writes.into_iter().map(perform).collect()
}
