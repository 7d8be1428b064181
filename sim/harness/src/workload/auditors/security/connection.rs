//! A restricted user's connection. The user sends the SASL requests itself, so that it can use any password,
//! and can choose between re-authenticating and outliving its session.

use super::salted_passwords;
use crate::workload::auditors::{Client, REQUEST_MS};
use client::Connection;
use model::security::{ScramMechanism, Secret};
use model::{BrokerId, Instant};
use protocol::messages::sasl_authenticate::SaslAuthenticateRequest;
use protocol::messages::sasl_handshake::SaslHandshakeRequest;
use protocol::{ErrorCode, Request};
use runtime::Runtime;
use sasl::{ClientCredentials, ClientStep, SaslClient};
use sim_checkers::checkers::security::observed::{Credential, Login, Observed};
use sim_checkers::time::START;
use std::net::SocketAddr;

/// Timeout for connecting.
const OPEN_MS: u64 = 1_000;
/// The first SaslHandshake version after which tokens are sent in SaslAuthenticate.
const HANDSHAKE: i16 = 1;

/// A node's listener.
#[derive(Clone, Copy, Debug)]
pub(super) struct Listener {
    pub(super) node: i32,
    addr: SocketAddr,
    pub(super) is_controller: bool,
}

impl Listener {
    /// The controller listener of the node at `index`, or the listener of the broker at `index`.
    pub(super) fn of(client: &Client, index: usize, is_controller: bool) -> Listener {
        let (node, addr) = match is_controller {
            true => client.nodes()[index],
            false => (client.context.ids[index], client.context.brokers[index]),
        };
        Listener { node, addr, is_controller }
    }
}

/// A connection, with its login and its fetch session.
pub(super) struct UserConnection {
    connection: Connection,
    pub(super) listener: Listener,
    /// When the latest login was accepted, on the true clock.
    pub(super) logged_in: Instant,
    /// The topic, the ID and the next epoch of the open fetch session.
    pub(super) fetch_session: Option<(&'static str, i32, i32)>,
}

impl UserConnection {
    pub(super) async fn open(client: &Client, listener: Listener) -> Option<UserConnection> {
        let deadline = client.after_ms(OPEN_MS);
        let connection =
            Connection::open(&client.runtime, listener.addr, &client.name, deadline).await.ok()?;
        Some(UserConnection { connection, listener, logged_in: START, fetch_session: None })
    }

    /// Sends a request in a random version from `version_min` on. Returns `None` without a response.
    pub(super) async fn call<Q: Request>(
        &mut self,
        client: &mut Client,
        version_min: i16,
        request: &Q,
    ) -> Option<Q::Response> {
        let mut apis = protocol::supported().iter().chain(protocol::supported_by_controllers());
        let api = apis.find(|api| api.key == Q::KEY).expect("a listener serves the API");
        let version = client.stream.between(api.served_min.max(version_min) as u64, api.max as u64) as i16;
        self.call_in(client, version, request).await
    }

    pub(super) async fn call_in<Q: Request>(
        &mut self,
        client: &Client,
        version: i16,
        request: &Q,
    ) -> Option<Q::Response> {
        self.connection.call(version, request, client.after_ms(REQUEST_MS)).await.ok()
    }

    /// Logs in or re-authenticates, and reports the node's verdict. Returns whether the node accepted.
    pub(super) async fn log_in(&mut self, client: &mut Client, credential: &Credential) -> bool {
        let (began, began_ms) = (client.true_now(), client.runtime.wall_ms());
        let Some(accepted) = self.exchange(client, credential).await else { return false };
        let (node, credential) = (self.listener.node, credential.clone());
        let wall_ms = (began_ms, client.runtime.wall_ms());
        let login = Login { node: BrokerId(node), credential, accepted, wall_ms };
        client.report_security(began, Observed::Login(login));
        self.logged_in = client.true_now();
        accepted
    }

    /// Whether the node accepts the credential; `None` if the exchange ends without a verdict.
    async fn exchange(&mut self, client: &mut Client, credential: &Credential) -> Option<bool> {
        let credentials = client_credentials(credential);
        let handshake = SaslHandshakeRequest { mechanism: credentials.mechanism().name().into() };
        self.call_in(client, HANDSHAKE, &handshake).await.filter(|response| response.error_code == 0)?;
        let nonce = std::array::from_fn(|_| client.stream.next_u64() as u8);
        let (mut exchange, mut message) = SaslClient::start(&credentials, &nonce);
        loop {
            let response =
                self.call(client, 0, &SaslAuthenticateRequest { auth_bytes: message.into() }).await?;
            match ErrorCode::from_code(response.error_code) {
                ErrorCode::None => {}
                ErrorCode::SaslAuthenticationFailed => return Some(false),
                _ => return None,
            }
            let step = match &credentials {
                ClientCredentials::Scram { mechanism, password, .. } => {
                    salted_passwords::step(&mut exchange, *mechanism, password.expose(), &response.auth_bytes)
                }
                _ => exchange.step(&response.auth_bytes),
            };
            match step {
                Ok(ClientStep::Send(next)) => message = next,
                // A node that cannot prove its own knowledge of the password has still accepted the client.
                Ok(ClientStep::Done) | Err(sasl::ClientError::ServerSignature) => return Some(true),
                Err(_) => return Some(false),
            }
        }
    }
}

fn client_credentials(credential: &Credential) -> ClientCredentials {
    match credential.clone() {
        Credential::Plain { user, password } => {
            ClientCredentials::Plain { user, password: Secret::new(password) }
        }
        Credential::Scram { user, mechanism, password } => {
            ClientCredentials::Scram { mechanism, user, password: Secret::new(password), token_auth: false }
        }
        Credential::Token { id, hmac } => ClientCredentials::Scram {
            mechanism: ScramMechanism::Sha256,
            user: id,
            password: sasl::scram::token_password(&hmac),
            token_auth: true,
        },
    }
}
