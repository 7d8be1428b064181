//! What the logs of a directory share: the disk with its faults, the clock and the checkpoints.

use crate::check::{Outcome, Stop, complete, required};
use crate::operation::{DiskEvent, Fault, Setup, Space, Steps};
use log::{Directory, OffsetCheckpoint, PartitionName};
use memory_disk::MemoryDisk;
use model::{Offset, PartitionIndex, Timestamp};
use runtime::DiskError;
use std::cell::{Cell, RefCell};
use std::fmt::Debug;
use std::pin::{Pin, pin};

/// Background work, which other operations can interrupt between two disk operations.
pub(crate) type Task<T> = Pin<Box<dyn Future<Output = T>>>;

/// A checkpoint file.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Checkpoint {
    RecoveryPoint,
    LogStart,
    CleanTo,
    HighWatermark,
}

pub(crate) fn partition_name(index: usize) -> PartitionName {
    PartitionName::new("t", PartitionIndex(index as i32))
}

pub(crate) struct Environment {
    pub(crate) setup: Setup,
    pub(crate) disk: MemoryDisk,
    /// `None` between two processes.
    pub(crate) directory: RefCell<Option<Directory<MemoryDisk>>>,
    /// The number of power losses.
    pub(crate) boot: Cell<u64>,
    /// Whether a fault or a power loss may have prevented a write.
    pub(crate) had_fault: Cell<bool>,
    checkpoints: RefCell<[OffsetCheckpoint; 4]>,
    /// The content of each checkpoint's last write, which may have been interrupted.
    attempted: RefCell<[OffsetCheckpoint; 4]>,
    fault: Cell<Fault>,
    has_failed: Cell<bool>,
    now: Cell<i64>,
    counter: Cell<u64>,
}

impl Environment {
    pub(crate) fn new(setup: Setup) -> Environment {
        let (directory, boot, had_fault, checkpoints, attempted, fault, has_failed, now, counter) =
            Default::default();
        let disk = MemoryDisk::default();
        disk.set_sync_all(setup.has_sync_all);
        let env = Environment {
            setup,
            disk,
            directory,
            boot,
            had_fault,
            checkpoints,
            attempted,
            fault,
            has_failed,
            now,
            counter,
        };
        env.wait(1000);
        env
    }

    pub(crate) fn now(&self) -> Timestamp {
        Timestamp(self.now.get())
    }

    /// Returns whether the clock has moved.
    pub(crate) fn wait(&self, ms: i64) -> bool {
        self.now.update(|now| now + ms);
        self.disk.set_now_ms(self.now.get());
        ms > 0
    }

    /// A new value for a record, a token or a salt.
    pub(crate) fn unique(&self) -> u64 {
        self.counter.update(|counter| counter + 1);
        self.counter.get().wrapping_mul(0x9e37_79b9_7f4a_7c15)
    }

    pub(crate) fn uses_journal(&self) -> bool {
        self.setup.journal_file_bytes.is_some()
    }

    pub(crate) fn power_loss(&self, seed: Option<u64>) {
        self.disk.kill();
        if let Some(seed) = seed {
            self.disk.power_loss(seed);
            self.boot.update(|boot| boot + 1);
            self.had_fault.set(true);
        }
    }

    /// Replaces the fault, and returns what is left of the previous one.
    pub(crate) fn inject(&self, fault: Fault) -> Fault {
        let fault = if self.setup.has_faults { fault } else { Fault::default() };
        self.limit_space(fault.space);
        self.has_failed.set(false);
        self.had_fault.update(|had| had || fault != Fault::default());
        self.fault.replace(fault)
    }

    fn limit_space(&self, space: Option<Space>) {
        self.disk.set_space(if let Some(Space::Bytes(bytes)) = space { Some(bytes) } else { None });
        self.disk.set_files_left(if let Some(Space::Files(files)) = space { Some(files) } else { None });
    }

    /// Whether the current fault has failed a disk operation with an I/O error.
    pub(crate) fn has_failed(&self) -> bool {
        self.has_failed.get()
    }

    pub(crate) fn is_full(&self) -> bool {
        self.fault.get().space.is_some()
    }

    /// Runs `work` under the current fault. Returns `None` if it needs more steps, or waits for its caller.
    pub(crate) fn advance<T>(
        &self,
        mut work: Pin<&mut (dyn Future<Output = T> + '_)>,
        steps: Steps,
    ) -> Outcome<Option<T>> {
        let mut left = if let Steps::DiskOperations(count) = steps { count } else { u64::MAX };
        loop {
            let event = self.fault.get().event;
            let due = event.filter(|(_, after)| *after == 0).map(|(event, _)| event);
            let limit = match (due, event) {
                (Some(DiskEvent::Crash), _) => 0,
                (_, Some((_, after))) => after.max(1).min(left),
                (_, None) => left,
            };
            let (operations, failed_syncs) = (self.disk.operations(), self.disk.failed_syncs());
            self.prepare_disk(Some(limit), due);
            let output = memory_disk::run(work.as_mut());
            self.prepare_disk(None, None);
            let used = self.disk.operations() - operations;
            let failed =
                self.disk.failed_syncs() > failed_syncs || (due == Some(DiskEvent::IoError) && used > 0);
            let event = event.filter(|_| !failed).map(|(event, after)| (event, after.saturating_sub(used)));
            self.fault.update(|fault| Fault { event, ..fault });
            self.has_failed.update(|before| before || failed);
            left -= used;
            if output.is_none() && due == Some(DiskEvent::Crash) {
                return Err(Stop::Crashed);
            }
            if output.is_some() || left == 0 || used < limit {
                return Ok(output);
            }
        }
    }

    fn prepare_disk(&self, operations: Option<u64>, event: Option<DiskEvent>) {
        self.disk.stop_after(operations);
        self.disk.fail_next(event == Some(DiskEvent::IoError));
        self.disk.fail_syncs((event == Some(DiskEvent::NextFsyncFails)).into());
    }

    /// Continues a task if there is one, and removes it when it has finished.
    pub(crate) fn resume<T>(&self, task: &mut Option<Task<T>>, steps: Steps) -> Outcome<Option<T>> {
        let Some(work) = task else { return Ok(None) };
        Ok(self.advance(work.as_mut(), steps)?.inspect(|_| *task = None))
    }

    /// Runs `work` to its end under the current fault.
    pub(crate) fn run<T>(&self, work: impl Future<Output = T>) -> Outcome<T> {
        required(self.advance(pin!(work), Steps::All)?.ok_or("the operation never ends"))
    }

    /// Runs `work` to its end. While it waits for `task`, advances that task, which keeps its result.
    pub(crate) fn run_beside<T, U: 'static>(
        &self,
        task: &mut Option<Task<U>>,
        work: impl Future<Output = T>,
    ) -> Outcome<T> {
        let mut work = pin!(work);
        loop {
            if let Some(output) = self.advance(work.as_mut(), Steps::All)? {
                return Ok(output);
            }
            let operations = self.disk.operations();
            if let Some(result) = self.resume(task, Steps::DiskOperations(1))? {
                *task = Some(Box::pin(std::future::ready(result)));
            }
            if self.disk.operations() == operations {
                return self.run(work);
            }
        }
    }

    /// Accepts an error only after an injected I/O error. It ends the process.
    #[track_caller]
    pub(crate) fn unless_failed<T>(&self, result: Result<T, impl Debug>) -> Outcome<T> {
        if result.is_err() && self.has_failed() { Err(Stop::Crashed) } else { required(result) }
    }

    /// Runs work that must succeed on a full disk.
    #[track_caller]
    pub(crate) fn io<T, E: Debug>(&self, work: impl Future<Output = Result<T, E>>) -> Outcome<T> {
        self.unless_failed(self.run(work)?)
    }

    /// Runs work for which a full disk ends the process.
    #[track_caller]
    pub(crate) fn io_with_space<T, E: Debug>(&self, work: impl Future<Output = Result<T, E>>) -> Outcome<T> {
        let result = self.run(work)?;
        if result.is_err() && self.is_full() { Err(Stop::Crashed) } else { self.unless_failed(result) }
    }

    pub(crate) fn checkpointed(&self, file: Checkpoint, index: usize) -> Offset {
        self.checkpoints.borrow()[file as usize].get(&partition_name(index)).copied().unwrap_or_default()
    }

    /// Changes a checkpoint under the current fault.
    pub(crate) fn write_checkpoint(&self, file: Checkpoint, index: usize, offset: Offset) -> Outcome {
        if self.checkpointed(file, index) == offset {
            return Ok(());
        }
        let offsets = &mut self.attempted.borrow_mut()[file as usize];
        offsets.insert(partition_name(index), offset);
        self.io_with_space(write(self.directory.borrow().as_ref().expect("a process runs"), file, offsets))?;
        self.checkpoints.borrow_mut()[file as usize].clone_from(offsets);
        Ok(())
    }

    /// Changes a checkpoint, and keeps the fault for the work that follows.
    pub(crate) fn set_checkpoint(&self, file: Checkpoint, index: usize, offset: Offset) -> Outcome {
        let fault = self.fault.take();
        self.limit_space(None);
        self.write_checkpoint(file, index, offset)?;
        self.limit_space(fault.space);
        self.fault.set(fault);
        Ok(())
    }

    /// Checks that each checkpoint has the content from before or after its last write.
    pub(crate) fn load_checkpoints(&self, directory: &Directory<MemoryDisk>) -> Outcome {
        ensure!(directory.corrupt_checkpoints().is_empty(), "{:?}", directory.corrupt_checkpoints());
        let found = [
            directory.recovery_points(),
            directory.log_starts(),
            directory.cleaned(),
            directory.high_watermarks(),
        ]
        .map(Clone::clone);
        let allowed = [self.checkpoints.replace(found.clone()), self.attempted.replace(found.clone())];
        ensure!(allowed.contains(&found), "the checkpoints are {found:?}, not one of {allowed:?}");
        if allowed[0] != allowed[1] {
            // The model follows one of the two contents from here on.
            complete(runtime::Disk::sync_dir(&self.disk, "".as_ref()))?;
        }
        Ok(())
    }
}

async fn write(
    directory: &Directory<MemoryDisk>,
    file: Checkpoint,
    offsets: &OffsetCheckpoint,
) -> Result<(), DiskError> {
    match file {
        Checkpoint::RecoveryPoint => directory.write_recovery_points(offsets).await,
        Checkpoint::LogStart => directory.write_log_starts(offsets).await,
        Checkpoint::CleanTo => directory.write_cleaned(offsets).await,
        Checkpoint::HighWatermark => directory.write_high_watermarks(offsets).await,
    }
}
