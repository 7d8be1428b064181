//! Work that the harness has waited for in vain is a violation.

use super::*;
use crate::checkers::support::history_builder::HistoryBuilder;

#[test]
fn overdue_work_is_reported() {
    let overdue = Observation::Overdue("the abandoned group g is Stable".into());
    HistoryBuilder::topic(true).audited(60_000, overdue).assert_violations(&["periodic_work"]);
}
