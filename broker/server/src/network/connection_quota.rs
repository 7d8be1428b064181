//! Limits on the rate of new connections, for one address and for the broker (KIP-612).

use crate::context::Context;
use crate::quotas::Limited;
use crate::quotas::buckets::Payer;
use model::time::Duration;
use std::net::IpAddr;

/// So long a listener stands still at the most, as Kafka's does: whoever has set a rate of nothing can still come and set another.
const ACCEPT_WAIT_MAX: Duration = Duration::from_secs(1);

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
