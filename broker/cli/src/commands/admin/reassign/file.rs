//! Reads and writes reassignment plans in the JSON format of `kafka-reassign-partitions`.

use crate::encoding;
use crate::exit::Exit;
use client::admin::{Assignment, TopicPartition};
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
pub fn read(path: &Path) -> Result<Assignment, Exit> {
    let plan = read_bytes(path).and_then(|bytes| encoding::decode(&bytes)).and_then(|text| parse(&text));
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

fn parse(text: &str) -> Result<Assignment, String> {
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
    let mut plan = Assignment::new();
    for Entry { topic, partition, replicas, log_dirs } in file.partitions {
        let at = TopicPartition::new(topic, partition);
        let problem = if at.partition < 0 || replicas.iter().any(|id| *id < 0) {
            "has a negative partition or broker ID"
        } else if replicas.is_empty() {
            "has no replicas"
        } else if replicas.iter().collect::<BTreeSet<_>>().len() < replicas.len() {
            "has the same broker twice"
        } else if log_dirs.iter().flatten().any(|directory| directory != "any") {
            "names a log directory, but a broker has only one: remove \"log_dirs\""
        } else if plan.insert(at.clone(), replicas).is_some() {
            "is listed twice"
        } else {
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
pub fn format(plan: &Assignment) -> String {
    let line = |(at, replicas): (&TopicPartition, &Vec<i32>)| {
        format!(
            "\n  {{\"topic\": {}, \"partition\": {}, \"replicas\": {replicas:?}}}",
            json!(at.topic),
            at.partition
        )
    };
    format!(
        "{{\"version\": 1, \"partitions\": [{}\n]}}\n",
        plan.iter().map(line).collect::<Vec<_>>().join(",")
    )
}

/// Writes a plan to a new file. An existing file may be the only record of an earlier assignment.
pub fn write_new(path: &Path, plan: &Assignment) -> Result<(), Exit> {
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
