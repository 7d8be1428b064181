//! Tests responses that contain several different error codes.

use super::*;

#[test]
fn the_error_that_decides_is_returned() {
    use ErrorCode as E;
    let combined = |codes: &[E]| outcome(codes.iter().map(|code| *code as i16), None);
    assert_eq!(combined(&[E::None, E::None]), Response::Done(None));
    assert_eq!(combined(&[]), Response::Error(E::UnknownServerError));
    for (lesser, decisive) in [
        (E::None, E::OperationNotAttempted),
        (E::OperationNotAttempted, E::UnknownTopicOrPartition),
        (E::UnknownTopicOrPartition, E::TopicAuthorizationFailed),
    ] {
        assert_eq!(combined(&[lesser, decisive]), Response::Error(decisive));
        assert_eq!(combined(&[decisive, lesser]), Response::Error(decisive));
    }
}
