//! The channel on which the KRaft driver passes committed images to the metadata publisher
//! (`cluster::metadata_publisher`).

use controller::ClusterImage;
use model::BrokerEpoch;
use model::Offset;
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::mpsc;
use tokio::sync::oneshot;

/// Notices that may wait. One that something was committed is not needed while there are others.
pub(crate) const INBOX_MAX: usize = 1024;

/// What the task is told.
pub(crate) enum Notice {
    /// There is another committed image.
    Committed,
    /// Somebody waits until everything below an offset is applied.
    Wait(Offset, oneshot::Sender<()>),
    /// This broker is registered; told when it holds what the image with that registration says.
    Joined(BrokerEpoch, oneshot::Sender<()>),
    /// Nothing further is to be applied; told when nothing is under way.
    Stop(oneshot::Sender<()>),
}

/// The way to the task: what is committed, and who waits. Cheap to clone.
#[derive(Clone)]
pub struct Applied {
    notices: mpsc::Sender<Notice>,
    committed: Arc<Snapshot<ClusterImage>>,
}

impl Applied {
    /// Tells of a committed image. Only the metadata task does.
    pub(crate) fn committed(&self, image: ClusterImage) {
        self.committed.publish(image);
        // A full inbox has a notice behind which the task looks at this image.
        let _ = self.notices.try_send(Notice::Committed);
    }

    /// Waits until everything below `end` is applied. False when it will not be.
    pub async fn wait(&self, end: Offset) -> bool {
        let (done, applied) = oneshot::channel();
        self.notices.send(Notice::Wait(end, done)).await.is_ok() && applied.await.is_ok()
    }

    /// This broker is registered in `epoch`. Waits until it holds what it is to hold. False when it never will.
    pub async fn joined(&self, epoch: BrokerEpoch) -> bool {
        let (done, joined) = oneshot::channel();
        self.notices.send(Notice::Joined(epoch, done)).await.is_ok() && joined.await.is_ok()
    }

    /// Ends the task once what it is at is done.
    pub async fn stop(&self) {
        let (done, stopped) = oneshot::channel();
        let _ = self.notices.send(Notice::Stop(done)).await.is_ok() && stopped.await.is_ok();
    }
}

/// The receiving end of [`Applied`].
pub struct CommittedImages {
    /// Wakeups and requests from the driver and from other tasks.
    pub notices: mpsc::Receiver<Notice>,
    /// The latest committed image.
    pub latest: Arc<Snapshot<ClusterImage>>,
}

/// Creates the channel. Its first image is `empty`.
pub fn channel(empty: ClusterImage) -> (Applied, CommittedImages) {
    let (sender, notices) = mpsc::channel(INBOX_MAX);
    let latest = Arc::new(Snapshot::new(empty));
    (Applied { notices: sender, committed: latest.clone() }, CommittedImages { notices, latest })
}
