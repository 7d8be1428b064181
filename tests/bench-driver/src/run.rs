//! Measures one row (one benchmark): starts the brokers, warms them up, and runs pairs. A pair is one
//! Tidemark run followed by one Kafka run.

use super::broker::{self, Implementation};
use super::machine::{back_page_cache, settle, wait_until_quiet};
use super::rows::{Load, Mode, Row};
use super::sample::Sample;
use super::{Programs, cluster, restart};
use launcher::Node;
use std::net::SocketAddr;
use std::process::{Command, Stdio};

/// A row's runs.
#[derive(Clone, Default)]
pub(super) struct Measured {
    pub(super) tidemark: Vec<Sample>,
    pub(super) kafka: Vec<Sample>,
    /// Another build of Tidemark, in the rows that measure a rate.
    pub(super) baseline: Vec<Sample>,
    /// librdkafka against its own mock broker.
    pub(super) ceiling: Vec<Sample>,
    /// The null broker, which only receives, appends and (in a durable row) fsyncs.
    pub(super) null: Vec<Sample>,
    /// The number of pairs discarded because other processes used the CPUs.
    pub(super) discarded: usize,
    /// Whether so many pairs were disturbed that none was discarded.
    pub(super) noisy: bool,
}

/// The number of 1 KiB warm-up messages, which let Kafka's JIT compile the hot paths.
pub(super) const WARMUP: u64 = 1_000_000;

pub(super) fn row(row: &Row, programs: &Programs, pairs: usize, quick: u64) -> Result<Measured, String> {
    let load = shortened(row.load, quick);
    let mut measured = Measured::default();
    if load == Load::Start {
        for _ in 0..pairs {
            measured.tidemark.push(start(Implementation::Tidemark, row.mode, programs)?);
            if programs.kafka.is_some() {
                measured.kafka.push(start(Implementation::Kafka, row.mode, programs)?);
            }
        }
        return Ok(measured);
    }
    if let Load::Restart { .. } | Load::Recovery { .. } = load {
        restart::measure(load, row.mode, programs, pairs, &mut measured)?;
        measured.keep_quiet_pairs();
        return Ok(measured);
    }
    if load.uses_three_nodes() {
        cluster::measure(load, row.mode, programs, pairs, &mut measured)?;
        measured.keep_quiet_pairs();
        return Ok(measured);
    }
    if let Load::Connections { .. } | Load::WrittenAndRead { .. } = load {
        for _ in 0..pairs {
            measured.tidemark.push(load_new(Implementation::Tidemark, load, row.mode, programs)?);
            if programs.kafka.is_some() {
                measured.kafka.push(load_new(Implementation::Kafka, load, row.mode, programs)?);
            }
        }
        return Ok(measured);
    }
    let tidemark = broker::start(Implementation::Tidemark, row.mode, programs)?;
    let kafka = match &programs.kafka {
        Some(_) => Some(broker::start(Implementation::Kafka, row.mode, programs)?),
        None => None,
    };
    let baseline = match (&programs.baseline, load) {
        (None, _) | (_, Load::Latency { .. }) => None,
        _ => Some(broker::start(Implementation::Baseline, row.mode, programs)?),
    };
    let brokers: Vec<&Node> = std::iter::once(&tidemark).chain(&baseline).chain(&kafka).collect();
    for broker in &brokers {
        warm(broker, load, row.mode, programs, quick)?;
    }
    for pair in 1..=pairs {
        eprint!("pair {pair} of {pairs}\r");
        bounds(load, row.mode, programs, &mut measured)?;
        measured.tidemark.push(load_once(&tidemark, load, programs)?);
        if let Some(baseline) = &baseline {
            measured.baseline.push(load_once(baseline, load, programs)?);
        }
        if let Some(kafka) = &kafka {
            measured.kafka.push(load_once(kafka, load, programs)?);
        }
    }
    eprintln!();
    measured.keep_quiet_pairs();
    Ok(measured)
}

impl Measured {
    /// Discards the pairs that other processes disturbed, unless fewer than half would remain.
    fn keep_quiet_pairs(&mut self) {
        let pairs = self.tidemark.len();
        let quiet: Vec<bool> = (0..pairs)
            .map(|pair| self.tidemark[pair].quiet() && self.kafka.get(pair).is_none_or(Sample::quiet))
            .collect();
        let kept = quiet.iter().filter(|quiet| **quiet).count();
        self.noisy = kept * 2 < pairs;
        if self.noisy {
            return;
        }
        self.discarded = pairs - kept;
        for samples in [&mut self.tidemark, &mut self.kafka, &mut self.baseline] {
            let mut pair = quiet.iter();
            samples.retain(|_| *pair.next().expect("one flag per pair"));
        }
    }
}

/// Measures the null broker and the client's own maximum, immediately before a pair.
pub(super) fn bounds(
    load: Load,
    mode: Mode,
    programs: &Programs,
    measured: &mut Measured,
) -> Result<(), String> {
    let duty = if mode == Mode::Durable { "sync" } else { "append" };
    let dir = programs.scratch.display().to_string();
    let (size, count, partitions, writers) = match load {
        Load::Produce { size, count } => (size, count, 1, 1),
        Load::Replicated { size, count, partitions } => (size, count, partitions, 3),
        Load::Latency { rate, count } => {
            let (rate, count) = (rate.to_string(), count.to_string());
            let words = ["null-latency", "--duty", duty, "--dir", &dir, "--rate", &rate, "--count", &count];
            let words = words.map(str::to_string);
            make_ready(programs);
            measured.null.push(generate(programs, &words)?);
            return Ok(());
        }
        _ => return Ok(()),
    };
    wait_until_quiet();
    let words = [
        "ceiling".to_string(),
        "--size".to_string(),
        size.to_string(),
        "--count".to_string(),
        count.to_string(),
        "--partitions".to_string(),
        partitions.to_string(),
    ];
    measured.ceiling.push(generate(programs, &words)?);
    let (bytes, writers) = ((size * count).to_string(), writers.to_string());
    let words = ["null", "--duty", duty, "--dir", &dir, "--bytes", &bytes, "--writers", &writers];
    let words = words.map(str::to_string);
    settle();
    back_page_cache(&programs.scratch);
    measured.null.push(generate(programs, &words)?);
    Ok(())
}

/// Fills and warms up the broker before the measurement.
fn warm(broker: &Node, load: Load, mode: Mode, programs: &Programs, quick: u64) -> Result<(), String> {
    let produce = match load {
        // Produce the messages that will be consumed.
        Load::Consume { size, count } => Load::Produce { size, count },
        Load::Compressed { .. } => load,
        Load::Produce { size, .. } if mode == Mode::PageCache => {
            Load::Produce { size, count: WARMUP / quick }
        }
        _ => Load::Produce { size: 1024, count: WARMUP / quick / 2 },
    };
    load_once(broker, produce, programs)?;
    if let Load::Consume { .. } = load {
        load_once(broker, load, programs)?;
    }
    Ok(())
}

/// Runs the load on a new broker, and deletes its files afterwards.
fn load_new(
    implementation: Implementation,
    load: Load,
    mode: Mode,
    programs: &Programs,
) -> Result<Sample, String> {
    let broker = broker::start(implementation, mode, programs)?;
    let Load::WrittenAndRead { size, count } = load else { return load_once(&broker, load, programs) };
    load_once(&broker, Load::Produce { size, count }, programs)?;
    // The reported peak memory covers the whole life of the process.
    load_once(&broker, Load::Consume { size, count }, programs)
}

fn load_once(broker: &Node, load: Load, programs: &Programs) -> Result<Sample, String> {
    make_ready(programs);
    generate(programs, &words(broker.addr(), broker.pid(), load))
}

/// Isolates the next run from earlier runs and other processes.
pub(super) fn make_ready(programs: &Programs) {
    settle();
    wait_until_quiet();
    back_page_cache(&programs.scratch);
}

pub(super) fn words(addr: SocketAddr, pid: u32, load: Load) -> Vec<String> {
    let (command, options) = match load {
        Load::Produce { size, count } => ("produce", vec![("size", size), ("count", count)]),
        Load::Compressed { count, .. } => ("produce", vec![("count", count)]),
        Load::Consume { count, .. } => ("consume", vec![("count", count)]),
        Load::Latency { rate, count } => ("latency", vec![("rate", rate), ("count", count)]),
        Load::Connections { count } => ("connections", vec![("count", count)]),
        _ => unreachable!("this load has its own generator command"),
    };
    let mut words = vec![command.to_string()];
    for (name, value) in
        [("brokers", addr.to_string()), ("topic", "bench".to_string()), ("broker-pid", pid.to_string())]
    {
        words.extend([format!("--{name}"), value]);
    }
    if let Load::Compressed { codec, .. } = load {
        words.extend(["--codec".to_string(), codec.to_string()]);
    }
    for (name, value) in options {
        words.extend([format!("--{name}"), value.to_string()]);
    }
    words
}

fn start(implementation: Implementation, mode: Mode, programs: &Programs) -> Result<Sample, String> {
    let node = broker::single(implementation, mode, programs)?;
    settle();
    wait_until_quiet();
    let mut words =
        vec!["start".to_string(), "--brokers".to_string(), node.addr().to_string(), "--".to_string()];
    words.extend(launcher::words(&node.command()?));
    generate(programs, &words)
}

/// Runs the load generator and parses its result line.
pub(super) fn generate(programs: &Programs, words: &[String]) -> Result<Sample, String> {
    let output = Command::new(&programs.generator)
        .args(words)
        .stdin(Stdio::null())
        .output()
        .map_err(|error| format!("{}: {error}", programs.generator.display()))?;
    if !output.status.success() {
        let stderr = String::from_utf8_lossy(&output.stderr);
        let last = stderr.lines().rev().find(|line| !line.trim().is_empty()).unwrap_or("no reason given");
        return Err(format!("{}: {last}", words[0]));
    }
    let text = String::from_utf8_lossy(&output.stdout);
    let line = text.lines().last().unwrap_or_default();
    serde_json::from_str(line).map(Sample).map_err(|error| format!("{}: {error}: {line}", words[0]))
}

/// Runs a program, and returns its standard output.
pub(super) fn output(command: &mut Command) -> Result<String, String> {
    let program = command.get_program().display().to_string();
    let output = command.stdin(Stdio::null()).output().map_err(|why| format!("{program}: {why}"))?;
    if !output.status.success() {
        return Err(format!("{program}: {}", String::from_utf8_lossy(&output.stderr).trim_end()));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

fn shortened(load: Load, quick: u64) -> Load {
    match load {
        Load::Connections { count } => Load::Connections { count: count / quick },
        Load::Produce { size, count } => Load::Produce { size, count: count / quick },
        Load::Compressed { codec, count } => Load::Compressed { codec, count: count / quick },
        Load::Consume { size, count } => Load::Consume { size, count: count / quick },
        Load::WrittenAndRead { size, count } => Load::WrittenAndRead { size, count: count / quick },
        Load::Latency { rate, count } => Load::Latency { rate, count: count / quick },
        Load::LeadersMoved { partitions } => Load::LeadersMoved { partitions: partitions / quick },
        Load::IdleCluster { partitions } => Load::IdleCluster { partitions: partitions / quick },
        Load::Replicated { size, count, partitions } => {
            Load::Replicated { size, count: count / quick, partitions }
        }
        Load::Rejoin { partitions } => Load::Rejoin { partitions: partitions / quick },
        Load::Restart { partitions } => Load::Restart { partitions: partitions / quick },
        Load::Recovery { count, partitions } => Load::Recovery { count: count / quick, partitions },
        Load::Start | Load::ControllerFailover | Load::LeaderLost(_) => load,
    }
}

#[cfg(test)]
#[path = "run_test.rs"]
mod tests;
