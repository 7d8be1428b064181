//! Measures memory, and the CPU time of the brokers, the client and all other processes.

use serde_json::{Value, json};
use std::fs;
use std::time::Instant;

/// `/proc` reports CPU time in ticks of 10 ms (USER_HZ) on all common Linux platforms.
const SECONDS_PER_TICK: f64 = 0.01;

/// A running measurement.
pub(crate) struct Meter {
    brokers: Vec<u32>,
    /// Brokers of the other interleaved subject. They are neither measured nor counted as background load.
    beside: Vec<u32>,
    began: Instant,
    before: Ticks,
}

struct Ticks {
    client: u64,
    broker: u64,
    beside: u64,
    machine: u64,
}

impl Meter {
    /// Starts measuring. `brokers` are the brokers' process IDs, if any.
    pub(crate) fn start(brokers: impl IntoIterator<Item = u32>) -> Result<Meter, String> {
        Meter::start_beside(brokers, Vec::new())
    }

    /// Like [`Meter::start`], excluding the idle brokers in `beside`.
    pub(crate) fn start_beside(
        brokers: impl IntoIterator<Item = u32>,
        beside: Vec<u32>,
    ) -> Result<Meter, String> {
        let brokers: Vec<u32> = brokers.into_iter().collect();
        Ok(Meter { before: Ticks::now(&brokers, &beside)?, brokers, beside, began: Instant::now() })
    }

    /// Returns the cost so far with the total `messages` and `bytes`. Includes memory if there is exactly one
    /// broker.
    pub(crate) fn stop(&self, messages: u64, bytes: u64) -> Result<Value, String> {
        let mut result = self.cost()?;
        result["messages"] = json!(messages);
        result["bytes"] = json!(bytes);
        if let [pid] = self.brokers[..] {
            let (rss, peak) = memory(pid)?;
            result["rss"] = json!(rss);
            result["rss_peak"] = json!(peak);
        }
        Ok(result)
    }

    /// Returns the elapsed time and CPU time so far.
    pub(crate) fn cost(&self) -> Result<Value, String> {
        let seconds = self.began.elapsed().as_secs_f64();
        let after = Ticks::now(&self.brokers, &self.beside)?;
        let client = after.client - self.before.client;
        let broker = after.broker - self.before.broker;
        let beside = after.beside - self.before.beside;
        let machine = after.machine - self.before.machine;
        Ok(json!({
            "seconds": seconds,
            "client_cpu": client as f64 * SECONDS_PER_TICK,
            "broker_cpu": broker as f64 * SECONDS_PER_TICK,
            "other_cpu": machine.saturating_sub(client + broker + beside) as f64 * SECONDS_PER_TICK,
        }))
    }
}

impl Ticks {
    fn now(brokers: &[u32], beside: &[u32]) -> Result<Ticks, String> {
        let all = |pids: &[u32]| -> Result<u64, String> {
            pids.iter().map(|pid| process_ticks(&pid.to_string())).sum()
        };
        Ok(Ticks {
            client: process_ticks("self")?,
            broker: all(brokers)?,
            beside: all(beside)?,
            machine: machine_ticks()?,
        })
    }
}

/// The current and peak resident bytes of a process.
pub(crate) fn memory(pid: u32) -> Result<(u64, u64), String> {
    let status = read(&format!("/proc/{pid}/status"))?;
    let field = |name: &str| {
        let line = status.lines().find_map(|line| line.strip_prefix(name));
        let kib: Option<u64> = line.and_then(|line| line.trim().trim_end_matches(" kB").parse().ok());
        kib.map(|kib| kib * 1024).ok_or_else(|| format!("no {name} in the status of process {pid}"))
    };
    Ok((field("VmRSS:")?, field("VmHWM:")?))
}

/// The CPU time of the calling thread, in nanoseconds.
pub(crate) fn thread_nanos() -> Result<u64, String> {
    let text = read("/proc/thread-self/schedstat")?;
    let first = text.split_whitespace().next().and_then(|word| word.parse().ok());
    first.ok_or_else(|| "cannot parse /proc/thread-self/schedstat".to_string())
}

/// The user and system ticks of a process, over all its threads.
fn process_ticks(pid: &str) -> Result<u64, String> {
    let stat = read(&format!("/proc/{pid}/stat"))?;
    // The second field is the name in parentheses, which may contain any character.
    let (_, fields) = stat.rsplit_once(')').ok_or("no process name in the stat file")?;
    let fields: Vec<&str> = fields.split_whitespace().collect();
    let tick = |at: usize| fields.get(at).and_then(|word| word.parse::<u64>().ok());
    match (tick(11), tick(12)) {
        (Some(user), Some(system)) => Ok(user + system),
        _ => Err(format!("no CPU times in /proc/{pid}/stat")),
    }
}

/// The non-idle ticks of all CPUs.
fn machine_ticks() -> Result<u64, String> {
    let stat = read("/proc/stat")?;
    let line = stat.lines().next().ok_or("/proc/stat is empty")?;
    // The fields are user, nice, system, idle, iowait, irq and softirq. VM time is included in user, and
    // steal time is excluded.
    let ticks: Vec<u64> = line.split_whitespace().skip(1).filter_map(|word| word.parse().ok()).collect();
    if ticks.len() < 7 {
        return Err("/proc/stat has fewer fields than expected".to_string());
    }
    Ok(ticks[0] + ticks[1] + ticks[2] + ticks[5] + ticks[6])
}

fn read(path: &str) -> Result<String, String> {
    fs::read_to_string(path).map_err(|error| format!("{path}: {error}"))
}
