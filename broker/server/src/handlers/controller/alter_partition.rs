//! AlterPartition (key 56): a leader proposes an ISR change to the active controller (KIP-497).
//!
//! * Versions 2 and up, by topic ID. From version 3 on, each ISR member has its broker epoch (KIP-903).
//! * A broker epoch other than the registered one fails the whole request with STALE_BROKER_EPOCH. All other
//!   errors are per partition. Changes are committed before the response is sent.

use crate::context::Context;
use crate::handlers::common::{
    Outcome, RequestContext, RequestError, check_entry_count, encode_controller_response,
};
use controller::{AlterOutcome, AlterPartition, AlterPartitions, LeaderRecovery};
use kraft::error_codes;
use model::{BrokerEpoch, BrokerId, LeaderEpoch, PartitionEpoch, PartitionIndex, PartitionKey, TopicId};
use protocol::messages::alter_partition::{
    AlterPartitionRequest, AlterPartitionResponse, AnsweredPartitionData, AnsweredTopicData,
    RequestedPartitionData,
};
use std::sync::Arc;

/// The first version with the broker epochs of the ISR members.
const HAS_EPOCHS: i16 = 3;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: AlterPartitionRequest,
) -> Result<Outcome, RequestError> {
    check_entry_count(request.topics.iter().map(|topic| topic.partitions.len()))?;
    let mut partitions = Vec::new();
    for topic in request.topics {
        let requested = |partition| partition_change(TopicId(topic.topic_id), partition, request_ctx.version);
        partitions.extend(topic.partitions.into_iter().map(requested));
    }
    let requested = AlterPartitions {
        leader: BrokerId(request.broker_id),
        epoch: BrokerEpoch(request.broker_epoch),
        partitions,
    };
    let outcome = context.metadata.alter_partitions(requested).await;
    let not_controller = error_codes::is_not_controller(&outcome);
    let response = match outcome {
        Ok(outcomes) => AlterPartitionResponse { topics: topics(outcomes), ..Default::default() },
        Err(rejected) => AlterPartitionResponse {
            error_code: error_codes::controller(rejected.reason) as i16,
            ..Default::default()
        },
    };
    Ok(Outcome::Ready(encode_controller_response(&request_ctx, &response, not_controller)))
}

fn partition_change(topic: TopicId, partition: RequestedPartitionData, version: i16) -> AlterPartition {
    let isr = if version >= HAS_EPOCHS {
        let member = |epoch: i64| Some(epoch).filter(|epoch| *epoch >= 0).map(BrokerEpoch);
        let members = partition.new_isr_with_epochs.iter();
        members.map(|state| (BrokerId(state.broker_id), member(state.broker_epoch))).collect()
    } else {
        partition.new_isr.iter().map(|id| (BrokerId(*id), None)).collect()
    };
    AlterPartition {
        key: PartitionKey { topic, index: PartitionIndex(partition.partition_index) },
        leader_epoch: LeaderEpoch(partition.leader_epoch),
        partition_epoch: PartitionEpoch(partition.partition_epoch),
        isr,
        recovery: match partition.leader_recovery_state {
            0 => LeaderRecovery::Recovered,
            _ => LeaderRecovery::Recovering,
        },
    }
}

/// The outcomes by topic, in the order of the request.
fn topics(outcomes: Vec<AlterOutcome>) -> Vec<AnsweredTopicData> {
    let mut topics: Vec<AnsweredTopicData> = Vec::new();
    for (key, outcome) in outcomes {
        if topics.last().is_none_or(|last| last.topic_id != key.topic.0) {
            topics.push(AnsweredTopicData { topic_id: key.topic.0, partitions: Vec::new() });
        }
        let partition_index = key.index.0;
        let partition_response = match outcome {
            Ok(altered) => AnsweredPartitionData {
                partition_index,
                error_code: 0,
                leader_id: altered.leader.0,
                leader_epoch: altered.leader_epoch.0,
                isr: altered.isr.iter().map(|id| id.0).collect(),
                leader_recovery_state: i8::from(altered.recovery == LeaderRecovery::Recovering),
                partition_epoch: altered.partition_epoch.0,
            },
            Err(rejected) => AnsweredPartitionData {
                partition_index,
                error_code: error_codes::controller(rejected.reason) as i16,
                ..AnsweredPartitionData::default()
            },
        };
        topics.last_mut().expect("just pushed").partitions.push(partition_response);
    }
    topics
}
