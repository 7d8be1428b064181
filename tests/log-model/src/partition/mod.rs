//! One open log beside its model. An operation returns whether it found something to do.

mod append;
mod cleaning;
mod corruption;
mod deletion;
mod reads;
mod recovery;
mod state;
mod sync;

pub(crate) use recovery::open;

use crate::batch::{Batch, Transactions, latest, size};
use crate::check::{Outcome, Stop, complete, required};
use crate::environment::{Checkpoint, Environment, Task};
use crate::expected::Expected;
use crate::operation::*;
use log::{AppendError, Removed, Swapped, SyncDone, WriteTicket};
use memory_disk::{MemoryDisk, finish};
use model::{LeaderEpoch, Offset, Timestamp};
use runtime::{Disk, DiskError, File, OpenMode};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::ops::Range;
use std::path::PathBuf;
use std::rc::Rc;

type Log = log::Log<MemoryDisk>;

pub(crate) struct Partition {
    env: Rc<Environment>,
    pub(crate) log: Log,
    pub(crate) expected: Expected,
    pub(crate) tasks: Tasks,
    active: append::ActiveSegment,
    /// An epoch that has begun and has no records.
    empty_epoch: Option<LeaderEpoch>,
    /// The abort markers that cleanings have removed from the transaction index since it was last saved.
    recently_indexed: BTreeSet<Offset>,
}

/// The work that runs outside the log's task.
#[derive(Default)]
pub(crate) struct Tasks {
    sync: Option<Task<Result<SyncDone, DiskError>>>,
    /// The offset up to which the outstanding sync makes the log durable.
    sync_end: Offset,
    /// Whether a sync may be storing a snapshot.
    has_snapshot: bool,
    write: Option<Task<(WriteTicket, Result<(), DiskError>)>>,
    removal: Option<Task<Result<Removed, DiskError>>>,
    cleaning: Option<cleaning::Cleaning>,
    swap: Option<Task<Result<Swapped, DiskError>>>,
    read: Option<reads::PlannedRead>,
    /// The number of truncations and resets.
    pub(crate) truncations: u64,
}

impl Partition {
    /// Checks a newly opened log.
    pub(crate) fn new(env: &Rc<Environment>, log: Log, expected: Expected) -> Outcome<Partition> {
        let (tasks, active, empty_epoch, recently_indexed) = Default::default();
        let mut partition =
            Partition { env: env.clone(), log, expected, tasks, active, empty_epoch, recently_indexed };
        partition.lower_checkpoint(Checkpoint::HighWatermark, partition.expected.end)?;
        partition.check_no_temporary_files()?;
        partition.check_reloaded()?;
        Ok(partition)
    }

    pub(crate) fn finish_tasks(&mut self) -> Outcome {
        self.resume_sync(Steps::All)?;
        self.resume_write(Steps::All)?;
        self.finish_segment_changes()
    }

    fn finish_segment_changes(&mut self) -> Outcome {
        self.resume_removal(Steps::All)?;
        self.resume_swap(Steps::All)
    }

    /// The offsets of each segment.
    fn segments(&self) -> Vec<Range<Offset>> {
        let ends = self.log.segment_bases().skip(1).chain([self.expected.end]);
        self.log.segment_bases().zip(ends).map(|(base, end)| base..end).collect()
    }

    /// The sealed segments that are not entirely below the log start offset.
    fn sealed_segments(&self) -> Vec<Range<Offset>> {
        let mut segments = self.segments();
        segments.pop();
        segments.retain(|it| it.end > self.expected.start);
        segments
    }

    /// The base offset of the segment that contains `offset`.
    fn base_of(&self, offset: Offset) -> Offset {
        self.log.segment_bases().take_while(|base| *base <= offset).last().unwrap_or(offset)
    }

    fn path(&self, base: Offset, extension: &str) -> PathBuf {
        self.log.dir().join(format!("{:020}.{extension}", base.0))
    }

    /// The log's files that have one of these suffixes, in order.
    fn files(&self, suffixes: &[&str]) -> Outcome<Vec<PathBuf>> {
        let entries = complete(self.env.disk.list(self.log.dir()))?.into_iter();
        let matching = entries.filter(|entry| suffixes.iter().any(|it| entry.name.ends_with(it)));
        Ok(matching.map(|it| self.log.dir().join(it.name)).collect())
    }

    fn check_no_temporary_files(&self) -> Outcome {
        let left = self.files(&[".cleaned", ".swap"])?;
        ensure!(left.is_empty(), "temporary files remain: {left:?}");
        Ok(())
    }

    /// The age of a segment's latest record. Without timestamps, that of its file.
    fn segment_age(&self, segment: &Range<Offset>) -> Outcome<i64> {
        let modified = async {
            self.env.disk.open(&self.path(segment.start, "log"), OpenMode::Read).await?.modified().await
        };
        Ok(self.env.now().0
            - latest(self.expected.within(segment)).map_or_else(|| complete(modified), |it| Ok(it.0))?)
    }

    fn age(&self, near: Near) -> i64 {
        let time = self.expected.last(near.batches).first().map(|it| it.max_timestamp);
        time.filter(|it| *it > Timestamp::NONE).map_or(0, |it| self.env.now().0 - it.0) + near.plus
    }

    fn lower_checkpoint(&self, file: Checkpoint, to: Offset) -> Outcome {
        let index = self.expected.index;
        self.env.set_checkpoint(file, index, self.env.checkpointed(file, index).min(to))
    }

    /// Checks the result of a change. After an error, the log must reject all further changes.
    #[track_caller]
    fn changed<T>(&mut self, result: Result<T, impl Debug>) -> Outcome<T> {
        if let Err(error) = &result
            && self.env.has_failed()
        {
            let (log, end) = (&mut self.log, self.expected.end);
            let is_fenced = matches!(finish(log.append(&[])), Err(AppendError::Fenced(_)))
                && finish(log.roll()).is_err()
                && finish(log.truncate(end)).is_err()
                && finish(log.reset_to(end)).is_err()
                && log.begin_sync().is_none()
                && log.begin_journal().is_none()
                && log.begin_write(true).is_none()
                && log.dirty(end).is_none();
            ensure!(is_fenced, "the log accepts changes after {error:?}");
        }
        self.env.unless_failed(result)
    }

    /// Checks the result of a write, and returns false if the disk was full.
    #[track_caller]
    fn had_space(&mut self, result: Result<(), AppendError>) -> Outcome<bool> {
        match result {
            Err(AppendError::NoSpace(error)) if self.env.is_full() && error.is_shortage() => {
                self.active.has_regular_indexes = false;
                Ok(false)
            }
            result => self.changed(result).map(|()| true),
        }
    }
}
