//! Measures a consumer of remote segments: from a slow bucket beside a plain download, and from a directory
//! beside Kafka's `LocalTieredStorage`.

use super::bucket::{self, Bucket};
use super::node::{Directory, Subject, require};
use super::{Figure, rounds};
use crate::broker::Implementation;
use crate::machine::settle;
use crate::options::Options;
use crate::registry::loads::Measurement;
use crate::run::output;
use crate::targets::Limit;
use crate::usage::{self, SECONDS_PER_TICK, Usage};
use crate::{Programs, cargo};
use std::io::{BufReader, Read, Write};
use std::net::TcpStream;
use std::path::PathBuf;
use std::process::Command;
use std::thread;
use std::time::{Duration, Instant};

const TOPIC: &str = "remote";
/// A topic with the same records, which is not tiered.
const LOCAL_TOPIC: &str = "local";
const RECORD_BYTES: u64 = 1024;
/// The records of the topic. A third of them is four times the broker's cache.
const RECORDS: u64 = 1_500_000;
const SEGMENT_BYTES: u64 = 128 << 20;
/// The length of a GET of the download, and the unit in which the broker's GETs are counted.
const RANGE_BYTES: usize = 4 << 20;
const DOWNLOAD_CONNECTIONS: usize = 8;
const WARM_UP_MAX: Duration = Duration::from_secs(40);
/// Kafka is warm once its JIT compilers use less than this share of a core during a read.
const COMPILER_LOAD_MAX: f64 = 0.05;
/// These settings shorten the wait until the local segments are deleted.
const SHORT_INTERVALS: [&str; 3] = [
    "remote.log.manager.task.interval.ms=1000",
    "log.retention.check.interval.ms=1000",
    "log.initial.task.delay.ms=0",
];

pub(super) fn bucket(options: &Options, programs: &Programs) -> Measurement<Vec<Figure>> {
    let (bucket, records) = (Bucket::start()?, RECORDS / options.divisor());
    let mut node = with_remote_records(Implementation::Tidemark, bucket.settings(), records, programs)?;
    let logs = bucket.logs();
    let bytes = logs.iter().map(|(_, length)| length).sum::<usize>() as f64;
    let mut all = Vec::new();
    for _ in 0..rounds(options) {
        // A restart empties the cache.
        node.restart(|_| Ok(()))?;
        consume(&node, TOPIC, records / 3)?;
        let after_third = node.resident_megabytes()?;
        node.restart(|_| Ok(()))?;
        bucket.state().gets = 0;
        bucket.state().log_gets = 0;
        let [rate, cost] = consume(&node, TOPIC, records)?;
        let per_range = |count: u64| count as f64 / (bytes / RANGE_BYTES as f64);
        let gets = per_range(bucket.state().gets);
        let log_gets = per_range(bucket.state().log_gets);
        let after_all = node.resident_megabytes()?;
        // Both rates count the bytes of the values.
        let download = (records * RECORD_BYTES) as f64 / 1e6 / download_seconds(&bucket, &logs)?;
        all.push([rate, download, cost, gets, log_gets, after_third, after_all]);
    }
    let column = |label, at: usize| Figure::new(label, all.iter().map(|round| round[at]));
    let (rate, download) = (column("consumer, MB/s", 0), column("plain download, MB/s", 1));
    let share = Figure::ratio("consumer against download", &rate, &download);
    let (third, whole) = (column("resident MB after a third", 5), column("resident MB after all", 6));
    let growth = Figure::ratio("after all against after a third", &whole, &third);
    Ok(vec![
        rate,
        download,
        share.with(Limit::AtLeast(0.7)),
        Figure::new("consumer of local records, MB/s", local_rates(&node, records, rounds(options))?),
        column("broker CPU, s/GB", 2),
        column("GETs per 4 MiB", 3).with(Limit::AtMost(1.0)),
        column("GETs per 4 MiB, without manifests and indexes", 4),
        third,
        whole,
        growth.with(Limit::Below(1.1)),
    ])
}

/// The consumer's own limit: its rates for records in the page cache.
fn local_rates(node: &Subject, records: u64, rounds: usize) -> Measurement<Vec<f64>> {
    node.command(&format!("topics create {LOCAL_TOPIC} -p 1"))?;
    node.perf(&format!("produce {LOCAL_TOPIC} --record-size {RECORD_BYTES}"), records, "/seconds")?;
    settle();
    // The appends may have bypassed the page cache.
    consume(node, LOCAL_TOPIC, records)?;
    (0..rounds).map(|_| consume(node, LOCAL_TOPIC, records).map(|[rate, _]| rate)).collect()
}

pub(super) fn directory(options: &Options, programs: &Programs) -> Measurement<Vec<Figure>> {
    let records = RECORDS / options.divisor();
    let stores = [Directory::create("store", programs)?, Directory::create("kafka-store", programs)?];
    let mut nodes =
        vec![with_remote_records(Implementation::Tidemark, vec![stores[0].setting()], records, programs)?];
    if let Some(kafka) = &programs.kafka {
        let settings = kafka_settings(&stores[1], &kafka.version)?;
        nodes.push(with_remote_records(Implementation::Kafka, settings, records, programs)?);
    }
    settle();
    for node in &nodes {
        warm_up(node, records, WARM_UP_MAX / options.divisor() as u32)?;
    }
    let mut runs = [Vec::new(), Vec::new()];
    for round in 0..rounds(options) {
        for at in (round..round + nodes.len()).map(|turn| turn % nodes.len()) {
            runs[at].push(consume(&nodes[at], TOPIC, records)?);
        }
    }
    let column = |label, node: usize, at: usize| Figure::new(label, runs[node].iter().map(|run| run[at]));
    let (ours, theirs) = (column("Tidemark, MB/s", 0, 0), column("Apache Kafka, MB/s", 1, 0));
    let ratio = Figure::ratio("Tidemark against Kafka", &ours, &theirs).with(Limit::AtLeast(1.5));
    Ok(vec![ours, theirs, ratio, column("Tidemark's CPU, s/GB", 0, 1), column("Kafka's CPU, s/GB", 1, 1)])
}

/// Starts a node whose topic has all its records in the store, and none on the disk.
fn with_remote_records(
    implementation: Implementation,
    mut settings: Vec<String>,
    records: u64,
    programs: &Programs,
) -> Measurement<Subject> {
    settings.extend(SHORT_INTERVALS.map(str::to_string));
    let node = Subject::start(implementation, &settings, programs)?;
    let configs = format!("-c segment.bytes={SEGMENT_BYTES} -c retention.ms=-1 -c file.delete.delay.ms=0");
    node.command(&format!("topics create {TOPIC} -p 1 -c remote.storage.enable=true {configs}"))?;
    node.perf(&format!("produce {TOPIC} --record-size {RECORD_BYTES}"), records, "/seconds")?;
    node.offload(TOPIC, 1, records).map(|()| node)
}

/// The MB/s of a consumer that starts at the first record, and the broker's CPU seconds per GB.
fn consume(node: &Subject, topic: &str, records: u64) -> Measurement<[f64; 2]> {
    let ticks = || Usage::of(&[node.broker.pid()]).map(|usage| usage.ticks);
    let before = ticks()?;
    let rate = node.perf(&format!("consume {topic}"), records, "/mb_per_second")?;
    Ok([rate, (ticks()? - before) as f64 * SECONDS_PER_TICK / ((records * RECORD_BYTES) as f64 / 1e9)])
}

/// Reads the topic until the broker's JIT compilers are almost idle. One read is enough for Tidemark.
fn warm_up(node: &Subject, records: u64, timeout: Duration) -> Measurement<()> {
    let (first, ticks) = (Instant::now(), || usage::compiler_ticks(node.broker.pid()));
    loop {
        let (began, before) = (Instant::now(), ticks());
        let [rate, _] = consume(node, TOPIC, records)?;
        let load = ticks().saturating_sub(before) as f64 * SECONDS_PER_TICK / began.elapsed().as_secs_f64();
        println!("warm-up: {rate:.0} MB/s, with {:.0} % of a core for JIT compilers", load * 100.0);
        if load < COMPILER_LOAD_MAX || first.elapsed() > timeout {
            return Ok(());
        }
    }
}

/// The time in which parallel connections get all ranges of these objects, and discard them.
fn download_seconds(bucket: &Bucket, objects: &[(String, usize)]) -> Measurement<f64> {
    let mut ranges = Vec::new();
    for (key, length) in objects {
        ranges.extend((0..*length).step_by(RANGE_BYTES).map(|at| (key, at, RANGE_BYTES.min(length - at))));
    }
    let download = |first: usize| -> Measurement<()> {
        let (mut stream, mut buffer) =
            (BufReader::new(TcpStream::connect(bucket.addr)?), vec![0; RANGE_BYTES]);
        for &(key, at, length) in ranges.iter().skip(first).step_by(DOWNLOAD_CONNECTIONS) {
            let (path, last) = (bucket::PATH, at + length - 1);
            let request = format!("GET {path}{key} HTTP/1.1\r\nRange: bytes={at}-{last}\r\n\r\n");
            stream.get_mut().write_all(request.as_bytes())?;
            let (status, _) = bucket::read_head(&mut stream)?;
            require(status.starts_with("HTTP/1.1 206"), &status)?;
            stream.read_exact(&mut buffer[..length])?;
        }
        Ok(())
    };
    let began = Instant::now();
    thread::scope(|scope| {
        let threads = Vec::from_iter((0..DOWNLOAD_CONNECTIONS).map(|at| scope.spawn(move || download(at))));
        threads.into_iter().try_for_each(|thread| thread.join().expect("the download does not panic"))
    })?;
    Ok(began.elapsed().as_secs_f64())
}

fn kafka_settings(store: &Directory, version: &str) -> Measurement<Vec<String>> {
    let (jar, class) = (plugin(version)?, "org.apache.kafka.server.log.remote.storage.LocalTieredStorage");
    Ok(vec![
        "remote.log.storage.system.enable=true".to_string(),
        format!("remote.log.storage.manager.class.path={}", jar.display()),
        format!("remote.log.storage.manager.class.name={class}"),
        format!("rsm.config.dir={}", store.0.display()),
        "remote.log.metadata.manager.listener.name=PLAINTEXT".to_string(),
        "rlmm.config.remote.log.metadata.topic.replication.factor=1".to_string(),
        "rlmm.config.remote.log.metadata.topic.min.isr=1".to_string(),
    ])
}

/// The jar with `LocalTieredStorage`, which the tests use too. Maven fetches it if necessary.
fn plugin(version: &str) -> Measurement<PathBuf> {
    let libs = cargo::root().join("target/kafka-tiered/libs");
    let jar = libs.join(format!("kafka-storage-{version}-test-fixtures.jar"));
    if !jar.exists() {
        let mut maven = Command::new("mvn");
        maven.args(["-q", "-B", "dependency:copy-dependencies"]);
        maven.arg(format!("-DoutputDirectory={}", libs.display()));
        output(maven.current_dir(cargo::root().join("tests/kafka-tools/tiered")))?;
    }
    require(jar.exists(), &format!("{} is missing", jar.display())).map(|()| jar)
}
