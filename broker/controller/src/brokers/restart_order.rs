//! Delays a killed broker's registration, so that an absent broker does not become the last ISR member.
//!
//! When brokers are killed together with the active controller, none is fenced. Each leaves its ISRs when it
//! registers again, so the partitions would always wait for the one that does not return. Kafka accepts no
//! registration until the sessions expire, and its last ISR member may be any of them.
//!
//! If a second replica has returned, so that there are two logs to compare, the broker therefore waits until
//! the absent members have made contact or are fenced. That takes at most a session. With a higher
//! `min.insync.replicas` they would stay eligible, and the wait would gain nothing.

use super::registration::BrokerRegistration;
use super::sessions::Sessions;
use crate::image::ClusterImage;
use crate::partitions::election::ElectionRulesCache;
use crate::settings::Settings;

/// Whether to reject `request` as one that arrives during the previous incarnation's session.
pub(crate) fn delays_registration(
    image: &ClusterImage,
    sessions: &mut Sessions,
    request: &BrokerRegistration,
    settings: &Settings,
) -> bool {
    let id = request.id;
    let is_unfenced = |id| image.broker(id).is_some_and(|broker| !broker.fenced);
    if request.previous_epoch.is_some() || !sessions.was_killed(id) || !is_unfenced(id) {
        return false;
    }
    let mut rules = ElectionRulesCache::new(image, settings);
    let must_wait = image.partitions_in_sync_on(id).any(|key| {
        let topic = image.topic(key.topic).expect("indexed partitions exist");
        let partition = topic.partition(key.index).expect("indexed partitions exist");
        let mut others = partition.isr.iter().copied().filter(|other| *other != id);
        let mut returned =
            partition.replicas.iter().filter(|it| **it != id && !partition.adding.contains(it));
        partition.isr.len() > 1
            && others.all(|other| sessions.is_absent(other) && is_unfenced(other))
            && returned.any(|other| sessions.previous_killed_until(*other).is_some())
            && rules.for_topic(topic).min_isr == 1
    });
    if must_wait {
        sessions.extend_past_absent(id);
    }
    must_wait
}
