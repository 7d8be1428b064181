//! DescribeTransactions (key 65): returns the state of transactional ids that this broker coordinates.
//!
//! A duplicated id gets one result. A completing transaction lists all its partitions; Kafka omits those that
//! already have their marker.

use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, check_entry_count, denial, encode};
use crate::handlers::group::routing::deduplicate;
use crate::security::Access;
use crate::transactions::{TransactionRequest, TransactionResponse};
use model::security::{AclOperation, ResourceType};
use protocol::ErrorCode;
use protocol::messages::describe_transactions::{
    DescribeTransactionsRequest, DescribeTransactionsResponse, TopicData, TransactionState,
};
use records::transaction::TransactionValue;
use std::sync::Arc;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: DescribeTransactionsRequest,
) -> Result<Outcome, RequestError> {
    let access = request_ctx.access();
    let mut ids = request.transactional_ids;
    check_entry_count(ids.iter().map(|_| 0))?;
    deduplicate(&mut ids);
    let mut pending = Vec::with_capacity(ids.len());
    for id in &ids {
        pending.push(match denial::of_transactional_id(&access, AclOperation::Describe, id) {
            Some(code) => Err(code),
            None => Ok(context.transactions.send(id, TransactionRequest::Describe(id.clone())).await),
        });
    }
    Ok(Outcome::Delayed(Box::pin(async move {
        let mut response = DescribeTransactionsResponse::default();
        for (transactional_id, pending) in ids.into_iter().zip(pending) {
            let found = match async { pending?.response().await }.await {
                Err(code @ ErrorCode::TransactionalIdAuthorizationFailed) => Err(code),
                _ if transactional_id.is_empty() => Err(ErrorCode::InvalidRequest),
                Ok(TransactionResponse::Describe(value)) => value.ok_or(ErrorCode::TransactionalIdNotFound),
                Ok(other) => unreachable!("unexpected response type from the coordinator: {other:?}"),
                Err(code) => Err(code),
            };
            response.transaction_states.push(match found {
                Ok(value) => described(&access, transactional_id, value),
                Err(code) => {
                    TransactionState { transactional_id, error_code: code as i16, ..Default::default() }
                }
            });
        }
        encode(&request_ctx, &response, Vec::new())
    })))
}

fn described(access: &Access, transactional_id: String, value: TransactionValue) -> TransactionState {
    let topics = value.partitions.into_iter();
    let topics =
        topics.filter(|(topic, _)| access.allows(AclOperation::Describe, ResourceType::Topic, topic));
    let topics =
        topics.map(|(topic, indexes)| TopicData { topic, partitions: indexes.into_iter().collect() });
    TransactionState {
        error_code: ErrorCode::None as i16,
        transactional_id,
        transaction_state: value.state.name().to_owned(),
        transaction_timeout_ms: value.timeout_ms,
        transaction_start_time_ms: value.started.0,
        producer_id: value.producer_id.0,
        producer_epoch: value.producer_epoch,
        topics: topics.collect(),
    }
}
