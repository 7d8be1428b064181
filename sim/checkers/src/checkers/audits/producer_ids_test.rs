//! Producer IDs that are reused, expire early or never expire.

use super::*;
use crate::checkers::support::history_builder::HistoryBuilder;

#[test]
fn id_is_assigned_once() {
    let first = || HistoryBuilder::topic(true).audited(1, Observation::ProducerId(7));
    first().audited(1, Observation::ProducerId(8)).assert_violations(&[]);
    first().audited(1, Observation::ProducerId(7)).assert_violations(&["producer_ids"]);
}

#[test]
fn producer_expires_on_time() {
    let described = |expired, after_s, ids: &[i64]| {
        HistoryBuilder::topic(true)
            .audited(1, Observation::ProducerWrote { id: 7, expired })
            .later(after_s)
            .audited(1, Observation::Producers(ids.to_vec()))
    };
    described(false, 2_000, &[7]).assert_violations(&[]);
    described(false, 1, &[]).assert_violations(&["producer_ids"]);
    described(true, 1_000, &[7]).assert_violations(&[]);
    described(true, 2_000, &[7]).assert_violations(&["producer_ids"]);
}
