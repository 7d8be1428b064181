//! Offsets that expire on time, early and never.

use super::*;
use crate::checkers::support::history_builder::HistoryBuilder;

#[test]
fn offset_expires_on_time() {
    let fetched = |retention_ms, after_s, found| {
        HistoryBuilder::topic(true)
            .audited(1, Observation::OffsetCommitted { group: "g".into(), retention_ms })
            .later(after_s)
            .audited(1, Observation::OffsetFetched { group: "g".into(), found })
    };
    fetched(Some(5_000), 6, false).assert_violations(&[]);
    fetched(Some(5_000), 1_000, true).assert_violations(&[]);
    fetched(Some(5_000), 4, false).assert_violations(&["offset_expiry"]);
    fetched(Some(5_000), 2_000, true).assert_violations(&["offset_expiry"]);
    fetched(None, 2_000, false).assert_violations(&["offset_expiry"]);
}
