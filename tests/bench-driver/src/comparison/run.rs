//! Measures one run of a row on one system, and the limits of the device and of the client.

use super::rows::{Kind, Row};
use super::subject::{Subject, TOPIC};
use crate::clients::{self, Clients, Process, Task};
use crate::device::{self, Transferred};
use crate::machine::{busy_ticks, idle_ticks, wait_until_quiet_for};
use crate::run::generate;
use crate::sample::Sample;
use crate::steady::ROUND_SECONDS;
use crate::usage::{SECONDS_PER_TICK, Usage};
use crate::workloads::Traffic;
use crate::{Programs, segments};
use serde_json::{Value, json};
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
    let run = Run { row, subject, programs, stored_before };
    let needed = FREE_BYTES_MIN + (1 << 30);
    if device::free_bytes(&programs.scratch)? < needed {
        return Err(format!("the run needs {} GB of free disk space", needed.div_ceil(1_000_000_000)));
    }
    device::write_out(&programs.scratch)?;
    wait_until_quiet_for(QUIET_TIMEOUT);
    if row.traffic.end_to_end && !device::wait_until_idle(&programs.scratch)? {
        println!("the device still stalls without load, so the next run includes those stalls");
    }
    clients.run_with(task(row, seconds), &subject.bootstrap(row), programs, |client| run.measure(client))
}

struct Run<'a> {
    row: &'a Row,
    subject: &'a Subject,
    programs: &'a Programs,
    /// The bytes of [`TOPIC`] before the run.
    stored_before: u64,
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
        let written = std::thread::scope(|scope| {
            let (running, ended) = mpsc::channel::<()>();
            let monitor = scope.spawn(move || self.monitor(&ended));
            let outcome = client.wait_for("end");
            drop(running);
            outcome.and(monitor.join().expect("the monitor does not panic"))
        })?;
        let end = self.counters(client)?;
        let is_bulk = !row.traffic.end_to_end;
        if is_bulk {
            device::write_out(dir)?;
        }
        let last = self.counters(client)?;
        let mut result = client.result()?;
        let cpu = |ticks: u64| ticks as f64 * SECONDS_PER_TICK;
        let client_cpu = cpu(last.client - begin.client);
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
    /// disk is nearly full.
    fn monitor(&self, ended: &Receiver<()>) -> Result<Vec<u64>, String> {
        let dir = &self.programs.scratch;
        let (mut next, mut totals) = (Instant::now(), Vec::new());
        while ended.recv_timeout(next.saturating_duration_since(Instant::now()))
            == Err(RecvTimeoutError::Timeout)
        {
            next += Duration::from_secs(1);
            totals.extend(device::transferred(dir).map(|bytes| bytes.written));
            if self.row.kind == Kind::Rate && device::free_bytes(dir)? < FREE_BYTES_MIN {
                clients::stop(self.programs)?;
            }
        }
        Ok(totals.windows(2).map(|totals| totals[1] - totals[0]).collect())
    }
}

/// The length of the segments of [`TOPIC`] on the first node.
fn stored_bytes(row: &Row, subject: &Subject) -> u64 {
    segments::lengths(&subject.cluster.log_dir(), TOPIC, row.partitions).values().sum()
}
