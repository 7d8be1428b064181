//! Tests of the `stable_offsets` checker.

use super::super::builder::{data, marker, read, run, tp};
use super::*;

fn ends(stable: i64, high_watermark: i64) -> Observed {
    Observed::Read(Read { ends: Some((stable, high_watermark)), ..read("t", 0, &[]) })
}

#[test]
fn last_stable_offset_stays_below_an_open_transaction() {
    let listed = |stable| run().began(1, 0).wrote(1, "t", 3).saw(Observed::StableOffset(tp("t"), stable));
    listed(3).committed(1).assert_violations(&[]);
    listed(4).committed(1).assert_violations(&["stable_offsets"]);
    // The transaction may have timed out.
    listed(4).requested(1, Unsequenced::Commit).assert_violations(&[]);
}

#[test]
fn only_an_open_transaction_holds_the_last_stable_offset_back() {
    let held = |stable, high_watermark| {
        let written = run().began(1, 0).wrote(1, "t", 0).wrote(1, "t", 1);
        written.saw(ends(stable, high_watermark)).has_log("t", &[data(1, 0), data(1, 1), marker(1, 2, false)])
    };
    held(0, 2).assert_violations(&[]);
    held(3, 3).assert_violations(&[]);
    held(0, 3).assert_violations(&["stable_offsets"]);
    held(1, 2).assert_violations(&["stable_offsets"]);
    held(3, 2).assert_violations(&["stable_offsets"]);
}

#[test]
fn every_transaction_ends() {
    run().began(1, 0).wrote(1, "t", 0).has_log("t", &[data(1, 0)]).assert_violations(&["stable_offsets"]);
    run()
        .saw(Observed::Unfinished("id is still in state Ongoing".into()))
        .assert_violations(&["stable_offsets"]);
}

#[test]
fn a_batch_keeps_its_own_marker() {
    let ended_in = |epoch| {
        let mut end = marker(1, 1, false);
        end.producer.epoch = epoch;
        run().began(1, 0).wrote(1, "t", 0).has_log("t", &[data(1, 0), end])
    };
    ended_in(1).assert_violations(&[]);
    ended_in(2).assert_violations(&["stable_offsets"]);
}
