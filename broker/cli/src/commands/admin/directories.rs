//! Describes log directories, for `tidemark cluster log-dirs` and `tidemark status`.

use super::report::{Report, Table, failure, format_size, optional, partition_json};
use super::status::FENCED_TIMEOUT;
use crate::commands::bootstrap;
use crate::exit::Exit;
use client::admin::{Admin, DirectoryMove, DiskState, LogDirDescription, ReplicaLog};
use serde_json::{Value, json};

/// Runs `tidemark cluster log-dirs`.
pub async fn list(admin: &mut Admin, name: Option<&str>) -> Result<Report, Exit> {
    let topic = match name {
        Some(name) => Some(admin.topic(name).await.map_err(|error| bootstrap::topic_error(name, &error))?),
        None => None,
    };
    let live = admin.describe_log_dirs(topic.as_ref()).await?;
    let mut all = admin.fenced_log_dirs(topic.as_ref(), FENCED_TIMEOUT).await;
    all.extend(live);
    let (mut directories, mut failures) = (Vec::new(), Vec::new());
    for (broker, own) in &all {
        match own {
            Ok(own) => directories.extend(own.iter().map(|directory| (*broker, directory))),
            Err(error) => failures.push(failure(format_args!("broker {broker}"), error)),
        }
    }
    let mut text = if topic.is_some() { replica_table(&directories) } else { table(&directories) };
    // Without a line, the replicas in an offline directory would just be missing from a topic's table.
    let offline = directories.iter().filter(|(_, directory)| topic.is_some() && directory.is_offline);
    let offline = offline.map(|(broker, directory)| offline_line(*broker, directory));
    text += &Report::lines(offline.chain(DirectoryMove::all(&all).iter().map(move_line)), Value::Null).text;
    let logs = |logs: &[ReplicaLog]| -> Value {
        logs.iter().map(|log| partition_json(&log.partition, json!({"bytes": log.bytes}))).collect()
    };
    let objects = directories.iter().map(|(broker, directory)| {
        let mut object = directory_json(directory);
        object["broker"] = json!(broker);
        object["replicas"] = logs(&directory.replicas);
        object["future_replicas"] = logs(&directory.future_replicas);
        object
    });
    Ok(Report::new(text, objects.collect()).with_failures(failures))
}

/// One row for each directory, given with its broker.
pub fn table(directories: &[(i32, &LogDirDescription)]) -> String {
    let mut table = Table::new(["BROKER", "REPLICAS", "STORED", "FREE", "DISK", "PATH", "STATE"]);
    for (broker, directory) in directories {
        let is_online = !directory.is_offline;
        let replicas = optional(is_online.then_some(directory.replicas.len()));
        let [stored, free, total] =
            [is_online.then(|| directory.stored_bytes()), directory.usable_bytes, directory.total_bytes]
                .map(|bytes| optional(bytes.map(format_size)));
        table.row([broker, &replicas, &stored, &free, &total, &directory.path, &state(directory)]);
    }
    table.render()
}

fn replica_table(directories: &[(i32, &LogDirDescription)]) -> String {
    let mut table = Table::new(["BROKER", "TOPIC", "PARTITION", "STORED", "PATH"]);
    for (broker, directory) in directories {
        for ReplicaLog { partition: at, bytes, .. } in &directory.replicas {
            table.row([broker, &at.topic, &at.partition, &format_size(*bytes), &directory.path]);
        }
    }
    table.render()
}

fn state(directory: &LogDirDescription) -> String {
    let condition = match directory.disk_state() {
        _ if directory.is_offline => Some("offline"),
        Some(DiskState::Ok) if !directory.is_cordoned => Some("ok"),
        Some(DiskState::Ok) | None => None,
        Some(DiskState::Low) => Some("disk almost full"),
        Some(DiskState::Full) => Some("disk full"),
    };
    Vec::from_iter(condition.into_iter().chain(directory.is_cordoned.then_some("cordoned"))).join(", ")
}

/// The state and the sizes of a directory, without its replicas.
pub fn directory_json(directory: &LogDirDescription) -> Value {
    json!({
        "path": directory.path, "offline": directory.is_offline, "cordoned": directory.is_cordoned,
        "disk": directory.disk_state().map(DiskState::name), "total_bytes": directory.total_bytes,
        "usable_bytes": directory.usable_bytes,
        "stored_bytes": (!directory.is_offline).then(|| directory.stored_bytes()),
    })
}

pub fn offline_line(broker: i32, directory: &LogDirDescription) -> String {
    format!("broker {broker}: log directory {} is offline", directory.path)
}

pub fn move_line(at: &DirectoryMove) -> String {
    let DirectoryMove { partition, broker, to, progress, .. } = at;
    let from = at.from.as_ref().map(|from| format!(" from {from}")).unwrap_or_default();
    let [copied, total] = [progress.copied_bytes, progress.total_bytes].map(format_size);
    format!("broker {broker}: {partition} is moving{from} to {to}: {copied} of {total} copied")
}

/// Why a move does not advance, if that is known.
pub fn move_blocker(at: &DirectoryMove) -> Option<String> {
    at.lacks_space.then(|| format!("{} on broker {} lacks the space for the copy", at.to, at.broker))
}

pub fn move_json(at: &DirectoryMove) -> Value {
    let fields = json!({
        "broker": at.broker, "from_log_dir": at.from, "to_log_dir": at.to,
        "copied_bytes": at.progress.copied_bytes, "total_bytes": at.progress.total_bytes,
        "blocked_by": move_blocker(at),
    });
    partition_json(&at.partition, fields)
}
