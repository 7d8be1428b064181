//! AlterClientQuotas (key 49): sets client quotas, through the controller (KIP-546).
//!
//! * The second entry for the same entity gets INVALID_REQUEST. A rejected entry does not affect the others.
//! * The `quotas` module describes how quotas are enforced.

use crate::handlers::common::RequestContext;
use crate::handlers::common::RequestError;
use crate::handlers::common::check_named;
use crate::handlers::common::{Outcome, encode_of_controller};
use crate::kraft::Handle;
use crate::kraft::error_codes;
use controller::{AlterQuotas, AlteredQuotas};
use protocol::ErrorCode;
use protocol::messages::alter_client_quotas::{
    AlterClientQuotasRequest, AlterClientQuotasResponse, AnsweredEntryData, EntityData, OpData,
};

pub(crate) async fn apply(
    metadata: &Handle,
    asked: RequestContext,
    request: AlterClientQuotasRequest,
) -> Result<Outcome, RequestError> {
    check_named(request.entries.iter().map(|entry| entry.entity.len() + entry.ops.len()))?;
    let entities: Vec<Vec<EntityData>> = request.entries.iter().map(|entry| entry.entity.clone()).collect();
    let part = |EntityData { entity_type, entity_name }| (entity_type, entity_name);
    let change = |OpData { key, value, remove }| (key, (!remove).then_some(value));
    let entries = request.entries.into_iter().map(|entry| AlteredQuotas {
        entity: entry.entity.into_iter().map(part).collect(),
        quotas: entry.ops.into_iter().map(change).collect(),
    });
    let wanted = AlterQuotas { entries: entries.collect(), validate_only: request.validate_only };
    let outcome = metadata.alter_quotas(wanted).await;
    let not_controller = error_codes::is_not_controller(&outcome);
    let outcomes = outcome.unwrap_or_else(|refusal| vec![Err(refusal); entities.len()]);
    let answered = |(entity, outcome): (Vec<EntityData>, Result<(), controller::Refusal>)| {
        let (error, error_message) = match outcome {
            Ok(()) => (ErrorCode::None, None),
            Err(refusal) => (error_codes::controller(refusal.reason), Some(refusal.message)),
        };
        AnsweredEntryData { error_code: error as i16, error_message, entity }
    };
    let entries = entities.into_iter().zip(outcomes).map(answered).collect();
    let response = AlterClientQuotasResponse { entries, ..AlterClientQuotasResponse::default() };
    Ok(Outcome::Ready(encode_of_controller(&asked, &response, not_controller)))
}
