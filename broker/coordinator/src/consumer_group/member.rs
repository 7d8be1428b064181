//! One member of a consumer group: its subscription, its target, and the partitions that it owns.

use super::messages::Partitions;
use crate::Client;
use crate::membership::{self, Deadlines, ENTRY_BYTES};
use crate::memory::MEMBER_BYTES;
use model::PartitionKey;
use records::consumer_group::{ClassicProtocol, ConsumerGroupMemberMetadataValue};
use std::collections::BTreeMap;

/// A member's identity and subscription, as the log stores them. Invariant: the topic names are sorted and
/// distinct.
pub(super) type Metadata = ConsumerGroupMemberMetadataValue;

/// Partitions, each with the member epoch at which the member got it (KIP-1251).
pub(super) type Owned = BTreeMap<PartitionKey, i32>;

pub(super) type Current = membership::Current<PartitionKey>;

#[derive(Clone, Debug)]
pub(super) struct Member {
    pub(super) metadata: Metadata,
    /// The member's part of the target assignment.
    pub(super) target: Partitions,
    pub(super) current: Current,
    pub(super) deadlines: Deadlines,
}

impl Default for Member {
    fn default() -> Member {
        let metadata = Metadata {
            instance_id: None,
            rack_id: None,
            server_assignor: None,
            classic_member_metadata: None,
            ..Metadata::default()
        };
        Member {
            metadata,
            target: Partitions::new(),
            current: Current::default(),
            deadlines: Deadlines::default(),
        }
    }
}

impl Member {
    pub(super) fn is_classic(&self) -> bool {
        self.metadata.classic_member_metadata.is_some()
    }

    pub(super) fn client(&self) -> Client {
        Client { id: self.metadata.client_id.clone(), host: self.metadata.client_host.clone() }
    }
}

/// The subscribed regular expression, or an empty string.
pub(super) fn regex(metadata: &Metadata) -> &str {
    metadata.subscribed_topic_regex.as_deref().unwrap_or_default()
}

/// The assignors of a classic member, in order of preference. Empty for other members.
pub(super) fn classic_protocols(metadata: &Metadata) -> &[ClassicProtocol] {
    metadata.classic_member_metadata.as_ref().map_or(&[], |classic| &classic.supported_protocols)
}

/// Estimated bytes of a member in memory, without its partitions. It is also an upper bound on the size of
/// its record. IDs and names are stored several times: as keys, in indexes and in timers.
pub(super) fn member_bytes(id: &str, metadata: &Metadata) -> usize {
    let optional = [
        &metadata.instance_id,
        &metadata.rack_id,
        &metadata.subscribed_topic_regex,
        &metadata.server_assignor,
    ];
    let texts = optional.into_iter().flatten().chain(&metadata.subscribed_topic_names);
    let texts: usize = texts.map(|text| text.len() + ENTRY_BYTES).sum();
    let protocols = classic_protocols(metadata).iter();
    let protocols: usize = protocols.map(|it| it.name.len() + it.metadata.len() + ENTRY_BYTES).sum();
    MEMBER_BYTES + 3 * id.len() + metadata.client_id.len() + metadata.client_host.len() + texts + protocols
}
