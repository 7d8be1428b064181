//! OffsetForLeaderEpoch (key 23): where an epoch ends in the leader's log, for consumers whose leader has changed (KIP-320).
//!
//! * Versions 2 to 4. The answer is the last epoch of the log up to the one that was asked for, and one past its last offset:
//!   the end of the log for the latest one, committed or not, as in Kafka. For an epoch that is newer than all of them, and
//!   for -1, both are -1, which is no error.
//! * Only a leader answers, and only in the epoch that the sender names, if it names one.
//! * Whoever asks for a later epoch than its leader's has heard of another one. Unless this broker is sure to know of all there are, it
//!   says UNKNOWN_LEADER_EPOCH: told that there is no such epoch, consumers begin anew.
//! * Beyond Kafka: of a partition without a leader any replica tells where its records end, to whoever names that epoch and asks as
//!   replica -2, from version 3 on. So the controller compares logs (`metadata/recoveries.rs`).
//! * A partition that is named twice is answered twice.

use super::offset_queries::OffsetQueries;
use crate::context::Context;
use crate::handlers::common::RequestContext;
use crate::handlers::common::RequestError;
use crate::handlers::common::check_named;
use crate::handlers::common::find_topic;
use crate::handlers::common::{Answered, Outcome, encode};
use crate::shard::fetch::offset_messages::{Asker, Listing, Target};
use controller::{ClusterImage, Topic};
use model::{LeaderEpoch, PartitionIndex, PartitionKey, Uuid};
use protocol::ErrorCode;
use protocol::messages::offset_for_leader_epoch::{
    DEBUGGER, EpochEndOffset, OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse,
    OffsetForLeaderPartition, OffsetForLeaderTopicResult,
};
use std::sync::Arc;

pub(crate) async fn apply(
    context: &Arc<Context>,
    asked: RequestContext,
    request: OffsetForLeaderEpochRequest,
) -> Result<Outcome, RequestError> {
    check_named(request.topics.iter().map(|topic| topic.partitions.len()))?;
    if !asks_for_later(&context.image(), &request) {
        return Ok(Outcome::Ready(answer(context, &asked, request, true).await));
    }
    let context = context.clone();
    Ok(Outcome::Later(Box::pin(async move {
        let is_current = context.is_current(asked.arrived).await;
        answer(&context, &asked, request, is_current).await
    })))
}

/// Whether somebody asks for an epoch that has not begun, as far as is known here.
fn asks_for_later(image: &ClusterImage, request: &OffsetForLeaderEpochRequest) -> bool {
    request.topics.iter().any(|topic| {
        let known = find_topic(image, &topic.topic, Uuid::ZERO);
        let later = |wanted: &OffsetForLeaderPartition| {
            let partition = known.and_then(|known| known.partitions.get(&PartitionIndex(wanted.partition)));
            partition.is_some_and(|partition| wanted.leader_epoch > partition.leader_epoch.0)
        };
        topic.partitions.iter().any(later)
    })
}

/// `is_current`: whether an epoch that is not known here is none.
async fn answer(
    context: &Context,
    asked: &RequestContext,
    request: OffsetForLeaderEpochRequest,
    is_current: bool,
) -> Answered {
    let image = context.image();
    let mut topics: Vec<OffsetForLeaderTopicResult> = Vec::with_capacity(request.topics.len());
    let mut queries = OffsetQueries::new(context, Asker::Consumer);
    let mut comparisons = OffsetQueries::new(context, Asker::Debugger);
    let compares = asked.version >= 3 && request.replica_id == DEBUGGER;
    for topic in request.topics {
        let known = find_topic(&image, &topic.topic, Uuid::ZERO);
        let mut partitions = Vec::with_capacity(topic.partitions.len());
        for wanted in topic.partitions {
            let index = PartitionIndex(wanted.partition);
            let known = known.filter(|topic| topic.partitions.contains_key(&index));
            let later = |topic: &Topic| wanted.leader_epoch > topic.partitions[&index].leader_epoch.0;
            let error = match known {
                None => ErrorCode::UnknownTopicOrPartition,
                Some(topic) if !is_current && later(topic) => ErrorCode::UnknownLeaderEpoch,
                Some(topic) => {
                    let key = PartitionKey { topic: topic.id, index };
                    let (current, up_to) =
                        (LeaderEpoch(wanted.current_leader_epoch), LeaderEpoch(wanted.leader_epoch));
                    let (place, partition) = ((topics.len(), partitions.len()), &topic.partitions[&index]);
                    if compares && partition.leader.is_none() && partition.leader_epoch == current {
                        comparisons.push(context, place, key, current, Target::RecordsUpTo(up_to));
                    } else {
                        queries.push(context, place, key, current, Target::EndOf(up_to));
                    }
                    // Stands only if the shard is gone.
                    ErrorCode::KafkaStorageError
                }
            };
            partitions.push(EpochEndOffset {
                error_code: error as i16,
                partition: index.0,
                ..EpochEndOffset::default()
            });
        }
        topics.push(OffsetForLeaderTopicResult { topic: topic.topic, partitions });
    }
    for ((topic, partition), result) in
        queries.ask(context).await.into_iter().chain(comparisons.ask(context).await)
    {
        tell(&mut topics[topic].partitions[partition], result);
    }
    let response = OffsetForLeaderEpochResponse { topics, ..OffsetForLeaderEpochResponse::default() };
    encode(asked, &response, Vec::new())
}

/// Writes down what a shard found.
fn tell(answer: &mut EpochEndOffset, result: Result<Listing, ErrorCode>) {
    answer.error_code = match result {
        Ok(Listing::Known(found)) => {
            if let Some(end) = found {
                (answer.leader_epoch, answer.end_offset) = (end.epoch.0, end.offset.0);
            }
            ErrorCode::None as i16
        }
        Ok(Listing::Search(_)) => unreachable!("ends of epochs are known"),
        Err(code) => code as i16,
    };
}

#[cfg(test)]
#[path = "offset_for_leader_epoch_test.rs"]
mod tests;
