//! Quotas (KIP-13, KIP-124, KIP-599, KIP-612): a client that exceeds a quota is throttled until its rate is
//! within the quota.
//!
//! ```text
//! Produce:    charged on arrival       ─▶ throttle_time_ms; the connection is muted for that long
//! Fetch:      charged for its response ─▶ throttle_time_ms; an earlier fetch is empty and mutes the connection
//! all APIs:   charged for thread time  ─▶ the next response has throttle_time_ms; the connection is muted
//! connection: charged when accepted    ─▶ over the rate, the next connection is closed after the throttle time
//! ```
//!
//! One task owns the buckets. Handlers contact it only for clients that have a quota, and by default none
//! has. Followers are charged only for throttled replicas that are out of sync (`replication`). The active
//! controller charges metadata changes (`kraft::mutation_quotas`).

mod replication;

pub use replication::{Limit, Throttle};

use model::Instant;
use model::time::Duration;
use model::token_buckets::Buckets;
use runtime::Runtime;
use std::sync::Arc;
use tokio::sync::{mpsc, oneshot};

/// Maximum charges queued for the task.
const WAITING_MAX: usize = 1024;

/// Maximum time for which a connection is muted at once, so that the broker notices when the client has
/// closed it. By default, Kafka closes a muted connection as idle after the same time.
pub const MUTE_MAX: Duration = Duration::from_secs(600);

/// For how long charges that are older than two quota windows can throttle a client or a replica.
const OLD_DEFICIT_MAX: Duration = Duration::from_secs(60);

/// The window of the balancer's throttle on a follower. With a longer one, each move would begin with a
/// burst.
const BALANCER_FOLLOWER_WINDOW: Duration = Duration::from_millis(100);
/// The same on a leader. It is longer than a throttled fetch waits there, so that no quota goes unused.
const BALANCER_LEADER_WINDOW: Duration = Duration::from_secs(1);

/// The resource that a quota limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum QuotaType {
    /// Bytes of Produce requests.
    Produce,
    /// Bytes of fetch responses to consumers.
    Fetch,
    /// Bytes sent to out-of-sync followers.
    LeaderReplication,
    /// Bytes that this broker's out-of-sync replicas fetch.
    FollowerReplication,
    /// Nanoseconds of thread time spent on requests.
    Request,
    /// New connections, from one address or in total.
    ConnectionCreation,
}

impl QuotaType {
    /// The name of the client quota for this resource. `None` if a broker config or an IP quota limits it.
    pub fn quota(self) -> Option<&'static str> {
        match self {
            QuotaType::Produce => Some("producer_byte_rate"),
            QuotaType::Fetch => Some("consumer_byte_rate"),
            QuotaType::Request => Some("request_percentage"),
            QuotaType::LeaderReplication | QuotaType::FollowerReplication | QuotaType::ConnectionCreation => {
                None
            }
        }
    }
}

/// Identifies a bucket: the quota type and the entity that is charged.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct BucketKey {
    pub(crate) quota_type: QuotaType,
    pub(crate) user: Option<Arc<str>>,
    /// The client ID, or the IP address for a connection quota.
    pub(crate) client: Option<Arc<str>>,
}

/// The quota windows: for how long unused quota accumulates.
#[derive(Clone, Copy, Debug)]
pub struct Windows {
    /// The window for client quotas.
    pub clients: Duration,
    /// The window for replication throttles.
    pub replicas: Duration,
}

/// The handle to the task that owns the buckets. Cheap to clone.
#[derive(Clone)]
pub struct Quotas {
    charges: mpsc::Sender<Charge>,
    /// The periods over which unused quota accumulates.
    pub windows: Windows,
}

struct Charge {
    key: BucketKey,
    per_second: f64,
    amount: usize,
    now: Instant,
    reply: oneshot::Sender<Duration>,
}

impl Quotas {
    /// Starts the task.
    pub fn start<R: Runtime>(rt: &R, windows: Windows) -> Quotas {
        let (charges, inbox) = mpsc::channel(WAITING_MAX);
        rt.spawn_detached("quotas", run(inbox, windows));
        Quotas { charges, windows }
    }

    /// Charges `amount`, and returns the throttle time.
    pub async fn charge(&self, key: BucketKey, per_second: f64, amount: usize, now: Instant) -> Duration {
        let (reply, throttle) = oneshot::channel();
        // During shutdown, no client is throttled.
        let _ = self.charges.send(Charge { key, per_second, amount, now, reply }).await;
        throttle.await.unwrap_or_default()
    }
}

async fn run(mut inbox: mpsc::Receiver<Charge>, windows: Windows) {
    let mut clients = Buckets::new(windows.clients, OLD_DEFICIT_MAX);
    let mut replicas = Buckets::new(windows.replicas, OLD_DEFICIT_MAX);
    let mut balancer_sent = Buckets::new(BALANCER_LEADER_WINDOW, OLD_DEFICIT_MAX);
    let mut balancer_fetched = Buckets::new(BALANCER_FOLLOWER_WINDOW, OLD_DEFICIT_MAX);
    while let Some(Charge { key, per_second, amount, now, reply }) = inbox.recv().await {
        let buckets = match key.quota_type {
            QuotaType::LeaderReplication if key.client.is_some() => &mut balancer_sent,
            QuotaType::FollowerReplication if key.client.is_some() => &mut balancer_fetched,
            QuotaType::LeaderReplication | QuotaType::FollowerReplication => &mut replicas,
            _ => &mut clients,
        };
        // The caller may have stopped waiting.
        let _ = reply.send(buckets.charge(key, per_second, amount, now));
    }
}

/// Converts a throttle time to `throttle_time_ms`, rounding up so that a client that waits for it is not
/// early.
pub fn throttle_ms(throttle: Duration) -> i32 {
    i32::try_from(throttle.as_nanos().div_ceil(1_000_000)).unwrap_or(i32::MAX)
}
