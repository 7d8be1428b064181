//! Describes the metadata records with which an administrator can lose records, copies of them, or access to
//! them.

use super::Quoted;
use controller::{ClusterImage, ResourceKind};
use model::{BrokerId, PartitionIndex, TopicId};
use protocol::ApiKey;
use records::metadata::{ClientQuotaRecord, ConfigRecord, MetadataRecord, PartitionChangeRecord};

/// The event and its fields, if the record is such a change. `image` is the state before the request.
pub(super) fn describe(
    image: &ClusterImage,
    record: &MetadataRecord,
    api: ApiKey,
) -> Option<(&'static str, String)> {
    Some(match record {
        MetadataRecord::RemoveTopic(record) => {
            let topic = image.topic(TopicId(record.topic_id))?;
            ("deleted topic", format!("topic={} topic_id={}", Quoted(&topic.name), record.topic_id))
        }
        MetadataRecord::Config(record) => config(image, record)?,
        MetadataRecord::ClientQuota(record) => quota(record),
        MetadataRecord::PartitionChange(record) => partition(image, record, api)?,
        MetadataRecord::UnregisterBroker(record) => {
            ("unregistered broker", format!("broker={}", record.broker_id))
        }
        MetadataRecord::UnregisterController(record) => {
            ("unregistered controller", format!("controller={}", record.controller_id))
        }
        MetadataRecord::FeatureLevel(record) => {
            ("set feature", format!("feature={} level={}", Quoted(&record.name), record.feature_level))
        }
        _ => return None,
    })
}

/// A config of a group or of an existing topic. None of them is a secret.
fn config(image: &ClusterImage, record: &ConfigRecord) -> Option<(&'static str, String)> {
    let ConfigRecord { resource_type, resource_name, name, value } = record;
    let (kind, set, deleted) = match ResourceKind::from_code(*resource_type)? {
        ResourceKind::Topic if image.topic_named(resource_name).is_some() => {
            ("topic", "set topic config", "deleted topic config")
        }
        ResourceKind::Group => ("group", "set group config", "deleted group config"),
        _ => return None,
    };
    let fields = format!("{kind}={} config={}", Quoted(resource_name), Quoted(name));
    Some(match value {
        Some(value) => (set, format!("{fields} value={}", Quoted(value))),
        None => (deleted, fields),
    })
}

fn quota(ClientQuotaRecord { entity, key, value, remove }: &ClientQuotaRecord) -> (&'static str, String) {
    let parts = entity.iter().map(|part| match &part.entity_name {
        Some(name) => format!("{}={}", part.entity_type, Quoted(name)),
        None => format!("{}=default", part.entity_type),
    });
    let fields = format!("{} quota={}", parts.collect::<Vec<_>>().join(" "), Quoted(key));
    if *remove { ("deleted quota", fields) } else { ("set quota", format!("{fields} value={value}")) }
}

/// A reassignment, or the election of a leader that is neither in the ISR nor eligible.
fn partition(
    image: &ClusterImage,
    record: &PartitionChangeRecord,
    api: ApiKey,
) -> Option<(&'static str, String)> {
    let topic = image.topic(TopicId(record.topic_id))?;
    let before = topic.partition(PartitionIndex(record.partition_id))?;
    let fields = format!("topic={} partition={}", Quoted(&topic.name), record.partition_id);
    let leader = BrokerId(record.leader);
    if leader.0 >= 0 && !before.isr.contains(&leader) && !before.elr.contains(&leader) {
        return Some(("elected unclean leader", format!("{fields} leader={leader}")));
    }
    let ids = |brokers: &[BrokerId]| brokers.iter().map(|id| id.0).collect::<Vec<_>>();
    let (old, removing) = (ids(&before.replicas), ids(&before.removing));
    let removing = record.removing_replicas.as_ref().unwrap_or(&removing);
    let new: Vec<_> =
        record.replicas.as_ref().unwrap_or(&old).iter().filter(|id| !removing.contains(id)).collect();
    (api == ApiKey::AlterPartitionReassignments)
        .then(|| ("reassigned partition", format!("{fields} from={old:?} to={new:?}")))
}
