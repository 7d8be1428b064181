//! Compares logs that share a journal with lists of batches, under kills, power losses at any operation,
//! failed fsyncs and full disks.
//!
//! The properties: no batch below a reported durable end is lost or replaced, no truncated batch returns, and
//! no start reports corruption.

use super::tests::batch;
use crate::memory_disk::MemoryFile;
use crate::memory_disk::{MemoryDisk, run};
use crate::{AppendError, JournalReplay, JournalTicket, JournalWriter, Log, LogConfig, Recovery, SyncTicket};
use crate::{JournalUpkeep, WriteTicket};
use bytes::Bytes;
use model::Offset;
use proptest::prelude::*;
use records::batch::split;
use runtime::{Disk, FileWrite};
use std::path::PathBuf;

const LOGS: usize = 2;

#[derive(Clone, Debug)]
enum Step {
    Append {
        log: usize,
        len: usize,
    },
    /// An append that finds the disk full after this many bytes.
    AppendToFullDisk {
        log: usize,
        space: u64,
    },
    AppendToBuffer {
        log: usize,
        len: usize,
    },
    BeginWrite(usize),
    /// `space` limits the bytes that the disk takes.
    FinishWrite {
        log: usize,
        space: Option<u64>,
    },
    Read(usize),
    BeginUpkeep,
    FinishUpkeep(Option<u64>),
    BeginJournal(usize),
    WriteJournal {
        is_disk_full: bool,
    },
    BeginSync(usize),
    FinishSync(usize, Option<u64>),
    FailSync(usize),
    Truncate {
        log: usize,
        batches: usize,
    },
    Reset(usize),
    CloseFile(usize),
    RemoveSpare,
    UpdateManifest,
    /// Removes the journal of earlier processes.
    RemoveReplayed,
    /// The disk stops after this many further operations, and then loses power.
    StopAfter(u64),
    Kill,
    PowerLoss(u64),
}

fn step() -> impl Strategy<Value = Step> {
    let log = || 0..LOGS;
    let space = || prop::option::weighted(0.2, 0..400u64);
    prop_oneof![
        10 => (log(), 1..900usize).prop_map(|(log, len)| Step::Append { log, len }),
        12 => (log(), 1..900usize).prop_map(|(log, len)| Step::AppendToBuffer { log, len }),
        3 => log().prop_map(Step::BeginWrite),
        5 => (log(), space()).prop_map(|(log, space)| Step::FinishWrite { log, space }),
        2 => log().prop_map(Step::Read),
        4 => Just(Step::BeginUpkeep),
        4 => space().prop_map(Step::FinishUpkeep),
        2 => (log(), 0..400u64).prop_map(|(log, space)| Step::AppendToFullDisk { log, space }),
        14 => log().prop_map(Step::BeginJournal),
        10 => prop::bool::weighted(0.1).prop_map(|is_disk_full| Step::WriteJournal { is_disk_full }),
        6 => log().prop_map(Step::BeginSync),
        6 => (log(), space()).prop_map(|(log, space)| Step::FinishSync(log, space)),
        1 => log().prop_map(Step::FailSync),
        2 => (log(), 1..4usize).prop_map(|(log, batches)| Step::Truncate { log, batches }),
        1 => log().prop_map(Step::Reset),
        2 => log().prop_map(Step::CloseFile),
        2 => Just(Step::RemoveSpare),
        2 => Just(Step::UpdateManifest),
        2 => Just(Step::RemoveReplayed),
        1 => (0..40u64).prop_map(Step::StopAfter),
        1 => Just(Step::Kill),
        2 => any::<u64>().prop_map(Step::PowerLoss),
    ]
}

/// What one log must contain. Each batch has one record, and the log starts at offset 0.
#[derive(Default)]
struct Expected {
    batches: Vec<Bytes>,
    durable: usize,
    /// The batches that a crash may leave above the durable end.
    possible: Vec<Bytes>,
    recovery_point: Offset,
}

/// The state that a crash destroys.
struct Process {
    logs: Vec<Log<MemoryDisk>>,
    journal: JournalReplay,
    writer: JournalWriter<MemoryDisk>,
    tickets: Vec<(usize, JournalTicket)>,
    syncs: [Option<SyncTicket<MemoryDisk>>; LOGS],
    writes: [Option<(FileWrite<MemoryFile>, WriteTicket)>; LOGS],
    upkeep: Option<JournalUpkeep<MemoryDisk>>,
}

impl Process {
    fn may_truncate(&self, log: usize) -> bool {
        self.syncs[log].is_none() && self.writes[log].is_none()
    }
}

/// Returns `None` if the disk stops.
fn read_all(log: &Log<MemoryDisk>) -> Option<Vec<Bytes>> {
    let mut found = Vec::new();
    while (found.len() as i64) < log.end().0.0 {
        let slice = log.slice(Offset(found.len() as i64), log.end().0, 1500, true);
        let read = run(slice.read())?.unwrap();
        assert!(!read.is_empty(), "offset {} cannot be read", found.len());
        found.extend(split(read).map(Result::unwrap));
    }
    Some(found)
}

#[derive(Default)]
struct Model {
    disk: MemoryDisk,
    config: LogConfig,
    expected: [Expected; LOGS],
    /// A source of unique values, tokens and salts.
    counter: u64,
    epoch: i32,
    has_failed_sync: bool,
}

impl Model {
    fn unique(&mut self) -> u64 {
        self.counter += 1;
        self.counter << 32
    }

    /// Returns `None` if the disk stops.
    fn start(&mut self) -> Option<Process> {
        let journal = run(JournalReplay::read(&self.disk))?.unwrap();
        let mut logs = Vec::new();
        for (index, expected) in self.expected.iter_mut().enumerate() {
            let recovery = Recovery { recovery_point: expected.recovery_point, ..Recovery::default() };
            let dir = PathBuf::from(format!("t-{index}"));
            let (mut log, _) =
                run(Log::open(self.disk.clone(), dir, self.config.clone(), recovery))?.unwrap();
            run(log.restore_from_journal(&journal, false))?.unwrap();
            log.use_journal(true);
            let found = read_all(&log)?;
            assert_eq!(found.get(..expected.durable), Some(&expected.batches[..expected.durable]));
            assert!(found[expected.durable..].iter().all(|batch| expected.possible.contains(batch)));
            assert_eq!(log.durable_end().0, log.end().0);
            (expected.durable, expected.batches) = (found.len(), found);
            expected.possible.clear();
            logs.push(log);
        }
        let writer = JournalWriter::new(self.disk.clone(), journal.next_number(), 8192, 3);
        let (tickets, syncs, writes, upkeep) = Default::default();
        Some(Process { logs, journal, writer, tickets, syncs, writes, upkeep })
    }

    /// Returns `None` if the process must be restarted.
    fn apply(&mut self, process: &mut Process, step: Step) -> Option<()> {
        let unique = self.unique();
        match step {
            Step::Append { log, len } => self.append(process, log, len, false)?,
            Step::AppendToBuffer { log, len } => self.append(process, log, len, true)?,
            Step::BeginWrite(log) if process.writes[log].is_none() => {
                process.writes[log] = process.logs[log].begin_write(unique >> 32 & 1 == 0);
            }
            Step::FinishWrite { log, space } => {
                if let Some((write, ticket)) = process.writes[log].take() {
                    let result = self.run_with(space, self.disk.write_many(vec![write]))?.remove(0);
                    let finished = process.logs[log].finish_write(ticket, result);
                    assert!(matches!(finished, Ok(()) | Err(AppendError::NoSpace(_))), "{finished:?}");
                }
            }
            Step::Read(log) => assert_eq!(read_all(&process.logs[log])?, self.expected[log].batches),
            Step::BeginUpkeep => {
                process.upkeep = process.upkeep.take().or(process.writer.begin_upkeep(true, true, || unique));
            }
            Step::FinishUpkeep(space) => self.finish_upkeep(process, space)?,
            Step::AppendToFullDisk { log, space } => {
                self.disk.set_space(Some(space));
                let appended = self.append(process, log, 300, false);
                self.disk.set_space(None);
                appended?;
            }
            Step::BeginJournal(log) => {
                process.tickets.extend(process.logs[log].begin_journal().map(|ticket| (log, ticket)))
            }
            Step::WriteJournal { is_disk_full } => {
                if !process.writer.has_file() {
                    self.finish_upkeep(process, None)?;
                }
                let (logs, tickets): (Vec<_>, Vec<_>) = process.tickets.drain(..).unzip();
                self.disk.set_space(is_disk_full.then_some(100));
                let pin = run(process.writer.write(&tickets, || unique));
                self.disk.set_space(None);
                let pin = pin?.unwrap();
                for (log, ticket) in logs.into_iter().zip(tickets) {
                    let _ = process.logs[log].finish_journal(ticket.done(pin.clone()));
                }
            }
            Step::BeginSync(log) if process.syncs[log].is_none() => {
                process.logs[log].prepare_journal(|| unique);
                process.syncs[log] = process.logs[log].begin_sync();
            }
            Step::FinishSync(log, space) => {
                if let Some(ticket) = process.syncs[log].take() {
                    process.logs[log].finish_sync(self.run_with(space, ticket.run(&self.disk))?.unwrap());
                    self.expected[log].recovery_point = process.logs[log].recovery_point();
                }
            }
            Step::FailSync(log) => {
                if let Some(ticket) = process.syncs[log].take() {
                    self.disk.fail_syncs(1);
                    let _ = run(ticket.run(&self.disk));
                    self.disk.fail_syncs(0);
                    self.finish_upkeep(process, None)?;
                    let _ = run(process.writer.remove_spare());
                    return None;
                }
            }
            Step::Truncate { log, batches } if process.may_truncate(log) => {
                let to = self.expected[log].batches.len().saturating_sub(batches);
                self.begin_truncation(log, to);
                run(process.logs[log].truncate(Offset(to as i64)))?.unwrap();
                self.end_truncation(log, to);
            }
            Step::Reset(log) if process.may_truncate(log) => {
                self.begin_truncation(log, 0);
                run(process.logs[log].reset_to(Offset::ZERO))?.unwrap();
                self.end_truncation(log, 0);
            }
            Step::BeginSync(_) | Step::BeginWrite(_) | Step::Truncate { .. } | Step::Reset(_) => {}
            Step::RemoveSpare | Step::UpdateManifest if process.upkeep.is_some() => {}
            Step::CloseFile(log) => _ = process.logs[log].close_file(),
            Step::RemoveSpare => _ = run(process.writer.remove_spare())?.unwrap(),
            Step::UpdateManifest => _ = run(process.writer.update_manifest())?.unwrap(),
            Step::RemoveReplayed => run(process.journal.remove_files(&self.disk))?.unwrap(),
            Step::StopAfter(operations) => self.disk.stop_after(Some(operations)),
            Step::Kill => return None,
            Step::PowerLoss(seed) => {
                self.disk.power_loss(seed);
                return None;
            }
        }
        for (expected, log) in self.expected.iter_mut().zip(&process.logs) {
            expected.durable = log.durable_end().0.0 as usize;
        }
        Some(())
    }

    /// Runs `work` on a disk with that much space.
    fn run_with<T>(&self, space: Option<u64>, work: impl Future<Output = T>) -> Option<T> {
        self.disk.set_space(space);
        let output = run(work);
        self.disk.set_space(None);
        output
    }

    fn finish_upkeep(&self, process: &mut Process, space: Option<u64>) -> Option<()> {
        if let Some(upkeep) = process.upkeep.take() {
            process.writer.finish_upkeep(self.run_with(space, upkeep.run())?.unwrap());
        }
        Some(())
    }

    fn append(&mut self, process: &mut Process, log: usize, len: usize, is_buffered: bool) -> Option<()> {
        let value = [&self.counter.to_be_bytes()[..], &vec![7; len]].concat();
        let batch = batch(process.logs[log].end().0, self.epoch, &value);
        self.expected[log].possible.push(batch.head.clone());
        let (target, batches) = (&mut process.logs[log], std::slice::from_ref(&batch));
        let appended = match is_buffered {
            true => {
                run(target.prepare_append(batches, None))?.map(|()| target.append_to_buffer(batches, None))
            }
            false => run(target.append(batches))?,
        };
        match appended {
            Ok(()) => self.expected[log].batches.push(batch.head),
            Err(error) => assert!(matches!(error, AppendError::NoSpace(_)), "{error}"),
        }
        Some(())
    }

    fn begin_truncation(&mut self, log: usize, to: usize) {
        let expected = &mut self.expected[log];
        expected.recovery_point = expected.recovery_point.min(Offset(to as i64));
        expected.durable = expected.durable.min(to);
        expected.possible.extend(expected.batches.iter().cloned());
        self.epoch += 1;
    }

    fn end_truncation(&mut self, log: usize, to: usize) {
        let Expected { batches, possible, .. } = &mut self.expected[log];
        let removed = batches.split_off(to);
        // An fsync of a file whose earlier fsync has failed has no effect, so such a truncation may be
        // undone.
        possible.retain(|batch| self.has_failed_sync || !removed.contains(batch));
    }

    /// Starts a process, and cuts the power whenever the disk stops.
    fn restart(&mut self) -> Process {
        loop {
            if let Some(process) = self.start() {
                return process;
            }
            let seed = self.unique();
            self.disk.power_loss(seed);
            self.disk.stop_after(None);
        }
    }
}

proptest! {
    #[test]
    fn durable_batches_survive_and_truncated_ones_stay_removed(
        segment_bytes in prop_oneof![Just(3000u32), Just(1 << 20)],
        steps in prop::collection::vec(step(), 1..200),
        seed in any::<u64>(),
    ) {
        let mut model = Model { config: LogConfig { segment_bytes, ..LogConfig::default() }, ..Model::default() };
        let mut process = model.restart();
        for step in steps.into_iter().chain([Step::PowerLoss(seed)]) {
            model.has_failed_sync |= matches!(step, Step::FailSync(_));
            if model.apply(&mut process, step).is_none() {
                drop(process);
                process = model.restart();
            }
        }
    }
}
