//! The members of a group, and what they have in common.

use crate::memory::MEMBER_BYTES;
use crate::timers::Alarm;
use crate::{Client, Refusal, Token};
use bytes::Bytes;
use model::time::Duration;
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// Bytes of an assignor beside its name and its metadata.
const PROTOCOL_BYTES: usize = 64;

/// A member that has joined, or that the log knows.
#[derive(Clone, Debug)]
pub(crate) struct Member {
    /// Of a static member.
    pub(crate) instance: Option<String>,
    pub(crate) client: Client,
    pub(crate) terms: Terms,
    /// A SyncGroup that waits for the leader's.
    pub(crate) syncing: Option<Token>,
    /// It was never told its id: while it waits it can't send heartbeats, and is given up if the wait takes too long.
    pub(crate) new: bool,
    pub(crate) session: Alarm,
    /// A JoinGroup that waits for the others'. [`Members`] counts them.
    joining: Option<Token>,
}

/// What a member says of itself each time it joins.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Terms {
    pub(crate) session_timeout_ms: i32,
    pub(crate) rebalance_timeout_ms: i32,
    /// The assignors that it knows, the best first, each once, with what they are to know of it.
    pub(crate) protocols: Vec<(String, Bytes)>,
}

impl Terms {
    /// What they take in memory, about.
    pub(crate) fn bytes(&self) -> usize {
        self.protocols.iter().map(|(name, metadata)| name.len() + metadata.len() + PROTOCOL_BYTES).sum()
    }

    /// What an assignor is to know of the member; nothing if the member does not know the assignor.
    pub(crate) fn metadata(&self, protocol: &str) -> Option<&Bytes> {
        self.protocols.iter().find(|(name, _)| name == protocol).map(|(_, metadata)| metadata)
    }
}

impl Member {
    pub(crate) fn new(instance: Option<String>, client: Client, terms: Terms) -> Member {
        Member {
            instance,
            client,
            terms,
            syncing: None,
            new: false,
            session: Alarm::default(),
            joining: None,
        }
    }

    /// Estimated bytes in memory, with its `id`. Ids are stored several times: as keys and in timers.
    pub(crate) fn bytes(&self, id: &str) -> usize {
        let ids = id.len() + self.instance.as_ref().map_or(0, String::len);
        MEMBER_BYTES + 3 * ids + self.client.id.len() + self.client.host.len() + self.terms.bytes()
    }

    /// Whether it is known to be alive without a heartbeat: it waits for others.
    pub(crate) fn waits(&self) -> bool {
        !self.new && (self.joining.is_some() || self.syncing.is_some())
    }

    pub(crate) fn session_timeout(&self) -> Duration {
        millis(self.terms.session_timeout_ms)
    }
}

/// See the module.
#[derive(Clone, Debug, Default)]
pub(crate) struct Members {
    by_id: BTreeMap<String, Member>,
    /// Static members' ids by their instance ids.
    instances: BTreeMap<String, String>,
    /// How many members know an assignor. Invariant: at least one.
    known: BTreeMap<String, usize>,
    /// How many members' JoinGroup waits.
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

    /// The static member of an instance.
    pub(crate) fn of_instance(&self, instance: &str) -> Option<&String> {
        self.instances.get(instance)
    }

    /// Whether somebody is who he says he is (KIP-345).
    pub(crate) fn check(&self, id: &str, instance: Option<&str>) -> Result<(), Refusal> {
        if let Some(instance) = instance {
            let holder = self.instances.get(instance).ok_or(Refusal::UnknownMemberId)?;
            if holder != id {
                return Err(Refusal::FencedInstanceId);
            }
        }
        if self.by_id.contains_key(id) { Ok(()) } else { Err(Refusal::UnknownMemberId) }
    }

    /// Takes a member in whose JoinGroup waits for nothing.
    pub(crate) fn insert(&mut self, id: String, member: Member) {
        assert!(member.joining.is_none(), "{id} is counted when it waits");
        if let Some(instance) = &member.instance {
            let before = self.instances.insert(instance.clone(), id.clone());
            assert_eq!(before, None, "an instance has one member");
        }
        self.count(&member.terms);
        self.bytes += member.bytes(&id);
        let before = self.by_id.insert(id, member);
        assert!(before.is_none(), "ids are unique");
    }

    /// Takes a member out, with the JoinGroup that waits.
    pub(crate) fn remove(&mut self, id: &str) -> Option<(Member, Option<Token>)> {
        let mut member = self.by_id.remove(id)?;
        if let Some(instance) = &member.instance {
            self.instances.remove(instance);
        }
        self.discount(&member.terms);
        self.bytes -= member.bytes(id);
        let joining = member.joining.take();
        self.joining -= usize::from(joining.is_some());
        Some((member, joining))
    }

    /// A member joins again, maybe on other terms.
    pub(crate) fn renew(&mut self, id: &str, terms: Terms) {
        let member = self.by_id.get_mut(id).expect("a member renews its terms");
        let old = std::mem::replace(&mut member.terms, terms.clone());
        self.bytes = self.bytes + terms.bytes() - old.bytes();
        self.discount(&old);
        self.count(&terms);
    }

    /// A member's JoinGroup waits. Gives back the one that has waited so far.
    pub(crate) fn wait(&mut self, id: &str, token: Token) -> Option<Token> {
        let member = self.by_id.get_mut(id).expect("a member waits");
        let before = member.joining.replace(token);
        self.joining += usize::from(before.is_none());
        before
    }

    /// The wait is over.
    pub(crate) fn joined(&mut self, id: &str) -> Option<Token> {
        let token = self.by_id.get_mut(id)?.joining.take();
        self.joining -= usize::from(token.is_some());
        token
    }

    /// How many members' JoinGroup waits.
    pub(crate) fn joining(&self) -> usize {
        self.joining
    }

    pub(crate) fn is_joining(&self, id: &str) -> bool {
        self.by_id.get(id).is_some_and(|member| member.joining.is_some())
    }

    /// Dynamic members who have not joined again. Static ones are given their session's time to come back.
    pub(crate) fn late(&self) -> Vec<String> {
        let late =
            self.by_id.iter().filter(|(_, member)| member.joining.is_none() && member.instance.is_none());
        late.map(|(id, _)| id.clone()).collect()
    }

    /// Who leads the next generation: who has led, if it has joined, or else another one who has.
    pub(crate) fn next_leader(&self, leader: Option<&String>) -> Option<String> {
        let mut joined = self.by_id.iter().filter(|(_, member)| member.joining.is_some()).map(|(id, _)| id);
        leader.filter(|id| self.is_joining(id)).or_else(|| joined.next()).cloned()
    }

    /// The longest that a member may take to join again.
    pub(crate) fn rebalance_timeout(&self) -> Duration {
        let longest = self.by_id.values().map(|member| member.terms.rebalance_timeout_ms).max();
        millis(longest.unwrap_or(0))
    }

    /// Whether all members know one of these assignors.
    pub(crate) fn agree_on(&self, protocols: &[(String, Bytes)]) -> bool {
        let knowing = |name| self.known.get(name).copied().unwrap_or(0);
        protocols.iter().any(|(name, _)| knowing(name) == self.len())
    }

    /// The assignor that most members like best of those that all know; of equals the first by name.
    pub(crate) fn vote(&self) -> String {
        let mut votes: BTreeMap<&str, usize> = BTreeMap::new();
        for member in self.by_id.values() {
            let mut names = member.terms.protocols.iter().map(|(name, _)| name);
            let best = names.find(|name| self.known[*name] == self.len());
            *votes.entry(best.expect("there is an assignor that all members know")).or_default() += 1;
        }
        let elected = votes.iter().min_by_key(|(_, votes)| Reverse(**votes));
        elected.expect("somebody votes").0.to_string()
    }

    fn count(&mut self, terms: &Terms) {
        for (name, _) in &terms.protocols {
            *self.known.entry(name.clone()).or_default() += 1;
        }
    }

    fn discount(&mut self, terms: &Terms) {
        for (name, _) in &terms.protocols {
            let count = self.known.get_mut(name).expect("what a member knows is counted");
            *count -= 1;
            if *count == 0 {
                self.known.remove(name);
            }
        }
    }
}

/// A client's milliseconds; less than none are none.
pub(crate) fn millis(ms: i32) -> Duration {
    Duration::from_millis(u64::try_from(ms).unwrap_or(0))
}

#[cfg(test)]
#[path = "members_test.rs"]
mod tests;
