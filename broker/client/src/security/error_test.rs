//! Tests how the cause of a failed login or certificate check is added to a message.

use super::*;
use crate::consumer::{ConsumeError, ConsumeErrorKind};

#[test]
fn cause_replaces_text_of_code_or_follows_other_message() {
    let cause = AuthenticationError("the certificate is not trusted".to_owned());
    let trouble = ConsumeErrorKind::Refused(cause.code());
    let error = ConsumeError { topic: "t".to_owned(), partition: 0, offset: 5, trouble };
    assert_eq!(cause.explain(&error.to_string()), "t-0 at offset 5: the certificate is not trusted");
    assert_eq!(cause.explain("timed out"), "timed out; the certificate is not trusted");
    assert_eq!(cause.explain("b:1: the certificate is not trusted"), "b:1: the certificate is not trusted");
}
