//! The records that a share group has in flight in the partitions that this broker leads.

use crate::context::Context;
use crate::security::Access;
use inspection::PartitionInFlight;
use model::security::{AclOperation, ResourceType};

/// Leaves out the topics that the user may not describe.
pub(super) async fn local(context: &Context, access: &Access, group: &str) -> Vec<PartitionInFlight> {
    let Some(service) = context.shares.started() else { return Vec::new() };
    let summaries = service.summaries(|key| &*key.group == group).await;
    let image = context.image();
    let partitions = summaries.into_iter().filter_map(|(key, summary, _)| {
        let topic = &image.topic(key.partition.topic)?.name;
        access.allows(AclOperation::Describe, ResourceType::Topic, topic).then(|| PartitionInFlight {
            topic: topic.to_string(),
            partition: key.partition.index.0,
            acquired: summary.acquired,
            released: summary.released,
            by_deliveries: summary.by_deliveries.into_iter().collect(),
        })
    });
    partitions.collect()
}
