//! Finds, validates and creates the dead-letter topic of a group.

use super::Failure::{self, Permanent, Retriable};
use crate::share::ShareService;
use ::coordinator::share_state::SharePartitionKey;
use controller::features::SHARE_VERSION;
use controller::{ClusterImage, ConfigResource, check_topic_name};
use model::config::{BrokerSettings, DeadLetterConfig};
use model::{BrokerId, PartitionIndex, PartitionKey};
use protocol::messages::create_topics::{CreatableTopic, CreatableTopicConfig, CreateTopicsRequest};
use tracing::warn;

/// The first level of `share.version` with dead letters.
const DEAD_LETTERS_FROM: i16 = 2;

/// Where the dead letters of one share-partition go.
pub(super) struct Destination {
    pub(super) topic: String,
    pub(super) partition: PartitionKey,
    pub(super) leader: BrokerId,
    /// The topic's `max.message.bytes`.
    pub(super) batch_bytes_max: usize,
    pub(super) copies_records: bool,
}

impl ShareService {
    pub(in crate::share) fn supports_dead_letters(image: &ClusterImage) -> bool {
        image.feature_level(SHARE_VERSION) >= DEAD_LETTERS_FROM
    }

    /// Whether the group's records get a dead letter before they are archived.
    pub(in crate::share) fn has_dead_letters(&self, image: &ClusterImage, key: &SharePartitionKey) -> bool {
        if self.dead_letter_config(image, &key.group).is_none() {
            return false;
        }
        let is_enabled = Self::supports_dead_letters(image);
        if !is_enabled && self.dead_letter_group(&key.group).drop_warning.allows(self.tasks.now()) {
            warn!(group = ?key.group, "the dead-letter topic of a share group is unused until share.version is 2");
        }
        is_enabled
    }

    pub(super) fn dead_letter_config(&self, image: &ClusterImage, group: &str) -> Option<DeadLetterConfig> {
        let BrokerSettings { node_id, given, .. } = &self.settings;
        DeadLetterConfig::resolve(&image.layers_of(&ConfigResource::group(group), *node_id, given))
    }

    /// As in Kafka, the partition is that of the record, modulo the partitions of the dead-letter topic.
    pub(super) async fn destination(&self, key: &SharePartitionKey) -> Result<Destination, Failure> {
        let BrokerSettings { node_id, given, .. } = &self.settings;
        let DeadLetterConfig { topic: name, copies_records, prefix, creates_topic } = self
            .dead_letter_config(&self.image.load(), &key.group)
            .ok_or_else(|| Permanent("the group no longer has a dead-letter topic".to_owned()))?;
        if name.starts_with("__") || check_topic_name(&name).is_err() {
            return Err(Permanent(format!("{name:?} is not a valid name for a dead-letter topic")));
        }
        if !name.starts_with(&prefix) {
            return Err(Permanent(format!("the name of topic {name} lacks the prefix {prefix:?}")));
        }
        if creates_topic && self.image.load().topic_named(&name).is_none() {
            self.dead_letters.local.create_topics(creation(&name)).await;
        }
        let image = self.image.load();
        let topic = image.topic_named(&name).ok_or_else(|| match creates_topic {
            true => Retriable(format!(
                "the active controller has not created topic {name}; check default.replication.factor, the \
                 ACLs of the brokers, and topics with a colliding name"
            )),
            false => Permanent(format!("topic {name} does not exist")),
        })?;
        if !DeadLetterConfig::is_enabled_for(&image.layers(&name, *node_id, given)) {
            return Err(Permanent(format!("topic {name} lacks {}=true", DeadLetterConfig::TOPIC_ENABLE)));
        }
        let index = PartitionIndex(key.partition.index.0 % topic.partitions.len().max(1) as i32);
        let leader = topic.partition(index).and_then(|partition| partition.leader);
        Ok(Destination {
            partition: PartitionKey { topic: topic.id, index },
            leader: leader.ok_or_else(|| Retriable(format!("{name}-{index} has no leader")))?,
            batch_bytes_max: image.topic_config(&name, *node_id, given).max_message_bytes as usize,
            topic: name,
            copies_records,
        })
    }
}

fn creation(name: &str) -> CreateTopicsRequest {
    let configs = [(DeadLetterConfig::TOPIC_ENABLE, "true"), ("message.timestamp.type", "CreateTime")]
        .map(|(name, value)| CreatableTopicConfig { name: name.to_owned(), value: Some(value.to_owned()) });
    let topic = CreatableTopic {
        name: name.to_owned(),
        num_partitions: -1,
        replication_factor: -1,
        configs: configs.into(),
        ..CreatableTopic::default()
    };
    CreateTopicsRequest { topics: vec![topic], ..CreateTopicsRequest::default() }
}
