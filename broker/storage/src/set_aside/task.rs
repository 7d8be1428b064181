//! The task that creates, renames and deletes the directories.

use super::inventory::{AsideDir, Inventory};
use super::{CopyRequest, CopyResults, LostRecords, Message, Published, SetAsideHandles, limit};
use crate::dir_rename::{self, DirOwner};
use log::set_aside::{AsideKind, AsideName, CopyError, RemovedLog};
use model::time::Duration;
use model::{Instant, PartitionKey};
use runtime::{Disk, DiskError, DiskErrorKind, EntryKind, Event, OfflineReason, Runtime};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use tokio::sync::mpsc;
use tracing::{error, info, warn};

/// Interval between listings while there are directories, which may expire or be removed by the operator.
const LIST_INTERVAL: Duration = Duration::from_secs(10);
/// Time without a request after which a follower no longer counts as waiting.
const WAITING_TIMEOUT: Duration = Duration::from_secs(30);
/// Maximum number of concurrent copies. Their fsyncs share the device's flushes.
const COPIES_MAX: usize = 16;

pub(super) struct SetAsideTask<R: Runtime> {
    rt: R,
    disk: R::Disk,
    configured_limit: Option<u64>,
    handles: SetAsideHandles,
    published: Arc<Published>,
    inventory: Inventory,
    /// The names of all directories in the log directory.
    taken: BTreeSet<String>,
    /// The followers that wait for space, with the time of their last request. Size limit: the replicas.
    waiting: BTreeMap<PartitionKey, Instant>,
}

impl<R: Runtime> SetAsideTask<R> {
    pub(super) fn new(
        rt: R,
        disk: R::Disk,
        configured_limit: Option<u64>,
        handles: SetAsideHandles,
        published: Arc<Published>,
    ) -> SetAsideTask<R> {
        let (inventory, taken, waiting) = Default::default();
        SetAsideTask { rt, disk, configured_limit, handles, published, inventory, taken, waiting }
    }

    pub(super) async fn run(mut self, mut inbox: mpsc::UnboundedReceiver<Message>) {
        let mut message = Message::List;
        loop {
            let result = self.handle(message).await;
            if let Err(error) = &result {
                self.failed(error);
            }
            if self.handles.dir_failure.has_failed() {
                return;
            }
            let now = self.rt.now();
            self.waiting.retain(|_, asked| now < *asked + WAITING_TIMEOUT);
            self.published.waiting.publish(self.waiting.len());
            let is_idle = result.is_ok() && self.inventory.dirs.is_empty() && self.waiting.is_empty();
            message = tokio::select! { biased;
                message = inbox.recv() => match message {
                    Some(message) => message,
                    None => return,
                },
                () = self.rt.sleep_until(now + LIST_INTERVAL), if !is_idle => Message::List,
            };
        }
    }

    async fn handle(&mut self, message: Message) -> Result<(), DiskError> {
        if self.handles.dir_failure.has_failed() {
            return Ok(());
        }
        match message {
            Message::List => self.expire().await,
            Message::Copy(requests, reply) => {
                let mut results = Vec::from_iter(requests.iter().map(|it| (it.records.partition, false)));
                let copied = self.copy_all(requests, &mut results).await;
                if copied.as_ref().err().is_none_or(is_transient) {
                    // The shard may have stopped.
                    let _ = reply.send(results);
                }
                copied?;
                self.expire().await
            }
            Message::Resolve(dirs, _done) => {
                self.list().await?;
                for (name, lost) in dirs {
                    match lost {
                        _ if !self.inventory.dirs.contains_key(&name.dir()) => {}
                        Some(lost) => self.keep_removed(&name, &lost).await?,
                        None => self.delete(&name).await?,
                    }
                }
                self.expire().await
            }
        }
    }

    fn failed(&self, error: &DiskError) {
        if is_transient(error) {
            warn!(%error, "cannot manage the directories of records that were set aside; will retry");
            return;
        }
        error!(%error, "cannot set records aside");
        if self.handles.dir_failure.fail(OfflineReason::WriteFailed) {
            self.rt.report(Event::Fenced(OfflineReason::WriteFailed));
        }
    }

    fn limit(&self) -> u64 {
        limit(self.configured_limit, self.handles.space.state().sample.size)
    }

    fn now_ms(&self) -> u64 {
        self.rt.wall_ms().max(0) as u64
    }

    /// Updates the inventory from the disk.
    async fn list(&mut self) -> Result<(), DiskError> {
        let disk = &self.disk;
        self.taken = dir_rename::dirs(disk).await?;
        self.inventory
            .dirs
            .retain(|dir, it| self.taken.contains(dir) && !matches!(it.owner, DirOwner::Unknown(_)));
        let mut has_found = false;
        for dir in &self.taken {
            let Some(name) = AsideName::parse(dir).filter(|_| !self.inventory.dirs.contains_key(dir)) else {
                continue;
            };
            let len = |kind: EntryKind| if let EntryKind::File { len } = kind { len } else { 0 };
            let bytes = match disk.list(Path::new(dir)).await {
                Err(error) if error.kind == DiskErrorKind::NotFound => continue,
                entries => entries?.iter().map(|entry| len(entry.kind)).sum(),
            };
            let owner = dir_rename::owner_of(disk, Path::new(dir)).await?;
            self.inventory.dirs.insert(dir.clone(), AsideDir { name, owner, bytes });
            has_found = true;
        }
        self.published.inventory.publish(self.inventory.clone());
        if has_found {
            self.published.found.notify_one();
        }
        Ok(())
    }

    /// Deletes the directories that have expired, or all unconfirmed records if the disk is nearly full.
    async fn expire(&mut self) -> Result<(), DiskError> {
        self.list().await?;
        let limit = if self.handles.space.must_free_space() { 0 } else { self.limit() };
        for name in self.inventory.expired(limit, self.now_ms()) {
            self.delete(&name).await?;
        }
        self.published.inventory.publish(self.inventory.clone());
        Ok(())
    }

    async fn delete(&mut self, name: &AsideName) -> Result<(), DiskError> {
        assert_ne!(name.kind, AsideKind::Committed, "only the operator deletes {}", name.dir());
        self.rename(&name.dir(), &name.deleted_dir()).await?;
        self.inventory.dirs.remove(&name.dir());
        self.handles.dir_deleter.wake();
        Ok(())
    }

    /// Renames a directory, unless the operator has removed it. It may use the disk reserve.
    async fn rename(&self, from: &str, to: &str) -> Result<(), DiskError> {
        loop {
            match self.disk.rename(Path::new(from), Path::new(to)).await {
                Err(error) if error.kind == DiskErrorKind::NotFound => return Ok(()),
                Err(error) if self.handles.space.release_for(&error).await => {}
                renamed => return renamed,
            }
        }
    }

    /// Gives a directory the name that its records need.
    async fn rename_for(&mut self, name: &AsideName, records: &LostRecords) -> Result<String, DiskError> {
        let kind = if records.committed_to.is_some() { AsideKind::Committed } else { AsideKind::Unconfirmed };
        let renamed = AsideName { partition: name.partition.clone(), kind, time_ms: self.now_ms() };
        let dir = renamed.reserve(&mut self.taken).dir();
        self.rename(&name.dir(), &dir).await?;
        Ok(dir)
    }

    /// Copies the records that fit, and sets the results of the followers that may truncate.
    async fn copy_all(
        &mut self,
        requests: Vec<CopyRequest>,
        results: &mut CopyResults,
    ) -> Result<(), DiskError> {
        self.list().await?;
        let (mut room, mut admitted) = (self.inventory.room(self.limit()), Vec::new());
        for (index, request) in requests.into_iter().enumerate() {
            let bytes = request.suffix.bytes();
            if bytes <= room && self.handles.space.admit_copy(bytes) {
                room -= bytes;
                admitted.push((index, Arc::new(request)));
            } else {
                results[index].1 = self.without_space(&request);
            }
        }
        for chunk in admitted.chunks(COPIES_MAX) {
            let copies = Vec::from_iter(chunk.iter().map(|(_, request)| self.start_copy(request.clone())));
            let mut copied = Vec::new();
            for (name, task) in copies {
                match task.await.expect("copies are never aborted") {
                    Err(CopyError::Disk(error)) if !is_transient(&error) => return Err(error),
                    result => copied.push((name, result)),
                }
            }
            let mut kept = Vec::new();
            for ((index, request), (name, result)) in chunk.iter().zip(copied) {
                match result {
                    Ok(()) => kept.push((*index, request, self.rename_for(&name, &request.records).await?)),
                    Err(CopyError::Disk(error)) if error.kind == DiskErrorKind::Full => {
                        results[*index].1 = self.without_space(request);
                    }
                    Err(error) => {
                        warn!(dir = %request.name, %error, "cannot set divergent records aside");
                        let is_final = request.records.is_accepted && error != CopyError::Changed;
                        results[*index].1 = request.records.committed_to.is_none() || is_final;
                    }
                }
            }
            self.disk.sync_dir(Path::new("")).await?;
            for (index, request, dir) in kept {
                self.waiting.remove(&request.records.partition);
                self.report_kept(&request.records, &dir);
                results[index].1 = true;
            }
        }
        Ok(())
    }

    fn start_copy(&mut self, request: Arc<CopyRequest>) -> (AsideName, R::Task<Result<(), CopyError>>) {
        let name =
            AsideName { partition: request.name.clone(), kind: AsideKind::Partial, time_ms: self.now_ms() };
        let name = name.reserve(&mut self.taken);
        let (disk, permits, dir) = (self.disk.clone(), self.handles.fd_permits.clone(), name.dir());
        let task = self.rt.spawn("copy aside", async move {
            let _permit = permits.open_or_close().await;
            request.suffix.copy(&disk, Path::new(&dir), request.records.partition.topic).await
        });
        (name, task)
    }

    /// Handles records that do not fit. Returns whether the follower may truncate them.
    fn without_space(&mut self, CopyRequest { name, records, suffix }: &CopyRequest) -> bool {
        let (from, end, bytes, limit) =
            (records.offsets.start, records.offsets.end, suffix.bytes(), self.limit());
        if records.committed_to.is_none() || records.is_accepted {
            self.waiting.remove(&records.partition);
            self.report_dropped(records, &name.to_string());
            return true;
        }
        if self.waiting.insert(records.partition, self.rt.now()).is_none() {
            self.report_event(records);
            error!(dir = %name, %from, %end, bytes, limit, "not replicating: the leader lacks committed records of \
                this replica, and there is no space to set them aside. Remove *.committed-*-stray directories, free \
                the disk or restart with a higher tidemark.set.aside.bytes; or stop this node and run \
                `tidemark log salvage --discard` on the partition");
        }
        false
    }

    /// Keeps the segments of a removed replica that have records which the leader lacks.
    async fn keep_removed(&mut self, name: &AsideName, records: &LostRecords) -> Result<(), DiskError> {
        let log = RemovedLog::list(&self.disk, Path::new(&name.dir())).await?;
        let fits = log.bytes_from(records.offsets.start) <= self.inventory.room(self.limit());
        if !fits && (records.committed_to.is_none() || records.is_accepted) {
            self.report_dropped(records, &name.partition.to_string());
            return self.delete(name).await;
        }
        log.keep_from(&self.disk, records.offsets.start).await?;
        let dir = self.rename_for(name, records).await?;
        self.disk.sync_dir(Path::new("")).await?;
        self.report_kept(records, &dir);
        self.list().await
    }

    fn report_kept(&self, records: &LostRecords, kept_in: &str) {
        let (from, end) = (records.offsets.start, records.offsets.end);
        self.report_event(records);
        match records.committed_to {
            Some(high_watermark) => {
                error!(%from, %end, %high_watermark, kept_in, "the leader lacks committed \
                records of this replica; they were set aside. Read them with `tidemark log dump`, then remove the \
                directory")
            }
            None => {
                info!(%from, %end, kept_in, "the leader lacks records that were not known to be committed; \
                they were set aside for a day")
            }
        }
    }

    fn report_dropped(&self, records: &LostRecords, dir: &str) {
        assert!(records.committed_to.is_none() || records.is_accepted, "{dir} would lose committed records");
        let (from, end) = (records.offsets.start, records.offsets.end);
        self.report_event(records);
        match records.committed_to {
            Some(high_watermark) => {
                error!(dir, %from, %end, %high_watermark, "deleting committed records that an \
                unclean election has given up: there is no space to set them aside")
            }
            None => {
                warn!(dir, %from, %end, "deleting records that the leader lacks and that were not known to be \
                committed: there is no space to set them aside")
            }
        }
    }

    fn report_event(&self, LostRecords { partition, offsets, committed_to, .. }: &LostRecords) {
        if let Some(end) = *committed_to {
            self.rt.report(Event::LeaderLacksCommitted { partition: *partition, from: offsets.start, end });
        }
    }
}

/// Whether the log directory stays in use after this error. The operator may remove a directory at any time.
fn is_transient(error: &DiskError) -> bool {
    error.is_shortage() || matches!(error.kind, DiskErrorKind::Unreadable | DiskErrorKind::NotFound)
}
