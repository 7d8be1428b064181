//! A restricted user: it logs in to any listener of any node, with a current, old or wrong password or with a
//! delegation token, and sends requests whether or not it has the rights.

use super::connection::{Listener, UserConnection};
use super::requests::{self, Attempt, Kind, ON_ACTIVE_CONTROLLER, ON_BROKERS, ON_CONTROLLERS};
use super::{PASSWORDS, one_of, percent};
use crate::workload::auditors::{Client, Session};
use client::single::Topic;
use model::BrokerId;
use model::security::ScramMechanism;
use model::time::Duration;
use protocol::messages::create_delegation_token::{CreatableRenewers, CreateDelegationTokenRequest};
use sim_checkers::checkers::security::observed::{Change, Credential, Observed, Request};
use sim_checkers::checkers::security::rules::Caller;
use sim_checkers::history::Value;
use sim_scenario::scenario::security::{ADMIN, RESOURCES, SESSION_MS, STATIC_PASSWORD};
use std::collections::BTreeMap;

/// Maximum number of requests on one connection.
const REQUESTS_MAX: u64 = 40;
/// Maximum number of tokens that a user creates. Each node runs PBKDF2 for each token that logs in.
const TOKENS_MAX: usize = 2;
/// A user who waits for a node to start tries to connect for this long, at this interval.
const CONNECT_FOR: Duration = Duration::from_millis(3_000);
const CONNECT_EVERY_MS: u64 = 10;
/// Kafka rejects a re-authentication within a second of the previous one.
const REAUTHENTICATION_AFTER: Duration = Duration::from_millis(1_100);
const WRONG_PASSWORD: &str = "wrong-password";

/// A restricted user's state.
pub(super) struct User {
    pub(super) client: Client,
    pub(super) caller: Caller,
    /// The topics by name. The user learns their IDs as a super user.
    pub(super) topics: BTreeMap<&'static str, Topic>,
    /// The value that it produced last.
    pub(super) value: Value,
    /// The tokens that it has created. They may have expired.
    tokens: Vec<Credential>,
    /// The SCRAM credential that a node accepted last.
    accepted: Option<Credential>,
}

pub(in crate::workload::auditors) async fn run(client: Client, number: u32) {
    let Some(mut user) = User::new(client, number).await else { return };
    while !user.client.over() {
        user.client.next_operation().await;
        let _ = user.visit().await;
    }
}

impl User {
    /// Returns `None` if no broker has the topics before the client's deadline.
    pub(super) async fn new(mut client: Client, number: u32) -> Option<User> {
        let topics = loop {
            let session = Session::open(&mut client).await?;
            let topics: Option<BTreeMap<&str, Topic>> =
                RESOURCES.into_iter().map(|name| Some((name, session.topic(name)?.clone()))).collect();
            match topics {
                Some(topics) => break topics,
                None => client.rest_ms(100).await,
            }
        };
        let (_, host) = client.restricted_users().into_iter().find(|(name, _)| *name == client.name)?;
        let caller = Caller { principal: format!("User:{}", client.name), host };
        let value = Value { client: number, counter: 0 };
        Some(User { client, caller, topics, value, tokens: Vec::new(), accepted: None })
    }

    /// Uses one connection until it fails, or for a random number of requests.
    async fn visit(&mut self) -> Option<()> {
        let mut connection = self.connect().await?;
        let credential = self.any_credential();
        connection.log_in(&mut self.client, &credential).await.then_some(())?;
        if matches!(credential, Credential::Scram { .. }) {
            self.accepted = Some(credential.clone());
        }
        let sessions_expire = self.client.recorder().conditions(|run| run.config(SESSION_MS, 0)) > 0;
        let reauthenticates = sessions_expire && percent(&mut self.client.stream, 60);
        let may_create_token =
            !connection.listener.is_controller && !matches!(credential, Credential::Token { .. });
        for _ in 0..self.client.stream.between(1, REQUESTS_MAX) {
            let is_due = self.client.true_now() > connection.logged_in + REAUTHENTICATION_AFTER;
            if reauthenticates && is_due {
                connection.log_in(&mut self.client, &credential).await.then_some(())?;
            }
            if may_create_token && self.tokens.len() < TOKENS_MAX && percent(&mut self.client.stream, 3) {
                self.create_token(&mut connection).await?;
            }
            let attempt = self.any_attempt(&connection);
            self.attempt(&mut connection, attempt).await?;
            self.client.next_operation().await;
            (!self.client.over()).then_some(())?;
        }
        Some(())
    }

    /// Connects to a random listener. Half of the time the user waits for a node that is down, so that its
    /// first request arrives while the node is still loading the metadata.
    async fn connect(&mut self) -> Option<UserConnection> {
        let client = &mut self.client;
        let is_controller = client.brokers() > 1 && percent(&mut client.stream, 35);
        let index = client.stream.index(client.brokers());
        let listener = Listener::of(client, index, is_controller);
        let until = client.true_now() + CONNECT_FOR;
        let waits = percent(&mut client.stream, 50);
        loop {
            let connection = UserConnection::open(client, listener).await;
            if connection.is_some() || !waits || client.over() || client.true_now() > until {
                return connection;
            }
            client.rest_ms(CONNECT_EVERY_MS).await;
        }
    }

    fn any_credential(&mut self) -> Credential {
        let (user, mechanism) =
            (self.client.name.clone(), one_of(&mut self.client.stream, &ScramMechanism::ALL));
        let current = self
            .client
            .recorder()
            .committed_security(|state| state.password(&user, mechanism).map(String::from));
        let stream = &mut self.client.stream;
        let scram =
            |password: &str| Credential::Scram { user: user.clone(), mechanism, password: password.into() };
        let plain = |password: &str| Credential::Plain { user: user.clone(), password: password.into() };
        let chosen = weighted!(stream, {
            6 => current.as_deref().map(scram),
            4 => self.accepted.clone(),
            2 => Some(scram(one_of(stream, &PASSWORDS))),
            1 => Some(if percent(stream, 50) { scram(WRONG_PASSWORD) } else { plain(WRONG_PASSWORD) }),
            3 => stream.pick(&self.tokens).cloned(),
            4 => None,
        });
        chosen.unwrap_or_else(|| plain(STATIC_PASSWORD))
    }

    fn any_attempt(&mut self, connection: &UserConnection) -> Attempt {
        let stream = &mut self.client.stream;
        let kinds: &[Kind] = match connection.listener.is_controller {
            true if percent(stream, 50) => ON_CONTROLLERS,
            true => ON_ACTIVE_CONTROLLER,
            false if percent(stream, 30) => &[Kind::SessionFetch, Kind::SessionFetch, Kind::Produce],
            false => ON_BROKERS,
        };
        let (kind, name, group) =
            (one_of(stream, kinds), one_of(stream, &RESOURCES), one_of(stream, &RESOURCES));
        let in_session = connection.fetch_session.filter(|_| kind == Kind::SessionFetch);
        Attempt { kind, name: in_session.map_or(name, |(topic, ..)| topic), group }
    }

    /// Sends a request and reports its verdict. Returns whether it was permitted; `None` without a response.
    pub(super) async fn attempt(
        &mut self,
        connection: &mut UserConnection,
        attempt: Attempt,
    ) -> Option<bool> {
        let began = self.client.true_now();
        let code = self.send(connection, attempt).await?;
        let Some(permitted) = requests::is_permitted(code) else { return Some(false) };
        let Listener { node, is_controller, .. } = connection.listener;
        let listener = if is_controller { "controller" } else { "broker" };
        let request = Request {
            node: BrokerId(node),
            what: format!("{:?} on a {listener} listener", attempt.kind),
            error_code: code,
            forwarded: attempt.is_forwarded() && !is_controller,
            caller: self.caller.clone(),
            needs: attempt.needs(),
            permitted,
            logged_in: connection.logged_in,
        };
        self.client.report_security(began, Observed::Request(request));
        Some(permitted)
    }

    /// Creates a token that the administrators may renew and expire. Some tokens expire within the run.
    async fn create_token(&mut self, connection: &mut UserConnection) -> Option<()> {
        let client = &mut self.client;
        let renewers =
            vec![CreatableRenewers { principal_type: "User".into(), principal_name: ADMIN.into() }];
        let max_lifetime_ms =
            if percent(&mut client.stream, 40) { client.stream.between(500, 10_000) as i64 } else { -1 };
        let request = CreateDelegationTokenRequest { renewers, max_lifetime_ms, ..Default::default() };
        let began = client.true_now();
        let token = connection.call(client, 0, &request).await?;
        if token.error_code == 0 {
            client
                .report_security(began, Observed::Acknowledged(Change::CreateToken(token.token_id.clone())));
            self.tokens.push(Credential::Token { id: token.token_id, hmac: token.hmac });
        }
        Some(())
    }
}
