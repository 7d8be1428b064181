//! Finds each replica's log directory at the start, and the moves that the last process did not finish.

use super::ReplicaDirs;
use super::placement::{Evidence, Loads, Recorded, Start, at_start};
use crate::cluster::local_replicas::key_of;
use controller::{ClusterImage, Partition};
use log::set_aside::RemovedLog;
use log::{PartitionName, RenameReason};
use model::{BrokerId, DirectoryId, PartitionKey};
use runtime::{Disk, DiskError, DiskErrorKind, Event, OfflineReason, Runtime};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use storage::dir_rename::{self, DirOwner};
use storage::log_dir::LogDir;
use storage::placements::PlacementTable;
use tracing::{error, info, warn};

/// The directories of the copies in one log directory whose moves continue.
pub(super) type Futures = BTreeMap<PartitionKey, (PartitionName, PathBuf)>;

/// The content of one log directory. It is empty for an offline one.
#[derive(Default)]
struct Listing {
    logs: BTreeSet<PartitionName>,
    futures: BTreeMap<PartitionName, Vec<PathBuf>>,
    /// The logs with checkpoint entries.
    entries: BTreeSet<PartitionName>,
}

/// One of this broker's replicas.
struct Replica<'a> {
    key: PartitionKey,
    name: PartitionName,
    partition: &'a Partition,
}

/// The replicas of `me` that `is_wanted` selects.
fn replicas(image: &ClusterImage, me: BrokerId, is_wanted: impl Fn(&Partition) -> bool) -> Vec<Replica<'_>> {
    let mut all = Vec::new();
    for topic in image.topics() {
        for (index, partition) in topic.partitions.iter().filter(|(_, it)| it.is_replica(me) && is_wanted(it))
        {
            all.push(Replica {
                key: topic.key(*index),
                name: PartitionName::new(&*topic.name, *index),
                partition,
            });
        }
    }
    all
}

impl<R: Runtime> ReplicaDirs<R> {
    /// Publishes the placements, and requests the unfinished moves. Returns their copies, for each
    /// directory. The error is a reason not to start.
    pub(super) async fn discover(&self, image: &ClusterImage) -> Result<Vec<Futures>, String> {
        let me = self.settings.node_id;
        self.warn_of_unknown_dirs(image);
        if self.disks.len() == 1 {
            for moved in replicas(image, me, |partition| self.may_lack_journal(partition)) {
                self.check_journal(&moved, 0).await?;
            }
            return Ok(Vec::new());
        }
        let mut listings = Vec::new();
        for index in 0..self.disks.len() {
            listings.push(self.list(index).await.unwrap_or_default());
        }
        let (mut table, mut new, mut incomplete) = (PlacementTable::new(), Vec::new(), Vec::new());
        for replica in replicas(image, me, |_| true) {
            let evidence = self.evidence(&replica, &listings).await;
            let start = at_start(&evidence);
            match start {
                Start::Open(dir) => {
                    self.check_journal(&replica, dir).await?;
                    table.insert(replica.key, dir);
                }
                Start::Promote(dir) => {
                    self.promote(&replica.name, dir, &mut listings[dir]).await?;
                    table.insert(replica.key, dir);
                }
                // The entries let the log's opening detect that it has lost records.
                Start::Create { dir, .. } => {
                    let with_entry = || listings.iter().position(|it| it.entries.contains(&replica.name));
                    new.push((replica.key, dir.or_else(with_entry)));
                }
                Start::StayOffline => {}
            }
            // A replica moves only once it is recorded, so one of these logs is an earlier replica's.
            let is_ambiguous = evidence.recorded == Recorded::Unassigned && evidence.logs.len() > 1;
            let may_lack_records = is_ambiguous || matches!(start, Start::Promote(_));
            if (may_lack_records && evidence.is_replicated)
                || matches!(start, Start::Create { is_incomplete: true, .. })
            {
                incomplete.push(replica);
            }
        }
        let mut loads = Loads::of(&self.dirs, &table, image, &self.settings, self.rt.now());
        table.extend(new.into_iter().filter_map(|(key, dir)| Some((key, loads.choose(dir)?))));
        self.record_incomplete(&incomplete, &table).await;
        self.dirs.placements.update(|published| *published = table);
        Ok(self.resume_moves(image, listings).await)
    }

    /// The operator may only have forgotten a directory, or have formatted its empty mount point.
    fn warn_of_unknown_dirs(&self, image: &ClusterImage) {
        let (me, mut unknown) = (self.settings.node_id, BTreeMap::new());
        if self.dirs.online().count() < self.disks.len() {
            return;
        }
        for replica in replicas(image, me, |partition| self.recorded(partition) == Recorded::Elsewhere) {
            *unknown.entry(replica.partition.directory(me)).or_insert(0) += 1;
        }
        for (id, replicas) in unknown.into_iter().filter_map(|(id, count)| Some((id?, count))) {
            warn!(directory.id = %id, replicas, "the cluster metadata has replicas in a log directory that this \
                node no longer has; they are incomplete until they have caught up. If that directory still \
                exists, stop the node, and mount it or list it in log.dirs again");
        }
    }

    fn disk(&self, index: usize) -> &LogDir<R::Disk> {
        self.disks[index].as_ref().expect("the directory was opened")
    }

    /// Fails the directory after an error, unless it is only full.
    fn checked<T>(&self, index: usize, result: Result<T, DiskError>) -> Option<T> {
        let failed = |error: &DiskError| {
            error!(dir = self.dirs.data[index].path, %error, "cannot use a log directory");
            if !error.is_shortage() && self.disk(index).failure.fail(OfflineReason::WriteFailed) {
                self.rt.report(Event::Fenced(OfflineReason::WriteFailed));
            }
        };
        result.inspect_err(failed).ok()
    }

    async fn list(&self, index: usize) -> Option<Listing> {
        self.dirs.data[index].online()?;
        let (dir, mut listing) = (self.disk(index), Listing::default());
        // Even without a descriptor, the directory must not count as empty.
        let names = dir_rename::dirs(&dir.disk).await;
        for name in
            self.checked(index, names.map_err(|error| DiskError { kind: DiskErrorKind::Io, ..error }))?
        {
            listing.logs.extend(PartitionName::from_dir(&name));
            if let Some(partition) = PartitionName::from_future_dir(&name) {
                listing.futures.entry(partition).or_default().push(name.into());
            }
        }
        listing.entries = dir.checkpoints.names().await;
        Some(listing)
    }

    fn recorded(&self, partition: &Partition) -> Recorded {
        match partition.directory(self.settings.node_id) {
            None | Some(DirectoryId::UNASSIGNED | DirectoryId::MIGRATING) => Recorded::Unassigned,
            Some(id) if controller::marks_incomplete_replica(id) => Recorded::Marked,
            Some(id) => {
                let online = self.dirs.position(id).filter(|index| self.dirs.data[*index].online().is_some());
                online.map_or(Recorded::Elsewhere, Recorded::In)
            }
        }
    }

    async fn evidence(
        &self,
        Replica { key, name, partition }: &Replica<'_>,
        listings: &[Listing],
    ) -> Evidence {
        let with = |has: &dyn Fn(&Listing) -> bool| {
            Vec::from_iter((0..listings.len()).filter(|index| has(&listings[*index])))
        };
        let (recorded, mut logs) = (self.recorded(partition), with(&|it| it.logs.contains(name)));
        let futures = with(&|it| it.futures.contains_key(name));
        // In the usual case, the log's opening checks the topic.
        if !matches!((recorded, &logs[..]), (Recorded::In(dir), [only]) if dir == *only) {
            let mut own = Vec::new();
            for index in logs {
                let dir = self.disk(index);
                if !matches!(dir_rename::owner(&dir.disk, name).await, Ok(DirOwner::Topic(id)) if id != key.topic)
                {
                    let state = dir.checkpoints.checkpointed_state(name.clone()).await;
                    own.push((
                        std::cmp::Reverse(state.high_watermark.max(state.recovery.recovery_point)),
                        index,
                    ));
                }
            }
            own.sort_unstable();
            logs = own.into_iter().map(|(_, index)| index).collect();
        }
        if logs.len() > 1 {
            let paths = Vec::from_iter(logs.iter().map(|index| &self.dirs.data[*index].path));
            if let Recorded::In(dir) = recorded {
                logs = self.without_shortened(name, dir, logs).await;
            }
            let used = logs.iter().find(|index| recorded == Recorded::In(**index)).unwrap_or(&logs[0]);
            warn!(dir = %name, ?paths, used = self.dirs.data[*used].path, "a partition is in several log \
                directories; its other logs are compared with the leader's, and deleted or set aside");
        }
        let has_offline_dir = self.dirs.online().count() < listings.len();
        let (is_replicated, have_dirs_changed) =
            (partition.replicas.len() > 1, self.have_changed || has_offline_dir);
        Evidence { recorded, logs, futures, is_replicated, has_offline_dir, have_dirs_changed }
    }

    /// If the log in the `recorded` directory ends below its recovery point, returns those of `logs` that
    /// reach it. Otherwise, or if there are none, returns all.
    async fn without_shortened(&self, name: &PartitionName, recorded: usize, logs: Vec<usize>) -> Vec<usize> {
        let needed =
            self.disk(recorded).checkpoints.checkpointed_state(name.clone()).await.recovery.recovery_point;
        let mut whole = Vec::new();
        for index in &logs {
            let disk = &self.disk(*index).disk;
            let Ok(log) = RemovedLog::list(disk, &name.dir()).await else { return logs };
            let Ok(last) = log.end(disk).await else { return logs };
            whole.extend((last.map_or(log.start(), |last| last.end) >= needed).then_some(*index));
        }
        if whole.is_empty() || whole.contains(&recorded) { logs } else { whole }
    }

    /// Whether a log of the partition can only come from a directory that the node no longer has, and no
    /// other replica can supply the records in that directory's journal.
    fn may_lack_journal(&self, partition: &Partition) -> bool {
        partition.replicas.len() == 1 && self.recorded(partition) == Recorded::Elsewhere
    }

    async fn check_journal(&self, replica: &Replica<'_>, index: usize) -> Result<(), String> {
        let (name, path) = (&replica.name, &self.dirs.data[index].path);
        if !self.may_lack_journal(replica.partition)
            || log::has_journal_token(&self.disk(index).disk, &name.dir()).await != Ok(true)
        {
            return Ok(());
        }
        Err(format!(
            "{name} was moved to {path} after an unclean shutdown, so the journal of its old log directory \
             may have its last records. Move it back, and start and stop the node once with that directory \
             in log.dirs. If the directory is lost, remove {path}/{name}/*.journal-token to accept the loss"
        ))
    }

    /// Gives a copy the name of its partition.
    async fn promote(&self, name: &PartitionName, index: usize, listing: &mut Listing) -> Result<(), String> {
        let future = listing.futures.get_mut(name).and_then(Vec::pop).expect("the directory has a copy");
        warn!(dir = %future.display(), "the original of an unfinished move is gone; continuing with its copy");
        let disk = &self.disk(index).disk;
        let renamed = async {
            disk.rename(&future, &name.dir()).await?;
            disk.sync_dir(Path::new("")).await
        };
        renamed.await.map_err(|error| format!("{}: {error}", self.dirs.data[index].path))
    }

    /// Records the incomplete replicas before their logs exist, because the next start would find those.
    async fn record_incomplete(&self, incomplete: &[Replica<'_>], table: &PlacementTable) {
        for index in 0..self.disks.len() {
            let here = incomplete.iter().filter(|replica| table.get(&replica.key) == Some(&index));
            let names = Vec::from_iter(here.map(|replica| replica.name.clone()));
            if !names.is_empty() {
                self.checked(index, log::record_incomplete(&self.disk(index).disk, &names).await);
            }
        }
        self.dirs.recreated.with(|keys| keys.extend(incomplete.iter().map(|replica| replica.key)));
    }

    /// Requests a move for each copy of a replica that is in another directory, and retires the other copies.
    async fn resume_moves(&self, image: &ClusterImage, listings: Vec<Listing>) -> Vec<Futures> {
        let (placed, mut resumed) = (self.dirs.placements.load(), vec![Futures::new(); listings.len()]);
        for (index, listing) in listings.iter().enumerate() {
            let all = listing.futures.iter().flat_map(|(name, dirs)| dirs.iter().map(move |dir| (name, dir)));
            for (name, future) in Vec::from_iter(all) {
                let (dir, me) = (self.disk(index), self.settings.node_id);
                let Some(owner) = self.checked(index, dir_rename::owner_of(&dir.disk, future).await) else {
                    continue;
                };
                let is_own = |key: &PartitionKey| {
                    image.partition(*key).is_some_and(|partition| partition.is_replica(me))
                        && !matches!(owner, DirOwner::Topic(id) if id != key.topic)
                };
                let reason = match key_of(image, name).filter(is_own).map(|key| (key, placed.dir_of(key))) {
                    Some((_, None)) => continue,
                    Some((key, Some(source))) if !listings[source].logs.contains(name) => {
                        if image.partition(key).is_some_and(|partition| partition.replicas.len() > 1) {
                            RenameReason::Deleted
                        } else {
                            warn!(dir = %name, "keeping the unfinished copy of a lost replica as a stray directory");
                            RenameReason::Stray
                        }
                    }
                    Some((key, Some(source)))
                        if source != index && !resumed.iter().any(|it| it.contains_key(&key)) =>
                    {
                        info!(dir = %name, to = self.dirs.data[index].path, "resuming a move from its beginning");
                        self.dirs.moves.request(key, name.clone(), index, || Some(source));
                        resumed[index].insert(key, (name.clone(), future.clone()));
                        continue;
                    }
                    _ => RenameReason::Deleted,
                };
                self.checked(index, dir_rename::retire(&dir.disk, future, name, reason).await);
                dir.deleter.wake();
            }
        }
        resumed
    }
}
