//! `tidemark status`: a one-screen summary of a cluster. It counts healthy partitions and lists unhealthy
//! ones.

use super::directories::{self, directory_json, move_json, move_line, offline_line};
use super::report::{Output, Table, count, format_size, json_document, waiting_for_brokers};
use super::topics::store_failure_lines;
use crate::arguments::Arguments;
use crate::commands::bootstrap::{self, Bootstrap, Target};
use crate::exit::Exit;
use clap::Args;
use client::admin::{
    AdminError, DirectoryMove, DiskState, LogDirDescription, PartitionDescription, ShortTopic, StorageStatus,
    TopicPartition, TotalLag,
};
use client::status::{BrokerStatus, ClusterStatus, GroupStatus};
use model::text::escape;
use model::time::Duration;
use runtime_tokio::TokioRuntime;
use serde_json::{Value, json};
use std::fmt::Write as _;

/// Maximum number of lines for unhealthy partitions, and for groups, so that both lists fit on one screen.
const LINES_MAX: usize = 10;

/// The next steps for a partition without a leader whose log a running broker has not opened.
const CORRUPT_LOG_ADVICE: [&str; 4] = [
    "A log that stays closed may be corrupt; its broker logs the cause. Start all of the partition's brokers.",
    "If it then has no leader, stop them and run `tidemark log verify`: another replica may have a missing file.",
    "Otherwise run `tidemark log salvage`, or accept a loss of records",
    "with `tidemark cluster elect-leaders --unclean --topic TOPIC:PARTITION`.",
];

/// The next step for a partition without a leader whose replicas all run.
const ELECTION_ADVICE: [&str; 2] = [
    "If a partition stays without a leader although all its brokers are ready, no replica is known to be complete.",
    "`tidemark cluster elect-leaders --unclean --topic TOPIC:PARTITION` elects the most complete one, and can lose records.",
];

/// The next steps for an offline log directory.
const OFFLINE_DIRECTORY_ADVICE: [&str; 2] = [
    "The broker's log has the cause. A hung disk returns by itself. Repair a failed disk or its mount, and restart the broker.",
    "If you replace the disk, run `tidemark format --ignore-formatted` with the broker's settings before the start.",
];

/// The next step for a `_schemas` that is not meant for the brokers' registry.
const REGISTRY_ADVICE: &str =
    "If the topic belongs to another program, set tidemark.schema.registry.enable=false on every broker.";

/// One voter does not make the cluster unhealthy, because it may be deliberate.
const ONLY_VOTER_ADVICE: &str =
    "it is the only voter, so the cluster depends on its disk: see `tidemark cluster add-voter --help`";

/// The time that a fenced broker gets to respond. It is usually down.
pub(super) const FENCED_TIMEOUT: Duration = Duration::from_secs(1);

/// Options of `tidemark status`.
#[derive(Debug, Args)]
pub struct Status {
    #[command(flatten)]
    pub bootstrap: Bootstrap,

    #[command(flatten)]
    pub output: Output,
}

/// Prints the cluster's status.
pub fn run(arguments: &Arguments, options: &Status) -> Result<(), Exit> {
    bootstrap::reject_settings(arguments)?;
    options.bootstrap.run(arguments, "tidemark-status", |rt, target| status(rt, target, options.output))
}

pub(super) async fn status(rt: TokioRuntime, target: Target, output: Output) -> Result<(), Exit> {
    let mut admin = target.connect(&rt).await?;
    let collect = async {
        let mut status = admin.status().await?;
        let directories = std::mem::take(&mut status.directories);
        let storage = admin.storage_status(&status.topics, directories, FENCED_TIMEOUT).await;
        let requests = super::balancing::requests_or_warn(&mut admin).await;
        // A user who may not describe the cluster's configs still gets the rest.
        let short = admin.short_topics(&status).await.unwrap_or_default();
        Ok::<_, AdminError>((status, storage, requests, short))
    };
    let (status, storage, requests, short) =
        bootstrap::with_progress(&rt, waiting_for_brokers, collect).await?;
    bootstrap::print(&if output.is_json() {
        let mut document = to_json(&status, &storage);
        document["brokers_in_maintenance"] = json!(requests.maintenance);
        document["decommissioned_brokers"] = json!(requests.decommissioned);
        document["topics_below_default_replicas"] = short.iter().map(short_topic_json).collect();
        json_document(&document)
    } else {
        render(&status, &storage) + &short_topic_lines(&short) + &request_lines(&requests)
    })?;
    if status.is_healthy() && storage.is_healthy() { Ok(()) } else { Err(Exit::Unhealthy) }
}

fn short_topic_json(ShortTopic { name, replicas, default, grows }: &ShortTopic) -> Value {
    json!({"topic": name, "replicas": replicas, "default_replicas": default, "grows": grows})
}

/// Such a topic does not make the cluster unhealthy, because its factor may be deliberate.
fn short_topic_lines(topics: &[ShortTopic]) -> String {
    let line = |ShortTopic { name, replicas, default, grows }: &ShortTopic| {
        let remedy = match grows {
            true => "the controller adds replicas on the available brokers".to_owned(),
            false => format!("see `tidemark topics set-replicas {name} {default}`"),
        };
        format!("  {name} has {replicas} of {default}: {remedy}")
    };
    let heading = format!("\n{} with fewer replicas than the default:\n", count(topics.len(), "topic"));
    let lines = topics.iter().take(LINES_MAX).map(line).chain(overflow_line(topics.len()));
    match topics {
        [] => String::new(),
        _ => lines.fold(heading, |text, line| text + &escape(&line) + "\n"),
    }
}

/// A forgotten maintenance stops all balancing, so each request gets a line with the command that ends it.
fn request_lines(requests: &balancer::State) -> String {
    let maintenance = requests.maintenance.iter().map(|id| {
        format!("broker {id} is in maintenance: end it with `tidemark cluster maintenance {id} --end`\n")
    });
    let leaving = requests
        .decommissioned
        .iter()
        .map(|id| format!("broker {id} is being decommissioned: see `tidemark cluster decommission {id}`\n"));
    maintenance.chain(leaving).collect()
}

/// The brokers that have not opened their log of a partition.
fn not_open<'a>(storage: &'a StorageStatus, topic: &str, at: &PartitionDescription) -> &'a [i32] {
    storage.not_open.get(&TopicPartition::new(topic, at.index)).map_or(&[], Vec::as_slice)
}

fn is_unhealthy(storage: &StorageStatus, topic: &str, at: &PartitionDescription) -> bool {
    at.is_offline_or_under_replicated() || !not_open(storage, topic, at).is_empty()
}

/// Unlike the text, the JSON has all unhealthy partitions and all groups.
fn to_json(status: &ClusterStatus, storage: &StorageStatus) -> Value {
    let partitions =
        || status.topics.iter().flat_map(|topic| topic.partitions.iter().map(move |at| (&topic.name, at)));
    let broker = |BrokerStatus { id, endpoint, bytes }: &BrokerStatus| {
        let disk = storage.disks().find(|(broker, ..)| broker == id);
        let own = storage.all_directories().filter(|(broker, _)| broker == id).map(|(_, directory)| {
            let mut object = directory_json(directory);
            object["replicas"] = json!((!directory.is_offline).then_some(directory.replicas.len()));
            object
        });
        json!({
            "log_dirs": own.collect::<Value>(), "remote_storage_error": storage.store_failures.get(id),
            "broker": id, "address": endpoint.as_ref().map(ToString::to_string), "stored_bytes": bytes,
            "disk": disk.map(|(_, state, _)| state.name()), "usable_bytes": disk.map(|(.., bytes)| bytes),
            "leaders": partitions().filter(|(_, at)| at.leader == Some(*id)).count(),
            "replicas": partitions().filter(|(_, at)| at.replicas.contains(id)).count(),
        })
    };
    let unhealthy = partitions().filter(|(topic, at)| is_unhealthy(storage, topic, at)).map(|(topic, at)| {
        json!({
            "topic": topic, "partition": at.index, "leader": at.leader, "replicas": at.replicas,
            "isr": at.in_sync, "under_min_isr": status.is_under_min_isr(topic, at),
            "not_open": not_open(storage, topic, at),
        })
    });
    let group = |GroupStatus { name, state, members, lag }: &GroupStatus| {
        let is_known = matches!(lag, TotalLag::Exact(_));
        json!({"group": name, "state": state, "members": members, "lag": lag.records(), "lag_known": is_known})
    };
    let corrupt = storage.corrupt.iter().map(|((log, broker), state)| {
 json!({"topic": log.topic, "partition": log.partition, "broker": broker, "repair": state.name()})
});
    json!({
        "cluster_id": status.cluster_id, "healthy": status.is_healthy() && storage.is_healthy(),
        "controller": status.controller, "moving_partitions": status.moving_partitions,
        "schema_registry_error": storage.registry_failure,
        "lagging_controllers": status.behind, "topics": status.topics.len(), "partitions": partitions().count(),
        "brokers": status.brokers.iter().map(broker).collect::<Value>(),
        "unhealthy_partitions": unhealthy.collect::<Value>(), "corrupt_logs": corrupt.collect::<Value>(),
        "directory_moves": DirectoryMove::all(&storage.directories).iter().map(move_json).collect::<Value>(),
        "groups": status.groups.iter().map(group).collect::<Value>(),
    })
}

fn render(status: &ClusterStatus, storage: &StorageStatus) -> String {
    let ClusterStatus { cluster_id, controller, behind, brokers, topics, groups, .. } = status;
    let mut output = String::new();
    let mut line =
        |line: String| writeln!(output, "{}", escape(&line)).expect("writing to a string cannot fail");
    let cluster = cluster_id.as_deref().unwrap_or("(no ID)");
    line(match controller {
        Some(id) => format!("cluster {cluster}, active controller {id}"),
        None => {
            format!("cluster {cluster}, no active controller: a majority of the controllers must be running")
        }
    });
    if !behind.is_empty() {
        line(format!("controllers that are offline or lagging: {}", list(behind)));
    }
    if status.voters == 1 && brokers.len() > 1 {
        line(ONLY_VOTER_ADVICE.to_owned());
    }
    line(String::new());
    let mut table = Table::new(["BROKER", "ADDRESS", "LEADERS", "REPLICAS", "STORED"]);
    let partitions = || {
        topics.iter().flat_map(|topic| topic.partitions.iter().map(move |partition| (&topic.name, partition)))
    };
    for BrokerStatus { id, endpoint, bytes } in brokers {
        let leads = partitions().filter(|(_, partition)| partition.leader == Some(*id)).count();
        let replicas = partitions().filter(|(_, partition)| partition.replicas.contains(id)).count();
        // A fenced broker has no endpoint in the metadata, and may still have responded.
        let directories = storage.directories.get(id).and_then(|directories| directories.as_ref().ok());
        let absent = if directories.is_some() { "fenced" } else { "away" };
        let address = endpoint.as_ref().map_or(absent.to_owned(), ToString::to_string);
        let reported = directories.map(|all| all.iter().map(LogDirDescription::stored_bytes).sum());
        let stored = bytes.or(reported).map_or("no response".to_owned(), format_size);
        table.row([id, &address, &leads, &replicas, &stored]);
    }
    table.render().lines().map(str::to_owned).for_each(&mut line);
    directory_lines(storage).into_iter().for_each(&mut line);
    service_lines(storage).for_each(&mut line);
    line(String::new());
    let mut unhealthy: Vec<_> = partitions().filter(|(name, at)| is_unhealthy(storage, name, at)).collect();
    let is_below_min_isr = |name: &str, partition: &PartitionDescription| {
        partition.leader.is_some() && status.is_under_min_isr(name, partition)
    };
    // List offline partitions first, then those below `min.insync.replicas`.
    unhealthy
        .sort_by_key(|(name, partition)| (partition.leader.is_some(), !is_below_min_isr(name, partition)));
    let (topics, all) = (count(topics.len(), "topic"), count(partitions().count(), "partition"));
    line(match unhealthy.len() {
        // Without an active controller, the ISRs do not reflect later broker failures.
        0 if controller.is_none() => {
            format!("{topics}, {all}: all replicas were in sync when a controller was last active")
        }
        0 if !behind.is_empty() => {
            format!("{topics}, {all}: in sync, but a controller is offline or lagging")
        }
        0 => format!("{topics}, {all}: all replicas are in sync"),
        unhealthy => format!("{topics}, {all}, {unhealthy} offline or under-replicated:"),
    });
    for (name, partition) in unhealthy.iter().take(LINES_MAX) {
        let min_isr_warning = if is_below_min_isr(name, partition) {
            "; below min.insync.replicas: rejects acks=all"
        } else {
            ""
        };
        let problem = describe_problem(partition, not_open(storage, name, partition));
        line(format!("  {name}-{}: {problem}{min_isr_warning}", partition.index));
    }
    overflow_line(unhealthy.len()).into_iter().for_each(&mut line);
    let is_running = |broker: &i32| matches!(storage.directories.get(broker), Some(Ok(_)));
    // An offline directory explains the closed logs of its broker, and has its own advice.
    let is_unexplained = |name: &str, at: &PartitionDescription| {
        at.leader.is_none()
            && !not_open(storage, name, at).iter().any(|id| storage.has_offline_directory(*id))
    };
    let leaderless = || unhealthy.iter().filter(|(name, at)| is_unexplained(name, at));
    if leaderless().any(|(name, at)| !not_open(storage, name, at).is_empty()) {
        CORRUPT_LOG_ADVICE.map(str::to_owned).into_iter().for_each(&mut line);
    } else if leaderless().any(|(_, at)| at.replicas.iter().all(is_running)) {
        ELECTION_ADVICE.map(str::to_owned).into_iter().for_each(&mut line);
    }
    for ((log, broker), state) in storage.corrupt.iter().take(LINES_MAX) {
        line(format!("{}-{} is corrupt on broker {broker}: {}", log.topic, log.partition, state.advice()));
        let found = partitions().find(|(name, at)| **name == log.topic && at.index == log.partition);
        if let Some(leader) = found.and_then(|(_, at)| at.leader).filter(|leader| leader != broker) {
            line(format!("  broker {leader} leads the partition meanwhile"));
        }
    }
    overflow_line(storage.corrupt.len()).into_iter().for_each(&mut line);
    moving_line(status.moving_partitions).into_iter().for_each(&mut line);
    let moves = DirectoryMove::all(&storage.directories);
    moves.iter().take(LINES_MAX).map(move_line).chain(overflow_line(moves.len())).for_each(&mut line);
    line(String::new());
    let mut table = Table::new(["GROUP", "STATE", "MEMBERS", "LAG"]);
    let mut groups: Vec<&GroupStatus> = groups.iter().collect();
    // A lag that is unknown comes before a lag of 0.
    let is_incomplete = |lag| matches!(lag, TotalLag::Unknown | TotalLag::AtLeast(_));
    groups.sort_by_key(|group| std::cmp::Reverse((group.lag.records(), is_incomplete(group.lag))));
    for GroupStatus { name, state, members, lag } in groups.iter().take(LINES_MAX) {
        let lag = match lag {
            TotalLag::NoOffsets => "-".to_owned(),
            TotalLag::Unknown | TotalLag::AtLeast(0) => "unknown".to_owned(),
            TotalLag::AtLeast(records) => format!(">={records}"),
            TotalLag::Exact(records) => records.to_string(),
        };
        table.row([name, state, members, &lag]);
    }
    let text = if groups.is_empty() { "no groups".to_owned() } else { table.render() };
    text.lines().map(str::to_owned).for_each(&mut line);
    overflow_line(groups.len()).into_iter().for_each(&mut line);
    output
}

/// The table of the directories, if a broker has several or a cordoned one, and the problems of each.
fn directory_lines(storage: &StorageStatus) -> Vec<String> {
    let (all, mut lines) = (Vec::from_iter(storage.all_directories()), Vec::new());
    if all.iter().any(|(id, directory)| storage.has_several_directories(*id) || directory.is_cordoned) {
        lines.push(String::new());
        lines.extend(directories::table(&all).lines().map(str::to_owned));
    }
    for (id, directory) in &all {
        let subject = match storage.has_several_directories(*id) {
            true => format!("broker {id}: {}", directory.path),
            false => format!("broker {id}"),
        };
        let usable = format_size(directory.usable_bytes.unwrap_or(0));
        lines.extend(match directory.disk_state() {
            _ if directory.is_offline => Some(offline_line(*id, directory)),
            Some(DiskState::Low) => Some(format!("{subject}: disk almost full: {usable} left for records")),
            Some(DiskState::Full) => Some(format!("{subject}: disk full: records are rejected")),
            Some(DiskState::Ok) | None => None,
        });
    }
    if all.iter().any(|(_, directory)| directory.is_offline) {
        lines.extend(OFFLINE_DIRECTORY_ADVICE.map(str::to_owned));
    }
    lines
}

/// The failures of the object stores and of the schema registry.
fn service_lines(storage: &StorageStatus) -> impl Iterator<Item = String> {
    let registry = |why| [format!("the schema registry is unavailable: {why}"), REGISTRY_ADVICE.to_owned()];
    store_failure_lines(&storage.store_failures).chain(storage.registry_failure.iter().flat_map(registry))
}

/// The line that counts the entries beyond [`LINES_MAX`].
fn overflow_line(all: usize) -> Option<String> {
    all.checked_sub(LINES_MAX).filter(|more| *more > 0).map(|more| format!("  and {more} more"))
}

/// The line that counts the partitions that are being reassigned.
fn moving_line(moving: usize) -> Option<String> {
    let verb = if moving == 1 { "is" } else { "are" };
    (moving > 0)
        .then(|| format!("{} {verb} moving: see `tidemark reassign list`", count(moving, "partition")))
}

/// Describes the problem of an unhealthy partition.
fn describe_problem(partition: &PartitionDescription, not_open: &[i32]) -> String {
    let mut text = partition.leader.map_or("no leader".to_owned(), |leader| format!("leader {leader}"));
    let missing: Vec<i32> = partition.missing().filter(|_| partition.leader.is_some()).collect();
    for (problem, brokers) in [("not in sync", &missing[..]), ("not open on", not_open)] {
        if !brokers.is_empty() {
            text += &format!(", {problem}: {}", list(brokers));
        }
    }
    text
}

fn list(ids: &[i32]) -> String {
    ids.iter().map(i32::to_string).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
#[path = "status_test.rs"]
mod tests;
