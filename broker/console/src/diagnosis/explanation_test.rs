//! Tests that a leader change names the right broker and warns of its consequence.

use super::*;

#[test]
fn leader_change_names_the_broker_that_caused_it() {
    use PartitionCause::*;
    for (from, to, cause, is_unclean, text, tone) in [
        (Some(1), Some(2), Fenced, false, "Broker 1 was fenced.", "warn"),
        (Some(1), Some(2), Preferred, false, "Broker 2 is the preferred leader.", ""),
        (Some(1), None, ShutDown, false, "Broker 1 is shutting down. No other replica can lead.", "bad"),
        (None, Some(2), ReplicaAvailable, false, "The replica of broker 2 became available.", "ok"),
        (
            Some(1),
            Some(2),
            Fenced,
            true,
            "Broker 1 was fenced. The election was unclean, so committed records may be lost.",
            "bad",
        ),
    ] {
        let explained = explain(&Change::LeaderChanged { from, to, cause, is_unclean });
        assert_eq!((&*explained.cause, explained.tone), (text, tone));
    }
}
