//! Passes to the checkers the logs that would survive a power loss after each of a broker's file removals,
//! and the comparisons of its events with its files.

use super::Recorder;
use model::{BrokerId, Instant};
use runtime::internal::Event;
use sim_checkers::checkers::Seen;
use sim_checkers::oracle::data_dir::power_loss::{self, FileKind};
use sim_checkers::oracle::data_dir::reports::{Reports, Verdict};
use sim_runtime::disk::{DiskView, DiskViews, Removal};
use sim_runtime::runtime::{MachineObserver, NodeHandle};
use std::sync::{Arc, Weak};

struct BrokerObserver {
    broker: BrokerId,
    /// Weak, because the world owns the observer.
    recorder: Weak<Recorder>,
    reports: Reports,
}

impl Recorder {
    /// Starts to observe a broker's machine, before its first process.
    pub(crate) fn observe_broker(self: &Arc<Recorder>, node: &NodeHandle, broker: BrokerId) {
        node.set_observer(BrokerObserver {
            broker,
            recorder: Arc::downgrade(self),
            reports: Reports::default(),
        });
    }
}

impl BrokerObserver {
    fn report_verdicts(&self, now: Instant, verdicts: Vec<Verdict>) {
        if !verdicts.is_empty() {
            self.report(now, &Seen::FilesCompared(self.broker, &verdicts));
        }
    }

    /// As [`Recorder::observe`], which would lock the world to read the time.
    fn report(&self, now: Instant, seen: &Seen<'_>) {
        let Some(recorder) = self.recorder.upgrade() else { return };
        let mut inner = recorder.lock();
        inner.checkers.observe(now, seen);
        inner.show_violations();
    }
}

impl MachineObserver for BrokerObserver {
    fn renamed(&mut self, now: u64, path: &str, disk: DiskView<'_>) {
        let verdicts = self.reports.renamed(path, disk);
        self.report_verdicts(Instant(now), verdicts);
    }

    fn reported(&mut self, now: u64, event: &Event, disks: DiskViews<'_>) {
        let verdicts = self.reports.event(event, disks);
        self.report_verdicts(Instant(now), verdicts);
    }

    fn removed(&mut self, now: u64, removal: &Removal<'_>) {
        let Some(kind) = FileKind::of(removal) else { return };
        for log in &power_loss::read(removal) {
            let operation = &format!("{} {}", removal.verb, removal.path.display());
            self.report(Instant(now), &Seen::FileRemoved { broker: self.broker, operation, kind, log });
        }
    }
}
