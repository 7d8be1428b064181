//! One run of the group `app`: starts a cluster, applies the loads, and stops the cluster.

use crate::registry::loads::Measurement;
use crate::registry::percentile;
use crate::usage::resident_peak_with_children;
use crate::wire::{Connection, Request};
use crate::{Programs, machine};
use launcher::{Process, read_log};
use serde_json::Value;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

const RECORD_BYTES: usize = 1000;
/// The records of a rate. The simulated disks hold all their replicas in memory.
const RECORDS: u64 = 200_000;
/// The sequential requests of each API.
const REQUESTS: u64 = 1000;
/// The timeout for the start, for the election of a leader, and for the stop.
const TIMEOUT: Duration = Duration::from_secs(30);
const LEADER_RETRY_INTERVAL: Duration = Duration::from_millis(10);
const METADATA_KEY: i16 = 3;

/// A cluster of three nodes.
#[derive(Clone, Copy)]
pub(super) enum Subject<'a> {
    Simulator(&'a Path),
    Real,
}

/// The results of one run. Rates are in MB/s.
#[derive(Default)]
pub(super) struct Figures {
    pub(super) ready_ms: f64,
    pub(super) ready_megabytes: f64,
    pub(super) metadata: Latency,
    pub(super) produce: Latency,
    pub(super) produce_rate: f64,
    pub(super) consume_rate: f64,
    pub(super) loaded_megabytes: f64,
}

/// Percentiles in milliseconds.
#[derive(Default)]
pub(super) struct Latency {
    pub(super) p50: f64,
    pub(super) p99: f64,
}

impl Subject<'_> {
    /// The bootstrap servers, once the process has printed that the cluster is ready.
    pub(super) fn servers(self, output: &str) -> Option<String> {
        output.lines().find_map(|line| match self {
            Subject::Simulator(_) => {
                Some(serde_json::from_str::<Value>(line).ok()?["bootstrap_servers"].as_str()?.to_owned())
            }
            Subject::Real => Some(line.split_once("ready: connect to ")?.1.split_once(';')?.0.to_owned()),
        })
    }
}

/// Measures a new cluster. `divisor` reduces the loads.
pub(super) fn measure(subject: Subject<'_>, programs: &Programs, divisor: u64) -> Measurement<Figures> {
    let dir = programs.scratch.join("app");
    let _ = std::fs::remove_dir_all(&dir);
    std::fs::create_dir_all(&dir)?;
    let (program, arguments) = match subject {
        Subject::Simulator(program) => (program, ["serve", "--json"]),
        Subject::Real => (programs.tidemark.as_path(), ["local", "--port=0"]),
    };
    let (mut command, log) = (Command::new(program), dir.join("log"));
    command.args(arguments).current_dir(&dir).env_remove("TIDEMARK_LOG");
    machine::settle();
    machine::wait_until_quiet();
    let (began, mut process) =
        (Instant::now(), Process::spawn("the cluster", &mut command, &log).map_err(String::from)?);
    let servers = || subject.servers(&read_log(&log));
    process.wait_until_ready(TIMEOUT, || servers().is_some()).map_err(String::from)?;
    let ready_ms = milliseconds_since(began);
    let client = Client { tidemark: &programs.tidemark, servers: servers().ok_or("the log was truncated")? };
    let figures = apply_loads(&client, process.id(), ready_ms, divisor);
    // If the cluster has failed, its log says more than the client's error.
    process.stop(TIMEOUT).map_err(String::from)?;
    figures
}

fn apply_loads(client: &Client<'_>, pid: u32, ready_ms: f64, divisor: u64) -> Measurement<Figures> {
    let megabytes = || resident_peak_with_children(pid).map(|bytes| bytes as f64 / 1e6);
    let ready_megabytes = megabytes()?;
    client.run(&["topics", "create", "rate", "--partitions=3", "--replication-factor=3"])?;
    client.run(&["topics", "create", "latency", "--partitions=1", "--replication-factor=3"])?;
    let all_topics = Request::kafka(METADATA_KEY, 1, &(-1_i32).to_be_bytes());
    let one_record = Request::produce("latency", &[(Vec::new(), vec![b'x'; RECORD_BYTES])]);
    let mut leader = client.connect_to_leader(&one_record)?;
    let (requests, records, size) = (REQUESTS / divisor, RECORDS / divisor, RECORD_BYTES.to_string());
    Ok(Figures {
        ready_ms,
        ready_megabytes,
        metadata: latency(&mut leader, &all_topics, requests)?,
        produce: latency(&mut leader, &one_record, requests)?,
        produce_rate: client.rate(&["perf", "produce", "rate", "--acks=all", "-s", &size], records)?,
        consume_rate: client.rate(&["perf", "consume", "rate"], records)?,
        loaded_megabytes: megabytes()?,
    })
}

struct Client<'a> {
    tidemark: &'a Path,
    servers: String,
}

impl Client<'_> {
    /// Runs a client command, and returns its result.
    fn run(&self, arguments: &[&str]) -> Measurement<Value> {
        let mut command = Command::new(self.tidemark);
        let output = command.args(arguments).args(["--output=json", "-b", &self.servers]).output()?;
        if !output.status.success() {
            return Err(format!("{command:?} failed: {}", String::from_utf8_lossy(&output.stderr)).into());
        }
        Ok(serde_json::from_slice(&output.stdout)?)
    }

    fn rate(&self, arguments: &[&str], records: u64) -> Measurement<f64> {
        let result = self.run(&[arguments, &["-n", &records.to_string()]].concat())?;
        let rate = result["mb_per_second"].as_f64().filter(|_| result["records"] == records);
        Ok(rate.ok_or_else(|| format!("{arguments:?} of {records} records returned {result}"))?)
    }

    /// Sends a Produce request to the brokers in turn, until one accepts it.
    fn connect_to_leader(&self, produce: &Request) -> Measurement<Connection> {
        let began = Instant::now();
        loop {
            for server in self.servers.split(',') {
                let mut connection = Connection::open(server.parse()?)?;
                match connection.call(produce) {
                    Ok(_) => return Ok(connection),
                    Err(error) if began.elapsed() > TIMEOUT => return Err(error.into()),
                    Err(_) => std::thread::sleep(LEADER_RETRY_INTERVAL),
                }
            }
        }
    }
}

fn latency(connection: &mut Connection, request: &Request, count: u64) -> Measurement<Latency> {
    let mut times = Vec::new();
    for _ in 0..count {
        let began = Instant::now();
        connection.call(request)?;
        times.push(milliseconds_since(began));
    }
    times.sort_by(f64::total_cmp);
    let at = |fraction| percentile(&times, fraction).ok_or("no request was sent");
    Ok(Latency { p50: at(0.5)?, p99: at(0.99)? })
}

fn milliseconds_since(began: Instant) -> f64 {
    began.elapsed().as_secs_f64() * 1e3
}
