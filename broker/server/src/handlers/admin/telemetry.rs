//! GetTelemetrySubscriptions (key 71) and PushTelemetry (key 72): a client learns which metrics to push, and
//! pushes them (KIP-714). As in Kafka, neither needs an ACL.

use crate::context::Context;
use crate::handlers::ConnectionState;
use crate::handlers::common::{Outcome, RequestContext, RequestError, decode, encode};
use crate::telemetry::Attributes;
use bytes::Bytes;
use model::Uuid;
use protocol::messages::get_telemetry_subscriptions::{
    GetTelemetrySubscriptionsRequest, GetTelemetrySubscriptionsResponse,
};
use protocol::messages::push_telemetry::{PushTelemetryRequest, PushTelemetryResponse};
use std::sync::Arc;

pub(crate) async fn get_subscriptions(
    context: &Arc<Context>,
    connection: &mut ConnectionState,
    request_ctx: RequestContext,
    body: Bytes,
) -> Result<Outcome, RequestError> {
    let id = match decode::<GetTelemetrySubscriptionsRequest>(body, request_ctx.version)?.client_instance_id {
        Uuid::ZERO => Uuid::from_random_bits(context.draw(), context.draw()),
        given => given,
    };
    let result =
        context.telemetry.subscribe(&context.image(), &attributes(connection, id), request_ctx.arrived);
    let response = result.unwrap_or_else(|code| GetTelemetrySubscriptionsResponse {
        error_code: code as i16,
        ..Default::default()
    });
    Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())))
}

pub(crate) async fn push(
    context: &Arc<Context>,
    connection: &mut ConnectionState,
    request_ctx: RequestContext,
    body: Bytes,
) -> Result<Outcome, RequestError> {
    let request = decode::<PushTelemetryRequest>(body, request_ctx.version)?;
    let client = attributes(connection, request.client_instance_id);
    let result = context.telemetry.push(&context.image(), &client, &request, request_ctx.arrived);
    let error_code = result.err().map_or(0, |code| code as i16);
    let response = PushTelemetryResponse { error_code, ..PushTelemetryResponse::default() };
    Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())))
}

fn attributes(connection: &ConnectionState, instance_id: Uuid) -> Attributes {
    connection.stats.activity.with(|activity| Attributes {
        user: activity.principal.name().to_owned(),
        instance_id,
        client_id: activity.client_id.clone(),
        software: activity.software.clone(),
        address: activity.address,
    })
}
