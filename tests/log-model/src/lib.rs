//! Runs real logs and their journal on a disk that can crash or fail at any operation, and compares each log
//! with a reference model of its partition. `sim/cores` draws, runs and shrinks the cases.
//!
//! | module | job |
//! |---|---|
//! | `operation`, `workload` | the operations and their faults, and how often each is drawn |
//! | `expected`, `compaction` | the reference model: lists of batches, and what a cleaning must make of them |
//! | `environment` | the disk with its faults, the clock and the checkpoints |
//! | `process`, `journal` | the start and the end of a broker process, and its journal |
//! | `partition` | applies an operation to one log and to its model, and compares the two |
//!
//! The model does not predict metadata snapshots, the offline tools, or files of Kafka or earlier releases.
//! After a fault, it does not predict the producers whose segments were deleted.

#[macro_use]
mod check;

mod batch;
mod compaction;
mod environment;
mod expected;
mod journal;
mod operation;
mod partition;
mod process;
mod workload;

pub use check::Failure;
pub use operation::{Operation, Setup};
pub use workload::{Cleaner, Journal, Segments, Workload, operations, setups};

use check::{Outcome, Stop};
use environment::Environment;
use expected::Expected;
use operation::{Action, Crash, Fault};
use process::{Ending, Process};
use std::marker::PhantomData;
use std::rc::Rc;

/// A log directory and its reference model.
pub struct Model<W> {
    process: Process,
    effective_operations: u64,
    workload: PhantomData<W>,
}

impl<W> Model<W> {
    /// Starts with empty logs.
    pub fn new(setup: Setup) -> Result<Self, Failure> {
        let mut expected = (0..setup.partitions).map(|it| Expected::new(it, setup.config.clone())).collect();
        let process = Process::open(&Rc::new(Environment::new(setup)), &mut expected, Ending::Unknown)?;
        Ok(Model { process, effective_operations: 0, workload: PhantomData })
    }

    /// Applies an operation and checks its results. Restarts the process if the operation has ended it.
    pub fn step(&mut self, operation: Operation) -> Result<(), Failure> {
        self.effective_operations += u64::from(self.process.step(operation)?);
        Ok(())
    }

    /// The number of operations that found something to do.
    pub fn effective_operations(&self) -> u64 {
        self.effective_operations
    }

    /// Reads every batch, before and after a power loss that keeps only what was fsynced.
    pub fn check_after_power_loss(&mut self) -> Result<(), Failure> {
        self.process.partitions.iter().try_for_each(|it| it.check_every_lookup())?;
        self.process.restart(Crash { power_loss: Some(0), ..Crash::default() })?;
        Ok(self.process.partitions.iter().try_for_each(|it| it.check_every_lookup())?)
    }
}

impl Process {
    /// Returns whether the operation found something to do.
    fn step(&mut self, Operation { partition, action, fault, crash }: Operation) -> Outcome<bool> {
        let index = partition % self.partitions.len();
        self.env.inject(fault);
        let outcome = self.apply(index, action, crash);
        let has_failed = self.env.has_failed();
        self.env.inject(Fault::default());
        match outcome {
            Ok(took_effect) if !has_failed => self.partitions[index].check_state().map(|()| took_effect),
            Ok(_) | Err(Stop::Crashed) => {
                if has_failed {
                    self.remove_spare_after_failure()?;
                }
                self.restart(crash).map(|()| false)
            }
            Err(failure) => Err(failure),
        }
    }

    fn apply(&mut self, index: usize, action: Action, crash: Crash) -> Outcome<bool> {
        let partition = &mut self.partitions[index];
        match action {
            Action::Append(append) => partition.append(&append),
            Action::AppendAndJournal(append) => self.append_and_journal(index, &append),
            Action::AppendAfterWideGap(gap) => partition.append_after_wide_gap(gap),
            Action::PartialAppend(append) => partition.partial_append(append),
            Action::BeginEpoch => partition.begin_epoch(),
            Action::Roll => partition.roll(),
            Action::Configure(config) => partition.configure(config),
            Action::Wait { ms } => Ok(self.env.wait(ms)),
            Action::Sync(steps) => partition.sync(steps),
            Action::GroupCommit => self.group_commit(),
            Action::WriteBuffer { writes_back, steps } => partition.write_buffer(writes_back, steps),
            Action::CloseFile => partition.close_file(),
            Action::Snapshot(steps) => partition.snapshot(steps),
            Action::Commit(at) => partition.commit(at),
            Action::Checkpoint => partition.checkpoint(),
            Action::ExpireProducers(age) => partition.expire_producers(age),
            Action::Truncate { to, lowers_epoch } => partition.truncate(to, lowers_epoch),
            Action::Reset { from_end } => partition.reset(from_end),
            Action::CheckpointStartBeyondEnd => {
                partition.checkpoint_start_beyond_end()?;
                self.restart(crash).map(|()| true)
            }
            Action::DeleteRecords(to, deletion) => partition.delete_records(to, deletion),
            Action::RemoveSegments(steps) => partition.remove_segments(steps),
            Action::Retain { bytes, ms, committed } => partition.retain(bytes, ms, committed),
            Action::CheckDue(thresholds) => partition.check_due(thresholds),
            Action::Clean(clean, steps) => partition.clean(clean, steps),
            Action::CleanAll { clean, times } => partition.clean_all(clean, times),
            Action::Read(read) => partition.read(read),
            Action::Search(age) => partition.search(age),
            Action::Scrub { max_bytes } => partition.scrub(max_bytes),
            Action::BeginJournal(append) => {
                append.map(|it| partition.append(&it)).transpose()?;
                Ok(self.begin_journal(index))
            }
            Action::DeclineTicket(appends) => self.decline_ticket(index, &appends),
            Action::WriteJournal { tickets } => self.write_journal(tickets),
            Action::JournalUpkeep(steps) => self.upkeep(steps),
            Action::UpdateManifest => self.update_manifest(),
            Action::RemoveSpare => self.remove_spare(),
            Action::RemoveReplayed => self.remove_replayed(),
            Action::Crash => self.restart(crash).map(|()| true),
            Action::CleanRestart => self.clean_restart(crash).map(|()| true),
            Action::RestartWithout(files) => self.restart_without(index, files, crash),
            Action::CorruptOffset { bit, read } => partition.read_corrupt_offset(bit, read),
            Action::CorruptBatch(flip) => self.corrupt_batch(index, flip, crash),
            Action::CorruptJournal { frames_back, defect } => self.corrupt_journal(frames_back, defect),
        }
    }
}
