//! Finds the bug of a client that retries without idempotence. With `--idempotent`, all seeds pass.

use std::time::Duration;
use tidemark_sim::simulation::client::producer::{Producer, ProducerConfig, Record};
use tidemark_sim::simulation::{Error, Outcome, Process, Simulation};

fn main() -> Result<(), Error> {
    payments(std::env::args().any(|argument| argument == "--idempotent")).run()
}

/// The state of a run is the number of acknowledged payments.
pub fn payments(idempotent: bool) -> Simulation<usize> {
    Simulation::new("payments")
        .topic("payments", 1)
        .client("payer", move |process| pay(process, idempotent))
        .check("stored_once", stored_once)
}

async fn pay(process: Process<usize>, idempotent: bool) -> Outcome {
    let config = ProducerConfig { idempotent, ..ProducerConfig::default() };
    let producer = Producer::start(process.runtime(), process.cluster(), config)?;
    while !process.should_stop() {
        let record = Record { topic: "payments".into(), value: Some("10 EUR".into()), ..Record::default() };
        producer.send(record).await.await?;
        process.state(|paid| *paid += 1);
        process.sleep(Duration::from_millis(50)).await;
    }
    Ok(())
}

async fn stored_once(process: Process<usize>) -> Outcome {
    let (stored, paid) = (process.read_all("payments").await?.len(), process.state(|paid| *paid));
    if stored == paid { Ok(()) } else { Err(format!("{paid} payments made {stored} records").into()) }
}
