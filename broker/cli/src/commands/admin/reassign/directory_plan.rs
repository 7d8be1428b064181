//! Plans moves between the log directories of a broker, and checks them before any starts.

use crate::commands::admin::report::format_size;
use client::admin::{DirectoryAssignment, LogDirDescription, LogDirDescriptions, ReplicaLog, TopicPartition};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::path::Path;

/// The directories of a broker that has responded.
pub fn of_broker(all: &LogDirDescriptions, broker: i32) -> Result<&[LogDirDescription], String> {
    match all.get(&broker) {
        Some(Ok(own)) => Ok(own),
        Some(Err(error)) => Err(format!("broker {broker} has not reported its log directories: {error}")),
        None => Err(format!("broker {broker} has not reported its log directories")),
    }
}

/// The online directory that a user's path names.
pub fn find<'a>(
    own: &'a [LogDirDescription],
    broker: i32,
    path: &str,
) -> Result<&'a LogDirDescription, String> {
    match own.iter().find(|directory| Path::new(&directory.path) == Path::new(path)) {
        Some(found) if found.is_offline => Err(format!("log directory {path} of broker {broker} is offline")),
        Some(found) => Ok(found),
        None => {
            let paths = Vec::from_iter(own.iter().map(|directory| directory.path.as_str())).join(", ");
            Err(format!("broker {broker} has no log directory {path}, only {paths}"))
        }
    }
}

/// The directory that has the current replica of a partition, and that replica.
pub fn locate<'a>(
    all: &'a LogDirDescriptions,
    (at, broker): &(TopicPartition, i32),
) -> Option<(&'a LogDirDescription, &'a ReplicaLog)> {
    of_broker(all, *broker).ok()?.iter().find_map(|directory| Some((directory, directory.replica(at)?)))
}

/// Checks that each target accepts its replica, and writes its path as the broker does.
pub fn resolve(plan: &mut DirectoryAssignment, all: &LogDirDescriptions) -> Result<(), String> {
    for ((at, broker), path) in plan {
        let target = find(of_broker(all, *broker)?, *broker, path)?;
        if target.is_cordoned && target.replica(at).is_none() {
            return Err(format!("log directory {path} of broker {broker} is cordoned"));
        }
        path.clone_from(&target.path);
    }
    Ok(())
}

/// Describes the first directory that cannot hold the replicas that move to it from the broker's other
/// directories, even after those that leave it are gone.
pub fn shortage(plan: &DirectoryAssignment, all: &LogDirDescriptions) -> Option<String> {
    let (mut needed, mut freed) = (BTreeMap::<_, u64>::new(), BTreeMap::<_, u64>::new());
    for (replica @ (_, broker), path) in plan {
        if let Some((source, log)) = locate(all, replica).filter(|(source, _)| source.path != *path) {
            *needed.entry((*broker, path)).or_default() += log.bytes;
            *freed.entry((*broker, &source.path)).or_default() += log.bytes;
        }
    }
    needed.into_iter().find_map(|((broker, path), needed)| {
        let target = find(of_broker(all, broker).ok()?, broker, path).ok()?;
        let is_planned = |log: &&ReplicaLog| plan.contains_key(&(log.partition.clone(), broker));
        let copied: u64 = target.future_replicas.iter().filter(is_planned).map(|log| log.bytes).sum();
        let room = target.room()? + copied + freed.get(&(broker, path)).unwrap_or(&0);
        (needed > room).then(|| {
            let [needed, room] = [needed, room].map(format_size);
            format!("{path} on broker {broker} needs {needed} of disk space for new replicas, and has {room} for them")
        })
    })
}

/// Gives each of `logs`, the largest first, to the target with the fewest replicas for its free space among
/// those in which it fits. `None` if there is no target.
pub fn spread(
    broker: i32,
    mut logs: Vec<&ReplicaLog>,
    targets: &[&LogDirDescription],
) -> Option<DirectoryAssignment> {
    logs.sort_by_key(|log| Reverse(log.bytes));
    let state = |it: &&LogDirDescription| (it.path.clone(), it.replicas.len(), it.room().unwrap_or(u64::MAX));
    let mut targets: Vec<(String, usize, u64)> = targets.iter().map(state).collect();
    let mut plan = DirectoryAssignment::new();
    for log in logs {
        let (path, replicas, room) = targets
            .iter_mut()
            .max_by_key(|(_, replicas, room)| (*room >= log.bytes, *room / (*replicas as u64 + 1)))?;
        (*replicas, *room) = (*replicas + 1, room.saturating_sub(log.bytes));
        plan.insert((log.partition.clone(), broker), path.clone());
    }
    Some(plan)
}

#[cfg(test)]
#[path = "directory_plan_test.rs"]
mod tests;
