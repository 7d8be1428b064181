//! Tests of the leader's high watermark, acknowledgements and ISR changes.

use super::*;

const ME: BrokerId = BrokerId(1);
const OTHER: BrokerId = BrokerId(2);
const THIRD: BrokerId = BrokerId(3);
const NOW: Instant = Instant(1_000_000_000);
const LAG_MAX: Duration = Duration::from_secs(30);

fn ends(start: i64, durable: i64, log: i64) -> Ends {
    Ends { start: Offset(start), durable: DurableEnd(Offset(durable)), log: LogEnd(Offset(log)) }
}

fn leader(durability: Durability, isr: Isr, ends: Ends) -> Leader {
    let leadership = Leadership { epoch: LeaderEpoch(1), isr, partition_epoch: PartitionEpoch(5) };
    Leader::new(ME, leadership, LeaderConfig { durability, lag_max: LAG_MAX }, ends, Offset(0), NOW)
}

fn alone(durability: Durability, ends: Ends) -> Leader {
    leader(durability, Isr::new(&[ME], &[ME], 1), ends)
}

fn moved(from: i64, to: i64) -> Option<Advance> {
    Some(Advance { from: Offset(from), to: Offset(to) })
}

fn at(from: i64) -> Fetched {
    Fetched {
        from: Offset(from),
        durable: Offset(from),
        start: Offset(0),
        broker: Some(BrokerEpoch(7)),
        eligible: true,
    }
}

fn proposed(step: &Step) -> Option<Vec<i32>> {
    step.propose.as_ref().map(|proposal| proposal.isr.iter().map(|(id, _)| id.0).collect())
}

fn later(ms: u64) -> Instant {
    NOW + Duration::from_millis(ms)
}

#[test]
fn durable_leader_commits_synced_records() {
    let mut leader = alone(Durability::Durable, ends(0, 0, 0));
    assert_eq!(leader.local_appended(LogEnd(Offset(5)), NOW).advance, None);
    assert_eq!(leader.acknowledged_below(Acks::Leader), Offset(0));
    assert_eq!(leader.local_synced(DurableEnd(Offset(3)), NOW).advance, moved(0, 3));
    assert_eq!(leader.acknowledged_below(Acks::Leader), Offset(3));
    assert_eq!(leader.acknowledged_below(Acks::All), Offset(3));
}

#[test]
fn page_cache_leader_commits_appended_records() {
    let mut leader = alone(Durability::PageCache, ends(0, 0, 0));
    assert_eq!(leader.local_appended(LogEnd(Offset(5)), NOW).advance, moved(0, 5));
    assert_eq!(leader.local_synced(DurableEnd(Offset(5)), NOW).advance, None);
}

#[test]
fn recovered_records_commit_only_after_fsync() {
    let mut leader = alone(Durability::Durable, ends(10, 20, 30));
    assert_eq!(leader.high_watermark(), Offset(20));
    assert_eq!(leader.local_synced(DurableEnd(Offset(30)), NOW).advance, moved(20, 30));
    let leader = alone(Durability::PageCache, ends(10, 20, 30));
    assert_eq!(leader.high_watermark(), Offset(30));
}

#[test]
fn high_watermark_is_at_least_log_start_offset() {
    assert_eq!(alone(Durability::Durable, ends(10, 0, 30)).high_watermark(), Offset(10));
}

#[test]
fn only_in_sync_followers_with_the_offset_are_read_candidates() {
    let isr = Isr::new(&[ME, OTHER, THIRD], &[ME, OTHER], 1);
    let mut leader = leader(Durability::PageCache, isr, ends(0, 9, 9));
    let candidates =
        |leader: &Leader, from| leader.followers_with_offset(Offset(from), NOW).collect::<Vec<_>>();
    assert_eq!(candidates(&leader, 3), [], "no follower has fetched");
    _ = leader.follower_fetched(OTHER, &Fetched { start: Offset(2), ..at(5) }, NOW).unwrap();
    _ = leader.follower_fetched(THIRD, &at(4), NOW).unwrap();
    assert_eq!(candidates(&leader, 2), [(OTHER, Offset(5))], "the third is not in sync");
    assert_eq!(candidates(&leader, 5), [(OTHER, Offset(5))]);
    assert_eq!((candidates(&leader, 1), candidates(&leader, 6)), (Vec::new(), Vec::new()));
    assert_eq!(
        leader.followers_with_offset(Offset(5), later(1)).count(),
        0,
        "the follower has not fetched since then"
    );
}

#[test]
fn new_leader_starts_from_its_follower_high_watermark() {
    let isr = Isr::new(&[ME, OTHER], &[ME, OTHER], 1);
    let leadership = Leadership { epoch: LeaderEpoch(1), isr, partition_epoch: PartitionEpoch(5) };
    let rules = LeaderConfig { durability: Durability::Durable, lag_max: LAG_MAX };
    let mut leader = Leader::new(ME, leadership, rules, ends(0, 9, 9), Offset(4), NOW);
    assert_eq!((leader.high_watermark(), leader.knows_what_is_committed()), (Offset(4), false));
    assert_eq!(leader.follower_fetched(OTHER, &at(9), NOW).unwrap().advance, moved(4, 9));
    assert!(leader.knows_what_is_committed());
}

#[test]
fn min_isr_is_capped_at_replica_count() {
    let leader = leader(Durability::Durable, Isr::new(&[ME], &[ME], 3), ends(0, 4, 4));
    assert_eq!(leader.admit(Acks::All), Ok(()));
    assert_eq!(leader.high_watermark(), Offset(4));
}

#[test]
fn isr_below_minimum_commits_nothing_and_admits_only_acks_1() {
    let mut leader = leader(Durability::Durable, Isr::new(&[ME, OTHER], &[ME], 2), ends(0, 4, 4));
    assert_eq!(leader.high_watermark(), Offset(0));
    assert_eq!(leader.admit(Acks::All), Err(AdmitError::NotEnoughReplicas { have: 1, need: 2 }));
    assert_eq!(leader.admit(Acks::Leader), Ok(()));
    assert_eq!(leader.acknowledged_below(Acks::Leader), Offset(4));
    // min.insync.replicas is changed.
    let step = leader.isr_changed(Isr::new(&[ME, OTHER], &[ME], 1), PartitionEpoch(5), NOW);
    assert_eq!(step.advance, moved(0, 4));
}

#[test]
fn high_watermark_waits_for_in_sync_follower() {
    let isr = Isr::new(&[ME, OTHER], &[ME, OTHER], 1);
    let mut leader = leader(Durability::Durable, isr, ends(0, 4, 9));
    assert_eq!(leader.high_watermark(), Offset(0));
    assert_eq!(leader.follower_fetched(OTHER, &at(3), NOW).unwrap().advance, moved(0, 3));
    assert_eq!(leader.follower_fetched(OTHER, &at(9), NOW).unwrap().advance, moved(3, 4));
    // The follower restarted and fell behind. The high watermark does not decrease.
    assert_eq!(leader.follower_fetched(OTHER, &at(1), NOW).unwrap().advance, None);
    assert_eq!(leader.high_watermark(), Offset(4));
}

#[test]
fn mode_or_epoch_change_does_not_lower_high_watermark() {
    let mut leader = alone(Durability::PageCache, ends(0, 2, 5));
    assert_eq!(leader.durability_changed(Durability::Durable, NOW).advance, None);
    assert_eq!((leader.high_watermark(), leader.acknowledged_below(Acks::Leader)), (Offset(5), Offset(2)));
    let isr = Isr::new(&[ME], &[ME], 1);
    let leadership = Leadership { epoch: LeaderEpoch(4), isr, partition_epoch: PartitionEpoch(6) };
    assert_eq!(leader.bump_epoch(leadership, NOW), Step::default());
    assert_eq!((leader.epoch(), leader.high_watermark()), (LeaderEpoch(4), Offset(5)));
    assert_eq!(leader.local_appended(LogEnd(Offset(7)), NOW).advance, None);
    assert_eq!(leader.durability_changed(Durability::PageCache, NOW).advance, moved(5, 7));
}

#[test]
fn new_epoch_resets_follower_offsets() {
    let isr = Isr::new(&[ME, OTHER], &[ME, OTHER], 1);
    let mut leader = leader(Durability::PageCache, isr.clone(), ends(0, 5, 5));
    assert_eq!(leader.follower_fetched(OTHER, &at(5), NOW).unwrap().advance, moved(0, 5));
    let leadership = Leadership { epoch: LeaderEpoch(2), isr, partition_epoch: PartitionEpoch(6) };
    assert_eq!(leader.bump_epoch(leadership, NOW), Step::default());
    assert_eq!(leader.local_appended(LogEnd(Offset(9)), NOW).advance, None);
    assert_eq!(leader.epoch_start(), Offset(5));
    assert_eq!(leader.follower_fetched(OTHER, &at(8), NOW).unwrap().advance, moved(5, 8));
}

#[test]
fn caught_up_follower_is_proposed_and_joins_maximal_isr() {
    let mut leader = leader(Durability::PageCache, Isr::new(&[ME, OTHER], &[ME], 1), ends(0, 4, 4));
    assert_eq!(leader.high_watermark(), Offset(4));
    assert_eq!(proposed(&leader.follower_fetched(OTHER, &at(3), NOW).unwrap()), None);
    let step = leader.follower_fetched(OTHER, &at(4), NOW).unwrap();
    assert_eq!(proposed(&step), Some(vec![1, 2]));
    assert_eq!(step.propose.unwrap().isr, vec![(ME, None), (OTHER, Some(BrokerEpoch(7)))]);
    assert_eq!(leader.local_appended(LogEnd(Offset(6)), NOW).advance, None);
    // Only one proposal is pending at a time. The response is lost, so the leader retries.
    assert_eq!(proposed(&leader.follower_fetched(OTHER, &at(5), NOW).unwrap()), None);
    let again = leader.proposal_completed(PartitionEpoch(5), &ProposalResult::Unheard, NOW);
    assert_eq!(proposed(&again), Some(vec![1, 2]));
    // The first attempt was committed. The proposal stays pending until the metadata log confirms it.
    assert_eq!(leader.proposal_completed(PartitionEpoch(5), &ProposalResult::Outdated, NOW), Step::default());
    assert_eq!(leader.high_watermark(), Offset(5));
    let _ = leader.isr_changed(Isr::new(&[ME, OTHER], &[ME, OTHER], 1), PartitionEpoch(6), NOW);
    assert_eq!((leader.proposal(), leader.isr().len()), (None, 2));
}

#[test]
fn rejected_proposal_is_dropped_and_stale_response_is_ignored() {
    let mut leader = leader(Durability::PageCache, Isr::new(&[ME, OTHER], &[ME], 2), ends(0, 4, 4));
    assert_eq!(proposed(&leader.follower_fetched(OTHER, &at(4), NOW).unwrap()), Some(vec![1, 2]));
    assert_eq!(leader.high_watermark(), Offset(0), "a proposed member does not count towards the minimum");
    assert_eq!(leader.proposal_completed(PartitionEpoch(5), &ProposalResult::Refused, NOW), Step::default());
    assert_eq!((leader.isr().len(), leader.proposal()), (1, None));
    let written = ProposalResult::Written { partition_epoch: PartitionEpoch(6) };
    assert_eq!(leader.proposal_completed(PartitionEpoch(5), &written, NOW), Step::default());
    assert_eq!(leader.isr().len(), 1);
    assert_eq!(proposed(&leader.follower_fetched(OTHER, &at(4), NOW).unwrap()), Some(vec![1, 2]));
    // The ISR was below the minimum, so a config change not yet seen may keep another replica in the ELR.
    assert_eq!(leader.proposal_completed(PartitionEpoch(5), &written, NOW).advance, None);
    let both = Isr::new(&[ME, OTHER], &[ME, OTHER], 2);
    assert_eq!(leader.isr_changed(both, PartitionEpoch(6), NOW).advance, moved(0, 4));
    assert_eq!((leader.isr().len(), leader.partition_epoch()), (2, PartitionEpoch(6)));
}

#[test]
fn stale_metadata_does_not_override_controller_response() {
    let mut leader = leader(Durability::PageCache, Isr::new(&[ME, OTHER], &[ME], 1), ends(0, 4, 4));
    assert_eq!(proposed(&leader.follower_fetched(OTHER, &at(4), NOW).unwrap()), Some(vec![1, 2]));
    let written = ProposalResult::Written { partition_epoch: PartitionEpoch(6) };
    assert_eq!(leader.proposal_completed(PartitionEpoch(5), &written, NOW), Step::default());
    assert_eq!(leader.isr().len(), 2);
    let _ = leader.isr_changed(Isr::new(&[ME, OTHER], &[ME], 1), PartitionEpoch(5), NOW);
    assert_eq!((leader.isr().len(), leader.partition_epoch()), (2, PartitionEpoch(6)));
}

#[test]
fn follower_below_epoch_start_does_not_join_isr() {
    // The high watermark that this leader had as a follower is stale.
    let mut leader =
        leader(Durability::PageCache, Isr::new(&[ME, OTHER, THIRD], &[ME, OTHER], 1), ends(0, 8, 8));
    assert_eq!(leader.high_watermark(), Offset(0));
    assert_eq!(proposed(&leader.follower_fetched(THIRD, &at(2), NOW).unwrap()), None);
    assert_eq!(proposed(&leader.follower_fetched(THIRD, &at(8), NOW).unwrap()), Some(vec![1, 2, 3]));
}

#[test]
fn fenced_or_replaced_broker_does_not_join_isr() {
    let mut leader = leader(Durability::PageCache, Isr::new(&[ME, OTHER], &[ME], 1), ends(0, 4, 4));
    let fenced = Fetched { eligible: false, ..at(4) };
    assert_eq!(proposed(&leader.follower_fetched(OTHER, &fenced, NOW).unwrap()), None);
    let next = Fetched { broker: Some(BrokerEpoch(8)), ..at(2) };
    assert_eq!(leader.follower_fetched(OTHER, &next, NOW), Ok(Step::default()));
    assert_eq!(leader.follower_fetched(OTHER, &at(4), NOW), Err(FollowerFetchError::Replaced));
    assert_eq!(leader.follower_fetched(THIRD, &at(4), NOW), Err(FollowerFetchError::NotAReplica));
    // A fetch with the leader's own id is not from a follower.
    assert_eq!(leader.follower_fetched(ME, &at(4), NOW), Err(FollowerFetchError::NotAReplica));
}

#[test]
fn leader_is_isolated_when_no_in_sync_follower_fetches() {
    let after = Duration::from_secs(3);
    let mut led =
        leader(Durability::PageCache, Isr::new(&[ME, OTHER, THIRD], &[ME, OTHER, THIRD], 1), ends(0, 4, 4));
    assert!(!led.is_isolated(later(3000), after), "the timeout has not passed");
    assert!(led.is_isolated(later(3001), after));
    let _step = led.follower_fetched(OTHER, &at(1), later(3000)).unwrap();
    assert!(!led.is_isolated(later(6000), after), "one fetching follower is enough, even if it lags");
    assert!(led.is_isolated(later(6001), after));
    let only = leader(Durability::PageCache, Isr::new(&[ME, OTHER], &[ME], 1), ends(0, 4, 4));
    assert!(!only.is_isolated(later(9000), after), "the ISR has no followers");
}

#[test]
fn leader_is_followed_since_the_oldest_last_fetch_of_its_isr() {
    let all = [ME, OTHER, THIRD];
    let mut led = leader(Durability::PageCache, Isr::new(&all, &all, 1), ends(0, 4, 4));
    let _step = led.follower_fetched(OTHER, &at(4), later(100)).unwrap();
    assert_eq!(led.followed_since(later(900)), None, "one member has not fetched");
    let _step = led.follower_fetched(THIRD, &at(4), later(200)).unwrap();
    assert_eq!(led.followed_since(later(900)), Some(later(100)));
    let alone = |min| leader(Durability::PageCache, Isr::new(&all, &[ME], min), ends(0, 4, 4));
    assert_eq!(alone(1).followed_since(later(900)), Some(later(900)));
    assert_eq!(alone(2).followed_since(later(900)), None, "an eligible leader replica may lead");
}

#[test]
fn replicated_end_waits_for_a_proposed_member_and_advances_below_the_minimum() {
    let isr = Isr::new(&[ME, OTHER, THIRD], &[ME], 3);
    let mut led = leader(Durability::PageCache, isr, ends(0, 4, 4));
    assert_eq!(led.replicated_end(), Offset(4));
    assert_eq!(proposed(&led.follower_fetched(OTHER, &at(4), NOW).unwrap()), Some(vec![1, 2]));
    let _step = led.local_appended(LogEnd(Offset(6)), NOW);
    assert_eq!(led.replicated_end(), Offset(4));
    let _step = led.follower_fetched(OTHER, &at(6), NOW).unwrap();
    assert_eq!((led.replicated_end(), led.high_watermark()), (Offset(6), Offset(0)));
}

#[test]
fn leader_waits_for_joining_follower_until_it_stalls_or_is_fenced() {
    let mut leader = leader(Durability::PageCache, Isr::new(&[ME, OTHER], &[ME], 1), ends(0, 4, 4));
    assert_eq!(leader.follower_fetched(OTHER, &at(1), NOW).unwrap().advance, None);
    assert_eq!(leader.local_appended(LogEnd(Offset(6)), NOW).advance, moved(4, 6), "it is far behind");
    assert_eq!(leader.follower_fetched(OTHER, &at(4), later(1)).unwrap().advance, None);
    assert_eq!(
        leader.local_appended(LogEnd(Offset(9)), NOW).advance,
        None,
        "the follower has reached the log end of its previous fetch"
    );
    assert_eq!(proposed(&leader.follower_fetched(OTHER, &at(6), later(2)).unwrap()), Some(vec![1, 2]));
    assert_eq!(leader.proposal_completed(PartitionEpoch(5), &ProposalResult::Refused, NOW).advance, None);
    assert_eq!(leader.next_deadline(), Some(later(1_002)));
    assert_eq!(leader.clone().tick(later(1_001)).advance, None);
    assert_eq!(leader.clone().tick(later(1_002)).advance, moved(6, 9), "the follower has stalled");
    assert_eq!(leader.brokers_changed(|_, _| false, later(3)).advance, moved(6, 9));
}

#[test]
fn lagging_follower_is_removed_but_counts_until_metadata_confirms() {
    let isr = Isr::new(&[ME, OTHER, THIRD], &[ME, OTHER, THIRD], 1);
    let mut leader = leader(Durability::PageCache, isr, ends(0, 4, 4));
    let _ = leader.follower_fetched(OTHER, &at(4), NOW).unwrap();
    let _ = leader.follower_fetched(THIRD, &at(4), NOW).unwrap();
    let _ = leader.local_appended(LogEnd(Offset(8)), NOW);
    assert_eq!(leader.follower_fetched(OTHER, &at(8), later(29_000)).unwrap().advance, None);
    assert_eq!(proposed(&leader.tick(later(30_000))), None);
    // A follower that reaches the log end of its previous fetch was caught up at the time of that fetch.
    assert_eq!(proposed(&leader.tick(later(30_001))), Some(vec![1, 2]));
    assert_eq!(leader.high_watermark(), Offset(4));
    let written = ProposalResult::Written { partition_epoch: PartitionEpoch(6) };
    assert_eq!(leader.proposal_completed(PartitionEpoch(5), &written, later(30_002)).advance, None);
    let isr = Isr::new(&[ME, OTHER, THIRD], &[ME, OTHER], 1);
    assert_eq!(leader.isr_changed(isr, PartitionEpoch(6), later(30_003)).advance, moved(4, 8));
    // A follower at the log end stays in the ISR however long the partition is idle.
    assert_eq!(proposed(&leader.tick(later(3_000_000))), None);
}

#[test]
fn leader_is_idle_while_all_followers_are_caught_up() {
    assert!(
        alone(Durability::Durable, ends(0, 0, 4)).is_idle(),
        "a sole replica has no followers to wait for"
    );
    let isr = Isr::new(&[ME, OTHER, THIRD], &[ME, OTHER], 1);
    let mut leader = leader(Durability::PageCache, isr, ends(0, 4, 4));
    assert!(!leader.is_idle(), "no follower has fetched");
    let _ = leader.follower_fetched(OTHER, &at(4), NOW).unwrap();
    assert!(leader.is_idle());
    let _ = leader.local_appended(LogEnd(Offset(5)), NOW);
    assert!(!leader.is_idle(), "a follower in sync is behind");
    let _ = leader.follower_fetched(OTHER, &at(5), later(1)).unwrap();
    assert!(leader.is_idle());
    let _ = leader.follower_fetched(THIRD, &Fetched { eligible: false, ..at(5) }, later(2)).unwrap();
    assert!(leader.is_idle(), "the follower is not eligible");
    let _ = leader.brokers_changed(|_, _| true, later(3));
    assert!(!leader.is_idle(), "the wait for a joining follower has a deadline");
    assert_eq!(proposed(&leader.follower_fetched(THIRD, &at(5), later(4)).unwrap()), Some(vec![1, 2, 3]));
    assert!(leader.is_idle(), "the proposal is pending at the controller");
}

#[test]
fn low_watermark_is_lowest_log_start_of_live_replicas() {
    let isr = Isr::new(&[ME, OTHER], &[ME, OTHER], 1);
    let mut leader = leader(Durability::PageCache, isr, ends(3, 9, 9));
    assert_eq!(leader.low_watermark(|_| false), Some(Offset(3)));
    assert_eq!(leader.low_watermark(|_| true), None, "a follower has not fetched");
    let _ = leader.follower_fetched(OTHER, &Fetched { start: Offset(1), ..at(9) }, NOW).unwrap();
    assert_eq!(leader.low_watermark(|_| true), Some(Offset(1)));
    leader.start_moved(Offset(5));
    let _ = leader.follower_fetched(OTHER, &Fetched { start: Offset(5), ..at(9) }, NOW).unwrap();
    assert_eq!(leader.low_watermark(|_| true), Some(Offset(5)));
}

/// Appends and fsyncs one record every 100 ms for a minute. The follower fetches each, and reports
/// `durable_at` of that offset. Returns the leader and its last proposal.
fn under_load(isr: &[BrokerId], durable_at: impl Fn(i64) -> i64) -> (Leader, Option<Vec<i32>>) {
    let (mut leader, mut last) =
        (leader(Durability::Durable, Isr::new(&[ME, OTHER], isr, 1), ends(0, 9, 9)), None);
    for end in 10..610 {
        let now = later(end as u64 * 100 - 1000);
        _ = leader.local_appended(LogEnd(Offset(end)), now);
        _ = leader.local_synced(DurableEnd(Offset(end)), now);
        let fetched = Fetched { durable: Offset(durable_at(end - 1)), ..at(end - 1) };
        let step = leader.follower_fetched(OTHER, &fetched, now).unwrap().then(leader.tick(now));
        last = proposed(&step).or(last);
    }
    (leader, last)
}

#[test]
fn follower_that_fetches_ahead_of_its_fsyncs_stays_in_sync_and_counts_with_its_durable_end() {
    let (leader, proposal) = under_load(&[ME, OTHER], |from| from - 3);
    assert_eq!((leader.high_watermark(), proposal), (Offset(605), None));
}

#[test]
fn follower_whose_disk_hangs_leaves_the_isr_and_does_not_join_it_although_it_fetches() {
    let (member, proposal) = under_load(&[ME, OTHER], |_| 9);
    assert_eq!((member.high_watermark(), proposal), (Offset(9), Some(vec![1])));
    let (outside, proposal) = under_load(&[ME], |_| 8);
    assert_eq!((outside.high_watermark(), proposal), (Offset(609), None));
}
