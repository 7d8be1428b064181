//! The end of a member that its owner holds.

use super::config::{CommitError, GroupConfig, GroupConfigError, MemberError, Offsets, Polled};
use super::task;
use crate::cluster::ClusterConfig;
use crate::consumer::ConsumerConfig;
use model::time::Instant;
use runtime::Runtime;
use tokio::sync::{mpsc, oneshot};

/// What a member is told. Its owner says one thing at a time.
pub(super) enum Command {
    Poll { deadline: Instant, polled: oneshot::Sender<Result<Polled, MemberError>> },
    Commit { offsets: Offsets, deadline: Instant, committed: oneshot::Sender<Result<(), CommitError>> },
    Starts { told: oneshot::Sender<Offsets> },
    Leave { deadline: Instant, left: oneshot::Sender<()> },
}

/// A member of a consumer group.
///
/// It joins when it is polled first, and lives as long as it is polled. Dropped, it goes without a word, as a process does that
/// is killed: the group waits for its session to end.
pub struct Member {
    commands: mpsc::Sender<Command>,
    /// A poll whose end nobody waited for.
    polling: Option<oneshot::Receiver<Result<Polled, MemberError>>>,
}

impl Member {
    /// Starts one.
    pub fn start<R: Runtime>(
        runtime: &R,
        cluster: ClusterConfig,
        consumer: ConsumerConfig,
        group: GroupConfig,
    ) -> Result<Member, GroupConfigError> {
        group.check()?;
        let (commands, given) = mpsc::channel(1);
        runtime.spawn_detached("member", task::run(runtime.clone(), cluster, consumer, group, given));
        Ok(Member { commands, polling: None })
    }

    /// What comes next, as soon as it does; no records when nothing has come by `deadline`. With this, whatever earlier polls
    /// brought counts as done: it may be committed, and what was told to be revoked is given away.
    ///
    /// Nothing is lost when the wait is given up: the next poll goes on with it.
    pub async fn poll(&mut self, deadline: Instant) -> Result<Polled, MemberError> {
        if self.polling.is_none() {
            let (polled, polling) = oneshot::channel();
            // A member that has ended tells so by the sender's being gone.
            let _ = self.commands.send(Command::Poll { deadline, polled }).await;
            self.polling = Some(polling);
        }
        let polling = self.polling.as_mut().expect("it polls");
        let polled = polling.await.unwrap_or(Err(MemberError::Closed));
        self.polling = None;
        polled
    }

    /// Where it has begun to read partitions of which the group had committed nothing that is a place in the log, as far as
    /// that is known by now. An owner that commits by itself does well to commit these, too: until something of such a
    /// partition is committed, whoever reads it next looks for a beginning anew, and may pass over what has come meanwhile.
    pub async fn starts(&mut self) -> Offsets {
        let (told, starts) = oneshot::channel();
        let _ = self.commands.send(Command::Starts { told }).await;
        starts.await.unwrap_or_default()
    }

    /// Commits offsets, and tries again until `deadline` where that may help. When it fails because nobody answered, they may
    /// be committed all the same, even later.
    pub async fn commit(&mut self, offsets: &Offsets, deadline: Instant) -> Result<(), CommitError> {
        let mut failed = None;
        loop {
            let Err(error) = self.commit_once(offsets, deadline).await else { return Ok(()) };
            // Once one attempt is open, so is the whole.
            if failed != Some(CommitError::Unanswered) && error != CommitError::Unsent {
                failed = Some(error);
            }
            if error == CommitError::Unsent || !error.is_retriable() {
                return Err(failed.unwrap_or(error));
            }
        }
    }

    /// Commits offsets: one attempt, which is sent by `deadline` or not at all, and whose answer is waited for.
    pub async fn commit_once(&mut self, offsets: &Offsets, deadline: Instant) -> Result<(), CommitError> {
        let (committed, committing) = oneshot::channel();
        let offsets = offsets.clone();
        let _ = self.commands.send(Command::Commit { offsets, deadline, committed }).await;
        committing.await.unwrap_or(Err(CommitError::Unsent))
    }

    /// Leaves the group, so that others get its partitions at once, unless it is static. What it commits by itself is committed
    /// first. After `deadline` it goes without a word.
    pub async fn leave(self, deadline: Instant) {
        let (left, leaving) = oneshot::channel();
        let _ = self.commands.send(Command::Leave { deadline, left }).await;
        let _ = leaving.await;
    }
}
