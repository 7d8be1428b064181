//! What a broker's heartbeats say about its log directories (`cluster::log_dirs::health`).
//!
//! A heartbeat can only take a directory offline. To bring back one that was full or stalled, the broker
//! registers again with the same incarnation, which keeps its epoch.

use super::{HeartbeatPhase, Lifecycle};
use crate::cluster::log_dirs::health::{self, DirReport, View};
use controller::{BrokerHeartbeat, BrokerRegistration};
use model::DirectoryId;
use runtime::Runtime;
use tracing::{debug, info, warn};

impl<R: Runtime> Lifecycle<R> {
    /// The directories' state for a heartbeat. A broker that cannot store new metadata also asks to be
    /// fenced: it does not know what it leads.
    pub(super) fn report_directories(&self, phase: HeartbeatPhase) -> DirReport {
        let (now, image) = (self.rt.now(), self.published.load());
        let view = View { image: &image, me: self.registration.id, given: &self.settings.given, now };
        let mut report = health::report(&self.dirs, (phase == HeartbeatPhase::Stay).then_some(&view));
        // The active controller first resigns from the quorum, if there is another voter.
        report.wants_fence |= !self.channel.is_local() && self.metadata.is_stuck(now);
        report
    }

    /// The directories of `cordoned.log.dirs`. `None` until the image has this registration, because an
    /// earlier one may lack the setting, and while neither the setting nor the registration has any.
    pub(super) fn cordoned_directories(&self) -> Option<Vec<DirectoryId>> {
        let (image, epoch) = (self.published.load(), *self.epoch.load());
        let registered = image.broker(self.registration.id).filter(|broker| broker.epoch == epoch)?;
        let cordoned = self
            .dirs
            .data
            .iter()
            .zip(self.dirs.cordons(&image.layers_below(self.settings.node_id, &self.settings.given)));
        let ids =
            Vec::from_iter(cordoned.filter(|(_, is_cordoned)| *is_cordoned).filter_map(|(dir, _)| dir.id()));
        (!ids.is_empty() || registered.cordoned.is_some()).then_some(ids)
    }

    /// Waits for an image whose cordons differ from those of the last heartbeat.
    pub(super) async fn cordons_changed(&mut self) {
        while self.cordoned_directories().unwrap_or_default()
            == self.reported.1.as_deref().unwrap_or_default()
        {
            self.image_changed.notified().await;
        }
    }

    /// Keeps what a heartbeat says about the directories, and logs those that it takes offline for a while.
    pub(super) fn record_report(&mut self, heartbeat: &BrokerHeartbeat) {
        let new = heartbeat.offline_directories.iter().filter(|id| !self.reported.0.contains(id));
        for dir in new.filter_map(|id| Some(&self.dirs.data[self.dirs.position(*id)?])) {
            if let Some(handles) = dir.online() {
                let state =
                    if handles.stall.is_stalled(self.rt.now()) { "does not respond" } else { "is full" };
                warn!(dir = dir.path, "reporting a log directory as offline while it {state}");
            }
        }
        self.reported = (heartbeat.offline_directories.clone(), heartbeat.cordoned_directories.clone());
    }

    /// Registers the directories that are usable and that the image has as offline. After a failure, the next
    /// heartbeat leads to another attempt.
    pub(super) async fn register_returned_directories(&mut self) {
        if self.dirs.data.len() == 1 {
            return;
        }
        let (image, epoch) = (self.published.load(), *self.epoch.load());
        let Some(registered) = image.broker(self.registration.id).filter(|broker| broker.epoch == epoch)
        else {
            return;
        };
        let directories = self.report_directories(HeartbeatPhase::Stay).online;
        let Some(returned) = directories.iter().find(|id| !registered.has_online(Some(**id))) else { return };
        let dir = self.dirs.position(*returned).map(|index| self.dirs.data[index].path.clone());
        match self.register(BrokerRegistration { directories, ..self.registration.clone() }).await {
            Ok(_) => info!(dir, "reported a log directory as online again"),
            Err(failed) => debug!(why = failed.why(), "cannot register a log directory; will retry"),
        }
    }
}
