//! Compares the log directories with the broker's previous registration, and reports incomplete replicas.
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
//!
//! The first case needs all directories. If one is offline or new, or they disagree, the second case applies,
//! and the third to each directory that is older. For a directory that has been offline, "older" refers to
//! the last registration in which it was online, if another directory knows that one.

use super::{Lifecycle, RETRY_BACKOFF};
use crate::cluster::controller_channel::ControllerTarget;
use crate::cluster::lifecycle_error::{AttemptError, LifecycleError, from_link_error, no_controller};
use crate::cluster::lost_replicas::{self};
use controller::{BrokerRegistration, ClusterImage};
use kraft::capabilities::Capability;
use log::{IncompleteReplicas, LastOnline, PartitionName, Registrations};
use model::limits::limits;
use model::{BrokerEpoch, BrokerId, PartitionKey, Uuid};
use runtime::Runtime;
use std::collections::{BTreeMap, BTreeSet};
use tracing::warn;

/// What the log directories know about earlier processes.
#[derive(Debug, Default)]
pub struct PreviousRun {
    /// For each entry of `log.dirs`; `None` for an offline one.
    pub registrations: Vec<Option<Registrations>>,
    /// Whether the last registered process was killed, and the page cache seems to have kept its writes.
    pub was_killed: bool,
    /// The replicas that are not reported yet, by their directory's position.
    pub incomplete: BTreeMap<usize, IncompleteReplicas>,
    /// As of the registration that this process replaces.
    pub last_online: LastOnline,
}

impl PreviousRun {
    /// Whether a directory is offline, or has no record of a registration.
    pub fn have_dirs_changed(&self) -> bool {
        self.registrations.iter().any(|known| known.as_ref().is_none_or(|known| known.epoch.is_none()))
    }
}

/// The last registration, if all directories are online and agree on it.
fn agreed(all: &[Option<Registrations>]) -> Option<(BrokerEpoch, &Registrations)> {
    let first = all.first()?.as_ref()?;
    let agrees = |known: &Registrations| (known.epoch, known.unclean) == (first.epoch, first.unclean);
    all.iter().all(|known| known.as_ref().is_some_and(agrees)).then_some((first.epoch?, first))
}

impl<R: Runtime> Lifecycle<R> {
    /// Registers the broker if its clean shutdown counts, and returns the new epoch. Otherwise finds out
    /// whether a directory was rolled back. Only the first call does anything.
    pub(super) async fn check_previous_run(&mut self) -> Result<Option<BrokerEpoch>, LifecycleError> {
        let all = std::mem::take(&mut self.previous.registrations);
        for (index, dir) in self.dirs.online().filter(|_| !all.is_empty()) {
            // The process that has found the rollback may not have opened the logs.
            if self.previous.incomplete.get(&index) == Some(&IncompleteReplicas::All) {
                dir.checkpoints.record_rollback().await;
            }
        }
        if all.iter().flatten().all(|known| known.epoch.is_none()) {
            return Ok(None);
        }
        let last_online = |epoch, incarnation| {
            all.iter().flatten().find_map(|known| known.last_online(epoch, incarnation)).unwrap_or_default()
        };
        // A directory that has failed since the start may have a replica that the others would create again.
        match agreed(&all).filter(|_| self.dirs.online().count() == all.len()) {
            Some((own_epoch, &Registrations { unclean: Some(incarnation), .. })) => {
                // With the epoch, the controller waits for absent replicas no longer than Kafka would.
                let (endpoints, previous_epoch) = (Vec::new(), self.previous.was_killed.then_some(own_epoch));
                let lookup = BrokerRegistration {
                    incarnation,
                    endpoints,
                    previous_epoch,
                    ..self.registration.clone()
                };
                if self.retry_until_accepted(&lookup).await?.is_some() {
                    self.previous.last_online = last_online(own_epoch, Some(incarnation));
                    return Ok(None);
                }
            }
            Some((own_epoch, known)) if self.previous.incomplete.is_empty() => {
                let clean =
                    BrokerRegistration { previous_epoch: known.clean_epoch(), ..self.registration.clone() };
                if let Some(epoch) = self.retry_until_accepted(&clean).await? {
                    self.previous.last_online = last_online(own_epoch, None);
                    return Ok(Some(epoch));
                }
            }
            _ => {}
        }
        let Some(registered) = self.read_registration().await else { return Ok(None) };
        self.previous.last_online = last_online(registered.0, Some(registered.1));
        for (index, dir) in self.dirs.online() {
            let own_last = dir.id.and_then(|id| self.previous.last_online.of(id));
            let (registered_epoch, incarnation) = own_last.unwrap_or(registered);
            let known = all[index].as_ref().filter(|known| known.precedes(registered_epoch, incarnation));
            let Some(own_epoch) = known.and_then(|known| known.epoch) else { continue };
            let may_have_been_offline = all.len() > 1 && own_last.is_none();
            let cause = if may_have_been_offline { "it was offline during that run, or " } else { "" };
            warn!(
                dir = self.dirs.data[index].path, %own_epoch, %registered_epoch,
                "log.dirs is older than this broker's last registration, so {cause}it was restored from a copy. \
                 Its replicas are incomplete until they have caught up. After a restore, a partition without \
                 another replica has lost its later records"
            );
            self.previous.incomplete.insert(index, IncompleteReplicas::All);
            dir.checkpoints.record_rollback().await;
        }
        Ok(None)
    }

    /// Records which directories are absent. Otherwise a process that ends between its registration and
    /// [`Self::record_registered`] would make them look like restored copies when they return.
    pub(super) async fn record_registering(&mut self) {
        let online = Vec::from_iter(self.dirs.online().filter_map(|(_, dir)| dir.id));
        if let Some(pending) = self.previous.last_online.pending(self.registration.incarnation, &online) {
            for dir in self.dirs.all_online() {
                dir.checkpoints.record_registering(pending.clone()).await;
            }
        }
    }

    /// Records this process's registration in each directory, without waiting for the writes.
    pub(super) async fn record_registered(&mut self, epoch: BrokerEpoch) {
        let incarnation = self.registration.incarnation;
        let online = Vec::from_iter(self.dirs.online().filter_map(|(_, dir)| dir.id));
        let last_online = std::mem::take(&mut self.previous.last_online).next(epoch, incarnation, &online);
        for dir in self.dirs.all_online() {
            dir.checkpoints.record_registered(incarnation, epoch, last_online.clone()).await;
        }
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
        let recreated = self.dirs.recreated.with(|keys| keys.clone());
        if self.previous.incomplete.is_empty() && recreated.is_empty() {
            return true;
        }
        let (placed, incomplete) = (self.dirs.placements.load(), &self.previous.incomplete);
        let is_listed =
            |key, name: &PartitionName, (index, listed): (&usize, &IncompleteReplicas)| match listed {
                IncompleteReplicas::All => placed.dir_of(key) == Some(*index),
                IncompleteReplicas::Listed(names) => names.contains(name),
            };
        let keys = replicated(&self.published.load(), self.registration.id, |key, name| {
            recreated.contains(&key) || incomplete.iter().any(|listed| is_listed(key, name, listed))
        });
        let began = self.rt.now();
        let mut chunks = keys.chunks(limits().assignment_partitions).peekable();
        while let Some(keys) = chunks.peek() {
            match self.report(keys).await {
                Ok(()) => _ = chunks.next(),
                Err(AttemptError::Stale(_)) => return false,
                Err(failed) => self.pause(&failed.why(), self.backoff(RETRY_BACKOFF, began)).await,
            }
        }
        self.previous.incomplete.clear();
        self.dirs.recreated.with(BTreeSet::clear);
        for (_, dir) in self.dirs.online() {
            dir.checkpoints.record_reported().await;
        }
        true
    }

    async fn report(&mut self, keys: &[PartitionKey]) -> Result<(), AttemptError> {
        if let ControllerTarget::Remote(link) = self.channel.controller().ok_or_else(no_controller)? {
            link.ready(self.rt.now() + self.timeout).await.map_err(|it| from_link_error(it.into()))?;
            if !link.has(Capability::IncompleteReplicas) {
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
fn replicated(
    image: &ClusterImage,
    me: BrokerId,
    is_incomplete: impl Fn(PartitionKey, &PartitionName) -> bool,
) -> Vec<PartitionKey> {
    let mut keys = Vec::new();
    for topic in image.topics() {
        let own = topic.partitions.iter().filter(|(_, it)| it.is_replica(me) && it.replicas.len() > 1);
        let listed = own.filter(|(index, _)| {
            is_incomplete(topic.key(**index), &PartitionName::new(&*topic.name, **index))
        });
        keys.extend(listed.map(|(index, _)| topic.key(*index)));
    }
    keys
}
