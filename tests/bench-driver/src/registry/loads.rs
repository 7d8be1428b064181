//! The loads of the registry's benchmark. Each starts its own brokers.

use crate::Programs;
use crate::broker::{self, Implementation};
use crate::machine::back_page_cache_of;
use crate::rows::Mode;
use crate::usage::{SECONDS_PER_TICK, Usage, resident_peak};
use crate::wire::{Connection, Request, varint};
use launcher::{Node, free_port};
use serde_json::{Value, json};
use std::error::Error;
use std::net::SocketAddr;
use std::thread;
use std::time::{Duration, Instant};

pub(crate) type Measurement<T> = Result<T, Box<dyn Error + Send + Sync>>;

/// The connections of every load.
const CONNECTIONS: u32 = 4;
const LOOKUPS_PER_SECOND: u32 = 5000;
/// The schemas that the lookups cycle through.
const LOOKED_UP_SCHEMAS: u32 = 1000;
const BATCH_RECORDS: u64 = 100;
pub(crate) const RECORD_BYTES: usize = 1024;
/// The string fields of a produced record.
const FIELDS: usize = 8;
const READY_TIMEOUT: Duration = Duration::from_secs(60);

/// The latencies of lookups by id on one node, in milliseconds and sorted.
pub(super) struct Lookups {
    /// The first lookup of each id, one at a time.
    pub(super) uncached: Vec<f64>,
    /// At a fixed rate, from the time at which each request was due.
    pub(super) open_loop: Vec<f64>,
}

/// Measures the leader of `_schemas` and then another node, in a cluster of three.
pub(super) fn lookups(programs: &Programs, duration: Duration) -> Measurement<[Lookups; 2]> {
    let controllers = [free_port(), free_port(), free_port()];
    let mut nodes = Vec::new();
    for id in 1..=3 {
        let of = Implementation::Tidemark;
        let mut node = broker::member(id, &controllers, &programs.scratch, of, Mode::Durable, programs)?;
        node.start()?;
        nodes.push(node);
    }
    nodes.iter().try_for_each(|node| wait_until_ready(node.addr()))?;
    register(nodes[0].addr(), "first")?;
    let is_leader = |node: &Node| {
        let metrics = Connection::open(node.addr()).and_then(|mut it| it.call(&Request::get("/metrics")));
        metrics.is_ok_and(|page| String::from_utf8_lossy(&page).contains("\ntidemark_registry_loaded 1"))
    };
    let leader = nodes.iter().position(is_leader).ok_or("no node has loaded the registry")?;
    append_schemas(nodes[leader].addr(), LOOKED_UP_SCHEMAS)?;
    Ok([lookups_on(nodes[leader].addr(), duration)?, lookups_on(nodes[(leader + 1) % 3].addr(), duration)?])
}

fn lookups_on(addr: SocketAddr, duration: Duration) -> Measurement<Lookups> {
    let requests: Vec<_> =
        (1..=LOOKED_UP_SCHEMAS).map(|id| Request::get(&format!("/schemas/ids/{id}"))).collect();
    let (mut connection, mut uncached) = (Connection::open(addr)?, Vec::new());
    for request in &requests {
        let sent = Instant::now();
        connection.call(request)?;
        uncached.push(sent.elapsed().as_secs_f64() * 1e3);
    }
    let (start, interval) =
        (Instant::now() + Duration::from_millis(50), Duration::from_secs(1) / LOOKUPS_PER_SECOND);
    let count = (duration.as_secs_f64() * f64::from(LOOKUPS_PER_SECOND)) as u32;
    let latencies = on_each_connection(addr, |first, connection| {
        let mut latencies = Vec::new();
        for number in (first..count).step_by(CONNECTIONS as usize) {
            let due = start + interval * number;
            thread::sleep(due.saturating_duration_since(Instant::now()));
            connection.call(&requests[number as usize % requests.len()])?;
            latencies.push(due.elapsed().as_secs_f64() * 1e3);
        }
        Ok(latencies)
    })?;
    let mut open_loop = latencies.concat();
    open_loop.sort_by(f64::total_cmp);
    uncached.sort_by(f64::total_cmp);
    Ok(Lookups { uncached, open_loop })
}

/// One start of a node that stores many schemas. The times are seconds since exec.
pub(super) struct Start {
    pub(super) ready: f64,
    pub(super) first_response: f64,
    pub(super) peak_megabytes: f64,
}

/// Restarts one node `count` times, each after a clean shutdown.
pub(super) fn starts(programs: &Programs, schemas: u32, count: usize) -> Measurement<Vec<Start>> {
    let mut broker = start(programs, Mode::Durable)?;
    register(broker.addr(), "first")?;
    append_schemas(broker.addr(), schemas)?;
    let restart = |_| {
        broker.terminate()?;
        let began = Instant::now();
        broker.start()?;
        wait_until_ready(broker.addr())?;
        let ready = began.elapsed().as_secs_f64();
        Connection::open(broker.addr())?.call(&Request::get(&format!("/schemas/ids/{schemas}")))?;
        let first_response = began.elapsed().as_secs_f64();
        Ok(Start { ready, first_response, peak_megabytes: resident_peak(broker.pid())? as f64 / 1e6 })
    };
    (0..count).map(restart).collect()
}

/// How records are produced.
#[derive(Clone, Copy)]
pub(super) enum Producer {
    /// JSON values, in Produce requests.
    NativeJson,
    /// The same values, in requests of the REST API v2.
    RestJson,
    /// Avro values in Produce requests, with this `tidemark.value.schema.validation`.
    Avro(&'static str),
}

/// One run of a producer.
pub(super) struct Produced {
    pub(super) megabytes_per_second: f64,
    pub(super) cpu_per_gigabyte: f64,
}

/// Produces to one partition of a new broker.
pub(super) fn produce(programs: &Programs, producer: Producer, records: u64) -> Measurement<Produced> {
    let broker = start(programs, Mode::PageCache)?;
    let mode = if let Producer::Avro(mode) = producer { mode } else { "none" };
    let validation = format!("tidemark.value.schema.validation={mode}");
    let create = ["topics", "create", "bench", "--set", &validation];
    crate::run::output(&mut broker::client(&programs.tidemark, &broker, create))?;
    let native =
        |value: Vec<u8>| Request::produce("bench", &vec![(Vec::new(), value); BATCH_RECORDS as usize]);
    let request = match producer {
        Producer::NativeJson => native(json_value().to_string().into_bytes()),
        Producer::RestJson => {
            let body = json!({"records": vec![json!({"value": json_value()}); BATCH_RECORDS as usize]});
            Request::post("/topics/bench", "application/vnd.kafka.json.v2+json", &body.to_string())
        }
        Producer::Avro(_) => native(avro_value(register(broker.addr(), "bench-value")?)),
    };
    let requests_each = records / BATCH_RECORDS / u64::from(CONNECTIONS);
    let bytes = requests_each * u64::from(CONNECTIONS) * BATCH_RECORDS * RECORD_BYTES as u64;
    Connection::open(broker.addr())?.call(&request)?;
    back_page_cache_of(&programs.scratch, bytes as usize);
    let (began, before) = (Instant::now(), Usage::of(&[broker.pid()])?);
    on_each_connection(broker.addr(), |_, connection| {
        Ok((0..requests_each).try_for_each(|_| connection.call(&request).map(drop))?)
    })?;
    let (seconds, ticks) = (began.elapsed().as_secs_f64(), Usage::of(&[broker.pid()])?.ticks - before.ticks);
    check_end_offset(broker.addr(), bytes / RECORD_BYTES as u64 + BATCH_RECORDS)?;
    Ok(Produced {
        megabytes_per_second: bytes as f64 / 1e6 / seconds,
        cpu_per_gigabyte: ticks as f64 * SECONDS_PER_TICK / (bytes as f64 / 1e9),
    })
}

/// The REST API reports the errors of single records with the status 200.
fn check_end_offset(addr: SocketAddr, expected: u64) -> Measurement<()> {
    let page = String::from_utf8(Connection::open(addr)?.call(&Request::get("/metrics"))?)?;
    let is_end =
        |line: &&str| line.starts_with("kafka_topic_partition_current_offset{") && line.contains("\"bench\"");
    match page.lines().find(is_end) {
        Some(line) if line.ends_with(&format!(" {expected}")) => Ok(()),
        line => Err(format!("expected {expected} records in the topic: {line:?}").into()),
    }
}

fn on_each_connection<T: Send>(
    addr: SocketAddr,
    load: impl Fn(u32, &mut Connection) -> Measurement<T> + Sync,
) -> Measurement<Vec<T>> {
    let load = &load;
    thread::scope(|scope| {
        let spawn = |number| scope.spawn(move || load(number, &mut Connection::open(addr)?));
        let threads: Vec<_> = (0..CONNECTIONS).map(spawn).collect();
        threads.into_iter().map(|thread| thread.join().expect("a load does not panic")).collect()
    })
}

pub(crate) fn start(programs: &Programs, mode: Mode) -> Measurement<Node> {
    let broker = broker::start(Implementation::Tidemark, mode, programs)?;
    wait_until_ready(broker.addr()).map(|()| broker)
}

pub(crate) fn wait_until_ready(addr: SocketAddr) -> Measurement<()> {
    let began = Instant::now();
    loop {
        match Connection::open(addr).and_then(|mut connection| connection.call(&Request::get("/ready"))) {
            Ok(_) => return Ok(()),
            Err(why) if began.elapsed() > READY_TIMEOUT => return Err(why.into()),
            Err(_) => thread::sleep(Duration::from_millis(2)),
        }
    }
}

/// An Avro record of [`FIELDS`] strings.
fn schema(name: &str) -> String {
    let fields: Vec<_> = (0..FIELDS).map(|at| format!(r#"{{"name":"field{at}","type":"string"}}"#)).collect();
    format!(r#"{{"type":"record","name":"{name}","fields":[{}]}}"#, fields.join(","))
}

pub(crate) fn register(addr: SocketAddr, subject: &str) -> Measurement<i32> {
    let body = json!({"schema": schema("Event")}).to_string();
    let request = Request::post(&format!("/subjects/{subject}/versions"), "application/json", &body);
    let response: Value = serde_json::from_slice(&Connection::open(addr)?.call(&request)?)?;
    Ok(response["id"].as_i64().ok_or("the response has no id")? as i32)
}

/// Writes the schemas with the ids 2 to `last` to `_schemas` as a client, each in its own subject.
pub(crate) fn append_schemas(leader: SocketAddr, last: u32) -> Measurement<()> {
    let record = |id: &u32| {
        let key = format!(r#"{{"keytype":"SCHEMA","subject":"topic-{id}-value","version":1,"magic":1}}"#);
        let text = Value::from(schema(&format!("Event{id}")));
        let value = format!(
            r#"{{"subject":"topic-{id}-value","version":1,"id":{id},"schema":{text},"deleted":false}}"#
        );
        (key.into_bytes(), value.into_bytes())
    };
    let mut connection = Connection::open(leader)?;
    for ids in (2..=last).collect::<Vec<_>>().chunks(BATCH_RECORDS as usize) {
        connection.call(&Request::produce("_schemas", &ids.iter().map(record).collect::<Vec<_>>()))?;
    }
    Ok(())
}

/// The lengths of [`FIELDS`] strings that have `total` bytes together.
fn lengths(total: usize) -> impl Iterator<Item = usize> {
    (0..FIELDS).map(move |at| (total + at) / FIELDS)
}

pub(crate) fn json_value() -> Value {
    let overhead = FIELDS * r#""field0":"","#.len() + 1;
    let field = |(at, length)| (format!("field{at}"), Value::from("x".repeat(length)));
    lengths(RECORD_BYTES - overhead).enumerate().map(field).collect()
}

pub(crate) fn avro_value(id: i32) -> Vec<u8> {
    let mut value = [&[0][..], &id.to_be_bytes()].concat();
    for length in lengths(RECORD_BYTES - value.len() - 2 * FIELDS) {
        value.extend(varint(length as i64));
        value.resize(value.len() + length, b'x');
    }
    value
}
