//! Properties of whole exchanges, and fuzzing of the messages of both sides.

use crate::fixture_test::*;
use crate::fuzz_prop::fuzz;
use crate::*;
use model::security::SaslMechanism;
use model::security::ScramMechanism::{Sha256, Sha512};
use proptest::prelude::*;

fn server(mechanism: SaslMechanism) -> SaslServer {
    SaslServer::with_nonce(mechanism, SERVER_NONCE.to_owned())
}

/// Whether the step is a login. A failure must not quote the secret of the valid message.
fn logs_in(step: ServerStep, user: &str, secret: &str) -> bool {
    match step {
        ServerStep::Done { login, .. } => {
            assert_eq!(login.user, user);
            true
        }
        ServerStep::Failed(failure) => {
            assert!(!format!("{} {}", failure.cause, failure.client_message(false)).contains(secret));
            false
        }
        ServerStep::Challenge(_) => false,
    }
}

proptest! {
    // Each case hashes six passwords.
    #![proptest_config(ProptestConfig::with_cases(16))]

    #[test]
    fn any_user_logs_in_with_its_password_and_no_other(
        user in "([=,]|=2C|[^\\x00]){1,12}",
        password in "[^\\x00]{1,80}",
    ) {
        let mut users = Users::default();
        users.add(&user, &password);
        for (attempt, right) in [(password.clone(), true), (password + "x", false)] {
            let plain = ClientCredentials::Plain { user: user.clone(), password: secret(&attempt) };
            let scram = |mechanism| scram_login(mechanism, &user, &attempt, false);
            for credentials in [plain, scram(Sha256), scram(Sha512)] {
                let expected = if right { Ok(user.clone()) } else { Err(Cause::WrongPassword) };
                let result = log_in(&users, &credentials);
                prop_assert_eq!(result.map(|login| login.user).map_err(|failure| failure.cause), expected);
            }
        }
    }
}

#[test]
fn fuzz_plain_message() {
    let (users, valid) = (Users::example(), ["\0user\0pencil", "user\0user\0pencil"]);
    fuzz(&valid, |message| {
        let step = server(SaslMechanism::Plain).step(message, &users, NOW_MS);
        assert_eq!(logs_in(step, "user", "pencil"), valid.iter().any(|valid| valid.as_bytes() == message));
    });
}

#[test]
fn fuzz_oauth_bearer_message() {
    let (users, token) = (Users::example(), sign(&claims()));
    let with_extension = format!("n,a=alice,\x01auth=Bearer {token}\x01key=value\x01\x01");
    fuzz(&[&with_extension, "n,a=a=2Cb,\x01auth=Bearer a.b.c=\x01key=value\x01\x01"], |message| {
        if logs_in(server(SaslMechanism::OAuthBearer).step(message, &users, NOW_MS), "alice", &token) {
            assert!(str::from_utf8(message).unwrap().contains(&token));
        }
    });
}

#[test]
fn fuzz_scram_client_first() {
    let users = Users::example();
    fuzz(&[CLIENT_FIRST, "n,a=a=2C=3Db,n=a=2C=3Db,r=x,tokenauth=true,key=value"], |message| {
        let mut server = server(SaslMechanism::Scram(Sha256));
        assert!(!logs_in(server.step(message, &users, NOW_MS), "user", "pencil"));
        if logs_in(server.step(CLIENT_FINAL.as_bytes(), &users, NOW_MS), "user", "pencil") {
            assert!(message.ends_with(&CLIENT_FIRST.as_bytes()[2..]));
        }
    });
}

#[test]
fn fuzz_scram_client_final() {
    let (users, mut server) = (Users::example(), server(SaslMechanism::Scram(Sha256)));
    server.step(CLIENT_FIRST.as_bytes(), &users, NOW_MS);
    let valid = [CLIENT_FINAL.as_bytes(), CLIENT_FINAL.trim_end_matches('=').as_bytes()];
    fuzz(&[CLIENT_FINAL], |message| {
        let step = server.clone().step(message, &users, NOW_MS);
        assert_eq!(logs_in(step, "user", "dHzbZapW"), valid.contains(&message));
    });
}

#[test]
fn fuzz_scram_server_messages() {
    let credentials = scram_login(Sha256, "user", "pencil", false);
    let start = || SaslClient::with_nonce(&credentials, CLIENT_NONCE.to_owned()).0;
    let mut earlier = start();
    earlier.step(SERVER_FIRST.as_bytes()).unwrap();
    let accepts = |first: &[u8], last: &[u8]| {
        let mut client = start();
        client.reuse(earlier.salted_password().unwrap().clone());
        assert_ne!(client.step(first), Ok(ClientStep::Done));
        client.step(last).is_ok()
    };
    fuzz(&[SERVER_FIRST], |first| {
        assert_eq!(accepts(first, SERVER_FINAL.as_bytes()), first == SERVER_FIRST.as_bytes());
    });
    fuzz(&[SERVER_FINAL, "e=other-error"], |last| {
        let signed = last.starts_with(SERVER_FINAL.trim_end_matches('=').as_bytes());
        assert!(signed || !accepts(SERVER_FIRST.as_bytes(), last));
    });
}
