//! Tests the defaults of replication on brokers that join one after the other. Node 1 is only a controller.

use super::*;
use crate::retention::{Fixture, PARTITION, PRODUCE};
use ::client::single::{self, Topic};
use ::runtime::Runtime;
use model::{Timestamp, TopicId, Uuid};
use protocol::ErrorCode;
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use records::batch::BatchBuilder;

const OFFSETS: &str = "__consumer_offsets";
const TRANSACTIONS: &str = "__transaction_state";

/// Runs `main` once the first broker has created both topics. Only the brokers have `settings`.
fn run<Fut: Future<Output = ()>>(
    settings: &'static [(&str, &str)],
    main: impl FnOnce(Fixture) -> Fut + Send + 'static,
) {
    cluster::simulate(1, move |world| async move {
        let nodes = Vec::from_iter((1..=4).map(|id| world.node(&format!("b{id}"))));
        let listeners = format!("CONTROLLER://{}:{CONTROLLER_PORT}", nodes[0].ip());
        let own = [("process.roles", "controller"), ("listeners", &listeners)];
        cluster::boot_broker(&nodes[0], cluster::settings_without_defaults(&nodes, 0, 1, &own));
        let client = cluster::boot_client(&world.node("client"));
        let fixture = Fixture { world, nodes, client, settings };
        fixture.join(1).await;
        fixture.seconds(30).await;
        for key_type in [0, 1] {
            let request = FindCoordinatorRequest { key: "k".to_owned(), key_type, ..Default::default() };
            assert_eq!(fixture.call(1, 3, &request).await.error_code, 0);
        }
        main(fixture).await
    });
}

impl Fixture {
    async fn join(&self, node: usize) {
        let small = [("offsets.topic.num.partitions", "2"), ("transaction.state.log.num.partitions", "2")];
        let settings =
            cluster::settings_without_defaults(&self.nodes, node, 1, &[&small, self.settings].concat());
        cluster::boot_broker(&self.nodes[node], settings);
        self.seconds(5).await;
    }

    /// The smallest ISR of a topic, and its `min.insync.replicas`.
    async fn copies(&self, name: &str) -> (usize, String) {
        let topic = self.call(1, METADATA, &single::one_topic(name)).await.topics.remove(0);
        let resource = DescribeConfigsResource {
            resource_type: 2,
            resource_name: name.to_owned(),
            configuration_keys: Some(vec!["min.insync.replicas".to_owned()]),
        };
        let request = DescribeConfigsRequest { resources: vec![resource], ..Default::default() };
        let min_isr = self.call(1, 4, &request).await.results.remove(0).configs.remove(0).value;
        (topic.partitions.iter().map(|partition| partition.isr_nodes.len()).min().unwrap(), min_isr.unwrap())
    }

    async fn produce_to_first_broker(&self, name: &str) -> ErrorCode {
        let mut batch = BatchBuilder::produced();
        batch.push(Timestamp(self.client.wall_ms()), None, Some(b"value"));
        let topic = Topic { name: name.to_owned(), id: TopicId(Uuid::ZERO) };
        let response =
            self.call(1, PRODUCE, &single::produce(&topic, PARTITION, -1, 5000, batch.build())).await;
        ErrorCode::from_code(single::produced(&response).unwrap().error_code)
    }
}

#[test]
fn own_topics_grow_with_the_brokers_and_three_replicas_need_two_in_sync() {
    run(&[], |fixture| async move {
        for (node, min_isr) in [(2, "1"), (3, "2")] {
            fixture.join(node).await;
            for name in [OFFSETS, TRANSACTIONS] {
                assert_eq!(fixture.copies(name).await, (node, min_isr.to_owned()), "{name}");
            }
        }
        fixture.call(1, CREATE, &admin_requests::create("three", 1, -1, &[])).await;
        fixture.call(1, CREATE, &admin_requests::create_on("two", vec![2, 3])).await;
        fixture.seconds(1).await;
        assert_eq!(fixture.copies("three").await, (3, "2".to_owned()));
        fixture.nodes[2..].iter().for_each(|node| node.kill());
        fixture.seconds(15).await;
        assert_eq!(fixture.produce_to_first_broker("three").await, ErrorCode::NotEnoughReplicas);
        assert_eq!(fixture.produce_to_first_broker("two").await, ErrorCode::None);
    });
}

#[test]
fn factor_that_only_the_brokers_have_set_is_kept() {
    run(&[("offsets.topic.replication.factor", "1")], |fixture| async move {
        fixture.join(2).await;
        fixture.join(3).await;
        assert_eq!((fixture.copies(OFFSETS).await.0, fixture.copies(TRANSACTIONS).await.0), (1, 3));
    });
}
