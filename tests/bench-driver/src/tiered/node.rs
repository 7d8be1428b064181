//! A single node of Tidemark or Kafka, and the commands that the rows for tiered storage send to it.

use crate::broker::{self, Implementation};
use crate::registry::loads::Measurement;
use crate::rows::Mode;
use crate::run::output;
use crate::wire::{Connection, Request};
use crate::{Programs, usage};
use launcher::Node;
use serde_json::Value;
use std::fs;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};

const TIMEOUT: Duration = Duration::from_secs(120);
/// The interval of a poll whose duration is no result.
pub(super) const SLOW_POLL: Duration = Duration::from_millis(100);
/// The interval of a poll whose duration is measured.
pub(super) const FAST_POLL: Duration = Duration::from_micros(200);

/// Dropping it kills the process and removes its data.
pub(super) struct Subject {
    pub(super) broker: Node,
    client: PathBuf,
}

impl Subject {
    /// Starts a node that does not fsync, unless `settings` say so, and waits until it responds.
    pub(super) fn start(
        of: Implementation,
        settings: &[String],
        programs: &Programs,
    ) -> Measurement<Subject> {
        let broker = broker::start_with(of, Mode::PageCache, programs, |node| {
            node.settings.extend_from_slice(settings)
        })?;
        let node = Subject { broker, client: programs.tidemark.clone() };
        poll(SLOW_POLL, || node.command("topics list")).map(|_| node)
    }

    /// Stops Tidemark, calls `meanwhile`, and starts it. Returns the time of that start once it is ready.
    pub(super) fn restart(
        &mut self,
        meanwhile: impl FnOnce(&Path) -> Measurement<()>,
    ) -> Measurement<Instant> {
        self.broker.terminate()?;
        meanwhile(&self.broker.data())?;
        let began = Instant::now();
        self.broker.start()?;
        wait_until_ready(&self.broker).map(|()| began)
    }

    /// Runs `tidemark` with these words against the node.
    pub(super) fn command(&self, words: &str) -> Measurement<String> {
        Ok(output(&mut broker::client(&self.client, &self.broker, words.split_whitespace()))?)
    }

    /// Runs `tidemark perf`, and returns the figure at `pointer`. Fails unless it had this many records.
    pub(super) fn perf(&self, words: &str, records: u64, pointer: &str) -> Measurement<f64> {
        let text = self.command(&format!("perf {words} --records {records} --output json"))?;
        let result: Value = serde_json::from_str(&text)?;
        let figure = result.pointer(pointer).and_then(Value::as_f64).filter(|_| result["records"] == records);
        Ok(figure.ok_or_else(|| format!("perf {words} has returned {result}"))?)
    }

    /// Lets all local segments of a topic expire, and waits until each partition's first one begins at `end`.
    pub(super) fn offload(&self, topic: &str, partitions: i32, end: u64) -> Measurement<()> {
        self.command(&format!("configs set --topic {topic} local.retention.ms=1"))?;
        let expected = [format!("{end:020}.log")];
        (0..partitions).try_for_each(|partition| {
            poll(SLOW_POLL, || {
                let mut names = file_names(&self.broker.data().join(format!("{topic}-{partition}")))?;
                names.retain(|name| name.ends_with(".log"));
                require(names == expected, &format!("{topic}-{partition} has the local segments {names:?}"))
            })
        })
    }

    pub(super) fn resident_megabytes(&self) -> Measurement<f64> {
        Ok(usage::resident(self.broker.pid())? as f64 / 1e6)
    }
}

/// A directory that serves as an object store. Dropping it removes the objects.
pub(super) struct Directory(pub(super) PathBuf);

impl Directory {
    pub(super) fn create(name: &str, programs: &Programs) -> Measurement<Directory> {
        let path = programs.scratch.join(name);
        // An interrupted run may have left it.
        let _ = fs::remove_dir_all(&path);
        fs::create_dir(&path)?;
        Ok(Directory(path))
    }

    /// Tidemark's setting for it.
    pub(super) fn setting(&self) -> String {
        format!("tidemark.remote.storage.url=file://{}", self.0.display())
    }
}

impl Drop for Directory {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

pub(super) fn wait_until_ready(broker: &Node) -> Measurement<()> {
    poll(FAST_POLL, || Ok(Connection::open(broker.addr())?.call(&Request::get("/ready"))?)).map(drop)
}

pub(super) fn file_names(directory: &Path) -> Measurement<Vec<String>> {
    let entries = fs::read_dir(directory)?.flatten();
    Ok(entries.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect())
}

/// Repeats `attempt` until it succeeds. Returns its last error after the timeout.
pub(super) fn poll<T>(interval: Duration, mut attempt: impl FnMut() -> Measurement<T>) -> Measurement<T> {
    let began = Instant::now();
    loop {
        match attempt() {
            Err(_) if began.elapsed() < TIMEOUT => thread::sleep(interval),
            result => return result,
        }
    }
}

pub(super) fn require(holds: bool, otherwise: &str) -> Measurement<()> {
    if holds { Ok(()) } else { Err(otherwise.into()) }
}
