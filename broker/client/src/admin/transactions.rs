//! Lists, describes and aborts transactions through their coordinators (KIP-664).

use super::routing::KEYS_PER_REQUEST;
use super::{Admin, AdminError, TopicPartition, check};
use futures_util::future::BoxFuture;
use protocol::messages::describe_transactions::{DescribeTransactionsRequest, TransactionState};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::list_transactions::ListTransactionsRequest;
use protocol::{ErrorCode, Request};
use std::collections::BTreeMap;

/// The state of a transaction that its producer has not yet committed or aborted.
const ONGOING: &str = "Ongoing";
/// The states of a transaction that holds back the last stable offset of its partitions.
pub const OPEN_TRANSACTION_STATES: &[&str] = &[ONGOING, "PrepareCommit", "PrepareAbort", "PrepareEpochFence"];
/// FindCoordinator's key type for a transactional ID.
const TRANSACTION_KEY: i8 = 1;

/// The transactional IDs of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TransactionList {
    /// The IDs that the client may describe, sorted.
    pub transactions: Vec<TransactionListing>,
    /// The brokers that did not list their IDs. Those are missing from `transactions`.
    pub failed_brokers: BTreeMap<i32, AdminError>,
}

/// A transactional ID in a list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionListing {
    /// The transactional ID.
    pub id: String,
    /// The ID of its current producer.
    pub producer_id: i64,
    /// The state as Kafka names it, such as `Ongoing`.
    pub state: String,
    /// The ID of the broker that coordinates it.
    pub coordinator: i32,
}

/// The current or most recent transaction of a transactional ID.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionDescription {
    /// The transactional ID.
    pub id: String,
    /// The state as Kafka names it.
    pub state: String,
    /// The ID of the broker that coordinates it.
    pub coordinator: i32,
    /// The ID of its current producer.
    pub producer_id: i64,
    /// The producer's epoch.
    pub producer_epoch: i16,
    /// The time after which the coordinator aborts an ongoing transaction.
    pub timeout_ms: i32,
    /// The time at which the transaction began, since the Unix epoch.
    pub start_ms: Option<i64>,
    /// The partitions that still need a marker, sorted. Topics that the client may not describe are missing.
    pub partitions: Vec<TopicPartition>,
}

impl TransactionDescription {
    /// Whether the transaction has begun, and some of its markers are not yet written.
    pub fn is_open(&self) -> bool {
        OPEN_TRANSACTION_STATES.contains(&self.state.as_str())
    }

    /// Whether the outcome is still undecided, so that the transaction can be aborted.
    pub fn is_ongoing(&self) -> bool {
        self.state == ONGOING
    }

    /// The time for which the transaction has been open at `now_ms`.
    pub fn open_ms(&self, now_ms: i64) -> Option<u64> {
        let start_ms = self.start_ms.filter(|_| self.is_open())?;
        Some(now_ms.saturating_sub(start_ms).max(0).unsigned_abs())
    }

    fn is_same_transaction(&self, other: &TransactionDescription) -> bool {
        (self.producer_id, self.producer_epoch, self.start_ms)
            == (other.producer_id, other.producer_epoch, other.start_ms)
    }
}

impl Admin {
    /// Lists the transactional IDs of all live brokers that are in one of `states` and have one of
    /// `producer_ids`. An empty filter matches everything.
    pub fn list_transactions<'a>(
        &'a mut self,
        states: &'a [&'a str],
        producer_ids: &'a [i64],
    ) -> BoxFuture<'a, Result<TransactionList, AdminError>> {
        Box::pin(async move {
            let request = ListTransactionsRequest {
                state_filters: states.iter().map(ToString::to_string).collect(),
                producer_id_filters: producer_ids.to_vec(),
                ..Default::default()
            };
            let mut list = TransactionList::default();
            for (coordinator, response) in self.call_all_brokers(&request).await? {
                match response.and_then(|response| check(response.error_code, None).map(|()| response)) {
                    Ok(response) => {
                        let listed =
                            response.transaction_states.into_iter().map(|listed| TransactionListing {
                                id: listed.transactional_id,
                                producer_id: listed.producer_id,
                                state: listed.transaction_state,
                                coordinator,
                            });
                        list.transactions.extend(listed);
                    }
                    Err(error) => drop(list.failed_brokers.insert(coordinator, error)),
                }
            }
            list.transactions.sort_by(|a, b| a.id.cmp(&b.id));
            // Two brokers may list an ID while its coordinator changes.
            list.transactions.dedup_by(|a, b| a.id == b.id);
            Ok(list)
        })
    }

    /// Describes listed transactions. The result has an entry for each transactional ID.
    pub fn describe_transactions<'a>(
        &'a mut self,
        listed: &'a [TransactionListing],
    ) -> BoxFuture<'a, BTreeMap<String, Result<TransactionDescription, AdminError>>> {
        Box::pin(async move {
            let mut by_coordinator: BTreeMap<i32, Vec<String>> = BTreeMap::new();
            for listing in listed {
                by_coordinator.entry(listing.coordinator).or_default().push(listing.id.clone());
            }
            let batches: Vec<(i32, &[String])> = by_coordinator
                .iter()
                .flat_map(|(broker, ids)| ids.chunks(KEYS_PER_REQUEST).map(|batch| (*broker, batch)))
                .collect();
            let request = |ids: &[String]| DescribeTransactionsRequest { transactional_ids: ids.to_vec() };
            let requests = batches.iter().map(|(broker, ids)| (*broker, request(ids))).collect();
            let mut results = BTreeMap::new();
            for (response, (broker, ids)) in self.call_brokers(requests).await.into_iter().zip(batches) {
                let error = response.as_ref().err().cloned().unwrap_or_else(AdminError::omitted);
                results.extend(ids.iter().map(|id| (id.clone(), Err(error.clone()))));
                for state in response.into_iter().flat_map(|response| response.transaction_states) {
                    results.insert(state.transactional_id.clone(), description(state, broker));
                }
            }
            results
        })
    }

    /// Describes one transactional ID. The error for an unknown one is TRANSACTIONAL_ID_NOT_FOUND.
    pub fn describe_transaction<'a>(
        &'a mut self,
        id: &'a str,
    ) -> BoxFuture<'a, Result<TransactionDescription, AdminError>> {
        Box::pin(async move {
            let mut retries = self.retries();
            loop {
                let request = DescribeTransactionsRequest { transactional_ids: vec![id.to_owned()] };
                let result =
                    self.call_transaction_coordinator(id, request).await.and_then(|(broker, response)| {
                        let state = response.transaction_states.into_iter().next();
                        description(state.ok_or_else(AdminError::omitted)?, broker)
                    });
                match result {
                    Err(error) if is_transient(&error) && retries.wait_for_next(&self.runtime).await => {}
                    result => return result,
                }
            }
        })
    }

    /// Aborts an ongoing transaction as a new producer with the same transactional ID does, which fences the
    /// current producer. The client needs Write on the transactional ID.
    ///
    /// It fails with INVALID_TXN_STATE if the transaction has ended since `seen` was described. The protocol
    /// has no conditional abort, so the producer may still commit between that check and the abort.
    pub fn abort_transaction<'a>(
        &'a mut self,
        seen: &'a TransactionDescription,
    ) -> BoxFuture<'a, Result<(), AdminError>> {
        Box::pin(async move {
            let mut retries = self.retries();
            let mut was_requested = false;
            loop {
                let current = self.describe_transaction(&seen.id).await?;
                if !current.is_ongoing() || !current.is_same_transaction(seen) {
                    if was_requested && !current.state.ends_with("Commit") {
                        return Ok(());
                    }
                    let words =
                        format!("the transaction has ended, and its ID is in state {}", current.state);
                    return Err(AdminError::Refused { code: ErrorCode::InvalidTxnState, words: Some(words) });
                }
                if was_requested && !retries.wait_for_next(&self.runtime).await {
                    return Err(AdminError::rejected(ErrorCode::RequestTimedOut));
                }
                let request = InitProducerIdRequest {
                    transactional_id: Some(seen.id.clone()),
                    transaction_timeout_ms: seen.timeout_ms,
                    ..Default::default()
                };
                let response = self.call_transaction_coordinator(&seen.id, request).await;
                match response.and_then(|(_, response)| check(response.error_code, None)) {
                    Err(error) if !is_transient(&error) => return Err(error),
                    // CONCURRENT_TRANSACTIONS is the usual response while the coordinator writes markers.
                    _ => was_requested = true,
                }
            }
        })
    }

    /// Looks up the coordinator of a transactional ID, and returns its ID and its response.
    async fn call_transaction_coordinator<Q: Request>(
        &mut self,
        id: &str,
        request: Q,
    ) -> Result<(i32, Q::Response), AdminError> {
        let lookup = FindCoordinatorRequest {
            key_type: TRANSACTION_KEY,
            coordinator_keys: vec![id.to_owned()],
            ..Default::default()
        };
        let found = self.call(&lookup).await?.coordinators.pop().ok_or_else(AdminError::omitted)?;
        check(found.error_code, found.error_message)?;
        let response = self.call_brokers(vec![(found.node_id, request)]).await.pop();
        Ok((found.node_id, response.ok_or_else(AdminError::omitted)??))
    }
}

fn description(state: TransactionState, coordinator: i32) -> Result<TransactionDescription, AdminError> {
    check(state.error_code, None)?;
    let partitions = state.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|partition| TopicPartition::new(&topic.topic, *partition))
    });
    let mut partitions: Vec<TopicPartition> = partitions.collect();
    partitions.sort_unstable();
    Ok(TransactionDescription {
        id: state.transactional_id,
        state: state.transaction_state,
        coordinator,
        producer_id: state.producer_id,
        producer_epoch: state.producer_epoch,
        timeout_ms: state.transaction_timeout_ms,
        start_ms: Some(state.transaction_start_time_ms).filter(|ms| *ms >= 0),
        partitions,
    })
}

/// Whether the coordinator is changing, or is busy with the same transactional ID.
fn is_transient(error: &AdminError) -> bool {
    use ErrorCode as E;
    matches!(
        error.code(),
        Some(
            E::NotCoordinator
                | E::CoordinatorNotAvailable
                | E::CoordinatorLoadInProgress
                | E::ConcurrentTransactions
        )
    )
}
