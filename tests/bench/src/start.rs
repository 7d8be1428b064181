//! Measures the time from exec of a broker to its first acknowledged message, and then its idle memory.

use crate::arguments::Arguments;
use crate::deliveries::{CountingProducer, Deliveries};
use crate::usage::memory;
use rdkafka::config::{ClientConfig, FromClientConfigAndContext};
use rdkafka::producer::{BaseRecord, ThreadedProducer};
use serde_json::{Value, json};
use std::net::{SocketAddr, TcpStream};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

/// Timeout for startup.
const TIMEOUT: Duration = Duration::from_secs(60);
/// Idle time before the memory is measured.
const IDLE: Duration = Duration::from_secs(3);

/// `--brokers A -- COMMAND…`: starts the command, whose broker listens on A, and kills it afterwards.
pub(crate) fn run(arguments: &Arguments) -> Result<Value, String> {
    let brokers = arguments.text("brokers")?;
    let addr: SocketAddr = brokers.parse().map_err(|_| format!("invalid address {brokers:?}"))?;
    let (program, words) = arguments.command.split_first().ok_or("no command after --")?;
    let began = Instant::now();
    let child = Command::new(program).args(words).stdin(Stdio::null()).stdout(Stdio::null()).spawn();
    let mut broker = Running(child.map_err(|error| format!("{program}: {error}"))?);
    let listening = loop {
        match TcpStream::connect_timeout(&addr, Duration::from_millis(100)) {
            Ok(_) => break began.elapsed(),
            Err(_) if began.elapsed() > TIMEOUT => {
                return Err("timed out waiting for the broker to listen".to_string());
            }
            Err(_) => std::thread::sleep(Duration::from_micros(500)),
        }
        if let Ok(Some(status)) = broker.0.try_wait() {
            return Err(format!("the broker exited with {status}"));
        }
    };
    // Client startup is included, because a user's first message also waits for it. Metadata is refreshed
    // without backoff, because the first Metadata request creates the topic.
    let mut config = ClientConfig::new();
    config
        .set("bootstrap.servers", brokers)
        .set("acks", "-1")
        .set("linger.ms", "0")
        .set("reconnect.backoff.ms", "1")
        .set("retry.backoff.ms", "1")
        .set("topic.metadata.refresh.fast.interval.ms", "1");
    let deliveries = Deliveries::default();
    let producer: CountingProducer = ThreadedProducer::from_config_and_context(&config, deliveries.clone())
        .map_err(|error| error.to_string())?;
    let record: BaseRecord<'_, (), [u8]> = BaseRecord::to("first").payload(b"first");
    producer.send(record).map_err(|(error, _)| error.to_string())?;
    deliveries.wait(1, TIMEOUT)?;
    let acked = began.elapsed();
    drop(producer);
    std::thread::sleep(IDLE);
    let (rss, peak) = memory(broker.0.id())?;
    Ok(json!({
        "listen_ms": listening.as_secs_f64() * 1e3,
        "first_ack_ms": acked.as_secs_f64() * 1e3,
        "rss": rss,
        "rss_peak": peak,
    }))
}

/// A broker process that is killed on drop.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
