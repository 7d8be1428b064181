//! Tests that `one_record` reports two records at one offset, and records that were never sent.

use super::OneRecord;
use crate::checkers::Checkers;
use crate::checkers::support::history_builder::{Forge, in_sync};
use ::runtime::{Event, Fence};

#[test]
fn an_offset_given_twice_is_noticed() {
    Forge::topic(true).acked(1, &[1], 0).acked(2, &[1], 0).fires(&["one_record"]);
}

#[test]
fn a_record_that_differs_from_the_one_read_before_is_noticed() {
    Forge::topic(true)
        .acked(1, &[1], -1)
        .acked(1, &[2], -1)
        .read("c1", 0, &[(0, 1)], 1)
        .read("c2", 0, &[(0, 2)], 1)
        .fires(&["one_record"]);
}

#[test]
fn a_record_that_nobody_sent_is_noticed() {
    Forge::topic(true).read("c1", 0, &[(0, 9)], 1).fires(&["one_record"]);
}

#[test]
fn page_cache_may_give_lost_offsets_to_others_after_a_power_cut() {
    Forge::topic(false).acked(1, &[1], 0).power_lost().acked(1, &[2], 0).fires(&[]);
    Forge::topic(true).acked(1, &[1], 0).power_lost().acked(1, &[2], 0).fires(&["one_record"]);
}

#[test]
fn a_deposed_leader_may_tell_of_what_the_others_have_lost() {
    let told_again = || {
        let forge = Forge::with(Checkers::only(OneRecord::default())).created(false, 2);
        let lost = forge.event(in_sync(0, &[1])).acked(1, &[1], 0).power_lost();
        lost.read("c1", 0, &[(0, 1)], 1)
    };
    told_again().acked(2, &[1], 0).fires(&[]);
    told_again().acked(2, &[1], 0).acked(3, &[1], 0).fires(&["one_record"]);
    // This also holds after the other replicas have reused the offset.
    told_again().acked(2, &[1], 0).read("c1", 0, &[(0, 1)], 1).fires(&[]);
}

#[test]
fn a_deposed_leader_may_be_the_first_to_tell_of_what_the_others_have_lost() {
    let told = || {
        let forge = Forge::with(Checkers::only(OneRecord::default())).created(false, 2);
        let lost = forge.event(in_sync(0, &[1])).acked(1, &[1], -1).power_lost();
        lost.acked(2, &[1], 0).read("c1", 0, &[(0, 1)], 1)
    };
    told().fires(&[]);
    told().acked(3, &[1], 0).fires(&["one_record"]);
}

#[test]
fn page_cache_may_lose_with_a_failing_disk_what_it_may_with_the_power() {
    let fenced = |durable, why| {
        let forge = Forge::with(Checkers::only(OneRecord::default())).created(durable, 2);
        forge.event(in_sync(0, &[1])).acked(1, &[1], 0).event(Event::Fenced(why)).acked(2, &[1], 0)
    };
    fenced(false, Fence::SyncFailed).fires(&[]);
    fenced(false, Fence::WriteFailed).fires(&[]);
    fenced(false, Fence::Displaced).fires(&["one_record"]);
    fenced(true, Fence::SyncFailed).fires(&["one_record"]);
}
