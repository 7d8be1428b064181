//! The clients of invariant I73: after the faults have healed, each retries on every node until the node
//! serves what the committed metadata allows.

use super::connection::{Listener, UserConnection};
use super::requests::{Attempt, ON_BROKERS, ON_CONTROLLERS};
use super::user::User;
use super::{acls, one_of};
use crate::workload::auditors::{Client, Session};
use model::security::ScramMechanism;
use model::time::{Duration, Instant};
use sim_checkers::checkers::security::observed::{Credential, Observed};
use sim_checkers::checkers::security::rules::{self, Access};
use sim_checkers::checkers::security::state::SecurityState;
use sim_scenario::scenario::Audit;
use sim_scenario::scenario::security::{RESOURCES, STATIC_PASSWORD, allows_if_no_acl};

/// Interval between attempts.
const RETRY_MS: u64 = 200;
/// The distance between a user's producer numbers in two rounds.
const NUMBERS_PER_ROUND: u32 = 1_000;

/// One round of checks.
#[derive(Clone, Copy)]
pub(crate) struct Recovery {
    /// Counted from 1.
    pub(crate) round: u32,
    /// The number of leading nodes that have a controller listener.
    pub(crate) controllers: usize,
    /// The time limit for each login or request.
    pub(crate) limit: Duration,
}

/// The wait for one login or request.
struct Wait {
    began: Instant,
    limit: Duration,
}

impl Wait {
    /// Pauses before the next attempt. At the time limit, reports `what` and returns `None`.
    async fn retry(&self, client: &mut Client, what: impl FnOnce() -> String) -> Option<()> {
        if client.true_now() - self.began > self.limit {
            client.report_security(self.began, Observed::Unserved(what()));
            return None;
        }
        client.rest_ms(RETRY_MS).await;
        Some(())
    }
}

impl Recovery {
    /// Runs the checks of one security client, up to the first that fails.
    pub(crate) async fn run(self, mut client: Client, audit: Audit, number: u32) {
        client.stream = client.stream.fork(&format!("recovery {}", self.round));
        let _ = match audit {
            Audit::RestrictedUser => self.check_user(client, number).await,
            _ => self.check_listed_acls(client).await,
        };
    }

    fn wait(self, client: &Client) -> Wait {
        Wait { began: client.true_now(), limit: self.limit }
    }

    async fn check_listed_acls(self, mut client: Client) -> Option<()> {
        for index in 0..client.brokers() {
            let (node, addr) = (client.context.ids[index], client.context.brokers[index]);
            let wait = self.wait(&client);
            loop {
                if let Some(mut session) = Session::open_at(&mut client, addr).await
                    && let Some(listed) = acls::list(&client, &mut session).await
                    && listed == client.recorder().committed_security(SecurityState::sorted_acls)
                {
                    break;
                }
                wait.retry(&mut client, || format!("node {node} to list the committed ACLs")).await?;
            }
        }
        Some(())
    }

    async fn check_user(self, client: Client, number: u32) -> Option<()> {
        let mut user = User::new(client, number + NUMBERS_PER_ROUND * self.round).await?;
        let brokers = (0..user.client.brokers()).map(|index| (index, false));
        for (index, is_controller) in brokers.chain((0..self.controllers).map(|index| (index, true))) {
            let listener = Listener::of(&user.client, index, is_controller);
            for mechanism in ScramMechanism::ALL {
                self.check_login(&mut user.client, listener, mechanism).await?;
            }
            let mut connection = None;
            for kind in if is_controller { ON_CONTROLLERS } else { ON_BROKERS } {
                let stream = &mut user.client.stream;
                let attempt = Attempt {
                    kind: *kind,
                    name: one_of(stream, &RESOURCES),
                    group: one_of(stream, &RESOURCES),
                };
                self.check_request(&mut user, listener, &mut connection, attempt).await?;
            }
        }
        Some(())
    }

    /// Waits until the node accepts the user's committed password, if it has one.
    async fn check_login(
        self,
        client: &mut Client,
        listener: Listener,
        mechanism: ScramMechanism,
    ) -> Option<()> {
        let (wait, user) = (self.wait(client), client.name.clone());
        let committed = |state: &SecurityState| state.password(&user, mechanism).map(String::from);
        while let Some(password) = client.recorder().committed_security(committed) {
            let credential = Credential::Scram { user: user.clone(), mechanism, password };
            if logged_in(client, listener, &credential).await.is_some() {
                break;
            }
            wait.retry(client, || format!("node {} to accept a login {credential}", listener.node)).await?;
        }
        Some(())
    }

    /// Sends a request once, or until the node permits it if the committed ACLs allow it.
    async fn check_request(
        self,
        user: &mut User,
        listener: Listener,
        connection: &mut Option<UserConnection>,
        attempt: Attempt,
    ) -> Option<()> {
        let wait = self.wait(&user.client);
        loop {
            if connection.is_none() {
                let plain =
                    Credential::Plain { user: user.client.name.clone(), password: STATIC_PASSWORD.into() };
                *connection = logged_in(&mut user.client, listener, &plain).await;
            }
            let permitted = match connection {
                Some(connection) => user.attempt(connection, attempt).await,
                None => None,
            };
            match permitted {
                Some(permitted) if permitted || !is_allowed(user, attempt) => return Some(()),
                Some(_) => {}
                None => *connection = None,
            }
            wait.retry(&mut user.client, || format!("node {} to serve {attempt:?}", listener.node)).await?;
        }
    }
}

async fn logged_in(
    client: &mut Client,
    listener: Listener,
    credential: &Credential,
) -> Option<UserConnection> {
    let mut connection = UserConnection::open(client, listener).await?;
    connection.log_in(client, credential).await.then_some(connection)
}

/// Whether the latest committed ACLs allow a request.
fn is_allowed(user: &User, attempt: Attempt) -> bool {
    let recorder = user.client.recorder();
    let by_default = recorder.conditions(|run| allows_if_no_acl(&run.configs));
    recorder.committed_security(|state| {
        let allows = |access: &Access| rules::allows(state.acls.values(), by_default, &user.caller, *access);
        attempt.needs().iter().all(|one_of| one_of.iter().any(allows))
    })
}
