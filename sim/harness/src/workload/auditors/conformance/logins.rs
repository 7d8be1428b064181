//! Logs in to a broker with SASL exchanges in which one field at a time is wrong.
//!
//! The client computes each SCRAM proof over the messages that it really sent, so only the broker's check of
//! that field can reject the login. It uses the nodes' credential, which no administrator changes.

use super::expect;
use crate::workload::auditors::{Client, REQUEST_MS};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use client::{Connection, single};
use model::security::{SaslMechanism, ScramMechanism};
use protocol::Request;
use protocol::messages::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use protocol::messages::sasl_handshake::SaslHandshakeRequest;
use ring::{digest, hmac};
use sim_checkers::checkers::admin::conformance::{SASL_FIELDS, SASL_ORDER, SASL_SESSIONS};
use sim_scenario::scenario::security::{
    ADMIN, NODE, SESSION_MS, STATIC_PASSWORD, is_secured, scram_between_nodes,
};
use std::net::SocketAddr;

/// The version of all requests.
const VERSION: i16 = 1;
const CLIENT_NONCE: &str = "client-nonce";

/// How a SCRAM exchange differs from the usual one.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Change {
    Nothing,
    OwnAuthorizationId,
    UnknownExtension,
    OtherAuthorizationId,
    ChannelBinding,
    OtherUser,
    TokenExtension,
    OnlyClientNonce,
    NonceWithPrefix,
    NonceWithSuffix,
    EarlierNonce,
    WrongProof,
    EmptyProof,
    LongerProof,
}

const VALID: [Change; 3] = [Change::Nothing, Change::OwnAuthorizationId, Change::UnknownExtension];
const INVALID: [Change; 11] = [
    Change::OtherAuthorizationId,
    Change::ChannelBinding,
    Change::OtherUser,
    Change::TokenExtension,
    Change::OnlyClientNonce,
    Change::NonceWithPrefix,
    Change::NonceWithSuffix,
    Change::EarlierNonce,
    Change::WrongProof,
    Change::EmptyProof,
    Change::LongerProof,
];

pub(super) async fn check(client: &mut Client) -> Option<()> {
    client.recorder().conditions(|run| is_secured(&run.configs)).then_some(())?;
    let addr = *client.stream.pick(&client.context.brokers)?;
    let client = &*client;
    Login::open(client, addr).await?.expect_unserved("before the handshake").await?;
    Login::start(client, addr, SaslMechanism::Plain).await?.expect_unserved("after the handshake").await?;
    check_plain(client, addr).await?;
    check_sessions(client, addr).await;
    let mechanism = client.recorder().conditions(|run| scram_between_nodes(&run.configs))?;
    let mut login = Login::start(client, addr, SaslMechanism::Scram(mechanism)).await?;
    let response = login.send(format!("n,,n={NODE},r={CLIENT_NONCE}")).await?;
    login.expect_unserved("after the first SCRAM message").await?;
    let scram = Scram::new(mechanism, &String::from_utf8_lossy(&response.auth_bytes));
    expect(client, SASL_FIELDS, "the broker's first SCRAM message is valid", scram.is_some(), true)?;
    let scram = scram?;
    for change in VALID.into_iter().chain(INVALID) {
        let mut login = Login::start(client, addr, SaslMechanism::Scram(mechanism)).await?;
        let accepted = scram.exchange(&mut login, change).await?;
        login.finish(&format!("SCRAM with the change {change:?}"), accepted, VALID.contains(&change)).await?;
    }
    Some(())
}

async fn check_plain(client: &Client, addr: SocketAddr) -> Option<()> {
    let shorter = &STATIC_PASSWORD[..STATIC_PASSWORD.len() - 1];
    for (message, is_valid) in [
        (format!("{ADMIN}\0{ADMIN}\0{STATIC_PASSWORD}"), true),
        (format!("{NODE}\0{ADMIN}\0{STATIC_PASSWORD}"), false),
        (format!("\0unknown\0{STATIC_PASSWORD}"), false),
        ("\0unknown\0".to_string(), false),
        (format!("\0\0{STATIC_PASSWORD}"), false),
        (format!("\0{ADMIN}\0"), false),
        (format!("\0{ADMIN}\0{shorter}"), false),
        (format!("\0{ADMIN}\0{STATIC_PASSWORD}x"), false),
        (format!("\0{ADMIN}\0{STATIC_PASSWORD}\0x"), false),
    ] {
        let mut login = Login::start(client, addr, SaslMechanism::Plain).await?;
        let what = format!("PLAIN with {message:?}");
        let accepted = login.send(message).await?.error_code == 0;
        login.finish(&what, accepted, is_valid).await?;
    }
    Some(())
}

async fn check_sessions(client: &Client, addr: SocketAddr) -> Option<()> {
    let lifetime_ms = client.recorder().conditions(|run| run.config(SESSION_MS, 0)) as i64;
    for user in [NODE, ADMIN] {
        let mut login = Login::start(client, addr, SaslMechanism::Plain).await?;
        let found = login.send(format!("\0{ADMIN}\0{STATIC_PASSWORD}")).await?.session_lifetime_ms;
        expect(client, SASL_SESSIONS, "the session lifetime", found, lifetime_ms)?;
        (lifetime_ms > 0).then_some(())?;
        login.call(&SaslHandshakeRequest { mechanism: SaslMechanism::Plain.name().into() }).await?;
        let accepted = login.send(format!("\0{user}\0{STATIC_PASSWORD}")).await?.error_code == 0;
        expect(
            client,
            SASL_SESSIONS,
            &format!("{ADMIN} re-authenticates as {user}"),
            accepted,
            user == ADMIN,
        )?;
    }
    Some(())
}

/// A connection for one exchange.
struct Login<'a> {
    client: &'a Client,
    connection: Connection,
}

impl<'a> Login<'a> {
    async fn open(client: &'a Client, addr: SocketAddr) -> Option<Login<'a>> {
        let opening = Connection::open(&client.runtime, addr, &client.name, client.after_ms(REQUEST_MS));
        Some(Login { client, connection: opening.await.ok()? })
    }

    async fn start(client: &'a Client, addr: SocketAddr, mechanism: SaslMechanism) -> Option<Login<'a>> {
        let mut login = Login::open(client, addr).await?;
        let response = login.call(&SaslHandshakeRequest { mechanism: mechanism.name().into() }).await?;
        (response.error_code == 0).then_some(login)
    }

    async fn call<Q: Request>(&mut self, request: &Q) -> Option<Q::Response> {
        self.connection.call(VERSION, request, self.client.after_ms(REQUEST_MS)).await.ok()
    }

    async fn send(&mut self, message: String) -> Option<SaslAuthenticateResponse> {
        self.call(&SaslAuthenticateRequest { auth_bytes: message.into_bytes().into() }).await
    }

    async fn expect_unserved(mut self, when: &str) -> Option<()> {
        let is_served =
            self.call(&single::all_topics(VERSION)).await.is_some_and(|it| !it.brokers.is_empty());
        expect(self.client, SASL_ORDER, &format!("the broker serves Metadata {when}"), is_served, false)
    }

    async fn finish(self, what: &str, accepted: bool, is_valid: bool) -> Option<()> {
        expect(self.client, SASL_FIELDS, &format!("the broker accepts {what}"), accepted, is_valid)?;
        if accepted { Some(()) } else { self.expect_unserved("after a failed login").await }
    }
}

/// The client's side of RFC 5802.
struct Scram {
    algorithm: hmac::Algorithm,
    salted_password: Vec<u8>,
    /// The nonce of an earlier exchange with the same client nonce.
    earlier_nonce: String,
}

fn attribute<'a>(message: &'a str, prefix: &str) -> Option<&'a str> {
    message.split(',').find_map(|it| it.strip_prefix(prefix))
}

impl Scram {
    fn new(mechanism: ScramMechanism, server_first: &str) -> Option<Scram> {
        let salt = STANDARD.decode(attribute(server_first, "s=")?).ok()?;
        let iterations = attribute(server_first, "i=")?.parse().ok()?;
        let salted = sasl::scram::salted_password(mechanism, STATIC_PASSWORD, &salt, iterations);
        Some(Scram {
            algorithm: if mechanism == ScramMechanism::Sha256 {
                hmac::HMAC_SHA256
            } else {
                hmac::HMAC_SHA512
            },
            salted_password: salted.expose().clone(),
            earlier_nonce: attribute(server_first, "r=")?.to_string(),
        })
    }

    fn sign(&self, key: &[u8], message: &str) -> Vec<u8> {
        hmac::sign(&hmac::Key::new(self.algorithm, key), message.as_bytes()).as_ref().to_vec()
    }

    fn proof(&self, auth_message: &str, change: Change) -> Vec<u8> {
        let mut proof = self.sign(&self.salted_password, "Client Key");
        let stored_key = digest::digest(self.algorithm.digest_algorithm(), &proof);
        proof
            .iter_mut()
            .zip(self.sign(stored_key.as_ref(), auth_message))
            .for_each(|(byte, mask)| *byte ^= mask);
        match change {
            Change::WrongProof => proof[0] ^= 1,
            Change::EmptyProof => proof.clear(),
            Change::LongerProof => proof.push(0),
            _ => {}
        }
        proof
    }

    /// Returns whether the broker accepts the login.
    async fn exchange(&self, login: &mut Login<'_>, change: Change) -> Option<bool> {
        let header = match change {
            Change::OwnAuthorizationId => format!("n,a={NODE},"),
            Change::OtherAuthorizationId => format!("n,a={ADMIN},"),
            Change::ChannelBinding => "p=tls-unique,,".to_string(),
            _ => "n,,".to_string(),
        };
        let (user, extension) = match change {
            Change::OtherUser => (ADMIN, ""),
            Change::UnknownExtension => (NODE, ",unknown=true"),
            Change::TokenExtension => (NODE, ",tokenauth=true"),
            _ => (NODE, ""),
        };
        let first = format!("n={user},r={CLIENT_NONCE}{extension}");
        let response = login.send(format!("{header}{first}")).await?;
        if response.error_code != 0 {
            return Some(false);
        }
        let server_first = String::from_utf8_lossy(&response.auth_bytes).into_owned();
        let nonce = attribute(&server_first, "r=")?;
        let nonce = match change {
            Change::OnlyClientNonce => CLIENT_NONCE.to_string(),
            Change::NonceWithPrefix => format!("x{nonce}"),
            Change::NonceWithSuffix => format!("{nonce}x"),
            Change::EarlierNonce => self.earlier_nonce.clone(),
            _ => nonce.to_string(),
        };
        let last = format!("c={},r={nonce}", STANDARD.encode(header));
        let auth_message = format!("{first},{server_first},{last}");
        let proof = STANDARD.encode(self.proof(&auth_message, change));
        let response = login.send(format!("{last},p={proof}")).await?;
        if response.error_code != 0 {
            return Some(false);
        }
        let signature = self.sign(&self.sign(&self.salted_password, "Server Key"), &auth_message);
        let found = String::from_utf8_lossy(&response.auth_bytes).into_owned();
        let expected = format!("v={}", STANDARD.encode(signature));
        expect(login.client, SASL_FIELDS, "the broker's SCRAM signature", found, expected).map(|()| true)
    }
}
