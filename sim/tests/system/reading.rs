//! Tests responses to consumers that have diverged from the log, and reads from followers.

use super::retention::{Fixture, PARTITION, run, topic};
use ::client::single::{self, FetchLimits};
use ::runtime::Runtime;
use model::Offset;
use model::time::Duration;
use protocol::messages::list_offsets::ListOffsetsRequest;
use protocol::{ApiKey, ErrorCode};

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

    /// The latest offset that `node` returns for a ListOffsets request with this replica ID.
    async fn end(&self, node: usize, replica_id: i32) -> Result<i64, ErrorCode> {
        let request = ListOffsetsRequest { replica_id, ..single::list_offsets(&topic(), PARTITION, LATEST) };
        let soon = self.client.now() + Duration::from_secs(60);
        let response = self.connect(node).await.call(LIST, &request, soon).await.unwrap();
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
fn only_leader_returns_out_of_range_below_log_start() {
    run(52, &[], |fixture| async move {
        fixture.in_sync(3).await;
        fixture.produce(1, 3).await;
        let (leader, _) = fixture.leader().await;
        assert_eq!(fixture.delete(leader, 2).await, Ok(2));
        assert_eq!(fixture.fetch_at(leader, 1).await, ErrorCode::OffsetOutOfRange);
        // A follower's retention may be ahead of the leader's.
        let follower = (leader + 1) % 3;
        assert_eq!(fixture.fetch_at(follower, 1).await, ErrorCode::NotLeaderOrFollower);
        assert_eq!(fixture.fetch_at(follower, 2).await, ErrorCode::None);
    });
}

/// A consumer that was redirected to a follower stays there for five minutes, unless it gets an error.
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
            assert_eq!(fixture.fetch_at(follower, 3).await, ErrorCode::None);
            fixture.world.net().partition(&[fixture.nodes[leader].id()], &[fixture.nodes[follower].id()]);
            fixture.seconds(45).await;
            assert_eq!(fixture.fetch_at(follower, 2).await, ErrorCode::None, "led by {leader}");
            assert_eq!(
                fixture.fetch_at(follower, 3).await,
                ErrorCode::NotLeaderOrFollower,
                "led by {leader}"
            );
            fixture.world.net().heal();
            fixture.in_sync(3).await;
            fixture.seconds(2).await;
            assert_eq!(fixture.fetch_at(follower, 3).await, ErrorCode::None, "led by {leader}");
        });
    }
}
