//! Passes to the checkers the logs that would survive a power loss after each of a broker's file removals,
//! and the comparisons of its events with its files. With several disks, it also reports where each
//! replica is, and the steps of moves.

use super::Recorder;
use model::time::Duration;
use model::{BrokerId, Instant};
use runtime::Event;
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::log_dirs::Observed;
use sim_checkers::checkers::{Audited, Seen};
use sim_checkers::oracle::data_dir::power_loss::{self, FileKind, SurvivingLog};
use sim_checkers::oracle::data_dir::reports::{Reports, Verdict};
use sim_checkers::oracle::replica_dirs::FUTURE;
use sim_runtime::disk::{DiskView, DiskViews, Removal};
use sim_runtime::runtime::{MachineObserver, NodeHandle};
use sim_scenario::scenario::EventKind;
use sim_scenario::scenario::settings::RunSettings;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Weak};
use tokio::sync::mpsc;

/// The time after a directory's failure in which a task may finish the writes that it has begun. The broker
/// checks for a failure only between its tasks' steps.
const RUNNING_WRITE_MAX: Duration = Duration::from_millis(100);

struct BrokerObserver {
    broker: BrokerId,
    /// Weak, because the world owns the observer.
    recorder: Weak<Recorder>,
    reports: Reports,
    /// Present if the machine has several disks.
    disks: Option<Disks>,
}

struct Disks {
    count: usize,
    settings: RunSettings,
    /// Passes the steps of moves to a task, which can inject a fault because the world is not locked.
    steps: mpsc::UnboundedSender<EventKind>,
    /// The incarnation in which each disk has last gone offline, and when.
    offline_in: BTreeMap<usize, (u32, Instant)>,
}

impl Recorder {
    /// Starts to observe a broker's machine, before its first process.
    pub(crate) fn observe_broker(self: &Arc<Recorder>, node: &NodeHandle, broker: BrokerId) {
        let (count, settings) = (node.disks().len(), self.lock().checkers.conditions().settings);
        let disks = (count > 1).then(|| {
            let ((steps, mut received), recorder) = (mpsc::unbounded_channel(), self.clone());
            self.world.spawn(async move {
                while let Some(kind) = received.recv().await {
                    recorder.unreported_step(broker, kind);
                }
            });
            Disks { count, settings, steps, offline_in: BTreeMap::new() }
        });
        node.set_observer(BrokerObserver {
            broker,
            recorder: Arc::downgrade(self),
            reports: Reports::new(settings.disk_of(0)),
            disks,
        });
    }
}

impl BrokerObserver {
    fn report_disks(&self, now: Instant, observed: Observed) {
        let what = Observation::LogDirs(observed);
        self.report(now, &Seen::Audited(&Audited { client: "harness", began: now, what }));
    }

    /// Reports a step of a move if `dir` is the move's copy.
    fn report_step(&self, dir: Option<&Path>, kind: EventKind) {
        if let Some(disks) = &self.disks
            && dir.and_then(Path::to_str).is_some_and(|dir| dir.ends_with(FUTURE))
        {
            // The receiver is dropped when the world ends.
            let _ = disks.steps.send(kind);
        }
    }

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
        if let Event::Recovered { partition, directory: Some(directory), .. } = *event
            && self.reports.is_second_log(partition, directory, disks)
        {
            self.report_disks(Instant(now), Observed::SecondLog { broker: self.broker, partition });
        }
        let verdicts = self.reports.event(event, disks);
        self.report_verdicts(Instant(now), verdicts);
        let (broker, Some(own)) = (self.broker, &mut self.disks) else { return };
        let observed = match *event {
            Event::Recovered { partition, .. } => {
                Observed::Placed { broker, partition, disk: self.reports.disk_of(partition) }
            }
            Event::DirectoryFailed { directory, .. } => {
                let disk = own.settings.disk_of(directory);
                own.offline_in.insert(disk, (disks.incarnation, Instant(now)));
                self.reports.set_offline(disks.incarnation, disk);
                Observed::Offline { broker, disk }
            }
            _ => return,
        };
        self.report_disks(Instant(now), observed);
    }

    fn writes(&mut self, now: u64, incarnation: u32, disk: usize, path: &Path) {
        let Some(disks) = &self.disks else { return };
        let failed_at = disks.offline_in.get(&disk).filter(|(of, _)| *of == incarnation).map(|(_, at)| *at);
        if disk >= disks.count || failed_at.is_some_and(|at| Instant(now) >= at + RUNNING_WRITE_MAX) {
            let path = path.display().to_string();
            self.report_disks(Instant(now), Observed::OfflineWrite { broker: self.broker, path });
        }
        self.report_step(path.parent(), EventKind::Copied);
    }

    fn removed(&mut self, now: u64, removal: &Removal<'_>) {
        if removal.renamed_to.is_some_and(|to| to.to_string_lossy().ends_with(|it: char| it.is_ascii_digit()))
        {
            self.report_step(Some(removal.path), EventKind::Switching);
        }
        let Some(kind) = FileKind::of(removal) else { return };
        // A log that is open on another disk does not depend on this one.
        let is_here =
            |log: &&SurvivingLog| self.reports.disk_of(log.partition).is_none_or(|it| it == removal.disk);
        for log in power_loss::read(removal).iter().filter(is_here) {
            let operation = &format!("{} {}", removal.verb, removal.path.display());
            self.report(Instant(now), &Seen::FileRemoved { broker: self.broker, operation, kind, log });
        }
    }
}
