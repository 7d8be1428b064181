//! Reads and writes reassignment plans in the JSON format of `kafka-reassign-partitions`.

use crate::exit::Exit;
use client::admin::{Assignment, DirectoryAssignment, TopicPartition};
use serde::Deserialize;
use serde_json::json;
use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Read, Write};
use std::path::Path;

/// The maximum size of a plan file. It is enough for a million partitions.
const PLAN_BYTES_MAX: u64 = 256 << 20;
/// How much of the text on each side of an error the message quotes.
const EXCERPT_BYTES: usize = 30;
/// The entry of `log_dirs` that leaves the choice to the broker.
const ANY: &str = "any";

/// The content of a plan file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Plan {
    pub replicas: Assignment,
    /// The directories of those replicas for which the plan names one.
    pub directories: DirectoryAssignment,
}

impl From<Assignment> for Plan {
    fn from(replicas: Assignment) -> Plan {
        Plan { replicas, directories: DirectoryAssignment::new() }
    }
}

#[derive(Deserialize)]
#[serde(expecting = "an object with \"version\" and \"partitions\"")]
struct PlanFile {
    version: Option<i64>,
    partitions: Vec<Entry>,
}

#[derive(Deserialize)]
#[serde(expecting = "an object with \"topic\", \"partition\" and \"replicas\"")]
struct Entry {
    topic: String,
    partition: i32,
    replicas: Vec<i32>,
    log_dirs: Option<Vec<String>>,
}

/// Reads the plan in a file, or on standard input for `-`.
pub fn read(path: &Path) -> Result<Plan, Exit> {
    let plan =
        read_bytes(path).and_then(|bytes| parse(&formats::decode(&bytes).map_err(|why| why.to_string())?));
    plan.map_err(|why| Exit::Usage(format!("plan {}: {why}", path.display())))
}

fn read_bytes(path: &Path) -> Result<Vec<u8>, String> {
    let source: Box<dyn Read> = match path == Path::new("-") {
        true => Box::new(io::stdin()),
        false => Box::new(File::open(path).map_err(|error| error.to_string())?),
    };
    let mut bytes = Vec::new();
    source.take(PLAN_BYTES_MAX + 1).read_to_end(&mut bytes).map_err(|error| error.to_string())?;
    match bytes.len() as u64 > PLAN_BYTES_MAX {
        true => Err(format!("it is larger than {} MiB", PLAN_BYTES_MAX >> 20)),
        false => Ok(bytes),
    }
}

fn parse(text: &str) -> Result<Plan, String> {
    if text.trim().is_empty() {
        return Err("it is empty".to_owned());
    }
    if text.contains("Proposed partition reassignment configuration") {
        let why = "it is the whole output of `kafka-reassign-partitions --generate`: keep only the JSON of the \
                   proposed configuration";
        return Err(why.to_owned());
    }
    let file: PlanFile = serde_json::from_str(text).map_err(|error| json_error(text, &error))?;
    if let Some(version) = file.version.filter(|version| *version != 1) {
        return Err(format!("version {version} is not supported: expected 1"));
    }
    let mut plan = Plan::default();
    for Entry { topic, partition, replicas, log_dirs } in file.partitions {
        let (at, named) = (TopicPartition::new(topic, partition), log_dirs.unwrap_or_default());
        let problem = if at.partition < 0 || replicas.iter().any(|id| *id < 0) {
            "has a negative partition or broker ID"
        } else if replicas.is_empty() {
            "has no replicas"
        } else if replicas.iter().collect::<BTreeSet<_>>().len() < replicas.len() {
            "has the same broker twice"
        } else if named.iter().any(|path| path != ANY) && named.len() != replicas.len() {
            "needs one entry in \"log_dirs\" for each replica"
        } else if named.iter().any(|path| path != ANY && !path.starts_with('/')) {
            "has an entry in \"log_dirs\" that is neither an absolute path nor \"any\""
        } else if plan.replicas.insert(at.clone(), replicas.clone()).is_some() {
            "is listed twice"
        } else {
            let chosen = replicas.into_iter().zip(named).filter(|(_, path)| path != ANY);
            plan.directories.extend(chosen.map(|(broker, path)| ((at.clone(), broker), path)));
            continue;
        };
        return Err(format!("partition {at} {problem}"));
    }
    Ok(plan)
}

/// Describes an error with the text around it, because Kafka's tool writes a whole plan on one line.
fn json_error(text: &str, error: &serde_json::Error) -> String {
    let line = text.lines().nth(error.line().saturating_sub(1)).unwrap_or_default();
    let is_near = |(index, _): &(usize, char)| index.abs_diff(error.column()) <= EXCERPT_BYTES;
    let excerpt: String = line.char_indices().filter(is_near).map(|(_, c)| c).collect();
    let problem = if error.is_data() { "invalid plan" } else { "invalid JSON" };
    format!("{problem}: {error}, near: {}", excerpt.trim())
}

/// Formats a plan with one line for each partition, which is easy to edit and to compare.
pub fn format(plan: &Plan) -> String {
    let line = |(at, replicas): (&TopicPartition, &Vec<i32>)| {
        let path = |broker: &i32| plan.directories.get(&(at.clone(), *broker)).map_or(ANY, String::as_str);
        let paths: Vec<&str> = replicas.iter().map(path).collect();
        let log_dirs = match paths.iter().all(|path| *path == ANY) {
            true => String::new(),
            false => format!(", \"log_dirs\": {}", json!(paths)),
        };
        format!(
            "\n  {{\"topic\": {}, \"partition\": {}, \"replicas\": {replicas:?}{log_dirs}}}",
            json!(at.topic),
            at.partition
        )
    };
    format!(
        "{{\"version\": 1, \"partitions\": [{}\n]}}\n",
        plan.replicas.iter().map(line).collect::<Vec<_>>().join(",")
    )
}

/// Writes a plan to a new file. An existing file may be the only record of an earlier assignment.
pub fn write_new(path: &Path, plan: &Plan) -> Result<(), Exit> {
    let written = File::create_new(path).and_then(|mut file| {
        file.write_all(format(plan).as_bytes())?;
        file.sync_all()
    });
    written.map_err(|error| {
        Exit::Usage(format!("cannot write {}: {error}; no reassignment was started", path.display()))
    })
}

#[cfg(test)]
#[path = "file_test.rs"]
mod tests;
