//! Measures one run of a row on one system, and the limits of the device.

use super::background::{self, Background};
use super::record::{Figures, IDLE, STEAL};
use super::rows::{Load, Row, Work};
use super::subject::{Subject, TEMPORARY};
use super::warm_up;
use crate::clients::{self, Clients, Process, Task};
use crate::machine::{busy_ticks, idle_ticks, steal_ticks};
use crate::options::Options;
use crate::rows::Mode;
use crate::run::generate;
use crate::sample::Sample;
use crate::usage::{self, SECONDS_PER_TICK, Usage};
use crate::workloads::{JAVA, Traffic};
use crate::{Outcome, Programs, device, segments};
use serde_json::json;
use std::path::Path;
use std::time::{Duration, Instant};

// The labels of the figures that the device has too.
const PER_SECOND: &str = "per second";
const MEGABYTES: &str = "MB/s";
const P50: &str = "p50, ms";
const P99: &str = "p99, ms";

// The keys of the brokers' costs in a result.
const CPU: &str = "broker_cpu";
const WAKE_UPS: &str = "wake_ups";

/// The configs with which retention keeps about two segments of each partition.
const RETENTION: &str = "segment.bytes=33554432,retention.bytes=33554432";
/// The records per second of the producer beside background work.
const BESIDE_RATE: u64 = 1000;
/// The shortest measurement beside background work, which leaves ten records above the p99.
const BESIDE_TIME_MIN: Duration = Duration::from_secs(1);

/// Measures the device of `dir` without a broker, in the figures that limit the load.
pub(super) fn limits(load: Load, dir: &Path, programs: &Programs) -> Result<Figures, String> {
    let dir = dir.display().to_string();
    let measure =
        |name, seconds| generate(programs, &[name, "--dir", &dir, "--seconds", seconds].map(str::to_string));
    Ok(Figures(match load {
        Load::Sends => vec![(PER_SECOND, measure("durable-write", "1")?.required("writes")?)],
        Load::Latency { .. } => {
            let writes = measure("durable-write", "0.5")?;
            vec![(P50, writes.required("p50_ms")?), (P99, writes.required("p99_ms")?)]
        }
        Load::Sustained => {
            let writes = measure("bandwidth", "2")?;
            vec![(MEGABYTES, writes.required("bytes")? / 1e6 / writes.required("seconds")?)]
        }
        Load::Transactions | Load::Beside(_) => Vec::new(),
    }))
}

pub(super) struct Run<'a> {
    pub(super) row: Row,
    pub(super) subject: &'a mut Subject,
    pub(super) clients: &'a mut Clients,
    pub(super) options: &'a Options,
    pub(super) programs: &'a Programs,
    pub(super) is_warm_up: bool,
}

impl Run<'_> {
    /// Measures one run. `limits` has the device's figures in the same round.
    pub(super) fn measure(&mut self, limits: &Figures) -> Result<Figures, String> {
        match self.row.load {
            Load::Sends | Load::Transactions => self.serial(limits.get(PER_SECOND)),
            Load::Latency { rate } => self.latency(rate),
            Load::Beside(work) => self.beside(work),
            Load::Sustained => self.sustained(),
        }
    }

    fn serial(&self, durable_writes: Option<f64>) -> Result<Figures, String> {
        let topic = self.subject.live_topic(self.row.partitions, self.programs)?;
        let (brokers, seconds) = (self.subject.cluster.bootstrap(), self.seconds().to_string());
        let mut words = vec!["serial", "--brokers", &brokers, "--topic", &topic, "--seconds", &seconds];
        if self.row.load == Load::Transactions {
            words.extend(["--transactional-id", "serial"]);
        }
        self.wait_for_disk()?;
        let mut client = Process::generator(&words, "serial", self.programs)?;
        let result = observe(&mut client, self.subject, || Ok(()))?;
        let count = result.required("messages")?;
        let rate = count / result.required("seconds")?;
        let mut figures = vec![(PER_SECOND, rate)];
        figures.extend(durable_writes.map(|all| ("% of the device's durable writes", 100.0 * rate / all)));
        figures.extend(result.number("writes").map(|writes| ("device writes for each", writes / count)));
        figures.extend(request_costs(&result));
        with_cpu_shares(figures, &result)
    }

    fn latency(&mut self, rate: u64) -> Result<Figures, String> {
        let topic = self.subject.live_topic(self.row.partitions, self.programs)?;
        self.wait_for_disk()?;
        let (task, subject) = (self.task(&topic, rate), &*self.subject);
        let result = self.clients.run_with(task, &subject.cluster.bootstrap(), self.programs, |client| {
            observe(client, subject, || Ok(()))
        })?;
        let seconds = result.required("seconds")?;
        let mut figures = vec![(P50, result.required("p50_ms")?), (P99, result.required("p99_ms")?)];
        figures.extend(result.number("writes").map(|writes| ("device writes/s", writes / seconds)));
        figures
            .push(("broker CPU per record, µs", 1e6 * result.required(CPU)? / result.required("messages")?));
        with_cpu_shares(figures, &result)
    }

    fn beside(&mut self, work: Work) -> Result<Figures, String> {
        let (subject, programs, divisor) = (&*self.subject, self.programs, self.options.divisor());
        let topic = subject.live_topic(self.row.partitions, programs)?;
        let background = Background { work, subject, programs, seconds: self.seconds(), divisor };
        let prepare = || background.prepare().and_then(|()| self.wait_for_disk());
        prepare()?;
        let (alone, mut beside) = (background.run()?, 0.0);
        prepare()?;
        let task = Task { seconds: background::TIMEOUT.as_secs(), ..self.task(&topic, BESIDE_RATE) };
        let result = self.clients.run_with(task, &subject.cluster.bootstrap(), programs, |client| {
            observe(client, subject, || {
                let began = Instant::now();
                beside = background.run()?;
                std::thread::sleep(BESIDE_TIME_MIN.saturating_sub(began.elapsed()));
                clients::stop(programs)
            })
        })?;
        let mut figures = vec![(P99, result.required("p99_ms")?), ("max, ms", result.required("max_ms")?)];
        figures.extend(background.labels().into_iter().zip([alone, beside]));
        figures.push(("work beside, % of alone", 100.0 * beside / alone));
        with_cpu_shares(figures, &result)
    }

    fn sustained(&mut self) -> Result<Figures, String> {
        let (subject, programs, partitions) = (&*self.subject, self.programs, self.row.partitions);
        subject.delete_temporary_topic(programs)?;
        subject.cluster.create_indexed(TEMPORARY, partitions, programs)?;
        if self.row.has_retention {
            subject.cluster.generate(
                "configure",
                &[("topic", TEMPORARY), ("config", RETENTION)],
                programs,
            )?;
        }
        self.wait_for_disk()?;
        let mut task = self.task(TEMPORARY, 0);
        task.traffic = Traffic { linger_ms: None, ramp_seconds: 0, ..task.traffic };
        let log_dir = subject.cluster.log_dir();
        let (before, mut syncfs) = (device::transferred(&log_dir), Duration::ZERO);
        let mut produce = || {
            self.clients.run_with(task, &subject.cluster.bootstrap(), programs, |client| {
                let mut result = counters(client, subject, || Ok(()))?;
                let ended = Instant::now();
                subject.write_out()?;
                syncfs = ended.elapsed();
                result.extend(client.result()?);
                Ok(result)
            })
        };
        let result = match subject.system.launch().1 {
            Mode::Durable => produce(),
            // In a longer run, the kernel would write while the producer sends.
            Mode::PageCache => {
                segments::with_writeback(|| segments::lengths(&log_dir, TEMPORARY, partitions), produce)
            }
        }?;
        let (bytes, seconds) = (result.required("bytes")?, result.required("seconds")?);
        let mut figures = vec![(MEGABYTES, bytes / 1e6 / (seconds + syncfs.as_secs_f64()))];
        if let Some((before, after)) = before.zip(device::transferred(&log_dir)) {
            figures.push(("device bytes per byte", (after.written - before.written) as f64 / bytes));
        }
        figures.extend(result.number("writes").map(|writes| ("device writes/s", writes / seconds)));
        figures.push(("broker CPU, s/GB", result.required(CPU)? / (bytes / 1e9)));
        figures.extend(request_costs(&result));
        with_cpu_shares(figures, &result)
    }

    fn seconds(&self) -> u64 {
        if self.is_warm_up { warm_up::SECONDS } else { self.options.seconds_or(self.row.seconds) }
    }

    /// The row's producer with `linger.ms=0`.
    fn task<'a>(&self, topic: &'a str, rate: u64) -> Task<'a> {
        let Row { library, producers, batch_bytes, .. } = self.row;
        let traffic = Traffic { library, producers, batch_bytes, linger_ms: Some(0), ..JAVA };
        Task { traffic, topic, partitions: self.row.partitions, rate, seconds: self.seconds() }
    }

    /// Waits until earlier writes no longer delay the disk.
    fn wait_for_disk(&self) -> Outcome {
        self.subject.write_out()?;
        let waits = !self.options.volume.is_selected && !self.options.quick && !self.is_warm_up;
        if waits && !device::wait_until_idle(&self.subject.dirs[0])? {
            println!("the device still stalls without load, so the next run includes those stalls");
        }
        Ok(())
    }
}

/// Returns the client's result together with the [`counters`].
fn observe(
    client: &mut Process,
    subject: &Subject,
    work: impl FnOnce() -> Outcome,
) -> Result<Sample, String> {
    let mut result = counters(client, subject, work)?;
    result.extend(client.result()?);
    Ok(result)
}

/// Runs `work` when the client begins to measure. Returns the idle and steal time, the brokers' CPU time and
/// wake-ups, and the writes of the first node's device, up to the end of the client's measurement.
fn counters(
    client: &mut Process,
    subject: &Subject,
    work: impl FnOnce() -> Outcome,
) -> Result<Sample, String> {
    let read = || (idle_ticks(), busy_ticks(), device::transferred(&subject.dirs[0]), steal_ticks());
    let pids = subject.cluster.pids();
    let costs =
        || Ok::<_, String>((Usage::of(&pids)?.ticks, pids.iter().copied().map(usage::wake_ups).sum::<u64>()));
    client.wait_for("begin")?;
    let (before, cost_before) = (read(), costs()?);
    work()?;
    client.wait_for("end")?;
    let (after, cost) = (read(), costs()?);
    let cpu = (cost.0 - cost_before.0) as f64 * SECONDS_PER_TICK;
    let wake_ups = cost.1.saturating_sub(cost_before.1);
    let (idle, busy) = (after.0.saturating_sub(before.0), after.1 - before.1);
    let writes = before.2.zip(after.2).map(|(before, after)| after.writes - before.writes);
    let steal = after.3.saturating_sub(before.3);
    let percent = |ticks| 100.0 * ticks as f64 / (idle + busy + steal).max(1) as f64;
    Ok(Sample(
        json!({ IDLE: percent(idle), STEAL: percent(steal), "writes": writes, CPU: cpu, WAKE_UPS: wake_ups }),
    ))
}

/// What a request costs the brokers, if the client counts its requests.
fn request_costs(result: &Sample) -> impl Iterator<Item = (&'static str, f64)> {
    let costs = [("broker CPU per request, µs", CPU, 1e6), ("wake-ups per request", WAKE_UPS, 1.0)];
    costs.into_iter().filter_map(|(label, key, unit)| {
        Some((label, unit * result.number(key)? / result.number("requests")?))
    })
}

fn with_cpu_shares(mut figures: Vec<(&'static str, f64)>, result: &Sample) -> Result<Figures, String> {
    figures.extend([(IDLE, result.required(IDLE)?), (STEAL, result.required(STEAL)?)]);
    Ok(Figures(figures))
}
