//! Clients that reassign partitions during the fault phase, and cancel or replace reassignments in progress.

use super::{Client, Session, code};
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, ReassignablePartition,
    ReassignableTopic,
};
use protocol::messages::list_partition_reassignments::ListPartitionReassignmentsRequest;
use sim_checkers::history::{Call, Reply};

/// Timeout for the controller to start a reassignment, in milliseconds.
const BEGIN_MS: u64 = 5_000;

pub(super) async fn run(mut client: Client, cancels_percent: u32) {
    while let Some(mut session) = Session::open(&mut client).await {
        while !client.over() {
            client.next_operation().await;
            if !operate(&mut client, &mut session, cancels_percent).await {
                break;
            }
        }
    }
}

/// Performs one operation. Returns whether the connection is still usable.
pub(super) async fn operate(client: &mut Client, session: &mut Session, cancels_percent: u32) -> bool {
    let Some(topic) = client.stream.pick(&client.context.topics).cloned() else { return true };
    let partition = client.stream.below(topic.partitions.max(1) as u64) as i32;
    let cancels = client.stream.chance(10_000 * cancels_percent);
    let replicas = (!cancels).then(|| some_brokers(client, topic.replicas as usize));
    reassign(client, session, &topic.name, partition, replicas).await
}

/// Starts a reassignment, or with `None` cancels it. Returns whether the connection is still usable.
pub(super) async fn reassign(
    client: &Client,
    session: &mut Session,
    topic: &str,
    partition: i32,
    replicas: Option<Vec<i32>>,
) -> bool {
    let call = Call::MovePartition { topic: topic.into(), partition, brokers: replicas.clone() };
    let op = client.invoke(call);
    let partitions = vec![ReassignablePartition { partition_index: partition, replicas }];
    let topics = vec![ReassignableTopic { name: topic.into(), partitions }];
    let version = session.version::<AlterPartitionReassignmentsRequest>();
    let request = AlterPartitionReassignmentsRequest {
        topics,
        timeout_ms: BEGIN_MS as i32,
        allow_replication_factor_change: version == 0,
    };
    let result = session.connection.call(version, &request, client.after_ms(BEGIN_MS + 500)).await;
    match &result {
        Ok(response) => match error_code(response) {
            0 => client.ok(op, Reply::Done),
            error => client.info(op, code(error)),
        },
        Err(e) => client.info(op, e.to_string()),
    }
    result.is_ok()
}

/// Picks `count` distinct brokers in random order.
fn some_brokers(client: &mut Client, count: usize) -> Vec<i32> {
    let mut left = client.context.ids.to_vec();
    let mut brokers = Vec::new();
    while brokers.len() < count && !left.is_empty() {
        brokers.push(left.swap_remove(client.stream.index(left.len())));
    }
    brokers
}

/// The error code for the single requested partition.
fn error_code(response: &AlterPartitionReassignmentsResponse) -> i16 {
    let of_partition = response.responses.first().and_then(|topic| topic.partitions.first());
    of_partition.map_or(response.error_code, |partition| partition.error_code)
}

/// Waits until no reassignment is in progress. Fails if the client's deadline passes first.
pub(crate) async fn wait_for_reassignments(mut client: Client) -> Result<(), String> {
    while let Some(mut session) = Session::open(&mut client).await {
        loop {
            let request = ListPartitionReassignmentsRequest { topics: None, ..Default::default() };
            let result = session.connection.call(0, &request, client.after_ms(BEGIN_MS)).await;
            match result {
                Ok(response) if response.error_code == 0 && response.topics.is_empty() => return Ok(()),
                Ok(response) if client.over() => return Err(format!("{:?}", response.topics)),
                Ok(_) => client.rest_ms(200).await,
                Err(_) => break,
            }
        }
    }
    Err("no broker lists them".into())
}
