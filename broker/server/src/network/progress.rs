//! Decides when the transfer of a request or a response has stalled.
//!
//! A transfer makes progress with every [`STEP_BYTES`], so a client cannot keep its memory by sending or
//! reading a few bytes at a time. It has stalled when it has made none for a grace period. A stall alone
//! costs the client nothing: its connection is closed only when a pool needs its lease.
//!
//! The connection's own task decides, and only after it has found the socket not ready. A busy broker
//! therefore does not count its own delays against the client.

use crate::support::client_pools::{Class, pool_time};
use crate::support::incidents::Incidents;
use model::Instant;
use model::time::Duration;
use runtime::Runtime;
use std::net::SocketAddr;
use storage::deadline_timer::DeadlineTimer;
use sync::{Holder, Lease, Usage};
use tracing::info;

/// Bytes that count as progress.
const STEP_BYTES: usize = 32 * 1024;

/// The grace period while no connection waits for the pool.
const GRACE_MAX: Duration = Duration::from_millis(300);

/// The grace period when connections have waited for long. A queue of n times a pool's capacity drains in n
/// of them.
const GRACE_MIN: Duration = Duration::from_millis(40);

/// How often the grace period is recomputed.
const CHECK_EVERY: Duration = Duration::from_millis(20);

/// A transfer without progress for this long is counted and logged.
const REPORT_AFTER: Duration = Duration::from_secs(1);

/// The client of a connection, as both of its tasks know it.
#[derive(Clone)]
pub struct Peer {
    /// Its address.
    pub addr: SocketAddr,
    /// Owns the connection's leases.
    pub holder: Holder,
}

/// Watches one transfer.
pub struct Progress<'a, R> {
    rt: &'a R,
    timer: DeadlineTimer<'a, R>,
    peer: &'a Peer,
    incidents: &'a Incidents,
    /// What the client fails to do if it stalls, for the log.
    problem: &'static str,
    class: Class,
    /// When it last made progress.
    since: Instant,
    /// Bytes since then.
    moved: usize,
    /// When to check next. None once this stall has been reported.
    due: Option<Instant>,
    has_stalled: bool,
    reported: bool,
}

impl<'a, R: Runtime> Progress<'a, R> {
    /// For a transfer that begins now.
    pub fn new(
        rt: &'a R,
        peer: &'a Peer,
        incidents: &'a Incidents,
        class: Class,
        problem: &'static str,
    ) -> Progress<'a, R> {
        let since = rt.now();
        Progress {
            rt,
            timer: DeadlineTimer::new(rt),
            peer,
            incidents,
            problem,
            class,
            since,
            moved: 0,
            due: Some(since + GRACE_MIN),
            has_stalled: false,
            reported: false,
        }
    }

    /// Whether the transfer has stalled at any time.
    pub fn has_stalled(&self) -> bool {
        self.has_stalled
    }

    /// Counts bytes that the client has sent or read.
    pub fn moved(&mut self, bytes: usize, lease: Option<&mut Lease>) {
        self.moved += bytes;
        if self.moved >= STEP_BYTES {
            self.restart();
            lease.into_iter().for_each(Lease::resume);
        }
    }

    /// Starts a new grace period: after progress, or after the broker has made the client wait.
    pub fn restart(&mut self) {
        self.since = self.rt.now();
        (self.moved, self.due) = (0, Some(self.since + GRACE_MIN));
    }

    /// Reports a stall to the pool and to the log when it is due. Never completes. Safe to drop and call
    /// again.
    pub async fn watch(&mut self, mut lease: Option<&mut Lease>) -> std::convert::Infallible {
        while let Some(due) = self.due {
            self.timer.until(due).await;
            let now = self.rt.now();
            let usage = lease.as_ref().map(|lease| lease.pool().usage());
            let stalls_at = self.since + usage.map_or(GRACE_MAX, |usage| grace(&usage, self.class, now));
            if now < stalls_at {
                self.due = Some(stalls_at.min(now + CHECK_EVERY));
                continue;
            }
            self.has_stalled = true;
            if let Some(lease) = &mut lease {
                lease.stall(&self.peer.holder, pool_time(self.since));
            }
            self.due = Some(self.since + REPORT_AFTER).filter(|due| now < *due);
            if self.due.is_none()
                && !std::mem::replace(&mut self.reported, true)
                && let Some(total) = self.incidents.stalled.count(now)
            {
                let (peer, problem) = (self.peer.addr, self.problem);
                info!(%peer, total, "stalled connection: {problem}; it is closed if other clients need its memory");
            }
        }
        std::future::pending().await
    }
}

/// How long a connection of `class` may go without progress. The period shrinks by the time that the pool's
/// oldest waiter has waited, unless the next waiter is of a worse class.
fn grace(pool: &Usage, class: Class, now: Instant) -> Duration {
    if pool.used > pool.capacity {
        return GRACE_MIN;
    }
    match (pool.waiting_since, pool.first_class) {
        (Some(since), Some(first)) if first <= class as u8 => {
            GRACE_MAX.saturating_sub(pool_time(now).saturating_sub(since)).max(GRACE_MIN)
        }
        _ => GRACE_MAX,
    }
}

#[cfg(test)]
#[path = "progress_test.rs"]
mod tests;
