//! `rdkafka-claims BOOTSTRAP` runs the checks of `tests/conformance/checks.mjs` with the rdkafka crate.
//! `cargo xtask conformance` runs it. It is in this package because no other package compiles librdkafka.

// This client uses real clocks and threads.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

use rdkafka::admin::{AdminClient, AdminOptions, NewTopic, TopicReplication};
use rdkafka::client::DefaultClientContext;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer};
use rdkafka::message::{Header, Headers, OwnedHeaders};
use rdkafka::producer::{BaseProducer, BaseRecord, DeliveryResult, Producer, ProducerContext};
use rdkafka::{ClientConfig, ClientContext, Message};
use std::error::Error;
use std::ops::Range;
use std::process::ExitCode;
use std::sync::mpsc;
use std::time::{Duration, Instant, SystemTime};

/// Timeout for one acknowledgement, and for a group member to consume its records.
const TIMEOUT: Duration = Duration::from_secs(60);

type Outcome<T = ()> = Result<T, Box<dyn Error>>;

type Check = fn(&ClientConfig) -> Outcome;

/// A record's partition, key, value and headers.
type Record = (i32, Vec<u8>, Vec<u8>, Vec<(String, Vec<u8>)>);

/// Forwards each delivery report to a channel.
struct Deliveries(mpsc::Sender<Result<(), String>>);

impl ClientContext for Deliveries {}

impl ProducerContext for Deliveries {
    type DeliveryOpaque = ();

    fn delivery(&self, result: &DeliveryResult<'_>, (): ()) {
        let _ = self.0.send(result.as_ref().map(drop).map_err(|(why, _)| why.to_string()));
    }
}

/// A new topic with numbered records, and a group of the same name.
struct Topic {
    config: ClientConfig,
    name: String,
    partitions: i32,
}

impl Topic {
    fn create(config: &ClientConfig, stem: &str, partitions: i32) -> Outcome<Topic> {
        let name = format!("{stem}-{}", SystemTime::UNIX_EPOCH.elapsed()?.as_nanos());
        let admin: AdminClient<DefaultClientContext> = config.create()?;
        let topic = NewTopic::new(&name, partitions, TopicReplication::Fixed(-1));
        let created = admin.create_topics([&topic], &AdminOptions::new());
        for result in tokio::runtime::Builder::new_current_thread().build()?.block_on(created)? {
            result.map_err(|(_, code)| code)?;
        }
        Ok(Topic { config: config.clone(), name, partitions })
    }

    fn record(&self, n: i32) -> Record {
        let header = ("n".to_string(), n.to_string().into_bytes());
        (n % self.partitions, format!("k{n}").into_bytes(), format!("v{n}").into_bytes(), vec![header])
    }

    /// Returns a function that sends records one at a time, waiting for each acknowledgement.
    fn producer(&self, codec: &str) -> Outcome<impl Fn(Range<i32>) -> Outcome> {
        let (sender, reports) = mpsc::channel();
        let mut config = self.config.clone();
        config.set("enable.idempotence", "true").set("compression.type", codec);
        let producer: BaseProducer<_> = config.create_with_context(Deliveries(sender))?;
        Ok(move |numbers: Range<i32>| {
            for (partition, key, value, headers) in numbers.map(|n| self.record(n)) {
                let headers = headers.iter().fold(OwnedHeaders::new(), |all, (key, value)| {
                    all.insert(Header { key, value: Some(value) })
                });
                let record = BaseRecord::to(&self.name).partition(partition).headers(headers);
                producer.send(record.key(&key).payload(&value)).map_err(|(why, _)| why)?;
                producer.flush(TIMEOUT)?;
                reports.try_recv()??;
            }
            Ok(())
        })
    }

    /// Checks that a new group member receives exactly these records, unchanged and in order within each
    /// partition. The member then commits and leaves.
    fn expect_records(&self, numbers: Range<i32>, what: &str) -> Outcome {
        let mut config = self.config.clone();
        config.set("group.id", &self.name).set("enable.auto.commit", "false");
        let consumer: BaseConsumer = config.set("auto.offset.reset", "earliest").create()?;
        consumer.subscribe(&[&self.name])?;
        let (began, mut got) = (Instant::now(), Vec::<Record>::new());
        while got.len() < numbers.len() && began.elapsed() < TIMEOUT {
            let Some(message) = consumer.poll(Duration::from_millis(500)).transpose()? else { continue };
            let bytes = |bytes: Option<&[u8]>| bytes.unwrap_or_default().to_vec();
            let headers = message.headers().into_iter().flat_map(|headers| headers.iter());
            let headers = headers.map(|header| (header.key.to_string(), bytes(header.value))).collect();
            got.push((message.partition(), bytes(message.key()), bytes(message.payload()), headers));
        }
        let mut expected: Vec<Record> = numbers.map(|n| self.record(n)).collect();
        got.sort_by_key(|record| record.0);
        expected.sort_by_key(|record| record.0);
        if got != expected {
            let differs = got.iter().zip(&expected).find(|(got, expected)| got != expected);
            return Err(format!("{what}: {} of {}, first {differs:?}", got.len(), expected.len()).into());
        }
        Ok(consumer.commit_consumer_state(CommitMode::Sync)?)
    }
}

fn records_come_back_as_they_were_sent(config: &ClientConfig) -> Outcome {
    let topic = Topic::create(config, "whole", 3)?;
    topic.producer("none")?(0..45)?;
    // This librdkafka build has no zlib.
    topic.producer("lz4")?(45..90)?;
    topic.expect_records(0..90, "records")
}

fn a_group_goes_on_where_it_committed(config: &ClientConfig) -> Outcome {
    let topic = Topic::create(config, "resumed", 1)?;
    let send = topic.producer("none")?;
    send(0..50)?;
    topic.expect_records(0..50, "the first member")?;
    send(50..80)?;
    topic.expect_records(50..80, "the second member")
}

fn what_is_acknowledged_is_there_after_restarts(config: &ClientConfig) -> Outcome {
    let topic = Topic::create(config, "restarted", 2)?;
    let send = topic.producer("none")?;
    send(0..20)?;
    topic.expect_records(0..20, "before")?;
    println!("restart");
    let restart = std::thread::spawn(|| std::io::stdin().read_line(&mut String::new()));
    let mut sent = 20;
    while !restart.is_finished() || sent < 60 {
        send(sent..sent + 1)?;
        sent += 1;
    }
    topic.expect_records(20..sent, "after")
}

fn main() -> ExitCode {
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", std::env::args().nth(1).expect("usage: rdkafka-claims BOOTSTRAP"));
    let mut failed = 0;
    let checks: [(_, Check); _] = [
        ("records_come_back_as_they_were_sent", records_come_back_as_they_were_sent),
        ("a_group_goes_on_where_it_committed", a_group_goes_on_where_it_committed),
        ("what_is_acknowledged_is_there_after_restarts", what_is_acknowledged_is_there_after_restarts),
    ];
    for (name, check) in checks {
        match check(&config) {
            Ok(()) => println!("ok {name}"),
            Err(why) => {
                println!("FAILED {name}: {why}");
                failed += 1;
            }
        }
    }
    println!("{} passed, {failed} failed", checks.len() - failed);
    ExitCode::from(u8::from(failed > 0))
}
