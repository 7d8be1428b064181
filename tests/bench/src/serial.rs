//! Sends records, or commits transactions of one record, one at a time.

use crate::arguments::Arguments;
use crate::random::Values;
use rdkafka::ClientContext;
use rdkafka::error::KafkaResult;
use rdkafka::message::DeliveryResult;
use rdkafka::producer::{BaseRecord, Producer, ProducerContext, ThreadedProducer};
use serde_json::{Value, json};
use std::error::Error;
use std::sync::mpsc::{self, Sender};
use std::time::{Duration, Instant};

const TIMEOUT: Duration = Duration::from_secs(60);

/// Passes each delivery report to the thread that sends.
struct Reports(Sender<KafkaResult<()>>);

/// `--brokers A --topic T [--seconds 4] [--transactional-id I]`: prints `begin` and `end` as `traffic` does.
pub(crate) fn run(arguments: &Arguments) -> Result<Value, String> {
    measure(arguments).map_err(|error| error.to_string())
}

fn measure(arguments: &Arguments) -> Result<Value, Box<dyn Error>> {
    let (topic, duration) = (arguments.text("topic")?, arguments.duration("seconds", 4.0)?);
    let mut config = arguments.client(arguments.text("brokers")?);
    config.set("linger.ms", "0");
    let id = arguments.text("transactional-id").ok();
    if let Some(id) = id {
        config.set("transactional.id", id);
    }
    let (sender, reports) = mpsc::channel();
    let producer: ThreadedProducer<Reports> = config.create_with_context(Reports(sender))?;
    if id.is_some() {
        producer.init_transactions(TIMEOUT)?;
    }
    producer.client().fetch_metadata(Some(topic), TIMEOUT)?;
    let values = Values::new(1024);
    let send = |number: u64| -> Result<(), Box<dyn Error>> {
        if id.is_some() {
            producer.begin_transaction()?;
        }
        let (key, value) = (number.to_string(), values.get(number as usize));
        producer.send(BaseRecord::to(topic).key(&key).payload(value)).map_err(|(error, _)| error)?;
        reports.recv_timeout(TIMEOUT)??;
        if id.is_some() {
            // The commit would poll for 100 ms if the client had not yet released the delivery report.
            while producer.in_flight_count() > 0 {
                std::thread::yield_now();
            }
            producer.commit_transaction(TIMEOUT)?;
        }
        Ok(())
    };
    // The first record waits for the connection.
    send(0)?;
    println!("begin");
    let (began, mut messages) = (Instant::now(), 0);
    while began.elapsed() < duration {
        messages += 1;
        send(messages)?;
    }
    let seconds = began.elapsed().as_secs_f64();
    println!("end");
    Ok(json!({ "seconds": seconds, "messages": messages, "requests": id.is_none().then_some(messages) }))
}

impl ClientContext for Reports {}

impl ProducerContext for Reports {
    type DeliveryOpaque = ();

    fn delivery(&self, result: &DeliveryResult<'_>, (): ()) {
        // After a timeout, there is no receiver.
        let _ = self.0.send(result.as_ref().map(drop).map_err(|(error, _)| error.clone()));
    }
}
