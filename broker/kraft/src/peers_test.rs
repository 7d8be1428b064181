//! Tests of the warning about a voter of another cluster.

use super::*;

#[test]
fn cluster_id_mismatch_warning_is_rate_limited() {
    let mut warning = ClusterIdWarning::default();
    let at = |seconds| Instant::default() + Duration::from_secs(seconds);
    let other = InvalidResponse::Rejected(ErrorCode::InconsistentClusterId);
    assert!(!warning.is_due(at(1), InvalidResponse::Partition));
    assert!(!warning.is_due(at(1), InvalidResponse::Rejected(ErrorCode::InvalidVoterKey)));
    for (seconds, due) in [(1, true), (2, false), (30, false), (31, true), (32, false), (90, true)] {
        assert_eq!(warning.is_due(at(seconds), other), due, "{seconds}");
    }
}
