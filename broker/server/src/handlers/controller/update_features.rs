//! UpdateFeatures (key 57): changes the cluster's finalized feature levels, through the controller (KIP-584).
//!
//! * A request is atomic and has one error. Up to version 1, a successful response also has a result for each
//!   feature.
//! * Version 0 only allows or forbids a downgrade. Later versions distinguish safe from unsafe downgrades
//!   (KIP-778). No downgrade loses metadata here.

use crate::handlers::common::{
    Outcome, RequestContext, RequestError, check_entry_count, encode_controller_response,
};
use controller::{ApiError, Direction, FeatureUpdate, Reason, UpdateFeatures};
use kraft::{Handle, error_codes};
use protocol::messages::update_features::{
    FeatureUpdateKey, UpdatableFeatureResult, UpdateFeaturesRequest, UpdateFeaturesResponse,
};

pub(crate) async fn apply(
    metadata: &Handle,
    request_ctx: RequestContext,
    request: UpdateFeaturesRequest,
) -> Result<Outcome, RequestError> {
    check_entry_count(request.feature_updates.iter().map(|_| 0))?;
    let names: Vec<String> = request.feature_updates.iter().map(|update| update.feature.clone()).collect();
    let update = |update: FeatureUpdateKey| FeatureUpdate {
        direction: direction(request_ctx.version, &update),
        name: update.feature,
        level: update.max_version_level,
    };
    let updates = request.feature_updates.into_iter().map(update).collect();
    let requested = UpdateFeatures { updates, validate_only: request.validate_only };
    let outcome = metadata.update_features(requested).await;
    let not_controller = error_codes::is_not_controller(&outcome);
    let response = response(request_ctx.version, names, outcome);
    Ok(Outcome::Ready(encode_controller_response(&request_ctx, &response, not_controller)))
}

/// The direction of the update according to the request, or `None` for an unknown upgrade type.
fn direction(version: i16, update: &FeatureUpdateKey) -> Option<Direction> {
    match (version, update.allow_downgrade, update.upgrade_type) {
        (0, true, _) | (1.., _, 2 | 3) => Some(Direction::Down),
        (0, false, _) | (_, _, 1) => Some(Direction::Up),
        _ => None,
    }
}

/// Builds the response for the features in `names`.
fn response(version: i16, names: Vec<String>, outcome: Result<(), ApiError>) -> UpdateFeaturesResponse {
    let (error_code, error_message, done) = match outcome {
        Ok(()) if version > 1 => (0, None, Vec::new()),
        Ok(()) => (0, None, names),
        Err(ApiError { reason, message }) => {
            let message = match reason {
                Reason::NotController => message,
                _ => format!(
                    "The update failed for all features since the following feature had an error: {message}"
                ),
            };
            (error_codes::controller(reason) as i16, Some(message), Vec::new())
        }
    };
    let result = |feature| UpdatableFeatureResult { feature, error_code: 0, error_message: None };
    let results = done.into_iter().map(result).collect();
    UpdateFeaturesResponse { error_code, error_message, results, ..UpdateFeaturesResponse::default() }
}

#[cfg(test)]
#[path = "update_features_test.rs"]
mod tests;
