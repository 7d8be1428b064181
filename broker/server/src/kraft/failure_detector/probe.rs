//! Liveness probe: sends ApiVersions on a new connection, which a node handles without other nodes.
//!
//! ```text
//! response           ─▶ alive         connection lost ─▶ retried a few times
//! connection refused ─▶ no process    timeout         ─▶ retried once, then unresponsive
//! ```

use crate::support::node_client::Link;
use model::Instant;
use model::time::Duration;
use raft::Failure;
use runtime::Runtime;
use tracing::debug;

/// Timeout of one probe, including the connect.
pub(crate) const ANSWER_MAX: Duration = Duration::from_millis(250);
/// A timer that fires this late shows that this process was stalled, so the timeout proves nothing.
const LATE_MAX: Duration = Duration::from_millis(100);
/// Backoff after a lost connection, which happens while a process exits. It doubles each time.
const BROKEN_PAUSE: Duration = Duration::from_millis(25);
/// Maximum number of lost connections.
const BROKEN_MAX: u32 = 4;
/// Maximum number of timeouts.
const UNANSWERED_MAX: u32 = 2;

/// Result of probing a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Found {
    /// The node responded.
    Answered,
    /// The connection was refused. Holds the start time of that attempt.
    Refused(Instant),
    /// Every connection closed before a response.
    Broken,
    /// The probes timed out repeatedly.
    Mute,
    /// This process was stalled, so the result is unknown.
    Late,
}

/// Whether a timer for `deadline` that fires at `now` shows a stall of this process.
pub(crate) fn is_late(now: Instant, deadline: Instant) -> bool {
    now > deadline + LATE_MAX
}

/// Probes the node until there is a result.
pub(crate) async fn inquire<R: Runtime>(rt: &R, link: &mut Link<R>) -> Found {
    let (mut broken, mut unanswered) = (0, 0);
    loop {
        let asked = rt.now();
        let deadline = asked + ANSWER_MAX;
        let pause = match link.answers(deadline).await {
            Ok(()) => return Found::Answered,
            Err(Failure::Refused) => return Found::Refused(asked),
            Err(Failure::TimedOut | Failure::Mute) if is_late(rt.now(), deadline) => return Found::Late,
            Err(Failure::TimedOut | Failure::Mute) => {
                unanswered += 1;
                Duration::ZERO
            }
            Err(Failure::Lost) => {
                broken += 1;
                BROKEN_PAUSE * (1 << broken)
            }
        };
        debug!(to = ?link.to(), unanswered, broken, "a node does not answer");
        rt.sleep_until(rt.now() + pause).await;
        if unanswered == UNANSWERED_MAX {
            return Found::Mute;
        }
        if broken == BROKEN_MAX {
            return Found::Broken;
        }
    }
}
