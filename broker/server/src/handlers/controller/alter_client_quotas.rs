//! AlterClientQuotas (key 49): sets client quotas, through the controller (KIP-546).
//!
//! * The second entry for the same entity gets INVALID_REQUEST. A rejected entry does not affect the others.
//! * The `quotas` module describes how quotas are enforced.

use crate::handlers::common::{
    Outcome, RequestContext, RequestError, check_entry_count, encode_controller_response,
};
use controller::{AlterQuotas, AlteredQuotas};
use kraft::{Handle, error_codes};
use protocol::ErrorCode;
use protocol::messages::alter_client_quotas::{
    AlterClientQuotasRequest, AlterClientQuotasResponse, AnsweredEntryData, EntityData, OpData,
};

pub(crate) async fn apply(
    metadata: &Handle,
    request_ctx: RequestContext,
    request: AlterClientQuotasRequest,
) -> Result<Outcome, RequestError> {
    check_entry_count(request.entries.iter().map(|entry| entry.entity.len() + entry.ops.len()))?;
    let entities: Vec<Vec<EntityData>> = request.entries.iter().map(|entry| entry.entity.clone()).collect();
    let part = |EntityData { entity_type, entity_name }| (entity_type, entity_name);
    let change = |OpData { key, value, remove }| (key, (!remove).then_some(value));
    let entries = request.entries.into_iter().map(|entry| AlteredQuotas {
        entity: entry.entity.into_iter().map(part).collect(),
        quotas: entry.ops.into_iter().map(change).collect(),
    });
    let requested = AlterQuotas { entries: entries.collect(), validate_only: request.validate_only };
    let outcome = metadata.alter_quotas(requested).await;
    let not_controller = error_codes::is_not_controller(&outcome);
    let outcomes = outcome.unwrap_or_else(|rejection| vec![Err(rejection); entities.len()]);
    let entry_response = |(entity, outcome): (Vec<EntityData>, Result<(), controller::ApiError>)| {
        let (error, error_message) = match outcome {
            Ok(()) => (ErrorCode::None, None),
            Err(rejection) => (error_codes::controller(rejection.reason), Some(rejection.message)),
        };
        AnsweredEntryData { error_code: error as i16, error_message, entity }
    };
    let entries = entities.into_iter().zip(outcomes).map(entry_response).collect();
    let response = AlterClientQuotasResponse { entries, ..AlterClientQuotasResponse::default() };
    Ok(Outcome::Ready(encode_controller_response(&request_ctx, &response, not_controller)))
}
