//! Tests of SCRAM and of logins with delegation tokens.

use super::*;
use crate::encoding::{base64, from_base64};
use crate::fixture_test::{self, *};
use crate::*;
use model::security::ScramMechanism::{self, Sha256, Sha512};
use model::security::{KafkaPrincipal, SaslMechanism};

fn server() -> SaslServer {
    SaslServer::with_nonce(SaslMechanism::Scram(Sha256), SERVER_NONCE.to_owned())
}

fn client(password: &str) -> SaslClient {
    SaslClient::with_nonce(&scram_login(Sha256, "user", password, false), CLIENT_NONCE.to_owned()).0
}

/// Sends the RFC's first message, and then a final message with a right proof.
fn finish_with(without_proof: &str) -> ServerStep {
    let (users, mut server) = (Users::example(), server());
    server.step(CLIENT_FIRST.as_bytes(), &users, NOW_MS);
    let salted = salted_password(Sha256, "pencil", &from_base64(SALT).unwrap(), 4096);
    let auth_message = format!("{},{SERVER_FIRST},{without_proof}", &CLIENT_FIRST[3..]);
    let proof = base64(&keys::proof(Sha256, salted.expose(), &auth_message));
    server.step(format!("{without_proof},p={proof}").as_bytes(), &users, NOW_MS)
}

#[test]
fn server_follows_the_example_of_rfc_7677() {
    let (users, mut server) = (Users::example(), server());
    assert_eq!(
        server.step(CLIENT_FIRST.as_bytes(), &users, NOW_MS),
        ServerStep::Challenge(SERVER_FIRST.into())
    );
    let done = ServerStep::Done { response: SERVER_FINAL.into(), login: Login::with_password("user") };
    assert_eq!(server.step(CLIENT_FINAL.as_bytes(), &users, NOW_MS), done);
    failure(server.step(CLIENT_FINAL.as_bytes(), &users, NOW_MS));
}

#[test]
fn client_follows_the_example_of_rfc_7677() {
    let credentials = scram_login(Sha256, "user", "pencil", false);
    let (mut client, first) = SaslClient::with_nonce(&credentials, CLIENT_NONCE.to_owned());
    assert_eq!(first, CLIENT_FIRST.as_bytes());
    assert_eq!(client.step(SERVER_FIRST.as_bytes()), Ok(ClientStep::Send(CLIENT_FINAL.into())));
    assert_eq!(client.step(SERVER_FINAL.as_bytes()), Ok(ClientStep::Done));
}

#[test]
fn cve_2024_56128_final_nonce_must_be_the_servers() {
    let nonce = format!("{CLIENT_NONCE}{SERVER_NONCE}");
    assert!(matches!(finish_with(&format!("c=biws,r={nonce}")), ServerStep::Done { .. }));
    for wrong in [CLIENT_NONCE, SERVER_NONCE, &format!("x{nonce}"), &format!("{nonce}x")] {
        assert_eq!(failure(finish_with(&format!("c=biws,r={wrong}"))).cause, Cause::WrongNonce);
    }
}

#[test]
fn old_librdkafka_may_repeat_its_nonce_once() {
    let finish = |nonces: &[&str]| finish_with(&format!("c=biws,r={}", nonces.concat()));
    let (client, server) = (CLIENT_NONCE, SERVER_NONCE);
    assert!(matches!(finish(&[client, client, server]), ServerStep::Done { .. }));
    for wrong in [&[client, client][..], &[client, client, "x"], &[client, client, client, server]] {
        assert_eq!(failure(finish(wrong)).cause, Cause::WrongNonce);
    }
}

#[test]
fn cve_2017_12610_scram_user_cannot_act_as_another() {
    let users = Users::example();
    let first = |message: &str| server().step(message.as_bytes(), &users, NOW_MS);
    assert_eq!(failure(first("n,a=admin,n=user,r=x")).cause, Cause::AuthorizationId);
    assert_eq!(failure(first("n,a=admin,n=unknown,r=x")).cause, Cause::AuthorizationId);
    assert_eq!(failure(first("n,a=owner,n=token-1,r=x,tokenauth=true")).cause, Cause::AuthorizationId);
    assert!(matches!(first("n,a=user,n=user,r=x"), ServerStep::Challenge(_)));
}

#[test]
fn malformed_first_messages_fail() {
    let long = format!("n,,n=user,r={}", "x".repeat(16 << 10));
    for message in
        ["", "y,,n=a,r=x", "p=tls-unique,,n=a,r=x", "n,,n=,r=x", "n,,n=a=b,r=x", "n,,n=a,r=", &long]
    {
        let step = server().step(message.as_bytes(), &Users::default(), NOW_MS);
        assert!(matches!(failure(step).cause, Cause::Malformed(_)), "{message}");
    }
}

#[test]
fn unknown_user_looks_like_a_wrong_password() {
    let users = Users::example();
    let first_salt = |message: String| match server().step(message.as_bytes(), &users, NOW_MS) {
        ServerStep::Challenge(challenge) => {
            let first = messages::ServerFirst::parse(str::from_utf8(&challenge).unwrap()).unwrap();
            assert_eq!(first.iterations, 4096);
            String::from_utf8(first.salt).unwrap()
        }
        other => panic!("{other:?}"),
    };
    let salt = |user: &str| first_salt(format!("n,,n={user},r=x"));
    assert_ne!(salt("a"), first_salt("n,,n=a,r=x,tokenauth=true".to_owned()));
    assert_eq!(salt("a"), salt("a"));
    assert_ne!(salt("a"), salt("b"));
    assert!(salt("a").len() > 20 && salt("a").chars().all(|digit| digit.is_digit(36)));

    for (user, cause) in [("user", Cause::WrongPassword), ("unknown", Cause::UnknownUser)] {
        let failure = log_in(&users, &scram_login(Sha512, user, "pen", false)).unwrap_err();
        assert_eq!(
            failure.client_message(true),
            "Authentication failed during re-authentication due to invalid credentials with SASL mechanism \
             SCRAM-SHA-512"
        );
        assert_eq!((failure.cause, failure.user.as_deref()), (cause, Some(user)));
    }
}

#[test]
fn credential_that_changes_during_the_exchange_stops_working() {
    let mut changed = Users::default();
    changed.add("user", "pen");
    for (later, cause) in [(Users::default(), Cause::UnknownUser), (changed, Cause::WrongPassword)] {
        let mut server = server();
        server.step(CLIENT_FIRST.as_bytes(), &Users::example(), NOW_MS);
        assert_eq!(failure(server.step(CLIENT_FINAL.as_bytes(), &later, NOW_MS)).cause, cause);
    }
}

#[test]
fn delegation_token_logs_in_as_its_owner_until_it_expires() {
    let mut users = Users::example();
    let password = token_password(fixture_test::token_hmac().expose());
    let owner = KafkaPrincipal::user("owner");
    for mechanism in ScramMechanism::ALL {
        let login = log_in(&users, &scram_login(mechanism, TOKEN_ID, password.expose(), true)).unwrap();
        assert_eq!((login.principal(), login.expires_ms), (owner.clone(), Some(NOW_MS + 1)));
        assert_eq!(login.token, Some(TokenLogin { id: TOKEN_ID.to_owned(), owner: owner.clone() }));
    }
    users.token.as_mut().unwrap().expires_ms = NOW_MS;
    for (user, password, token_auth, cause) in [
        (TOKEN_ID, password.expose().as_str(), true, Cause::ExpiredDelegationToken),
        (TOKEN_ID, password.expose().as_str(), false, Cause::UnknownUser),
        (TOKEN_ID, "pencil", true, Cause::WrongPassword),
        ("user", "pencil", true, Cause::UnknownDelegationToken),
    ] {
        assert_eq!(
            log_in(&users, &scram_login(Sha256, user, password, token_auth)).unwrap_err().cause,
            cause
        );
    }
}

#[test]
fn token_hmac_is_the_hmac_sha_512_of_rfc_4231() {
    let (key, id) = (secret("Jefe"), "what do ya want for nothing?");
    let hmac = super::token_hmac(&key, id);
    assert_eq!(hmac.expose()[..8], [0x16, 0x4b, 0x7a, 0x7b, 0xfc, 0xf8, 0x19, 0xe2]);
    assert!(token_hmac_matches(&key, id, hmac.expose()));
    assert!(!token_hmac_matches(&key, id, &hmac.expose()[..63]));
    assert!(!token_hmac_matches(&key, id, &[]));
}

#[test]
fn clear_text_password_is_verified_against_the_credential() {
    let credential = credential_from_password(Sha512, "pencil", b"salt", 4096);
    assert_eq!(verify_password(Sha512, Some(&credential), "pencil"), Ok(()));
    assert_eq!(verify_password(Sha512, Some(&credential), "pen"), Err(Cause::WrongPassword));
    assert_eq!(verify_password(Sha512, None, "pencil"), Err(Cause::UnknownUser));
    let weak = credential_from_password(Sha512, "pencil", b"salt", 1);
    assert_eq!(verify_password(Sha512, Some(&weak), "pencil"), Err(Cause::WeakCredential));
}

#[test]
fn client_rejects_a_server_without_the_credential() {
    let last = |message: &str| {
        let mut client = client("pencil");
        client.step(SERVER_FIRST.as_bytes()).unwrap();
        client.step(message.as_bytes()).unwrap_err()
    };
    assert_eq!(last(&SERVER_FINAL.replace("6rr", "7rr")), ClientError::ServerSignature);
    assert_eq!(last("v="), ClientError::ServerSignature);
    assert_eq!(last("e=invalid-proof"), ClientError::Rejected("invalid-proof".to_owned()));
    assert!(matches!(last(""), ClientError::Malformed(_)));
}

#[test]
fn client_checks_the_nonce_and_the_iteration_count() {
    let first = |from: &str, to: &str| client("pencil").step(SERVER_FIRST.replace(from, to).as_bytes());
    for count in [0, 4095, 16385, (1 << 32) + 4096] {
        assert_eq!(first("4096", &count.to_string()), Err(ClientError::Iterations(count)));
    }
    assert!(matches!(first(CLIENT_NONCE, "x"), Err(ClientError::Malformed(_))));
    assert!(matches!(first(SERVER_NONCE, ""), Err(ClientError::Malformed(_))));
}

#[test]
fn salted_password_is_reused_only_for_the_same_inputs() {
    let mut earlier = client("pencil");
    earlier.step(SERVER_FIRST.as_bytes()).unwrap();
    let (other_salt, other_count) =
        (SERVER_FIRST.replace("W22", "X22"), SERVER_FIRST.replace("4096", "4097"));
    for (password, first) in
        [("pencil", SERVER_FIRST), ("pen", SERVER_FIRST), ("pencil", &other_salt), ("pencil", &other_count)]
    {
        let mut later = client(password);
        later.reuse(earlier.salted_password().unwrap().clone());
        assert_eq!(later.step(first.as_bytes()), client(password).step(first.as_bytes()));
    }
}
