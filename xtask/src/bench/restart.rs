//! A node that has thousands of partitions by itself: how soon it leads them all again, killed or stopped in order, and what it costs while
//! nobody uses it. And one that is killed when it has just taken gigabytes.

use super::Programs;
use super::broker::{Broker, Recipe, Who};
use super::machine::{settle, wait_until_quiet};
use super::rows::{Load, Mode};
use super::run::{Measured, generate};
use super::sample::Sample;
use serde_json::json;
use std::time::{Duration, Instant};

/// A topic has at most so many of the partitions: controllers limit what one request may ask for.
const TOPIC_PARTITIONS: u64 = 1000;
/// Both brokers write down every minute how far their logs need no recovery. A just-in-time compiler is done by then, too.
const CALM: Duration = Duration::from_secs(65);

/// The pairs of a row. Each run has a new node.
pub(super) fn measure(
    load: Load,
    mode: Mode,
    programs: &Programs,
    pairs: usize,
    measured: &mut Measured,
) -> Result<(), String> {
    let once = |who| match load {
        Load::Restart { partitions } => restarted(who, partitions, mode, programs),
        Load::Recovery { count, partitions } => recovered(who, count, partitions, mode, programs),
        _ => unreachable!("no node is started again"),
    };
    for pair in 1..=pairs {
        eprint!("pair {pair} of {pairs}\r");
        measured.tidemark.push(once(Who::Tidemark)?);
        if programs.kafka.is_some() {
            measured.kafka.push(once(Who::Kafka)?);
        }
    }
    eprintln!();
    Ok(())
}

fn recovered(who: Who, count: u64, each: u64, mode: Mode, programs: &Programs) -> Result<Sample, String> {
    let mut node = Node { broker: Broker::start(Recipe::new(who, mode, programs)?)?, topics: 1, each };
    settle();
    wait_until_quiet();
    node.fill(programs, count, 1024)?;
    node.broker.kill();
    Ok(Sample(json!({ "killed_ms": node.start_again(programs)?.as_secs_f64() * 1e3 })))
}

fn restarted(who: Who, partitions: u64, mode: Mode, programs: &Programs) -> Result<Sample, String> {
    let topics = partitions.div_ceil(TOPIC_PARTITIONS).max(1);
    let mut recipe = Recipe::new(who, mode, programs)?;
    if let Who::Tidemark = who {
        // Else it sets half of its descriptors aside for connections, and under a limit of 20,000 the rest is too few.
        recipe.command.extend(["--set", "max.connections=1000"].map(str::to_string));
    }
    let broker = Broker::start(recipe)?;
    let mut node = Node { broker, topics, each: partitions / topics };
    node.fill(programs, node.each, 100)?;
    std::thread::sleep(CALM);
    settle();
    wait_until_quiet();
    node.broker.kill();
    let killed = node.start_again(programs)?;
    std::thread::sleep(CALM);
    wait_until_quiet();
    let mut sample = node.generate("idle", &[("seconds", 10)], programs)?;
    node.broker.stop()?;
    settle();
    wait_until_quiet();
    let stopped = node.start_again(programs)?;
    sample.0["killed_ms"] = json!(killed.as_secs_f64() * 1e3);
    sample.0["stopped_ms"] = json!(stopped.as_secs_f64() * 1e3);
    Ok(sample)
}

/// The node, and the topics that it has.
struct Node {
    broker: Broker,
    topics: u64,
    /// Partitions of each.
    each: u64,
}

impl Node {
    /// Creates the topics, and gives each of them so many messages of `size` bytes, partition after partition.
    fn fill(&self, programs: &Programs, count: u64, size: u64) -> Result<(), String> {
        let Node { topics, each, .. } = *self;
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

    /// Starts the broker, which has ended. How long it takes from there until all partitions are led, and say so.
    fn start_again(&mut self, programs: &Programs) -> Result<Duration, String> {
        let began = Instant::now();
        self.broker.spawn_again()?;
        self.generate("led", &[("topics", self.topics), ("partitions", self.each)], programs)?;
        Ok(began.elapsed())
    }

    fn generate(&self, what: &str, options: &[(&str, u64)], programs: &Programs) -> Result<Sample, String> {
        let node = format!("1={}={}", self.broker.addr(), self.broker.pid());
        let mut words = vec![what.to_string(), "--nodes".to_string(), node];
        for (name, value) in options {
            words.extend([format!("--{name}"), value.to_string()]);
        }
        generate(programs, &words)
    }
}
