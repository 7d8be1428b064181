//! The administrators' requests for nodes, at the listeners of brokers and of controllers.

use super::super::{Client, REQUEST_MS, Session, call, connect_to_controller};
use model::BrokerId;
use protocol::ErrorCode;
use protocol::messages::alter_replica_log_dirs::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest,
};
use protocol::messages::assign_replicas_to_dirs::AssignReplicasToDirsRequest;
use protocol::messages::describe_cluster::{DescribeClusterRequest, DescribeClusterResponse};
use protocol::messages::describe_user_scram_credentials::{DescribeUserScramCredentialsRequest, UserName};
use protocol::messages::list_config_resources::ListConfigResourcesRequest;
use protocol::messages::unregister_broker::UnregisterBrokerRequest;
use sim_checkers::checkers::admin::Observed;
use sim_checkers::checkers::admin::admin_responses::{ENTRIES, ERRORS, NODES};

/// Kafka's endpoint types.
const BROKERS: i8 = 1;
const CONTROLLERS: i8 = 2;
/// The first DescribeCluster versions with the endpoint type, and with fenced brokers.
const ENDPOINT_TYPE_FROM: i16 = 1;
const FENCED_FROM: i16 = 2;
/// The first ListConfigResources version with resource types.
const RESOURCE_TYPES_FROM: i16 = 1;
/// `ConfigResource.Type`: a topic, and all types.
const TOPIC: i8 = 2;
const RESOURCE_TYPES: [i8; 5] = [TOPIC, 4, 8, 16, 32];
const RETRY_MS: u64 = 200;

/// Usually requests the listener's own endpoint type.
fn random_request(client: &mut Client, version: i16, own_type: i8) -> DescribeClusterRequest {
    let has_any_type = version >= ENDPOINT_TYPE_FROM && client.stream.chance(300_000);
    DescribeClusterRequest {
        include_cluster_authorized_operations: client.random_flag(),
        endpoint_type: if has_any_type { client.stream.below(4) as i8 } else { own_type },
        include_fenced_brokers: version >= FENCED_FROM && own_type == BROKERS && client.random_flag(),
    }
}

fn verify_nodes(
    client: &Client,
    own_type: i8,
    request: &DescribeClusterRequest,
    response: &DescribeClusterResponse,
) {
    let expected = match request.endpoint_type {
        requested if requested == own_type => ErrorCode::None,
        BROKERS | CONTROLLERS => ErrorCode::MismatchedEndpointType,
        _ => ErrorCode::UnsupportedEndpointType,
    };
    client.compare(NODES, &format!("{request:?}"), ErrorCode::from_code(response.error_code), expected);
    if response.error_code != 0 {
        return;
    }
    let were_requested = request.include_cluster_authorized_operations;
    client.verify_operations("DescribeCluster", were_requested, response.cluster_authorized_operations);
    let nodes = client.nodes();
    for node in &response.brokers {
        let known =
            nodes.iter().find(|(id, addr)| *id == node.broker_id && addr.ip().to_string() == node.host);
        let holds = known
            .is_some_and(|(_, addr)| (i32::from(addr.port()) == node.port) == (own_type == CONTROLLERS))
            && (own_type == CONTROLLERS || client.context.ids.contains(&node.broker_id))
            && (request.include_fenced_brokers || !node.is_fenced);
        client.verify(NODES, holds, || format!("{request:?} returned {node:?}"));
    }
}

pub(super) async fn describe_brokers(client: &mut Client, session: &mut Session) -> Option<()> {
    let request = random_request(client, session.version::<DescribeClusterRequest>(), BROKERS);
    let response = call(client, session, 0, &request).await?;
    verify_nodes(client, BROKERS, &request, &response);
    response.brokers.into_iter().for_each(|it| client.report_admin(Observed::Rack(it.broker_id, it.rack)));
    Some(())
}

/// Sends requests to the controller listener of a random node, if it has one, and of the active controller.
pub(super) async fn query_controller(client: &mut Client) -> Option<()> {
    let (nodes, deadline) = (client.nodes(), client.after_ms(REQUEST_MS));
    let (id, _) = *client.stream.pick(&nodes)?;
    let mut connection = connect_to_controller(client, id).await?;
    let version = if client.random_flag() { ENDPOINT_TYPE_FROM } else { FENCED_FROM };
    let request = random_request(client, version, CONTROLLERS);
    let response = connection.call(version, &request, deadline).await.ok()?;
    verify_nodes(client, CONTROLLERS, &request, &response);

    let mut connection = connect_to_controller(client, response.controller_id).await?;
    let broker_id = *client.stream.pick(&client.context.ids)?;
    let request = AssignReplicasToDirsRequest { broker_id, broker_epoch: i64::MAX, directories: Vec::new() };
    let code = connection.call(0, &request, deadline).await.ok()?.error_code;
    // The broker may not have registered yet.
    if code != ErrorCode::BrokerIdNotRegistered as i16 {
        expect_from_controller(client, "AssignReplicasToDirs", code, ErrorCode::StaleBrokerEpoch);
    }
    // Without directories, the request changes nothing in the right epoch either.
    let broker_epoch =
        client.recorder().conditions(|run| run.broker_epochs.get(&BrokerId(broker_id)).copied())?;
    connection
        .call(0, &AssignReplicasToDirsRequest { broker_epoch, ..request }, deadline)
        .await
        .ok()
        .map(drop)
}

/// Compares an error code, unless it says that no active controller has handled the request.
fn expect_from_controller(client: &Client, api: &str, code: i16, expected: ErrorCode) {
    let code = ErrorCode::from_code(code);
    if !matches!(code, ErrorCode::NotController | ErrorCode::RequestTimedOut) {
        client.compare(ERRORS, api, code, expected);
    }
}

pub(super) async fn list_config_resources(client: &mut Client, session: &mut Session) -> Option<()> {
    let request = ListConfigResourcesRequest { resource_types: client.random_subset(RESOURCE_TYPES) };
    let listed = call(client, session, RESOURCE_TYPES_FROM, &request).await?.config_resources;
    let is_requested = |kind| request.resource_types.is_empty() || request.resource_types.contains(&kind);
    let has_topic =
        |name: &str| listed.iter().any(|it| it.resource_type == TOPIC && it.resource_name == name);
    let holds = listed.iter().all(|it| is_requested(it.resource_type))
        && client.context.topics.iter().all(|topic| has_topic(&topic.name) == is_requested(TOPIC));
    client.verify(ENTRIES, holds, || format!("{request:?} returned {listed:?}"));
    Some(())
}

/// Sends requests for a broker, a user and a log directory that do not exist.
pub(super) async fn name_unknown_resources(client: &mut Client, session: &mut Session) -> Option<()> {
    let code = call(client, session, 0, &UnregisterBrokerRequest { broker_id: i32::MAX }).await?.error_code;
    expect_from_controller(client, "UnregisterBroker", code, ErrorCode::BrokerIdNotRegistered);

    let (count, expected) =
        [(1, ErrorCode::ResourceNotFound), (2, ErrorCode::DuplicateResource)][client.stream.index(2)];
    let users = Some(vec![UserName { name: "unknown-user".into() }; count]);
    let results = call(client, session, 0, &DescribeUserScramCredentialsRequest { users }).await?.results;
    let codes = results.iter().map(|it| ErrorCode::from_code(it.error_code)).collect();
    client.compare(ERRORS, "DescribeUserScramCredentials", codes, vec![expected]);

    let (name, index) = client.any_partition()?;
    let topics = vec![AlterReplicaLogDirTopic { name, partitions: vec![index] }];
    let dirs = vec![AlterReplicaLogDir { path: "/unknown".into(), topics }];
    let results = call(client, session, 0, &AlterReplicaLogDirsRequest { dirs }).await?.results;
    let codes = results.iter().flat_map(|it| &it.partitions).map(|it| ErrorCode::from_code(it.error_code));
    client.compare(ERRORS, "AlterReplicaLogDirs", codes.collect(), vec![ErrorCode::LogDirNotFound]);
    Some(())
}

/// Unregisters a stopped broker, and waits until another one does not even list it as fenced. Returns `None`
/// at the client's deadline.
pub(crate) async fn unregister(mut client: Client, broker_id: i32) -> Option<()> {
    let describe = DescribeClusterRequest { include_fenced_brokers: true, ..Default::default() };
    let mut is_acknowledged = false;
    loop {
        let mut session = Session::open(&mut client).await?;
        if !is_acknowledged {
            let response = call(&client, &mut session, 0, &UnregisterBrokerRequest { broker_id }).await;
            is_acknowledged = response.is_some_and(|it| it.error_code == 0);
        }
        let response = call(&client, &mut session, FENCED_FROM, &describe).await;
        if response
            .is_some_and(|it| it.error_code == 0 && it.brokers.iter().all(|it| it.broker_id != broker_id))
        {
            return Some(());
        }
        client.rest_ms(RETRY_MS).await;
    }
}
