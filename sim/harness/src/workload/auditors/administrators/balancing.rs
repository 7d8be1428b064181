//! Turns the balancer on and off, throttles it, and requests and withdraws decommissions and maintenance.

use super::super::{Client, Session, call};
use crate::workload::config_admin::alter_request;
use balancer::{DECOMMISSIONED, ENABLE, MAINTENANCE, RUN_ONCE};

/// `ConfigResource.Type` of a broker.
const BROKER: i8 = 4;
const THROTTLE: &str = "tidemark.balancer.throttle.bytes.per.second";
const RETRY_MS: u64 = 200;

/// Changes one config.
pub(super) async fn operate(client: &mut Client, session: &mut Session) -> Option<()> {
    let ids = client.context.ids.clone();
    let broker = client.stream.pick(&ids)?.to_string();
    let (name, value) = weighted!(client.stream, {
        4 => (ENABLE, Some("true")),
        1 => (ENABLE, Some("false")),
        1 => (RUN_ONCE, Some("true")),
        2 => (DECOMMISSIONED, Some(broker.as_str())),
        2 => (DECOMMISSIONED, None),
        1 => (MAINTENANCE, Some(broker.as_str())),
        2 => (MAINTENANCE, None),
        1 => (THROTTLE, Some("20000")),
        1 => (THROTTLE, None),
    });
    alter(client, session, &[(name, value)]).await
}

/// Withdraws all requests and the throttle, except for the maintenance of one broker. `None` if the cluster
/// has not accepted that in time.
pub(crate) async fn configure_balancer(
    mut client: Client,
    is_enabled: bool,
    maintenance: Option<i32>,
) -> Option<()> {
    let (enable, maintenance) = (is_enabled.to_string(), maintenance.map(|id| id.to_string()));
    let requests = [(MAINTENANCE, maintenance.as_deref()), (DECOMMISSIONED, None), (RUN_ONCE, None)];
    let configs = [&requests[..], &[(THROTTLE, None), (ENABLE, Some(enable.as_str()))]].concat();
    while !client.over() {
        if let Some(mut session) = Session::open(&mut client).await
            && alter(&client, &mut session, &configs).await.is_some()
        {
            return Some(());
        }
        client.rest_ms(RETRY_MS).await;
    }
    None
}

async fn alter(client: &Client, session: &mut Session, configs: &[(&str, Option<&str>)]) -> Option<()> {
    let response = call(client, session, 0, &alter_request(BROKER, "", configs)).await?;
    (response.responses.first()?.error_code == 0).then_some(())
}
