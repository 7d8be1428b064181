//! Charges a client's requests to its byte rate and request time quotas.

use super::request::RequestContext;
use crate::context::Context;
use crate::quotas::Limited;
use crate::quotas::buckets::Payer;
use controller::Allowance;
use model::Instant;
use model::time::Duration;
use std::future::Future;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;

/// Nobody is held up for longer at once who has kept threads busy: members of groups have to say that they live. Kafka's limit is a window,
/// which is as long by default.
const WORKED_WAIT_MAX: Duration = Duration::from_secs(1);

/// Nanoseconds of a second that are a percent of it.
const PERCENT_NS: f64 = 1e7;

/// Somebody who is limited in something.
#[derive(Clone, Debug)]
pub struct Account {
    limited: Limited,
    allowance: Allowance,
}

impl Account {
    /// Of a client, if anything limits what it does.
    pub fn of(context: &Context, request: &RequestContext, limited: Limited) -> Option<Account> {
        let quota = limited.quota()?;
        let client_id = request.client_id.as_deref().unwrap_or_default();
        let mut allowance = context.image().allowance(request.principal.name(), client_id, quota)?;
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

/// What a request takes while it is applied.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Meter {
    /// How long its client has to wait for what those before it took.
    pub(crate) owed: Duration,
    /// How long shards were busy with it.
    pub(crate) appending: Duration,
}

/// What a request has taken of threads, to be charged when its answer has left.
pub struct Bill {
    /// The client's request quota.
    pub account: Account,
    /// The source of the quota state and the clock.
    pub context: Arc<Context>,
    /// So much by now.
    pub taken: Duration,
}

impl Bill {
    /// Charges it: the client's next request hears of it.
    pub async fn pay(self) {
        let nanos = usize::try_from(self.taken.as_nanos()).unwrap_or(usize::MAX);
        self.account.charge(&self.context, nanos).await;
    }
}

/// Awaits `work`. How long a thread is busy with it is added to `taken`, if that is wanted.
pub async fn measured<T>(
    mut work: impl Future<Output = T> + Unpin,
    mut taken: Option<&mut Duration>,
    now: impl Fn() -> Instant,
) -> T {
    poll_fn(|at| {
        let Some(taken) = &mut taken else { return Pin::new(&mut work).poll(at) };
        let began = now();
        let polled = Pin::new(&mut work).poll(at);
        **taken += now().since(began);
        polled
    })
    .await
}
