//! The application's handle to a group member.

use super::config::{
    Change, CommitError, GroupConfig, GroupConfigError, GroupMetadata, MemberError, Offsets, Polled,
};
use super::task;
use crate::cluster::ClusterConfig;
use crate::consumer::{ConsumerConfig, IsolationLevel};
use crate::environment::ToClientRuntime;
use crate::security::Security;
use model::time::Instant;
use tokio::sync::{mpsc, oneshot};

/// A command from the handle to the member's task. The application issues one at a time.
pub(super) enum Command {
    Poll { deadline: Instant, reads: bool, polled: oneshot::Sender<Result<Polled, MemberError>> },
    Commit { offsets: Offsets, deadline: Instant, committed: oneshot::Sender<Result<(), CommitError>> },
    Starts { reply: oneshot::Sender<Offsets> },
    GroupMetadata { reply: oneshot::Sender<Option<GroupMetadata>> },
    Leave { deadline: Instant, left: oneshot::Sender<()> },
}

/// A member of a consumer group.
///
/// It joins on the first poll and stays in the group while it is polled. Dropping it sends no LeaveGroup
/// request, as if the process had been killed, so the group waits for its session to expire.
pub struct Member {
    commands: mpsc::Sender<Command>,
    /// A poll whose future was cancelled before it completed.
    polling: Option<oneshot::Receiver<Result<Polled, MemberError>>>,
}

impl Member {
    /// Validates the group configuration and starts the member's task.
    pub fn start(
        runtime: &dyn ToClientRuntime,
        cluster: ClusterConfig,
        consumer: ConsumerConfig,
        group: GroupConfig,
    ) -> Result<Member, GroupConfigError> {
        Member::start_with_isolation(runtime, cluster, consumer, group, IsolationLevel::default())
    }

    /// Like [`Member::start`], with an isolation level.
    pub fn start_with_isolation(
        runtime: &dyn ToClientRuntime,
        cluster: ClusterConfig,
        consumer: ConsumerConfig,
        group: GroupConfig,
        isolation: IsolationLevel,
    ) -> Result<Member, GroupConfigError> {
        Member::start_secured(runtime, cluster, Security::default(), consumer, group, isolation)
    }

    /// Like [`Member::start_with_isolation`], with TLS or SASL. A failed login or certificate check fails the
    /// call that waits, and [`Security::last_failure`] names its cause. The next call tries again.
    pub fn start_secured(
        runtime: &dyn ToClientRuntime,
        cluster: ClusterConfig,
        security: Security,
        consumer: ConsumerConfig,
        group: GroupConfig,
        isolation: IsolationLevel,
    ) -> Result<Member, GroupConfigError> {
        group.check()?;
        let runtime = runtime.to_client_runtime();
        let (commands, command_rx) = mpsc::channel(1);
        let task = task::run(runtime.clone(), cluster, security, consumer, group, isolation, command_rx);
        runtime.spawn_detached("member", task);
        Ok(Member { commands, polling: None })
    }

    /// Returns the next records or assignment change, or no records at `deadline`. The call marks the results
    /// of earlier polls as processed: their offsets may be committed, and revoked partitions are released.
    ///
    /// This method is cancel-safe: the next poll resumes the cancelled one.
    pub async fn poll(&mut self, deadline: Instant) -> Result<Polled, MemberError> {
        self.next(deadline, true).await
    }

    /// Like [`Member::poll`], but fetches no records, for an application that reads the assigned partitions
    /// with its own [`Consumer`](crate::consumer::Consumer). It must disable auto-commit, and must not call
    /// both methods. Returns `None` at `deadline`.
    pub async fn poll_change(&mut self, deadline: Instant) -> Result<Option<Change>, MemberError> {
        Ok(match self.next(deadline, false).await? {
            Polled::Change(change) => Some(change),
            Polled::Records(_) => None,
        })
    }

    async fn next(&mut self, deadline: Instant, reads: bool) -> Result<Polled, MemberError> {
        if self.polling.is_none() {
            let (polled, polling) = oneshot::channel();
            // If the task has ended, the dropped sender reports that below.
            let _ = self.commands.send(Command::Poll { deadline, reads, polled }).await;
            self.polling = Some(polling);
        }
        let polling = self.polling.as_mut().expect("a poll is in progress");
        let polled = polling.await.unwrap_or(Err(MemberError::Closed));
        self.polling = None;
        polled
    }

    /// Returns the start positions resolved so far for partitions without a valid committed offset. An
    /// application that commits manually should commit these too. Otherwise the partition's next owner resets
    /// the position again and may skip records written in between.
    pub async fn starts(&mut self) -> Offsets {
        let (reply, starts) = oneshot::channel();
        let _ = self.commands.send(Command::Starts { reply }).await;
        starts.await.unwrap_or_default()
    }

    /// The identity to send with a transaction's offsets. It is `None` before the member has joined and after
    /// it has lost its partitions, and an open transaction must then be aborted.
    ///
    /// The application must end its transaction before it polls again after [`Change::Revoked`], and disable
    /// auto-commit.
    ///
    /// [`Change::Revoked`]: super::Change::Revoked
    pub async fn group_metadata(&mut self) -> Option<GroupMetadata> {
        let (reply, metadata) = oneshot::channel();
        let _ = self.commands.send(Command::GroupMetadata { reply }).await;
        metadata.await.ok().flatten()
    }

    /// Commits offsets, retrying retriable errors until `deadline`. If an attempt got no response, the
    /// offsets may still be committed, even after this call returns.
    pub async fn commit(&mut self, offsets: &Offsets, deadline: Instant) -> Result<(), CommitError> {
        let mut failed = None;
        loop {
            let Err(error) = self.commit_once(offsets, deadline).await else { return Ok(()) };
            // If any attempt has an unknown outcome, so does the whole call.
            if failed != Some(CommitError::Unanswered) && error != CommitError::Unsent {
                failed = Some(error);
            }
            if error == CommitError::Unsent || !error.is_retriable() {
                return Err(failed.unwrap_or(error));
            }
        }
    }

    /// Commits offsets with a single attempt. The request is sent by `deadline` or not at all, and its
    /// response is awaited.
    pub async fn commit_once(&mut self, offsets: &Offsets, deadline: Instant) -> Result<(), CommitError> {
        let (committed, committing) = oneshot::channel();
        let offsets = offsets.clone();
        let _ = self.commands.send(Command::Commit { offsets, deadline, committed }).await;
        committing.await.unwrap_or(Err(CommitError::Unsent))
    }

    /// Performs a final auto-commit if enabled, then leaves the group so that its partitions are reassigned
    /// immediately. A static member sends no LeaveGroup request. At `deadline` the member stops without one.
    pub async fn leave(self, deadline: Instant) {
        let (left, leaving) = oneshot::channel();
        let _ = self.commands.send(Command::Leave { deadline, left }).await;
        let _ = leaving.await;
    }
}
