//! Tests responses to consumers that have diverged from the log, and reads from followers.

use super::retention::{PARTITION, Scene, run, topic};
use ::client::single::{self, FetchLimits};
use ::runtime::Runtime;
use model::Offset;
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::list_offsets::ListOffsetsRequest;

/// The first Fetch version with diverging epochs, and the last that identifies topics by name.
const FETCH: i16 = 12;
const LIST: i16 = 6;
const LATEST: i64 = -1;
const LIMITS: FetchLimits = FetchLimits { max_wait_ms: 500, min_bytes: 1, max_bytes: 1000 };

impl Scene {
    /// Fetches at `from` with last fetched epoch `last`. Returns whether there are records, and the diverging
    /// epoch with its end offset.
    async fn fetch_after(&self, last: i32, from: i64) -> Result<(bool, (i32, i64)), ErrorCode> {
        let mut request = single::fetch(&topic(), PARTITION, Offset(from), LIMITS);
        request.topics[0].partitions[0].last_fetched_epoch = last;
        let (answer, code) =
            self.ask(FETCH, &request, |answer| single::fetched(answer).unwrap().error_code).await;
        if code != ErrorCode::None {
            return Err(code);
        }
        let told = single::fetched(&answer).unwrap();
        let parting = (told.diverging_epoch.epoch, told.diverging_epoch.end_offset);
        Ok((!told.records.is_empty(), parting))
    }

    /// The latest offset that `node` returns for a ListOffsets request with this replica ID.
    async fn end(&self, node: usize, replica_id: i32) -> Result<i64, ErrorCode> {
        let request = ListOffsetsRequest { replica_id, ..single::list_offsets(&topic(), PARTITION, LATEST) };
        let soon = self.client.now() + Duration::from_secs(60);
        let answer = self.connect(node).await.call(LIST, &request, soon).await.unwrap();
        let told = single::listed(&answer).unwrap();
        match ErrorCode::from_code(told.error_code) {
            ErrorCode::None => Ok(told.offset),
            code => Err(code),
        }
    }
}

#[test]
fn a_consumer_is_told_where_the_log_parts_from_what_it_has_read() {
    run(50, &[], |scene| async move {
        scene.in_sync(3).await;
        scene.produce(1, 3).await;
        assert_eq!(scene.fetch_after(-1, 1).await, Ok((true, (-1, -1))));
        assert_eq!(scene.fetch_after(0, 1).await, Ok((true, (-1, -1))));
        assert_eq!(scene.fetch_after(0, 5).await, Ok((false, (0, 3))));
        assert_eq!(scene.fetch_after(-1, 5).await, Err(ErrorCode::OffsetOutOfRange));
        assert_eq!(scene.fetch_after(9, 1).await, Err(ErrorCode::OffsetOutOfRange));
    });
}

#[test]
fn a_follower_tells_where_its_own_log_ends_to_those_who_look_for_a_fault() {
    run(51, &[], |scene| async move {
        scene.in_sync(3).await;
        scene.produce(1, 3).await;
        let (leader, _) = scene.leader().await;
        let follower = (leader + 1) % 3;
        for replica in [-1, 3, -2] {
            assert_eq!(scene.end(leader, replica).await, Ok(3), "as {replica}");
        }
        for replica in [-1, 3] {
            let told = scene.end(follower, replica).await;
            assert_eq!(told, Err(ErrorCode::NotLeaderOrFollower), "as {replica}");
        }
        assert_eq!(scene.end(follower, -2).await, Ok(3));
    });
}

#[test]
fn only_the_leader_says_that_a_record_is_gone() {
    run(52, &[], |scene| async move {
        scene.in_sync(3).await;
        scene.produce(1, 3).await;
        let (leader, _) = scene.leader().await;
        assert_eq!(scene.delete(leader, 2).await, Ok(2));
        assert_eq!(scene.fetch_at(leader, 1).await, ErrorCode::OffsetOutOfRange);
        // A follower's retention may be ahead of the leader's.
        let follower = (leader + 1) % 3;
        assert_eq!(scene.fetch_at(follower, 1).await, ErrorCode::NotLeaderOrFollower);
        assert_eq!(scene.fetch_at(follower, 2).await, ErrorCode::None);
    });
}

/// A consumer that was redirected to a follower stays there for five minutes, unless it gets an error.
#[test]
fn a_follower_that_can_copy_nothing_sends_back_who_has_everything() {
    // In some seeds the leader is also the controller, so the follower gets no metadata either.
    for seed in 53..57 {
        run(seed, &[], |scene| async move {
            scene.in_sync(3).await;
            scene.produce(1, 3).await;
            scene.seconds(2).await;
            let (leader, _) = scene.leader().await;
            let follower = if leader == 2 { 1 } else { 2 };
            assert_eq!(scene.fetch_at(follower, 3).await, ErrorCode::None);
            scene.world.net().partition(&[scene.nodes[leader].id()], &[scene.nodes[follower].id()]);
            scene.seconds(45).await;
            assert_eq!(scene.fetch_at(follower, 2).await, ErrorCode::None, "led by {leader}");
            assert_eq!(scene.fetch_at(follower, 3).await, ErrorCode::NotLeaderOrFollower, "led by {leader}");
            scene.world.net().heal();
            scene.in_sync(3).await;
            scene.seconds(2).await;
            assert_eq!(scene.fetch_at(follower, 3).await, ErrorCode::None, "led by {leader}");
        });
    }
}
