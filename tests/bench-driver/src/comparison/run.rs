//! Measures one run of a row on one system, and the limits of the device and of the client.

use super::device::{self, Transferred};
use super::rows::{Kind, Row};
use super::subject::{Subject, TOPIC};
use crate::clients::{Clients, Process, Task, stop_file};
use crate::machine::{busy_ticks, idle_ticks, wait_until_quiet_for};
use crate::run::generate;
use crate::sample::Sample;
use crate::steady::ROUND_SECONDS;
use crate::usage::{SECONDS_PER_TICK, Usage};
use crate::workloads::Traffic;
use crate::{Outcome, Programs};
use serde_json::{Value, json};
use std::fs;
use std::path::Path;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

/// The keys of the limits in a pair.
pub(super) const DEVICE: &str = "device";
pub(super) const CLIENT: &str = "client";

/// The longest measurement of a limit.
const LIMIT_SECONDS: u64 = 3;
/// The longest wait for an idle machine before a run.
const QUIET_TIMEOUT: Duration = Duration::from_secs(5);
/// The time for a broker to store the requests that were in flight at the end of a run.
const IN_FLIGHT_TIME: Duration = Duration::from_secs(1);
/// A run ends early when the file system has less free space. No data is deleted during a run, because a
/// deleted dirty page would never be written.
const FREE_BYTES_MIN: u64 = 4_000_000_000;

/// The topic that is read or compacted beside the measured one.
const OLD_TOPIC: &str = "old";
const OLD_PARTITIONS: u64 = 3;
/// Enough closed segments that compaction covers most of a partition.
const OLD_SEGMENTS: u64 = 8;
/// The rate of the cold read, in records of 1 KiB per second. The topic has that many for each second of a
/// run. Without a limit, the reader would use more of the shared cores with the faster broker.
const CATCH_UP_RATE: u64 = 100_000;

fn task(row: &Row, seconds: u64) -> Task<'static> {
    Task { traffic: row.traffic, topic: TOPIC, partitions: row.partitions, rate: row.rate(), seconds }
}

/// A new pair, with the limits for the row.
pub(super) fn limits(
    row: &Row,
    seconds: u64,
    clients: &mut Clients,
    programs: &Programs,
) -> Result<Value, String> {
    let (seconds, dir) = (seconds.min(LIMIT_SECONDS), programs.scratch.display().to_string());
    let measurement = if row.traffic.end_to_end { "durable-write" } else { "bandwidth" };
    let words = [measurement, "--dir", &dir, "--seconds", &seconds.to_string()].map(str::to_string);
    let mut pair = json!({ DEVICE: generate(programs, &words)?.0 });
    // The discarding broker has no TLS.
    if row.kind == Kind::Rate && !row.traffic.tls {
        pair[CLIENT] = client_limit(row, seconds, clients, programs)?.0;
    }
    Ok(pair)
}

/// Runs the row's producer against a broker that discards the batches.
pub(super) fn client_limit(
    row: &Row,
    seconds: u64,
    clients: &mut Clients,
    programs: &Programs,
) -> Result<Sample, String> {
    let words = ["discard", "--topic", TOPIC, "--partitions", &row.partitions.to_string()];
    let mut broker = Process::generator(&words, "discard", programs)?;
    let task = Task { traffic: Traffic { ramp_seconds: 1, ..row.traffic }, ..task(row, seconds) };
    clients.run_with(task, &broker.line()?, programs, |client| client.measure(&[broker.pid()]))
}

/// Runs the row's load for one round. Returns the records per second of the brokers' and the client's CPU.
pub(super) fn warm_up_round(
    row: &Row,
    subject: &Subject,
    clients: &mut Clients,
    programs: &Programs,
) -> Result<f64, String> {
    if device::free_bytes(&programs.scratch)? < 2 * FREE_BYTES_MIN {
        subject.recreate_topic(row, programs)?;
    }
    let task = Task { traffic: Traffic { ramp_seconds: 0, ..row.traffic }, ..task(row, ROUND_SECONDS) };
    let pids = subject.cluster.pids();
    let round = clients.run_with(task, &subject.bootstrap(row), programs, |client| client.measure(&pids))?;
    let number = |key| round.number(key).unwrap_or(0.0);
    Ok(number("messages") / (number("broker_cpu") + number("client_cpu")).max(SECONDS_PER_TICK))
}

/// Measures one run. The subject has a new [`TOPIC`].
pub(super) fn measure(
    row: &Row,
    seconds: u64,
    subject: &Subject,
    clients: &mut Clients,
    programs: &Programs,
) -> Result<Sample, String> {
    let stored_before = stored_bytes(row, subject);
    let run = Run { row, subject, programs, stored_before, old_records: CATCH_UP_RATE * (seconds + 1) };
    let has_old_topic = matches!(row.kind, Kind::CatchUp | Kind::Compaction);
    let needed = FREE_BYTES_MIN + if has_old_topic { run.old_records * 1024 * 3 / 2 } else { 1 << 30 };
    if device::free_bytes(&programs.scratch)? < needed {
        return Err(format!("the run needs {} GB of free disk space", needed.div_ceil(1_000_000_000)));
    }
    if has_old_topic {
        run.write_old_topic()?;
    }
    device::write_out(&programs.scratch)?;
    wait_until_quiet_for(QUIET_TIMEOUT);
    if row.traffic.end_to_end && !device::wait_until_idle(&programs.scratch)? {
        println!("the device still stalls without load, so the next run includes those stalls");
    }
    let sample = clients
        .run_with(task(row, seconds), &subject.bootstrap(row), programs, |client| run.measure(client))?;
    if has_old_topic {
        subject.cluster.delete(OLD_TOPIC, programs)?;
    }
    Ok(sample)
}

struct Run<'a> {
    row: &'a Row,
    subject: &'a Subject,
    programs: &'a Programs,
    /// The bytes of [`TOPIC`] before the run.
    stored_before: u64,
    old_records: u64,
}

/// The counters at one time. CPU times are in ticks.
struct Counters {
    at: Instant,
    brokers: u64,
    client: u64,
    busy: u64,
    idle: u64,
    device: Option<Transferred>,
}

impl Run<'_> {
    fn measure(&self, client: &mut Process) -> Result<Sample, String> {
        let (row, dir) = (self.row, &self.programs.scratch);
        client.wait_for("begin")?;
        let begin = self.counters(client)?;
        let mut reader = self.start_old_topic_load()?;
        let written = std::thread::scope(|scope| {
            let (running, ended) = mpsc::channel::<()>();
            let monitor = scope.spawn(move || self.monitor(&ended));
            let outcome = client.wait_for("end");
            drop(running);
            outcome.and(monitor.join().expect("the monitor does not panic"))
        })?;
        let end = self.counters(client)?;
        // Ends the cold read.
        self.stop()?;
        let is_bulk = !row.traffic.end_to_end;
        if is_bulk {
            device::write_out(dir)?;
        }
        let last = self.counters(client)?;
        let mut result = client.result()?;
        let cpu = |ticks: u64| ticks as f64 * SECONDS_PER_TICK;
        let mut client_cpu = cpu(last.client - begin.client);
        if let Some(reader) = &mut reader {
            result["catch_up"] = reader.result()?;
            client_cpu += result["catch_up"]["client_cpu"].as_f64().unwrap_or(0.0);
        }
        let (broker_cpu, idle) = (cpu(last.brokers - begin.brokers), end.idle.saturating_sub(begin.idle));
        result["broker_cpu"] = json!(broker_cpu);
        result["client_cpu"] = json!(client_cpu);
        result["other_cpu"] = json!((cpu(last.busy - begin.busy) - broker_cpu - client_cpu).max(0.0));
        result["idle_share"] = json!(idle as f64 / (idle + end.busy - begin.busy).max(1) as f64);
        result["written_each_second"] = json!(written);
        if is_bulk {
            result["syncfs_seconds"] = json!((last.at - end.at).as_secs_f64());
            std::thread::sleep(IN_FLIGHT_TIME);
            device::write_out(dir)?;
            result["stored_bytes"] = json!(stored_bytes(row, self.subject) - self.stored_before);
        }
        let after = if is_bulk { device::transferred(dir) } else { end.device };
        if let Some((before, after)) = begin.device.zip(after) {
            result["device_read"] = json!(after.read - before.read);
            result["device_written"] = json!(after.written - before.written);
        }
        Ok(Sample(result))
    }

    fn counters(&self, client: &Process) -> Result<Counters, String> {
        Ok(Counters {
            at: Instant::now(),
            brokers: Usage::of(&self.subject.cluster.pids())?.ticks,
            client: Usage::of(&[client.pid()])?.ticks,
            busy: busy_ticks(),
            idle: idle_ticks(),
            device: device::transferred(&self.programs.scratch),
        })
    }

    /// Returns the bytes that the device wrote in each whole second of the run. It stops the client when the
    /// disk is nearly full, or when compaction has finished.
    fn monitor(&self, ended: &Receiver<()>) -> Result<Vec<u64>, String> {
        let dir = &self.programs.scratch;
        let (mut next, mut totals, mut sizes) = (Instant::now(), Vec::new(), Vec::new());
        while ended.recv_timeout(next.saturating_duration_since(Instant::now()))
            == Err(RecvTimeoutError::Timeout)
        {
            next += Duration::from_secs(1);
            totals.extend(device::transferred(dir).map(|bytes| bytes.written));
            let is_over = match self.row.kind {
                Kind::Rate => device::free_bytes(dir)? < FREE_BYTES_MIN,
                Kind::Compaction => {
                    sizes.push(self.old_topic_sizes());
                    is_compacted(&sizes)
                }
                Kind::Cost | Kind::Latency | Kind::CatchUp => false,
            };
            if is_over {
                self.stop()?;
            }
        }
        Ok(totals.windows(2).map(|totals| totals[1] - totals[0]).collect())
    }

    fn stop(&self) -> Outcome {
        let path = stop_file(self.programs);
        fs::write(&path, "").map_err(|why| format!("{}: {why}", path.display()))
    }

    /// Fills [`OLD_TOPIC`] with two records for each key on average, and evicts it from the page cache.
    fn write_old_topic(&self) -> Outcome {
        let (cluster, programs) = (&self.subject.cluster, self.programs);
        let (brokers, partitions) = (cluster.bootstrap(), OLD_PARTITIONS.to_string());
        let produce = |count: u64| {
            let (keys, count) = ((count / 2).to_string(), count.to_string());
            let topic = [("brokers", &*brokers), ("topic", OLD_TOPIC), ("partitions", &*partitions)];
            cluster.generate(
                "produce",
                &[&topic[..], &[("count", &count), ("keys", &keys)]].concat(),
                programs,
            )
        };
        // Creates the topic.
        produce(0)?;
        let segment_bytes = (self.old_records * 1024 / OLD_PARTITIONS / OLD_SEGMENTS).min(1 << 30);
        self.configure_old_topic(&format!("segment.bytes={segment_bytes}"))?;
        produce(self.old_records)?;
        device::write_out(&programs.scratch)?;
        wait_until_quiet_for(QUIET_TIMEOUT);
        cluster.generate("evict", &[("dir", &cluster.log_dir().display().to_string())], programs).map(drop)
    }

    fn configure_old_topic(&self, config: &str) -> Outcome {
        let options = [("topic", OLD_TOPIC), ("config", config)];
        self.subject.cluster.generate("configure", &options, self.programs).map(drop)
    }

    /// Starts the compaction, or the cold read, whose process it returns.
    fn start_old_topic_load(&self) -> Result<Option<Process>, String> {
        match self.row.kind {
            Kind::Compaction => self.configure_old_topic("cleanup.policy=compact").map(|()| None),
            Kind::CatchUp => {
                let options = format!(
                    "consume --brokers {} --topic {OLD_TOPIC} --partitions {OLD_PARTITIONS} --count {} \
                     --rate {CATCH_UP_RATE}",
                    self.subject.cluster.bootstrap(),
                    self.old_records,
                );
                let words: Vec<&str> = options.split(' ').collect();
                Process::generator(&words, "catch-up", self.programs).map(Some)
            }
            Kind::Rate | Kind::Cost | Kind::Latency => Ok(None),
        }
    }

    /// The length of all files of each partition of [`OLD_TOPIC`], including those that compaction writes.
    fn old_topic_sizes(&self) -> Vec<u64> {
        let log_dir = self.subject.cluster.log_dir();
        (0..OLD_PARTITIONS)
            .map(|number| bytes_in(&log_dir.join(format!("{OLD_TOPIC}-{number}")), ""))
            .collect()
    }
}

/// Whether each partition has shrunk, and none has changed for two seconds, given the sizes at each second.
/// `cleaner-offset-checkpoint` would not do, because Tidemark writes it up to a minute later than Kafka.
fn is_compacted(sizes: &[Vec<u64>]) -> bool {
    let [first, .., earlier, previous, last] = sizes else { return false };
    earlier == last && previous == last && last.iter().zip(first).all(|(now, before)| now < before)
}

/// The length of the segments of [`TOPIC`] on the first node.
fn stored_bytes(row: &Row, subject: &Subject) -> u64 {
    let log_dir = subject.cluster.log_dir();
    (0..row.partitions).map(|number| bytes_in(&log_dir.join(format!("{TOPIC}-{number}")), ".log")).sum()
}

/// The length of the files in `dir` whose names end with `suffix`.
fn bytes_in(dir: &Path, suffix: &str) -> u64 {
    let files = fs::read_dir(dir).into_iter().flatten().flatten();
    let files = files.filter(|file| file.file_name().to_string_lossy().ends_with(suffix));
    files.filter_map(|file| file.metadata().ok()).map(|metadata| metadata.len()).sum()
}

#[cfg(test)]
#[path = "run_test.rs"]
mod tests;
