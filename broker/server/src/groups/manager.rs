//! The handle to this broker's group coordinators, and the task that starts and stops them.

use super::cluster_view::ClusterViews;
use super::coordinator::GroupCoordinator;
use super::deleted_topics::deleted;
use super::memory::GroupMemory;
use super::request::{ClientRequest, CoordinatorResponse, Request, TxnCommit};
use super::{OFFSETS_TOPIC, partition_of};
use crate::coordinator_runtime::{CoordinatorLog, EventLoop, Inbox, PendingResponse, Router};
use crate::diagnostics::timeline::TimelineRecorder;
use ::coordinator::{GroupRequest, Topics};
use controller::ClusterImage;
use model::config::BrokerSettings;
use model::time::Duration;
use model::{LeaderEpoch, PartitionIndex, PartitionKey, RetentionClock};
use records::batch::Compression;
use records::control::TransactionMarker;
use runtime::Runtime;
use shard::handle::Shards;
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::Notify;

/// The group coordinators of this broker. Cheap to clone.
#[derive(Clone)]
pub struct Coordinators {
    memory: Arc<GroupMemory>,
    router: Arc<Router<Request, CoordinatorResponse>>,
}

impl Coordinators {
    /// The memory that their group metadata takes together.
    pub fn memory(&self) -> &GroupMemory {
        &self.memory
    }

    /// Sends a request to the coordinator of `group`.
    pub async fn send(
        &self,
        group: &str,
        request: impl Into<ClientRequest>,
    ) -> PendingResponse<CoordinatorResponse> {
        self.router.send(|partitions| partition_of(group, partitions), Request::Group(request.into())).await
    }

    /// Sends a transaction's offsets to the coordinator of their group. The response is `Committed`, or the
    /// shard's error if it rejects the producer.
    pub async fn commit_in_transaction(&self, request: TxnCommit) -> PendingResponse<CoordinatorResponse> {
        let group = request.commit.group.clone();
        self.router.send(|partitions| partition_of(&group, partitions), Request::TxnCommit(request)).await
    }

    /// Sends a marker to the coordinator of a partition. It responds when the marker is committed and the
    /// transaction's offsets have taken effect (KAFKA-17507), or with the shard's error if it rejects the
    /// marker.
    pub async fn write_marker(
        &self,
        partition: PartitionIndex,
        marker: TransactionMarker,
        transaction_version: i8,
    ) -> PendingResponse<CoordinatorResponse> {
        self.router.send(|_| partition.0, Request::Marker { marker, transaction_version }).await
    }

    /// Sends a request to every coordinator.
    pub async fn broadcast(&self, request: &GroupRequest) -> Vec<PendingResponse<CoordinatorResponse>> {
        self.router.broadcast(&Request::Group(request.clone().into())).await
    }
}

/// The task that applies each published image to the coordinators.
struct Manager<R> {
    rt: R,
    settings: BrokerSettings,
    /// The retention clock as of the broker's start.
    calendar: RetentionClock,
    shards: Shards,
    image: Arc<Snapshot<ClusterImage>>,
    views: ClusterViews,
    previous_image: Option<Arc<ClusterImage>>,
    coordinators: Coordinators,
    timeline: Arc<TimelineRecorder>,
}

/// Starts the task. `image_changed` wakes it whenever `image` has a new value.
pub fn start<R: Runtime>(
    rt: &R,
    settings: &BrokerSettings,
    calendar: RetentionClock,
    shards: Shards,
    image: Arc<Snapshot<ClusterImage>>,
    image_changed: Arc<Notify>,
    timeline: Arc<TimelineRecorder>,
) -> Coordinators {
    let memory = Arc::new(GroupMemory::new(settings.group_metadata_bytes_max as usize));
    let coordinators = Coordinators { memory, router: Arc::new(Router::new(OFFSETS_TOPIC)) };
    let views = ClusterViews {
        image: image.clone(),
        node: settings.node_id,
        fixed: Arc::new(settings.given.clone()),
    };
    let mut manager = Manager {
        rt: rt.clone(),
        settings: settings.clone(),
        calendar,
        shards,
        image,
        views,
        previous_image: None,
        coordinators: coordinators.clone(),
        timeline,
    };
    rt.spawn_detached("groups", async move {
        loop {
            image_changed.notified().await;
            manager.apply_image().await;
        }
    });
    coordinators
}

impl<R: Runtime> Manager<R> {
    async fn apply_image(&mut self) {
        let image = self.image.load();
        let previous = self.previous_image.replace(image.clone());
        let topics = previous.map_or(Topics::new(), |previous| deleted(&previous, &image));
        if !topics.is_empty() {
            // Coordinators that start with this image find the deleted topics when they load. The responses
            // are unused.
            self.coordinators.broadcast(&GroupRequest::TopicsDeleted(topics)).await;
        }
        self.coordinators.router.reconcile(&image, self.settings.node_id, |partition, epoch, inbox| {
            self.start_coordinator(partition, epoch, inbox)
        });
    }

    fn start_coordinator(
        &self,
        partition: PartitionKey,
        epoch: LeaderEpoch,
        inbox: Inbox<Request, CoordinatorResponse>,
    ) {
        let groups = &self.settings.groups;
        let compression = Compression::from_id(groups.topic_compression).expect("the setting was validated");
        let log = CoordinatorLog::new(self.shards.clone(), partition, epoch, compression);
        let (views, memory) = (self.views.clone(), self.coordinators.memory.clone());
        let coordinator = GroupCoordinator::new(
            self.rt.clone(),
            partition,
            super::settings(groups, self.views.latest().commit_bytes_max(), self.calendar),
            views,
            memory,
            self.timeline.clone(),
        );
        let commit_timeout = Duration::from_millis(groups.commit_timeout_ms);
        let event_loop = EventLoop::new(self.rt.clone(), coordinator, log, commit_timeout);
        self.rt.spawn_detached("coordinator", event_loop.run(inbox));
    }
}
