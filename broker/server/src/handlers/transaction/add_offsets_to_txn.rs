//! AddOffsetsToTxn (key 25): adds a group's partition of `__consumer_offsets` to a producer's transaction.
//!
//! Only producers of the classic protocol send it. If the topic does not exist, the broker creates it first,
//! because a coordinator writes no marker to a partition that it does not know.

use super::code_for_version;
use crate::context::Context;
use crate::groups::{OFFSETS_TOPIC, partition_of};
use crate::handlers::common::{Outcome, RequestContext, RequestError, denial, encode};
use crate::handlers::group::find_coordinator;
use coordinator::transaction::{Operation, Producer, Protocol};
use model::ProducerId;
use model::security::AclOperation;
use protocol::ErrorCode;
use protocol::messages::add_offsets_to_txn::{AddOffsetsToTxnRequest, AddOffsetsToTxnResponse};
use std::sync::Arc;

/// The first version with PRODUCER_FENCED.
const FENCED_FROM: i16 = 2;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: AddOffsetsToTxnRequest,
) -> Result<Outcome, RequestError> {
    let access = request_ctx.access();
    let respond = move |code| {
        let error_code = code_for_version(code, request_ctx.version, FENCED_FROM);
        encode(&request_ctx, &AddOffsetsToTxnResponse { throttle_time_ms: 0, error_code }, Vec::new())
    };
    let denied = denial::of_transactional_id(&access, AclOperation::Write, &request.transactional_id)
        .or_else(|| denial::of_group(&access, AclOperation::Read, &request.group_id));
    if let Some(code) = denied {
        return Ok(Outcome::Ready(respond(code)));
    }
    if context.image().topic_named(OFFSETS_TOPIC).is_none() {
        find_coordinator::create(context, OFFSETS_TOPIC).await;
    }
    let Some(count) = context.image().topic_named(OFFSETS_TOPIC).map(|topic| topic.partitions.len()) else {
        return Ok(Outcome::Ready(respond(ErrorCode::CoordinatorNotAvailable)));
    };
    let producer = Producer { id: ProducerId(request.producer_id), epoch: request.producer_epoch };
    let partitions =
        [(OFFSETS_TOPIC.to_owned(), [partition_of(&request.group_id, count as u32)].into())].into();
    let operation = Operation::Add { producer, partitions, protocol: Protocol::Classic };
    let pending = context.transactions.submit(&request.transactional_id, operation).await;
    Ok(Outcome::Delayed(Box::pin(
        async move { respond(pending.result().await.err().unwrap_or(ErrorCode::None)) },
    )))
}
