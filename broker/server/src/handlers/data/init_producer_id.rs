//! InitProducerId (key 22): allocates an ID for an idempotent producer.
//!
//! * Versions up to 5, as in Kafka 4.3, whose version 6 is not stable.
//! * Each request without a transactional ID gets a new producer ID and epoch 0. As in Kafka, an ID and epoch
//!   in the request are ignored: an idempotent producer bumps its own epoch after a rejected batch (KIP-360).
//!   One of the two without the other gets INVALID_REQUEST.
//! * If the broker has no IDs left and the controller allocates none, the result is
//!   COORDINATOR_LOAD_IN_PROGRESS, which clients retry.
//! * There are no transactions yet. A transactional ID gets the non-retriable UNSUPPORTED_VERSION, although
//!   most clients already fail at FindCoordinator. An empty transactional ID gets INVALID_REQUEST.

use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, encode};
use protocol::ErrorCode;
use protocol::messages::init_producer_id::{InitProducerIdRequest, InitProducerIdResponse};
use std::sync::Arc;

/// The value of an absent producer ID or epoch.
const NONE: i16 = -1;

pub(crate) fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: InitProducerIdRequest,
) -> Result<Outcome, RequestError> {
    if let Err(code) = check(&request) {
        return Ok(Outcome::Ready(encode(&request_ctx, &error_response(code), Vec::new())));
    }
    let ids = context.producer_ids.clone();
    Ok(Outcome::Delayed(Box::pin(async move {
        let response = match ids.next().await {
            Some(id) => InitProducerIdResponse {
                producer_id: id.0,
                producer_epoch: 0,
                ..InitProducerIdResponse::default()
            },
            None => error_response(ErrorCode::CoordinatorLoadInProgress),
        };
        encode(&request_ctx, &response, Vec::new())
    })))
}

fn check(request: &InitProducerIdRequest) -> Result<(), ErrorCode> {
    let has_id = request.producer_id != i64::from(NONE);
    let has_epoch = request.producer_epoch != NONE;
    match request.transactional_id.as_deref() {
        _ if has_id != has_epoch => Err(ErrorCode::InvalidRequest),
        None => Ok(()),
        Some("") => Err(ErrorCode::InvalidRequest),
        Some(_) => Err(ErrorCode::UnsupportedVersion),
    }
}

fn error_response(code: ErrorCode) -> InitProducerIdResponse {
    InitProducerIdResponse {
        error_code: code as i16,
        producer_epoch: NONE,
        ..InitProducerIdResponse::default()
    }
}

#[cfg(test)]
#[path = "init_producer_id_test.rs"]
mod tests;
