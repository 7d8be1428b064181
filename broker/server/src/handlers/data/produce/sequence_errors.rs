//! Returns OUT_OF_ORDER_SEQUENCE_NUMBER only after this broker has confirmed its leadership.
//!
//! A replaced leader that does not know it yet lacks the batches that its successor has appended, so it finds
//! a gap before the producer's next batch. The error would make the producer abort its transaction or
//! renumber its batches.

use super::appends::ProduceSlot;
use crate::context::Context;
use model::Instant;
use protocol::ErrorCode;

/// Replaces the error with NOT_LEADER_OR_FOLLOWER wherever another broker may have led at `arrived`.
pub(super) async fn confirm(context: &Context, arrived: Instant, slots: &mut [ProduceSlot]) {
    if !slots.iter().any(is_unconfirmed) {
        return;
    }
    // Boxed to keep the future of every delayed produce small.
    let is_current = Box::pin(context.is_current(arrived)).await;
    let image = context.image();
    for slot in slots.iter_mut().filter(|slot| is_unconfirmed(slot)) {
        let partition = slot.partition.and_then(|key| image.topic(key.topic)?.partitions.get(&key.index));
        let still_leads = partition.is_some_and(|it| {
            it.leader == Some(context.settings.node_id) && Some(it.leader_epoch) == slot.replicated_epoch
        });
        if !is_current || !still_leads {
            slot.result = Err(ErrorCode::NotLeaderOrFollower.into());
        }
    }
}

/// A partition's only replica has no successor.
fn is_unconfirmed(slot: &ProduceSlot) -> bool {
    slot.replicated_epoch.is_some()
        && slot.result.as_ref().is_err_and(|error| error.code == ErrorCode::OutOfOrderSequenceNumber)
}
