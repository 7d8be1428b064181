//! Share sessions: the partitions from which each member fetches at this broker.
//!
//! A session ends with its final request or with its connection, and its member's records are then released.
//! A share-partition's task runs while a session or a request holds its handle.

use super::partition::{INBOX_MAX, PartitionHandle, PartitionMessage, Pending};
use super::{ShareService, partition_task};
use ::coordinator::share_partition::InFlightSummary;
use ::coordinator::share_state::SharePartitionKey;
use model::{PartitionKey, TopicId};
use protocol::ErrorCode;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use tokio::sync::mpsc;

/// The session epoch that opens a session.
const INITIAL_EPOCH: i32 = 0;
/// The session epoch that closes a session.
const FINAL_EPOCH: i32 = -1;
/// Maximum partitions in one session.
const SESSION_PARTITIONS_MAX: usize = 10_000;
/// Maximum partitions in all sessions. Beyond half of it, only sessions of [`SMALL_SESSION`] partitions grow.
const PARTITIONS_MAX: usize = 200_000;
/// See [`PARTITIONS_MAX`].
const SMALL_SESSION: usize = 100;
/// Maximum sessions of one connection. Clients use one.
const CONNECTION_SESSIONS_MAX: usize = 16;

/// A group ID and a member ID.
type SessionKey = (Arc<str>, Arc<str>);

/// All share sessions of this broker.
#[derive(Default)]
pub(super) struct Sessions {
    /// Size limit: `group.share.max.share.sessions`.
    by_member: BTreeMap<SessionKey, Session>,
    /// The sum of the sessions' partitions.
    partition_count: usize,
    /// The number of sessions that have been opened.
    opened: u64,
    tasks: BTreeMap<SharePartitionKey, Weak<PartitionHandle>>,
}

#[derive(Default)]
struct Session {
    /// Distinguishes the sessions of one member.
    number: u64,
    /// The epoch of the next request.
    epoch: i32,
    partitions: BTreeMap<PartitionKey, SessionPartition>,
}

#[derive(Default)]
struct SessionPartition {
    /// False after the client has removed the partition. The member may still hold its records.
    is_fetched: bool,
    /// Whether the client has added the partition since the last fetch from its task.
    is_added: bool,
    handle: Option<Arc<PartitionHandle>>,
}

/// The sessions that one connection has opened. Dropping it closes them.
#[derive(Default)]
pub struct ConnectionSessions(Option<(Arc<ShareService>, BTreeMap<SessionKey, u64>)>);

/// What a request says about its session.
pub struct SessionRequest {
    pub group: Arc<str>,
    pub member: Arc<str>,
    pub epoch: i32,
    /// The partitions that a ShareFetch adds. `None` for a ShareAcknowledge.
    pub added: Option<BTreeSet<PartitionKey>>,
    pub forgotten: Vec<PartitionKey>,
    /// The partitions with acknowledgements.
    pub acknowledged: Vec<PartitionKey>,
}

/// A share-partition's handle, or the reason why this broker does not serve it.
pub type Resolved = Result<Arc<PartitionHandle>, ErrorCode>;

/// The share-partitions of one request.
pub struct SessionView {
    /// Those to fetch from.
    pub fetched: Vec<(PartitionKey, Resolved)>,
    /// One for each of [`SessionRequest::acknowledged`].
    pub acknowledged: Vec<Resolved>,
    /// The session, if the request has closed it.
    pub closed: Option<ClosedSession>,
}

/// A session that has ended. Dropping it releases its member's records.
pub struct ClosedSession {
    service: Arc<ShareService>,
    member: Arc<str>,
    handles: Vec<Arc<PartitionHandle>>,
}

impl ShareService {
    /// Opens, continues or closes the session of a request. `may_read` tells whether the client may read a
    /// topic.
    pub fn update_session(
        self: &Arc<Self>,
        connection: &mut ConnectionSessions,
        request: &SessionRequest,
        may_read: impl Fn(TopicId) -> bool,
    ) -> Result<SessionView, ErrorCode> {
        let (image, key) = (self.image.load(), (request.group.clone(), request.member.clone()));
        let led = |partition| self.led_epoch(&image, partition);
        self.sessions.with(|sessions| {
            sessions.check(&key, request)?;
            if request.epoch == INITIAL_EPOCH {
                let owned = &mut connection.0.get_or_insert_with(|| (self.clone(), BTreeMap::new())).1;
                sessions.open(&key, owned, self.settings.share.sessions_max)?;
            }
            let Sessions { by_member, tasks, partition_count, .. } = sessions;
            let session = by_member.get_mut(&key).expect("checked or opened above");
            *partition_count -= session.partitions.len();
            session.update(request, |partition| led(partition).is_ok());
            *partition_count += session.partitions.len();
            let mut fetched = Vec::new();
            let fetches = request.added.is_some() && request.epoch != FINAL_EPOCH;
            for (&partition, entry) in
                session.partitions.iter_mut().filter(|(_, it)| fetches && it.is_fetched)
            {
                let start = || self.handle_of(tasks, SharePartitionKey { group: key.0.clone(), partition });
                let resolved = match may_read(partition.topic) {
                    true => led(partition).map(|_| entry.handle.get_or_insert_with(start).clone()),
                    false => Err(ErrorCode::TopicAuthorizationFailed),
                };
                if let Ok(handle) = &resolved
                    && entry.is_added
                {
                    // If the inbox is full, the next fetch tries again.
                    entry.is_added = handle.0.try_send(PartitionMessage::CheckState).is_err();
                }
                fetched.push((partition, resolved));
            }
            let find = |&partition: &PartitionKey| {
                may_read(partition.topic).then_some(()).ok_or(ErrorCode::TopicAuthorizationFailed)?;
                let task = led(partition)
                    .map(|_| tasks.get(&SharePartitionKey { group: key.0.clone(), partition }))?;
                task.and_then(Weak::upgrade).ok_or(ErrorCode::UnknownTopicOrPartition)
            };
            let acknowledged = request.acknowledged.iter().map(find).collect();
            let closed = (request.epoch == FINAL_EPOCH).then(|| sessions.close(self, &key));
            Ok(SessionView { fetched, acknowledged, closed })
        })
    }

    /// The number of share sessions.
    pub fn session_count(&self) -> usize {
        self.sessions.with(|sessions| sessions.by_member.len())
    }

    /// The figures of the loaded share-partitions that match, each with its number of archiving records.
    pub async fn summaries(
        &self,
        matches: impl Fn(&SharePartitionKey) -> bool,
    ) -> Vec<(SharePartitionKey, InFlightSummary, i64)> {
        let handles: Vec<_> = self.sessions.with(|sessions| {
            let tasks = sessions.tasks.iter().filter(|(key, _)| matches(key));
            tasks.filter_map(|(key, task)| Some((key.clone(), task.upgrade()?))).collect()
        });
        let mut summaries = Vec::new();
        for (key, handle) in handles {
            let summary = handle.send(PartitionMessage::Summary).await.result().await;
            summaries.extend(summary.ok().map(|(summary, archiving)| (key, summary, archiving)));
        }
        summaries
    }

    /// The handle of a share-partition's task, which this starts if necessary.
    fn handle_of(
        self: &Arc<Self>,
        tasks: &mut BTreeMap<SharePartitionKey, Weak<PartitionHandle>>,
        key: SharePartitionKey,
    ) -> Arc<PartitionHandle> {
        tasks.get(&key).and_then(Weak::upgrade).unwrap_or_else(|| {
            let (sender, inbox) = mpsc::channel(INBOX_MAX);
            let handle = Arc::new(PartitionHandle(sender));
            tasks.insert(key.clone(), Arc::downgrade(&handle));
            self.tasks.spawn("share-partition", Box::pin(partition_task::run(self.clone(), key, inbox)));
            handle
        })
    }
}

impl Sessions {
    /// Removes the entry of a task that has ended, unless another task has replaced it.
    pub(super) fn task_ended(&mut self, key: &SharePartitionKey) {
        if self.tasks.get(key).is_some_and(|task| task.strong_count() == 0) {
            self.tasks.remove(key);
        }
    }

    /// Checks the epoch of a request, and the limits on partitions.
    fn check(&self, key: &SessionKey, request: &SessionRequest) -> Result<(), ErrorCode> {
        let session = self.by_member.get(key);
        match (request.epoch, session) {
            (INITIAL_EPOCH, _) if request.added.is_none() => return Err(ErrorCode::InvalidShareSessionEpoch),
            (INITIAL_EPOCH, _) if !request.acknowledged.is_empty() => return Err(ErrorCode::InvalidRequest),
            (INITIAL_EPOCH, _) => {}
            (_, None) => return Err(ErrorCode::ShareSessionNotFound),
            (FINAL_EPOCH, _) => return Ok(()),
            (epoch, Some(session)) if epoch != session.epoch => {
                return Err(ErrorCode::InvalidShareSessionEpoch);
            }
            _ => {}
        }
        let is_new = |key: &&PartitionKey| session.is_none_or(|it| !it.partitions.contains_key(key));
        let added = request.added.iter().flatten().filter(is_new).count();
        let (size, total) =
            (session.map_or(0, |it| it.partitions.len()) + added, self.partition_count + added);
        let total_max = if size <= SMALL_SESSION { PARTITIONS_MAX } else { PARTITIONS_MAX / 2 };
        match added > 0 && (size > SESSION_PARTITIONS_MAX || total > total_max) {
            true => Err(ErrorCode::ShareSessionLimitReached),
            false => Ok(()),
        }
    }

    /// Opens a session for the connection that has `owned`. As in Kafka, a member that replaces its session
    /// keeps its locks.
    fn open(
        &mut self,
        key: &SessionKey,
        owned: &mut BTreeMap<SessionKey, u64>,
        sessions_max: usize,
    ) -> Result<(), ErrorCode> {
        owned.retain(|other, number| {
            other != key && self.by_member.get(other).is_some_and(|it| it.number == *number)
        });
        let is_full = self.by_member.len() >= sessions_max && !self.by_member.contains_key(key);
        if is_full || owned.len() >= CONNECTION_SESSIONS_MAX {
            return Err(ErrorCode::ShareSessionLimitReached);
        }
        self.opened += 1;
        owned.insert(key.clone(), self.opened);
        let session = self.by_member.entry(key.clone()).or_default();
        (session.number, session.epoch) = (self.opened, INITIAL_EPOCH);
        session.partitions.values_mut().for_each(|partition| partition.is_fetched = false);
        Ok(())
    }

    fn close(&mut self, service: &Arc<ShareService>, key: &SessionKey) -> ClosedSession {
        let session = self.by_member.remove(key).expect("the caller has found the session");
        self.partition_count -= session.partitions.len();
        let handles = session.partitions.into_values().filter_map(|partition| partition.handle).collect();
        ClosedSession { service: service.clone(), member: key.1.clone(), handles }
    }
}

impl Session {
    fn update(&mut self, request: &SessionRequest, is_led: impl Fn(PartitionKey) -> bool) {
        self.epoch = self.epoch.checked_add(1).unwrap_or(1);
        for partition in request.added.iter().flatten().filter(|_| request.epoch != FINAL_EPOCH) {
            let entry = self.partitions.entry(*partition).or_default();
            entry.is_added |= !entry.is_fetched;
            entry.is_fetched = true;
        }
        for partition in &request.forgotten {
            self.partitions.entry(*partition).and_modify(|it| it.is_fetched = false);
        }
        self.partitions.retain(|key, it| it.is_fetched || (it.handle.is_some() && is_led(*key)));
    }
}

impl ClosedSession {
    /// Releases the member's records before any request that follows.
    pub async fn release(mut self) {
        let pending = send_releases(&self.member, &self.handles).await;
        let handles = std::mem::take(&mut self.handles);
        self.service.tasks.spawn("share-release", Box::pin(await_releases(pending, handles)));
    }
}

impl Drop for ClosedSession {
    fn drop(&mut self) {
        let (member, handles) = (self.member.clone(), std::mem::take(&mut self.handles));
        if !handles.is_empty() {
            let release =
                async move { await_releases(send_releases(&member, &handles).await, handles).await };
            self.service.tasks.spawn("share-release", Box::pin(release));
        }
    }
}

async fn send_releases(member: &Arc<str>, handles: &[Arc<PartitionHandle>]) -> Vec<Pending<()>> {
    let mut pending = Vec::with_capacity(handles.len());
    for handle in handles {
        pending.push(handle.send(|reply| PartitionMessage::Release(member.clone(), reply)).await);
    }
    pending
}

/// Keeps the tasks running until they have written the releases.
async fn await_releases(pending: Vec<Pending<()>>, _handles: Vec<Arc<PartitionHandle>>) {
    for pending in pending {
        let _ = pending.result().await;
    }
}

impl Drop for ConnectionSessions {
    fn drop(&mut self) {
        let Some((service, owned)) = self.0.take() else { return };
        for (key, number) in owned {
            let closed = service.sessions.with(|sessions| {
                let is_current = sessions.by_member.get(&key).is_some_and(|session| session.number == number);
                is_current.then(|| sessions.close(&service, &key))
            });
            drop(closed);
        }
    }
}
