//! Converts between the share coordinator's operations and its five APIs (keys 83 to 87), for both the sender
//! and the receiver. All five list partitions by topic, for one group.

use super::state_client::{CALL_TIMEOUT, StateResult};
use crate::transactions::batch_sender::BatchEntry;
use ::coordinator::share_state::{
    DeliveryState, SharePartitionKey, StateBatch, StateChanges, StateOperation, StoredState,
};
use model::time::Duration;
use model::{PartitionIndex, PartitionKey, TopicId};
use protocol::messages::{
    delete_share_group_state as delete, initialize_share_group_state as initialize,
    read_share_group_state as read, read_share_group_state_summary as summary,
    write_share_group_state as write,
};
use protocol::{ErrorCode, Message, Request};
use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::ops::RangeInclusive;

/// A request to share coordinators.
pub trait StateRpc: Request<Response: Send> + Send + Sync + 'static {
    /// Builds a request from operations of this API's kind, sorted by partition.
    fn from_operations(group: &str, operations: &[(PartitionKey, StateOperation)]) -> Self;
    /// The group and the operations.
    fn into_operations(self) -> (String, Vec<(PartitionKey, StateOperation)>);
    /// Builds the response.
    fn response(results: &[(PartitionKey, StateResult)]) -> Self::Response;
    /// The results in a response.
    fn results(response: Self::Response) -> BTreeMap<PartitionKey, StateResult>;

    /// An operation for a batched request of this API.
    fn entry(key: SharePartitionKey, operation: StateOperation) -> Entry<Self> {
        Entry { key, operation, api: PhantomData }
    }
}

/// One operation in a batched request.
pub struct Entry<Q> {
    key: SharePartitionKey,
    operation: StateOperation,
    api: PhantomData<Q>,
}

impl<Q: StateRpc> BatchEntry for Entry<Q> {
    type Key = PartitionKey;
    type Result = StateResult;
    type Request = Q;

    const NAME: &'static str = "share-state";
    const VERSIONS: RangeInclusive<i16> = 0..=<Q as Message>::SCHEMA.versions.max;
    const TIMEOUT: Duration = CALL_TIMEOUT;

    fn key(&self) -> PartitionKey {
        self.key.partition
    }

    fn partition_count(&self) -> usize {
        match &self.operation {
            StateOperation::Write { changes, .. } => 1 + changes.batches.len(),
            _ => 1,
        }
    }

    fn may_share_request(&self, other: &Entry<Q>) -> bool {
        self.key.group == other.key.group
    }

    fn request(entries: Vec<Entry<Q>>) -> Q {
        let group = entries[0].key.group.clone();
        Q::from_operations(
            &group,
            &Vec::from_iter(entries.into_iter().map(|it| (it.key.partition, it.operation))),
        )
    }

    fn results(response: Q::Response) -> BTreeMap<PartitionKey, StateResult> {
        Q::results(response)
    }
}

/// Implements [`StateRpc`] from the conversions of one partition: of its operation in both directions, and of
/// its state in both directions.
macro_rules! state_rpc {
    ($api:ident: $request:ident, $topic:ident, $response:ident, $result:ident; $to:expr, $from:expr, $show:expr, $parse:expr) => {
        impl StateRpc for $api::$request {
            fn from_operations(group: &str, operations: &[(PartitionKey, StateOperation)]) -> Self {
                let to: fn(&StateOperation, &mut $api::PartitionData) = $to;
                let partition = |(key, operation): &(PartitionKey, StateOperation)| {
                    let mut data = $api::PartitionData::default();
                    data.partition = key.index.0;
                    to(operation, &mut data);
                    data
                };
                let topics = operations.chunk_by(|a, b| a.0.topic == b.0.topic).map(|all| $api::$topic {
                    topic_id: all[0].0.topic.0,
                    partitions: all.iter().map(partition).collect(),
                });
                Self { group_id: group.to_owned(), topics: topics.collect() }
            }

            fn into_operations(self) -> (String, Vec<(PartitionKey, StateOperation)>) {
                let from: fn($api::PartitionData) -> StateOperation = $from;
                let operations = self.topics.into_iter().flat_map(|topic| {
                    topic
                        .partitions
                        .into_iter()
                        .map(move |data| (key(topic.topic_id, data.partition), from(data)))
                });
                (self.group_id, operations.collect())
            }

            fn response(results: &[(PartitionKey, StateResult)]) -> $api::$response {
                let show: fn(&StoredState, &mut $api::PartitionResult) = $show;
                let partition = |(key, result): &(PartitionKey, StateResult)| {
                    let mut data = $api::PartitionResult { partition: key.index.0, ..Default::default() };
                    match result {
                        Ok(state) => show(state, &mut data),
                        Err(code) => {
                            (data.error_code, data.error_message) = (*code as i16, Some(code.to_string()))
                        }
                    }
                    data
                };
                let topics = results.chunk_by(|a, b| a.0.topic == b.0.topic).map(|all| $api::$result {
                    topic_id: all[0].0.topic.0,
                    partitions: all.iter().map(partition).collect(),
                });
                $api::$response { results: topics.collect() }
            }

            fn results(response: $api::$response) -> BTreeMap<PartitionKey, StateResult> {
                let parse: fn($api::PartitionResult) -> StoredState = $parse;
                let result = move |data: $api::PartitionResult| match ErrorCode::from_code(data.error_code) {
                    ErrorCode::None => Ok(parse(data)),
                    code => Err(code),
                };
                let results = response.results.into_iter().flat_map(|topic| {
                    topic
                        .partitions
                        .into_iter()
                        .map(move |data| (key(topic.topic_id, data.partition), result(data)))
                });
                results.collect()
            }
        }
    };
}

/// Converts state batches to those of an API's messages.
macro_rules! to_wire {
    ($api:ident, $batches:expr) => {
        Vec::from_iter($batches.iter().map(|batch| $api::StateBatch {
            first_offset: batch.first,
            last_offset: batch.last,
            delivery_state: batch.state as i8,
            delivery_count: batch.deliveries,
        }))
    };
}

/// Converts the state batches of a message.
macro_rules! from_wire {
    ($batches:expr) => {
        Vec::from_iter($batches.iter().map(|batch| StateBatch {
            first: batch.first_offset,
            last: batch.last_offset,
            state: DeliveryState::from_id(batch.delivery_state),
            deliveries: batch.delivery_count,
        }))
    };
}

state_rpc! {
    initialize: InitializeShareGroupStateRequest, InitializeStateData, InitializeShareGroupStateResponse,
        InitializeStateResult;
    |operation, data| if let StateOperation::Initialize { state_epoch, start_offset } = *operation {
        (data.state_epoch, data.start_offset) = (state_epoch, start_offset);
    },
    |data| StateOperation::Initialize { state_epoch: data.state_epoch, start_offset: data.start_offset },
    |_, _| (),
    |_| StoredState::NONE
}

state_rpc! {
    read: ReadShareGroupStateRequest, ReadStateData, ReadShareGroupStateResponse, ReadStateResult;
    |operation, data| if let StateOperation::Read { leader_epoch } = *operation {
        data.leader_epoch = leader_epoch;
    },
    |data| StateOperation::Read { leader_epoch: data.leader_epoch },
    |state, data| {
        (data.state_epoch, data.start_offset) = (state.state_epoch, state.start_offset);
        data.state_batches = to_wire!(read, state.batches);
    },
    |data| StoredState {
        state_epoch: data.state_epoch,
        start_offset: data.start_offset,
        batches: from_wire!(data.state_batches),
        ..StoredState::NONE
    }
}

state_rpc! {
    write: WriteShareGroupStateRequest, WriteStateData, WriteShareGroupStateResponse, WriteStateResult;
    |operation, data| if let StateOperation::Write { state_epoch, leader_epoch, changes } = operation {
        (data.state_epoch, data.leader_epoch) = (*state_epoch, *leader_epoch);
        (data.start_offset, data.delivery_complete_count) = (changes.start_offset, changes.complete_count);
        data.state_batches = to_wire!(write, changes.batches);
    },
    |data| StateOperation::Write {
        state_epoch: data.state_epoch,
        leader_epoch: data.leader_epoch,
        changes: StateChanges {
            start_offset: data.start_offset,
            complete_count: data.delivery_complete_count,
            batches: from_wire!(data.state_batches),
        },
    },
    |_, _| (),
    |_| StoredState::NONE
}

state_rpc! {
    delete: DeleteShareGroupStateRequest, DeleteStateData, DeleteShareGroupStateResponse, DeleteStateResult;
    |_, _| (),
    |_| StateOperation::Delete,
    |_, _| (),
    |_| StoredState::NONE
}

state_rpc! {
    summary: ReadShareGroupStateSummaryRequest, ReadStateSummaryData, ReadShareGroupStateSummaryResponse,
        ReadStateSummaryResult;
    |_, _| (),
    |_| StateOperation::Summary,
    |state, data| {
        (data.state_epoch, data.leader_epoch) = (state.state_epoch, state.leader_epoch);
        (data.start_offset, data.delivery_complete_count) = (state.start_offset, state.complete_count);
    },
    |data| StoredState {
        state_epoch: data.state_epoch,
        leader_epoch: data.leader_epoch,
        start_offset: data.start_offset,
        complete_count: data.delivery_complete_count,
        batches: Vec::new(),
    }
}

fn key(topic: model::Uuid, index: i32) -> PartitionKey {
    PartitionKey { topic: TopicId(topic), index: PartitionIndex(index) }
}
