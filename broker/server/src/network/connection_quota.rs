//! Limits on the rate of new connections, for one address, for one listener and for the broker (KIP-612).

use crate::context::Context;
use crate::quotas::{BucketKey, QuotaType};
use model::time::Duration;
use std::net::IpAddr;

/// Maximum time for which a rate delays the next connection, as in Kafka. An operator who set the rate to 0
/// can still connect and change it.
const ACCEPT_WAIT_MAX: Duration = Duration::from_secs(1);

/// The TLS handshakes per second with which an address that is over its limits may send probes.
const PROBE_HANDSHAKES_PER_SECOND: f64 = 2.0;

/// Charges one new connection to an address. If the address is over its rate, returns the throttle time
/// instead.
pub async fn connect(context: &Context, from: IpAddr) -> Duration {
    let Some(per_second) = context.image().connections_per_second(from) else { return Duration::ZERO };
    charge_address(context, None, from, per_second).await
}

/// Whether an address that is over its limits may begin one more TLS handshake on a listener.
pub async fn allows_probe_handshake(context: &Context, listener: &str, from: IpAddr) -> bool {
    charge_address(context, Some(listener), from, PROBE_HANDSHAKES_PER_SECOND).await.is_zero()
}

/// No connection quota belongs to a user, so that part of the key holds the listener.
fn key(listener: Option<&str>, from: Option<IpAddr>) -> BucketKey {
    let (user, client) = (listener.map(Into::into), from.map(|from| from.to_string().into()));
    BucketKey { quota_type: QuotaType::ConnectionCreation, user, client }
}

async fn charge_address(
    context: &Context,
    listener: Option<&str>,
    from: IpAddr,
    per_second: f64,
) -> Duration {
    let key = key(listener, Some(from));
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
    context.quotas.charge(key(listener, None), per_second.into(), 1, context.now()).await.min(ACCEPT_WAIT_MAX)
}
