//! Moves segments between the tiers (KIP-405). `docs/internals/tiered-storage.md` explains the rules.
//!
//! One task lists the tiered logs every second, and starts the jobs that are due. Each kind of job has its
//! own limit, so that long uploads delay no deletion, and a store that hangs delays no retention. A job looks
//! at its log and at the catalog afresh, and may be repeated at any point.

mod copy;
mod copy_quota;
mod expire;
mod gaps;
mod links;
mod log_start;
mod lost_copies;
mod metadata_topic;
mod offload;
mod open_store;
mod ownership;
mod purge;
mod rebuild;
mod resume;
mod schedule;
mod skip;
mod sweep;
mod untier;

use crate::context::Context;
use crate::remote_tier::{METADATA_TOPIC, RemoteTier};
use client::ToClientRuntime;
use kraft::node_security::NodeSecurity;
use kraft::tiered_topics;
use links::Links;
use log::ReadError;
use model::config::{BrokerSettings, TierLimits, TieredTopic};
use model::time::Duration;
use model::{BrokerId, Instant, Offset, PartitionKey, Timestamp, TopicId, Uuid};
use remote::{RemoteError, RemoteStore};
use runtime::Runtime;
use runtime::store::StoreUrl;
use schedule::{Job, Next, Schedule};
use shard::messages::Message;
use shard::messages::tiered::{LogSummary, TierChange, TierRequest, TieredLog};
use shard::remote_reads::MovedFetch;
use shard::remote_reads::failures::Operation;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use sync::{Generation, Locked};
use tiering::{Author, RemoteSegment, Retention};
use tokio::sync::{Semaphore, oneshot};
use tracing::warn;

const URL: &str = "tidemark.remote.storage.url";

/// The longest interval between two listings.
const TICK: Duration = Duration::from_secs(1);
/// The shortest one, while a reader waits for the catalog.
const TICK_MIN: Duration = Duration::from_millis(50);
/// The first failures of a job that waits for the cluster, which are neither counted nor logged.
const QUIET_FAILURES: u32 = 4;
/// The most consecutive failures of a job between two warnings, which take about five minutes.
const FAILURES_PER_WARNING: u32 = 32;
/// The jobs of each kind that run at a time. An upload has two parts of 8 MiB in memory.
const RUNNING_MAX: usize = 4;

struct Manager<R: Runtime> {
    rt: R,
    context: Arc<Context>,
    tier: Arc<RemoteTier<R>>,
    links: Links,
    schedule: Locked<Schedule>,
    /// Size limit: the partitions in the schedule.
    memos: Locked<BTreeMap<PartitionKey, Memo>>,
    readers: metadata_topic::Readers,
    turns: [Semaphore; Job::ALL.len()],
    /// The turns that jobs may have whose last run has failed. One is always left for the others.
    retries: [Semaphore; Job::ALL.len()],
    copy_quota: copy_quota::CopyQuota,
    lease: Locked<ownership::Lease>,
}

/// What the jobs of one partition remember. None of it is needed after a restart.
#[derive(Default)]
struct Memo {
    /// The token of the log that `timestamps`, `attempt` and `lost` describe.
    open: Generation,
    /// The latest timestamp of sealed segments, by their base offsets.
    timestamps: BTreeMap<Offset, Timestamp>,
    attempt: Option<copy::Attempt>,
    /// The finished copies that the store lacks. Size limit: the log's remote segments.
    lost: Vec<RemoteSegment>,
    moved: Option<MovedFetch>,
    next_sweep: Instant,
    comparison: rebuild::Comparison,
    next_roll: Instant,
    next_gap_check: Instant,
    purged: purge::Purged,
}

/// The reason why a job has to be repeated.
#[derive(Debug, thiserror::Error)]
enum JobError {
    /// This is normal while brokers start or leaders change.
    #[error("{0}")]
    Cluster(String),
    #[error(transparent)]
    Store(#[from] RemoteError),
    #[error(transparent)]
    Local(#[from] ReadError),
    #[error(transparent)]
    Gap(#[from] tiering::Gap),
    #[error(
        "{0} has no tidemark-owner.properties and none of the cluster's newest segments: check that it is \
         mounted, and that the bucket and the prefix are right. To begin a new store, create that file with \
         the line cluster.id={1}"
    )]
    OtherStore(String, Arc<str>),
    #[error(transparent)]
    NotOwner(ownership::NotOwner),
    /// The last check of the ownership has failed with this message.
    #[error("{0}")]
    NoOwnership(String),
    /// This is normal after a start, and is no failure.
    #[error("the broker is checking that its cluster owns the object store")]
    AwaitsOwnership,
}

/// The reason not to start with these settings, if there is one. It sends no request to the store.
pub(crate) async fn invalid_settings(rt: &impl Runtime, settings: &BrokerSettings) -> Option<String> {
    let store = match settings.store() {
        Ok(store) => store?,
        Err(error) => return Some(error.to_string()),
    };
    let why = match store.url.parse() {
        Err(why) => return Some(format!("{URL}: {why}")),
        Ok(StoreUrl::Bucket(bucket)) if settings.roles.broker => {
            return rt.open_bucket(&bucket, &store.options).await.err().map(|error| error.to_string());
        }
        Ok(StoreUrl::Bucket(_)) => return None,
        Ok(StoreUrl::Directory(_)) if store.is_on_demand => return None,
        Ok(StoreUrl::Directory(_)) if settings.given.get(URL).is_some_and(|url| url.contains('%')) => {
            "a directory's path is not percent-decoded, so write it as it is, with any spaces".to_owned()
        }
        Ok(StoreUrl::Directory(_)) => format!("a directory has no option {}", store.options.first()?.0),
    };
    Some(format!("{URL}: {why}"))
}

/// Starts the tasks. They end when the broker closes its connections.
pub(crate) fn start<R: Runtime>(
    rt: &R,
    context: Arc<Context>,
    security: NodeSecurity,
    tier: Arc<RemoteTier<R>>,
) {
    let interval = Duration::from_millis(tier.settings.interval_ms);
    let manager = Arc::new(Manager {
        rt: rt.clone(),
        links: Links::new(rt.to_client_runtime(), context.clone(), security),
        context,
        tier,
        schedule: Locked::new(Schedule::new(interval)),
        memos: Locked::new(BTreeMap::new()),
        readers: metadata_topic::Readers::default(),
        turns: std::array::from_fn(|_| Semaphore::new(RUNNING_MAX)),
        retries: std::array::from_fn(|_| Semaphore::new(RUNNING_MAX - 1)),
        copy_quota: copy_quota::CopyQuota::default(),
        lease: Locked::new(ownership::Lease::default()),
    });
    manager.spawn("remote-log-manager", manager.clone().run());
}

impl<R: Runtime> Manager<R> {
    fn spawn(&self, name: &'static str, task: impl Future<Output = ()> + Send + 'static) {
        let context = self.context.clone();
        self.rt.spawn_detached(name, async move {
            tokio::select! { biased;
                () = context.closing() => {}
                () = task => {}
            }
        });
    }

    async fn run(self: Arc<Self>) {
        let (mut image_end, mut tiered) = (None, Arc::<BTreeSet<TopicId>>::default());
        let (mut opening, mut is_creating, mut has_warned) = (Some(self.clone()), false, false);
        loop {
            let image = self.context.image();
            let is_needed = !self.tier.settings.is_on_demand || image.topic_named(METADATA_TOPIC).is_some();
            if let Some(manager) = opening.take_if(|_| is_needed) {
                self.spawn("remote-store", manager.open_store());
            }
            if image_end.replace(image.end()) != Some(image.end()) {
                let topics = image.topics().filter(|it| tiered_topics::is_tiered(&image, &it.name));
                tiered = Arc::new(topics.map(|it| it.id).collect());
                self.apply_rates(&image);
                let exposed = Self::better_replicated(&image, &tiered);
                if !std::mem::replace(&mut has_warned, exposed.is_some())
                    && let Some(topic) = exposed
                {
                    warn!(%topic, "{METADATA_TOPIC} has fewer replicas than this tiered topic, whose remote segments are lost with it; give it more replicas");
                }
            }
            match image.topic_named(METADATA_TOPIC) {
                Some(topic) => {
                    self.tier.catalog.with(|catalog| catalog.set_topic(topic.id, topic.partitions.len()));
                    self.load_awaited();
                    let me = Some(self.context.settings.node_id);
                    let led = topic.partitions.iter().filter(|(_, it)| it.leader == me);
                    let led = Vec::from_iter(led.map(|(index, _)| topic.key(*index)));
                    let former = self.former_partitions(&led, &tiered);
                    self.start_due_jobs(&self.list_logs(&tiered).await, &led, &former);
                }
                None if tiered.is_empty() && !is_creating => {}
                None => {
                    // A partition without remote segments need not wait for the topic before it leads.
                    let mut logs = self.list_logs(&tiered).await;
                    logs.retain(|_, log| log.elected_in.is_some());
                    self.start_due_jobs(&logs, &[], &BTreeSet::new());
                    if !tiered.is_empty() {
                        self.create_topic(!std::mem::replace(&mut is_creating, true)).await;
                    }
                }
            }
            let now = self.rt.now();
            tokio::select! { biased;
                () = self.rt.sleep_until(now + TICK.min(self.interval())) => {}
                () = self.tier.is_awaited.notified() => self.rt.sleep_until(now + TICK_MIN).await,
            }
        }
    }

    fn apply_rates(&self, image: &controller::ClusterImage) {
        let layers = image.layers_below(self.context.settings.node_id, &self.context.settings.given);
        let rate = |name: &str| {
            let rate = layers.broker_value(&format!("remote.log.manager.{name}.max.bytes.per.second"));
            rate.expect("a config with a default").number().unsigned_abs()
        };
        self.copy_quota.set_rate(rate("copy"));
        self.tier.fetch_pace.set_rate(rate("fetch"));
    }

    async fn list_logs(&self, topics: &Arc<BTreeSet<TopicId>>) -> BTreeMap<PartitionKey, LogSummary> {
        let mut all = BTreeMap::new();
        for shard in 0..self.context.shards.count() {
            let (reply, response) = oneshot::channel();
            let request = Message::Tiered(Box::new(TierRequest::List(topics.clone(), reply)));
            self.context.shards.send(shard, request).await;
            all.extend(response.await.unwrap_or_default());
        }
        all
    }

    /// `led` has the partitions of the metadata topic that this broker leads, and `former` the former tiered
    /// partitions that they list.
    fn start_due_jobs(
        self: &Arc<Self>,
        logs: &BTreeMap<PartitionKey, LogSummary>,
        led: &[PartitionKey],
        former: &BTreeSet<PartitionKey>,
    ) {
        let (now, moved) = (self.rt.now(), self.tier.moved.with(std::mem::take));
        let skipping = BTreeSet::from_iter(moved.keys().copied());
        let losses = self.tier.catalog.with(|catalog| catalog.losses);
        let outdated = self.memos.with(|memos| {
            moved.into_iter().for_each(|(key, fetch)| memos.entry(key).or_default().moved = Some(fetch));
            memos.retain(|key, _| logs.contains_key(key) || former.contains(key));
            let tiered = memos.iter_mut().filter(|(key, _)| !former.contains(key));
            tiered.for_each(|(_, memo)| memo.purged = purge::Purged::No);
            let outdated = memos.iter().filter(|(_, it)| it.comparison.losses.is_some_and(|it| it != losses));
            Vec::from_iter(outdated.map(|(key, _)| *key))
        });
        self.tier.abort_searches.with(|all| all.retain(|key, _| logs.contains_key(key)));
        let others = led.iter().map(|it| (Job::Load, *it)).chain(former.iter().map(|it| (Job::Purge, *it)));
        let due = self.schedule.with(|schedule| {
            outdated.into_iter().for_each(|key| schedule.wake(Job::Inspect, key));
            let due = schedule.take_due(logs, &skipping, others, now);
            self.tier.stats.failures.retain(|operation| match operation {
                Operation::Job(kind, key) => schedule.is_assigned(Job::ALL[usize::from(kind)], key),
                Operation::Read(key, offset) => logs.get(&key).is_some_and(|log| log.start <= offset),
                _ => true,
            });
            due
        });
        for (job, key, is_retry) in due {
            self.spawn("remote-log-job", self.clone().run_job(job, key, now, is_retry));
        }
    }

    /// The job sees at least the records that the metadata topic had at `since`.
    async fn run_job(self: Arc<Self>, job: Job, key: PartitionKey, since: Instant, is_retry: bool) {
        let operation = Operation::Job(job as u8, key);
        let mut retry = if is_retry { self.retries[job as usize].acquire().await.ok() } else { None };
        let result = loop {
            let _turn = self.turns[job as usize].acquire().await;
            let result = match job {
                Job::Copy => Box::pin(self.copy(key, since)).await,
                Job::Offload => Box::pin(self.offload(key, since)).await,
                Job::Expire => Box::pin(self.expire(key, since)).await,
                Job::Delete => Box::pin(self.delete_unneeded(key, since)).await,
                Job::Inspect => Box::pin(self.inspect(key, since)).await,
                Job::Skip => Box::pin(self.skip(key)).await,
                Job::Resume => Box::pin(self.resume(key, since)).await,
                Job::Untier => Box::pin(self.untier(key)).await,
                Job::Load => Box::pin(self.refresh_partition(key, since)).await.map(|()| Next::Later),
                Job::Purge => Box::pin(self.purge(key, since)).await,
            };
            drop(retry.take());
            match result {
                Ok(Next::Now) => self.tier.stats.failures.clear(operation),
                Err(JobError::AwaitsOwnership) => break Ok(Next::Soon),
                result => break result,
            }
        };
        let next = result.as_ref().ok().copied();
        let (failures, is_assigned) =
            self.schedule.with(|it| (it.ended(job, key, next, self.rt.now()), it.is_assigned(job, key)));
        let Some(error) = result.err().filter(|_| is_assigned) else {
            return self.tier.stats.failures.clear(operation);
        };
        let quiet_failures = if matches!(error, JobError::Cluster(_)) { QUIET_FAILURES } else { 0 };
        let Some(count) = failures.checked_sub(quiet_failures).filter(|count| *count > 0) else { return };
        self.tier.stats.failed_jobs.add(1);
        self.tier.stats.failures.record(operation, job.purpose(), &error, self.rt.now());
        if count.is_power_of_two() || count.is_multiple_of(FAILURES_PER_WARNING) {
            let topic =
                self.context.image().topic(key.topic).map(|topic| topic.name.clone()).unwrap_or_default();
            warn!(%topic, partition = %key.index, %error, failures, "cannot {}; will retry", job.purpose());
        }
    }

    fn interval(&self) -> Duration {
        Duration::from_millis(self.tier.settings.interval_ms)
    }

    fn store(&self) -> Result<&RemoteStore<R>, JobError> {
        self.tier.store.get().ok_or_else(|| JobError::Cluster("the object store is not open".to_owned()))
    }

    fn author(&self) -> Author {
        Author { broker: self.context.settings.node_id, now: Timestamp(self.rt.wall_ms()) }
    }

    fn new_id(&self) -> Uuid {
        Uuid::from_random_bits(self.rt.draw(), self.rt.draw())
    }

    /// `None` unless the topic exists and is tiered.
    fn config(&self, key: PartitionKey) -> Option<TieredTopic> {
        let (image, BrokerSettings { node_id, given, .. }) = (self.context.image(), &self.context.settings);
        TieredTopic::resolve(&image.layers(&image.topic(key.topic)?.name, *node_id, given))
    }

    /// The other replicas of a log that this broker leads.
    fn followers(&self, log: &TieredLog) -> Vec<BrokerId> {
        let image = self.context.image();
        let replicas = image.partition(log.view.partition.key).into_iter().flat_map(|it| &it.replicas);
        replicas.copied().filter(|it| *it != self.context.settings.node_id).collect()
    }

    fn with_memo<T>(&self, key: PartitionKey, action: impl FnOnce(&mut Memo) -> T) -> T {
        self.memos.with(|memos| action(memos.entry(key).or_default()))
    }

    /// The memo of `log`, without what describes the records before a truncation.
    fn with_memo_of<T>(&self, log: &TieredLog, action: impl FnOnce(&mut Memo) -> T) -> T {
        self.with_memo(log.view.partition.key, |memo| {
            if memo.open != log.open || !log.open.is_current() {
                (memo.open, memo.timestamps, memo.attempt) = (log.open.clone(), BTreeMap::new(), None);
                memo.lost.clear();
            }
            action(memo)
        })
    }

    async fn send(&self, key: PartitionKey, message: Message) {
        self.context.shards.send(self.context.shards.shard_of(key), message).await;
    }

    async fn describe(&self, key: PartitionKey) -> Option<TieredLog> {
        let (reply, response) = oneshot::channel();
        self.send(key, Message::Tiered(Box::new(TierRequest::Describe(key, reply)))).await;
        response.await.ok()?
    }

    async fn change(&self, log: &TieredLog, change: TierChange) {
        let key = log.view.partition.key;
        self.send(key, Message::Tiered(Box::new(TierRequest::Change(key, log.open.clone(), change)))).await;
    }

    /// Gives the sealed segment at this position in `log.segments` its latest timestamp.
    async fn load_timestamp(&self, log: &mut TieredLog, at: usize) -> Result<(), JobError> {
        let (first, base) = (log.segments[0].base, log.segments[at].base);
        let latest = match self.with_memo_of(log, |memo| memo.timestamps.get(&base).copied()) {
            Some(latest) => latest,
            None => log.files.latest(base).await?,
        };
        self.with_memo_of(log, |memo| {
            memo.timestamps = memo.timestamps.split_off(&first);
            memo.timestamps.insert(base, latest);
        });
        log.segments[at].max_timestamp = latest;
        Ok(())
    }
}

/// The limits that `of` selects in both dimensions.
fn retention(config: &TieredTopic, of: fn(TierLimits) -> Option<u64>) -> Retention {
    Retention { bytes: of(config.bytes), ms: of(config.ms).map(|ms| i64::try_from(ms).unwrap_or(i64::MAX)) }
}
