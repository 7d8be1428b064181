//! Keeps the defaults of replication up to date as the cluster changes: the replicas of its own topics, and
//! `min.insync.replicas`. The balancer's task does this whether or not the balancer is enabled.
//!
//! A broker creates those topics with its own settings, which a dedicated controller may lack. So a topic
//! grows only if neither the controller nor an active broker has a setting for its replication factor.

use super::log_dirs::LogDirClient;
use crate::Handle;
use controller::{ClusterImage, Settings, min_isr_is_outdated};
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, Instant};
use runtime::Runtime;
use std::collections::BTreeMap;
use std::sync::Arc;
use tracing::{debug, info};

/// The pause after a failed write or request.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// After this many requests without a response, a broker counts as one without settings. A controller that
/// cannot reach the brokers must not leave the topics with one replica.
const REQUESTS_MAX: u32 = 6;

#[derive(Default)]
pub(super) struct ReplicationDefaults {
    /// The last image in which every default of `min.insync.replicas` was up to date.
    settled: Option<Arc<ClusterImage>>,
    /// What each broker's incarnation has reported. Size limit: the active brokers.
    reports: BTreeMap<(BrokerId, BrokerEpoch), Report>,
    not_before: Instant,
}

#[derive(Default)]
struct Report {
    requests: u32,
    /// The topics that its settings let grow.
    growing: Option<Vec<&'static str>>,
}

impl ReplicationDefaults {
    /// Returns when to try again, if something has failed.
    pub(super) async fn update<R: Runtime>(
        &mut self,
        rt: &R,
        metadata: &Handle,
        settings: &Settings,
        brokers: &mut LogDirClient<R>,
    ) -> Option<Instant> {
        if rt.now() < self.not_before {
            return Some(self.not_before);
        }
        let is_stored = self.update_min_isr(metadata, settings).await;
        if self.grow(metadata, settings, brokers).await && is_stored {
            return None;
        }
        self.not_before = rt.now() + RETRY_INTERVAL;
        Some(self.not_before)
    }

    async fn update_min_isr(&mut self, metadata: &Handle, settings: &Settings) -> bool {
        let image = metadata.committed_image();
        if !min_isr_is_outdated(&image, self.settled.as_deref(), settings) {
            self.settled = Some(image);
            return true;
        }
        let updated = metadata.change_leaders(|controller| controller.update_default_min_isr()).await;
        updated
            .inspect_err(|rejection| debug!(%rejection, "cannot store the default min.insync.replicas"))
            .is_ok()
    }

    async fn grow<R: Runtime>(
        &mut self,
        metadata: &Handle,
        settings: &Settings,
        brokers: &mut LogDirClient<R>,
    ) -> bool {
        let (image, mut topics) = (metadata.committed_image(), balancer::growing_topics(&settings.fixed));
        if !image.can_grow(&topics) {
            return true;
        }
        if !self.collect_reports(&image, settings.node, brokers).await {
            return false;
        }
        for growing in self.reports.values().filter_map(|report| report.growing.as_ref()) {
            topics.retain(|topic| growing.contains(topic));
        }
        if !image.can_grow(&topics) {
            return true;
        }
        let grown = metadata.change_leaders(move |controller| controller.grow_topics(&topics)).await;
        match &grown {
            Ok(partitions) => info!(partitions, "adding replicas to the cluster's own topics"),
            Err(rejection) => debug!(%rejection, "cannot add replicas to the cluster's own topics"),
        }
        grown.is_ok()
    }

    /// Returns whether no broker's report is outstanding.
    async fn collect_reports<R: Runtime>(
        &mut self,
        image: &ClusterImage,
        me: BrokerId,
        brokers: &mut LogDirClient<R>,
    ) -> bool {
        let mut known = std::mem::take(&mut self.reports);
        for broker in image.brokers().filter(|broker| broker.is_active() && broker.id != me) {
            let key = (broker.id, broker.epoch);
            self.reports.insert(key, known.remove(&key).unwrap_or_default());
        }
        let is_outstanding = |report: &Report| report.growing.is_none() && report.requests < REQUESTS_MAX;
        let ids = self.reports.iter().filter(|(_, report)| is_outstanding(report)).map(|((id, _), _)| *id);
        let responses = brokers.growth_settings(image, ids.collect()).await;
        for ((id, _), report) in self.reports.iter_mut().filter(|(_, report)| is_outstanding(report)) {
            report.requests += 1;
            report.growing = responses.get(id).map(balancer::growing_topics);
        }
        !self.reports.values().any(is_outstanding)
    }
}
