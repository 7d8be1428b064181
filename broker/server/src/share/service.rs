//! What the share tasks of one broker have in common, and its start on first use.

use super::coordinator::{ShareCoordinator, StateRequest, StateResponse};
use super::dead_letters::{DeadLetterWriter, LocalHandlers};
use super::sessions::Sessions;
use super::state_client::RemoteCoordinators;
use super::{BoxFuture, SHARE_STATE_TOPIC};
use crate::coordinator_runtime::{CoordinatorHandles, CoordinatorLog, EventLoop, Router};
use crate::transactions::batch_sender::BatchSender;
use controller::{ClusterImage, ConfigResource};
use model::config::{BrokerSettings, ShareGroupConfig};
use model::{Instant, LeaderEpoch, PartitionKey, Timestamp};
use protocol::ErrorCode;
use records::batch::Compression;
use runtime::Runtime;
use shard::handle::Shards;
use std::sync::Arc;
use sync::{Counter, Locked, Snapshot};
use tokio::sync::{Notify, OnceCell, Semaphore};

/// Maximum segment reads of all share-partitions at once. Each uses reserved file descriptors.
const COLD_READS_MAX: usize = 16;

type StartService = Box<dyn Fn(&BrokerSettings) -> Arc<ShareService> + Send + Sync>;

/// Starts the [`ShareService`] when a request first needs it.
pub struct Shares {
    start: StartService,
    started: OnceCell<Arc<ShareService>>,
}

/// The share sessions, share-partitions and share coordinators of this broker.
pub struct ShareService {
    /// The totals for metrics.
    pub stats: ShareStats,
    pub(super) settings: BrokerSettings,
    pub(super) tasks: Box<dyn Tasks>,
    pub(super) shards: Shards,
    pub(super) image: Arc<Snapshot<ClusterImage>>,
    /// Wakes all waiters when the coordinators have been updated for a new image.
    pub(super) image_changed: Notify,
    pub(super) router: Router<StateRequest, StateResponse>,
    pub(super) remote: RemoteCoordinators,
    pub(super) sessions: Locked<Sessions>,
    pub(super) cold_reads: Semaphore,
    pub(super) dead_letters: DeadLetterWriter,
    stop: Notify,
}

/// Counters over all share-partitions.
#[derive(Default)]
pub struct ShareStats {
    /// Records delivered, including those delivered again.
    pub acquired: Counter,
    /// Records acknowledged, by the id of the acknowledgement type.
    pub acknowledged: [Counter; 5],
    /// Records whose lock has expired.
    pub lock_timeouts: Counter,
    /// Writes to share coordinators.
    pub writes: Counter,
    /// Those that failed.
    pub failed_writes: Counter,
}

/// The part of the runtime that share tasks use, so that they need no type parameter.
pub(super) trait Tasks: Send + Sync {
    fn now(&self) -> Instant;
    fn wall(&self) -> Timestamp;
    fn sleep_until(&self, deadline: Instant) -> BoxFuture<()>;
    fn spawn(&self, name: &'static str, task: BoxFuture<()>);
}

impl<R: Runtime> Tasks for R {
    fn now(&self) -> Instant {
        Runtime::now(self)
    }

    fn wall(&self) -> Timestamp {
        Timestamp(self.wall_ms())
    }

    fn sleep_until(&self, deadline: Instant) -> BoxFuture<()> {
        let rt = self.clone();
        Box::pin(async move { Runtime::sleep_until(&rt, deadline).await })
    }

    fn spawn(&self, name: &'static str, task: BoxFuture<()>) {
        self.spawn_detached(name, task);
    }
}

impl Shares {
    /// Prepares the start.
    pub fn new<R: Runtime>(rt: &R, handles: CoordinatorHandles, local: Arc<dyn LocalHandlers>) -> Shares {
        let CoordinatorHandles { shards, security, image, image_changed: published } = handles;
        let rt = rt.clone();
        let start = move |settings: &BrokerSettings| {
            let service = Arc::new(ShareService {
                stats: ShareStats::default(),
                settings: settings.clone(),
                tasks: Box::new(rt.clone()),
                shards: shards.clone(),
                image: image.clone(),
                image_changed: Notify::new(),
                router: Router::new(SHARE_STATE_TOPIC),
                remote: RemoteCoordinators::start(&rt, settings, &security, &image),
                sessions: Locked::new(Sessions::default()),
                cold_reads: Semaphore::new(COLD_READS_MAX),
                dead_letters: DeadLetterWriter::new(
                    local.clone(),
                    BatchSender::start(&rt, settings, security.clone(), image.clone()),
                ),
                stop: Notify::new(),
            });
            service.reconcile(&rt);
            rt.spawn_detached(
                "share-coordinators",
                service.clone().follow_images(rt.clone(), published.clone()),
            );
            service
        };
        Shares { start: Box::new(start), started: OnceCell::new() }
    }

    /// The service, which the first call starts.
    pub async fn service(&self, settings: &BrokerSettings) -> &Arc<ShareService> {
        self.started.get_or_init(|| async { (self.start)(settings) }).await
    }

    /// The service, if it has been started.
    pub fn started(&self) -> Option<&Arc<ShareService>> {
        self.started.get()
    }

    /// Stops the share coordinators.
    pub fn stop(&self) {
        if let Some(service) = self.started() {
            service.stop.notify_one();
        }
    }
}

impl ShareService {
    /// The configs of a share group.
    pub fn group_config(&self, image: &ClusterImage, group: &str) -> ShareGroupConfig {
        let BrokerSettings { node_id, given, .. } = &self.settings;
        ShareGroupConfig::resolve(&image.layers_of(&ConfigResource::group(group), *node_id, given))
    }

    /// Runs a task in the background.
    pub fn spawn(&self, name: &'static str, task: impl Future<Output = ()> + Send + 'static) {
        self.tasks.spawn(name, Box::pin(task));
    }

    /// The leader epoch of a partition, if this broker leads it.
    pub(super) fn led_epoch(
        &self,
        image: &ClusterImage,
        key: PartitionKey,
    ) -> Result<LeaderEpoch, ErrorCode> {
        let topic = image.topic(key.topic).ok_or(ErrorCode::UnknownTopicId)?;
        let partition = topic.partition(key.index).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let is_led = partition.leader == Some(self.settings.node_id);
        is_led.then_some(partition.leader_epoch).ok_or(ErrorCode::NotLeaderOrFollower)
    }

    async fn follow_images<R: Runtime>(self: Arc<Self>, rt: R, published: Arc<Notify>) {
        loop {
            tokio::select! { biased;
                () = self.stop.notified() => return self.router.close(),
                () = published.notified() => self.reconcile(&rt),
            }
        }
    }

    fn reconcile<R: Runtime>(self: &Arc<Self>, rt: &R) {
        self.router.reconcile(&self.image.load(), self.settings.node_id, |partition, epoch, inbox| {
            let log = CoordinatorLog::new(self.shards.clone(), partition, epoch, Compression::None);
            let coordinator = ShareCoordinator::new(self.clone(), partition);
            let event_loop = EventLoop::new(rt.clone(), coordinator, log, self.settings.share.write_timeout);
            rt.spawn_detached("share-coordinator", event_loop.run(inbox));
        });
        self.image_changed.notify_waiters();
    }
}
