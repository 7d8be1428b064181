//! The operations on the journal that the logs share, and its corruption.

use crate::check::{Outcome, complete};
use crate::environment::{Environment, Task};
use crate::operation::{Append, Crash, JournalDefect, Steps};
use crate::process::{Ending, Process};
use log::{JournalDone, JournalTicket, JournalWriter, UpkeepDone, inspect_journal};
use memory_disk::MemoryDisk;
use model::Offset;
use runtime::DiskError;

const FILES_MAX: usize = 3;

pub(crate) struct JournalTask {
    writer: JournalWriter<MemoryDisk>,
    tickets: Vec<(Issued, JournalTicket)>,
    /// The written tickets that did not continue the durable end. Their files stay until the next fsync.
    unused: Vec<Issued>,
    upkeep: Option<Task<Result<UpkeepDone<MemoryDisk>, DiskError>>>,
}

/// The state of a log when it issued a ticket.
struct Issued {
    partition: usize,
    /// The log end offsets before and after the ticket's batches.
    offsets: std::ops::Range<Offset>,
    truncations: u64,
}

impl JournalTask {
    pub(crate) fn new(env: &Environment, first_number: u64) -> JournalTask {
        let file_bytes = env.setup.journal_file_bytes.unwrap_or_default();
        let writer = JournalWriter::new(env.disk.clone(), first_number, file_bytes, FILES_MAX);
        JournalTask { writer, tickets: Vec::new(), unused: Vec::new(), upkeep: None }
    }
}

impl Process {
    pub(crate) fn begin_journal(&mut self, index: usize) -> bool {
        let partition = &mut self.partitions[index];
        let Some(ticket) = partition.log.begin_journal() else { return false };
        let mut bytes = 0;
        let previous = partition.expected.history.iter().rfind(|it| {
            bytes += it.bytes.len();
            bytes > ticket.bytes()
        });
        let offsets = previous.map_or(Offset::ZERO, |it| it.next_offset())..partition.expected.end;
        let issued = Issued { partition: index, offsets, truncations: partition.tasks.truncations };
        self.journal.tickets.push((issued, ticket));
        true
    }

    /// Makes an append durable as the broker does: with the journal, or else with an fsync of the segment.
    pub(crate) fn append_and_journal(&mut self, index: usize, append: &Append) -> Outcome<bool> {
        self.partitions[index].append(append)?;
        if self.begin_journal(index) {
            return self.write_journal(usize::MAX);
        }
        self.partitions[index].sync(Steps::All).map(|_| false)
    }

    pub(crate) fn decline_ticket(&mut self, index: usize, appends: &[Append]) -> Outcome<bool> {
        for append in appends {
            self.partitions[index].append(append)?;
            self.begin_journal(index);
        }
        if self.journal.tickets.is_empty() {
            return Ok(false);
        }
        let (issued, ticket) = self.journal.tickets.remove(0);
        self.finish_ticket(issued, ticket.done(false)).map(|()| true)
    }

    fn finish_ticket(&mut self, issued: Issued, done: JournalDone) -> Outcome {
        let partition = &mut self.partitions[issued.partition];
        let is_current = issued.truncations == partition.tasks.truncations;
        let is_written = done.is_written();
        if is_written && is_current && issued.offsets.contains(&partition.expected.durable) {
            partition.expected.durable = issued.offsets.end;
        }
        let needs_sync = is_current && partition.expected.durable < issued.offsets.end;
        ensure_eq!(
            partition.log.finish_journal(done).is_none(),
            needs_sync,
            "whether a ticket needs an fsync"
        );
        self.journal.unused.extend((is_written && needs_sync).then_some(issued));
        partition.check_offsets()
    }

    /// Writes the oldest tickets. Each gets a frame if those can overlap, and the last is written first.
    pub(crate) fn write_journal(&mut self, count: usize) -> Outcome<bool> {
        let count = count.min(self.journal.tickets.len());
        if count == 0 {
            return Ok(false);
        }
        if !self.journal.writer.has_file() {
            self.finish_upkeep(Steps::All)?;
        }
        let (issued, tickets): (Vec<_>, Vec<_>) = self.journal.tickets.drain(..count).unzip();
        self.journal.unused.retain(|issued| {
            let partition = &self.partitions[issued.partition];
            issued.truncations == partition.tasks.truncations
                && partition.log.recovery_point() < issued.offsets.end
        });
        let is_needed = !self.journal.unused.is_empty()
            || self.partitions.iter().any(|it| it.log.needed_journal_file().is_some() || it.is_syncing());
        let (writer, mut rest, mut frames) = (&mut self.journal.writer, &tickets[..], Vec::new());
        let (mut writes, mut written) = (Vec::new(), Vec::new());
        while !rest.is_empty() && written.iter().all(|it| *it) && (written.is_empty() || writer.has_file()) {
            let is_split = writer.next_number() % 3 > 0;
            let frame = rest.split_off(..if is_split { 1 } else { rest.len() }).unwrap_or(&[]);
            let write = self.env.io(writer.place(frame, || self.env.unique()))?;
            let is_declined = write.is_none();
            frames.extend(write.is_some().then_some(frame));
            writes.extend(write);
            if !is_declined && rest.first().is_some_and(|it| writer.may_overlap(1, it.bytes())) {
                continue;
            }
            let mut results = Vec::new();
            for write in writes.drain(..).rev() {
                results.push(self.env.run(write.run())?);
            }
            for (frame, result) in frames.drain(..).zip(results.into_iter().rev()) {
                written.extend(vec![self.env.io(writer.complete(frame, result))?; frame.len()]);
            }
            written.extend(is_declined.then_some(false));
        }
        let is_written = written.first() == Some(&true);
        ensure!(is_written || is_needed || self.env.is_full(), "the journal reuses no unneeded file");
        written.resize(tickets.len(), false);
        for ((issued, ticket), is_written) in issued.into_iter().zip(tickets).zip(written) {
            self.finish_ticket(issued, ticket.done(is_written))?;
        }
        Ok(is_written)
    }

    pub(crate) fn upkeep(&mut self, steps: Steps) -> Outcome<bool> {
        let (writer, salt) = (&mut self.journal.writer, || self.env.unique());
        writer.set_zeroing(writer.next_number() % 3 > 0);
        if let Some(upkeep) = writer.begin_first_file(salt).or_else(|| writer.begin_upkeep(true, true, salt))
        {
            ensure!(self.journal.upkeep.replace(Box::pin(upkeep.run())).is_none(), "two upkeeps at once");
        }
        self.finish_upkeep(steps)
    }

    pub(crate) fn finish_upkeep(&mut self, steps: Steps) -> Outcome<bool> {
        let Some(done) = self.env.resume(&mut self.journal.upkeep, steps)? else { return Ok(false) };
        Ok(self.journal.writer.finish_upkeep(self.env.unless_failed(done)?))
    }

    pub(crate) fn update_manifest(&mut self) -> Outcome<bool> {
        self.finish_upkeep(Steps::All)?;
        Ok(self.env.io(self.journal.writer.update_manifest())? && self.journal.writer.has_frames())
    }

    pub(crate) fn remove_spare(&mut self) -> Outcome<bool> {
        self.finish_upkeep(Steps::All)?;
        self.env.io(self.journal.writer.remove_spare())
    }

    /// The journal's task may run once more before it learns that a log has failed.
    pub(crate) fn remove_spare_after_failure(&mut self) -> Outcome {
        while self.partitions.iter().any(|it| it.log.is_failed()) && self.remove_spare()? {}
        Ok(())
    }

    /// Removes the journal after the logs are closed.
    pub(crate) fn remove_journal(&mut self) -> Outcome {
        while self.remove_spare()? {}
        ensure!(self.journal.writer.is_empty(), "the journal keeps a file that no log needs");
        Ok(())
    }

    /// Corrupts an fsynced frame during a power loss. A log must keep its durable batches or report a loss.
    pub(crate) fn corrupt_journal(&mut self, frames_back: usize, defect: JournalDefect) -> Outcome<bool> {
        self.remove_replayed()?;
        self.update_manifest()?;
        let expected = self.kill();
        self.env.power_loss(Some(0));
        let disk = &self.env.disk;
        let report = complete(inspect_journal(disk))?;
        ensure_eq!(report.lost_frames, None::<String>, "the lost frames of an intact journal");
        let frames = Vec::from_iter(
            report.files.iter().flat_map(|file| file.frames.iter().map(|it| (&file.path, &it.range))),
        );
        if let Some((path, range)) = frames.iter().rev().cycle().nth(frames_back) {
            let (mut content, at) = (disk.content(path).unwrap_or_default(), range.start as usize);
            match defect {
                JournalDefect::FlippedByte(byte) => disk.flip(path, at + byte, 1),
                JournalDefect::ZeroedFrames(count) => {
                    content[at..].iter_mut().take(count * (range.end as usize - at)).for_each(|it| *it = 0);
                    disk.put(path, &content);
                }
                JournalDefect::TruncatedFile => disk.put(path, &content[..at]),
                JournalDefect::MissingFile => disk.delete(path),
            }
        }
        self.recover(expected, Crash::default(), Ending::CorruptJournal)?;
        Ok(!frames.is_empty())
    }
}
