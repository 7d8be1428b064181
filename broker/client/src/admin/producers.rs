//! Describes the producers of partitions, and finds and aborts hanging transactions (KIP-664).
//!
//! A transaction hangs if a partition has it open and no coordinator will write its marker. The search reads
//! the partitions, then the coordinators, then the partitions again. A coordinator keeps a partition in a
//! transaction until the marker is written. So a transaction that is open at the same offset before and after
//! the coordinator has denied it did not merely end during the search.

use super::routing::{Batched, Parsed, by_topic};
use super::{
    Admin, AdminError, PerPartition, TopicDescription, TopicPartition, TransactionDescription, check,
};
use futures_util::future::BoxFuture;
use model::CollectByInsert;
use protocol::ErrorCode;
use protocol::messages::describe_producers::{
    DescribeProducersRequest, DescribeProducersResponse, TopicRequest,
};
use protocol::messages::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest, WriteTxnMarkersResponse,
};
use std::collections::{BTreeMap, BTreeSet};

/// The time since its last write after which the transaction of an unlisted producer counts as hanging: the
/// default of `transaction.max.timeout.ms`. Coordinators do not list the IDs that a client may not describe.
const UNLISTED_IDLE_MS: i64 = 15 * 60 * 1000;

/// What a partition's leader knows about a producer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ActiveProducer {
    /// The producer ID.
    pub id: i64,
    /// The producer's epoch.
    pub epoch: i16,
    /// The timestamp of its last batch, or -1 if it is unknown.
    pub last_timestamp_ms: i64,
    /// The epoch of the coordinator that wrote its last marker, or -1 if there is none.
    pub coordinator_epoch: i32,
    /// The first offset of its open transaction.
    pub transaction_start: Option<i64>,
}

/// A transaction that a partition has open, and that no coordinator will end.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HangingTransaction {
    /// The partition.
    pub partition: TopicPartition,
    /// The transaction's first offset.
    pub start_offset: i64,
    /// The producer that began it.
    pub producer: ActiveProducer,
    /// The producer's transactional ID, or `None` if no coordinator lists it to this client.
    pub transactional_id: Option<String>,
}

/// The result of a search for hanging transactions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HangingSearch {
    /// The hanging transactions, sorted by partition.
    pub hanging: Vec<HangingTransaction>,
    /// The partitions that may have further ones, each with the reason why the search could not tell.
    pub unchecked: BTreeMap<TopicPartition, AdminError>,
}

/// What the coordinators know about some producers.
#[derive(Default)]
struct Coordinators {
    by_producer: BTreeMap<i64, Result<TransactionDescription, AdminError>>,
    /// The error of a broker that did not list its transactional IDs.
    failure: Option<AdminError>,
}

impl Admin {
    /// The active producers of each partition. The client needs Read on the topics.
    pub fn describe_producers<'a>(
        &'a mut self,
        partitions: &'a [TopicPartition],
    ) -> BoxFuture<'a, Result<PerPartition<Vec<ActiveProducer>>, AdminError>> {
        Box::pin(async move {
            self.describe_producers_in(partitions.iter().cloned().collect_by_insert(), None).await
        })
    }

    async fn describe_producers_in(
        &mut self,
        partitions: BTreeSet<TopicPartition>,
        known: Option<&[TopicDescription]>,
    ) -> Result<PerPartition<Vec<ActiveProducer>>, AdminError> {
        let build = |partitions: &[TopicPartition]| DescribeProducersRequest {
            topics: by_topic(
                partitions,
                |at| at.partition,
                |name, partition_indexes| TopicRequest { name, partition_indexes },
            ),
        };
        let call = Batched { newest_version: i16::MAX, build: &build, parse: &active_producers };
        self.call_leaders(partitions, known, &call).await
    }

    /// Searches all partitions of `topics`, which are sorted by name, for hanging transactions.
    pub fn find_hanging_transactions<'a>(
        &'a mut self,
        topics: &'a [TopicDescription],
    ) -> BoxFuture<'a, Result<HangingSearch, AdminError>> {
        Box::pin(async move {
            let partitions = topics.iter().flat_map(TopicDescription::topic_partitions).collect_by_insert();
            self.find_hanging_in(partitions, Some(topics)).await
        })
    }

    async fn find_hanging_in(
        &mut self,
        partitions: BTreeSet<TopicPartition>,
        known: Option<&[TopicDescription]>,
    ) -> Result<HangingSearch, AdminError> {
        let mut search = HangingSearch::default();
        let before = search.open_transactions(self.describe_producers_in(partitions, known).await?);
        if before.is_empty() {
            return Ok(search);
        }
        let coordinators =
            self.coordinators_of(before.iter().map(|open| open.producer.id).collect_by_insert()).await?;
        let partitions = before.iter().map(|open| open.partition.clone()).collect_by_insert();
        let after = search.open_transactions(self.describe_producers_in(partitions, known).await?);
        search.compare(&before, &coordinators, after, self.runtime.wall_ms());
        Ok(search)
    }

    async fn coordinators_of(&mut self, producers: BTreeSet<i64>) -> Result<Coordinators, AdminError> {
        let mut list = self.list_transactions(&[], &Vec::from_iter(producers)).await?;
        let mut described = self.describe_transactions(&list.transactions).await;
        let by_producer = list.transactions.iter().map(|listed| {
            (listed.producer_id, described.remove(&listed.id).unwrap_or_else(|| Err(AdminError::omitted())))
        });
        let failure = list.failed_brokers.pop_first().map(|(_, error)| error);
        Ok(Coordinators { by_producer: by_producer.collect_by_insert(), failure })
    }

    /// The hanging transaction that starts at an offset. Fails with INVALID_TXN_STATE if there is none.
    pub fn hanging_transaction<'a>(
        &'a mut self,
        partition: &'a TopicPartition,
        start_offset: i64,
    ) -> BoxFuture<'a, Result<HangingTransaction, AdminError>> {
        Box::pin(async move {
            let mut search = self.find_hanging_in(BTreeSet::from([partition.clone()]), None).await?;
            let found = search.hanging.into_iter().find(|hanging| hanging.start_offset == start_offset);
            found.ok_or_else(|| match search.unchecked.pop_first() {
                Some((_, error)) => error.about(partition),
                None => {
                    let words =
                        format!("{partition} has no hanging transaction that starts at {start_offset}");
                    AdminError::Refused { code: ErrorCode::InvalidTxnState, words: Some(words) }
                }
            })
        })
    }

    /// Writes an abort marker for a hanging transaction. The client needs Alter on the cluster.
    pub fn abort_hanging_transaction<'a>(
        &'a mut self,
        hanging: &'a HangingTransaction,
    ) -> BoxFuture<'a, Result<(), AdminError>> {
        Box::pin(async move {
            let HangingTransaction { partition, producer, .. } = hanging;
            let topic = WritableTxnMarkerTopic {
                name: partition.topic.clone(),
                partition_indexes: vec![partition.partition],
            };
            let marker = WritableTxnMarker {
                producer_id: producer.id,
                producer_epoch: producer.epoch,
                transaction_result: false,
                topics: vec![topic],
                // The leader accepts this epoch, and it does not fence the producer's coordinator.
                coordinator_epoch: producer.coordinator_epoch.max(0),
                ..Default::default()
            };
            let build = |_: &[TopicPartition]| WriteTxnMarkersRequest { markers: vec![marker.clone()] };
            let parse = |response: WriteTxnMarkersResponse| {
                let topics = response.markers.into_iter().flat_map(|marker| marker.topics);
                let results = topics.flat_map(|topic| topic.partitions);
                results.map(|result| (partition.clone(), check(result.error_code, None))).collect()
            };
            let call = Batched { newest_version: i16::MAX, build: &build, parse: &parse };
            let mut results = self.call_leaders(BTreeSet::from([partition.clone()]), None, &call).await?;
            results.pop_first().ok_or_else(AdminError::omitted)?.1
        })
    }
}

impl HangingSearch {
    /// The open transactions in a response, each of which may be hanging. Records the failed partitions.
    fn open_transactions(&mut self, described: PerPartition<Vec<ActiveProducer>>) -> Vec<HangingTransaction> {
        let mut open = Vec::new();
        for (partition, producers) in described {
            match producers {
                Ok(producers) => open.extend(producers.into_iter().filter_map(|producer| {
                    let (partition, start_offset) = (partition.clone(), producer.transaction_start?);
                    Some(HangingTransaction { partition, start_offset, producer, transactional_id: None })
                })),
                Err(error) => drop(self.unchecked.insert(partition, error)),
            }
        }
        open
    }

    /// Records the transactions that were open before and after the coordinators responded, and that no
    /// coordinator has.
    fn compare(
        &mut self,
        before: &[HangingTransaction],
        coordinators: &Coordinators,
        after: Vec<HangingTransaction>,
        now_ms: i64,
    ) {
        let before: BTreeSet<_> =
            before.iter().map(|open| (&open.partition, open.start_offset)).collect_by_insert();
        for open in after {
            if !before.contains(&(&open.partition, open.start_offset)) {
                continue;
            }
            match (coordinators.by_producer.get(&open.producer.id), &coordinators.failure) {
                (Some(Ok(known)), _) if known.is_open() && known.partitions.contains(&open.partition) => {}
                (Some(Ok(known)), _) => {
                    self.hanging
                        .push(HangingTransaction { transactional_id: Some(known.id.clone()), ..open });
                }
                (Some(Err(error)), _) | (None, Some(error)) => {
                    self.unchecked.insert(open.partition, error.clone());
                }
                (None, None) if now_ms.saturating_sub(open.producer.last_timestamp_ms) > UNLISTED_IDLE_MS => {
                    self.hanging.push(open);
                }
                (None, None) => {}
            }
        }
    }
}

fn active_producers(response: DescribeProducersResponse) -> Parsed<TopicPartition, Vec<ActiveProducer>> {
    let mut parsed = Vec::new();
    for topic in response.topics {
        for at in topic.partitions {
            let producers = at.active_producers.iter().map(|state| ActiveProducer {
                id: state.producer_id,
                epoch: state.producer_epoch.try_into().unwrap_or(-1),
                last_timestamp_ms: state.last_timestamp,
                coordinator_epoch: state.coordinator_epoch,
                transaction_start: Some(state.current_txn_start_offset).filter(|offset| *offset >= 0),
            });
            let result = check(at.error_code, at.error_message).map(|()| producers.collect());
            parsed.push((TopicPartition::new(&topic.name, at.partition_index), result));
        }
    }
    parsed
}

#[cfg(test)]
#[path = "producers_test.rs"]
mod tests;
