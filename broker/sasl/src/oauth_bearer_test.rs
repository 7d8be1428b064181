//! Tests of OAUTHBEARER's messages.

use crate::fixture_test::*;
use crate::*;
use model::security::SaslMechanism;

/// Sends a message in which `|` stands for the separator and `TOKEN` for a valid token.
fn step(message: &str) -> ServerStep {
    let message = message.replace('|', "\x01").replace("TOKEN", &sign(&claims()));
    let users = Users { jwks: jwks(), ..Users::default() };
    SaslServer::new(SaslMechanism::OAuthBearer, &[0; 32]).step(message.as_bytes(), &users, NOW_MS)
}

#[test]
fn valid_token_gives_its_subject_and_expiry() {
    let login = Login { user: "alice".to_owned(), token: None, expires_ms: Some(2_000_000) };
    let credentials = ClientCredentials::OAuthBearer { token: secret(&sign(&claims())) };
    assert_eq!(log_in(&Users::example(), &credentials), Ok(login.clone()));
    // The first has the form of the example in RFC 7628, section 4.1.
    for message in
        ["n,a=alice,|host=server.example.com|port=143|auth=Bearer TOKEN||", "n,,|auth=bearer  TOKEN|x=a=b||"]
    {
        assert_eq!(step(message), ServerStep::Done { response: Vec::new(), login: login.clone() });
    }
}

#[test]
fn cve_2017_12610_bearer_cannot_act_as_another_user() {
    let failure = failure(step("n,a=admin,|auth=Bearer TOKEN||"));
    assert_eq!((failure.cause, failure.user.as_deref()), (Cause::AuthorizationId, Some("alice")));
}

#[test]
fn invalid_token_is_rejected_with_a_challenge_and_gets_no_second_attempt() {
    let users = Users::example();
    let mut server = SaslServer::new(SaslMechanism::OAuthBearer, &[0; 32]);
    let (mut client, first) =
        SaslClient::start(&ClientCredentials::OAuthBearer { token: secret("a.b") }, &[0; 32]);
    let error = r#"{"status":"invalid_token"}"#;
    assert_eq!(server.step(&first, &users, NOW_MS), ServerStep::Challenge(error.into()));
    let pending = server.pending_failure().unwrap().clone();
    assert!(matches!(pending.cause, Cause::BearerToken(JwtError::Malformed(_))));
    assert_eq!(pending.client_message(false), error);

    assert_eq!(client.step(error.as_bytes()), Ok(ClientStep::Send(vec![1])));
    assert_eq!(client.step(b""), Err(ClientError::Rejected(error.to_owned())));
    let valid = super::message(&secret(&sign(&claims())));
    assert_eq!(failure(server.step(valid.as_bytes(), &users, NOW_MS)), pending);
}

#[test]
fn malformed_messages_fail_at_once() {
    for message in [
        "",
        "|",
        "n,,||",
        "n,,|auth=Bearer TOKEN|",
        "n,,auth=Bearer TOKEN||",
        "y,,|auth=Bearer TOKEN||",
        "n,,|auth=Basic TOKEN||",
        "n,,|auth=Bearer ||",
        "n,,|auth=Bearer TOKEN x||",
        "n,,|auth=Bearer TOKEN|auth=Bearer TOKEN||",
        "n,,|auth=Bearer TOKEN|k1=v||",
        "n,,|host=x||",
    ] {
        assert!(matches!(failure(step(message)).cause, Cause::Malformed(_)), "{message}");
    }
}
