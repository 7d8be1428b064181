//! A broker process: the state that a crash destroys, its start, and the ways in which it ends.

use crate::check::{Outcome, Stop, complete};
use crate::environment::{Checkpoint, Environment, partition_name};
use crate::expected::Expected;
use crate::journal::JournalTask;
use crate::operation::{Crash, DerivedFiles, Fault, Flip, Steps};
use crate::partition::{self, Partition};
use log::{Directory, Predecessor};
use model::{BrokerEpoch, Uuid};
use std::rc::Rc;

const BROKER_EPOCH: BrokerEpoch = BrokerEpoch(1);

pub(crate) struct Process {
    pub(crate) env: Rc<Environment>,
    pub(crate) partitions: Vec<Partition>,
    pub(crate) journal: JournalTask,
    /// Whether the directory knows that every log was opened.
    is_recovered: bool,
}

/// What the next start must find out about the previous process.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Ending {
    Unknown,
    Killed,
    PowerLoss,
    Clean,
    /// A log may report a loss.
    CorruptJournal,
}

impl Process {
    /// Opens the directory and its logs. Takes the models only if that succeeds.
    pub(crate) fn open(
        env: &Rc<Environment>,
        expected: &mut Vec<Expected>,
        ending: Ending,
    ) -> Outcome<Process> {
        env.directory.take();
        let mut directory = complete(Directory::open(env.disk.clone()))?;
        env.load_checkpoints(&directory)?;
        let (boot, incarnation) = (env.boot.get().to_string(), Uuid::ZERO);
        let predecessor = directory.predecessor(Some(&boot));
        let is_expected = match ending {
            Ending::Unknown => true,
            Ending::Killed => matches!(predecessor, Some(Predecessor::Killed { .. })),
            Ending::Clean => predecessor == Some(Predecessor::Stopped(BROKER_EPOCH)),
            Ending::PowerLoss | Ending::CorruptJournal => predecessor.is_none(),
        };
        ensure!(is_expected, "the directory reports {predecessor:?} after {ending:?}");
        env.io_with_space(directory.begin(Some(&boot), incarnation))?;
        if !env.is_full() {
            env.io(directory.write_boot(&boot, incarnation, None))?;
        }
        let logs = expected.iter_mut().map(|it| partition::open(env, &mut directory, it, ending));
        let logs = logs.collect::<Outcome<Vec<_>>>()?;
        if env.has_failed() {
            return Err(Stop::Crashed);
        }
        let is_full = env.inject(Fault::default()).space.is_some();
        if is_full {
            complete(directory.write_boot(&boot, incarnation, None))?;
        }
        let journal = JournalTask::new(env, directory.journal().next_number());
        env.directory.replace(Some(directory));
        let partitions =
            logs.into_iter().zip(expected.drain(..)).map(|(log, it)| Partition::new(env, log, it));
        Ok(Process {
            env: env.clone(),
            partitions: partitions.collect::<Outcome<_>>()?,
            journal,
            is_recovered: false,
        })
    }

    /// Drops the logs, and returns their models.
    pub(crate) fn kill(&mut self) -> Vec<Expected> {
        self.partitions.drain(..).map(|it| it.expected).collect()
    }

    pub(crate) fn restart(&mut self, crash: Crash) -> Outcome {
        let ending = match crash.power_loss {
            Some(_) => Ending::PowerLoss,
            None if self.is_recovered => Ending::Killed,
            None => Ending::Unknown,
        };
        let expected = self.kill();
        self.recover(expected, crash, ending)
    }

    pub(crate) fn recover(&mut self, mut expected: Vec<Expected>, crash: Crash, ending: Ending) -> Outcome {
        self.env.power_loss(crash.power_loss);
        self.env.inject(crash.in_recovery);
        match Process::open(&self.env, &mut expected, ending) {
            Ok(process) if crash.second_power_loss.is_none() => {
                *self = process;
                return Ok(());
            }
            Ok(mut process) => expected = process.kill(),
            Err(Stop::Crashed) => {}
            Err(failure) => return Err(failure),
        }
        self.recover(
            expected,
            Crash { power_loss: crash.second_power_loss, ..Crash::default() },
            Ending::Unknown,
        )
    }

    pub(crate) fn remove_replayed(&mut self) -> Outcome<bool> {
        let mut directory = self.env.directory.borrow_mut();
        let directory = directory.as_mut().expect("a process runs");
        for index in 0..self.partitions.len() {
            self.env.io_with_space(directory.recovered(&partition_name(index)))?;
        }
        ensure!(directory.journal().is_empty(), "the journal of earlier processes remains");
        Ok(!std::mem::replace(&mut self.is_recovered, true))
    }

    pub(crate) fn group_commit(&mut self) -> Outcome<bool> {
        let begun = self.partitions.iter_mut().filter_map(|it| it.begin_sync().map(|ticket| (it, ticket)));
        let (partitions, tickets): (Vec<_>, Vec<_>) = begun.unzip();
        let (count, done) = (tickets.len(), self.env.io(log::group_commit(&self.env.disk, tickets))?);
        ensure_eq!(done.len(), count, "the results of a group commit");
        partitions.into_iter().zip(done).try_for_each(|(partition, done)| partition.finish_sync(done))?;
        Ok(count > 0)
    }

    pub(crate) fn clean_restart(&mut self, crash: Crash) -> Outcome {
        self.remove_replayed()?;
        self.finish_upkeep(Steps::All)?;
        self.partitions.iter_mut().try_for_each(Partition::finish_tasks)?;
        let (logs, mut expected): (Vec<_>, Vec<_>) =
            self.partitions.drain(..).map(|it| (it.log, it.expected)).unzip();
        let shut_down = || {
            for (log, expected) in logs.into_iter().zip(&mut expected) {
                expected.durable = self.env.io_with_space(log.close())?;
                ensure_eq!(expected.durable, expected.end, "the recovery point of a closed log");
                expected.unfinished.appends.clear();
                self.env.write_checkpoint(Checkpoint::RecoveryPoint, expected.index, expected.end)?;
            }
            self.remove_journal()?;
            self.env.io_with_space(self.env.directory.take().expect("a process runs").close(BROKER_EPOCH))
        };
        let ending = match shut_down() {
            Ok(()) if !self.env.is_full() && !self.env.has_failed() => Ending::Clean,
            Ok(()) | Err(Stop::Crashed) => Ending::Unknown,
            Err(failure) => return Err(failure),
        };
        self.recover(expected, crash, ending)
    }

    pub(crate) fn restart_without(
        &mut self,
        index: usize,
        files: DerivedFiles,
        crash: Crash,
    ) -> Outcome<bool> {
        let has_deleted = self.partitions[index].delete_files(files)?;
        self.restart(crash).map(|()| has_deleted)
    }

    pub(crate) fn corrupt_batch(&mut self, index: usize, flip: Flip, crash: Crash) -> Outcome<bool> {
        // After a clean restart, the journal has no copy of the batch.
        let fault = self.env.inject(Fault::default());
        self.clean_restart(Crash::default())?;
        let is_repaired = self.partitions[index].corrupt_and_repair(flip, fault, crash.power_loss)?;
        let expected = self.kill();
        self.recover(expected, crash, Ending::Unknown).map(|()| is_repaired)
    }
}
