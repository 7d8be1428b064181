//! Suspect leaders: brokers that this broker's fetchers cannot reach, but that the controller has not fenced
//! yet.
//!
//! When a broker dies, its clients notice at the same time as its followers and request metadata at once. The
//! image is about to change, and some clients wait a full second before the next request (librdkafka does for
//! leaderless partitions). Metadata requests therefore wait briefly while a leader is suspect. Such a client
//! also mishandles a response that both moves a partition and omits its old leader, so a newly fenced broker
//! stays listed for a while.
//!
//! A leader's fetchers share its entry. A response to any of them shows that the leader is reachable.

use model::time::Duration;
use model::{BrokerId, Instant};
use std::collections::BTreeMap;
use std::sync::Arc;
use sync::Snapshot;

/// Time that the controller may take to fence a dead broker after contact is lost. If the broker is only
/// unreachable from here, clients are delayed by at most this, once.
const FENCING_DELAY_MAX: Duration = Duration::from_millis(300);
/// How much earlier than the followers a client may notice a leader's death. A dying process closes its
/// connections one by one and may be preempted in between.
pub const HEAD_START: Duration = Duration::from_millis(10);
/// Time after contact is lost for which a fenced broker stays in Metadata responses.
const LISTED_FOR: Duration = Duration::from_secs(2);

/// When contact with a leader was lost; `None` while it is reachable.
pub type ContactLostAt = Arc<Snapshot<Option<Instant>>>;

/// Contact state of all leaders that this broker fetches from. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct SuspectLeaders {
    /// Size limit: the brokers that this broker has ever followed.
    leaders: Arc<Snapshot<BTreeMap<BrokerId, ContactLostAt>>>,
}

impl SuspectLeaders {
    /// Registers a leader and returns the entry for its fetchers to update. Only the fetcher manager calls
    /// this.
    pub fn register(&self, leader: BrokerId) -> ContactLostAt {
        if let Some(lost) = self.leaders.load().get(&leader) {
            return lost.clone();
        }
        let lost = ContactLostAt::default();
        let mut leaders = BTreeMap::clone(&self.leaders.load());
        leaders.insert(leader, lost.clone());
        self.leaders.publish(leaders);
        lost
    }

    /// Leaders that may be dead but not fenced yet.
    pub fn suspected(&self, now: Instant) -> Vec<BrokerId> {
        self.lost_within(now, FENCING_DELAY_MAX)
    }

    /// Leaders whose address clients may still need, though they are fenced.
    pub fn still_listed(&self, now: Instant) -> Vec<BrokerId> {
        self.lost_within(now, LISTED_FOR)
    }

    /// Leaders that have been unreachable for `at_least`.
    pub fn lost_for(&self, now: Instant, at_least: Duration) -> Vec<BrokerId> {
        self.lost(|since| now >= since + at_least)
    }

    fn lost_within(&self, now: Instant, within: Duration) -> Vec<BrokerId> {
        self.lost(|since| now < since + within)
    }

    fn lost(&self, counts: impl Fn(Instant) -> bool) -> Vec<BrokerId> {
        let leaders = self.leaders.load();
        let lost = leaders.iter().filter(|(_, lost)| lost.load().is_some_and(&counts));
        lost.map(|(id, _)| *id).collect()
    }
}

#[cfg(test)]
#[path = "suspect_leaders_test.rs"]
mod tests;
