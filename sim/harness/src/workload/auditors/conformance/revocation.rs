//! Deletes a user's ACLs while its fetch waits, with further requests behind it on the connection.
//!
//! Kafka authorizes a request once, when it starts. Tidemark authorizes a fetch again before it returns
//! records, because the client chooses how long a fetch waits.

use super::authorization::allow_only;
use super::fixture::Fixture;
use super::{expect, offset, one_record, produce_request, verdict};
use crate::workload::auditors::rounds::Timeout;
use crate::workload::auditors::{Client, LATEST, REQUEST_MS, Session, call};
use client::single::{self, FetchLimits};
use model::security::AclOperation::{Read, Write};
use model::{Offset, PartitionIndex};
use protocol::ErrorCode::{self, TopicAuthorizationFailed};
use protocol::messages::{fetch::FetchRequest, produce::ProduceRequest};
use records::batch::BatchBuilder;
use sim_checkers::checkers::admin::conformance::REVOKED_ACLS;
use sim_scenario::scenario::security::{ADMIN, UNPRIVILEGED};

/// The partition that the other models leave empty.
const EMPTY: PartitionIndex = PartitionIndex(1);
const LIMITS: FetchLimits = FetchLimits { max_wait_ms: 20_000, min_bytes: 1, max_bytes: 1 << 10 };

pub(super) async fn check(client: &mut Client, fixture: &mut Fixture) -> Option<()> {
    (!client.over()).then_some(())?;
    allow_only(client, fixture, &[Read, Write]).await?;
    let end = offset(client, &mut fixture.log, LATEST).await?;
    client.user = UNPRIVILEGED;
    let user = Session::open_at(client, fixture.log.session.addr()).await;
    client.user = ADMIN;
    let mut user = user?;
    let (fetch_version, produce_version) = (user.version::<FetchRequest>(), user.version::<ProduceRequest>());
    let fetch = single::fetch(&fixture.log.topic, EMPTY, Offset(0), LIMITS);
    let mut produce = produce_request(&fixture.log.topic, one_record(BatchBuilder::produced(), 1, 1));
    let waiting = user.connection.send(fetch_version, &fetch).await.ok()?;
    let behind = user.connection.send(fetch_version, &fetch).await.ok()?;
    let early = user.connection.send(produce_version, &produce).await.ok()?;
    // The record shows that the broker has also read the fetches.
    let timeout = Timeout::of_ms(client, REQUEST_MS);
    while offset(client, &mut fixture.log, LATEST).await? == end {
        timeout.waits(client, false).await.then_some(())?;
    }

    allow_only(client, fixture, &[]).await?;
    let late = user.connection.send(produce_version, &produce).await.ok()?;
    produce.topic_data[0].partition_data[0].index = EMPTY.0;
    call(client, &mut fixture.log.session, 0, &produce).await?;
    for (what, pending) in [("a waiting fetch", waiting), ("a fetch behind a waiting one", behind)] {
        let response = pending.response(client.after_ms(REQUEST_MS)).await.ok()?;
        let data = single::fetched(&response)?;
        let found = (verdict(data.error_code)?, data.records.len());
        // A quota or the end of the login can end the wait before the revocation.
        (found != (ErrorCode::None, 0)).then_some(())?;
        expect(client, REVOKED_ACLS, what, found, (TopicAuthorizationFailed, 0))?;
    }
    for (when, pending, expected) in
        [("before", early, ErrorCode::None), ("after", late, TopicAuthorizationFailed)]
    {
        let response = pending.response(client.after_ms(REQUEST_MS)).await.ok()?;
        let found = verdict(single::produced(&response)?.error_code)?;
        expect(client, REVOKED_ACLS, &format!("a produce {when} the revocation"), found, expected)?;
    }
    Some(())
}
