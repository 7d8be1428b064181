//! One member of a consumer group: its subscription, its target, and the partitions that it owns.

use super::messages::{Partitions, STATIC_LEAVE_EPOCH};
use crate::Client;
use crate::memory::MEMBER_BYTES;
use crate::timers::GroupTimer;
use model::{Instant, PartitionKey};
use records::consumer_group::{ClassicProtocol, ConsumerGroupMemberMetadataValue};
use std::collections::BTreeMap;

/// Estimated bytes of a string's or a list entry's structures.
pub(super) const ENTRY_BYTES: usize = 64;

/// A member's identity and subscription, as the log stores them. Invariant: the topic names are sorted and
/// distinct.
pub(super) type Metadata = ConsumerGroupMemberMetadataValue;

/// Partitions, each with the member epoch at which the member got it (KIP-1251).
pub(super) type Owned = BTreeMap<PartitionKey, i32>;

#[derive(Clone, Debug)]
pub(super) struct Member {
    pub(super) metadata: Metadata,
    /// The member's part of the target assignment.
    pub(super) target: Partitions,
    pub(super) current: Current,
    pub(super) deadlines: Deadlines,
}

/// How far a member has come towards its target.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Current {
    pub(super) epoch: i32,
    /// The epoch in the request that caused the last change. A member that missed the response still uses it.
    pub(super) previous_epoch: i32,
    pub(super) state: MemberState,
    /// The partitions that the member may use.
    pub(super) assigned: Owned,
    /// The partitions that it must give up. It owns them until it reports that it has.
    pub(super) revoking: Owned,
}

/// The numbers are those in the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum MemberState {
    /// The member has the target of its epoch.
    #[default]
    Stable = 0,
    /// The member must revoke partitions before it gets the next epoch.
    Unrevoked = 1,
    /// The member waits for partitions that other members still own.
    Unreleased = 2,
}

/// The times at which the coordinator removes a member. They are not in the log.
#[derive(Clone, Debug, Default)]
pub(super) struct Deadlines {
    /// The end of the session.
    pub(super) session: Instant,
    /// The end of the time to revoke partitions or, for a classic member, to send JoinGroup or SyncGroup.
    pub(super) rebalance: Option<Instant>,
    /// Fires at the earlier of the two.
    pub(super) timer: GroupTimer,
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

    /// Whether this is a static member that has left, and whose partitions wait for its return.
    pub(super) fn is_away(&self) -> bool {
        self.current.epoch == STATIC_LEAVE_EPOCH
    }

    pub(super) fn is_reconciled(&self, assignment_epoch: i32) -> bool {
        self.current.state == MemberState::Stable && self.current.epoch == assignment_epoch
    }

    pub(super) fn client(&self) -> Client {
        Client { id: self.metadata.client_id.clone(), host: self.metadata.client_host.clone() }
    }
}

impl Current {
    /// The partitions that no other member may get.
    pub(super) fn owned(&self) -> impl Iterator<Item = &PartitionKey> {
        self.assigned.keys().chain(self.revoking.keys())
    }

    /// The member epoch at which the member got a partition that it owns.
    pub(super) fn assignment_epoch(&self, partition: &PartitionKey) -> Option<i32> {
        self.assigned.get(partition).or_else(|| self.revoking.get(partition)).copied()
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
