//! A slow request and a failed one both violate the invariant.

use crate::checkers::support::history_builder::HistoryBuilder;
use crate::checkers::{Probed, Seen};

#[test]
fn a_request_must_be_served_within_the_limit() {
    let fine = Probed { client: "q1", request: "fetch", took_ms: 1000, limit_ms: 1000, served: true };
    let assert_violations = |probed: Probed<'_>, expected: &[&str]| {
        HistoryBuilder::topic(true).seen(&Seen::Probed(&probed)).assert_violations(expected);
    };
    assert_violations(fine, &[]);
    assert_violations(Probed { took_ms: 1001, ..fine }, &["isolation"]);
    assert_violations(Probed { took_ms: 1, served: false, ..fine }, &["isolation"]);
}
