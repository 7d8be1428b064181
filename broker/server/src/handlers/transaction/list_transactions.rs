//! ListTransactions (key 66): lists the transactional ids that this broker coordinates.
//!
//! * An id must match every filter: states, producer ids, duration (KIP-994) and pattern (KIP-1152).
//! * The pattern has RE2's syntax and must match the whole id. One that is invalid or too large gets
//!   INVALID_REGULAR_EXPRESSION.
//! * While any coordinator is loading, the result is COORDINATOR_LOAD_IN_PROGRESS, with no ids.

use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, check_entry_count, encode};
use crate::support::re2::{self, Subject};
use crate::transactions::{TransactionRequest, TransactionResponse};
use coordinator::transaction::ListFilter;
use model::security::{AclOperation, ResourceType};
use model::{CollectByInsert, ProducerId};
use protocol::ErrorCode;
use protocol::messages::list_transactions::{self, ListTransactionsRequest, ListTransactionsResponse};
use records::transaction::TransactionState;
use regex_lite::Regex;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Maximum bytes of a pattern, as text and when compiled. Matching takes time in proportion to the latter.
const PATTERN_BYTES_MAX: usize = 64 * 1024;
/// The bytes of ids that are matched before other tasks get a turn.
const MATCH_BYTES_MAX: usize = 4096;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: ListTransactionsRequest,
) -> Result<Outcome, RequestError> {
    let access = request_ctx.access();
    check_entry_count([request.state_filters.len(), request.producer_id_filters.len()].into_iter())?;
    let respond = move |result: Result<ListTransactionsResponse, ErrorCode>| {
        let error = |code| ListTransactionsResponse { error_code: code as i16, ..Default::default() };
        encode(&request_ctx, &result.unwrap_or_else(error), Vec::new())
    };
    let pattern = request.transactional_id_pattern.as_deref().filter(|pattern| !pattern.is_empty());
    let pattern = match pattern.map(compile).transpose() {
        Ok(pattern) => pattern,
        Err(code) => return Ok(Outcome::Ready(respond(Err(code)))),
    };
    let (filter, unknown_state_filters) = filter(request);
    let pending = context.transactions.broadcast(&TransactionRequest::List(Arc::new(filter))).await;
    Ok(Outcome::Delayed(Box::pin(async move {
        let mut response = ListTransactionsResponse { unknown_state_filters, ..Default::default() };
        let mut matched_bytes = 0;
        for pending in pending {
            let listings = match pending.response().await {
                Ok(TransactionResponse::List(listings)) => listings,
                Ok(other) => unreachable!("unexpected response type from the coordinator: {other:?}"),
                // Its ids have moved to another broker.
                Err(ErrorCode::NotCoordinator) => continue,
                Err(code) => return respond(Err(code)),
            };
            for listing in listings {
                if !access.allows(
                    AclOperation::Describe,
                    ResourceType::TransactionalId,
                    &listing.transactional_id,
                ) {
                    continue;
                }
                if let Some(pattern) = &pattern {
                    matched_bytes += listing.transactional_id.len();
                    if matched_bytes > MATCH_BYTES_MAX {
                        matched_bytes = 0;
                        runtime::yield_now().await;
                    }
                    if !pattern.is_match(&listing.transactional_id) {
                        continue;
                    }
                }
                response.transaction_states.push(list_transactions::TransactionState {
                    transactional_id: listing.transactional_id,
                    producer_id: listing.producer_id.0,
                    transaction_state: listing.state.name().to_owned(),
                });
            }
        }
        respond(Ok(response))
    })))
}

/// Compiles a pattern that must match a whole id.
fn compile(pattern: &str) -> Result<Regex, ErrorCode> {
    re2::compile(pattern, Subject::Text, PATTERN_BYTES_MAX).map_err(|_| ErrorCode::InvalidRegularExpression)
}

/// The coordinators' filter, and the requested states that do not exist.
fn filter(request: ListTransactionsRequest) -> (ListFilter, Vec<String>) {
    let mut names: BTreeSet<String> = request.state_filters.into_iter().collect_by_insert();
    let states = (!names.is_empty()).then(|| {
        TransactionState::ALL.into_iter().filter(|state| names.remove(state.name())).collect_by_insert()
    });
    let producer_ids = request.producer_id_filters.into_iter().map(ProducerId).collect_by_insert();
    let duration_ms = Some(request.duration_filter).filter(|duration| *duration >= 0);
    (ListFilter { states, producer_ids, duration_ms }, names.into_iter().collect())
}

#[cfg(test)]
#[path = "list_transactions_test.rs"]
mod tests;
