//! The task that copies replicas to one log directory, one at a time (KIP-113).
//!
//! ```text
//! requested ─▶ an empty -future directory ─▶ rounds of the copy, until one is short ─▶ switch
//! ```
//!
//! The `-future` directory is the only durable record of a move. A copy is valid only while the shard knows
//! its generation, so a restart begins it again. A shutdown empties the directory, because Apache Kafka would
//! take its files for a log that was closed cleanly.

use super::discovery::Futures;
use super::switch::{SwitchRequest, Switched, may_leave};
use super::{DirEvent, DirEvents, Disks};
use controller::ClusterImage;
use log::{LogCopy, LogCopyError, PartitionName, RenameReason, partition_metadata};
use model::config::BrokerSettings;
use model::limits::limits;
use model::time::Duration;
use model::{BrokerId, Instant, Offset, PartitionKey, Uuid};
use runtime::{Disk, DiskError, DiskErrorKind, Event, OfflineReason, Runtime};
use shard::handle::Shards;
use shard::io_throttler::IoRateLimit;
use shard::messages::Message;
use shard::messages::moves::{MoveStep, RoundStart};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use storage::dir_rename;
use storage::log_dir::LogDir;
use storage::log_dirs::LogDirs;
use sync::{Generations, Snapshot};
use tokio::sync::{SetOnce, mpsc, oneshot};
use tracing::{error, info, warn};

/// The smallest step. Up to `Limits::move_step_bytes`, a step is a quarter of the throttle.
const STEP_BYTES_MIN: f64 = 4096.0;
/// A round that takes at most this time, or copies at most this many bytes, is followed by the switch.
const LAST_ROUND: (Duration, u64) = (Duration::from_millis(250), 1 << 20);
/// Backoff while the log, the metadata or the space is not ready.
const BACKOFF: Duration = Duration::from_millis(200);
/// Time without progress after which the other moves go first.
const BLOCKED_MAX: Duration = Duration::from_secs(10);

/// The means to start the movers. It keeps [`MoversStop::stop`] waiting until it is dropped.
#[derive(Clone)]
pub struct Movers {
    stopping: Arc<SetOnce<()>>,
    _running: mpsc::Sender<()>,
}

/// Stops the movers.
pub struct MoversStop {
    stopping: Arc<SetOnce<()>>,
    running: mpsc::Receiver<()>,
}

impl MoversStop {
    /// Returns when the movers have emptied their copies and ended.
    pub async fn stop(&mut self) {
        let _ = self.stopping.set(());
        self.running.recv().await;
    }
}

/// The handles that a mover uses.
#[derive(Clone)]
pub(super) struct MoverHandles<R: Runtime> {
    pub dirs: Arc<LogDirs>,
    pub disks: Disks<R::Disk>,
    pub shards: Shards,
    pub image: Arc<Snapshot<ClusterImage>>,
    pub events: DirEvents<R>,
}

impl Movers {
    pub fn new() -> (Movers, MoversStop) {
        let (stopping, (sender, running)) = (Arc::new(SetOnce::new()), mpsc::channel(1));
        (Movers { stopping: stopping.clone(), _running: sender }, MoversStop { stopping, running })
    }

    /// Starts a task for each directory that is online. `found` returns the copies in a directory.
    pub(super) fn start<R: Runtime>(
        self,
        rt: &R,
        settings: &BrokerSettings,
        handles: &MoverHandles<R>,
        mut found: impl FnMut(usize) -> Futures,
    ) {
        let (me, given, image) = (settings.node_id, settings.given.clone(), handles.image.clone());
        let rate = IoRateLimit::new(move || {
            let name = "replica.alter.log.dirs.io.max.bytes.per.second";
            let image = image.load();
            let layers = image.layers_below(me, &given);
            let rate = layers.broker_value(name).map_or(i64::MAX, |value| value.number()).max(1) as f64;
            let mut running = balancer::State::running_moves(image.broker_defaults());
            match running.any(|it| it.is_between_directories() && it.to == me.0) {
                true => rate.min(balancer::Settings::throttle(&layers) as f64),
                false => rate,
            }
        });
        for (index, _) in handles.dirs.online() {
            let future = |(name, dir)| FutureDir { name, dir, is_empty: false, not_before: rt.now() };
            let mover = Mover {
                rt: rt.clone(),
                me,
                index,
                dir: handles.disks[index].clone().expect("the directory is online"),
                handles: handles.clone(),
                rate: rate.clone(),
                charged: 0.0,
                futures: found(index).into_iter().map(|(key, found)| (key, future(found))).collect(),
                is_outdated: true,
                active: None,
                online_dirs: handles.dirs.online().count(),
            };
            rt.spawn_detached("mover", mover.run(self.clone()));
        }
    }
}

/// The `-future` directory of one move.
struct FutureDir {
    name: PartitionName,
    dir: PathBuf,
    is_empty: bool,
    not_before: Instant,
}

/// The move that is being copied.
struct ActiveMove<D: Disk> {
    key: PartitionKey,
    source: usize,
    /// The source pauses its compaction until this ends.
    generation: Generations,
    copy: LogCopy<D>,
    /// The running round's beginning and bytes.
    round: Option<(Instant, u64)>,
    /// A segment in which the last round has found corruption.
    suspect: Option<Offset>,
    /// Since when the move has been blocked, and by what.
    blocked: Option<(Instant, String)>,
}

struct Mover<R: Runtime> {
    rt: R,
    me: BrokerId,
    /// The target's position in `log.dirs`.
    index: usize,
    dir: Arc<LogDir<R::Disk>>,
    handles: MoverHandles<R>,
    /// The throttle of all movers, and its total after this one's last step.
    rate: IoRateLimit,
    charged: f64,
    /// Size limit: the broker's replicas.
    futures: BTreeMap<PartitionKey, FutureDir>,
    /// Whether `futures` may differ from the requested moves.
    is_outdated: bool,
    active: Option<ActiveMove<R::Disk>>,
    /// The number of directories that were online at the last check.
    online_dirs: usize,
}

impl<R: Runtime> Mover<R> {
    async fn run(mut self, movers: Movers) {
        let (failure, dirs) = (self.dir.failure.clone(), self.handles.dirs.clone());
        let result = tokio::select! { biased;
            _ = failure.wait() => Ok(()),
            result = self.work(&movers.stopping) => result,
        };
        if let Some(error) = result.err().filter(|error| !error.is_shortage()) {
            error!(%error, "cannot write the copy of a moving replica");
            if failure.fail(OfflineReason::WriteFailed) {
                self.rt.report(Event::Fenced(OfflineReason::WriteFailed));
            }
        }
        dirs.moves.remove(|_, it| it.target == self.index);
    }

    /// Runs until the shutdown, or until an error of the target.
    async fn work(&mut self, stopping: &SetOnce<()>) -> Result<(), DiskError> {
        let (rt, dirs) = (self.rt.clone(), self.handles.dirs.clone());
        loop {
            let pause = match self.advance().await {
                Err(error) if error.is_shortage() => Some(self.blocked(error.shortage())),
                pause => pause?,
            };
            tokio::select! { biased;
                _ = stopping.wait() => return self.empty_copies().await,
                () = dirs.moves.changed(self.index) => self.is_outdated = true,
                () = rt.sleep_until(rt.now() + pause.unwrap_or_default()), if pause.is_some() => {}
            }
        }
    }

    /// Takes one step. Returns the pause before the next; `None` if no move is requested.
    async fn advance(&mut self) -> Result<Option<Duration>, DiskError> {
        self.end_moves_from_failed_dirs();
        if self.is_outdated {
            self.update_futures().await?;
        }
        match &self.active {
            None => self.begin_next().await,
            Some(ActiveMove { round: None, .. }) => self.begin_round().await.map(Some),
            Some(_) => self.step().await.map(Some),
        }
    }

    /// Creates and retires directories, so that each requested move has one.
    async fn update_futures(&mut self) -> Result<(), DiskError> {
        if self.handles.dirs.moves.are_to(self.index, self.futures.keys()) {
            self.active.take_if(|active| !self.futures.contains_key(&active.key));
            self.is_outdated = false;
            return Ok(());
        }
        let mut requested = self.handles.dirs.moves.to(self.index);
        self.active.take_if(|active| !requested.contains_key(&active.key));
        for key in Vec::from_iter(self.futures.keys().copied()) {
            if requested.remove(&key).is_none() {
                self.retire(&self.futures[&key]).await?;
                self.futures.remove(&key);
            }
        }
        let (image, id) = (self.handles.image.load(), self.handles.dirs.data[self.index].id());
        let mut is_complete = true;
        for (key, requested) in requested {
            // A start takes a copy in the recorded directory for one that Apache Kafka had nearly finished.
            if image.partition(key).is_some_and(|it| it.directory(self.me) != id) {
                let future = self.create(key, requested.name).await?;
                self.futures.insert(key, future);
            } else {
                is_complete = false;
            }
        }
        self.is_outdated = !is_complete;
        Ok(())
    }

    async fn create(&self, key: PartitionKey, name: PartitionName) -> Result<FutureDir, DiskError> {
        let (disk, dir) =
            (&self.dir.disk, name.future_dir(Uuid::from_random_bits(self.rt.draw(), self.rt.draw())));
        disk.create_dir(&dir).await?;
        let future = FutureDir { name, dir, is_empty: true, not_before: self.rt.now() };
        if let Err(error) = partition_metadata::write(disk, &future.dir, key.topic).await {
            if error.is_shortage() {
                self.retire(&future).await?;
            }
            return Err(error);
        }
        disk.sync_dir(Path::new("")).await.map(|()| future)
    }

    /// Renames a directory for deletion, unless an operator has removed it. It may use the disk reserve.
    async fn retire(&self, FutureDir { name, dir, .. }: &FutureDir) -> Result<(), DiskError> {
        loop {
            match dir_rename::retire(&self.dir.disk, dir, name, RenameReason::Deleted).await {
                Err(error) if error.kind == DiskErrorKind::NotFound => return Ok(()),
                Err(error) if self.dir.space.release_for(&error).await => {}
                retired => return retired.inspect(|()| self.dir.deleter.wake()),
            }
        }
    }

    /// Replaces a move's directory with an empty one, unless it is empty.
    async fn empty(&mut self, key: PartitionKey) -> Result<(), DiskError> {
        if self.futures[&key].is_empty {
            return Ok(());
        }
        // A crash between the two steps must not forget the move, but a full disk needs the space first.
        let created = self.create(key, self.futures[&key].name.clone()).await;
        if created.as_ref().err().is_none_or(|error| error.is_shortage()) {
            self.retire(&self.futures[&key]).await?;
        }
        self.is_outdated |= created.is_err();
        self.futures.remove(&key);
        self.futures.insert(key, created?);
        Ok(())
    }

    async fn empty_copies(&mut self) -> Result<(), DiskError> {
        self.active = None;
        self.end_moves_from_failed_dirs();
        self.update_futures().await?;
        for key in Vec::from_iter(self.futures.keys().copied()) {
            self.empty(key).await?;
        }
        Ok(())
    }

    /// Their copies stay for the next start, because one may be all that is left of its replica.
    fn end_moves_from_failed_dirs(&mut self) {
        let (dirs, placed) = (&self.handles.dirs, self.handles.dirs.placements.load());
        if dirs.online().count() == self.online_dirs {
            return;
        }
        self.online_dirs = dirs.online().count();
        let has_failed = |key| placed.dir_of(key).is_some_and(|source| dirs.data[source].online().is_none());
        dirs.moves.remove(|key, it| it.target == self.index && has_failed(key));
        for (_, future) in self.futures.extract_if(.., |key, _| has_failed(*key)) {
            warn!(dir = %future.name, "stopping the move of a replica, because its log directory has failed");
        }
        self.active.take_if(|active| has_failed(active.key));
    }

    /// The replica's directory, if it is another one and responds.
    fn source_of(&self, key: PartitionKey) -> Option<usize> {
        let (dirs, now) = (&self.handles.dirs, self.rt.now());
        dirs.placements
            .dir_of(key)
            .filter(|source| *source != self.index && dirs.responsive(*source, now).is_some())
    }

    /// Begins the possible move that has waited longest.
    async fn begin_next(&mut self) -> Result<Option<Duration>, DiskError> {
        let (image, now) = (self.handles.image.load(), self.rt.now());
        let mut next: Option<(Instant, PartitionKey, usize)> = None;
        for (key, future) in self.futures.iter().filter(|(_, future)| future.not_before <= now) {
            if next.is_none_or(|(earliest, ..)| future.not_before < earliest)
                && let Some(source) = self.source_of(*key)
                && may_leave(&self.handles.dirs, &image, self.me, (*key, source))
            {
                next = Some((future.not_before, *key, source));
            }
        }
        let Some((_, key, source)) = next else {
            return Ok((self.is_outdated || !self.futures.is_empty()).then_some(BACKOFF));
        };
        self.empty(key).await?;
        let (future, from) =
            (self.futures.get_mut(&key).expect("it was chosen"), &self.handles.disks[source]);
        let from = (from.as_ref().expect("the source is online").disk.clone(), future.name.dir());
        let copy = LogCopy::new(from, (self.dir.disk.clone(), future.dir.clone()));
        future.is_empty = false;
        info!(dir = %future.name, to = self.handles.dirs.data[self.index].path, "copying a replica to another log directory");
        let generation = Generations::default();
        self.active =
            Some(ActiveMove { key, source, generation, copy, round: None, suspect: None, blocked: None });
        Ok(Some(Duration::ZERO))
    }

    /// Records why the active move cannot continue now, and returns the backoff.
    fn blocked(&mut self, reason: &str) -> Duration {
        let now = self.rt.now();
        let Some(active) = &mut self.active else { return BACKOFF };
        active.round = None;
        let (since, logged) = active.blocked.get_or_insert((now, String::new()));
        if now.since(*since) >= BLOCKED_MAX {
            let has_others = self.futures.len() > 1;
            let future = self.futures.get_mut(&active.key).expect("an active move has a directory");
            if std::mem::replace(logged, reason.to_owned()) != reason {
                let to = &self.handles.dirs.data[self.index].path;
                warn!(dir = %future.name, to, "the move of a replica is waiting: {reason}");
            }
            if has_others {
                (future.not_before, self.active) = (now + BLOCKED_MAX, None);
            }
        }
        BACKOFF
    }

    async fn begin_round(&mut self) -> Result<Duration, DiskError> {
        let active = self.active.as_mut().expect("checked by the caller");
        let (key, (reply, response)) = (active.key, oneshot::channel());
        let round =
            MoveStep::Round { copy: active.generation.current(), suspect: active.suspect.take(), reply };
        let shards = self.handles.shards.of_dir(active.source);
        shards.send(shards.shard_of(key), Message::Move(key, Box::new(round))).await;
        // A hung source keeps the message waiting.
        let start = tokio::select! { biased;
            start = response => start.ok(),
            () = self.rt.sleep_until(self.rt.now() + BLOCKED_MAX) => {
                // The shard may still begin the round, after a change that this copy would not learn of.
                self.active = None;
                self.futures.entry(key).and_modify(|it| it.not_before = self.rt.now() + BLOCKED_MAX);
                return Ok(BACKOFF);
            }
        };
        let (source, has_files) = (active.source, !active.copy.is_empty());
        match start {
            _ if self.source_of(key) != Some(source) => self.active = None,
            Some(RoundStart { is_continued: false, .. }) if has_files => self.active = None,
            Some(RoundStart { end: Some(end), .. }) => {
                let active = self.active.as_mut().expect("checked by the caller");
                active.round = Some((self.rt.now(), 0));
                let planned = active.copy.plan(Some(end)).await;
                return planned.map(|()| Duration::ZERO).or_else(|error| self.copy_failed(error));
            }
            Some(_) => return Ok(self.blocked("its log is being compacted or repaired")),
            None => return Ok(self.blocked("its log is not open")),
        }
        Ok(BACKOFF)
    }

    fn copy_failed(&mut self, error: LogCopyError) -> Result<Duration, DiskError> {
        let active = self.active.as_mut().expect("a copy has failed");
        match error {
            // An operator has removed the directory.
            LogCopyError::Target(error) if error.kind == DiskErrorKind::NotFound => self.active = None,
            LogCopyError::Target(error) => return Err(error),
            LogCopyError::Corrupt { segment, .. } => active.suspect = segment,
            LogCopyError::Source(_) => {}
        }
        Ok(self.blocked("its log cannot be read"))
    }

    async fn step(&mut self) -> Result<Duration, DiskError> {
        if let Some(delay) = self.rate.delay(self.charged, self.rt.now()) {
            return Ok(delay);
        }
        let bytes_max = (self.rate.bytes_per_second() / 4.0)
            .clamp(STEP_BYTES_MIN, limits().move_step_bytes as f64) as usize;
        if !self.dir.space.has_room_for_copy(0) {
            return Ok(self.blocked("the target directory is almost full"));
        }
        let active = self.active.as_mut().expect("checked by the caller");
        let permit = self.dir.fd_permits.open_or_close().await;
        let copied = self.dir.disk.in_background(Box::pin(active.copy.step(bytes_max))).await;
        drop(permit);
        let (moves, (began, total)) =
            (&self.handles.dirs.moves, active.round.as_mut().expect("a round runs"));
        match copied {
            Ok(Some(bytes)) => {
                *total += bytes;
                active.blocked.take_if(|_| bytes > LAST_ROUND.1 / 2);
                self.dir.space.count_copy(bytes);
                self.charged = self.rate.charge(bytes);
                moves.copied_bytes.add(bytes);
                moves.record_progress(active.key, self.index, active.copy.bytes(), active.copy.end());
            }
            Ok(None) if self.rt.now().since(*began) <= LAST_ROUND.0 || *total <= LAST_ROUND.1 => {
                return Ok(self.switch().await);
            }
            Ok(None) => (active.round, active.blocked) = (None, None),
            Err(error) => return self.copy_failed(error),
        }
        Ok(Duration::ZERO)
    }

    async fn switch(&mut self) -> Duration {
        let active = self.active.take().expect("checked by the caller");
        let (ActiveMove { key, source, generation, copy, blocked, .. }, (reply, response)) =
            (active, oneshot::channel());
        let request =
            SwitchRequest { key, source, target: self.index, copy, generation: generation.current(), reply };
        let began = self.rt.now();
        let _ = self.handles.events.send(DirEvent::Switch(Box::new(request)));
        match response.await {
            Ok(Switched::Renamed) => {
                self.futures.remove(&key);
                self.is_outdated = true;
                Duration::ZERO
            }
            Ok(Switched::Postponed(copy)) => {
                self.active =
                    Some(ActiveMove { key, source, generation, copy, round: None, suspect: None, blocked });
                let backoff =
                    self.blocked("its followers lag, or a directory is busy or reported as offline");
                // Appends have waited for this attempt, and get most of the time.
                backoff.max(self.rt.now().since(began) * 4).min(BLOCKED_MAX)
            }
            Ok(Switched::Failed) | Err(_) => {
                self.futures.entry(key).and_modify(|it| it.not_before = self.rt.now() + BLOCKED_MAX);
                Duration::ZERO
            }
        }
    }
}
