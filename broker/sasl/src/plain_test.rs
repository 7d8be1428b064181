//! Tests of the PLAIN mechanism and its error messages.

use crate::fixture_test::*;
use crate::*;
use model::security::SaslMechanism;

fn step(message: &[u8]) -> ServerStep {
    let mut users = Users::default();
    users.plain.insert("tim".to_owned(), secret("tanstaaftanstaaf"));
    users.plain.insert("Kurt".to_owned(), secret("xipj3plmq"));
    SaslServer::new(SaslMechanism::Plain, &[0; 32]).step(message, &users, NOW_MS)
}

#[test]
fn example_of_rfc_4616_logs_in() {
    let credentials =
        ClientCredentials::Plain { user: "tim".to_owned(), password: secret("tanstaaftanstaaf") };
    let (_, message) = SaslClient::start(&credentials, &[0; 32]);
    assert_eq!(message, b"\0tim\0tanstaaftanstaaf");
    let done = ServerStep::Done { response: Vec::new(), login: Login::with_password("tim") };
    assert_eq!(step(&message), done);
    assert_eq!(step(b"tim\0tim\0tanstaaftanstaaf"), done);
}

#[test]
fn cve_2017_12610_plain_user_cannot_act_as_another() {
    let failure = failure(step(b"tim\0Kurt\0xipj3plmq"));
    assert_eq!((failure.cause, failure.user.as_deref()), (Cause::AuthorizationId, Some("Kurt")));
}

/// The time itself is left to `subtle`. This covers the inputs that a comparison of prefixes gets wrong.
#[test]
fn cve_2021_38153_partly_right_passwords_fail_like_unknown_users() {
    let unknown = failure(step(b"\0tom\0tanstaaftanstaaf"));
    assert_eq!(unknown.cause, Cause::UnknownUser);
    for password in ["t", "tanstaaftanstaa", "tanstaaftanstaaf1", "Tanstaaftanstaaf", "tanstaaftanstaaF"] {
        let wrong = failure(step(format!("\0tim\0{password}").as_bytes()));
        assert_eq!(wrong.cause, Cause::WrongPassword);
        assert_eq!(wrong.client_message(false), unknown.client_message(false));
    }
}

#[test]
fn failures_have_kafkas_messages() {
    for (message, expected) in [
        ("\0tim\0x", "Authentication failed: Invalid username or password"),
        ("\0\0x", "Authentication failed: username not specified"),
        ("\0tim\0", "Authentication failed: password not specified"),
        ("", "Invalid SASL/PLAIN response: expected 3 tokens, got 1"),
        ("\0tim\0x\0\0\0", "Invalid SASL/PLAIN response: expected 3 tokens, got 4"),
    ] {
        assert_eq!(failure(step(message.as_bytes())).client_message(false), expected);
    }
}

#[test]
fn empty_password_never_matches() {
    assert_eq!(plain::verify_password(Some(&secret("")), ""), Err(Cause::EmptyPassword));
    assert_eq!(plain::verify_password(None, ""), Err(Cause::EmptyPassword));
}

#[test]
fn cve_2022_34917_long_messages_are_rejected_and_long_names_are_cut() {
    let message = |length| format!("\0{}\0x", "é".repeat(length)).into_bytes();
    assert_eq!(failure(step(&message(MESSAGE_BYTES_MAX))).cause, Cause::Malformed("it is too long"));
    assert_eq!(failure(step(&message(1000))).user, Some("é".repeat(256)));
}
