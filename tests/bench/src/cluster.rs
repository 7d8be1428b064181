//! Measures a cluster's failover times and its idle cost.

use crate::arguments::Arguments;
use crate::nodes::{Node, addresses, beside, nodes};
use crate::topic::{self, Admin};
use crate::usage::{Meter, memory};
use crate::wire::{BrokerConnection, ClusterView};
use serde_json::{Value, json};
use std::time::{Duration, Instant};

/// Timeout for every cluster operation.
const TIMEOUT: Duration = Duration::from_secs(300);
/// Polling interval while waiting for a cluster to become ready.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Polling interval during a measurement. A Metadata response with 10,000 partitions takes a broker several
/// milliseconds.
const FAST_POLL_INTERVAL: Duration = Duration::from_millis(10);
/// Timeout for one attempt to create a topic.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(1);
/// Backoff before retrying a rejected request.
const RETRY_BACKOFF: Duration = Duration::from_millis(5);

/// `--nodes N [--topics 0] [--partitions 1] [--replicas 1]`: waits until all nodes have joined, creates the
/// topics, and waits until every node reports a leader and a full ISR for every partition.
pub(crate) fn ready(arguments: &Arguments) -> Result<Value, String> {
    let nodes = nodes(arguments)?;
    let (topics, partitions): (usize, usize) = (arguments.or("topics", 0)?, arguments.or("partitions", 1)?);
    let replicas: i32 = arguments.or("replicas", 1)?;
    let began = Instant::now();
    until_all(&nodes, |view| view.brokers.len() == nodes.len())?;
    let admin = Admin::connect(&addresses(&nodes))?;
    for topic in 0..topics {
        admin.create(&format!("ready-{topic}"), partitions as i32, replicas, topic::TIMEOUT)?;
    }
    until_in_sync(&nodes, topics * partitions)?;
    Ok(json!({ "ready_seconds": began.elapsed().as_secs_f64() }))
}

/// Waits until every node reports at least `partitions` partitions, each with a leader and a full ISR.
pub(crate) fn until_in_sync(nodes: &[Node], partitions: usize) -> Result<(), String> {
    until_all(nodes, |view| {
        let all = view.partitions();
        all >= partitions && view.led_by(-1) == 0 && view.in_sync == all
    })
}

/// `--nodes N`: after one node has restarted, measures the time until every node reports a full ISR for every
/// partition.
pub(crate) fn rejoined(arguments: &Arguments) -> Result<Value, String> {
    let nodes = nodes(arguments)?;
    let began = Instant::now();
    loop {
        let is_in_sync = |node: &Node| {
            let view = BrokerConnection::open(node.addr)?.view()?;
            let all = view.partitions();
            Ok(view.brokers.len() == nodes.len() && all > 0 && view.led_by(-1) == 0 && view.in_sync == all)
        };
        if nodes.iter().all(|node| is_in_sync(node) == Ok::<bool, String>(true)) {
            return Ok(json!({ "in_sync_ms": began.elapsed().as_secs_f64() * 1e3 }));
        }
        if began.elapsed() > TIMEOUT {
            return Err(format!("a node is not in sync after {TIMEOUT:?}"));
        }
        std::thread::sleep(FAST_POLL_INTERVAL);
    }
}

/// `--nodes N --topics T --partitions P`: after a single node has restarted with the topics that `ready`
/// created, waits until it leads every partition and returns each log end offset.
pub(crate) fn led(arguments: &Arguments) -> Result<Value, String> {
    let nodes = nodes(arguments)?;
    let (topics, each): (usize, i32) = (arguments.or("topics", 1)?, arguments.or("partitions", 1)?);
    let names: Vec<String> = (0..topics).map(|topic| format!("ready-{topic}")).collect();
    let all = topics * each as usize;
    let began = Instant::now();
    loop {
        let serving = || -> Result<bool, String> {
            let mut wire = BrokerConnection::open(nodes[0].addr)?;
            let view = wire.view()?;
            Ok(view.partitions() >= all && view.led_by(-1) == 0 && wire.ends(&names, each)? == all)
        };
        match serving() {
            Ok(true) => return Ok(json!({ "led": all })),
            Ok(false) | Err(_) if began.elapsed() <= TIMEOUT => std::thread::sleep(FAST_POLL_INTERVAL),
            Ok(false) => return Err(format!("some partitions have no leader after {TIMEOUT:?}")),
            Err(why) => return Err(why),
        }
    }
}

/// `--nodes N --topic T [--beside P]`: kills the active controller and creates the topic.
///
/// An existing librdkafka client may wait minutes for the dead broker if it considered that broker the
/// controller. To measure the cluster and not the client, each attempt uses a new client that knows only the
/// surviving nodes.
pub(crate) fn failover(arguments: &Arguments) -> Result<Value, String> {
    let (nodes, name) = (nodes(arguments)?, arguments.text("topic")?);
    let active = active_controller(&nodes)?;
    let survivors = addresses(others(&nodes, active));
    Admin::connect(&survivors)?.create(&format!("{name}-before"), 1, 1, topic::TIMEOUT)?;
    let meter = meter(&nodes, arguments)?;
    let began = Instant::now();
    active.kill()?;
    let mut tries = 1;
    while let Err(why) = Admin::connect(&survivors)?.create(name, 1, 1, ATTEMPT_TIMEOUT) {
        if began.elapsed() > TIMEOUT {
            return Err(why);
        }
        tries += 1;
        std::thread::sleep(RETRY_BACKOFF);
    }
    let created = began.elapsed();
    let mut result = meter.cost()?;
    result["created_ms"] = json!(created.as_secs_f64() * 1e3);
    result["tries"] = json!(tries);
    result["victim"] = json!(active.id);
    Ok(result)
}

/// `--nodes N [--beside P]`: kills the node that leads the most partitions, excluding the active controller.
/// Waits until every other node reports a live leader for every partition.
pub(crate) fn moved(arguments: &Arguments) -> Result<Value, String> {
    let nodes = nodes(arguments)?;
    let active = active_controller(&nodes)?;
    let mut survivors: Vec<(BrokerConnection, bool)> = Vec::new();
    let before = BrokerConnection::open(active.addr)?.view()?;
    let victim = others(&nodes, active)
        .max_by_key(|node| before.led_by(node.id))
        .ok_or("the cluster has only one node")?;
    for node in others(&nodes, victim) {
        survivors.push((BrokerConnection::open(node.addr)?, false));
    }
    let meter = meter(&nodes, arguments)?;
    let began = Instant::now();
    victim.kill()?;
    let moved = loop {
        for (wire, done) in survivors.iter_mut().filter(|(_, done)| !done) {
            let view = wire.view()?;
            *done = view.led_by(victim.id) == 0 && view.led_by(-1) == 0;
        }
        if survivors.iter().all(|(_, done)| *done) {
            break began.elapsed();
        }
        if began.elapsed() > TIMEOUT {
            return Err(format!("node {} still leads after {TIMEOUT:?}", victim.id));
        }
        std::thread::sleep(FAST_POLL_INTERVAL);
    };
    let mut result = meter.cost()?;
    result["moved_ms"] = json!(moved.as_secs_f64() * 1e3);
    result["moved"] = json!(before.led_by(victim.id));
    result["victim"] = json!(victim.id);
    Ok(result)
}

/// `--nodes N [--seconds 10]`: measures the CPU and memory use of an idle cluster.
pub(crate) fn idle(arguments: &Arguments) -> Result<Value, String> {
    let nodes = nodes(arguments)?;
    let all = meter(&nodes, arguments)?;
    let each: Vec<Meter> = nodes.iter().map(|node| Meter::start([node.pid])).collect::<Result<_, _>>()?;
    std::thread::sleep(Duration::from_secs(arguments.or("seconds", 10)?));
    let mut result = all.cost()?;
    let (mut busiest, mut largest) = (0.0f64, 0);
    for (node, meter) in nodes.iter().zip(&each) {
        busiest = busiest.max(meter.cost()?["broker_cpu"].as_f64().unwrap_or(0.0));
        largest = largest.max(memory(node.pid)?.0);
    }
    result["busiest_cpu"] = json!(busiest);
    result["rss"] = json!(largest);
    Ok(result)
}

pub(crate) fn meter(nodes: &[Node], arguments: &Arguments) -> Result<Meter, String> {
    Meter::start_beside(nodes.iter().map(|node| node.pid), beside(arguments)?)
}

pub(crate) fn others<'a>(nodes: &'a [Node], one: &'a Node) -> impl Iterator<Item = &'a Node> {
    nodes.iter().filter(move |node| *node != one)
}

pub(crate) fn active_controller(nodes: &[Node]) -> Result<&Node, String> {
    let id = until("an active controller", || BrokerConnection::open(nodes[0].addr)?.active_controller())?;
    nodes.iter().find(|node| node.id == id).ok_or_else(|| format!("the active controller is node {id}"))
}

/// Waits until the condition holds for every node's metadata.
fn until_all(nodes: &[Node], condition: impl Fn(&ClusterView) -> bool) -> Result<(), String> {
    for node in nodes {
        until(
            "a ready cluster",
            || Ok(condition(&BrokerConnection::open(node.addr)?.view()?).then_some(())),
        )?;
    }
    Ok(())
}

/// Polls until `poll` returns a value, retrying on errors until the timeout.
pub(crate) fn until<T>(what: &str, mut poll: impl FnMut() -> Result<Option<T>, String>) -> Result<T, String> {
    let began = Instant::now();
    loop {
        match poll() {
            Ok(Some(found)) => return Ok(found),
            Err(why) if began.elapsed() > TIMEOUT => return Err(format!("{what}: {why}")),
            Ok(None) if began.elapsed() > TIMEOUT => {
                return Err(format!("{what}: timed out after {TIMEOUT:?}"));
            }
            Ok(None) | Err(_) => std::thread::sleep(POLL_INTERVAL),
        }
    }
}
