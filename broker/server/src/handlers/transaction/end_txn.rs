//! EndTxn (key 26): commits or aborts a producer's transaction.
//!
//! * The response is sent when the decision is committed to `__transaction_state`. The markers follow.
//! * Version 5 bumps the epoch and returns it, with a new producer id if the epochs are exhausted (KIP-890).
//! * A retry succeeds while the markers are being written. Kafka responds with CONCURRENT_TRANSACTIONS.

use super::code_for_version;
use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, denial, encode};
use coordinator::transaction::{Operation, Producer, Protocol, Success};
use model::ProducerId;
use model::security::AclOperation;
use protocol::messages::end_txn::{EndTxnRequest, EndTxnResponse};
use std::sync::Arc;

/// The first version with PRODUCER_FENCED.
const FENCED_FROM: i16 = 2;
/// The first version that bumps the epoch.
const EPOCH_BUMP_FROM: i16 = 5;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: EndTxnRequest,
) -> Result<Outcome, RequestError> {
    let access = request_ctx.access();
    if let Some(code) = denial::of_transactional_id(&access, AclOperation::Write, &request.transactional_id) {
        let response = EndTxnResponse { error_code: code as i16, ..EndTxnResponse::default() };
        return Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())));
    }
    let producer = Producer { id: ProducerId(request.producer_id), epoch: request.producer_epoch };
    let protocol =
        if request_ctx.version >= EPOCH_BUMP_FROM { Protocol::EpochBump } else { Protocol::Classic };
    let operation = Operation::End { producer, commit: request.committed, protocol };
    let pending = context.transactions.submit(&request.transactional_id, operation).await;
    Ok(Outcome::Delayed(Box::pin(async move {
        let mut response = EndTxnResponse::default();
        match pending.result().await {
            Ok(Success::Producer(next)) => {
                (response.producer_id, response.producer_epoch) = (next.id.0, next.epoch)
            }
            Ok(other) => unreachable!("unexpected result of EndTxn: {other:?}"),
            Err(code) => response.error_code = code_for_version(code, request_ctx.version, FENCED_FROM),
        }
        encode(&request_ctx, &response, Vec::new())
    })))
}
