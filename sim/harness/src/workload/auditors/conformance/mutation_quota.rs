//! Exceeds a controller mutation quota with one request, and predicts the result of the next (KIP-599).

use super::fixture::{Fixture, PARTITIONS, TOPIC};
use super::messages::api;
use super::{expect, quorum_leader, quotas};
use crate::workload::auditors::{Client, Session};
use crate::workload::topic_admin;
use protocol::messages::alter_client_quotas::AlterClientQuotasRequest;
use protocol::messages::create_partitions::CreatePartitionsRequest;
use serde_json::json;
use sim_checkers::checkers::admin::conformance::MUTATION_QUOTA;

/// The quota stays, so no other model uses this client ID.
const CLIENT_ID: &str = "mutations";
/// At this rate, one partition exceeds the quota for more than a minute.
const RATE: f64 = 0.01;
/// The first CreatePartitions version with THROTTLING_QUOTA_EXCEEDED.
const STRICT_FROM: i16 = 3;

/// Adds a partition to the topic, and leaves the connection throttled.
pub(super) async fn check(client: &mut Client, mut fixture: Fixture) -> Option<()> {
    let addr = fixture.log.session.addr();
    fixture.log.session = Session::open_at(client, addr).await?;
    let controller = quorum_leader(client, &mut fixture.log.session).await?;
    fixture.log.session.connection.set_client_id(Some(CLIENT_ID));
    let entity = [("user", quotas::user(client)), ("client-id", CLIENT_ID)]
        .map(|(kind, name)| json!({"entity_type": kind, "entity_name": name}));
    let ops = json!({"key": "controller_mutation_rate", "value": RATE});
    let quota = json!({"entries": {"entity": entity, "ops": ops}, "validate_only": false});
    let grow = api::<CreatePartitionsRequest>();
    let validation = json!({"topics": {"topic": TOPIC, "count": PARTITIONS + 2, "assignments": null}});
    let uncharged = (grow, validation.clone(), "throttle_time_ms error", "0 None");
    let cases =
        vec![(api::<AlterClientQuotasRequest>(), quota, "error", "None"), uncharged.clone(), uncharged];
    fixture.check(client, MUTATION_QUOTA, cases).await?;

    let (request, session) = (fixture.request(&validation), &mut fixture.log.session);
    session.raise_version::<CreatePartitionsRequest>(STRICT_FROM);
    topic_admin::grow(client, session, TOPIC, PARTITIONS + 1).await.then_some(())?;
    session.refresh(client).await.ok()?;
    session.leader(TOPIC, PARTITIONS)?;
    let (grow, error) = *client.stream.pick(&[
        (grow.since(STRICT_FROM), "ThrottlingQuotaExceeded"),
        (grow.until(STRICT_FROM - 1), "None"),
    ])?;
    let response =
        grow.send(client, &mut session.connection, &request).await.filter(|it| !it.is_retriable())?;
    // A new controller does not know the earlier mutations.
    let mut session = Session::open_at(client, addr).await?;
    (quorum_leader(client, &mut session).await? == controller).then_some(())?;
    let what = format!("the error of {} above the quota, and whether it is throttled", response.request);
    let found = (response.select("error"), response.select("throttle_time_ms") != "0");
    expect(client, MUTATION_QUOTA, &what, found, (error.into(), true))
}
