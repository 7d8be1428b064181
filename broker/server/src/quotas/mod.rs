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

mod buckets;
mod mutations;
mod replication;

pub use mutations::{Mutations, Mutator};
pub use replication::Throttle;

use crate::context::Context;
use buckets::{Buckets, Payer};
use controller::Allowance;
use model::Instant;
use model::time::Duration;
use runtime::Runtime;
use std::net::IpAddr;
use tokio::sync::{mpsc, oneshot};

/// Charges that may wait for the task.
const WAITING_MAX: usize = 1024;

/// No connection is held up for longer at once: it would count as idle.
pub const THROTTLE_MAX: Duration = Duration::from_secs(60);

/// Nobody is held up for longer at once who has kept threads busy: members of groups have to say that they live. Kafka's limit is a window,
/// which is as long by default.
const WORKED_WAIT_MAX: Duration = Duration::from_secs(1);

/// So long a listener stands still at the most, as Kafka's does: whoever has set a rate of nothing can still come and set another.
const ACCEPT_WAIT_MAX: Duration = Duration::from_secs(1);

/// Nanoseconds of a second that are a percent of it.
const PERCENT_NS: f64 = 1e7;

/// Who a client is without authentication: Kafka's name for it.
const ANONYMOUS: &str = "ANONYMOUS";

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
    fn quota(self) -> Option<&'static str> {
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
    windows: Windows,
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
    async fn charge(&self, payer: Payer, per_second: f64, amount: usize, now: Instant) -> Duration {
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

/// Somebody who is limited in something.
#[derive(Clone, Debug)]
pub struct Account {
    limited: Limited,
    allowance: Allowance,
}

impl Account {
    /// Of a client, if anything limits what it does.
    pub fn of(context: &Context, client: Option<&str>, limited: Limited) -> Option<Account> {
        let quota = limited.quota()?;
        let mut allowance = context.image().allowance(ANONYMOUS, client.unwrap_or_default(), quota)?;
        if limited == Limited::Worked {
            allowance.per_second *= PERCENT_NS;
        }
        Some(Account { limited, allowance })
    }

    /// What the quota allows in one window. Kafka caps a fetch response at this, so that one response does not throttle
    /// its client for longer than a window.
    pub fn window_amount(&self, context: &Context) -> usize {
        (self.allowance.per_second * context.quotas.windows.clients.as_secs_f64()).max(1.0) as usize
    }

    /// Charges so much. How long the client has to wait before it goes on.
    pub async fn charge(&self, context: &Context, amount: usize) -> Duration {
        let Allowance { shared_by: (user, client), per_second } = self.allowance.clone();
        let payer = Payer { limited: self.limited, user, client };
        let owed = context.quotas.charge(payer, per_second, amount, context.now()).await;
        if self.limited == Limited::Worked { owed.min(WORKED_WAIT_MAX) } else { owed }
    }
}

/// Takes in one more connection from an address, unless that opens more than it may: then how long it has to wait for its next one.
pub async fn connect(context: &Context, from: IpAddr) -> Duration {
    let Some(per_second) = context.image().connections_per_second(from) else { return Duration::ZERO };
    let payer = Payer { limited: Limited::Connected, user: None, client: Some(from.to_string().into()) };
    let owed = context.quotas.charge(payer.clone(), per_second, 0, context.now()).await;
    if owed.is_zero() {
        // Whoever is turned away pays nothing, so that its rate is what gets in.
        context.quotas.charge(payer, per_second, 1, context.now()).await;
    }
    owed
}

/// Takes in one more connection where the broker takes so many a second. How long it has to wait.
pub async fn accept(context: &Context, per_second: u32) -> Duration {
    let payer = Payer { limited: Limited::Connected, user: None, client: None };
    context.quotas.charge(payer, per_second.into(), 1, context.now()).await.min(ACCEPT_WAIT_MAX)
}

/// A wait as answers tell it: whoever comes back after so long is not early.
pub fn throttle_ms(throttle: Duration) -> i32 {
    i32::try_from(throttle.as_nanos().div_ceil(1_000_000)).unwrap_or(i32::MAX)
}
