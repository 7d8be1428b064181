//! What the harness does in a secured cluster before the fault phase.

use super::acls;
use crate::workload::auditors::{Client, Session, batch_of, call, leader_session, produce};
use model::security::{AclBinding, AclOperation, CLUSTER_NAME, PatternType, Permission, ResourceType};
use records::batch::BatchBuilder;
use runtime::Runtime;
use sim_checkers::history::Value;
use sim_scenario::scenario::security::{PARTITIONS, RESOURCES, WORKLOAD};

/// The producer number of the first records, below those of all auditors.
const NUMBER: u32 = 9_999;
/// Interval between attempts.
const RETRY_MS: u64 = 100;

/// Allows the workload's user everything, and waits until every broker has those ACLs. Returns false at the
/// client's deadline.
pub(crate) async fn grant_workload(client: &mut Client) -> bool {
    let allow_all = |resource_type| AclBinding {
        resource_type,
        resource_name: if resource_type == ResourceType::Cluster { CLUSTER_NAME } else { "*" }.into(),
        pattern_type: PatternType::Literal,
        principal: format!("User:{WORKLOAD}"),
        host: "*".into(),
        operation: AclOperation::All,
        permission: Permission::Allow,
    };
    let granted =
        [ResourceType::Topic, ResourceType::Group, ResourceType::Cluster, ResourceType::TransactionalId]
            .map(allow_all);
    for index in 0..client.brokers() {
        let addr = client.context.brokers[index];
        loop {
            if client.over() {
                return false;
            }
            if let Some(mut session) = Session::open_at(client, addr).await {
                if acls::list(client, &mut session).await.is_some_and(|listed| listed == granted) {
                    break;
                }
                call(client, &mut session, 0, &acls::create_request(&granted)).await;
            }
            client.rest_ms(RETRY_MS).await;
        }
    }
    true
}

/// Writes a record to every partition of the restricted users' topics. Returns false at the deadline.
pub(crate) async fn fill_topics(client: &mut Client) -> bool {
    let mut value = Value { client: NUMBER, counter: 0 };
    for name in RESOURCES {
        for partition in 0..PARTITIONS {
            loop {
                if client.over() {
                    return false;
                }
                if let Some((mut session, topic)) = leader_session(client, name, partition).await {
                    value.counter += 1;
                    let batch =
                        batch_of(BatchBuilder::produced(), &topic, value, 0, client.runtime.wall_ms());
                    if produce(client, &mut session, (&topic, partition), value, batch).await.is_some() {
                        break;
                    }
                }
                client.rest_ms(RETRY_MS).await;
            }
        }
    }
    true
}
