//! This node's recent failed handshakes and logins with other nodes. All of its connections to a node share
//! one backoff and one limit on warnings.

use controller::NodeEndpoint;
use model::Instant;
use model::time::Duration;
use std::collections::BTreeMap;
use sync::Snapshot;

/// The backoff after the first failure. It doubles with each further one.
const BACKOFF_MIN: Duration = Duration::from_millis(50);
const BACKOFF_MAX: Duration = Duration::from_secs(1);
/// Minimum interval between warnings about one endpoint.
const WARNING_INTERVAL: Duration = Duration::from_secs(30);

/// The failures by host and port. Size limit: the endpoints that failed within [`WARNING_INTERVAL`].
///
/// Two tasks may overwrite each other's update, which costs one more attempt or warning.
#[derive(Debug, Default)]
pub(super) struct LoginFailures(Snapshot<BTreeMap<(String, u16), Failures>>);

#[derive(Clone, Copy, Debug, Default)]
struct Failures {
    backoff: Duration,
    retry_at: Instant,
    warn_at: Instant,
}

impl LoginFailures {
    /// Whether the next attempt to connect to `to` must still wait.
    pub(super) fn is_backing_off(&self, to: &NodeEndpoint, now: Instant) -> bool {
        self.0.load().get(&(to.host.clone(), to.port)).is_some_and(|failures| now < failures.retry_at)
    }

    /// Records a failure. Returns whether to log it.
    pub(super) fn record(&self, to: &NodeEndpoint, now: Instant) -> bool {
        let mut all = (*self.0.load()).clone();
        all.retain(|_, failures| now < failures.retry_at + WARNING_INTERVAL);
        let failures = all.entry((to.host.clone(), to.port)).or_default();
        // A failure that arrives during the backoff belongs to an attempt that began before it.
        if now >= failures.retry_at {
            failures.backoff = (failures.backoff * 2).clamp(BACKOFF_MIN, BACKOFF_MAX);
            failures.retry_at = now + failures.backoff;
        }
        let warns = now >= failures.warn_at;
        if warns {
            failures.warn_at = now + WARNING_INTERVAL;
        }
        self.0.publish(all);
        warns
    }
}

#[cfg(test)]
#[path = "login_failures_test.rs"]
mod tests;
