//! Requests that list or describe resources, with random filters and options. A response must have nothing
//! that its request excludes.

use super::super::{Client, REQUEST_MS, Session, call};
use crate::workload::TOPIC_CONFIGS;
use protocol::ErrorCode;
use protocol::messages::alter_replica_log_dirs::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest,
};
use protocol::messages::describe_client_quotas::{ComponentData, DescribeClientQuotasRequest};
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use protocol::messages::describe_groups::DescribeGroupsRequest;
use protocol::messages::describe_log_dirs::{DescribableLogDirTopic, DescribeLogDirsRequest};
use protocol::messages::describe_user_scram_credentials::DescribeUserScramCredentialsRequest;
use protocol::messages::list_groups::ListGroupsRequest;
use protocol::messages::list_partition_reassignments::{
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsTopics,
};
use protocol::messages::list_transactions::ListTransactionsRequest;
use sim_checkers::checkers::admin::admin_responses::{ENTRIES, LOG_DIRS};
use std::collections::BTreeSet;
use std::fmt::Debug;

/// The first versions with all options.
const LIST_TRANSACTIONS_FROM: i16 = 2;
const DESCRIBE_CONFIGS_FROM: i16 = 3;
const DESCRIBE_GROUPS_FROM: i16 = 3;
/// The match types of a quota filter.
const EXACT: i8 = 0;
const ANY: i8 = 2;

/// Sends the requests for one kind of resource.
pub(super) async fn query(client: &mut Client, session: &mut Session) -> Option<()> {
    match client.stream.below(7) {
        0 => transactions(client, session).await,
        1 => quotas(client, session).await,
        2 => configs(client, session).await,
        3 => groups(client, session).await,
        4 => reassignments(client, session).await,
        5 => log_dirs(client, session).await,
        _ => credentials(client, session).await,
    }
}

fn verify_all<T: Debug>(client: &Client, request: &dyn Debug, entries: &[T], holds: impl Fn(&T) -> bool) {
    for entry in entries {
        client.verify(ENTRIES, holds(entry), || format!("{request:?} returned {entry:?}"));
    }
}

async fn transactions(client: &mut Client, session: &mut Session) -> Option<()> {
    let all = call(client, session, 0, &ListTransactionsRequest::default()).await?.transaction_states;
    let prefix = ["", "id-", "id-tw"][client.stream.index(3)];
    let request = ListTransactionsRequest {
        state_filters: client.random_subset(["Ongoing", "Empty", "CompleteCommit"].map(String::from)),
        producer_id_filters: client.random_subset(all.iter().map(|it| it.producer_id)),
        duration_filter: [-1, 0, 500][client.stream.index(3)],
        transactional_id_pattern: Some(format!("{prefix}.*")),
    };
    let listed = call(client, session, LIST_TRANSACTIONS_FROM, &request).await?.transaction_states;
    let (states, ids) = (&request.state_filters, &request.producer_id_filters);
    verify_all(client, &request, &listed, |it| {
        (states.is_empty() || states.contains(&it.transaction_state))
            && (ids.is_empty() || ids.contains(&it.producer_id))
            && it.transactional_id.starts_with(prefix)
    });
    Some(())
}

async fn quotas(client: &mut Client, session: &mut Session) -> Option<()> {
    let parts = client.random_subset([("user", "ANONYMOUS"), ("client-id", "c1")]);
    let components = parts.into_iter().map(|(kind, name)| {
        let match_type = client.stream.below(3) as i8;
        ComponentData {
            entity_type: kind.into(),
            match_type,
            match_: (match_type == EXACT).then(|| name.into()),
        }
    });
    let request =
        DescribeClientQuotasRequest { components: components.collect(), strict: client.random_flag() };
    let entries = call(client, session, 0, &request).await?.entries?;
    verify_all(client, &request, &entries, |entry| {
        let matches = |filter: &ComponentData| {
            let part = entry.entity.iter().find(|it| it.entity_type == filter.entity_type);
            part.is_some_and(|it| filter.match_type == ANY || it.entity_name == filter.match_)
        };
        request.components.iter().all(matches)
            && (!request.strict || entry.entity.len() == request.components.len())
    });
    Some(())
}

async fn configs(client: &mut Client, session: &mut Session) -> Option<()> {
    let (resource_name, _) = client.any_partition()?;
    let keys = client.random_subset(["min.insync.replicas", "segment.ms", "retention.ms"].map(String::from));
    let request = DescribeConfigsRequest {
        resources: vec![DescribeConfigsResource {
            resource_type: TOPIC_CONFIGS,
            resource_name,
            configuration_keys: Some(keys.clone()),
        }],
        include_synonyms: client.random_flag(),
        include_documentation: client.random_flag(),
    };
    let configs = call(client, session, DESCRIBE_CONFIGS_FROM, &request).await?.results.pop()?.configs;
    verify_all(client, &request, &configs, |it| {
        (keys.is_empty() || keys.contains(&it.name))
            && it
                .synonyms
                .first()
                .is_none_or(|first| request.include_synonyms && first.source == it.config_source)
            && (request.include_documentation || it.documentation.is_none())
    });
    Some(())
}

/// Describes groups of any type as classic groups.
async fn groups(client: &mut Client, session: &mut Session) -> Option<()> {
    let listed = call(client, session, 0, &ListGroupsRequest::default()).await?.groups;
    let request = DescribeGroupsRequest {
        groups: client.random_subset(listed.into_iter().map(|it| it.group_id)),
        include_authorized_operations: client.random_flag(),
    };
    let described = call(client, session, DESCRIBE_GROUPS_FROM, &request).await?.groups;
    for group in described.iter().filter(|it| it.error_code == 0) {
        client.verify_operations(
            "DescribeGroups",
            request.include_authorized_operations,
            group.authorized_operations,
        );
    }
    let found = described.iter().map(|it| &it.group_id).collect();
    client.compare(ENTRIES, "the groups of DescribeGroups", found, BTreeSet::from_iter(&request.groups));
    Some(())
}

async fn reassignments(client: &mut Client, session: &mut Session) -> Option<()> {
    let (name, index) = client.any_partition()?;
    let request = ListPartitionReassignmentsRequest {
        timeout_ms: client.stream.between(1, REQUEST_MS) as i32,
        topics: Some(vec![ListPartitionReassignmentsTopics {
            name: name.clone(),
            partition_indexes: vec![index],
        }]),
    };
    let topics = call(client, session, 0, &request).await?.topics;
    verify_all(client, &request, &topics, |it| {
        it.name == name && it.partitions.iter().all(|it| it.partition_index == index)
    });
    Some(())
}

/// Describes a replica, and moves it to the directory in which it is.
async fn log_dirs(client: &mut Client, session: &mut Session) -> Option<()> {
    let (name, index) = client.any_partition()?;
    let topics = Some(vec![DescribableLogDirTopic { topic: name.clone(), partitions: vec![index] }]);
    let request = DescribeLogDirsRequest { topics };
    let dir = call(client, session, 0, &request).await?.results.pop()?;
    verify_all(client, &request, &dir.topics, |it| {
        it.name == name && it.partitions.iter().all(|it| it.partition_index == index)
    });
    if client.settings().has_several_disks() {
        // The request could redirect a move, or find its directory offline.
        return Some(());
    }
    let topics = vec![AlterReplicaLogDirTopic { name, partitions: vec![index] }];
    let request = AlterReplicaLogDirsRequest { dirs: vec![AlterReplicaLogDir { path: dir.log_dir, topics }] };
    let moved = call(client, session, 0, &request).await?.results.pop()?.partitions.pop()?;
    let code = ErrorCode::from_code(moved.error_code);
    // I100 checks that a storage error has a cause.
    let holds =
        matches!(code, ErrorCode::None | ErrorCode::ReplicaNotAvailable | ErrorCode::KafkaStorageError);
    client.verify(LOG_DIRS, holds, || format!("{request:?} got {code:?}"));
    Some(())
}

/// Both a null and an empty list select all users that have a credential.
async fn credentials(client: &mut Client, session: &mut Session) -> Option<()> {
    let request = DescribeUserScramCredentialsRequest { users: client.random_flag().then(Vec::new) };
    let users = call(client, session, 0, &request).await?.results;
    verify_all(client, &request, &users, |it| it.error_code == 0 && !it.credential_infos.is_empty());
    Some(())
}
