//! The periods in which time limits apply.

use super::*;
use crate::checkers::quorum::committed::METADATA;
use crate::checkers::support::faults::RECOVERY;
use crate::time::MILLISECOND;
use model::{LeaderEpoch, Offset};

const LATER: Instant = Instant(Duration::from_secs(60).as_nanos() as u64);

fn limited(key: &str, bytes: u64, latency_us: u64) -> Conditions {
    let configs = BTreeMap::from([(key.to_owned(), bytes.to_string())]);
    Conditions { configs, ..Conditions::default() }.with_fetch_limits(latency_us)
}

#[test]
fn only_tight_limits_apply_between_a_fault_and_the_recovery() {
    for may_recover_slowly in [false, true] {
        let mut run = Conditions { may_recover_slowly, ..Conditions::default() };
        assert!(run.is_timed_since(START));
        run.faults.packet_lost(START + MILLISECOND);
        assert!(run.undisturbed_since(LATER));
        assert_eq!(run.is_timed_since(LATER), !may_recover_slowly);
        run.recovered(LATER);
        assert!(run.is_timed_since(LATER));
    }
}

#[test]
fn replication_is_slow_only_with_small_responses_and_a_high_latency() {
    for (bytes, latency_us, is_slow) in [(1, 50_000, true), (1, 100, false), (1 << 20, 50_000, false)] {
        let mut run = limited("replica.fetch.response.max.bytes", bytes, latency_us);
        assert_eq!(run.undisturbed_since(LATER), !is_slow);
        run.observe(LATER, &Seen::Note(&Note::ReadAll { round: 1 }));
        assert!(run.undisturbed_since(LATER + RECOVERY));
    }
}

#[test]
fn slow_snapshot_download_is_a_fault_until_the_node_has_reached_the_leaders_log() {
    let (partition, epoch) = (METADATA, LeaderEpoch(0));
    let installed = |end| Event::SnapshotInstalled { partition, end: Offset(end), epoch };
    for (bytes, is_slow) in [(1, true), (1_024, false)] {
        let mut run = limited("controller.quorum.fetch.snapshot.max.bytes", bytes, 100);
        for (broker, event, is_behind) in [
            (1, installed(20), false),
            (1, Event::BecameLeader { partition, epoch }, false),
            (2, installed(10), true),
            (2, installed(19), true),
            (2, installed(20), false),
        ] {
            run.observe(START, &Seen::Event { broker: BrokerId(broker), event: &event });
            assert_eq!(run.faults.any_since(LATER), is_slow && is_behind, "{event:?}");
        }
    }
}
