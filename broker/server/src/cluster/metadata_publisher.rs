//! The metadata publisher: applies the committed image to this broker's shards, then publishes it to the
//! handlers.
//!
//! It reads only the latest committed image and applies the difference from the previous one, however many
//! records lie between them. Opening a log can be slow, so the quorum runs in a separate task.

use super::local_replicas::ShardStopped;
use super::log_dirs::ReplicaDirs;
use crate::diagnostics::timeline::TimelineRecorder;
use controller::ClusterImage;
use kraft::committed_image::{CommittedImages, INBOX_MAX, PublisherMessage};
use model::config::{BrokerSettings, RequestSettings};
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, Offset};
use runtime::Runtime;
use std::collections::BTreeMap;
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::{Notify, mpsc, oneshot};
use tracing::debug;

/// Backoff after a full disk has prevented the rename of a partition's directory.
const DELETION_RETRY_BACKOFF: Duration = Duration::from_secs(1);

/// The task's state.
pub struct MetadataPublisher<R: Runtime> {
    me: BrokerId,
    replica_dirs: ReplicaDirs<R>,
    /// This broker's epoch, once registered. An image from before the registration may be older than the data
    /// on disk.
    epoch: Option<BrokerEpoch>,
    /// Whether an image with this incarnation's registration has been applied. All later images are applied
    /// too, even if the registration changes.
    caught_up: bool,
    /// Reply channel of the pending `Joined` message.
    joining: Option<oneshot::Sender<()>>,
    messages: mpsc::Receiver<PublisherMessage>,
    committed: Arc<Snapshot<ClusterImage>>,
    /// The image that handlers see. Invariant: once it has this incarnation, every partition that this broker
    /// leads in it is open, unless the disk was full and the shard keeps retrying, or one of several log
    /// directories is slow or offline.
    published: Arc<Snapshot<ClusterImage>>,
    /// The dynamic request settings derived from that image.
    request_settings: Arc<Snapshot<RequestSettings>>,
    /// Each is notified whenever a new image is published.
    image_changed: Vec<Arc<Notify>>,
    /// All records below this offset are applied. Inside a metadata transaction it is ahead of the published
    /// image.
    applied: Offset,
    /// Pending waits, by offset and arrival order. Size limit: the requests in progress.
    waiting: BTreeMap<(Offset, u64), oneshot::Sender<()>>,
    next_wait_id: u64,
    timeline: Arc<TimelineRecorder>,
}

impl<R: Runtime> MetadataPublisher<R> {
    /// Creates the task. It publishes the channel's first image, which is empty, until the driver commits
    /// one.
    pub fn new(
        me: BrokerId,
        replica_dirs: ReplicaDirs<R>,
        images: CommittedImages,
        timeline: Arc<TimelineRecorder>,
    ) -> MetadataPublisher<R> {
        let CommittedImages { messages, latest: committed } = images;
        let empty = ClusterImage::clone(&committed.load());
        let request_settings = Arc::new(Snapshot::new(request_settings(&empty, &replica_dirs.settings)));
        MetadataPublisher {
            me,
            replica_dirs,
            epoch: None,
            caught_up: false,
            joining: None,
            messages,
            committed,
            published: Arc::new(Snapshot::new(empty)),
            request_settings,
            image_changed: Vec::new(),
            applied: Offset::ZERO,
            waiting: BTreeMap::new(),
            next_wait_id: 0,
            timeline,
        }
    }

    /// The published image, for handlers.
    pub fn published(&self) -> Arc<Snapshot<ClusterImage>> {
        self.published.clone()
    }

    /// The dynamic request settings.
    pub fn request_settings(&self) -> Arc<Snapshot<RequestSettings>> {
        self.request_settings.clone()
    }

    /// Subscribes one task to the publication of new images.
    pub fn image_changed(&mut self) -> Arc<Notify> {
        let notify = Arc::<Notify>::default();
        self.image_changed.push(notify.clone());
        notify
    }

    /// Runs until a `Stop` message, until all handles are dropped, or until a shard has stopped.
    pub async fn run(mut self) {
        let mut drained = Vec::with_capacity(INBOX_MAX);
        let (rt, mut retry_at) = (self.replica_dirs.rt.clone(), None);
        loop {
            let is_pending = self.replica_dirs.has_pending_renames();
            retry_at = is_pending.then(|| retry_at.unwrap_or(rt.now() + DELETION_RETRY_BACKOFF));
            tokio::select! { biased;
                () = rt.sleep_until(retry_at.unwrap_or_default()), if is_pending => {
                    retry_at = None;
                    if self.replica_dirs.dirs.metadata.failure.has_failed()
                        || self.replica_dirs.retry_renames().await.is_err()
                    {
                        return;
                    }
                }
                event = self.replica_dirs.next_event() => if self.replica_dirs.handle(event).is_err() { return },
                received = self.messages.recv_many(&mut drained, INBOX_MAX) => if received == 0 { return },
            }
            for message in drained.drain(..) {
                match message {
                    PublisherMessage::Committed => {}
                    PublisherMessage::Wait(end, done) => {
                        self.waiting.insert((end, self.next_wait_id), done);
                        self.next_wait_id += 1;
                    }
                    PublisherMessage::Joined(epoch, done) => {
                        self.epoch = Some(epoch);
                        self.joining = Some(done);
                    }
                    PublisherMessage::Stop(done) => {
                        self.replica_dirs.finish().await;
                        let _ = done.send(());
                        return;
                    }
                }
            }
            let image = self.committed.load();
            if image.end() > self.applied || self.joining.is_some() {
                if let Err(ShardStopped) = self.apply(image.visible()).await {
                    debug!("metadata publisher stopping: the shards have stopped");
                    return;
                }
                self.applied = image.end();
            }
            // Drop the waits whose callers have given up.
            self.waiting.retain(|_, done| !done.is_closed());
            let later = self.waiting.split_off(&(self.applied.plus(1), 0));
            for (_, done) in std::mem::replace(&mut self.waiting, later) {
                let _ = done.send(());
            }
        }
    }

    /// Applies the image to the shards, then publishes it.
    async fn apply(&mut self, image: &ClusterImage) -> Result<(), ShardStopped> {
        let known = image.broker(self.me).map(|broker| broker.epoch);
        let registered = self.epoch.is_some() && known == self.epoch;
        // Earlier records are history that this broker replays at its start.
        if self.caught_up {
            self.timeline.metadata_changed(&self.published.load(), image);
        }
        self.caught_up |= registered;
        if self.caught_up {
            self.replica_dirs.apply_image(image).await?;
        }
        self.request_settings.publish(request_settings(image, &self.replica_dirs.settings));
        self.published.publish(image.clone());
        self.image_changed.iter().for_each(|notify| notify.notify_one());
        if registered {
            // Reply after publishing, so that the caller sees its registration.
            if let Some(joining) = self.joining.take() {
                let _ = joining.send(());
            }
        }
        Ok(())
    }
}

fn request_settings(
    image: &ClusterImage,
    BrokerSettings { node_id, given, .. }: &BrokerSettings,
) -> RequestSettings {
    RequestSettings::resolve(&image.layers_below(*node_id, given))
}
