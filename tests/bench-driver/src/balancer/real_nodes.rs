//! The rows with real brokers: from three to six under load, and one of 100 lost.

use super::{Figure, metric};
use crate::Programs;
use crate::broker::{self, Implementation};
use crate::registry::loads::Measurement;
use crate::rows::Mode;
use crate::targets::Limit;
use launcher::{Node, Process, Signal, free_port};
use serde_json::Value;
use std::process::Command;
use std::thread;
use std::time::{Duration, Instant};

const TIMEOUT: Duration = Duration::from_secs(600);
/// The topics of `three-to-six`, each with its partitions and its records of 10 KB.
const TOPICS: [(&str, usize, usize); 3] =
    [("large", 12, 36_000), ("medium", 24, 24_000), ("small", 24, 6_000)];
/// The load during the moves, which goes to the first of those topics. It alone does not saturate two cores.
const LOAD: &str = "perf produce large --keys 1000 --rate 200 --record-size 100 --linger-ms 0 --output json";
const USUAL_SECONDS: u64 = 20;
const HUNDRED_PARTITIONS: usize = 1000;
/// In a larger cluster, the nodes that are not controllers run with the lowest priority. On a few cores they
/// would otherwise take so much CPU time from the controllers that the quorum's fetches time out.
const PEERS_MAX: usize = 6;
const REBUILD_DELAY: Duration = Duration::from_secs(10);

struct Nodes<'a> {
    programs: &'a Programs,
    controllers: Vec<u16>,
    running: Vec<Node>,
}

pub(super) fn three_to_six(programs: &Programs) -> Measurement<Vec<Figure>> {
    let mut nodes = Nodes::start(programs, 3)?;
    for (topic, partitions, records) in TOPICS {
        nodes.run(&format!("topics create {topic} --partitions {partitions} --replication-factor 3"))?;
        nodes.run(&format!("perf produce {topic} --keys 100000 --records {records} --record-size 10000"))?;
    }
    nodes.grow(6)?;
    crate::machine::settle();
    let p99 = |result: &Value| result["ack_latency_ms"]["p99"].as_f64().ok_or("the load has no p99");
    let usual = p99(&serde_json::from_str(&nodes.run(&format!("{LOAD} --duration {USUAL_SECONDS}s"))?)?)?;
    let total: f64 = nodes.loads("bytes")?.iter().sum();

    let output = programs.scratch.join("load.json");
    let mut load = Process::spawn("the load", &mut nodes.command(&format!("{LOAD} --duration 1h")), &output)?;
    let began = Instant::now();
    nodes.run("cluster balance --execute")?;
    let seconds = began.elapsed().as_secs_f64();
    load.signal(Signal::INT)?;
    // The command fails if a record was not acknowledged.
    let has_failed = !load.wait(TIMEOUT)?.success();
    let printed = load.output();
    // The next run would append to the file.
    std::fs::remove_file(&output)?;
    let during = p99(&serde_json::from_str(&printed[printed.find('{').ok_or_else(|| printed.clone())?..])?)?;
    let mut moved = 0.0;
    for node in &nodes.running[..nodes.controllers.len()] {
        moved += metric(node.addr(), "started_bytes_total")?;
    }
    // Each new broker needs nine tenths of the mean.
    let least = 0.9 * total / 2.0;
    Ok(vec![
        ("seconds until balanced", seconds, None),
        ("bytes off the mean, %", deviation_percent(&nodes.loads("bytes")?), Some(Limit::AtMost(10.0))),
        ("leaders off the mean, %", deviation_percent(&nodes.loads("leaders")?), Some(Limit::AtMost(10.0))),
        ("MB moved", moved / 1e6, None),
        ("moved against the least possible", moved / least, Some(Limit::AtMost(1.2))),
        ("failed producers", f64::from(has_failed), Some(Limit::AtMost(0.0))),
        ("usual p99, ms", usual, None),
        ("p99 during the moves, ms", during, None),
        ("p99 against the usual", during / usual, Some(Limit::AtMost(2.0))),
    ])
}

pub(super) fn lost_of_100(programs: &Programs) -> Measurement<Vec<Figure>> {
    let mut nodes = Nodes::start(programs, 100)?;
    nodes.run(&format!("topics create bench --partitions {HUNDRED_PARTITIONS} --replication-factor 3"))?;
    nodes.run(&format!("perf produce bench --keys 100000 --records {}", 10 * HUNDRED_PARTITIONS))?;
    let delay = format!("tidemark.balancer.rebuild.delay.ms={}", REBUILD_DELAY.as_millis());
    nodes.run(&format!("configs set --broker-defaults tidemark.balancer.enable=true {delay}"))?;
    let lost = *nodes.loads("replicas")?.last().ok_or("the cluster has no broker")?;
    drop(nodes.running.pop());
    let killed = Instant::now();
    nodes.wait_until("full replication", |nodes| {
        let topic: Value = serde_json::from_str(&nodes.run("topics describe bench --output json")?)?;
        let is_replicated = |partition: &Value| {
            let isr = partition["isr"].as_array().map_or(&[][..], Vec::as_slice);
            isr.len() == 3
                && !isr.contains(&100.into())
                && partition["replicas"].as_array().map(Vec::len) == Some(3)
        };
        Ok(topic[0]["partitions"].as_array().ok_or("the topic has no partitions")?.iter().all(is_replicated))
    })?;
    let seconds = (killed.elapsed() - REBUILD_DELAY).as_secs_f64();
    Ok(vec![
        ("replicas of the killed broker", lost, None),
        (
            "seconds from the end of the rebuild delay to full replication",
            seconds,
            Some(Limit::Below(TIMEOUT.as_secs_f64())),
        ),
    ])
}

fn deviation_percent(loads: &[f64]) -> f64 {
    let mean = loads.iter().sum::<f64>() / loads.len() as f64;
    loads.iter().map(|load| 100.0 * (load - mean).abs() / mean).fold(0.0, f64::max)
}

impl<'a> Nodes<'a> {
    fn start(programs: &'a Programs, count: usize) -> Measurement<Nodes<'a>> {
        let mut nodes =
            Nodes { programs, controllers: (0..3).map(|_| free_port()).collect(), running: Vec::new() };
        nodes.grow(count).map(|()| nodes)
    }

    /// Starts further nodes until there are `count`, and waits until all are online.
    fn grow(&mut self, count: usize) -> Measurement<()> {
        for id in self.running.len() + 1..=count {
            let (programs, of) = (self.programs, Implementation::Tidemark);
            let mut node =
                broker::member(id, &self.controllers, &programs.scratch, of, Mode::Durable, programs)?;
            // All nodes share one disk, which other files may have filled beyond the usual limit.
            for setting in [
                "min.insync.replicas=2",
                "tidemark.balancer.disk.limit.percent=100",
                "tidemark.disk.reserve.bytes=8388608",
            ] {
                node.set(setting);
            }
            if id > self.controllers.len() && count > PEERS_MAX {
                node.wrapper = ["nice", "-n", "19"].map(String::from).into();
            }
            node.start()?;
            self.running.push(node);
        }
        self.running.iter_mut().try_for_each(Node::wait_until_listening)?;
        self.wait_until("all brokers", |nodes| {
            Ok(nodes.run("cluster brokers").is_ok_and(|table| table.matches("online").count() == count))
        })
    }

    fn command(&self, line: &str) -> Command {
        broker::client(&self.programs.tidemark, &self.running[0], line.split(' '))
    }

    fn run(&self, line: &str) -> Measurement<String> {
        Ok(crate::run::output(&mut self.command(line))?)
    }

    /// The `bytes`, `replicas` or `leaders` of each broker.
    fn loads(&self, name: &str) -> Measurement<Vec<f64>> {
        let view: Value = serde_json::from_str(&self.run("cluster balance --output json")?)?;
        let brokers = view["brokers"].as_array().ok_or("the preview has no brokers")?;
        Ok(brokers
            .iter()
            .map(|broker| broker["now"][name].as_f64())
            .collect::<Option<_>>()
            .ok_or("a load is missing")?)
    }

    fn wait_until(&self, what: &str, is_done: impl Fn(&Self) -> Measurement<bool>) -> Measurement<()> {
        let deadline = Instant::now() + TIMEOUT;
        while !is_done(self)? {
            if Instant::now() > deadline {
                return Err(format!("timeout: {what}").into());
            }
            thread::sleep(Duration::from_millis(250));
        }
        Ok(())
    }
}
