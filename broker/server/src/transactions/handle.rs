//! The handle by which requests reach this broker's transaction coordinators.

use super::TRANSACTION_STATE_TOPIC;
use super::stats::TransactionStats;
use crate::cluster::producer_id_manager::ProducerIds;
use crate::coordinator_runtime::{PendingResponse, Router};
use crate::groups::partition_of;
use ::coordinator::transaction::{
    ListFilter, Listing, Operation, Request, Success, Summary, TransactionError,
};
use model::{LeaderEpoch, PartitionKey};
use protocol::ErrorCode;
use records::transaction::TransactionValue;
use std::sync::Arc;

/// A request to one coordinator.
#[derive(Clone, Debug)]
pub enum TransactionRequest {
    /// An operation of a producer or a partition leader.
    Operation(Request),
    /// DescribeTransactions, for one transactional id.
    Describe(String),
    /// ListTransactions.
    List(Arc<ListFilter>),
    /// The figures for metrics.
    Summary,
    /// A task has written all markers of this id's transaction.
    MarkersWritten(String, MarkerTaskId),
}

/// Identifies one task that writes markers, among those of all coordinators.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MarkerTaskId {
    pub(super) leadership: (PartitionKey, LeaderEpoch),
    pub(super) number: u64,
}

/// The response to the [`TransactionRequest`] of the same name.
#[derive(Debug)]
pub enum TransactionResponse {
    Operation(Result<Success, TransactionError>),
    Describe(Option<TransactionValue>),
    List(Vec<Listing>),
    Summary(Summary),
    MarkersWritten,
}

/// The transaction coordinators of this broker. Cheap to clone.
#[derive(Clone)]
pub struct TransactionCoordinators {
    pub(super) router: Arc<Router<TransactionRequest, TransactionResponse>>,
    pub(super) stats: Arc<TransactionStats>,
    producer_ids: ProducerIds,
}

/// An operation that is in its coordinator's inbox.
pub struct PendingOperation {
    response: Result<PendingResponse<TransactionResponse>, ErrorCode>,
    /// What is needed to repeat an operation that may turn out to need a new producer id.
    repeat: Option<(TransactionCoordinators, Request)>,
}

impl TransactionCoordinators {
    pub(super) fn new(producer_ids: ProducerIds) -> TransactionCoordinators {
        let router = Arc::new(Router::new(TRANSACTION_STATE_TOPIC));
        TransactionCoordinators { router, stats: Arc::new(TransactionStats::new()), producer_ids }
    }

    /// The totals over all coordinators.
    pub fn stats(&self) -> &TransactionStats {
        &self.stats
    }

    /// Sends a request to the coordinator of `id`. As in Kafka, ids are hashed like group ids.
    pub async fn send(&self, id: &str, request: TransactionRequest) -> PendingResponse<TransactionResponse> {
        self.router.send(|partitions| partition_of(id, partitions), request).await
    }

    /// Sends a request to every coordinator.
    pub async fn broadcast(&self, request: &TransactionRequest) -> Vec<PendingResponse<TransactionResponse>> {
        self.router.broadcast(request).await
    }

    /// Sends an operation to the coordinator of `id`.
    pub async fn submit(&self, id: &str, operation: Operation) -> PendingOperation {
        // As in Kafka, any broker rejects an empty id.
        if id.is_empty() {
            return PendingOperation { response: Err(ErrorCode::InvalidRequest), repeat: None };
        }
        let may_need_id = matches!(operation, Operation::Init { .. } | Operation::End { .. });
        let request = Request { transactional_id: id.to_owned(), operation, new_producer_id: None };
        let repeat = may_need_id.then(|| (self.clone(), request.clone()));
        PendingOperation { response: Ok(self.send(id, TransactionRequest::Operation(request)).await), repeat }
    }
}

impl PendingOperation {
    /// Waits for the result. A fenced producer gets PRODUCER_FENCED, which old request versions lack.
    pub async fn result(self) -> Result<Success, ErrorCode> {
        let mut result = operation_result(self.response?).await?;
        if let (Err(TransactionError::NeedsProducerId), Some((coordinators, request))) =
            (&result, self.repeat)
        {
            let id = request.transactional_id.clone();
            let request = Request { new_producer_id: coordinators.producer_ids.next().await, ..request };
            result = operation_result(coordinators.send(&id, TransactionRequest::Operation(request)).await)
                .await?;
        }
        result.map_err(error_code)
    }
}

async fn operation_result(
    pending: PendingResponse<TransactionResponse>,
) -> Result<Result<Success, TransactionError>, ErrorCode> {
    match pending.response().await? {
        TransactionResponse::Operation(result) => Ok(result),
        other => unreachable!("unexpected response type from the coordinator: {other:?}"),
    }
}

fn error_code(error: TransactionError) -> ErrorCode {
    match error {
        TransactionError::InvalidId => ErrorCode::InvalidRequest,
        TransactionError::InvalidTimeout => ErrorCode::InvalidTransactionTimeout,
        TransactionError::ProducerIdMismatch => ErrorCode::InvalidProducerIdMapping,
        TransactionError::Fenced => ErrorCode::ProducerFenced,
        TransactionError::InvalidState => ErrorCode::InvalidTxnState,
        TransactionError::Concurrent => ErrorCode::ConcurrentTransactions,
        TransactionError::TooManyPartitions | TransactionError::MetadataLimitReached => {
            ErrorCode::PolicyViolation
        }
        // The controller has allocated no ids. Clients retry.
        TransactionError::NeedsProducerId => ErrorCode::CoordinatorLoadInProgress,
    }
}
