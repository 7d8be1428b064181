//! Compares the log directory with the broker's previous registration, and reports incomplete replicas.
//!
//! | the registered incarnation | the replicas |
//! |---|---|
//! | shut down cleanly on this directory | stay eligible (KIP-966) |
//! | ran on this directory and did not shut down cleanly | lead only after a log comparison |
//! | is later than this directory | are incomplete until they have caught up |
//!
//! A copy from the registered incarnation's lifetime looks like the second case, so a kill is no proof that
//! the replicas are complete. The last case is recorded on disk before the registration replaces its
//! evidence, and is reported before the broker is unfenced.

use super::{Lifecycle, RETRY_BACKOFF};
use crate::cluster::controller_channel::ControllerTarget;
use crate::cluster::lifecycle_error::{AttemptError, LifecycleError, from_link_error, no_controller};
use crate::cluster::lost_replicas::{self, REQUEST_PARTITIONS_MAX};
use controller::{BrokerRegistration, ClusterImage};
use log::{IncompleteReplicas, PartitionName, Registrations};
use model::{BrokerEpoch, BrokerId, PartitionKey, Uuid};
use runtime::Runtime;
use tracing::warn;

/// What the log directory knows about earlier processes.
#[derive(Debug, Default)]
pub struct PreviousRun {
    pub registrations: Registrations,
    /// Whether the last registered process was killed, and the page cache seems to have kept its writes.
    pub was_killed: bool,
    /// The replicas that are not reported yet.
    pub incomplete: Option<IncompleteReplicas>,
}

impl<R: Runtime> Lifecycle<R> {
    /// Registers the broker if its clean shutdown counts, and returns the new epoch. Otherwise finds out
    /// whether the directory was rolled back. Only the first call does anything.
    pub(super) async fn check_previous_run(&mut self) -> Result<Option<BrokerEpoch>, LifecycleError> {
        let known = std::mem::take(&mut self.previous.registrations);
        let Some(own_epoch) = known.epoch else { return Ok(None) };
        if let Some(incarnation) = known.unclean {
            // With the epoch, the controller waits for absent replicas no longer than Kafka would.
            let (endpoints, previous_epoch) = (Vec::new(), self.previous.was_killed.then_some(own_epoch));
            let lookup =
                BrokerRegistration { incarnation, endpoints, previous_epoch, ..self.registration.clone() };
            if self.retry_until_accepted(&lookup).await?.is_some() {
                return Ok(None);
            }
        } else if self.previous.incomplete.is_none() {
            let clean =
                BrokerRegistration { previous_epoch: known.clean_epoch(), ..self.registration.clone() };
            if let Some(epoch) = self.retry_until_accepted(&clean).await? {
                return Ok(Some(epoch));
            }
        }
        let registered = self.read_registration().await;
        if let Some((registered_epoch, _)) = registered.filter(|(epoch, id)| known.precedes(*epoch, *id)) {
            warn!(
                %own_epoch,
                %registered_epoch,
                "log.dirs is older than this broker's last registration, so it was restored from a copy. Its \
                 replicas are incomplete until they have caught up, and a partition without another replica \
                 has lost its later records"
            );
            self.previous.incomplete = Some(IncompleteReplicas::All);
            self.checkpoints.record_rollback().await;
        }
        Ok(None)
    }

    /// The registered epoch and incarnation, once this node has caught up with the metadata log.
    async fn read_registration(&mut self) -> Option<(BrokerEpoch, Uuid)> {
        let id = self.registration.id;
        loop {
            let read = self.metadata.read(move |view| {
                view.quorum.current_at(view.now)?;
                Some(view.controller.committed().visible().broker(id).map(|it| (it.epoch, it.incarnation)))
            });
            if let Some(registered) = read.await.flatten() {
                return registered;
            }
            self.pause("this node has not caught up with the metadata log", RETRY_BACKOFF).await;
        }
    }

    /// Reports the incomplete replicas, which the controller then marks until they have caught up. The broker
    /// has applied its registration and is still fenced. Returns false if its epoch becomes stale first.
    pub(super) async fn report_incomplete(&mut self) -> bool {
        let Some(incomplete) = &self.previous.incomplete else { return true };
        let keys = replicated(&self.published.load(), self.registration.id, incomplete);
        let began = self.rt.now();
        let mut chunks = keys.chunks(REQUEST_PARTITIONS_MAX).peekable();
        while let Some(keys) = chunks.peek() {
            match self.report(keys).await {
                Ok(()) => _ = chunks.next(),
                Err(AttemptError::Stale(_)) => return false,
                Err(failed) => self.pause(&failed.why(), self.backoff(RETRY_BACKOFF, began)).await,
            }
        }
        self.previous.incomplete = None;
        self.checkpoints.record_reported().await;
        true
    }

    async fn report(&mut self, keys: &[PartitionKey]) -> Result<(), AttemptError> {
        if let ControllerTarget::Remote(link) = self.channel.controller().ok_or_else(no_controller)? {
            link.ready(self.rt.now() + self.timeout).await.map_err(|it| from_link_error(it.into()))?;
            if !link.is_to_tidemark() {
                // It would not remove the mark when the replica has caught up.
                warn!(
                    partitions = keys.len(),
                    "the controller is Apache Kafka, which may elect this broker's incomplete replicas if they \
                     were the last leaders"
                );
                return Ok(());
            }
        }
        let broker = (self.registration.id, *self.epoch.load());
        lost_replicas::report(&mut self.channel, broker, keys).await.map(drop)
    }
}

/// The partitions with an incomplete replica on `me` and another replica elsewhere.
fn replicated(image: &ClusterImage, me: BrokerId, incomplete: &IncompleteReplicas) -> Vec<PartitionKey> {
    let mut keys = Vec::new();
    for topic in image.topics() {
        let own = topic.partitions.iter().filter(|(_, it)| it.is_replica(me) && it.replicas.len() > 1);
        let listed = own.filter(|(index, _)| incomplete.contains(&PartitionName::new(&*topic.name, **index)));
        keys.extend(listed.map(|(index, _)| topic.key(*index)));
    }
    keys
}
