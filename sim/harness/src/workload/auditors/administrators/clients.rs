//! The administrators' queries of the load of clients, and their own telemetry.

use super::super::{Client, Session, call};
use bytes::Bytes;
use client::inspection::{ClientQuery, Clients, ClusterQuery, Telemetry};
use protocol::ErrorCode;
use protocol::messages::describe_corrupt_logs::DescribeCorruptLogsRequest;
use protocol::messages::get_telemetry_subscriptions::GetTelemetrySubscriptionsRequest;
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use protocol::messages::push_telemetry::PushTelemetryRequest;
use sim_checkers::checkers::admin::admin_responses::{ENTRIES, ERRORS};

/// The first DescribeLogDirs version with tagged fields.
const TAGS_FROM: i16 = 2;
/// `ConfigResource.Type` of a subscription.
const CLIENT_METRICS: i8 = 16;
/// OpenTelemetry's `MetricsData` with one gauge, `m`, whose value is 7.
const GAUGE: &[u8] = b"\x0a\x14\x12\x12\x12\x10\x0a\x01m\x2a\x0b\x0a\x09\x31\x07\0\0\0\0\0\0\0";

async fn query(client: &Client, session: &mut Session, query: ClusterQuery) -> Option<Bytes> {
    let query = serde_json::to_vec(&query).expect("a query has no maps").into();
    let request = DescribeCorruptLogsRequest { topics: Some(Vec::new()), query };
    Some(call(client, session, TAGS_FROM, &request).await?.query_result)
}

/// The list must have the connection that asks for it, and the brokers may show only what was pushed.
pub(super) async fn push_and_query(client: &mut Client, session: &mut Session) -> Option<()> {
    let value = client.random_flag().then(|| "*".to_owned());
    let configs =
        vec![AlterableConfig { name: "metrics".into(), config_operation: value.is_none().into(), value }];
    let resources =
        vec![AlterConfigsResource { resource_type: CLIENT_METRICS, resource_name: "all".into(), configs }];
    call(client, session, 0, &IncrementalAlterConfigsRequest { resources, validate_only: false }).await?;
    let subscribed = call(client, session, 0, &GetTelemetrySubscriptionsRequest::default()).await?;
    client.compare(
        ERRORS,
        "GetTelemetrySubscriptions",
        ErrorCode::from_code(subscribed.error_code),
        ErrorCode::None,
    );
    let (client_instance_id, subscription_id) = (subscribed.client_instance_id, subscribed.subscription_id);
    let push = PushTelemetryRequest {
        client_instance_id,
        subscription_id,
        metrics: GAUGE.into(),
        ..Default::default()
    };
    let code = ErrorCode::from_code(call(client, session, 0, &push).await?.error_code);
    // The subscription may have changed in between.
    let is_expected = matches!(code, ErrorCode::None | ErrorCode::UnknownSubscriptionId);
    client.verify(ERRORS, is_expected, || format!("PushTelemetry returned {code:?}"));

    let all = ClusterQuery::Clients(ClientQuery { limit: usize::MAX, ..ClientQuery::default() });
    let listed: Clients = serde_json::from_slice(&query(client, session, all).await?).ok()?;
    let holds = !listed.silent.is_empty()
        || listed.clients.iter().any(|it| it.connections > 0 && it.rates.requests > 0.0);
    client.verify(ENTRIES, holds, || format!("the list of clients lacks its own reader: {listed:?}"));
    let own = listed.clients.into_iter().min_by_key(|it| it.idle_ms)?;
    let pushed = ClusterQuery::Telemetry { user: own.user?, client_id: own.client_id? };
    let pushed: Telemetry = serde_json::from_slice(&query(client, session, pushed).await?).ok()?;
    let holds = pushed
        .instances
        .iter()
        .all(|it| matches!(&it.metrics[..], [only] if only.name == "m" && only.value == 7.0));
    client.verify(ENTRIES, holds, || format!("no client has pushed {pushed:?}"));
    Some(())
}
