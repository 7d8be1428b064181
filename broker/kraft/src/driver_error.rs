//! Why the KRaft driver stops, and how it then fails the log directory.

use super::driver::KraftDriver;
use super::log_replay::ReplayError;
use controller::NodeEndpoint;
use log::{AppendError, TruncateError};
use runtime::{DiskError, Event, OfflineReason, Runtime};
use tracing::{error, warn};

/// Why the task cannot continue.
#[derive(Debug, thiserror::Error)]
pub enum DriverError {
    /// The disk failed.
    #[error("{0}")]
    Disk(DiskError),
    /// The node is stopping, and a required write still finds the disk full.
    #[error("{0}")]
    Full(DiskError),
    /// Another task has failed the log directory.
    #[error("the data directory has failed")]
    DirFailed,
    /// An append failed. After [`AppendError::NoSpace`] the log is unchanged.
    #[error("metadata log: {0}")]
    Append(AppendError),
    /// A truncation failed.
    #[error("metadata log: {0}")]
    Truncate(TruncateError),
    /// The log can't be read.
    #[error("{0}")]
    Replay(ReplayError),
    /// The controller cannot replay its own records. This is a bug, caught before they are appended.
    #[error("cannot replay the controller's own records: {0}")]
    Decision(controller::ReplayError),
    /// The controller wrote while this node is not the quorum's leader. This is a bug.
    #[error("the controller wrote records while not the leader of the metadata quorum")]
    NotLeader,
    /// This node's directory says that it is the only voter of a cluster that has continued without it.
    #[error(
        "this node was formatted as the only voter of a new cluster, or runs on an old copy of the only voter, but \
         the controller at {}:{} has metadata that it lacks. Mount this node's volume. If that is lost, empty the \
         directory and run `tidemark format --replacement`",
        .0.host,
        .0.port
    )]
    OtherQuorum(NodeEndpoint),
}

impl<R: Runtime> KraftDriver<R> {
    /// Fails if the log directory has failed.
    pub(super) fn check_dir(&self) -> Result<(), DriverError> {
        if self.dir_failure.has_failed() { Err(DriverError::DirFailed) } else { Ok(()) }
    }

    pub(super) fn fail(&mut self, error: &DriverError) {
        let why = match error {
            // The task that failed the directory has logged the reason.
            DriverError::DirFailed => return,
            DriverError::Full(error) => {
                warn!(%error, "stopping without closing the metadata log: {}", error.shortage());
                return;
            }
            DriverError::Disk(_) => OfflineReason::SyncFailed,
            DriverError::Truncate(TruncateError::Corrupt { .. }) => OfflineReason::Damaged,
            DriverError::Append(_) | DriverError::Truncate(_) => OfflineReason::WriteFailed,
            DriverError::Replay(_)
            | DriverError::Decision(_)
            | DriverError::NotLeader
            | DriverError::OtherQuorum(_) => OfflineReason::MetadataFailed,
        };
        error!(%error, "the metadata task has failed; stopping");
        self.fail_dir(why);
    }

    fn fail_dir(&self, why: OfflineReason) {
        if self.dir_failure.fail(why) {
            self.rt.report(Event::Fenced(why));
        }
    }
}
