//! Measures the longest time that a producer goes without an acknowledgement when its leader is killed or
//! suspended.
//!
//! Stock librdkafka detects a dead process when the connection closes. If the process hangs, librdkafka
//! contacts no other broker until its requests time out. To measure the cluster in that case, use a client
//! that refreshes metadata while it waits. `tidemark produce` does so, against any Kafka-compatible cluster.

use crate::arguments::Arguments;
use crate::cluster;
use crate::nodes::{Node, addresses, nodes};
use crate::topic::Admin;
use rdkafka::ClientContext;
use rdkafka::config::{ClientConfig, FromClientConfigAndContext};
use rdkafka::message::DeliveryResult;
use rdkafka::producer::{BaseRecord, NoCustomPartitioner, Producer, ProducerContext, ThreadedProducer};
use serde_json::{Value, json};
use std::io::Write;
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

/// How long to produce before the leader is signalled.
const BEFORE: Duration = Duration::from_secs(2);
/// How long to produce after the leader is signalled.
const AFTER: Duration = Duration::from_secs(10);
/// Timeout for messages still in flight at the end.
const TIMEOUT: Duration = Duration::from_secs(120);
/// The maximum number of topics to create while searching for one whose leader is not the active controller.
const TOPICS_MAX: usize = 20;
const VALUE: &[u8] = &[b'x'; 100];

/// `--nodes N --topic T --signal KILL|STOP [--rate 500] [--client PROGRAM] [--beside P]`: produces to one
/// partition with three replicas, acks=all and idempotence, and signals its leader. `PROGRAM` is a `tidemark`
/// binary; the default client is librdkafka.
pub(crate) fn run(arguments: &Arguments) -> Result<Value, String> {
    let (nodes, name) = (nodes(arguments)?, arguments.text("topic")?);
    let (signal, rate) = (arguments.text("signal")?, arguments.or("rate", 500u32)?.max(1));
    let program: Option<String> = arguments.maybe("client")?;
    let active = cluster::active_controller(&nodes)?.id;
    let (topic, victim) = led_by_another(&nodes, name, active)?;
    let meter = cluster::meter(&nodes, arguments)?;
    let fail_leader = || victim.signal(signal);
    let schedule = Schedule { interval: Duration::from_secs(1) / rate, fail_leader: &fail_leader };
    let gap = match program {
        Some(program) => with_program(&program, &addresses(&nodes), &topic, schedule),
        None => with_librdkafka(&addresses(&nodes), &topic, schedule),
    };
    if signal == "STOP" {
        victim.signal("CONT")?;
    }
    let mut result = meter.cost()?;
    result["gap_ms"] = json!(gap?.as_secs_f64() * 1e3);
    result["victim"] = json!(victim.id);
    Ok(result)
}

/// Returns a topic whose leader is not the active controller, and that leader.
fn led_by_another<'a>(nodes: &'a [Node], name: &str, active: i32) -> Result<(String, &'a Node), String> {
    let brokers = addresses(nodes);
    let admin = Admin::connect(&brokers)?;
    for n in 0..TOPICS_MAX {
        let topic = format!("{name}-{n}");
        admin.create_replicated(&topic, 1)?;
        cluster::until_in_sync(nodes, 1)?;
        let leader = admin.leader(&topic)?;
        if let Some(victim) = nodes.iter().find(|node| node.id == leader && node.id != active) {
            return Ok((topic, victim));
        }
    }
    Err(format!("the active controller leads all {TOPICS_MAX} topics"))
}

/// The send interval and the action that fails the leader.
struct Schedule<'a> {
    interval: Duration,
    fail_leader: &'a dyn Fn() -> Result<(), String>,
}

impl Schedule<'_> {
    /// Calls `send` at the fixed interval, and fails the leader after `BEFORE`.
    fn run(&self, mut send: impl FnMut() -> Result<(), String>) -> Result<(), String> {
        let began = Instant::now();
        let mut lost = false;
        let mut sent = 0;
        while began.elapsed() < BEFORE + AFTER {
            if !lost && began.elapsed() >= BEFORE {
                (self.fail_leader)()?;
                lost = true;
            }
            send()?;
            sent += 1;
            std::thread::sleep((began + self.interval * sent).saturating_duration_since(Instant::now()));
        }
        Ok(())
    }
}

fn with_librdkafka(brokers: &str, topic: &str, schedule: Schedule<'_>) -> Result<Duration, String> {
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", brokers).set("acks", "-1").set("enable.idempotence", "true");
    config.set("linger.ms", "1").set("message.timeout.ms", TIMEOUT.as_millis().to_string());
    let tracker = GapTracker::default();
    let producer: ThreadedProducer<GapTracker, NoCustomPartitioner> =
        ThreadedProducer::from_config_and_context(&config, tracker.clone())
            .map_err(|error| error.to_string())?;
    schedule.run(|| {
        let record: BaseRecord<'_, (), [u8]> = BaseRecord::to(topic).payload(VALUE).partition(0);
        producer.send(record).map_err(|(error, _)| error.to_string())
    })?;
    producer.flush(TIMEOUT).map_err(|error| error.to_string())?;
    tracker.longest()
}

/// Uses `tidemark produce --report-gaps`, which reports the gap itself.
fn with_program(
    program: &str,
    brokers: &str,
    topic: &str,
    schedule: Schedule<'_>,
) -> Result<Duration, String> {
    let words = ["produce", topic, "--bootstrap-server", brokers, "--linger-ms", "1", "--report-gaps"];
    let mut command = Command::new(program);
    let child =
        command.args(words).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped()).spawn();
    let mut child = child.map_err(|error| format!("{program}: {error}"))?;
    let mut lines = child.stdin.take().expect("piped above");
    let mut line = VALUE.to_vec();
    line.push(b'\n');
    let sent = schedule.run(|| lines.write_all(&line).map_err(|error| format!("{program}: {error}")));
    drop(lines);
    let output = child.wait_with_output().map_err(|error| format!("{program}: {error}"))?;
    sent?;
    let stderr = String::from_utf8_lossy(&output.stderr);
    if !output.status.success() {
        return Err(format!("{program} produce: {stderr}"));
    }
    let longest = stderr.lines().find_map(|line| line.split_once("without an acknowledgement: "));
    let ms = longest.and_then(|(_, rest)| rest.split(' ').next()?.parse().ok());
    ms.map(Duration::from_millis).ok_or_else(|| format!("{program} produce reported no gap: {stderr}"))
}

/// Tracks the longest gap between acknowledgements. Clones share the state.
#[derive(Clone, Default)]
struct GapTracker(Arc<Mutex<Acknowledged>>);

#[derive(Default)]
struct Acknowledged {
    last: Option<Instant>,
    longest: Duration,
    failed: Option<String>,
}

impl GapTracker {
    fn longest(&self) -> Result<Duration, String> {
        let tracker = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        tracker.failed.clone().map_or(Ok(tracker.longest), |why| Err(format!("a message failed: {why}")))
    }
}

impl ClientContext for GapTracker {}

impl ProducerContext for GapTracker {
    type DeliveryOpaque = ();

    fn delivery(&self, result: &DeliveryResult<'_>, _: ()) {
        let now = Instant::now();
        let mut tracker = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        match result {
            Ok(_) => {
                let gap = tracker.last.map_or(Duration::ZERO, |last| now - last);
                tracker.longest = tracker.longest.max(gap);
                tracker.last = Some(now);
            }
            Err((error, _)) => tracker.failed = Some(error.to_string()),
        }
    }
}
