//! Tests for the differences between UpdateFeatures versions.

use super::*;

#[test]
fn direction_comes_from_allow_downgrade_or_upgrade_type() {
    let reported = |version, allow_downgrade, upgrade_type| {
        let update = FeatureUpdateKey { allow_downgrade, upgrade_type, ..FeatureUpdateKey::default() };
        direction(version, &update)
    };
    let (up, down) = (Some(Direction::Up), Some(Direction::Down));
    assert_eq!((reported(0, false, 1), reported(0, true, 1)), (up, down));
    assert_eq!([1, 2, 3, 0, 4].map(|kind| reported(1, false, kind)), [up, down, down, None, None]);
}

#[test]
fn per_feature_results_exist_up_to_version_1_and_errors_are_top_level() {
    let names = || vec!["a".to_owned(), "b".to_owned()];
    for (version, lines) in [(0, 2), (1, 2), (2, 0)] {
        let done = response(version, names(), Ok(()));
        assert_eq!((done.error_code, done.error_message, done.results.len()), (0, None, lines));
    }
    let rejected = |reason| {
        let rejection = ApiError { reason, message: "No.".to_owned() };
        let reported = response(1, names(), Err(rejection));
        assert!(reported.results.is_empty());
        (reported.error_code, reported.error_message.unwrap())
    };
    assert_eq!(rejected(Reason::NotController), (41, "No.".to_owned()));
    let (code, message) = rejected(Reason::InvalidUpdateVersion);
    assert_eq!(code, 95);
    assert!(message.ends_with("had an error: No."), "{message}");
}
