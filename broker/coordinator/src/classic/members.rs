//! The members of a group, and the assignors that they support.

#[path = "members_audit.rs"]
mod audit;

use crate::memory::MEMBER_BYTES;
use crate::timers::GroupTimer;
use crate::{Client, GroupError, Token};
use bytes::Bytes;
use model::time::Duration;
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// Estimated memory overhead of an assignor entry besides its name and metadata, in bytes.
const PROTOCOL_BYTES: usize = 64;

/// A member that has joined or was restored from the log.
#[derive(Clone, Debug)]
pub(crate) struct Member {
    /// The instance ID of a static member.
    pub(crate) instance: Option<String>,
    pub(crate) client: Client,
    pub(crate) parameters: JoinParameters,
    /// The member's delayed SyncGroup, which waits for the leader's.
    pub(crate) syncing: Option<Token>,
    /// Whether the member has not received its first JoinGroup response. It cannot send heartbeats yet, and
    /// is removed if the wait takes too long.
    pub(crate) new: bool,
    pub(crate) session: GroupTimer,
    /// The member's delayed JoinGroup. Private because [`Members`] counts these.
    joining: Option<Token>,
}

/// The parameters that a member sends in each JoinGroup.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct JoinParameters {
    pub(crate) session_timeout_ms: i32,
    pub(crate) rebalance_timeout_ms: i32,
    /// The supported assignors in order of preference, without duplicates, each with the member's metadata.
    pub(crate) protocols: Vec<(String, Bytes)>,
}

impl JoinParameters {
    /// Estimated bytes in memory.
    pub(crate) fn bytes(&self) -> usize {
        self.protocols.iter().map(|(name, metadata)| name.len() + metadata.len() + PROTOCOL_BYTES).sum()
    }

    /// The member's metadata for an assignor, or `None` if it does not support that assignor.
    pub(crate) fn metadata(&self, protocol: &str) -> Option<&Bytes> {
        self.protocols.iter().find(|(name, _)| name == protocol).map(|(_, metadata)| metadata)
    }
}

impl Member {
    pub(crate) fn new(instance: Option<String>, client: Client, parameters: JoinParameters) -> Member {
        Member {
            instance,
            client,
            parameters,
            syncing: None,
            new: false,
            session: GroupTimer::default(),
            joining: None,
        }
    }

    /// Estimated bytes in memory, with its `id`. Ids are stored several times: as keys and in timers.
    pub(crate) fn bytes(&self, id: &str) -> usize {
        let ids = id.len() + self.instance.as_ref().map_or(0, String::len);
        MEMBER_BYTES + 3 * ids + self.client.id.len() + self.client.host.len() + self.parameters.bytes()
    }

    /// Whether the member has a delayed request, and so counts as alive without heartbeats.
    pub(crate) fn has_delayed_request(&self) -> bool {
        !self.new && (self.joining.is_some() || self.syncing.is_some())
    }

    pub(crate) fn session_timeout(&self) -> Duration {
        millis(self.parameters.session_timeout_ms)
    }
}

/// The members of one group, with indexes and counters over them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Members {
    by_id: BTreeMap<String, Member>,
    /// Member IDs of static members, by instance ID.
    instances: BTreeMap<String, String>,
    /// Number of members that support each assignor. Invariant: no count is zero.
    supporters: BTreeMap<String, usize>,
    /// Number of members with a delayed JoinGroup.
    joining: usize,
    /// The sum of [`Member::bytes`].
    bytes: usize,
}

impl Members {
    pub(crate) fn len(&self) -> usize {
        self.by_id.len()
    }

    /// Estimated bytes in memory.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&String, &Member)> {
        self.by_id.iter()
    }

    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = (&String, &mut Member)> {
        self.by_id.iter_mut()
    }

    pub(crate) fn get(&self, id: &str) -> Option<&Member> {
        self.by_id.get(id)
    }

    pub(crate) fn get_mut(&mut self, id: &str) -> Option<&mut Member> {
        self.by_id.get_mut(id)
    }

    /// The member ID for an instance ID.
    pub(crate) fn by_instance(&self, instance: &str) -> Option<&String> {
        self.instances.get(instance)
    }

    /// Checks that the member exists and holds the instance ID, if one is given (KIP-345).
    pub(crate) fn check(&self, id: &str, instance: Option<&str>) -> Result<(), GroupError> {
        if let Some(instance) = instance {
            let holder = self.instances.get(instance).ok_or(GroupError::UnknownMemberId)?;
            if holder != id {
                return Err(GroupError::FencedInstanceId);
            }
        }
        if self.by_id.contains_key(id) { Ok(()) } else { Err(GroupError::UnknownMemberId) }
    }

    /// Adds a member, which must not have a delayed JoinGroup.
    pub(crate) fn insert(&mut self, id: String, member: Member) {
        assert!(member.joining.is_none(), "{id} is inserted without a delayed JoinGroup");
        if let Some(instance) = &member.instance {
            let before = self.instances.insert(instance.clone(), id.clone());
            assert_eq!(before, None, "an instance has one member");
        }
        self.count(&member.parameters);
        self.bytes += member.bytes(&id);
        let before = self.by_id.insert(id, member);
        assert!(before.is_none(), "ids are unique");
    }

    /// Removes a member, and returns it with the token of its delayed JoinGroup.
    pub(crate) fn remove(&mut self, id: &str) -> Option<(Member, Option<Token>)> {
        let mut member = self.by_id.remove(id)?;
        if let Some(instance) = &member.instance {
            self.instances.remove(instance);
        }
        self.discount(&member.parameters);
        self.bytes -= member.bytes(id);
        let joining = member.joining.take();
        self.joining -= usize::from(joining.is_some());
        Some((member, joining))
    }

    /// Replaces the parameters of a member that rejoins.
    pub(crate) fn update(&mut self, id: &str, parameters: JoinParameters) {
        let member = self.by_id.get_mut(id).expect("the member exists");
        let old = std::mem::replace(&mut member.parameters, parameters.clone());
        self.bytes = self.bytes + parameters.bytes() - old.bytes();
        self.discount(&old);
        self.count(&parameters);
    }

    /// Records a member's delayed JoinGroup. Returns the one that it replaces.
    pub(crate) fn delay_join(&mut self, id: &str, token: Token) -> Option<Token> {
        let member = self.by_id.get_mut(id).expect("the member exists");
        let before = member.joining.replace(token);
        self.joining += usize::from(before.is_none());
        before
    }

    /// Takes a member's delayed JoinGroup.
    pub(crate) fn take_delayed_join(&mut self, id: &str) -> Option<Token> {
        let token = self.by_id.get_mut(id)?.joining.take();
        self.joining -= usize::from(token.is_some());
        token
    }

    /// Number of members with a delayed JoinGroup.
    pub(crate) fn joining(&self) -> usize {
        self.joining
    }

    pub(crate) fn is_joining(&self, id: &str) -> bool {
        self.by_id.get(id).is_some_and(|member| member.joining.is_some())
    }

    /// Dynamic members that have not rejoined. Static members have until their session expires.
    pub(crate) fn late(&self) -> Vec<String> {
        let late =
            self.by_id.iter().filter(|(_, member)| member.joining.is_none() && member.instance.is_none());
        late.map(|(id, _)| id.clone()).collect()
    }

    /// The leader of the next generation: the current leader if it has rejoined, and otherwise another member
    /// that has.
    pub(crate) fn next_leader(&self, leader: Option<&String>) -> Option<String> {
        let mut joined = self.by_id.iter().filter(|(_, member)| member.joining.is_some()).map(|(id, _)| id);
        leader.filter(|id| self.is_joining(id)).or_else(|| joined.next()).cloned()
    }

    /// The largest rebalance timeout of all members.
    pub(crate) fn rebalance_timeout(&self) -> Duration {
        let longest = self.by_id.values().map(|member| member.parameters.rebalance_timeout_ms).max();
        millis(longest.unwrap_or(0))
    }

    /// Whether all members support at least one of these assignors in common.
    pub(crate) fn all_support_any(&self, protocols: &[(String, Bytes)]) -> bool {
        let support_count = |name| self.supporters.get(name).copied().unwrap_or(0);
        protocols.iter().any(|(name, _)| support_count(name) == self.len())
    }

    /// Selects the assignor that most members prefer among those that all support. Ties go to the first by
    /// name.
    pub(crate) fn select_protocol(&self) -> String {
        let mut votes: BTreeMap<&str, usize> = BTreeMap::new();
        for member in self.by_id.values() {
            let mut names = member.parameters.protocols.iter().map(|(name, _)| name);
            let best = names.find(|name| self.supporters[*name] == self.len());
            *votes.entry(best.expect("all members support a common assignor")).or_default() += 1;
        }
        let elected = votes.iter().min_by_key(|(_, votes)| Reverse(**votes));
        elected.expect("the group has a member").0.to_string()
    }

    fn count(&mut self, parameters: &JoinParameters) {
        for (name, _) in &parameters.protocols {
            *self.supporters.entry(name.clone()).or_default() += 1;
        }
    }

    fn discount(&mut self, parameters: &JoinParameters) {
        for (name, _) in &parameters.protocols {
            let count = self.supporters.get_mut(name).expect("every supported assignor is counted");
            *count -= 1;
            if *count == 0 {
                self.supporters.remove(name);
            }
        }
    }
}

/// Converts a client's milliseconds to a duration. Negative values become zero.
pub(crate) fn millis(ms: i32) -> Duration {
    Duration::from_millis(u64::try_from(ms).unwrap_or(0))
}

#[cfg(test)]
#[path = "members_test.rs"]
mod tests;
