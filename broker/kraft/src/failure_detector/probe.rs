//! Liveness probe: sends ApiVersions on a new connection, which a node handles without other nodes and
//! without a login.
//!
//! ```text
//! response           ─▶ alive         connection lost ─▶ retried a few times
//! connection refused ─▶ no process    timeout         ─▶ retried once, then unresponsive
//! ```

use crate::node_client::NodeClient;
use model::Instant;
use model::time::Duration;
use raft::Failure;
use runtime::Runtime;
use tracing::debug;

/// Timeout of one probe, including the connect. [`NodeClient::ping`] extends it for a distant node.
const PROBE_TIMEOUT: Duration = Duration::from_millis(250);
/// A timer that fires this late shows that this process was stalled, so the timeout proves nothing.
const LATE_MAX: Duration = Duration::from_millis(100);
/// Backoff after a lost connection, which happens while a process exits. It doubles each time.
const BROKEN_BACKOFF: Duration = Duration::from_millis(25);
/// Maximum number of lost connections.
const BROKEN_MAX: u32 = 4;
/// Maximum number of timeouts.
const TIMEOUTS_MAX: u32 = 2;

/// Result of probing a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ProbeResult {
    /// The node responded.
    Alive,
    /// The connection was refused. Holds the start time of that attempt.
    Refused(Instant),
    /// Every connection closed before a response.
    Broken,
    /// The probes timed out repeatedly.
    Unresponsive,
    /// This process was stalled, so the result is unknown.
    Late,
}

/// Whether a timer for `deadline` that fires at `now` shows a stall of this process.
pub(crate) fn is_late(now: Instant, deadline: Instant) -> bool {
    now > deadline + LATE_MAX
}

/// The deadline of a probe that starts now.
pub(crate) fn probe_deadline(link: &NodeClient) -> Instant {
    link.deadline(probe_timeout(link))
}

/// With TLS, a probe takes three round trips instead of two.
fn probe_timeout(link: &NodeClient) -> Duration {
    if link.uses_tls() { PROBE_TIMEOUT * 3 / 2 } else { PROBE_TIMEOUT }
}

/// Probes the node until there is a result.
pub(crate) async fn probe_node<R: Runtime>(rt: &R, link: &mut NodeClient) -> ProbeResult {
    let (mut broken, mut timeouts) = (0, 0);
    loop {
        let sent_at = rt.now();
        let mut deadline = sent_at + probe_timeout(link);
        let pause = match link.ping(&mut deadline).await {
            Ok(()) => return ProbeResult::Alive,
            Err(Failure::Refused) => return ProbeResult::Refused(sent_at),
            Err(Failure::TimedOut | Failure::Mute) if is_late(rt.now(), deadline) => {
                return ProbeResult::Late;
            }
            Err(Failure::TimedOut | Failure::Mute) => {
                timeouts += 1;
                Duration::ZERO
            }
            Err(Failure::Lost) => {
                broken += 1;
                BROKEN_BACKOFF * (1 << broken)
            }
        };
        debug!(to = ?link.to(), timeouts, broken, "liveness probe failed");
        rt.sleep_until(rt.now() + pause).await;
        if timeouts == TIMEOUTS_MAX {
            return ProbeResult::Unresponsive;
        }
        if broken == BROKEN_MAX {
            return ProbeResult::Broken;
        }
    }
}
