//! Request quotas (KIP-124): `request_percentage` limits the thread time of a client's requests, as a
//! percentage of one thread.
//!
//! ```text
//! request ─▶ current throttle time: reported in the response, and the connection is muted for that long
//!         ─▶ apply, append, build and write the response ─▶ charge the time that this took
//! ```
//!
//! Only busy time counts, not waiting. Reading the request does not count, because the client ID is unknown
//! until then. Work in other tasks does not count either, except the shards' appends. Followers, the
//! brokers' requests for transactions, and requests without a response are not charged. For a client without
//! this quota, the clock is not read.

use super::api_spec::ApiSpec;
use super::common::client_quota::ClientQuota;
use super::common::{EncodedResponse, Outcome, RequestCharge, RequestError, ResponseResult, measured};
use super::connection_state::ConnectionState;
use super::parsed_request::Request;
use crate::context::Context;
use crate::handlers::common::client_quota::RequestMeter;
use model::time::Duration;
use protocol::ApiKey;
use std::sync::Arc;

/// Whether brokers send this request for the transactions of all producers. Throttling it would delay
/// producers that are within their own quotas.
pub(super) fn is_exempt(api: ApiKey, version: i16) -> bool {
    api == ApiKey::WriteTxnMarkers || (api == ApiKey::AddPartitionsToTxn && version >= 4)
}

/// Serves a request from a client that has a request quota.
pub(super) async fn serve(
    context: &Arc<Context>,
    connection: &mut ConnectionState,
    account: ClientQuota,
    api: &'static ApiSpec,
    request: Request,
) -> Result<Outcome, RequestError> {
    let throttle_time = account.charge(context, 0).await;
    connection.mute(context.now(), throttle_time);
    connection.meter = Some(RequestMeter { throttle_time, ..RequestMeter::default() });
    let mut thread_time = Duration::ZERO;
    let serving = super::serve_on_broker(context, connection, api, request);
    let outcome = measured(serving, Some(&mut thread_time), || context.now()).await?;
    thread_time += connection.meter.take().unwrap_or_default().appending;
    if connection.is_follower {
        return Ok(outcome);
    }
    let mut charge = RequestCharge { account, context: context.clone(), thread_time };
    Ok(match outcome {
        Outcome::Ready(response_result) => Outcome::Ready(with_charge(response_result, charge)),
        Outcome::Delayed(later) => Outcome::Delayed(Box::pin(async move {
            let context = charge.context.clone();
            let response_result = measured(later, Some(&mut charge.thread_time), || context.now()).await;
            with_charge(response_result, charge)
        })),
        silent => silent,
    })
}

/// Attaches the charge to a response, so that the time to write it counts too.
fn with_charge(response_result: ResponseResult, charge: RequestCharge) -> ResponseResult {
    response_result.map(|response| EncodedResponse { charge: Some(Box::new(charge)), ..response })
}

#[cfg(test)]
#[path = "request_quota_test.rs"]
mod tests;
