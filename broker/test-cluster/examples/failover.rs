//! Writes a record while each node of a cluster is down in turn.

use tidemark_test_cluster::TestCluster;
use tidemark_test_cluster::client::producer::{Producer, ProducerConfig, Record};

type Error = Box<dyn std::error::Error + Send + Sync>;

fn main() -> Result<(), Error> {
    let mut cluster = TestCluster::start(3)?;
    println!("bootstrap.servers={}", cluster.bootstrap());
    write(&cluster)?;
    for id in 1..=3 {
        cluster.kill(id);
        assert_eq!(write(&cluster)?, Some(id.into()));
        cluster.restart(id)?;
    }
    Ok(())
}

/// Returns the record's offset.
fn write(cluster: &TestCluster) -> Result<Option<i64>, Error> {
    cluster.run_client(async |runtime, config| {
        let producer = Producer::start(&runtime, config, ProducerConfig::default())?;
        let record = Record { topic: "tide".into(), value: Some("high".into()), ..Record::default() };
        // The first await queues the record, and the second waits for its acknowledgement.
        Ok(producer.send(record).await.await?.offset)
    })
}
