//! A broker's replicas in its log directories: which directory has each one, and how it changes (KIP-858,
//! KIP-113, KIP-1066).
//!
//! | file | job |
//! |---|---|
//! | `placement` | the rules that choose a replica's directory |
//! | `discovery` | finds the replicas and the unfinished moves at the start |
//! | `assignments` | tells the controller where the replicas are |
//! | `health` | tells it which directories are offline, full or stalled |
//! | `mover` | copies replicas to one directory |
//! | `switch` | replaces a replica with its copy |
//!
//! Each directory applies the image in its own task, so that one that hangs does not keep the metadata from
//! the others. That task owns the directory's `LocalReplicas` and returns it. A switch owns those of both
//! directories, so no image changes either of them meanwhile.

pub(crate) mod assignments;
mod discovery;
pub(crate) mod health;
pub(crate) mod mover;
mod placement;
mod switch;

use super::local_replicas::{LocalReplicas, ShardStopped};
use assignments::Unreported;
use controller::{Changes, ClusterImage, ReplicaChange};
use kraft::tiered_topics;
use model::Instant;
use model::config::BrokerSettings;
use model::time::Duration;
use mover::{MoverHandles, Movers};
use placement::Loads;
use runtime::{Event, OfflineReason, Runtime};
use shard::handle::Shards;
use shard::topic_stats::TopicStatsRegistry;
use std::sync::Arc;
use storage::log_dir::LogDir;
use storage::log_dirs::{DirHandles, LogDirs};
use switch::SwitchRequest;
use sync::Locked;
use tokio::sync::mpsc;

/// Time for which the publication of an image waits for one directory, except at the start.
const APPLY_WAIT_MAX: Duration = Duration::from_secs(1);

/// The data directories in the order of `log.dirs`; `None` for those that were offline at the start.
pub type Disks<D> = Vec<Option<Arc<LogDir<D>>>>;

/// The state of one directory.
enum Slot<R: Runtime> {
    /// It has applied the latest image.
    Idle(Box<LocalReplicas<R>>),
    /// A task has it since this time. `is_behind` is set if there is a later image than the task's.
    Busy {
        since: Instant,
        is_behind: bool,
    },
    Offline,
}

/// What a task of a directory sends to [`ReplicaDirs`].
pub(crate) enum DirEvent<R: Runtime> {
    Returned(Box<LocalReplicas<R>>, Result<(), ShardStopped>),
    Switch(Box<SwitchRequest<R::Disk>>),
}

/// Size limit: two events for each directory.
type DirEvents<R> = mpsc::UnboundedSender<DirEvent<R>>;

/// The handles that [`ReplicaDirs`] uses.
pub struct DirsHandles<R: Runtime> {
    pub dirs: Arc<LogDirs>,
    pub disks: Disks<R::Disk>,
    pub shards: Shards,
    /// Whether a directory is offline or has not been registered before.
    pub have_changed: bool,
    pub unreported: Arc<Unreported>,
    pub movers: Movers,
    pub traffic: TopicStatsRegistry,
}

/// The replicas of all directories. The metadata publisher owns it.
pub struct ReplicaDirs<R: Runtime> {
    pub(super) rt: R,
    pub(super) settings: BrokerSettings,
    pub(super) dirs: Arc<LogDirs>,
    disks: Disks<R::Disk>,
    shards: Shards,
    have_changed: bool,
    slots: Vec<Slot<R>>,
    /// The latest image; `None` until one has this incarnation.
    image: Option<ClusterImage>,
    unreported: Arc<Unreported>,
    /// Until the movers start.
    movers: Option<Movers>,
    events: (DirEvents<R>, mpsc::UnboundedReceiver<DirEvent<R>>),
}

impl<R: Runtime> ReplicaDirs<R> {
    /// Creates the state of a broker with no open replica.
    pub fn new(rt: &R, settings: &BrokerSettings, handles: DirsHandles<R>) -> ReplicaDirs<R> {
        let DirsHandles { dirs, disks, shards, have_changed, unreported, movers, traffic } = handles;
        let traffic = Arc::new(Locked::new(traffic));
        let slot = |(index, dir): (usize, Option<_>)| {
            let replicas = |dir| LocalReplicas::new(rt, settings, &shards, (index, dir), traffic.clone());
            dir.map_or(Slot::Offline, |dir| Slot::Idle(Box::new(replicas(dir))))
        };
        ReplicaDirs {
            rt: rt.clone(),
            settings: settings.clone(),
            slots: disks.iter().cloned().enumerate().map(slot).collect(),
            dirs,
            disks,
            shards,
            have_changed,
            image: None,
            unreported,
            movers: Some(movers),
            events: mpsc::unbounded_channel(),
        }
    }

    /// Places the new replicas, and applies the image in every directory.
    pub(crate) async fn apply_image(&mut self, image: &ClusterImage) -> Result<(), ShardStopped> {
        let is_first = self.image.is_none();
        if is_first {
            self.begin(image).await.map_err(|why| self.refuse_start(why))?;
        }
        let before = self.image.replace(image.clone());
        let before = before.unwrap_or_else(|| ClusterImage::new(image.cluster_id().clone()));
        let changes = image.changes_since(&before);
        super::ignored_configs::report(&self.settings, &before, image, &changes.configs);
        if let Some(why) = tiered_topics::change_error(image, &changes.configs, &self.settings) {
            tracing::error!(
                "{why}; until then this broker copies none of their segments, and cannot restart"
            );
        }
        if let ([Slot::Idle(only)], false) = (&mut self.slots[..], self.dirs.are_several()) {
            return only.apply_image(image, &self.dirs.placements.load(), Some(changes)).await;
        }
        if !is_first {
            self.place(image, &changes);
        }
        self.unreported.image_changed(image, &changes);
        for index in 0..self.slots.len() {
            match &mut self.slots[index] {
                Slot::Busy { is_behind, .. } => *is_behind = true,
                Slot::Idle(_) => self.start_applying(index, false),
                Slot::Offline => {}
            }
        }
        self.wait_for_dirs(is_first).await
    }

    /// The steps before any replica is opened. The error is a reason not to start.
    async fn begin(&mut self, image: &ClusterImage) -> Result<(), String> {
        // The startup checks miss the topics that the local metadata log did not have yet.
        tiered_topics::start_error(&tiered_topics::without_store(image, &self.settings))
            .map_or(Ok(()), Err)?;
        let mut futures = self.discover(image).await?;
        let movers = self.movers.take().filter(|_| self.disks.len() > 1);
        let Some(movers) = movers else { return Ok(()) };
        let handles = MoverHandles {
            dirs: self.dirs.clone(),
            disks: self.disks.clone(),
            shards: self.shards.clone(),
            image: self.unreported.image.clone(),
            events: self.events.0.clone(),
        };
        movers.start(&self.rt, &self.settings, &handles, |dir| std::mem::take(&mut futures[dir]));
        Ok(())
    }

    fn refuse_start(&self, why: String) -> ShardStopped {
        let _ = self.dirs.refusal.set(why);
        if self.dirs.metadata.failure.fail(OfflineReason::MetadataFailed) {
            self.rt.report(Event::Fenced(OfflineReason::MetadataFailed));
        }
        ShardStopped
    }

    /// Gives each new replica a directory, and forgets the removed ones.
    fn place(&self, image: &ClusterImage, changes: &Changes) {
        let (mut gained, mut lost) = (Vec::new(), Vec::new());
        for (effect, change) in changes.of(self.settings.node_id) {
            match effect {
                ReplicaChange::Gained => {
                    gained.push((change.key, self.dirs.moves.take_preferred(change.key)))
                }
                ReplicaChange::Lost => lost.push(change.key),
                ReplicaChange::Changed => {}
            }
        }
        if !changes.topics_removed.is_empty() {
            self.dirs.moves.forget_deleted(|key| image.partition(key).is_some());
        }
        if gained.is_empty() && lost.is_empty() {
            return;
        }
        self.dirs.placements.update(|table| {
            lost.iter().for_each(|key| _ = table.remove(key));
            let mut loads = Loads::of(&self.dirs, table, image, &self.settings, self.rt.now());
            table.extend(gained.iter().filter_map(|(key, asked)| Some((*key, loads.choose(*asked)?))));
        });
        let placed = self.dirs.placements.load();
        self.dirs.moves.remove(|key, _| placed.dir_of(key).is_none());
        // A request may have arrived between the two steps above.
        for (key, _) in gained {
            if let (Some(target), Some(topic)) = (self.dirs.moves.take_preferred(key), image.topic(key.topic))
            {
                let name = log::PartitionName::new(&*topic.name, key.index);
                self.dirs.moves.request(key, name, target, || placed.dir_of(key));
            }
        }
    }

    /// Takes the replicas of an idle directory for a task.
    fn take(&mut self, index: usize) -> Box<LocalReplicas<R>> {
        let busy = Slot::Busy { since: self.rt.now(), is_behind: false };
        let Slot::Idle(replicas) = std::mem::replace(&mut self.slots[index], busy) else {
            panic!("directory {index} is not idle");
        };
        replicas
    }

    /// Starts the task that applies the latest image in an idle directory, or only repeats its renames.
    fn start_applying(&mut self, index: usize, is_retry: bool) {
        let (mut replicas, events) = (self.take(index), self.events.0.clone());
        let (image, placed) = (self.image.clone().expect("there is an image"), self.dirs.placements.load());
        self.rt.spawn_detached("apply-image", async move {
            let failure = replicas.dir.failure.clone();
            let applied = async {
                match is_retry {
                    true => replicas.retry_renames().await,
                    false => replicas.apply_image(&image, &placed, None).await,
                }
            };
            let result = tokio::select! { biased;
                _ = failure.wait() => Err(ShardStopped),
                result = applied => result,
            };
            let _ = events.send(DirEvent::Returned(replicas, result));
        });
    }

    /// Waits for the busy directories, apart from those that are stalled or, unless `is_patient`, slow.
    async fn wait_for_dirs(&mut self, is_patient: bool) -> Result<(), ShardStopped> {
        let rt = self.rt.clone();
        loop {
            let now = rt.now();
            let deadline = |(index, dir): (usize, &DirHandles)| {
                let Slot::Busy { since, .. } = self.slots[index] else { return None };
                let until = if is_patient { now } else { since } + APPLY_WAIT_MAX;
                (now < until && !dir.stall.is_stalled(now)).then_some(until)
            };
            let Some(until) = self.dirs.online().filter_map(deadline).max() else {
                return self.dirs.metadata.failure.check().map_err(|_| ShardStopped);
            };
            tokio::select! { biased;
                event = self.next_event() => self.handle(event)?,
                () = rt.sleep_until(until) => {}
            }
        }
    }

    /// Waits for the next event, which the caller passes to [`ReplicaDirs::handle`]. Cancel-safe.
    pub(crate) async fn next_event(&mut self) -> DirEvent<R> {
        self.events.1.recv().await.expect("self has a sender")
    }

    pub(crate) fn handle(&mut self, event: DirEvent<R>) -> Result<(), ShardStopped> {
        let (replicas, result) = match event {
            DirEvent::Returned(replicas, result) => (replicas, result),
            DirEvent::Switch(request) => {
                self.start_switch(*request);
                return Ok(());
            }
        };
        let (index, failure) = (replicas.index, &replicas.dir.failure);
        if failure.has_failed() && !failure.ends_process() {
            self.slots[index] = Slot::Offline;
            return Ok(());
        }
        result?;
        if let Slot::Busy { is_behind: true, .. } =
            std::mem::replace(&mut self.slots[index], Slot::Idle(replicas))
        {
            self.start_applying(index, false);
        }
        Ok(())
    }

    fn start_switch(&mut self, request: SwitchRequest<R::Disk>) {
        let is_idle = |index: usize| matches!(self.slots[index], Slot::Idle(_));
        if !is_idle(request.source) || !is_idle(request.target) {
            return request.postpone();
        }
        let (mut source, mut target) = (self.take(request.source), self.take(request.target));
        let (dirs, unreported, events) = (self.dirs.clone(), self.unreported.clone(), self.events.0.clone());
        self.rt.spawn_detached("switch", async move {
            let key = request.key;
            Box::pin(switch::run(&dirs, &mut source, &mut target, request)).await;
            unreported.add([key]);
            for replicas in [source, target] {
                let _ = events.send(DirEvent::Returned(replicas, Ok(())));
            }
        });
    }

    /// Whether a full disk has prevented a rename.
    pub(crate) fn has_pending_renames(&self) -> bool {
        self.slots.iter().any(|slot| matches!(slot, Slot::Idle(replicas) if replicas.has_pending_renames()))
    }

    /// Repeats the renames that a full disk has prevented.
    pub(crate) async fn retry_renames(&mut self) -> Result<(), ShardStopped> {
        for index in 0..self.slots.len() {
            match &mut self.slots[index] {
                Slot::Idle(only) if !self.dirs.are_several() => only.retry_renames().await?,
                Slot::Idle(replicas) if replicas.has_pending_renames() => self.start_applying(index, true),
                _ => {}
            }
        }
        Ok(())
    }

    /// Waits for the tasks of the directories, before a shutdown.
    pub(crate) async fn finish(&mut self) {
        // After a failure, the shutdown is not clean in any case.
        let _ = self.wait_for_dirs(true).await;
    }
}
