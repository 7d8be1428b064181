//! Tests that `replayed_state` reports a difference, also after a fault.

use super::*;
use crate::checkers::Checkers;
use crate::checkers::support::history_builder::{HistoryBuilder, T0};
use runtime::ReplayCheck;

#[test]
fn only_a_difference_is_reported() {
    for (result, fires) in [(Ok(()), &[][..]), (Err("epoch".to_owned()), &["replayed_state"])] {
        let check =
            ReplayCheck { owner: StateOwner::Groups, partition: T0, source: ReplaySource::Log, result };
        let history = HistoryBuilder::with(Checkers::only(ReplayedState)).power_lost();
        let event = &Event::ReplayChecked(Box::new(check));
        history.event(event.clone()).assert_violations(fires);
    }
}
