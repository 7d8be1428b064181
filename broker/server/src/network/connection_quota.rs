//! Limits on the rate of new connections, for one address, for one listener and for the broker (KIP-612).

use crate::context::Context;
use crate::quotas::QuotaType;
use crate::quotas::buckets::BucketKey;
use model::time::Duration;
use std::net::IpAddr;

/// Maximum time for which a rate delays the next connection, as in Kafka. An operator who set the rate to 0
/// can still connect and change it.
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

/// Charges one new connection to the rate of a listener, or else to the broker-wide one. Returns how long the
/// connection must wait.
pub async fn accept(context: &Context, listener: Option<&str>, per_second: u32) -> Duration {
    // No connection quota belongs to a user, so that part of the key holds the listener.
    let key =
        BucketKey { quota_type: QuotaType::ConnectionCreation, user: listener.map(Into::into), client: None };
    context.quotas.charge(key, per_second.into(), 1, context.now()).await.min(ACCEPT_WAIT_MAX)
}
