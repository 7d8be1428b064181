//! Tests replication throttling (KIP-73) and background fsyncs, in simulated time.

use super::retention::{Fixture, run};
use crate::trace::RecordKind;
use ::runtime::{Event, Runtime};
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use std::sync::{Arc, Mutex};

/// The IncrementalAlterConfigs version.
const ALTER: i16 = 0;
/// `ConfigResource.Type`: a broker, or all brokers if the name is empty.
const BROKER: i8 = 4;
/// `AlterConfigOp`.
const SET: i8 = 0;
const DELETE: i8 = 1;
const NAMED: &[(&str, &str)] =
    &[("leader.replication.throttled.replicas", "*"), ("follower.replication.throttled.replicas", "*")];

impl Fixture {
    async fn set(&self, name: &str, value: Option<&str>) {
        let configs = vec![AlterableConfig {
            name: name.to_owned(),
            config_operation: if value.is_some() { SET } else { DELETE },
            value: value.map(str::to_owned),
        }];
        let resource = AlterConfigsResource { resource_type: BROKER, resource_name: String::new(), configs };
        let request = IncrementalAlterConfigsRequest { resources: vec![resource], validate_only: false };
        let (_, code) = self.call_leader(ALTER, &request, |response| response.responses[0].error_code).await;
        assert_eq!(code, ErrorCode::None);
    }

    /// Makes a replica miss 3.6 MB and returns the seconds that it takes to catch up. `meanwhile` runs after
    /// its restart.
    async fn catch_up<F: Future<Output = ()>>(&self, meanwhile: impl FnOnce() -> F) -> u64 {
        self.produce(1, 1).await;
        self.in_sync(3).await;
        let stopped = if self.leader().await.0 == 2 { 1 } else { 2 };
        self.nodes[stopped].kill();
        self.in_sync(2).await;
        self.produce(40, 100).await;
        let begun = self.client.now();
        self.boot(stopped);
        meanwhile().await;
        self.in_sync(3).await;
        self.client.now().since(begun).as_secs()
    }
}

#[test]
fn throttle_slows_catch_up_but_not_clients() {
    for (seed, rate) in
        [(11, "leader.replication.throttled.rate"), (12, "follower.replication.throttled.rate")]
    {
        run(seed, NAMED, move |fixture| async move {
            fixture.set(rate, Some("100000")).await;
            let clients = || async {
                fixture.seconds(2).await;
                let begun = fixture.client.now();
                fixture.produce(10, 10).await;
                assert!(fixture.client.now().since(begun) < Duration::from_secs(2));
            };
            let took = fixture.catch_up(clients).await;
            // The quota allows a burst of one megabyte, and the last fetch may add another.
            assert!((14..45).contains(&took), "{took} s with {rate}");
        });
    }
}

#[test]
fn removing_throttle_resumes_full_speed_immediately() {
    run(13, NAMED, |fixture| async move {
        let rate = "follower.replication.throttled.rate";
        assert!(fixture.catch_up(|| async {}).await < 6);
        fixture.set(rate, Some("1000")).await;
        let lifted = || async {
            fixture.seconds(10).await;
            assert_eq!(fixture.leader().await.1, 2);
            fixture.set(rate, None).await;
        };
        let took = fixture.catch_up(lifted).await;
        assert!((10..16).contains(&took), "{took} s");
    });
}

/// Collects the end offset of every data log fsync on any broker.
fn synced(fixture: &Fixture) -> Arc<Mutex<Vec<i64>>> {
    let ends = Arc::new(Mutex::new(Vec::new()));
    let collected = ends.clone();
    fixture.world.subscribe(move |record| {
        if let RecordKind::Event(Event::Synced { partition, end }) = &record.what
            && partition.topic.0 != model::Uuid::METADATA_TOPIC
        {
            collected.lock().unwrap().push(end.0.0);
        }
    });
    ends
}

#[test]
fn page_cache_is_fsynced_by_flush_ms_and_flush_messages() {
    run(14, &[("flush.messages", "10"), ("flush.ms", "3000")], |fixture| async move {
        let ends = synced(&fixture);
        let take_synced = || std::mem::take(&mut *ends.lock().unwrap());
        fixture.seconds(1).await;
        take_synced();
        fixture.produce(1, 9).await;
        fixture.seconds(2).await;
        assert_eq!(take_synced(), [] as [i64; 0]);
        fixture.seconds(2).await;
        assert_eq!(take_synced(), [9; 3], "each replica fsyncs after three seconds");
        fixture.produce(1, 10).await;
        fixture.seconds(1).await;
        assert_eq!(take_synced(), [19; 3], "each replica fsyncs after ten more records");
        fixture.seconds(10).await;
        assert_eq!(take_synced(), [] as [i64; 0]);
    });
}
