//! AllocateProducerIds (key 67): the active controller assigns a block of producer IDs to a broker (KIP-730).
//!
//! * A broker epoch other than the registered one gets STALE_BROKER_EPOCH.
//! * The block is committed before the response is sent, so it is never assigned twice.

use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, encode_controller_response};
use kraft::error_codes;
use model::{BrokerEpoch, BrokerId};
use protocol::messages::allocate_producer_ids::{AllocateProducerIdsRequest, AllocateProducerIdsResponse};
use std::sync::Arc;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: AllocateProducerIdsRequest,
) -> Result<Outcome, RequestError> {
    let (id, epoch) = (BrokerId(request.broker_id), BrokerEpoch(request.broker_epoch));
    let outcome = context.metadata.allocate_producer_ids(id, epoch).await;
    let not_controller = error_codes::is_not_controller(&outcome);
    let response = match outcome {
        Ok(block) => AllocateProducerIdsResponse {
            producer_id_start: block.first.0,
            producer_id_len: block.size,
            ..AllocateProducerIdsResponse::default()
        },
        Err(rejected) => AllocateProducerIdsResponse {
            error_code: error_codes::controller(rejected.reason) as i16,
            ..AllocateProducerIdsResponse::default()
        },
    };
    Ok(Outcome::Ready(encode_controller_response(&request_ctx, &response, not_controller)))
}
