//! The client instances that a broker knows: when each may send its next request, and its latest metrics.

use super::otlp::Point;
use super::subscriptions::{Attributes, Requested};
use inspection::PushedMetric;
use model::time::Duration;
use model::{Instant, Uuid};
use protocol::ErrorCode;
use protocol::messages::push_telemetry::PushTelemetryRequest;
use records::batch::Compression;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Memory for all instances. At the limit, the user with the most loses its least recently used instance.
pub(super) const BYTES_MAX: usize = 32 << 20;
/// What an instance counts besides its metrics. This also bounds their number.
const INSTANCE_BYTES: usize = 2 << 10;
/// An instance is kept for three intervals after its last request, and at least this long.
const KEPT_MIN: Duration = Duration::from_secs(60);

/// One producer, consumer or admin client.
#[derive(Clone, Debug, Default)]
pub(crate) struct Instance {
    pub client_id: String,
    /// Sorted by name and labels.
    pub metrics: Arc<[PushedMetric]>,
    /// When `metrics` arrived.
    pub pushed: Instant,
    subscription_id: i32,
    interval: Duration,
    seen: Instant,
    last_get: Option<Instant>,
    last_push: Option<Instant>,
    /// Whether the error of its last push makes the client ask for its subscription at once.
    must_get: bool,
    is_terminating: bool,
    bytes: usize,
}

impl Instance {
    fn is_due(&self, last: Option<Instant>, now: Instant) -> bool {
        last.is_none_or(|last| now.since(last) >= self.interval)
    }

    pub(super) fn admit_get(&mut self, now: Instant) -> Result<(), ErrorCode> {
        if !std::mem::take(&mut self.must_get) && !self.is_due(self.last_get.max(self.last_push), now) {
            return Err(ErrorCode::ThrottlingQuotaExceeded);
        }
        self.last_get = Some(now);
        Ok(())
    }

    /// The first push after a subscription may be early, because clients spread it at random.
    pub(super) fn admit_push(
        &mut self,
        push: &PushTelemetryRequest,
        codec: Option<Compression>,
        now: Instant,
    ) -> Result<Compression, ErrorCode> {
        self.must_get = false;
        if self.is_terminating {
            return Err(ErrorCode::InvalidRequest);
        }
        if self.last_get <= self.last_push && !self.is_due(self.last_push, now) && !push.terminating {
            return Err(ErrorCode::ThrottlingQuotaExceeded);
        }
        self.last_push = Some(now);
        let admitted = match push.subscription_id == self.subscription_id {
            true => codec.ok_or(ErrorCode::UnsupportedCompressionType),
            false => Err(ErrorCode::UnknownSubscriptionId),
        };
        (self.must_get, self.is_terminating) = (admitted.is_err(), admitted.is_ok() && push.terminating);
        admitted
    }

    /// Replaces the metrics with sorted `points`. A delta is added to the value before it.
    pub(super) fn store(&mut self, points: Vec<Point>, now: Instant) {
        let total = |Point { mut metric, is_delta }: Point| {
            let key = (&metric.name, &metric.labels);
            if is_delta && let Ok(at) = self.metrics.binary_search_by(|it| (&it.name, &it.labels).cmp(&key)) {
                metric.value = (metric.value + self.metrics[at].value).clamp(f64::MIN, f64::MAX);
            }
            metric
        };
        (self.metrics, self.pushed) = (points.into_iter().map(total).collect(), now);
        let bytes = |metric: &PushedMetric| {
            let labels = metric.labels.iter().map(|it| size_of_val(it) + it.0.len() + it.1.len());
            size_of::<PushedMetric>() + metric.name.len() + labels.sum::<usize>()
        };
        self.bytes = INSTANCE_BYTES + self.metrics.iter().map(bytes).sum::<usize>();
    }
}

/// The instances of one user, who cannot change those of another by sending their IDs.
#[derive(Default)]
struct User {
    instances: BTreeMap<Uuid, Instance>,
    bytes: usize,
}

#[derive(Default)]
pub(super) struct Instances {
    users: BTreeMap<String, User>,
    bytes: usize,
    expired_at: Instant,
}

impl Instances {
    /// Calls `change` with the instance of `client`. A new subscription ends its waits.
    pub fn update<T>(
        &mut self,
        client: &Attributes,
        requested: &Requested,
        now: Instant,
        change: impl FnOnce(&mut Instance) -> T,
    ) -> T {
        if now.since(self.expired_at) >= KEPT_MIN {
            self.expire(now);
        }
        let user = self.users.entry(client.user.clone()).or_default();
        let instance = user.instances.entry(client.instance_id).or_default();
        let before = instance.bytes;
        if before == 0 || instance.subscription_id != requested.id {
            instance.interval = Duration::from_millis(requested.interval_ms.unsigned_abs().into());
            (instance.subscription_id, instance.last_get, instance.last_push) = (requested.id, None, None);
        }
        instance.client_id.clone_from(&client.client_id);
        (instance.seen, instance.bytes) = (now, before.max(INSTANCE_BYTES));
        let result = change(instance);
        user.bytes = user.bytes + instance.bytes - before;
        self.bytes = self.bytes + instance.bytes - before;
        while self.bytes > BYTES_MAX {
            let user = self.users.values_mut().max_by_key(|user| user.bytes).expect("a user has the bytes");
            let oldest = user.instances.iter().min_by_key(|(_, it)| it.seen).map(|(id, _)| *id);
            let evicted =
                oldest.and_then(|id| user.instances.remove(&id)).expect("an instance has the bytes");
            user.bytes -= evicted.bytes;
            self.bytes -= evicted.bytes;
        }
        result
    }

    pub fn pushed(&mut self, now: Instant) -> Vec<(String, Uuid, Instance)> {
        self.expire(now);
        let all = self.users.iter().flat_map(|(name, user)| user.instances.iter().map(move |it| (name, it)));
        let pushed = all.filter(|(_, (_, instance))| !instance.metrics.is_empty());
        pushed.map(|(user, (id, instance))| (user.clone(), *id, instance.clone())).collect()
    }

    /// Also drops the metrics of an instance that has stopped pushing, because its subscription was deleted.
    fn expire(&mut self, now: Instant) {
        self.users.retain(|_, user| {
            user.instances.retain(|_, instance| {
                let is_old = |at: Instant| now.since(at) >= KEPT_MIN.max(instance.interval * 3);
                let (is_stale, is_kept) = (is_old(instance.pushed), !is_old(instance.seen));
                if is_stale {
                    instance.store(Vec::new(), now);
                }
                is_kept
            });
            user.bytes = user.instances.values().map(|instance| instance.bytes).sum();
            !user.instances.is_empty()
        });
        (self.bytes, self.expired_at) = (self.users.values().map(|user| user.bytes).sum(), now);
    }
}
