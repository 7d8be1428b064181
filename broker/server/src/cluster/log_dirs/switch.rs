//! Replaces a replica's log with its copy in another log directory.
//!
//! ```text
//! close the log ─▶ copy the rest ─▶ checkpoint the copy ─▶ rename the copy ─▶ retire the original ─▶ open
//! ```
//!
//! Each step is durable before the next, and the metadata names the original's directory throughout. So a
//! start finds the original, or two equal logs, or only the copy. The copy gets no new record while the
//! original has its name. If a step fails before that, the original is opened again.
//!
//! 1. The shard holds back appends until the log is fsynced and committed, and closes it
//!    (`shard::replicas::moves`). After 500 ms it gives up, and tries again later.
//! 2. The rest is copied.
//! 3. The target's checkpoints get the recovery point, the log start offset, the cleaner offset and the high
//!    watermark.
//! 4. The copy is renamed from `topic-0.ID-future` to `topic-0`.
//! 5. The original is renamed for deletion.
//! 6. The target opens the log, in the same leader epoch.
//!
//! Meanwhile produce requests get NOT_LEADER_OR_FOLLOWER. The two shards share the record of those
//! rejections, so that an idempotent producer's later batch cannot overtake a rejected one.
//!
//! Each switch rewrites the checkpoint files of both directories, because Apache Kafka and earlier releases
//! must find the entries there after a crash. That cost grows with the number of replicas.

use crate::cluster::local_replicas::LocalReplicas;
use controller::{ClusterImage, PartitionChange};
use log::{LogCopy, LogCopyError, PartitionName, RenameReason};
use model::limits::limits;
use model::time::Duration;
use model::{BrokerId, PartitionKey};
use runtime::{Disk, DiskError, Event, OfflineReason, Runtime};
use shard::messages::Message;
use shard::messages::moves::{CloseRequest, MoveStep, Released};
use std::path::Path;
use storage::checkpoints::ClosedLog;
use storage::dir_failure::dir_failed_error;
use storage::dir_rename;
use storage::log_dirs::LogDirs;
use sync::Generation;
use tokio::sync::oneshot;
use tracing::{error, info, warn};

/// Maximum time for the last round of the copy, during which the log is closed.
const LAST_ROUND_MAX: Duration = Duration::from_secs(10);

/// A mover's request, once its copy has caught up.
pub(crate) struct SwitchRequest<D: Disk> {
    pub key: PartitionKey,
    pub source: usize,
    pub target: usize,
    pub copy: LogCopy<D>,
    pub generation: Generation,
    pub reply: oneshot::Sender<Switched<D>>,
}

/// The result of a switch.
pub(crate) enum Switched<D: Disk> {
    /// The copy no longer has its `-future` directory.
    Renamed,
    /// Nothing has changed, and a later attempt may succeed.
    Postponed(LogCopy<D>),
    /// The copy must be discarded.
    Failed,
}

impl<D: Disk> SwitchRequest<D> {
    pub(super) fn postpone(self) {
        let _ = self.reply.send(Switched::Postponed(self.copy));
    }
}

/// Whether the metadata lets a replica leave the directory `source`. A replica that is being added waits,
/// because only its directory knows that its log is not outdated (`added_replicas`).
pub(super) fn may_leave(
    dirs: &LogDirs,
    image: &ClusterImage,
    me: BrokerId,
    (key, source): (PartitionKey, usize),
) -> bool {
    let id = dirs.data[source].online().and_then(|dir| dir.id);
    id.is_some() && image.partition(key).is_some_and(|it| it.directory(me) == id && !it.is_copying(me))
}

/// Performs the switch between two directories that have applied the same image.
pub(super) async fn run<R: Runtime>(
    dirs: &LogDirs,
    source: &mut LocalReplicas<R>,
    target: &mut LocalReplicas<R>,
    request: SwitchRequest<R::Disk>,
) {
    let (key, me) = (request.key, source.settings.node_id);
    let image = source.applied_image.clone().expect("a move begins after the first image");
    let (Some(topic), Some(partition)) = (image.topic(key.topic), image.partition(key)) else {
        return request.postpone();
    };
    let name = PartitionName::new(&*topic.name, key.index);
    // A replica in a directory that the controller has as offline would leave the ISR.
    let is_registered = image.broker(me).is_some_and(|it| it.has_online(dirs.data[target.index].id()));
    let is_possible = source.held.contains(&key)
        && is_registered
        && may_leave(dirs, &image, me, (key, source.index))
        && is_name_free(target, &name).await;
    if !is_possible || !dirs.moves.begin_switch(key, target.index) {
        return request.postpone();
    }
    let (reply, released) = oneshot::channel();
    let (copy, partition_epoch) = (request.generation.clone(), partition.partition_epoch);
    let close = MoveStep::Close(CloseRequest { copy, partition_epoch, has_waited: false, reply });
    let _ = source.send(key, Message::Move(key, Box::new(close))).await;
    let Ok(Ok(Released { mut log, gate, close })) = guarded(source, async { Ok(released.await) }).await
    else {
        dirs.moves.end_switch(key, source.index);
        return request.postpone();
    };
    log.recovery.clean = guarded(source, close).await.is_ok();

    let SwitchRequest { mut copy, reply, .. } = request;
    let is_renamed = promote(source, target, &name, &mut copy, log).await;
    let has_moved = is_renamed && retire_original(source, target, &name).await;
    let owner = if has_moved { &mut *target } else { &mut *source };
    if has_moved {
        owner.held.insert(key);
        let _ = owner.send(key, Message::Move(key, Box::new(MoveStep::ShareGate(gate)))).await;
    } else {
        let _ = guarded(owner, owner.dir.checkpoints.adopt(name.clone(), log)).await;
    }
    let change =
        PartitionChange { key, topic: topic.name.clone(), before: None, after: Some(partition.clone()) };
    reopen(owner, &image, change).await;
    let current = owner.index;
    if has_moved {
        finish(dirs, source, (key, &name), current).await;
    }
    dirs.moves.end_switch(key, current);
    let _ = reply.send(if is_renamed { Switched::Renamed } else { Switched::Failed });
}

/// Assigns the replica to a shard again, and waits until a leader's log is open.
async fn reopen<R: Runtime>(owner: &mut LocalReplicas<R>, image: &ClusterImage, change: PartitionChange) {
    let (rt, timeout, changes) = (owner.rt.clone(), owner.settings.log_dir_failure_timeout(), [change]);
    tokio::select! { biased;
        // After an error the directory has failed, which its own task reports.
        _ = owner.assign(image, &changes) => {}
        () = rt.sleep_until(rt.now() + timeout) => fail(owner, &timed_out()),
    }
}

/// Whether the target has no directory of an earlier replica under that name.
async fn is_name_free<R: Runtime>(target: &LocalReplicas<R>, name: &PartitionName) -> bool {
    let exists = guarded(target, dir_rename::exists(&target.dir.disk, &name.to_string())).await;
    !target.pending_deletion.contains_key(name) && exists == Ok(false)
}

/// Completes the copy, and gives it the partition's name. Returns whether that has succeeded.
async fn promote<R: Runtime>(
    source: &LocalReplicas<R>,
    target: &LocalReplicas<R>,
    name: &PartitionName,
    copy: &mut LogCopy<R::Disk>,
    log: ClosedLog,
) -> bool {
    let (rt, dir) = (&target.rt, &target.dir);
    let last_round = async {
        source.dir.failure.check().map_err(LogCopyError::Source)?;
        copy.plan(None).await?;
        while copy.step(limits().move_step_bytes).await?.is_some() {}
        Ok(())
    };
    let copied = tokio::select! { biased;
        _ = dir.failure.wait() => return false,
        copied = last_round => copied,
        () = rt.sleep_until(rt.now() + LAST_ROUND_MAX) => {
            warn!(dir = %name, "cannot finish a move: a disk is too slow; will retry");
            return false;
        }
    };
    if let Err(error) = copied {
        warn!(dir = %name, %error, "cannot finish a move; will retry");
        if let LogCopyError::Target(error) = error {
            fail_unless_full(target, &error);
        }
        return false;
    }
    let renamed = async {
        dir.checkpoints.adopt(name.clone(), log).await?;
        dir.disk.rename(copy.dir(), &name.dir()).await?;
        dir.disk.sync_dir(Path::new("")).await
    };
    let is_renamed = guarded(target, renamed).await.is_ok();
    if !is_renamed {
        let _ = guarded(target, dir.checkpoints.remove(vec![name.clone()])).await;
    }
    is_renamed
}

/// Renames the original for deletion, and returns whether that has succeeded.
async fn retire_original<R: Runtime>(
    source: &LocalReplicas<R>,
    target: &LocalReplicas<R>,
    name: &PartitionName,
) -> bool {
    if retire(source, name).await.is_ok() {
        return true;
    }
    // If the source has failed, the next start decides between two equal logs.
    if !source.dir.failure.has_failed() {
        if let Err(error) = retire(target, name).await {
            // The copy would become outdated under the partition's name.
            fail(target, &error);
        }
        let _ = guarded(target, target.dir.checkpoints.remove(vec![name.clone()])).await;
    }
    false
}

/// Renames a partition's directory for deletion. It may use the disk reserve.
async fn retire<R: Runtime>(replicas: &LocalReplicas<R>, name: &PartitionName) -> Result<(), DiskError> {
    let dir = &replicas.dir;
    let retired = async {
        loop {
            match dir_rename::retire(&dir.disk, &name.dir(), name, RenameReason::Deleted).await {
                Err(error) if dir.space.release_for(&error).await => {}
                retired => return retired,
            }
        }
    };
    guarded(replicas, retired).await.inspect(|()| dir.deleter.wake())
}

/// Routes the replica's requests to its new directory, and removes its traces from the old one.
async fn finish<R: Runtime>(
    dirs: &LogDirs,
    source: &mut LocalReplicas<R>,
    (key, name): (PartitionKey, &PartitionName),
    target: usize,
) {
    // A later image may have removed the replica, or placed it again.
    dirs.placements
        .update(|table| _ = table.get_mut(&key).filter(|it| **it == source.index).map(|it| *it = target));
    source.held.remove(&key);
    source.added.forget(key);
    source.rt.report(Event::Moved { partition: key, directory: target });
    let (from, to) = (&dirs.data[source.index].path, &dirs.data[target].path);
    info!(dir = %name, from, to, "moved a replica to another log directory");
    // After a full disk, a later write or the next start removes the entries.
    let _ = guarded(source, source.dir.checkpoints.remove(vec![name.clone()])).await;
}

/// Runs I/O in one directory. An error other than a full disk fails the directory, and so does a timeout,
/// because the other directory of the switch applies no metadata meanwhile.
async fn guarded<R: Runtime, T>(
    replicas: &LocalReplicas<R>,
    io: impl Future<Output = Result<T, DiskError>>,
) -> Result<T, DiskError> {
    let rt = &replicas.rt;
    let result = tokio::select! { biased;
        _ = replicas.dir.failure.wait() => return Err(dir_failed_error()),
        result = io => result,
        () = rt.sleep_until(rt.now() + replicas.settings.log_dir_failure_timeout()) => Err(timed_out()),
    };
    result.inspect_err(|error| fail_unless_full(replicas, error))
}

fn timed_out() -> DiskError {
    let detail = "the disk has not responded within log.dir.failure.timeout.ms".to_owned();
    DiskError { detail, ..dir_failed_error() }
}

fn fail_unless_full<R: Runtime>(replicas: &LocalReplicas<R>, error: &DiskError) {
    if !error.is_shortage() {
        fail(replicas, error);
    }
}

fn fail<R: Runtime>(replicas: &LocalReplicas<R>, error: &DiskError) {
    error!(%error, "a log directory has failed during the move of a replica");
    if replicas.dir.failure.fail(OfflineReason::WriteFailed) {
        replicas.rt.report(Event::Fenced(OfflineReason::WriteFailed));
    }
}
