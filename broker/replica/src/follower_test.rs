//! Tests of how a follower handles fetch responses.

use super::*;

const LEADER: BrokerId = BrokerId(2);

fn ends(start: i64, durable: i64, log: i64) -> Ends {
    Ends { start: Offset(start), durable: DurableEnd(Offset(durable)), log: LogEnd(Offset(log)) }
}

fn follower(durability: Durability, ends: Ends, high_watermark: i64) -> Follower {
    Follower::new(LeaderEpoch(4), Some(LEADER), durability, ends, Offset(high_watermark))
}

fn response(from: i64, high_watermark: i64, start: i64, found: FetchOutcome) -> LeaderResponse {
    LeaderResponse { from: Offset(from), high_watermark: Offset(high_watermark), start: Offset(start), found }
}

const RECORDS: FetchOutcome = FetchOutcome::Records { first: Some(Offset(5)) };
const NOTHING: FetchOutcome = FetchOutcome::Records { first: None };

#[test]
fn durable_follower_does_not_fetch_until_append_is_synced() {
    let mut follower = follower(Durability::Durable, ends(0, 5, 5), 0);
    assert_eq!(follower.position(), Some(Offset(5)));
    assert_eq!(follower.handle_response(&response(5, 5, 0, RECORDS)), FollowerAction::Append);
    follower.appended(LogEnd(Offset(8)));
    assert_eq!(follower.position(), None);
    follower.synced(DurableEnd(Offset(8)));
    assert_eq!(follower.position(), Some(Offset(8)));
    follower.durability_changed(Durability::PageCache);
    follower.appended(LogEnd(Offset(9)));
    assert_eq!(follower.position(), Some(Offset(9)));
}

#[test]
fn follower_without_leader_has_no_fetch_position() {
    let follower = Follower::new(LeaderEpoch(4), None, Durability::Durable, ends(0, 5, 5), Offset(9));
    assert_eq!((follower.position(), follower.high_watermark()), (None, Offset(5)));
}

#[test]
fn high_watermark_is_capped_at_log_end_and_never_decreases() {
    let mut follower = follower(Durability::PageCache, ends(0, 5, 5), 2);
    let reply = response(5, 9, 0, NOTHING);
    assert_eq!(follower.update_offsets(&reply), (Some(Advance { from: Offset(2), to: Offset(5) }), None));
    // A newly elected leader may briefly report a lower high watermark.
    assert_eq!(follower.update_offsets(&response(5, 1, 0, NOTHING)), (None, None));
    assert_eq!(follower.high_watermark(), Offset(5));
}

#[test]
fn follower_adopts_leaders_log_start_offset() {
    let mut follower = follower(Durability::PageCache, ends(0, 5, 5), 2);
    let (_, start) = follower.update_offsets(&response(5, 4, 3, NOTHING));
    assert_eq!(start, Some(Offset(3)));
    follower.start_moved(Offset(3));
    assert_eq!(follower.update_offsets(&response(5, 4, 3, NOTHING)), (None, None));
}

#[test]
fn response_for_other_offset_is_ignored() {
    let follower = follower(Durability::PageCache, ends(0, 5, 5), 0);
    assert_eq!(follower.handle_response(&response(4, 9, 0, RECORDS)), FollowerAction::Nothing);
    assert_eq!(follower.handle_response(&response(5, 9, 0, NOTHING)), FollowerAction::Nothing);
}

#[test]
fn diverging_log_is_truncated() {
    let mut follower = follower(Durability::PageCache, ends(0, 9, 9), 3);
    let theirs = EpochEnd { epoch: LeaderEpoch(2), end: Offset(6) };
    let ours = Some(EpochEnd { epoch: LeaderEpoch(2), end: Offset(7) });
    let found = FetchOutcome::Diverges { theirs, ours };
    assert_eq!(follower.handle_response(&response(9, 3, 0, found)), FollowerAction::Cut(Offset(6)));
    assert_eq!(follower.truncated(ends(0, 6, 6)), None);
    assert_eq!(follower.position(), Some(Offset(6)));
    // A leader from an unclean election may lack committed records.
    assert_eq!(follower.truncated(ends(0, 2, 2)), Some(Offset(2)));
}

#[test]
fn log_without_common_records_starts_over() {
    let mut follower = follower(Durability::PageCache, ends(3, 9, 9), 3);
    let theirs = EpochEnd { epoch: LeaderEpoch(2), end: Offset(1) };
    let found = FetchOutcome::Diverges { theirs, ours: None };
    assert_eq!(follower.handle_response(&response(9, 3, 0, found)), FollowerAction::StartOver(Offset(1)));
    let behind = response(9, 60, 50, FetchOutcome::OutOfRange);
    assert_eq!(follower.handle_response(&behind), FollowerAction::StartOver(Offset(50)));
    follower.started_over(ends(50, 50, 50));
    assert_eq!((follower.position(), follower.high_watermark()), (Some(Offset(50)), Offset(50)));
}

#[test]
fn empty_log_starts_over_at_leaders_log_start() {
    let follower = follower(Durability::PageCache, ends(9, 9, 9), 9);
    for start in [0, 7, 50] {
        let found = response(9, 60, start, FetchOutcome::OutOfRange);
        assert_eq!(follower.handle_response(&found), FollowerAction::StartOver(Offset(start)));
    }
}

#[test]
fn stale_out_of_range_response_does_not_reset_non_empty_log() {
    let follower = follower(Durability::PageCache, ends(3, 9, 9), 3);
    for start in [0, 3, 9] {
        assert_eq!(
            follower.handle_response(&response(9, 0, start, FetchOutcome::OutOfRange)),
            FollowerAction::Nothing
        );
    }
}

#[test]
fn batch_containing_leaders_log_start_is_appended_whole() {
    let records = FetchOutcome::Records { first: Some(Offset(5)) };
    let mut empty = follower(Durability::PageCache, ends(7, 7, 7), 7);
    let reply = response(7, 20, 7, records);
    assert_eq!(empty.handle_response(&reply), FollowerAction::AppendFrom(Offset(5)));
    empty.started_over(ends(5, 5, 5));
    empty.appended(LogEnd(Offset(9)));
    assert_eq!(
        empty.update_offsets(&reply),
        (Some(Advance { from: Offset(5), to: Offset(9) }), Some(Offset(7)))
    );
}

/// The logs seem to agree, but the local records in the batch's range came from a different leader.
#[test]
fn log_ending_at_leaders_mid_batch_start_is_replaced() {
    let full = follower(Durability::PageCache, ends(3, 7, 7), 3);
    let records = FetchOutcome::Records { first: Some(Offset(5)) };
    assert_eq!(full.handle_response(&response(7, 20, 7, records)), FollowerAction::AppendFrom(Offset(5)));
    // The log is kept if the leader still has part of it. The shard then rejects the batch as not contiguous.
    let records = FetchOutcome::Records { first: Some(Offset(5)) };
    assert_eq!(full.handle_response(&response(7, 20, 6, records)), FollowerAction::Append);
}

#[test]
fn uncommitted_tail_that_the_leader_cannot_compare_is_discarded() {
    let returning = follower(Durability::PageCache, ends(0, 5, 5), 4);
    assert_eq!(returning.handle_response(&response(5, 5, 5, NOTHING)), FollowerAction::StartOver(Offset(5)));
    assert_eq!(returning.handle_response(&response(5, 6, 5, RECORDS)), FollowerAction::AppendFrom(Offset(5)));
    assert_eq!(returning.handle_response(&response(5, 6, 4, RECORDS)), FollowerAction::Append);

    let committed = follower(Durability::PageCache, ends(0, 5, 5), 5);
    let mut replicating = follower(Durability::PageCache, ends(0, 4, 4), 4);
    replicating.appended(LogEnd(Offset(5)));
    for follower in [committed, replicating] {
        assert_eq!(follower.handle_response(&response(5, 5, 5, NOTHING)), FollowerAction::Nothing);
    }
}

#[test]
fn only_divergent_records_below_the_high_watermark_count_as_committed() {
    let at = |epoch, end| EpochEnd { epoch: LeaderEpoch(epoch), end: Offset(end) };
    let found = |theirs, ours, is_compacted| {
        let reply = response(9, 0, 0, FetchOutcome::Diverges { theirs, ours: Some(ours) });
        let records =
            follower(Durability::Durable, ends(2, 9, 9), 6).divergent_records(&reply, is_compacted)?;
        Some((records.from.0, records.end.0, records.committed_to.map(|to| to.0)))
    };
    assert_eq!(found(at(3, 6), at(3, 9), false), Some((6, 9, None)));
    assert_eq!(found(at(3, 5), at(3, 9), true), Some((5, 9, Some(6))));
    assert_eq!(found(at(3, 0), at(3, 9), false), Some((2, 9, Some(6))), "the whole log");
    assert_eq!(found(at(3, 9), at(3, 9), false), None, "an epoch without records");
    assert_eq!(found(at(2, 12), at(2, 4), false), Some((4, 9, Some(6))));
    assert_eq!(found(at(2, 12), at(2, 4), true), Some((4, 9, None)), "compaction may have removed epoch 3");
    let deleted = response(9, 20, 15, FetchOutcome::OutOfRange);
    assert_eq!(follower(Durability::Durable, ends(2, 9, 9), 6).divergent_records(&deleted, false), None);
}
