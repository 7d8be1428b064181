//! InitProducerId (key 22): allocates an ID and an epoch for an idempotent or transactional producer.
//!
//! * Versions up to 5, as in Kafka 4.3, whose version 6 is not stable.
//! * Each request without a transactional ID gets a new producer ID and epoch 0. As in Kafka, an ID and epoch
//!   in the request are ignored: an idempotent producer bumps its own epoch after a rejected batch (KIP-360).
//!   One of the two without the other gets INVALID_REQUEST.
//! * If the broker has no IDs left and the controller allocates none, the result is
//!   COORDINATOR_LOAD_IN_PROGRESS, which clients retry.
//! * With a transactional ID, the coordinator aborts any open transaction and bumps the epoch. The request
//!   waits briefly for the abort, where Kafka responds with CONCURRENT_TRANSACTIONS. An empty transactional
//!   ID gets INVALID_REQUEST.

use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, denial, encode};
use crate::handlers::transaction::code_for_version;
use crate::security::Access;
use coordinator::transaction::{Operation, Producer, Success};
use model::ProducerId;
use model::security::{AclOperation, ResourceType};
use protocol::ErrorCode;
use protocol::messages::init_producer_id::{InitProducerIdRequest, InitProducerIdResponse};
use std::sync::Arc;

/// The value of an absent producer ID or epoch.
const NONE: i16 = -1;
/// The first version with PRODUCER_FENCED.
const FENCED_FROM: i16 = 4;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: InitProducerIdRequest,
) -> Result<Outcome, RequestError> {
    let access = request_ctx.access();
    let respond = move |result| encode(&request_ctx, &response(result, request_ctx.version), Vec::new());
    let timeout_ms_max = context.settings.transactions.timeout_ms_max;
    let current = match authorize(&access, &request).and_then(|()| check(&request, timeout_ms_max)) {
        Ok(current) => current,
        Err(code) => return Ok(Outcome::Ready(respond(Err(code)))),
    };
    let Some(transactional_id) = &request.transactional_id else {
        let ids = context.producer_ids.clone();
        return Ok(Outcome::Delayed(Box::pin(async move {
            let id = ids.next().await.ok_or(ErrorCode::CoordinatorLoadInProgress);
            respond(id.map(|id| Producer { id, epoch: 0 }))
        })));
    };
    let operation = Operation::Init { timeout_ms: request.transaction_timeout_ms, current };
    let pending = context.transactions.submit(transactional_id, operation).await;
    Ok(Outcome::Delayed(Box::pin(async move {
        respond(pending.result().await.map(|success| match success {
            Success::Producer(producer) => producer,
            other => unreachable!("unexpected result of InitProducerId: {other:?}"),
        }))
    })))
}

fn authorize(access: &Access, request: &InitProducerIdRequest) -> Result<(), ErrorCode> {
    if let Some(id) = &request.transactional_id {
        return denial::of_transactional_id(access, AclOperation::Write, id).map_or(Ok(()), Err);
    }
    let is_allowed = access.allows_any(AclOperation::Write, ResourceType::Topic)
        || access.authorize_cluster(AclOperation::IdempotentWrite);
    if is_allowed { Ok(()) } else { Err(ErrorCode::ClusterAuthorizationFailed) }
}

/// The checks that any broker makes, in Kafka's order. Returns the producer's current ID and epoch, if any.
fn check(request: &InitProducerIdRequest, timeout_ms_max: i32) -> Result<Option<Producer>, ErrorCode> {
    let has_id = request.producer_id != i64::from(NONE);
    let has_epoch = request.producer_epoch != NONE;
    match request.transactional_id.as_deref() {
        _ if has_id != has_epoch => Err(ErrorCode::InvalidRequest),
        Some("") => Err(ErrorCode::InvalidRequest),
        Some(_) if !(1..=timeout_ms_max).contains(&request.transaction_timeout_ms) => {
            Err(ErrorCode::InvalidTransactionTimeout)
        }
        _ => {
            Ok(has_id
                .then_some(Producer { id: ProducerId(request.producer_id), epoch: request.producer_epoch }))
        }
    }
}

fn response(result: Result<Producer, ErrorCode>, version: i16) -> InitProducerIdResponse {
    let Producer { id, epoch } = result.unwrap_or(Producer { id: ProducerId(NONE.into()), epoch: NONE });
    InitProducerIdResponse {
        error_code: code_for_version(result.err().unwrap_or(ErrorCode::None), version, FENCED_FROM),
        producer_id: id.0,
        producer_epoch: epoch,
        ..InitProducerIdResponse::default()
    }
}

#[cfg(test)]
#[path = "init_producer_id_test.rs"]
mod tests;
