//! The request with which a broker reports replicas that lack records: AssignReplicasToDirs, with the
//! directory LOST.

use super::controller_channel::{ControllerChannel, ControllerTarget};
use super::lifecycle_error::{AttemptError, check, from_link_error, from_rejection, no_controller};
use controller::LoseReplicas;
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, DirectoryId, PartitionIndex, PartitionKey, TopicId};
use protocol::messages::assign_replicas_to_dirs::{
    AssignReplicasToDirsRequest, AssignReplicasToDirsResponse, RequestedDirectoryData,
    RequestedPartitionData, RequestedTopicData,
};

/// Timeout of a request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// Reports replicas to the controller. Returns those whose partition has a complete leader.
pub(crate) async fn report(
    channel: &mut ControllerChannel,
    (broker, epoch): (BrokerId, BrokerEpoch),
    keys: &[PartitionKey],
) -> Result<Vec<PartitionKey>, AttemptError> {
    if let ControllerTarget::Local(metadata) = channel.controller().ok_or_else(no_controller)? {
        let request = LoseReplicas { broker, epoch, partitions: keys.iter().copied().collect() };
        let outcomes = metadata.lose_replicas(request).await.map_err(from_rejection)?;
        return Ok(outcomes.into_iter().filter(|(_, it)| it.is_ok()).map(|(key, _)| key).collect());
    }
    assign_remotely(channel, (broker, epoch), [(DirectoryId::LOST, keys)].into_iter()).await
}

/// Sends AssignReplicasToDirs to another node. Returns the partitions without an error.
pub(super) async fn assign_remotely(
    channel: &mut ControllerChannel,
    (broker, epoch): (BrokerId, BrokerEpoch),
    directories: impl Iterator<Item = (DirectoryId, &[PartitionKey])>,
) -> Result<Vec<PartitionKey>, AttemptError> {
    let Some(ControllerTarget::Remote(link)) = channel.controller() else { return Err(no_controller()) };
    let topic = |keys: &[PartitionKey]| RequestedTopicData {
        topic_id: keys[0].topic.0,
        partitions: keys.iter().map(|key| RequestedPartitionData { partition_index: key.index.0 }).collect(),
    };
    let directory = |(id, keys): (DirectoryId, &[PartitionKey])| RequestedDirectoryData {
        id: id.0,
        topics: keys.chunk_by(|one, next| one.topic == next.topic).map(topic).collect(),
    };
    let directories = directories.map(directory).collect();
    let request = AssignReplicasToDirsRequest { broker_id: broker.0, broker_epoch: epoch.0, directories };
    let deadline = link.deadline(REQUEST_TIMEOUT);
    let response = link.call(0..=0, deadline, |_| Some(request)).await;
    let (_, response) = response.inspect_err(|_| channel.request_failed()).map_err(from_link_error)?;
    accepted(&response)
}

/// The partitions that have no error in the response.
fn accepted(response: &AssignReplicasToDirsResponse) -> Result<Vec<PartitionKey>, AttemptError> {
    check(response.error_code)?;
    let mut keys = Vec::new();
    for topic in response.directories.iter().flat_map(|directory| &directory.topics) {
        let indexes = topic.partitions.iter().filter(|it| it.error_code == 0).map(|it| it.partition_index);
        keys.extend(
            indexes
                .map(|index| PartitionKey { topic: TopicId(topic.topic_id), index: PartitionIndex(index) }),
        );
    }
    Ok(keys)
}

#[cfg(test)]
#[path = "lost_replicas_test.rs"]
mod tests;
