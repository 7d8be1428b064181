//! An unexpected response is a violation, unless a fault may explain it.

use super::*;
use crate::checkers::support::history_builder::HistoryBuilder;

#[test]
fn unexpected_response_is_reported_only_without_faults() {
    let unexpected = || Observation::Unexpected("a retry: offset 4 instead of 3".into());
    HistoryBuilder::topic(true).audited(10, unexpected()).assert_violations(&["responses"]);
    HistoryBuilder::topic(true).power_lost().audited(10, unexpected()).assert_violations(&[]);
}
