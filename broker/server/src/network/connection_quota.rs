//! Limits on the rate of new connections, for one address and for the broker (KIP-612).

use crate::context::Context;
use crate::quotas::QuotaType;
use crate::quotas::buckets::BucketKey;
use model::time::Duration;
use std::net::IpAddr;

/// Maximum time for which a listener pauses accepting, as in Kafka. An operator who set the rate to 0 can
/// still connect and change it.
const ACCEPT_WAIT_MAX: Duration = Duration::from_secs(1);

/// Charges one new connection to an address. If the address is over its rate, returns the throttle time
/// instead.
pub async fn connect(context: &Context, from: IpAddr) -> Duration {
    let Some(per_second) = context.image().connections_per_second(from) else { return Duration::ZERO };
    let key = BucketKey {
        quota_type: QuotaType::ConnectionCreation,
        user: None,
        client: Some(from.to_string().into()),
    };
    let throttle_time = context.quotas.charge(key.clone(), per_second, 0, context.now()).await;
    if throttle_time.is_zero() {
        // Only admitted connections are charged, so that they arrive at the configured rate.
        context.quotas.charge(key, per_second, 1, context.now()).await;
    }
    throttle_time
}

/// Charges one new connection to the broker-wide rate of `per_second`. Returns how long the listener must
/// pause.
pub async fn accept(context: &Context, per_second: u32) -> Duration {
    let key = BucketKey { quota_type: QuotaType::ConnectionCreation, user: None, client: None };
    context.quotas.charge(key, per_second.into(), 1, context.now()).await.min(ACCEPT_WAIT_MAX)
}
