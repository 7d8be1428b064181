//! The single-node restart benchmarks. They measure the time until a node leads thousands of partitions again
//! after a kill or a clean shutdown, its idle cost, and its recovery time after writing gigabytes.

use super::Programs;
use super::broker::{self, Implementation};
use super::machine::{settle, wait_until_quiet};
use super::rows::{Load, Mode};
use super::run::{Measured, generate};
use super::sample::Sample;
use launcher::Node;
use serde_json::json;
use std::time::{Duration, Instant};

/// The maximum partitions per topic, because controllers limit the size of one request.
pub(super) const TOPIC_PARTITIONS: u64 = 1000;
/// Both brokers checkpoint their recovery points every minute. The JIT compiler has also finished by then.
const SETTLE_TIME: Duration = Duration::from_secs(65);

/// Measures one benchmark `pairs` times, alternating between Tidemark and Kafka, with a new node for each
/// run.
pub(super) fn measure(
    load: Load,
    mode: Mode,
    programs: &Programs,
    pairs: usize,
    measured: &mut Measured,
) -> Result<(), String> {
    let once = |implementation| match load {
        Load::Restart { partitions } => restarted(implementation, partitions, mode, programs),
        Load::Recovery { count, partitions } => recovered(implementation, count, partitions, mode, programs),
        _ => unreachable!("this load does not restart a node"),
    };
    for pair in 1..=pairs {
        eprint!("pair {pair} of {pairs}\r");
        measured.tidemark.push(once(Implementation::Tidemark)?);
        if programs.kafka.is_some() {
            measured.kafka.push(once(Implementation::Kafka)?);
        }
    }
    eprintln!();
    Ok(())
}

fn recovered(
    implementation: Implementation,
    count: u64,
    each: u64,
    mode: Mode,
    programs: &Programs,
) -> Result<Sample, String> {
    let mut node = Subject { broker: broker::start(implementation, mode, programs)?, topics: 1, each };
    settle();
    wait_until_quiet();
    node.fill(programs, count, 1024)?;
    node.broker.ensure_killed();
    Ok(Sample(json!({ "killed_ms": node.restart(programs)?.as_secs_f64() * 1e3 })))
}

fn restarted(
    implementation: Implementation,
    partitions: u64,
    mode: Mode,
    programs: &Programs,
) -> Result<Sample, String> {
    let broker = broker::start_with(implementation, mode, programs, broker::limit_connections)?;
    let mut node = Subject::with_partitions(broker, partitions, programs)?;
    std::thread::sleep(SETTLE_TIME);
    settle();
    wait_until_quiet();
    node.broker.ensure_killed();
    let killed = node.restart(programs)?;
    std::thread::sleep(SETTLE_TIME);
    wait_until_quiet();
    let mut sample = node.generate("idle", &[("seconds", 10)], programs)?;
    node.broker.terminate()?;
    settle();
    wait_until_quiet();
    let stopped = node.restart(programs)?;
    sample.0["killed_ms"] = json!(killed.as_secs_f64() * 1e3);
    sample.0["stopped_ms"] = json!(stopped.as_secs_f64() * 1e3);
    Ok(sample)
}

/// The node and its topics.
pub(super) struct Subject {
    pub(super) broker: Node,
    topics: u64,
    /// The number of partitions per topic.
    each: u64,
}

impl Subject {
    /// A node whose partitions do not exist yet.
    pub(super) fn new(broker: Node, partitions: u64) -> Subject {
        let topics = partitions.div_ceil(TOPIC_PARTITIONS).max(1);
        Subject { broker, topics, each: partitions / topics }
    }

    pub(super) fn topics(&self) -> u64 {
        self.topics
    }

    /// Creates the partitions on a broker, and writes one small record to each.
    pub(super) fn with_partitions(
        broker: Node,
        partitions: u64,
        programs: &Programs,
    ) -> Result<Subject, String> {
        let node = Subject::new(broker, partitions);
        node.fill(programs, node.each, 100)?;
        Ok(node)
    }

    /// Creates the topics, and produces `count` messages of `size` bytes to each, round-robin over its
    /// partitions.
    pub(super) fn fill(&self, programs: &Programs, count: u64, size: u64) -> Result<(), String> {
        let Subject { topics, each, .. } = *self;
        self.generate("ready", &[("topics", topics), ("partitions", each)], programs)?;
        let (addr, each) = (self.broker.addr().to_string(), each.to_string());
        let (count, size) = (count.to_string(), size.to_string());
        for topic in 0..topics {
            let topic = format!("ready-{topic}");
            let words = ["produce", "--brokers", &addr, "--topic", &topic, "--partitions", &each];
            let words = words.into_iter().chain(["--count", &count, "--size", &size]);
            generate(programs, &words.map(str::to_string).collect::<Vec<_>>())?;
        }
        Ok(())
    }

    /// Restarts the stopped broker, and returns the time until it serves all partitions as leader.
    pub(super) fn restart(&mut self, programs: &Programs) -> Result<Duration, String> {
        let began = Instant::now();
        self.broker.start()?;
        self.generate("led", &[("topics", self.topics), ("partitions", self.each)], programs)?;
        Ok(began.elapsed())
    }

    pub(super) fn generate(
        &self,
        command: &str,
        options: &[(&str, u64)],
        programs: &Programs,
    ) -> Result<Sample, String> {
        let node = format!("1={}={}", self.broker.addr(), self.broker.pid());
        let mut words = vec![command.to_string(), "--nodes".to_string(), node];
        for (name, value) in options {
            words.extend([format!("--{name}"), value.to_string()]);
        }
        generate(programs, &words)
    }
}
