//! Allows a user random operations on one resource of each type, and predicts which requests the nodes deny
//! and which resources they list.

use super::entries::of_group;
use super::expect;
use super::fixture::{Fixture, GROUP, TOPIC, TRANSACTIONAL_ID};
use super::messages::api;
use super::required_acls::{self, Access, Row};
use crate::workload::auditors::rounds::Timeout;
use crate::workload::auditors::security::acls;
use crate::workload::auditors::{Client, Session, call, connect_to_controller};
use client::Connection;
use model::security::AclOperation::{
    self, Alter, AlterConfigs, ClusterAction, Create, Delete, Describe, DescribeConfigs, IdempotentWrite,
    Read, Write,
};
use model::security::ResourceType::{self, Cluster, Group, Topic, TransactionalId};
use model::security::{AclBinding, CLUSTER_NAME, PatternType, Permission};
use protocol::{ApiKey, ErrorCode, messages as m};
use serde_json::json;
use sim_checkers::checkers::admin::conformance::{LISTED_RESOURCES, REQUIRED_ACLS};
use sim_checkers::checkers::security::observed::{Change, Observed};
use sim_checkers::checkers::security::rules::{self, Caller, Filter};
use sim_scenario::scenario::security::{ADMIN, UNPRIVILEGED};

const ROUNDS: usize = 3;
/// The time for which the client waits until a node has the new ACLs.
const APPLY_MS: u64 = 3_000;

/// The user's resources, each with the error code of a denial and the operations that its type has.
const RESOURCES: [(ResourceType, &str, ErrorCode, &[AclOperation]); 4] = [
    (
        Topic,
        TOPIC,
        ErrorCode::TopicAuthorizationFailed,
        &[Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs],
    ),
    (
        Group,
        GROUP,
        ErrorCode::GroupAuthorizationFailed,
        &[Read, Delete, Describe, DescribeConfigs, AlterConfigs],
    ),
    (TransactionalId, TRANSACTIONAL_ID, ErrorCode::TransactionalIdAuthorizationFailed, &[Write, Describe]),
    (
        Cluster,
        CLUSTER_NAME,
        ErrorCode::ClusterAuthorizationFailed,
        &[Create, Alter, Describe, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite],
    ),
];

struct Model<'a> {
    fixture: &'a Fixture,
    caller: Caller,
    /// All ACLs of the user, sorted.
    acls: Vec<AclBinding>,
}

pub(super) async fn check(client: &mut Client, fixture: &Fixture) -> Option<()> {
    for _ in 0..ROUNDS {
        (!client.over()).then_some(())?;
        let model = Model::new(fixture, |_, operations| {
            let ppm = [100_000, 500_000, 700_000][client.stream.index(3)];
            operations.iter().copied().filter(|_| client.stream.chance(ppm)).collect()
        });
        let controller = model.install(client).await?;
        client.user = UNPRIVILEGED;
        let completed = model.check(client, controller).await;
        client.user = ADMIN;
        completed?;
    }
    Some(())
}

/// Allows the user these operations on the topic, and nothing else.
pub(super) async fn allow_only(
    client: &mut Client,
    fixture: &Fixture,
    operations: &[AclOperation],
) -> Option<()> {
    let model = Model::new(fixture, |on, _| if on == Topic { operations.to_vec() } else { Vec::new() });
    model.install(client).await.map(drop)
}

impl<'a> Model<'a> {
    /// `allowed` selects among the operations of a resource type.
    fn new(
        fixture: &'a Fixture,
        mut allowed: impl FnMut(ResourceType, &[AclOperation]) -> Vec<AclOperation>,
    ) -> Model<'a> {
        let caller = Caller { principal: format!("User:{UNPRIVILEGED}"), host: "*".into() };
        let mut acls = Vec::new();
        for (resource_type, name, _, operations) in RESOURCES {
            let allow = |name: &str, host: &str, operation| AclBinding {
                resource_type,
                resource_name: name.into(),
                pattern_type: PatternType::Literal,
                principal: caller.principal.clone(),
                host: host.into(),
                operation,
                permission: Permission::Allow,
            };
            // No client has this address. The ACL keeps `allow.everyone.if.no.acl.found` from applying.
            acls.push(allow(
                if resource_type == Cluster { name } else { "*" },
                "192.0.2.1",
                AclOperation::All,
            ));
            acls.extend(allowed(resource_type, operations).into_iter().map(|it| allow(name, "*", it)));
        }
        acls.sort();
        Model { fixture, caller, acls }
    }

    /// Replaces the ACLs that apply to the user, and waits until the broker lists them. Returns the ID of
    /// the active controller.
    async fn install(&self, client: &mut Client) -> Option<i32> {
        let mut session = Session::open_at(client, self.fixture.log.session.addr()).await?;
        let principals = [self.caller.principal.as_str(), "User:*"];
        for principal in principals {
            let filter = Filter { principal: Some(principal.into()), ..Filter::default() };
            client.report_security(client.true_now(), Observed::Sent(Change::DeleteAcls(filter.clone())));
            let response = call(client, &mut session, 0, &acls::delete_request(&filter)).await?;
            (response.filter_results.first()?.error_code == 0).then_some(())?;
        }
        client.report_security(client.true_now(), Observed::Sent(Change::CreateAcls(self.acls.clone())));
        let response = call(client, &mut session, 0, &acls::create_request(&self.acls)).await?;
        (response.results.first()?.error_code == 0).then_some(())?;
        let timeout = Timeout::of_ms(client, APPLY_MS);
        loop {
            let listed = acls::list(client, &mut session).await?;
            let is_applied =
                listed.iter().filter(|it| principals.contains(&it.principal.as_str())).eq(&self.acls);
            if !timeout.waits(client, is_applied).await {
                is_applied.then_some(())?;
                return super::quorum_leader(client, &mut session).await.map(|(id, _)| id);
            }
        }
    }

    /// The error code for an access that the user lacks.
    fn denial(&self, (operation, resource_type): Access) -> Option<ErrorCode> {
        let (_, name, code, _) = RESOURCES.into_iter().find(|it| it.0 == resource_type)?;
        let access = rules::Access { operation, resource_type, name };
        (!rules::allows(self.acls.iter(), false, &self.caller, access)).then_some(code)
    }

    fn allows(&self, access: Access) -> bool {
        self.denial(access).is_none()
    }

    fn expected(&self, row: &Row) -> Option<ErrorCode> {
        let denial = row.needs.iter().find_map(|it| self.denial(*it));
        denial.filter(|_| !row.alternative.is_some_and(|it| self.allows(it)))
    }

    async fn check(&self, client: &mut Client, controller: i32) -> Option<()> {
        let denied = |rows: Vec<Row>| rows.into_iter().filter(|row| self.expected(row).is_some());
        let mut connection = Session::open_at(client, self.fixture.log.session.addr()).await?.connection;
        self.check_listings(client, &mut connection).await?;
        let mut rows = required_acls::without_effect(self.fixture);
        rows.extend(denied(required_acls::with_effect(self.fixture)));
        self.check_rows(client, &mut connection, rows).await?;
        let mut connection = connect_to_controller(client, controller).await?;
        let rows = denied(required_acls::of_controllers()).collect();
        self.check_rows(client, &mut connection, rows).await
    }

    async fn check_rows(
        &self,
        client: &mut Client,
        connection: &mut Connection,
        rows: Vec<Row>,
    ) -> Option<()> {
        for row in rows {
            let response = row.api.send(client, connection, &self.fixture.request(&row.changes)).await?;
            let has = |code| response.errors.contains(&code);
            let (found, expected) =
                (RESOURCES.iter().map(|it| it.2).find(|code| has(*code)), self.expected(&row));
            // In these APIs, an error of the group replaces the errors of its topics.
            let is_replaced = matches!(row.api.key, ApiKey::OffsetFetch | ApiKey::OffsetDelete)
                && expected == Some(ErrorCode::TopicAuthorizationFailed)
                && (response.is_retriable() || has(ErrorCode::GroupIdNotFound));
            let is_undecided = [
                ErrorCode::NotController,
                ErrorCode::NotLeaderOrFollower,
                ErrorCode::RequestTimedOut,
                ErrorCode::UnsupportedVersion,
                ErrorCode::ShareSessionLimitReached,
            ]
            .into_iter()
            .any(has);
            if !is_replaced && !is_undecided {
                let allowed =
                    Vec::from_iter(row.needs.iter().chain(&row.alternative).map(|it| (it, self.allows(*it))));
                let what = format!(
                    "the denial among {:?} of {} with {allowed:?}",
                    response.errors, response.request
                );
                expect(client, REQUIRED_ACLS, &what, found, expected)?;
            }
        }
        Some(())
    }

    async fn check_listings(&self, client: &mut Client, connection: &mut Connection) -> Option<()> {
        let visible = |resource_type, name| if self.allows((Describe, resource_type)) { name } else { "" };
        let [topic_bits, _, _, cluster_bits] = RESOURCES.map(|(on, _, _, operations)| {
            let allowed =
                operations.iter().filter(|it| self.allows((Describe, on)) && self.allows((**it, on)));
            allowed.map(|it| 1 << it.id()).sum::<i32>().to_string()
        });
        let (metadata, pages) = (
            api::<m::metadata::MetadataRequest>(),
            api::<m::describe_topic_partitions::DescribeTopicPartitionsRequest>(),
        );
        let mut cases = vec![
            (metadata, "name", visible(Topic, TOPIC)),
            (pages, "name", visible(Topic, TOPIC)),
            (metadata.since(8), "topic_authorized_operations", visible(Topic, &topic_bits)),
            (pages, "topic_authorized_operations", visible(Topic, &topic_bits)),
            (
                api::<m::describe_cluster::DescribeClusterRequest>(),
                "cluster_authorized_operations",
                &cluster_bits,
            ),
            (api::<m::list_transactions::ListTransactionsRequest>(), "transactional_id", ""),
        ];
        if !self.allows((Describe, Cluster)) && !self.allows((Describe, Group)) {
            cases.push((api::<m::list_groups::ListGroupsRequest>(), "group_id", ""));
        }
        if !self.allows((Describe, Topic)) {
            cases.push((api::<m::offset_fetch::OffsetFetchRequest>().since(2), "committed_offset", ""));
        }
        let request = self.fixture.request(&of_group(&json!({
            "topics": null,
            "include_topic_authorized_operations": true,
            "include_cluster_authorized_operations": true,
        })));
        for (api, field, expected) in cases {
            let response = api.send(client, connection, &request).await?;
            let what = format!("{field} in {} of {UNPRIVILEGED}", response.request);
            expect(client, LISTED_RESOURCES, &what, response.select(field).as_str(), expected)?;
        }
        Some(())
    }
}
