//! Opens a log as the broker does, and checks that its content is an allowed result of the crash.

use super::*;
use crate::environment::partition_name;
use crate::process::Ending;
use log::{Directory, OnLoss, RestoreError};

pub(crate) fn open(
    env: &Environment,
    directory: &mut Directory<MemoryDisk>,
    expected: &mut Expected,
    ending: Ending,
) -> Outcome<Log> {
    let (name, index) = (partition_name(expected.index), expected.index);
    let (recovery, journal) = (directory.recovery(&name), directory.journal());
    ensure!(recovery.killed || ending != Ending::Killed, "the directory does not recognize a kill");
    ensure!(!recovery.killed || ending != Ending::PowerLoss, "the directory takes a power loss for a kill");
    ensure_eq!(
        recovery.recovery_point,
        env.checkpointed(Checkpoint::RecoveryPoint, index),
        "the recovery point"
    );
    let read_max = (ending == Ending::Clean).then(|| clean_read_max(env, expected)).transpose()?.flatten();
    let read_before = env.disk.bytes_read();
    let opened = Log::open(env.disk.clone(), name.dir(), expected.config.clone(), recovery);
    let (mut log, found) = env.io_with_space(opened)?;
    let corrections = &found.corrections;
    ensure_eq!(log.damaged_segments().next(), None, "the damage that the start reports");
    ensure!(!corrections.has_dropped_list && corrections.set_aside.is_empty(), "{corrections:?}");
    ensure_eq!(
        (found.start, found.end, found.durable_end.0),
        (log.start(), log.end(), log.end().0),
        "{found:?}"
    );
    if let Some(max) = read_max.filter(|_| !env.has_failed()) {
        let read = env.disk.bytes_read() - read_before;
        ensure!(found.clean && read <= max, "a start after a clean shutdown reads {read} bytes: {found:?}");
    }
    match env.run(log.replay_journal(&env.disk, &journal, OnLoss::Fail { was_killed: recovery.killed }))? {
        Err(RestoreError::Loss(_)) if ending == Ending::CorruptJournal => {
            complete(log.replay_journal(&env.disk, &journal, OnLoss::Accept))?;
            expected.allow_loss_from(expected.recovery_point);
        }
        Err(RestoreError::Disk(_)) if env.is_full() || env.has_failed() => return Err(Stop::Crashed),
        result => drop(required(result)?),
    }
    log.use_journal(env.uses_journal());
    let offsets = log.segment_bases().next().unwrap_or_default()..log.end().0;
    // A log that has only lost its unsynced batches still has its producers.
    if expected.unfinished.reset.is_some_and(|at| offsets == (at..at)) && log.producers().is_empty() {
        expected.reset(offsets.start);
    }
    expected.recover(&reads::read_all(&log, expected, offsets.start)?, offsets.clone(), env.boot.get())?;
    expected.start = env.checkpointed(Checkpoint::LogStart, index).max(offsets.start);
    expected.clean_to = env.checkpointed(Checkpoint::CleanTo, index);
    let high_watermark = env.checkpointed(Checkpoint::HighWatermark, index);
    // The markers of expired producers count as committed.
    let committed = expected.forgotten.producers.values().copied().fold(high_watermark, Offset::max);
    expected.high_watermark = committed.max(expected.highest_start).min(expected.end);
    env.io(log.restore_unstable(high_watermark))?;
    if !env.setup.keeps_old_journal {
        env.io_with_space(directory.recovered(&name))?;
    }
    Ok(log)
}

/// The bytes that a start may read after a clean shutdown: the small files, and the last segment from its
/// last index entry on. If that segment is empty, the start looks up the leader epoch of the last batch in an
/// earlier one. `None` if the log is empty and so has no snapshot at its end, or if the expiry of a producer
/// may have removed the transaction index.
fn clean_read_max(env: &Environment, expected: &Expected) -> Outcome<Option<u64>> {
    let dir = partition_name(expected.index).dir();
    let (mut small, mut tail, mut indexed, mut index_len, mut lookup) = (0, 0, 0, 0, 0);
    for entry in complete(env.disk.list(&dir))? {
        let content = env.disk.content(dir.join(&entry.name)).unwrap_or_default();
        match entry.name.rsplit('.').next() {
            Some("index") => {
                indexed = content.last_chunk().map_or(0, |it| u32::from_be_bytes(*it)) as usize;
                index_len = content.len();
            }
            Some("log") if content.is_empty() => tail = lookup,
            Some("log") => {
                (tail, lookup) = (content.len().saturating_sub(indexed), index_len + 2 * content.len())
            }
            _ => small += content.len(),
        }
    }
    Ok((expected.highest_start < expected.end && expected.forgotten.producers.is_empty())
        .then_some(2 * (small + tail + records::batch::HEADER_LEN) as u64))
}

impl Partition {
    /// Deletes files that the next start must rebuild.
    pub(crate) fn delete_files(&mut self, files: DerivedFiles) -> Outcome<bool> {
        let forgotten = &self.expected.forgotten;
        let paths = match files {
            DerivedFiles::LatestSnapshots(count) => {
                self.files(&[".snapshot"])?.into_iter().rev().take(count).collect()
            }
            // Only a producer with a marker shows that the transaction indexes are missing.
            DerivedFiles::WithSuffix([".txnindex"]) if !forgotten.producers.is_empty() => Vec::new(),
            DerivedFiles::WithSuffix(suffixes) => self.files(suffixes)?,
        };
        paths.iter().for_each(|path| self.env.disk.delete(path));
        self.env.had_fault.set(true);
        complete(self.env.disk.sync_dir(self.log.dir()))?;
        Ok(!paths.is_empty())
    }
}
