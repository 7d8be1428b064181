//! The raw results of a row, and their files in the report's directory.

use super::rows::{ROWS, Row};
use crate::device;
use crate::sample::Sample;
use crate::{Outcome, Programs, summary};
use serde_json::{Value, json};
use std::fs;
use std::path::{Path, PathBuf};

/// The pairs of one row.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Record {
    pub(super) row: Row,
    /// The duration of a run that does not end early.
    pub(super) seconds: u64,
    /// The machine, Kafka's version and the commit.
    pub(super) setup: String,
    /// The file and the commit of `--baseline`.
    pub(super) baseline: Option<String>,
    /// Whether all warm-ups ended before their limit.
    pub(super) is_steady: bool,
    /// Each pair is an object with a run under the label of each system, and the limits.
    pub(super) pairs: Vec<Value>,
}

impl Record {
    pub(super) fn new(row: Row, seconds: u64, programs: &Programs) -> Record {
        let commit = programs.setup.baseline_commit.as_deref().unwrap_or("unknown");
        let baseline = programs.baseline.as_ref().map(|path| format!("{}, commit {commit}", path.display()));
        Record { row, seconds, setup: setup(programs), baseline, is_steady: true, pairs: Vec::new() }
    }

    /// The runs of a system, or the measurements of a limit.
    pub(super) fn samples(&self, key: &str) -> Vec<Sample> {
        self.pairs.iter().filter_map(|pair| pair.get(key).cloned().map(Sample)).collect()
    }

    fn parse(text: &str) -> Option<Record> {
        let saved: Value = serde_json::from_str(text).ok()?;
        Some(Record {
            row: *ROWS.iter().find(|row| saved["row"] == row.name)?,
            seconds: saved["seconds"].as_u64()?,
            setup: saved["setup"].as_str()?.to_string(),
            baseline: saved["baseline"].as_str().map(str::to_string),
            is_steady: saved["steady"].as_bool()?,
            pairs: saved["pairs"].as_array()?.clone(),
        })
    }
}

fn setup(programs: &Programs) -> String {
    let setup = &programs.setup;
    let expiry = device::dirty_expiry().map(|seconds| format!(", dirty pages expire after {seconds} s"));
    let kafka = setup.peer(programs.kafka.is_some(), programs.java_client.is_some());
    format!("{}{}; {kafka}; commit {}", setup.machine, expiry.unwrap_or_default(), setup.commit)
}

/// A directory with one file for each row and duration.
pub(super) struct Store {
    dir: PathBuf,
    /// Whether the directory belongs to one build of the broker, so that its records can be continued.
    resumes: bool,
}

impl Store {
    /// The records of a commit, or else those that never go into the manual.
    pub(super) fn new(parent: &Path, commit: Option<&String>) -> Store {
        let name =
            commit.map_or("unpublished".to_string(), |name| format!("commit-{}", name.replace('/', "-")));
        // A name that ends with + stands for any uncommitted changes.
        Store { dir: parent.join(name), resumes: commit.is_some_and(|name| !name.ends_with('+')) }
    }

    fn path(&self, record: &Record) -> PathBuf {
        self.dir.join(format!("{}-{}s.json", record.row.label(), record.seconds))
    }

    /// Replaces the record's file in one step, so that an interrupted command leaves the earlier pairs.
    pub(super) fn save(&self, record: &Record) -> Outcome {
        let Record { row, seconds, setup, baseline, is_steady, pairs } = record;
        let saved = json!({
            "row": row.label(), "seconds": seconds, "setup": setup, "baseline": baseline,
            "steady": is_steady, "pairs": pairs,
        });
        let (path, temporary) = (self.path(record), self.dir.join("record.tmp"));
        fs::create_dir_all(&self.dir).map_err(|why| format!("{}: {why}", self.dir.display()))?;
        summary::write(&temporary, &format!("{saved}\n"))?;
        fs::rename(&temporary, &path).map_err(|why| format!("{}: {why}", path.display()))
    }

    /// The saved record that has the conditions of `new`, or else `new`.
    pub(super) fn resume(&self, new: Record) -> Record {
        let saved = read(&self.path(&new)).filter(|saved| {
            self.resumes
                && saved.setup == new.setup
                && (new.baseline.is_none() || saved.baseline == new.baseline)
        });
        saved.unwrap_or(new)
    }

    /// For each row that has been saved with this command's setup, the record with the longest runs.
    pub(super) fn longest_of_each_row(&self, programs: &Programs) -> Vec<Record> {
        self.longest(&setup(programs))
    }

    fn longest(&self, setup: &str) -> Vec<Record> {
        let files = fs::read_dir(&self.dir).into_iter().flatten().flatten();
        let saved: Vec<Record> = files.filter_map(|file| read(&file.path())).collect();
        let longest = |row: &Row| {
            let records = saved.iter().filter(|record| record.row == *row && record.setup == setup);
            records.max_by_key(|record| record.seconds).cloned()
        };
        ROWS.iter().filter_map(longest).collect()
    }
}

fn read(path: &Path) -> Option<Record> {
    Record::parse(&fs::read_to_string(path).ok()?)
}

#[cfg(test)]
#[path = "record_test.rs"]
pub(super) mod tests;
