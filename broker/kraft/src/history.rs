//! The identity of the metadata log, with which a node tells its cluster from one that began on an empty
//! directory under the same cluster ID.
//!
//! ```text
//! the first active controller draws it ─▶ in the log: advertised ─▶ committed: stored in a file, and required
//! ```
//!
//! The identity is a config of the broker -1. Kafka and 0.3.0 keep that record in their snapshots and
//! otherwise ignore it, and no client can list or change it. A node does not know after a start how much of
//! its log is committed, so the file has the identity and a committed offset. The file is in the log's
//! directory: a node whose log is discarded accepts any history.
//!
//! Each later active controller adds itself to a second such config, the [`Activations`]. They tell an old
//! copy from the original, which has the same identity.

use super::driver::KraftDriver;
use super::driver_error::DriverError;
use super::log_replay::{self, Batch};
use super::no_controller_warning::NoControllerWarning;
use crate::activations::{Activation, Activations, LastCommitted};
use crate::known_history::{KnownHistory, end_of};
use bytes::Bytes;
use controller::{ClusterImage, ConfigResource, Decision};
use log::Log;
use model::time::Duration;
use model::{BrokerId, History, Instant, LeaderEpoch, Offset, Uuid};
use raft::LogView;
use records::metadata::{ConfigRecord, MetadataRecord};
use runtime::{Disk, Runtime};
use tracing::warn;

const FILE_NAME: &str = "tidemark-history";
const ID_CONFIG: &str = "tidemark.history.id";
const ACTIVATIONS_CONFIG: &str = "tidemark.history.activations";
/// Interval between attempts to write the file on a full disk.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// What an operator can do about a controller that this node does not follow.
pub(super) const NEXT_STEP: &str = "If it has started without its volume or from an old copy, restart it with \
    the right one; this node changes nothing and then continues. If that metadata is lost, stop this node and \
    accept the loss with `tidemark log salvage DIR/__cluster_metadata-0 --discard --execute`";

/// The driver's state of the history.
#[derive(Debug, Default)]
pub(super) struct HistoryTracker {
    /// The content of the file.
    stored: Option<History>,
    /// The earliest time of the next write of the file, except at a shutdown.
    next_store: Instant,
    /// The identity in a record that is not known to be committed, and the end of its batch.
    proposed: Option<(Uuid, Offset)>,
    /// The activations in records that are not replayed yet, each with the end of its batch. Size limit: one
    /// for each epoch after the latest snapshot.
    activations: Vec<(Activations, Offset)>,
    truncation_warning: NoControllerWarning,
}

impl HistoryTracker {
    /// Reads the file. Without a usable one, the node learns the history again from the next commit.
    pub(super) async fn read<D: Disk>(disk: &D, log: &Log<D>) -> HistoryTracker {
        let stored = match log::read_text(disk, &log.dir().join(FILE_NAME)).await {
            Ok(text) => text.as_deref().map(decode).transpose(),
            Err(error) => Err(error.to_string()),
        };
        let stored = stored.inspect_err(|error| warn!(error, "ignoring the file {FILE_NAME}")).ok().flatten();
        // Recovery or a salvage may have shortened the log.
        let within_log = |history: History| at(history.id, end_of(history).min(log.end().0));
        HistoryTracker { stored: stored.map(within_log), ..HistoryTracker::default() }
    }

    /// The offset below which the file says that the log is committed.
    pub(super) fn committed_end(&self) -> Offset {
        self.stored.map_or(Offset::ZERO, end_of)
    }

    /// The history of `log`, whose replayed records give `committed`.
    pub(super) fn known(&self, committed: &ClusterImage, log: &LogView) -> KnownHistory {
        let id = id_in(committed).or(self.stored.map(|history| history.id));
        let (committed_end, end) = (committed.end().max(self.committed_end()), log.end().0);
        let activations_below = |below: Offset| {
            let noted = self.activations.iter().rfind(|(_, end)| *end <= below);
            noted.map_or_else(|| activations_in(committed), |(list, _)| list.clone())
        };
        KnownHistory {
            cluster: committed.cluster_id().clone(),
            committed: id.map(|id| at(id, committed_end)),
            logged: id.or(self.proposed.map(|(id, _)| id)).map(|id| at(id, end)),
            activations: activations_below(end),
            last_committed: LastCommitted {
                epoch: log.epoch_before(committed_end),
                activation: activations_below(committed_end).last(),
            },
        }
    }

    /// Remembers what a batch of the log says about the history.
    fn note(&mut self, batch: &Batch) {
        let value = |name| batch.records.iter().find_map(|record| value_of(record, name));
        let id = value(ID_CONFIG).and_then(|id| id.parse().ok());
        self.proposed = id.map(|id| (id, batch.end)).or(self.proposed);
        self.activations.extend(value(ACTIVATIONS_CONFIG).map(|list| (Activations(list.into()), batch.end)));
    }

    /// Forgets the records from `to` on.
    pub(super) fn truncated(&mut self, to: Offset) {
        self.proposed = self.proposed.filter(|(_, end)| *end <= to);
        self.activations.retain(|(_, end)| *end <= to);
    }
}

impl<R: Runtime> KraftDriver<R> {
    /// The record that a new active controller writes: the identity if the log has none, or else its
    /// activation.
    pub(super) fn extend_history(&self, epoch: LeaderEpoch) -> Option<Decision<()>> {
        let image = self.controller.speculative();
        let (config, value) = if id_in(image).is_none() {
            let history =
                self.history.stored.unwrap_or_else(|| History::begin(self.rt.draw(), self.rt.draw()));
            (ID_CONFIG, history.id.to_string())
        } else if self.can_be_followed() {
            let start = self.log.epochs().last().expect("a leader has begun its epoch").start;
            let random = u32::try_from(self.rt.draw() >> 32).expect("32 bits");
            (
                ACTIVATIONS_CONFIG,
                activations_in(image).with(Activation { epoch, start, random }).0.to_string(),
            )
        } else {
            return None;
        };
        let ConfigResource { kind, name } = resource();
        let record = ConfigRecord {
            resource_type: kind.code(),
            resource_name: name.to_string(),
            name: config.to_owned(),
            value: Some(value),
        };
        Some(Decision::atomic(vec![record.into()], ()))
    }

    /// Whether other nodes can fetch this node's log, and so compare it with theirs.
    fn can_be_followed(&self) -> bool {
        self.settings.roles.controller && !self.settings.controller_listeners.is_empty()
    }

    /// Reads the history in the records after the snapshot, at the start. A voter may be elected before it
    /// knows that they are committed, and the nodes that know it follow only a leader that names them.
    pub(super) async fn search_history(&mut self) -> Result<(), DriverError> {
        let end = match self.settings.roles.controller {
            false => self.history.committed_end(),
            true if self.can_be_followed() => self.log.end().0,
            true => return Ok(()),
        };
        let from = self.controller.committed().end().max(self.log.start());
        let searched = log_replay::replay(&self.log, from, end, |batch| {
            self.history.note(&batch);
            Ok(())
        });
        searched.await.map_err(DriverError::Replay)
    }

    /// Reads the history in batches that were just appended. An invalid one fails when it is replayed.
    pub(super) fn note_history(&mut self, batches: Bytes) {
        if self.can_be_followed() {
            let decode = |batch: Bytes| log_replay::decode(self.log.end().0, &batch).ok();
            for batch in records::batch::split(batches).flatten().filter_map(decode) {
                self.history.note(&batch);
            }
        }
    }

    /// Publishes the history of the log as it is now.
    pub(super) fn publish_history(&mut self) {
        let committed = self.controller.committed();
        self.history.activations.retain(|(_, end)| *end > committed.end());
        let known = self.history.known(committed, self.quorum.log());
        if *self.members.history.load() != known {
            self.members.history.publish(known);
        }
    }

    /// Writes the file when the identity is committed, and the committed offset when the node stops. An
    /// observer stores that offset whenever it advances, because no election compares its log with the
    /// leader's, and after a kill only the file keeps it from following an old copy.
    pub(super) async fn store_history(&mut self, is_stopping: bool) -> Result<(), DriverError> {
        let (now, stored, config) = (self.rt.now(), self.history.stored, self.quorum.config());
        let committed = self.members.history.load().committed;
        let Some(history) = committed.filter(|history| Some(*history) != stored) else { return Ok(()) };
        let is_due = match is_stopping {
            _ if stored.is_none_or(|stored| stored.id != history.id) => now >= self.history.next_store,
            true => !config.voters.is_only(config.me),
            false => !config.is_voter() && now >= self.history.next_store,
        };
        if !is_due {
            return Ok(());
        }
        self.check_dir()?;
        match log::replace(self.rt.disk(), self.log.dir(), FILE_NAME, encode(history)).await {
            Ok(()) => self.history.stored = Some(history),
            Err(error) if error.is_shortage() => {
                self.history.next_store = now + RETRY_INTERVAL;
            }
            Err(error) => return Err(DriverError::Disk(error)),
        }
        Ok(())
    }

    /// Logs that the leader's log diverges from committed records of this node, while that lasts.
    pub(super) fn warn_of_refused_truncation(&mut self) {
        let from = self.quorum.refused_truncation();
        // No fault of a checked simulation rolls a majority of the voters back, so there it is a bug.
        assert!(
            from.is_none() || !self.rt.checks_replay(),
            "the leader lacks committed records from {from:?}"
        );
        if self.history.truncation_warning.check(from.is_none(), self.rt.now()).is_some() {
            let from = from.map(|offset| offset.0);
            warn!(from, "not following a controller that lacks committed metadata. {NEXT_STEP}");
        }
    }
}

/// The file has its line twice, because a changed digit would give another valid history.
fn encode(history: History) -> Bytes {
    format!("{history}\n{history}\n").into()
}

fn decode(text: &str) -> Result<History, String> {
    let history = text.lines().next().and_then(|line| line.parse::<History>().ok());
    history.filter(|history| encode(*history) == text.as_bytes()).ok_or_else(|| "it is corrupt".to_owned())
}

fn resource() -> ConfigResource {
    ConfigResource::broker(BrokerId::NONE)
}

fn id_in(image: &ClusterImage) -> Option<Uuid> {
    image.overrides(&resource()).get(ID_CONFIG)?.parse().ok()
}

fn activations_in(image: &ClusterImage) -> Activations {
    image.overrides(&resource()).get(ACTIVATIONS_CONFIG).cloned().map(Activations).unwrap_or_default()
}

/// The value that `record` gives to this config of the broker -1.
fn value_of<'a>(record: &'a MetadataRecord, wanted: &str) -> Option<&'a str> {
    let MetadataRecord::Config(config) = record else { return None };
    let ConfigResource { kind, name } = resource();
    let is_own = config.resource_type == kind.code() && config.resource_name == *name;
    config.value.as_deref().filter(|_| is_own && config.name == wanted)
}

fn at(id: Uuid, end: Offset) -> History {
    History { id, generation: u64::try_from(end.0).unwrap_or(0) }
}
