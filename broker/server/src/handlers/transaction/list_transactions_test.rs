//! Tests for the filters of ListTransactions.

use super::*;

#[test]
fn pattern_must_match_whole_id() {
    let pattern = compile("orders-[0-9]+|audit").unwrap();
    let matches = ["orders-12", "audit", "orders-12x", "my-audit"].map(|id| pattern.is_match(id));
    assert_eq!(matches, [true, true, false, false]);
}

#[test]
fn invalid_or_large_pattern_is_rejected() {
    for pattern in ["(", "a)(b", "(a{1000}){1000}", &"a".repeat(PATTERN_BYTES_MAX + 1)] {
        assert_eq!(compile(pattern).err(), Some(ErrorCode::InvalidRegularExpression), "{pattern:.20}");
    }
}

#[test]
fn unknown_states_are_reported_and_match_nothing() {
    let of = |states: &[&str]| {
        let state_filters = states.iter().map(ToString::to_string).collect();
        let (filter, unknown) = filter(ListTransactionsRequest { state_filters, ..Default::default() });
        assert_eq!(filter.duration_ms, None);
        (filter.states, unknown)
    };
    assert_eq!(of(&[]), (None, vec![]));
    assert_eq!(of(&["ongoing"]), (Some([].into()), vec!["ongoing".to_owned()]));
    assert_eq!(of(&["Ongoing", "Ongoing"]), (Some([TransactionState::Ongoing].into()), vec![]));
}
