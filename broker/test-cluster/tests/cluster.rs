//! Tests of a `TestCluster` on real sockets and files.

#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

use std::net::TcpStream;
use std::time::Duration;
use tidemark_test_cluster::client::consumer::{Consumer, ConsumerConfig, Start};
use tidemark_test_cluster::client::producer::{Producer, ProducerConfig, Record};
use tidemark_test_cluster::{Runtime, TestCluster};

fn write(cluster: &TestCluster, value: &'static str) {
    cluster.run_client(async |runtime, config| {
        let producer = Producer::start(&runtime, config, ProducerConfig::default()).unwrap();
        let record = Record { topic: "tide".into(), value: Some(value.into()), ..Record::default() };
        producer.send(record).await.await.unwrap();
    });
}

fn assert_values(cluster: &TestCluster, expected: &[&str]) {
    cluster.run_client(async |runtime, config| {
        let mut consumer = Consumer::new(runtime.clone(), config, ConsumerConfig::default());
        consumer.assign("tide", 0, Start::Earliest);
        let (mut values, deadline) = (Vec::new(), runtime.now() + Duration::from_secs(60));
        while values.len() < expected.len() && runtime.now() < deadline {
            values.extend(consumer.poll(deadline).await.unwrap().into_iter().filter_map(|it| it.value));
        }
        assert_eq!(values, expected);
    });
}

#[test]
fn records_survive_the_kill_of_each_node_and_of_all() {
    let mut cluster = TestCluster::start(3).unwrap();
    write(&cluster, "a");
    for (id, value) in [(1, "b"), (2, "c"), (3, "d")] {
        cluster.kill(id);
        assert!(TcpStream::connect(cluster.addr(id)).is_err());
        write(&cluster, value);
        cluster.restart(id).unwrap();
    }
    (1..=3).for_each(|id| cluster.kill(id));
    (1..=3).for_each(|id| cluster.restart(id).unwrap());
    assert_values(&cluster, &["a", "b", "c", "d"]);
}

#[tokio::test]
async fn single_node_restarts_in_an_async_test_and_leaves_no_file() {
    let mut cluster = TestCluster::start(1).unwrap();
    write(&cluster, "a");
    cluster.restart(1).unwrap();
    assert_values(&cluster, &["a"]);

    let dir = cluster.data_dir(1).parent().unwrap().canonicalize().unwrap();
    let open_files = || -> Vec<_> {
        let all = std::fs::read_dir("/proc/self/fd").unwrap().flatten();
        all.filter_map(|fd| fd.path().read_link().ok()).filter(|path| path.starts_with(&dir)).collect()
    };
    assert!(!open_files().is_empty());
    drop(cluster);
    assert!(!dir.exists());
    assert!(open_files().is_empty(), "{:?}", open_files());
}

#[test]
fn invalid_settings_are_named() {
    let error = |nodes, settings| TestCluster::start_with(nodes, settings).unwrap_err().to_string();
    assert_eq!(error(0, &[]), "a test cluster has 1 to 100 nodes, not 0");
    assert_eq!(error(1, &[("log.dirs", "data")]), "a test cluster sets log.dirs itself");
    assert_eq!(error(1, &[("metadata.log.dir", "data")]), "a test cluster sets metadata.log.dir itself");
    assert!(error(1, &[("num.partitions", "many")]).contains("num.partitions"));
    assert!(error(1, &[("num.partitons", "3")]).contains("num.partitons"));
}

#[test]
fn failed_restart_returns_the_error_of_the_node() {
    let mut cluster = TestCluster::start(1).unwrap();
    cluster.kill(1);
    std::fs::write(cluster.data_dir(1).join("meta.properties"), "version=9").unwrap();
    let error = cluster.restart(1).unwrap_err().to_string();
    assert!(error.starts_with("node 1: ") && error.contains("meta.properties"), "{error}");
}
