//! The channel on which the KRaft driver passes committed images to the metadata publisher
//! (`cluster::metadata_publisher`).

use controller::ClusterImage;
use model::{BrokerEpoch, BrokerId, LeaderEpoch, Offset};
use runtime::FencingReason;
use std::sync::Arc;
use storage::set_aside::accepted_losses::AcceptedLosses;
use sync::{Counter, Snapshot};
use tokio::sync::{mpsc, oneshot};

/// Capacity of the inbox. A `Committed` message may be dropped while others are queued.
pub const INBOX_MAX: usize = 1024;

/// A message to the publisher.
pub enum PublisherMessage {
    /// There is a new committed image.
    Committed,
    /// Requests a reply once all records below the offset are applied.
    Wait(Offset, oneshot::Sender<()>),
    /// This broker is registered. Requests a reply once an image with that registration is applied.
    Joined(BrokerEpoch, oneshot::Sender<()>),
    /// Stops the publisher. The reply is sent when no work is in progress.
    Stop(oneshot::Sender<()>),
}

/// Takes the events that only this controller knows.
pub trait Timeline: Send + Sync {
    /// Records why this node has fenced a broker.
    fn fenced(&self, broker: BrokerId, reason: FencingReason);

    /// Records that this node has become the active controller.
    fn elected(&self, me: BrokerId, epoch: LeaderEpoch);
}

/// Handle to the publisher task. Cheap to clone.
#[derive(Clone)]
pub struct PublisherHandle {
    messages: mpsc::Sender<PublisherMessage>,
    committed: Arc<Snapshot<ClusterImage>>,
    /// Takes the causes that an image does not show.
    pub(super) timeline: Arc<dyn Timeline>,
    /// Takes the elections that a later image does not show.
    pub(super) accepted_losses: AcceptedLosses,
    /// The unclean elections that this node has written as the active controller.
    pub(super) unclean_elections: Arc<Counter>,
}

impl PublisherHandle {
    /// Passes a committed image to the publisher. Only the metadata task calls this.
    pub fn committed(&self, image: ClusterImage) {
        self.committed.publish(image);
        // If the inbox is full, the task reads this image after the queued messages.
        let _ = self.messages.try_send(PublisherMessage::Committed);
    }

    /// The latest committed image.
    pub fn latest(&self) -> Arc<Snapshot<ClusterImage>> {
        self.committed.clone()
    }

    /// Waits until all records below `end` are applied. Returns false if the task has stopped.
    pub async fn wait(&self, end: Offset) -> bool {
        let (done, applied) = oneshot::channel();
        self.messages.send(PublisherMessage::Wait(end, done)).await.is_ok() && applied.await.is_ok()
    }

    /// This broker is registered in `epoch`. Waits until it holds what it is to hold. False when it never
    /// will.
    pub async fn joined(&self, epoch: BrokerEpoch) -> bool {
        let (done, joined) = oneshot::channel();
        self.messages.send(PublisherMessage::Joined(epoch, done)).await.is_ok() && joined.await.is_ok()
    }

    /// Stops the task after its current work.
    pub async fn stop(&self) {
        let (done, stopped) = oneshot::channel();
        let _ = self.messages.send(PublisherMessage::Stop(done)).await.is_ok() && stopped.await.is_ok();
    }
}

/// The receiving end of [`PublisherHandle`].
pub struct CommittedImages {
    /// Wakeups and requests from the driver and from other tasks.
    pub messages: mpsc::Receiver<PublisherMessage>,
    /// The latest committed image.
    pub latest: Arc<Snapshot<ClusterImage>>,
}

/// Creates the channel. Its first image is `empty`.
pub fn channel(
    empty: ClusterImage,
    timeline: Arc<dyn Timeline>,
    accepted_losses: AcceptedLosses,
) -> (PublisherHandle, CommittedImages) {
    let (sender, messages) = mpsc::channel(INBOX_MAX);
    let latest = Arc::new(Snapshot::new(empty));
    let handle = PublisherHandle {
        messages: sender,
        committed: latest.clone(),
        timeline,
        accepted_losses,
        unclean_elections: Arc::default(),
    };
    (handle, CommittedImages { messages, latest })
}
