//! Replays the committed metadata, so that the model knows each topic before any broker does.

use bytes::Bytes;
use controller::{Changes, ClusterImage, ConfigResource, Topic};
use model::config::Overrides;
use model::time::Duration;
use model::{BrokerId, ClusterId, Offset};
use records::batch::{BatchHeader, split};
use std::collections::BTreeMap;

/// The share coordinator deletes the records of this topic that it no longer needs. I92 checks the result.
const SHARE_STATE_TOPIC: &str = "__share_group_state";

#[derive(Debug)]
pub(super) struct Catalog {
    /// The brokers' static configs.
    pub(super) defaults: Overrides,
    pub(super) image: ClusterImage,
    /// The offset up to which the image is replayed.
    end: Offset,
    /// Each node's batches from that offset on, by their base offsets.
    uncommitted: BTreeMap<BrokerId, BTreeMap<Offset, (BatchHeader, Bytes)>>,
}

/// What the configs of a topic permit. A broker applies a change late, so each field has the most permissive
/// value so far.
#[derive(Clone, Copy, Debug)]
pub(super) struct Policy {
    pub(super) is_durable: bool,
    pub(super) min_isr: usize,
    pub(super) elects_uncleanly: bool,
    pub(super) is_compacted: bool,
    pub(super) tombstone_retention: Duration,
    pub(super) retention_bytes: u64,
    pub(super) retention_ms: u64,
    pub(super) is_tiered: bool,
    /// Whether a broker may delete any record.
    pub(super) is_released: bool,
}

impl Default for Policy {
    fn default() -> Policy {
        Policy {
            is_durable: true,
            min_isr: usize::MAX,
            elects_uncleanly: false,
            is_compacted: false,
            tombstone_retention: Duration::MAX,
            retention_bytes: u64::MAX,
            retention_ms: u64::MAX,
            is_tiered: false,
            is_released: false,
        }
    }
}

impl Default for Catalog {
    fn default() -> Catalog {
        let (defaults, end, uncommitted) = Default::default();
        Catalog { defaults, image: ClusterImage::new(ClusterId("simulated".into())), end, uncommitted }
    }
}

impl Catalog {
    pub(super) fn appending(&mut self, node: BrokerId, batches: &Bytes) {
        let own = self.uncommitted.entry(node).or_default();
        for bytes in split(batches.clone()).map_while(Result::ok) {
            let header = BatchHeader::parse(&bytes).expect("the batch was framed");
            own.split_off(&header.base_offset);
            own.extend((header.base_offset >= self.end).then_some((header.base_offset, (header, bytes))));
        }
    }

    /// Replays a node's next batch below its high watermark. `None` if there is none.
    pub(super) fn replay_next(&mut self, node: BrokerId, high_watermark: Offset) -> Option<Changes> {
        let next = self.uncommitted.get(&node)?.get(&self.end);
        let (header, bytes) = next.filter(|(header, _)| header.next_offset() <= high_watermark)?.clone();
        self.end = header.next_offset();
        self.uncommitted.values_mut().for_each(|own| *own = own.split_off(&self.end));
        let before = self.image.visible().clone();
        if !header.is_control() {
            // I15 reports a log that cannot be replayed.
            for (offset, record) in (header.base_offset.0..).zip(records::snapshot::metadata(&bytes).ok()?) {
                self.image.replay(Offset(offset), &record).ok()?;
            }
        }
        Some(self.image.visible().changes_since(&before))
    }

    /// Adds what the topic's configs permit now.
    pub(super) fn widen(&self, policy: &mut Policy, topic: &Topic) {
        let image = self.image.visible();
        let has_overrides = |id: &BrokerId| !image.overrides(&ConfigResource::broker(*id)).is_empty();
        for broker in image.brokers().map(|it| it.id).filter(has_overrides).chain([BrokerId::NONE]) {
            let config = image.topic_config(&topic.name, broker, &self.defaults);
            let limit = |limit: Option<u64>| limit.filter(|_| config.cleanup.delete).unwrap_or(u64::MAX);
            policy.is_durable &= config.flush_messages == 1;
            policy.min_isr = policy.min_isr.min(config.min_insync_replicas as usize);
            policy.elects_uncleanly |= config.unclean_leader_election;
            policy.is_compacted |= config.cleanup.compact;
            policy.tombstone_retention =
                policy.tombstone_retention.min(Duration::from_millis(config.delete_retention_ms));
            policy.retention_bytes = policy.retention_bytes.min(limit(config.retention_bytes));
            policy.retention_ms = policy.retention_ms.min(limit(config.retention_ms));
        }
        let is_tiered =
            image.overrides_of(topic).get("remote.storage.enable").is_some_and(|it| &**it == "true");
        policy.is_released |= policy.is_tiered && !is_tiered || &*topic.name == SHARE_STATE_TOPIC;
        policy.is_tiered |= is_tiered;
    }
}
