//! The limit on group metadata: members with their subscriptions, assignments, and ids that wait for their
//! members. The pending offsets of open transactions count too.
//!
//! ```text
//! in use, over the broker   a request that adds bytes is accepted if
//! up to half the limit      they fit
//! more than half            each member adds at most 1/1024 of what is free
//! more than seven eighths   also, the groups that its client created here hold at most 1/1024 of the limit
//! ```
//!
//! So large members are rejected long before ordinary ones, and a client with very many small members is
//! rejected before other clients. A request that adds nothing is always accepted: existing groups can always
//! rebalance. For pending offsets, a request takes the place of a member, and its transaction that of the
//! client's groups.

use crate::Client;
use crate::classic::group::Group;
use std::collections::BTreeMap;

/// The fraction in the table above.
const SHARES: usize = 1024;

/// Estimated bytes of a group's structures, besides its strings.
pub(crate) const GROUP_BYTES: usize = 2048;

/// Estimated bytes of a member's or a pending ID's structures, besides its strings.
pub(crate) const MEMBER_BYTES: usize = 512;

/// Accounts for the memory of group metadata, and enforces its limit.
#[derive(Clone, Debug)]
pub(crate) struct Memory {
    pub(crate) limit: usize,
    /// Bytes that other coordinators hold.
    pub(crate) elsewhere: usize,
    /// Bytes in use. Invariant: the sum of [`Group::charged_bytes`] over all groups, and of `by_creator`.
    used: usize,
    /// Bytes in use by the host and client ID of each group's creator. Invariant: no entry is zero.
    by_creator: BTreeMap<(String, String), usize>,
    /// Bytes of pending offsets, which are in use besides `used`.
    pub(crate) pending: usize,
}

impl Default for Memory {
    fn default() -> Memory {
        Memory { limit: usize::MAX, elsewhere: 0, used: 0, by_creator: BTreeMap::new(), pending: 0 }
    }
}

impl Memory {
    pub(crate) fn used(&self) -> usize {
        self.used + self.pending
    }

    /// Whether `client` may add `bytes` for this number of `members` together.
    pub(crate) fn admits(&self, client: &Client, bytes: usize, members: usize) -> bool {
        self.admits_beside(|| self.by_creator.get(&key(client)).copied().unwrap_or(0), bytes, members)
    }

    /// Whether a group with this number of `members` may add `bytes` because its topics have grown.
    pub(crate) fn admits_growth(&self, bytes: usize, members: usize) -> bool {
        self.admits_beside(|| 0, bytes, members)
    }

    /// Whether a transaction whose pending offsets take `held` bytes may add `bytes`.
    pub(crate) fn admits_pending(&self, held: usize, bytes: usize) -> bool {
        self.admits_beside(|| held, bytes, 1)
    }

    fn admits_beside(&self, held: impl FnOnce() -> usize, bytes: usize, members: usize) -> bool {
        let Some(free) = self.limit.checked_sub(self.used() + self.elsewhere + bytes) else {
            return bytes == 0;
        };
        if bytes == 0 || free >= self.limit / 2 {
            return true;
        }
        bytes / members.max(1) <= free / SHARES && (free >= self.limit / 8 || held() <= self.limit / SHARES)
    }

    /// Updates the bytes charged for a group.
    pub(crate) fn recount(&mut self, group: &mut Group) {
        let bytes = group.metadata_bytes();
        self.count(group, bytes);
    }

    /// Stops counting a group that is removed.
    pub(crate) fn release(&mut self, mut group: Group) {
        self.count(&mut group, 0);
    }

    fn count(&mut self, group: &mut Group, bytes: usize) {
        let before = std::mem::replace(&mut group.charged_bytes, bytes);
        if before == bytes {
            return;
        }
        self.used = self.used + bytes - before;
        let key = key(&group.creator);
        let created = self.by_creator.remove(&key).unwrap_or(0) + bytes - before;
        if created > 0 {
            self.by_creator.insert(key, created);
        }
    }
}

fn key(client: &Client) -> (String, String) {
    (client.host.clone(), client.id.clone())
}

impl Group {
    /// Estimated bytes of the group's metadata. Committed offsets do not count, nor does a group that has
    /// only offsets.
    fn metadata_bytes(&self) -> usize {
        let pending: usize = self.pending.keys().map(|id| id.len()).sum();
        // Each member and each pending id has a timer, which repeats the group's id.
        let timers = (self.members.len() + self.pending.len()) * self.id.len();
        let members = self.members.bytes() + 2 * pending + self.pending.len() * MEMBER_BYTES + timers;
        let members = members + self.kind.get().map_or(0, |group| group.metadata_bytes());
        if members == 0 && self.persisted.has_offsets() {
            return 0;
        }
        let strings = 2 * (self.id.len() + self.creator.id.len()) + self.protocol_type.len();
        // The subscriptions share the bytes of their members, and outlive those that leave.
        GROUP_BYTES + strings + (members + self.persisted.generation_bytes()).max(self.subscription_bytes)
    }
}

#[cfg(test)]
#[path = "memory_test.rs"]
mod tests;
