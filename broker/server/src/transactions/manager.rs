//! The task that starts and stops this broker's transaction coordinators.

use super::ImageWatch;
use super::add_partitions::AddPartitionsClient;
use super::coordinator::TransactionCoordinator;
use super::handle::TransactionCoordinators;
use super::markers::{LocalMarkerWriter, MarkerSender};
use crate::cluster::producer_id_manager::ProducerIds;
use crate::coordinator_runtime::{CoordinatorLog, EventLoop};
use ::coordinator::transaction::Settings;
use controller::ClusterImage;
use kraft::node_security::NodeSecurity;
use model::RetentionClock;
use model::config::BrokerSettings;
use model::time::Duration;
use records::batch::Compression;
use runtime::Runtime;
use shard::handle::Shards;
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::Notify;

/// Maximum time for which a response waits for a commit. The client then gets COORDINATOR_NOT_AVAILABLE.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);

/// The task before its start. The request context needs its handles, and its local marker writer needs the
/// context.
pub struct TransactionManager {
    watch: ImageWatch,
    /// Notified by the metadata publisher.
    published: Arc<Notify>,
    coordinators: TransactionCoordinators,
    security: NodeSecurity,
}

impl TransactionManager {
    /// Creates the task. `published` wakes it whenever `image` has a new value.
    pub fn new(
        image: Arc<Snapshot<ClusterImage>>,
        published: Arc<Notify>,
        ids: ProducerIds,
        security: NodeSecurity,
    ) -> TransactionManager {
        let watch = ImageWatch { image, changed: Arc::default() };
        TransactionManager { watch, published, coordinators: TransactionCoordinators::new(ids), security }
    }

    /// The handle to the coordinators.
    pub fn coordinators(&self) -> TransactionCoordinators {
        self.coordinators.clone()
    }

    /// Starts the client by which this broker asks any broker's coordinators about partitions.
    pub fn start_client<R: Runtime>(&self, rt: &R, settings: &BrokerSettings) -> AddPartitionsClient {
        AddPartitionsClient::start(
            rt,
            settings,
            self.security.clone(),
            self.watch.clone(),
            self.coordinators(),
        )
    }

    /// Starts the task. A notification on the returned value stops it, with its coordinators and their marker
    /// tasks.
    pub fn start<R: Runtime>(
        self,
        rt: &R,
        broker: &BrokerSettings,
        retention_clock: RetentionClock,
        shards: Shards,
        local: LocalMarkerWriter,
    ) -> Arc<Notify> {
        let TransactionManager { watch, published, coordinators, security } = self;
        let sender = Arc::new(MarkerSender::start(
            rt,
            broker,
            security,
            watch.clone(),
            local,
            coordinators.stats.clone(),
        ));
        let settings = Settings {
            timeout_ms_max: broker.transactions.timeout_ms_max,
            id_expiration: Duration::from_millis(broker.transactions.id_expiration_ms),
            expiration_check_interval: Duration::from_millis(broker.transactions.expiration_check_ms),
            metadata_bytes_max: broker.transactions.metadata_bytes_max as usize,
            retention_clock,
        };
        let (me, rt) = (broker.node_id, rt.clone());
        let stop = Arc::<Notify>::default();
        let stopped = stop.clone();
        rt.clone().spawn_detached("transactions", async move {
            loop {
                tokio::select! { biased;
                    () = stopped.notified() => break,
                    () = published.notified() => {}
                }
                coordinators.router.reconcile(&watch.image.load(), me, |partition, epoch, inbox| {
                    let log = CoordinatorLog::new(shards.clone(), partition, epoch, Compression::None);
                    let coordinator = TransactionCoordinator::new(
                        rt.clone(),
                        (partition, epoch),
                        settings.clone(),
                        coordinators.clone(),
                        sender.clone(),
                    );
                    let event_loop = EventLoop::new(rt.clone(), coordinator, log, COMMIT_TIMEOUT);
                    rt.spawn_detached("transaction-coordinator", event_loop.run(inbox));
                });
                watch.changed.notify_waiters();
            }
            coordinators.router.close();
        });
        stop
    }
}
