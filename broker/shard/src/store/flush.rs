//! Makes the logs durable as the `scheduler::Scheduler` decides, and reports to the checkpoints.

use super::io::{Io, Outcome, SyncGroup};
use super::operation::{LogOperation, Operation};
use super::state::{Report, Store};
use super::stored_log::Logs;
use log::{AppendError, JournalDone, JournalTicket, SyncDone, WriteTicket};
use model::{DurableEnd, Instant, Offset, PartitionKey};
use runtime::{Disk, DiskError, Event, FileWrite};
use scheduler::{Priority, SyncResult};

/// Takes the tickets for the work that one call of the scheduler plans.
struct Tickets<'a, D: Disk> {
    logs: &'a mut Logs<D>,
    draw: &'a dyn Fn() -> u64,
    journal: (Vec<PartitionKey>, Vec<JournalTicket>),
    /// By priority.
    groups: [SyncGroup<D>; 3],
    writes: Vec<FileWrite<D::File>>,
    /// One for each of `writes`.
    write_tickets: Vec<(PartitionKey, WriteTicket)>,
    checks_free_space: bool,
}

impl<D: Disk> scheduler::Logs for Tickets<'_, D> {
    fn begin_journal(&mut self, key: PartitionKey) -> Option<usize> {
        let ticket = self.logs.attached(key)?.log.begin_journal()?;
        let bytes = ticket.bytes();
        self.journal.0.push(key);
        self.journal.1.push(ticket);
        Some(bytes)
    }

    fn begin_sync(&mut self, key: PartitionKey, priority: Priority) -> bool {
        let Some(stored) = self.logs.attached(key) else { return false };
        // No request waits for the fsync of a topic in page-cache mode, unless it frees a descriptor.
        let is_awaited = stored.is_durable() || priority == Priority::Background;
        stored.log.prepare_journal(self.draw);
        let Some(ticket) = stored.log.begin_sync() else { return false };
        let group = &mut self.groups[priority as usize];
        group.keys.push(key);
        group.tickets.push(ticket);
        group.is_awaited |= is_awaited;
        true
    }

    fn begin_write(&mut self, key: PartitionKey, writes_back: bool) -> bool {
        let begun = self.logs.attached(key).and_then(|stored| stored.log.begin_write(writes_back));
        let Some((write, ticket)) = begun else { return false };
        self.writes.push(write);
        self.write_tickets.push((key, ticket));
        true
    }

    fn check_free_space(&mut self) {
        self.checks_free_space = true;
    }
}

impl<D: Disk> Store<D> {
    /// Plans the requests to the journal and the group commits that are due, and with `writes` the
    /// background writes. `draw` returns random values.
    pub fn plan_flushes(&mut self, writes: bool, draw: &dyn Fn() -> u64, now: Instant) {
        if self.check().is_err() {
            return;
        }
        let group =
            |priority| SyncGroup { priority, keys: Vec::new(), tickets: Vec::new(), is_awaited: false };
        let mut tickets = Tickets {
            logs: &mut self.logs,
            draw,
            journal: Default::default(),
            groups: Priority::ALL.map(group),
            writes: Vec::new(),
            write_tickets: Vec::new(),
            checks_free_space: false,
        };
        self.scheduler.start_syncs(self.dir.journal.status(), now, &mut tickets);
        if writes {
            self.scheduler.start_writes(now, &mut tickets);
        }
        let Tickets { journal, groups, writes, write_tickets: tickets, checks_free_space, .. } = tickets;
        if !journal.0.is_empty() {
            self.io.push_back(Io::Journal(journal.0, journal.1));
        }
        self.io.extend(groups.into_iter().filter(|group| !group.keys.is_empty()).map(Io::GroupCommit));
        if !writes.is_empty() || checks_free_space {
            let disk = self.dir.disk.clone();
            self.spawn("writes", async move {
                let results = if writes.is_empty() { Vec::new() } else { disk.write_many(writes).await };
                let free = if checks_free_space { Some(disk.free().await.unwrap_or(0)) } else { None };
                Outcome::Written(tickets, results, free)
            });
        }
    }

    /// Queues the snapshots, and plans the check of the active files, if they are due.
    pub fn plan_upkeep(&mut self, now: Instant) {
        if let Some(check) = self.active_files.plan(&self.logs, &self.dir.disk, now) {
            self.spawn("active files", async { Outcome::ActiveFilesChecked(check.await) });
        }
        if self.check().is_ok() {
            for key in self.scheduler.start_snapshots(now) {
                self.push(key, Operation::Log(LogOperation::PrepareSnapshot));
            }
        }
    }

    /// Adds an open log to the next urgent group commit.
    pub fn sync_now(&mut self, key: PartitionKey) {
        self.scheduler.sync_now(key);
    }

    /// Whether a change of the journal's status may make an fsync due.
    pub fn watches_journal(&self) -> bool {
        self.scheduler.pins_journal()
    }

    /// Reports the recovery points that are due.
    pub fn report_recovery_points(&mut self, now: Instant) {
        if self.scheduler.take_checkpoint() {
            self.recovery_points.make_urgent();
        }
        let is_urgent = self.recovery_points.is_urgent(now);
        for key in self.recovery_points.take(now) {
            self.report_offsets(key);
        }
        if is_urgent {
            self.dir.checkpoints.write_soon();
        }
    }

    /// Sends a log's recovery point and start offset to the checkpoint task, now or with the next report.
    pub fn report_offsets(&mut self, key: PartitionKey) {
        if let (Ok(()), Some(stored)) = (self.check(), self.logs.get(key))
            && (stored.is_truncating() || !self.dir.checkpoints.record(stored.offsets()))
        {
            self.recovery_points.add(key, 0);
        }
    }

    /// Sends those of the high watermarks to the checkpoint task that have changed.
    pub fn report_high_watermarks(&mut self, offsets: impl IntoIterator<Item = (PartitionKey, Offset)>) {
        let mut moved = Vec::new();
        for (key, to) in offsets {
            let Some(stored) = self.logs.get_mut(key).filter(|it| !it.is_truncating()) else { continue };
            if stored.checkpointed_watermark.replace(to) != Some(to) {
                moved.push((stored.name.clone(), to));
            }
        }
        if !moved.is_empty() {
            self.dir.checkpoints.record_high_watermarks(moved);
        }
    }

    pub(super) fn log_journaled(&mut self, key: PartitionKey, done: JournalDone, now: Instant) {
        let Some(stored) = self.logs.attached(key) else { return };
        let (before, was_pinning) = (stored.durable_end(), stored.needed_journal_file().is_some());
        let Some(end) = stored.log.finish_journal(done) else { return self.scheduler.sync_now(key) };
        if !was_pinning {
            self.scheduler.set_usage(key, stored.usage(), now);
        }
        self.became_durable(key, before, end);
    }

    pub(super) fn log_synced(&mut self, key: PartitionKey, done: SyncDone, now: Instant) {
        let (bytes, no_space) = (done.bytes(), done.no_space().cloned());
        let result = if no_space.is_some() { SyncResult::NoSpace } else { SyncResult::Synced { bytes } };
        self.scheduler.synced(key, result, now);
        let Some(stored) = self.logs.attached(key) else { return };
        let (before, end) = (stored.durable_end(), stored.log.finish_sync(done));
        self.log_starts.schedule_listing(key, stored, now);
        self.scheduler.set_usage(key, stored.usage(), now);
        if !stored.has_open_sealed_segment() {
            self.open_files.sealed_closed(key);
        }
        match no_space {
            Some(error) => self.buffer_write_failed(key, &AppendError::NoSpace(error), now),
            None => self.recovery_points.add(key, bytes),
        }
        self.became_durable(key, before, end);
        self.continue_closing(key, now);
    }

    fn became_durable(&mut self, key: PartitionKey, before: DurableEnd, end: DurableEnd) {
        if end != before {
            self.report_event(Event::Synced { partition: key, end });
        }
        self.reports.push_back(Report::Durable(key, end));
    }

    pub(super) fn log_written(
        &mut self,
        key: PartitionKey,
        ticket: WriteTicket,
        result: Result<(), DiskError>,
        now: Instant,
    ) {
        self.scheduler.written(key);
        let Some(stored) = self.logs.attached(key) else { return };
        let finished = stored.log.finish_write(ticket, result);
        self.scheduler.set_usage(key, stored.usage(), now);
        if let Err(error) = finished {
            self.buffer_write_failed(key, &error, now);
        }
    }
}
