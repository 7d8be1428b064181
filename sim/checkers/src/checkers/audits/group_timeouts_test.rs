//! Members that are removed on time, too early and too late.

use super::*;
use crate::checkers::support::history_builder::HistoryBuilder;

fn ended(ending: Ending) -> Observation {
    Observation::Rebalance(Rebalance {
        group: "g".into(),
        omission: Omission::Rejoin,
        timeout_ms: 2_000,
        ending,
    })
}

#[test]
fn member_is_removed_at_its_timeout() {
    let fires = ["group_timeouts"];
    HistoryBuilder::topic(true).audited(2_100, ended(Ending::Alone)).assert_violations(&[]);
    HistoryBuilder::topic(true).audited(1_900, ended(Ending::Alone)).assert_violations(&fires);
    HistoryBuilder::topic(true).audited(9_000, ended(Ending::Waiting)).assert_violations(&fires);
    HistoryBuilder::topic(true).audited(2_100, ended(Ending::Removed)).assert_violations(&fires);
}

#[test]
fn fault_may_delay_the_removal_but_not_hasten_it() {
    let faulty = || HistoryBuilder::topic(true).power_lost();
    faulty().audited(9_000, ended(Ending::Waiting)).assert_violations(&[]);
    faulty().audited(1_900, ended(Ending::Alone)).assert_violations(&["group_timeouts"]);
}
