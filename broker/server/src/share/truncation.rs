//! Truncates a share-partition's state if its log was truncated, as by an unclean election. The group would
//! otherwise skip the new records at the offsets that it has completed.
//!
//! The state has the epoch of the last leader that has read it, and covers only committed records of that
//! leader. So it extends beyond that epoch's end in the log only if the log has lost committed records.

use super::ShareService;
use ::coordinator::share_state::{SharePartitionKey, StateBatch, StateChanges, StateOperation, StoredState};
use model::time::Duration;
use model::{LeaderEpoch, Offset};
use protocol::ErrorCode;
use shard::messages::offsets::Target;
use std::sync::Arc;
use tracing::warn;

/// Time between two checks whether the log has reached the start offset of a reset.
const RESET_POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Returns when the stored state covers no offset beyond the log. The leader of `epoch` calls it before it
/// reads the state.
pub(super) async fn fit_state_to_log(
    service: &Arc<ShareService>,
    key: &SharePartitionKey,
    epoch: LeaderEpoch,
) -> Result<(), ErrorCode> {
    let summary = loop {
        let summary = service.call(key, StateOperation::Summary).await?;
        // An administrator may have set any start offset. If this leader read the state before its log has
        // that offset, the next leader would take it for a truncation.
        if summary.leader_epoch >= 0 || is_committed(service, key, epoch, summary.start_offset).await? {
            break summary;
        }
        service.tasks.sleep_until(service.tasks.now() + RESET_POLL_INTERVAL).await;
    };
    let StoredState { leader_epoch: previous, start_offset, complete_count, .. } = summary;
    if !(0..epoch.0).contains(&previous) {
        return Ok(());
    }
    let end = service.list_offset(key.partition, epoch, Target::EndOf(LeaderEpoch(previous))).await?;
    // The count leaves out the records that wait for their dead letter. The group may have such records
    // although its config has been deleted.
    let may_have_batches = complete_count > 0 || ShareService::supports_dead_letters(&service.image.load());
    let Some(Offset(end)) = end.filter(|end| start_offset > end.0 || may_have_batches) else {
        return Ok(());
    };
    // A read in the previous epoch returns the batches, and leaves the epoch as it is.
    let stored = service.call(key, StateOperation::Read { leader_epoch: previous }).await?;
    let Some(changes) = truncated(&stored, end) else { return Ok(()) };
    // A reset looks the same after the late read of a replaced leader, or if Kafka has stored it with
    // leader epoch 0. So a state that the log has caught up with counts only where truncations are expected.
    let may_be_reset = stored.batches.is_empty() && !allows_unclean_election(service, key);
    let log_end = service.list_offset(key.partition, epoch, Target::EndOf(epoch)).await?;
    if may_be_reset && log_end.is_none_or(|it| stored.start_offset <= it.0) {
        return Ok(());
    }
    warn!(
        key = ?key.to_string(),
        start_offset = stored.start_offset,
        truncated_to = end,
        "the log has lost records that a share group has consumed; truncating the state of the group"
    );
    let write = StateOperation::Write { state_epoch: stored.state_epoch, leader_epoch: epoch.0, changes };
    service.call(key, write).await.map(drop)
}

fn allows_unclean_election(service: &ShareService, key: &SharePartitionKey) -> bool {
    let (image, settings) = (service.image.load(), &service.settings);
    let topic = image.topic(key.partition.topic);
    topic.is_some_and(|it| {
        image.topic_config(&it.name, settings.node_id, &settings.given).unclean_leader_election
    })
}

/// Whether the high watermark is known to have reached `offset`.
async fn is_committed(
    service: &ShareService,
    key: &SharePartitionKey,
    epoch: LeaderEpoch,
    offset: i64,
) -> Result<bool, ErrorCode> {
    if offset <= 0 {
        return Ok(true);
    }
    match service.list_offset(key.partition, epoch, Target::Latest).await {
        Err(ErrorCode::OffsetNotAvailable) => Ok(false),
        found => Ok(found?.is_some_and(|it| offset <= it.0)),
    }
}

/// The state without the offsets from `end` on, or `None` if it has none.
fn truncated(stored: &StoredState, end: i64) -> Option<StateChanges> {
    if stored.start_offset <= end && stored.batches.iter().all(|batch| batch.last < end) {
        return None;
    }
    let kept = stored.batches.iter().filter(|batch| batch.first < end);
    let batches = Vec::from_iter(kept.map(|batch| StateBatch { last: batch.last.min(end - 1), ..*batch }));
    let complete = batches.iter().filter(|batch| batch.state.is_complete());
    let complete: i64 = complete.map(|batch| batch.last - batch.first + 1).sum();
    let complete_count = i32::try_from(complete).unwrap_or(i32::MAX);
    Some(StateChanges { start_offset: stored.start_offset.min(end), complete_count, batches })
}

#[cfg(test)]
#[path = "truncation_test.rs"]
mod tests;
