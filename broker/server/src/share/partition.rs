//! The handle to a share-partition's task, and the messages that the task accepts.

use ::coordinator::share_partition::{Acknowledgement, Acquired, Demand, InFlightSummary};
use model::Instant;
use protocol::ErrorCode;
use records::RecordBytes;
use std::sync::Arc;
use tokio::sync::{mpsc, oneshot};

/// Maximum messages in a task's inbox. Further senders wait.
pub(super) const INBOX_MAX: usize = 1024;

/// The handle to the task of one share-partition. The task ends when the handle is dropped.
pub struct PartitionHandle(pub(super) mpsc::Sender<PartitionMessage>);

/// An error of one partition, for the client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShareError {
    pub code: ErrorCode,
    pub message: &'static str,
}

impl From<ErrorCode> for ShareError {
    fn from(code: ErrorCode) -> ShareError {
        ShareError { code, message: code.description() }
    }
}

pub(super) type Reply<T> = oneshot::Sender<Result<T, ShareError>>;

/// The pending result of a message.
pub struct Pending<T>(oneshot::Receiver<Result<T, ShareError>>);

impl<T> Pending<T> {
    pub(super) fn new() -> (Reply<T>, Pending<T>) {
        let (reply, result) = oneshot::channel();
        (reply, Pending(result))
    }

    /// Waits for the result. The task drops a message when its leadership ends.
    pub async fn result(self) -> Result<T, ShareError> {
        self.0.await.unwrap_or(Err(ErrorCode::NotLeaderOrFollower.into()))
    }
}

pub(super) enum PartitionMessage {
    Acquire(Acquire, Reply<Option<Delivery>>),
    /// Counts the bytes from the first available record on, up to a limit.
    Measure(usize, Waiter, Reply<usize>),
    /// The reply follows the write of the changes.
    Acknowledge(Arc<str>, Vec<Acknowledgement>, Reply<()>),
    /// Releases a member's records. The task drops the reply when the sender may drop its handle.
    Release(Arc<str>, Reply<()>),
    /// The reply also has the number of records that wait for their dead letter.
    Summary(Reply<(InFlightSummary, i64)>),
    /// A session has added the partition. A former member's session may have kept the task running while the
    /// group's offsets were reset, and only a write shows the task that its state is outdated.
    CheckState,
}

/// A number, and the channel to which the task sends it to wake a fetch.
pub type Waiter = (usize, mpsc::Sender<usize>);

/// A member's request for records.
pub struct Acquire {
    pub member: Arc<str>,
    pub demand: Demand,
    /// Maximum bytes of batches.
    pub bytes_max: usize,
    /// Whether the first batch may exceed `bytes_max`.
    pub at_least_one: bool,
    /// The time at which the ShareFetch arrived.
    pub arrived: Instant,
    /// If there are no records now, the task wakes this when there may be some.
    pub wake: Waiter,
}

/// Records that a member has acquired.
pub struct Delivery {
    pub acquired: Vec<Acquired>,
    /// The batches that contain them.
    pub records: RecordBytes,
    /// The records may be sent only after this succeeds. Otherwise the task takes them back.
    pub confirmed: Pending<()>,
}

impl PartitionHandle {
    /// Acquires records, if there are any.
    pub async fn acquire(&self, request: Acquire) -> Result<Option<Delivery>, ShareError> {
        self.send(|reply| PartitionMessage::Acquire(request, reply)).await.result().await
    }

    /// The bytes from the first available record to the end of the log. If they are fewer than `wanted`, the
    /// task wakes `wake` when there may be more.
    pub async fn measure(&self, wanted: usize, wake: Waiter) -> Result<usize, ShareError> {
        self.send(|reply| PartitionMessage::Measure(wanted, wake, reply)).await.result().await
    }

    /// Queues acknowledgements. They are stored at the share coordinator when the result arrives.
    pub async fn acknowledge(&self, member: Arc<str>, acknowledgements: Vec<Acknowledgement>) -> Pending<()> {
        self.send(|reply| PartitionMessage::Acknowledge(member, acknowledgements, reply)).await
    }

    pub(super) async fn send<T>(&self, message: impl FnOnce(Reply<T>) -> PartitionMessage) -> Pending<T> {
        let (reply, pending) = Pending::new();
        let _ = self.0.send(message(reply)).await;
        pending
    }
}
