//! Tests responses to consumers that have diverged from the log, and reads from followers.

use super::retention::{Fixture, PARTITION, PRODUCE, run, topic};
use ::client::single::{self, FetchLimits};
use ::runtime::Runtime;
use model::time::Duration;
use model::{Offset, PartitionIndex, Timestamp};
use protocol::messages::fetch::{FetchPartition, FetchRequest};
use protocol::messages::list_offsets::ListOffsetsRequest;
use protocol::{ApiKey, ErrorCode};
use records::batch::BatchBuilder;

/// The first Fetch version with diverging epochs, and the last that identifies topics by name.
const FETCH: i16 = 12;
const LIST: i16 = 6;
const LATEST: i64 = -1;
const LIMITS: FetchLimits = FetchLimits { max_wait_ms: 500, min_bytes: 1, max_bytes: 1000 };

impl Fixture {
    /// Fetches at `from` with last fetched epoch `last`. Returns whether there are records, and the diverging
    /// epoch with its end offset.
    async fn fetch_after(&self, last: i32, from: i64) -> Result<(bool, (i32, i64)), ErrorCode> {
        let mut request = single::fetch(&topic(), PARTITION, Offset(from), LIMITS);
        request.topics[0].partitions[0].last_fetched_epoch = last;
        let (response, code) =
            self.call_leader(FETCH, &request, |response| single::fetched(response).unwrap().error_code).await;
        if code != ErrorCode::None {
            return Err(code);
        }
        let result = single::fetched(&response).unwrap();
        let diverging = (result.diverging_epoch.epoch, result.diverging_epoch.end_offset);
        Ok((!result.records.is_empty(), diverging))
    }

    /// Fetches from `node` as a consumer with a rack. Returns the node of the preferred read replica.
    async fn fetch_in_rack(&self, node: usize, from: i64) -> Result<Option<usize>, ErrorCode> {
        let request =
            FetchRequest { rack_id: "a".into(), ..single::fetch(&topic(), PARTITION, Offset(from), LIMITS) };
        let response = self.call(node, FETCH, &request).await;
        let result = single::fetched(&response).unwrap();
        match ErrorCode::from_code(result.error_code) {
            ErrorCode::None => Ok(usize::try_from(result.preferred_read_replica - 1).ok()),
            code => Err(code),
        }
    }

    /// The latest offset that `node` returns for a ListOffsets request with this replica ID.
    async fn end(&self, node: usize, replica_id: i32) -> Result<i64, ErrorCode> {
        let request = ListOffsetsRequest { replica_id, ..single::list_offsets(&topic(), PARTITION, LATEST) };
        let response = self.call(node, LIST, &request).await;
        let result = single::listed(&response).unwrap();
        match ErrorCode::from_code(result.error_code) {
            ErrorCode::None => Ok(result.offset),
            code => Err(code),
        }
    }
}

#[test]
fn consumer_gets_diverging_epoch() {
    run(50, &[], |fixture| async move {
        fixture.in_sync(3).await;
        fixture.produce(1, 3).await;
        assert_eq!(fixture.fetch_after(-1, 1).await, Ok((true, (-1, -1))));
        assert_eq!(fixture.fetch_after(0, 1).await, Ok((true, (-1, -1))));
        assert_eq!(fixture.fetch_after(0, 5).await, Ok((false, (0, 3))));
        assert_eq!(fixture.fetch_after(-1, 5).await, Err(ErrorCode::OffsetOutOfRange));
        assert_eq!(fixture.fetch_after(9, 1).await, Err(ErrorCode::OffsetOutOfRange));
    });
}

/// The second request arrives just after a metadata fetch has begun, so the leader needs two of them to
/// confirm its leadership.
#[test]
fn leader_with_slow_link_to_controller_returns_out_of_range() {
    // In some seeds the leader is also the controller, and needs no fetch.
    for seed in 53..57 {
        run(seed, &[], |fixture| async move {
            fixture.in_sync(3).await;
            fixture.produce(1, 3).await;
            let (net, controller) = (fixture.world.net(), fixture.nodes[0].id());
            for broker in &fixture.nodes[1..] {
                net.set_delayed_responses(controller, broker.id(), &[(ApiKey::Fetch as i16, 300)]);
            }
            let (leader, _) = fixture.leader().await;
            for _ in 0..2 {
                assert_eq!(fixture.fetch_at(leader, 5).await, ErrorCode::OffsetOutOfRange, "led by {leader}");
            }
        });
    }
}

#[test]
fn follower_returns_log_end_only_to_debugging_replica_id() {
    run(51, &[], |fixture| async move {
        fixture.in_sync(3).await;
        fixture.produce(1, 3).await;
        let (leader, _) = fixture.leader().await;
        let follower = (leader + 1) % 3;
        for replica in [-1, 3, -2] {
            assert_eq!(fixture.end(leader, replica).await, Ok(3), "as {replica}");
        }
        for replica in [-1, 3] {
            let result = fixture.end(follower, replica).await;
            assert_eq!(result, Err(ErrorCode::NotLeaderOrFollower), "as {replica}");
        }
        assert_eq!(fixture.end(follower, -2).await, Ok(3));
    });
}

#[test]
fn follower_reports_a_deleted_offset_and_sends_a_consumer_that_is_ahead_to_the_leader() {
    run(52, &[], |fixture| async move {
        fixture.in_sync(3).await;
        fixture.produce(1, 3).await;
        let (leader, _) = fixture.leader().await;
        assert_eq!(fixture.delete(leader, 2).await, Ok(2));
        let follower = (leader + 1) % 3;
        for node in [leader, follower] {
            assert_eq!(fixture.fetch_at(node, 1).await, ErrorCode::OffsetOutOfRange);
            assert_eq!(fixture.fetch_in_rack(node, 1).await, Err(ErrorCode::OffsetOutOfRange));
            assert_eq!(fixture.fetch_in_rack(node, 2).await, Ok(None));
        }
        assert_eq!(fixture.fetch_at(follower, 9).await, ErrorCode::NotLeaderOrFollower);
        assert_eq!(fixture.fetch_in_rack(follower, 9).await, Ok(Some(leader)));
        assert_eq!(fixture.fetch_in_rack(leader, 9).await, Err(ErrorCode::OffsetOutOfRange));
    });
}

/// A consumer that was redirected to a follower otherwise stays there for five minutes.
#[test]
fn stalled_follower_redirects_caught_up_consumer_to_leader() {
    // In some seeds the leader is also the controller, so the follower gets no metadata either.
    for seed in 53..57 {
        run(seed, &[], |fixture| async move {
            fixture.in_sync(3).await;
            fixture.produce(1, 3).await;
            fixture.seconds(2).await;
            let (leader, _) = fixture.leader().await;
            let follower = if leader == 2 { 1 } else { 2 };
            assert_eq!(fixture.fetch_in_rack(follower, 3).await, Ok(None));
            fixture.world.net().partition(&[fixture.nodes[leader].id()], &[fixture.nodes[follower].id()]);
            fixture.seconds(45).await;
            assert_eq!(fixture.fetch_in_rack(follower, 2).await, Ok(None), "led by {leader}");
            assert_eq!(fixture.fetch_in_rack(follower, 3).await, Ok(Some(leader)));
            fixture.world.net().heal();
            fixture.in_sync(3).await;
            fixture.seconds(2).await;
            assert_eq!(fixture.fetch_in_rack(follower, 3).await, Ok(None), "led by {leader}");
        });
    }
}

#[test]
fn backlog_on_disk_in_many_partitions_comes_in_one_response_without_a_wait() {
    const PARTITIONS: i32 = 40;
    run(58, &[], |fixture| async move {
        let cold = single::Topic { name: "cold".into(), ..topic() };
        let create = single::create_topic(&cold.name, PARTITIONS, &[], 10_000);
        fixture.call(0, 2, &create).await;
        fixture.seconds(5).await;
        let mut led = Vec::new();
        let mut connection = fixture.connect(0).await;
        for index in (0..PARTITIONS).map(PartitionIndex) {
            let mut batch = BatchBuilder::produced();
            batch.push(Timestamp(fixture.client.wall_ms()), None, Some(&[b'x'; 1000]));
            let request = single::produce(&cold, index, -1, 30_000, batch.build());
            let response = connection.call(PRODUCE, &request, fixture.soon()).await.unwrap();
            led.extend((single::produced(&response).unwrap().error_code == 0).then_some(index));
        }
        assert!(led.len() > 8, "the limits of {} partitions fit in a response", led.len());
        // The tail cache drops the batches.
        fixture.seconds(40).await;
        let limits =
            FetchLimits { max_wait_ms: 20_000, min_bytes: 1000 * led.len() as i32, max_bytes: 1 << 20 };
        let mut request =
            FetchRequest { max_bytes: 50 << 20, ..single::fetch(&cold, led[0], Offset(0), limits) };
        let first = request.topics[0].partitions[0].clone();
        request.topics[0].partitions =
            led.iter().map(|it| FetchPartition { partition: it.0, ..first.clone() }).collect();
        let began = fixture.client.now();
        let response = connection.call(FETCH, &request, fixture.soon()).await.unwrap();
        assert!(fixture.client.now().since(began) < Duration::from_secs(10));
        let with_records = response.responses[0].partitions.iter().filter(|it| !it.records.is_empty());
        assert_eq!(with_records.count(), led.len());
    });
}
