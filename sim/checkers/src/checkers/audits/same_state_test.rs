//! A difference that the harness has found is a violation, whatever faults came before.

use super::*;
use crate::checkers::support::history_builder::HistoryBuilder;

#[test]
fn difference_is_reported_after_a_power_loss() {
    let differs =
        Observation::StateDiffers("only after the restart, group g has the offset 2 for t-0".into());
    HistoryBuilder::topic(true).power_lost().audited(10, differs).assert_violations(&["same_state"]);
}
