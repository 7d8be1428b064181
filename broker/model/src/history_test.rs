//! Tests of the comparison and the text form of histories.

use super::*;

#[test]
fn generations_are_compared_only_within_one_identity() {
    let (first, other) = (History::begin(1, 2), History::begin(3, 4));
    assert_eq!(first.compare(first), Descent::Same);
    assert_eq!(first.compare(first.next()), Descent::Behind);
    assert_eq!(first.next().compare(first), Descent::Ahead);
    assert_eq!(first.compare(other), Descent::Other);
    assert_eq!(first.next().compare(other), Descent::Other);
}

#[test]
fn the_text_form_is_read_back() {
    let history = History::begin(u64::MAX, 7).next();
    assert_eq!(history.to_string().parse(), Ok(history));
    for text in [String::new(), history.id.to_string(), format!("{}:-1", history.id), "x:1".to_owned()] {
        assert_eq!(text.parse::<History>(), Err(HistoryError), "{text}");
    }
}
