//! Charges a client's requests to its byte rate and request time quotas.

use super::request::RequestContext;
use crate::context::Context;
use crate::quotas::{BucketKey, QuotaType};
use controller::Allowance;
use model::Instant;
use model::time::Duration;
use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::sync::Arc;

/// Maximum throttle time for the request quota, so that group members can still send heartbeats. Kafka's
/// limit is one quota window, which is the same by default.
const REQUEST_THROTTLE_MAX: Duration = Duration::from_secs(1);

/// Nanoseconds in one percent of a second.
const PERCENT_NS: f64 = 1e7;

/// One client's quota for one resource.
#[derive(Clone, Debug)]
pub struct ClientQuota {
    quota_type: QuotaType,
    allowance: Allowance,
}

impl ClientQuota {
    /// Returns the client's quota for a resource, if it has one.
    pub fn of(context: &Context, request: &RequestContext, quota_type: QuotaType) -> Option<ClientQuota> {
        let quota = quota_type.quota()?;
        let client_id = request.client_id.as_deref().unwrap_or_default();
        let mut allowance = context.image().allowance(request.principal.name(), client_id, quota)?;
        if quota_type == QuotaType::Request {
            allowance.per_second *= PERCENT_NS;
        }
        Some(ClientQuota { quota_type, allowance })
    }

    /// What the quota allows in one window. Kafka caps a fetch response at this, so that one response does
    /// not throttle its client for longer than a window.
    pub fn window_amount(&self, context: &Context) -> usize {
        (self.allowance.per_second * context.quotas.windows.clients.as_secs_f64()).max(1.0) as usize
    }

    /// Charges `amount`, and returns the client's throttle time.
    pub async fn charge(&self, context: &Context, amount: usize) -> Duration {
        let Allowance { shared_by: (user, client), per_second } = self.allowance.clone();
        let key = BucketKey { quota_type: self.quota_type, user, client };
        let throttle_time = context.quotas.charge(key, per_second, amount, context.now()).await;
        if self.quota_type == QuotaType::Request {
            throttle_time.min(REQUEST_THROTTLE_MAX)
        } else {
            throttle_time
        }
    }
}

/// The request quota state of the request that is being applied.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RequestMeter {
    /// The client's throttle time for its earlier requests.
    pub(crate) throttle_time: Duration,
    /// The time that shards have spent on the request.
    pub(crate) appending: Duration,
}

/// A request's thread time, which is charged after its response is written.
pub struct RequestCharge {
    /// The client's request quota.
    pub account: ClientQuota,
    /// The source of the quota state and the clock.
    pub context: Arc<Context>,
    /// The thread time so far.
    pub thread_time: Duration,
}

impl RequestCharge {
    /// Charges the thread time. The client's next response reports any resulting throttle time.
    pub async fn record(self) {
        let nanos = usize::try_from(self.thread_time.as_nanos()).unwrap_or(usize::MAX);
        self.account.charge(&self.context, nanos).await;
    }
}

/// Awaits `work`, and adds the time spent polling it to `thread_time`, if that is given.
pub async fn measured<T>(
    mut work: impl Future<Output = T> + Unpin,
    mut thread_time: Option<&mut Duration>,
    now: impl Fn() -> Instant,
) -> T {
    poll_fn(|cx| {
        let Some(thread_time) = &mut thread_time else { return Pin::new(&mut work).poll(cx) };
        let began = now();
        let polled = Pin::new(&mut work).poll(cx);
        **thread_time += now().since(began);
        polled
    })
    .await
}
