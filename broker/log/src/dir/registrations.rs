//! The `.tidemark-registrations` file: how the directory was last registered with the controller.
//!
//! If the controller has a later registration that no process on this directory can have sent, the directory
//! is an older copy. A clean shutdown moves the epoch to its own file, because Apache Kafka may run next and
//! would not update this one.
//!
//! A directory that was offline has also missed registrations. The other directories of its node know which,
//! and so tell it from an older copy.
//!
//! The file is only evidence. If it is missing or corrupt, or the disk has no space for it, the next start
//! counts as one after a power loss.

use super::{CleanShutdown, Directory};
use crate::checkpoint::{CheckpointError, read_text, replace_or_remove};
use bytes::Bytes;
use model::{BrokerEpoch, DirectoryId, Uuid};
use runtime::{Disk, DiskError, DiskErrorKind};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::path::Path;

/// The file's name in the data directory.
const FILE: &str = ".tidemark-registrations";
/// The number of incarnations that the file lists.
const STARTED_MAX: usize = 16;
/// The number of offline or removed directories that the file lists. It forgets those that left first.
const ABSENT_MAX: usize = 64;

/// The broker epoch and the incarnation of the last registration of each of a node's directories.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LastOnline(BTreeMap<DirectoryId, (BrokerEpoch, Uuid)>);

impl LastOnline {
    /// `None` if it is not known.
    pub fn of(&self, directory: DirectoryId) -> Option<(BrokerEpoch, Uuid)> {
        self.0.get(&directory).copied()
    }

    /// The state after the next registration, in which the directories `online` take part.
    pub fn next(self, epoch: BrokerEpoch, incarnation: Uuid, online: &[DirectoryId]) -> LastOnline {
        let mut absent = Vec::from_iter(self.0.into_iter().filter(|(id, _)| !online.contains(id)));
        absent.sort_by_key(|(_, (epoch, _))| Reverse(*epoch));
        absent.truncate(ABSENT_MAX);
        LastOnline(online.iter().map(|id| (*id, (epoch, incarnation))).chain(absent).collect())
    }

    /// The state while `incarnation` waits for its epoch, or `None` if no directory is absent. The `online`
    /// directories get the latest known epoch, so that the list stays valid if the registration fails.
    pub fn pending(&self, incarnation: Uuid, online: &[DirectoryId]) -> Option<LastOnline> {
        let latest = self.latest().filter(|_| self.0.keys().any(|id| !online.contains(id)))?;
        Some(self.clone().next(latest, incarnation, online))
    }

    fn latest(&self) -> Option<BrokerEpoch> {
        self.0.values().map(|(epoch, _)| *epoch).max()
    }

    fn encode(&self) -> String {
        let entry = |(id, (epoch, incarnation))| format!("{id}:{epoch}:{incarnation}");
        Vec::from_iter(self.0.iter().map(|(id, last)| entry((*id, *last)))).join(",")
    }

    fn decode(list: &str) -> Option<LastOnline> {
        let entry = |text: &str| {
            let mut fields = text.split(':');
            let (id, epoch) = (fields.next()?.parse().ok()?, fields.next()?.parse().ok()?);
            Some((DirectoryId(id), (BrokerEpoch(epoch), fields.next()?.parse().ok()?)))
        };
        list.split(',').map(entry).collect::<Option<_>>().map(LastOnline)
    }
}

/// What the directory knows about its registrations.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Registrations {
    /// The latest broker epoch that it is known to have had.
    pub epoch: Option<BrokerEpoch>,
    /// The incarnation with that epoch, unless it has shut down cleanly. If it is unknown, this is a later
    /// one, which does not match the controller's registration.
    pub unclean: Option<Uuid>,
    /// The latest incarnations, oldest first. Any of them may be registered, because a response can be lost
    /// and a request can arrive late.
    started: Vec<Uuid>,
    last_online: LastOnline,
}

impl Registrations {
    /// The epoch of a clean shutdown after which no process is known to have registered.
    pub fn clean_epoch(&self) -> Option<BrokerEpoch> {
        self.epoch.filter(|_| self.unclean.is_none())
    }

    /// Whether the directory is older than the controller's registration of its broker.
    pub fn precedes(&self, epoch: BrokerEpoch, incarnation: Uuid) -> bool {
        self.epoch.is_some_and(|own| own < epoch) && !self.started.contains(&incarnation)
    }

    /// When the node's directories were last online, if this one knows that as of the given registration.
    /// After one that it has neither recorded nor expected, any of them may have been online since.
    pub fn last_online(&self, epoch: BrokerEpoch, incarnation: Option<Uuid>) -> Option<LastOnline> {
        let mut known = self.last_online.clone();
        known.0.values_mut().filter(|last| Some(last.1) == incarnation).for_each(|last| last.0 = epoch);
        (known.latest() == Some(epoch)).then_some(known)
    }

    fn encode(&self) -> String {
        let epoch = self.epoch.unwrap_or(BrokerEpoch(-1));
        let unclean = self.unclean.map(|id| id.to_string()).unwrap_or_default();
        let started = Vec::from_iter(self.started.iter().map(Uuid::to_string)).join(",");
        let text = format!("version=1\nbroker.epoch={epoch}\nunclean={unclean}\nstarted={started}\n");
        match self.last_online.0.len() {
            0 | 1 => text,
            _ => format!("{text}last.online={}\n", self.last_online.encode()),
        }
    }

    fn decode(text: &str) -> Option<Registrations> {
        let mut lines = text.strip_prefix("version=1\n")?.strip_suffix('\n')?.lines();
        let mut value = |name: &str| lines.next()?.strip_prefix(name)?.strip_prefix('=');
        let ids =
            |list: &str| list.split_terminator(',').map(|id| id.parse().ok()).collect::<Option<Vec<_>>>();
        let epoch: i64 = value("broker.epoch")?.parse().ok()?;
        Some(Registrations {
            epoch: (epoch >= 0).then_some(BrokerEpoch(epoch)),
            unclean: ids(value("unclean")?)?.pop(),
            started: ids(value("started")?)?,
            last_online: value("last.online").and_then(LastOnline::decode).unwrap_or_default(),
        })
    }
}

/// Reads the file. The result is empty if the file is missing, malformed or unreadable.
pub(crate) async fn read<D: Disk>(disk: &D) -> Result<Registrations, DiskError> {
    match read_text(disk, Path::new(FILE)).await {
        Ok(text) => Ok(text.and_then(|text| Registrations::decode(&text)).unwrap_or_default()),
        Err(CheckpointError::Disk(error)) if error.kind != DiskErrorKind::Unreadable => Err(error),
        Err(_) => Ok(Registrations::default()),
    }
}

impl<D: Disk> Directory<D> {
    /// Durably records that `incarnation` may register. Returns what is known about the registrations, which
    /// includes a clean shutdown. Call it before [`Directory::begin`], which removes that file.
    pub async fn record_start(&mut self, incarnation: Uuid) -> Result<Registrations, DiskError> {
        let known = &mut self.registrations;
        let epoch_of = |file: Option<CleanShutdown>| file?.broker_epoch.filter(|epoch| epoch.0 >= 0);
        if let Some(epoch) = epoch_of(self.clean) {
            (known.epoch, known.unclean) = (Some(epoch), None);
        } else if let (None, Some(epoch)) = (known.epoch, epoch_of(self.stale_shutdown)) {
            // A backup may have been copied over a later journal, and only this epoch shows its age.
            (known.epoch, known.unclean) = (Some(epoch), Some(incarnation));
        }
        known.started.push(incarnation);
        known.started.drain(..known.started.len().saturating_sub(STARTED_MAX));
        self.write_registrations().await?;
        Ok(self.registrations.clone())
    }

    /// Durably records [`LastOnline::pending`], before the registration is sent.
    pub async fn record_registering(&mut self, pending: LastOnline) -> Result<(), DiskError> {
        self.registrations.last_online = pending;
        self.write_registrations().await
    }

    /// Durably records that `incarnation` is registered with `epoch`.
    pub async fn record_registered(
        &mut self,
        incarnation: Uuid,
        epoch: BrokerEpoch,
        last_online: LastOnline,
    ) -> Result<(), DiskError> {
        self.registrations.last_online = last_online;
        (self.registrations.epoch, self.registrations.unclean) = (Some(epoch), Some(incarnation));
        self.write_registrations().await
    }

    /// Durably removes the epoch from the file, if it has one.
    pub(super) async fn remove_registered_epoch(&mut self) -> Result<(), DiskError> {
        self.registrations.unclean = None;
        match self.registrations.epoch.take() {
            Some(_) => self.write_registrations().await,
            None => Ok(()),
        }
    }

    async fn write_registrations(&self) -> Result<(), DiskError> {
        let content = Bytes::from(self.registrations.encode());
        replace_or_remove(&self.disk, Path::new(""), FILE, content).await.map(drop)
    }
}

#[cfg(test)]
#[path = "registrations_test.rs"]
mod tests;
