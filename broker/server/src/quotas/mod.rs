//! Quotas (KIP-13, KIP-124, KIP-599, KIP-612): whoever takes more than it may waits until it would have been allowed to.
//!
//! ```text
//! Produce:    charged when it has arrived  ─▶ throttle_time_ms, and the connection is not read from for so long
//! Fetch:      charged with what it answers ─▶ throttle_time_ms; whoever comes before that is over gets nothing and is not read from either
//! all:        charged with their work      ─▶ the next one is told, and the connection not read from after it (`handlers/thread_time`)
//! connection: charged when it is accepted  ─▶ whoever opens too many has the next one closed, after as long as that
//! ```
//!
//! One task has the accounts. Nobody asks it where nothing limits a client, which is everywhere unless quotas were set. Followers pay
//! only while they are behind, and where that is throttled (`replication`). Changes of the cluster are charged where they are decided
//! (`mutations`).

pub(crate) mod buckets;
mod mutations;
mod replication;

pub use mutations::{Mutations, Mutator};
pub use replication::Throttle;

use buckets::{Buckets, Payer};
use model::Instant;
use model::time::Duration;
use runtime::Runtime;
use tokio::sync::{mpsc, oneshot};

/// Charges that may wait for the task.
const WAITING_MAX: usize = 1024;

/// No connection is held up for longer at once: it would count as idle.
pub const THROTTLE_MAX: Duration = Duration::from_secs(60);

/// What is limited.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Limited {
    /// Bytes of Produce requests.
    Produced,
    /// Bytes of answers to consumers.
    Fetched,
    /// Bytes that followers get which are behind.
    Led,
    /// Bytes that this broker's replicas copy which are behind.
    Followed,
    /// Nanoseconds that threads work for requests.
    Worked,
    /// Connections that an address opens, or all of them.
    Connected,
    /// Partitions that are created and deleted.
    Changed,
}

impl Limited {
    /// The quota of a client that limits it; none where that is a config of the broker, or a quota of an address.
    pub fn quota(self) -> Option<&'static str> {
        match self {
            Limited::Produced => Some("producer_byte_rate"),
            Limited::Fetched => Some("consumer_byte_rate"),
            Limited::Worked => Some("request_percentage"),
            Limited::Changed => Some("controller_mutation_rate"),
            Limited::Led | Limited::Followed | Limited::Connected => None,
        }
    }
}

/// For how long may be saved up what is not used.
#[derive(Clone, Copy, Debug)]
pub struct Windows {
    /// By clients.
    pub clients: Duration,
    /// By throttled replicas.
    pub replicas: Duration,
}

/// Where it is charged. Cheap to clone.
#[derive(Clone)]
pub struct Quotas {
    charges: mpsc::Sender<Charge>,
    /// The periods over which unused quota accumulates.
    pub windows: Windows,
}

struct Charge {
    payer: Payer,
    per_second: f64,
    amount: usize,
    now: Instant,
    reply: oneshot::Sender<Duration>,
}

impl Quotas {
    /// Starts the task.
    pub fn start<R: Runtime>(rt: &R, windows: Windows) -> Quotas {
        let (charges, inbox) = mpsc::channel(WAITING_MAX);
        rt.spawn_detached("quotas", keep(inbox, windows));
        Quotas { charges, windows }
    }

    /// Charges so much. How long until nothing is owed.
    pub async fn charge(&self, payer: Payer, per_second: f64, amount: usize, now: Instant) -> Duration {
        let (reply, throttle) = oneshot::channel();
        // A broker that stops holds nobody up.
        let _ = self.charges.send(Charge { payer, per_second, amount, now, reply }).await;
        throttle.await.unwrap_or_default()
    }
}

async fn keep(mut inbox: mpsc::Receiver<Charge>, windows: Windows) {
    let mut clients = Buckets::new(windows.clients, THROTTLE_MAX);
    let mut replicas = Buckets::new(windows.replicas, THROTTLE_MAX);
    while let Some(Charge { payer, per_second, amount, now, reply }) = inbox.recv().await {
        let buckets = match payer.limited {
            Limited::Led | Limited::Followed => &mut replicas,
            _ => &mut clients,
        };
        // Whoever asked may have gone.
        let _ = reply.send(buckets.charge(payer, per_second, amount, now));
    }
}

/// A wait as answers tell it: whoever comes back after so long is not early.
pub fn throttle_ms(throttle: Duration) -> i32 {
    i32::try_from(throttle.as_nanos().div_ceil(1_000_000)).unwrap_or(i32::MAX)
}
