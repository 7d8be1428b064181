//! Moves replicas between the log directories of a broker, also those of internal topics. It redirects and
//! cancels moves, throttles them, and cordons directories.

use super::super::{Client, Session, call};
use crate::workload::config_admin::alter_request;
use model::{BrokerId, PartitionIndex, PartitionKey};
use protocol::messages::alter_replica_log_dirs::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest,
};
use protocol::messages::describe_log_dirs::{DescribeLogDirsRequest, DescribeLogDirsResult};
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::log_dirs::replica_dirs::DESCRIBED;
use sim_checkers::checkers::log_dirs::{MoveOutcome, Observed};
use std::collections::BTreeSet;

/// `ConfigResource.Type` of a broker.
const BROKER: i8 = 4;
const THROTTLE: &str = "replica.alter.log.dirs.io.max.bytes.per.second";
const CORDONED: &str = "cordoned.log.dirs";
const RETRY_MS: u64 = 200;

/// A replica's topic and partition.
type Replica = (String, i32);

/// Performs one operation on the session's broker.
pub(super) async fn operate(client: &mut Client, session: &mut Session) -> Option<()> {
    let (broker, _) = client.nodes().into_iter().find(|(_, addr)| addr.ip() == session.addr().ip())?;
    let paths = client.settings().log_dir_paths();
    let dirs = call(client, session, 0, &DescribeLogDirsRequest { topics: None }).await?.results;
    check_description(client, broker, &dirs);
    let futures = Vec::from_iter(replicas(&dirs, true));
    weighted!(client.stream, {
        12 => {
            // By topic first, or most moves would be of the many empty partitions of internal topics.
            let topic = client.stream.pick(&client.context.topics)?.name.clone();
            let mut own = Vec::from_iter(replicas(&dirs, false).filter(|(name, _)| *name == topic));
            client.stream.shuffle(&mut own);
            own.truncate(client.stream.between(1, 3) as usize);
            request_moves(client, session, broker, own).await
        },
        // The new target may be the current directory, which cancels the move.
        3 => {
            let moving = client.stream.pick(&futures)?.clone();
            request_moves(client, session, broker, vec![moving]).await
        },
        // The broker may get this replica later.
        1 => {
            let any = client.any_partition()?;
            request_moves(client, session, broker, vec![any]).await
        },
        2 => {
            let rate = client.random_flag().then(|| (1_000u64 << client.stream.below(10)).to_string());
            alter(client, session, broker, &[(THROTTLE, rate.as_deref())]).await
        },
        // One directory stays open, so that topics can still be created.
        1 => {
            let path = paths[client.stream.index(paths.len())];
            let cordoned = (paths.len() > 1 && client.random_flag()).then_some(path);
            alter(client, session, broker, &[(CORDONED, cordoned)]).await
        },
    })
}

/// Removes the throttle and the cordons of all brokers. Returns `None` at the client's deadline.
pub(crate) async fn remove_move_limits(mut client: Client) -> Option<()> {
    let context = client.context.clone();
    for (broker, addr) in context.ids.iter().zip(context.brokers.iter()) {
        loop {
            if let Some(mut session) = Session::open_at(&mut client, *addr).await
                && alter(&client, &mut session, *broker, &[(THROTTLE, None), (CORDONED, None)])
                    .await
                    .is_some()
            {
                break;
            }
            if client.over() {
                return None;
            }
            client.rest_ms(RETRY_MS).await;
        }
    }
    Some(())
}

/// Describes a broker that lists a move or does not respond. A move that has not begun has no files yet.
pub(crate) async fn unfinished_move(mut client: Client) -> Option<String> {
    let context = client.context.clone();
    for (broker, addr) in context.ids.iter().zip(context.brokers.iter()) {
        let response = match Session::open_at(&mut client, *addr).await {
            Some(mut session) => {
                call(&client, &mut session, 0, &DescribeLogDirsRequest { topics: None }).await
            }
            None => None,
        };
        let Some(response) = response else {
            return Some(format!("broker {broker} does not describe its log directories"));
        };
        if let Some((topic, index)) = replicas(&response.results, true).next() {
            return Some(format!("broker {broker} still moves {topic}-{index}"));
        }
    }
    None
}

async fn alter(
    client: &Client,
    session: &mut Session,
    broker: i32,
    configs: &[(&str, Option<&str>)],
) -> Option<()> {
    let response = call(client, session, 0, &alter_request(BROKER, &broker.to_string(), configs)).await?;
    (response.responses.first()?.error_code == 0).then_some(())
}

/// The current or the future replicas in all directories.
fn replicas(dirs: &[DescribeLogDirsResult], is_future: bool) -> impl Iterator<Item = Replica> {
    dirs.iter().flat_map(|dir| &dir.topics).flat_map(move |topic| {
        let partitions = topic.partitions.iter().filter(move |it| it.is_future_key == is_future);
        partitions.map(|it| (topic.name.clone(), it.partition_index))
    })
}

fn check_description(client: &Client, broker: i32, dirs: &[DescribeLogDirsResult]) {
    let is_unique = |is_future| {
        let mut seen = BTreeSet::new();
        replicas(dirs, is_future).all(|replica| seen.insert(replica))
    };
    let paths = dirs.iter().map(|dir| dir.log_dir.as_str());
    let holds =
        paths.eq(client.settings().log_dir_paths().iter().copied()) && is_unique(false) && is_unique(true);
    let difference = (!holds).then(|| format!("broker {broker} described its log directories as {dirs:?}"));
    client.observed(client.true_now(), Observation::LogDirs(Observed::Compared(DESCRIBED, difference)));
}

/// Requests that these replicas move to one random directory.
async fn request_moves(
    client: &mut Client,
    session: &mut Session,
    broker: i32,
    replicas: Vec<Replica>,
) -> Option<()> {
    let (settings, began) = (client.settings(), client.true_now());
    let directory = client.stream.index(settings.log_dir_paths().len());
    let (name, partitions) = (replicas.first()?.0.clone(), Vec::from_iter(replicas.iter().map(|it| it.1)));
    let topic = session.topic(&name)?.id;
    let report = |index, outcome| {
        let (broker, partition) = (BrokerId(broker), PartitionKey { topic, index: PartitionIndex(index) });
        let disk = settings.disk_of(directory);
        client.observed(
            began,
            Observation::LogDirs(Observed::MoveRequested { broker, partition, disk, outcome }),
        );
    };
    partitions.iter().for_each(|index| report(*index, MoveOutcome::Pending));
    let topics = vec![AlterReplicaLogDirTopic { name, partitions }];
    let dirs = vec![AlterReplicaLogDir { path: settings.log_dir_paths()[directory].into(), topics }];
    let response = call(client, session, 0, &AlterReplicaLogDirsRequest { dirs }).await?;
    for result in response.results.iter().flat_map(|topic| &topic.partitions) {
        let outcome = if result.error_code == 0 { MoveOutcome::Accepted } else { MoveOutcome::Rejected };
        report(result.partition_index, outcome);
    }
    Some(())
}
