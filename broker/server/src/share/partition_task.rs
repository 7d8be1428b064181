//! The task of one share-partition. It reads the stored state when a member first fetches, and again after
//! the leader epoch or the state epoch has changed.

use super::leadership::{Leadership, Waiters};
use super::partition::{PartitionMessage, ShareError};
use super::{ShareService, truncation};
use ::coordinator::share_state::{SharePartitionKey, StateChanges, StateOperation};
use model::config::ShareOffsetReset;
use model::time::Duration;
use model::{Instant, LeaderEpoch, Timestamp};
use protocol::ErrorCode;
use shard::messages::offsets::Target;
use std::sync::Arc;
use tokio::sync::mpsc;
use tracing::debug;

/// Time after a failed load for which fetches get its error.
const LOAD_BACKOFF: Duration = Duration::from_millis(200);

struct PartitionTask {
    service: Arc<ShareService>,
    key: SharePartitionKey,
    inbox: mpsc::Receiver<PartitionMessage>,
    waiters: Waiters,
    /// The error of the last load, and the time of the next.
    failure: Option<(ShareError, Instant)>,
}

/// Runs until the share-partition's handle is dropped.
pub(super) async fn run(
    service: Arc<ShareService>,
    key: SharePartitionKey,
    inbox: mpsc::Receiver<PartitionMessage>,
) {
    let mut task = PartitionTask { service, key, inbox, waiters: Waiters::default(), failure: None };
    while let Some(message) = task.inbox.recv().await {
        let Some(epoch) = task.handle_unloaded(message) else { continue };
        let mut load = Box::pin(load(task.service.clone(), task.key.clone(), epoch));
        let loaded = loop {
            tokio::select! { biased;
                loaded = &mut load => break loaded,
                message = task.inbox.recv() => match message {
                    Some(message) => drop(task.handle_unloaded(message)),
                    None => break Err(ErrorCode::NotLeaderOrFollower),
                },
            }
        };
        match loaded {
            Ok(leadership) => leadership.serve(&mut task.inbox, &mut task.waiters).await,
            Err(code) => {
                debug!(key = ?task.key.to_string(), %code, "failed to load a share-partition");
                task.failure = Some((load_error(code), task.service.tasks.now() + LOAD_BACKOFF));
            }
        }
        task.waiters.wake_all();
    }
    task.service.sessions.with(|sessions| sessions.task_ended(&task.key));
}

impl PartitionTask {
    /// Handles a message while there is no state. Returns the leader epoch if a fetch now waits for the
    /// state.
    fn handle_unloaded(&mut self, message: PartitionMessage) -> Option<LeaderEpoch> {
        let epoch =
            self.service.led_epoch(&self.service.image.load(), self.key.partition).map_err(ShareError::from);
        let failure = self.failure.filter(|(_, until)| self.service.tasks.now() < *until);
        let loadable = epoch.and_then(|epoch| failure.map_or(Ok(epoch), |(error, _)| Err(error)));
        match message {
            PartitionMessage::Acquire(request, reply) => {
                let _ = reply.send(loadable.map(|_| None));
                return loadable.inspect(|_| self.waiters.add(request.wake)).ok();
            }
            PartitionMessage::Measure(_, wake, reply) => {
                let _ = reply.send(loadable.map(|_| 0));
                return loadable.inspect(|_| self.waiters.add(wake)).ok();
            }
            PartitionMessage::Acknowledge(.., reply) => {
                let message = "The locks have ended with the partition's leader epoch.";
                let _ =
                    reply.send(epoch.and(Err(ShareError { code: ErrorCode::InvalidRecordState, message })));
            }
            PartitionMessage::Release(..) | PartitionMessage::Summary(_) | PartitionMessage::CheckState => {}
        }
        None
    }
}

/// Reads the state, which fences earlier leaders.
async fn load(
    service: Arc<ShareService>,
    key: SharePartitionKey,
    epoch: LeaderEpoch,
) -> Result<Leadership, ErrorCode> {
    truncation::fit_state_to_log(&service, &key, epoch).await?;
    let started = service.tasks.now();
    let mut stored = service.call(&key, StateOperation::Read { leader_epoch: epoch.0 }).await?;
    if stored.start_offset < 0 {
        let target = match service.group_config(&service.image.load(), &key.group).offset_reset {
            ShareOffsetReset::Earliest => Target::Earliest,
            ShareOffsetReset::Latest => Target::Latest,
            ShareOffsetReset::ByDuration(ms) => {
                Target::At(Timestamp(service.tasks.wall().0.saturating_sub(ms).max(0)))
            }
        };
        let found = match service.list_offset(key.partition, epoch, target).await? {
            None => service.list_offset(key.partition, epoch, Target::Latest).await?,
            found => found,
        };
        stored.start_offset = found.ok_or(ErrorCode::OffsetNotAvailable)?.0;
        // Without this write, the next leader would look up a later offset and skip records.
        let changes =
            StateChanges { start_offset: stored.start_offset, complete_count: 0, batches: Vec::new() };
        let write = StateOperation::Write { state_epoch: stored.state_epoch, leader_epoch: epoch.0, changes };
        service.call(&key, write).await?;
    }
    Ok(Leadership::new(service, key, epoch, &stored, started))
}

fn load_error(code: ErrorCode) -> ShareError {
    match code {
        ErrorCode::FencedLeaderEpoch | ErrorCode::FencedStateEpoch => ErrorCode::NotLeaderOrFollower.into(),
        ErrorCode::InvalidRequest => ShareError {
            code: ErrorCode::UnknownServerError,
            message: "The group has no state for this partition. A member must subscribe to its topic first.",
        },
        code => code.into(),
    }
}
