//! A partition's log or, while a job has it, a copy that serves reads.

use super::log_events::LogEvent;
use log::Log;
use runtime::Disk;
use std::ops::Deref;

/// Reads go through `Deref`.
pub(crate) struct LogSlot<D: Disk> {
    log: Log<D>,
    detached: Option<Box<Detached<D>>>,
}

struct Detached<D: Disk> {
    is_truncating: bool,
    /// Size limit: the log's I/O that was running, and one for each periodic check.
    events: Vec<LogEvent<D>>,
}

impl<D: Disk> Deref for LogSlot<D> {
    type Target = Log<D>;

    fn deref(&self) -> &Log<D> {
        &self.log
    }
}

impl<D: Disk> LogSlot<D> {
    pub fn new(log: Log<D>) -> LogSlot<D> {
        LogSlot { log, detached: None }
    }

    /// Whether a job has the log.
    pub(crate) fn is_detached(&self) -> bool {
        self.detached.is_some()
    }

    /// Whether that job removes records. The copy's offsets must then reach no checkpoint, and its files must
    /// not be read.
    pub(crate) fn is_truncating(&self) -> bool {
        self.detached.as_ref().is_some_and(|detached| detached.is_truncating)
    }

    /// The log, unless a job has it.
    pub fn get_mut(&mut self) -> Option<&mut Log<D>> {
        self.detached.is_none().then_some(&mut self.log)
    }

    /// The log, for an operation, an event or the scheduler's work. None of them runs during a job.
    pub(crate) fn attached(&mut self) -> &mut Log<D> {
        self.get_mut().expect("a job has the log")
    }

    pub(crate) fn into_log(self) -> Log<D> {
        assert!(!self.is_detached(), "a job has the log");
        self.log
    }

    pub(super) fn detach(&mut self, is_truncating: bool) -> Log<D> {
        let log = self.attached().detach();
        self.detached = Some(Box::new(Detached { is_truncating, events: Vec::new() }));
        log
    }

    /// Keeps an event until the job returns the log.
    pub(super) fn defer(&mut self, event: LogEvent<D>) {
        self.detached.as_mut().expect("no job has the log").events.push(event);
    }

    /// Returns the events that have waited, in order.
    pub(super) fn attach(&mut self, log: Log<D>) -> Vec<LogEvent<D>> {
        self.log = log;
        self.detached.take().expect("no job has the log").events
    }
}
