//! Caches the results of PBKDF2 for all runs of the simulator's process. Each takes a millisecond or more,
//! and a cached result changes no run.

use model::security::ScramMechanism;
use sasl::scram::{self, SaltedPassword};
use sasl::{ClientError, ClientStep, SaslClient};
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// Maximum number of cached logins. A full cache is emptied.
const LOGINS_MAX: usize = 512;

/// By mechanism and password. Size limit: the passwords that administrators assign.
static ASSIGNED: Mutex<BTreeMap<(ScramMechanism, &str), Vec<u8>>> = Mutex::new(BTreeMap::new());
/// By mechanism, password, and the part of the server's first message with the salt and the iterations.
static LOGINS: Mutex<BTreeMap<(ScramMechanism, String, String), SaltedPassword>> =
    Mutex::new(BTreeMap::new());

fn lock<T>(cache: &Mutex<T>) -> MutexGuard<'_, T> {
    cache.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The hash of a password that is its own salt.
pub(super) fn with_own_salt(mechanism: ScramMechanism, password: &'static str) -> Vec<u8> {
    let hash = || scram::salted_password(mechanism, password, password.as_bytes(), scram::ITERATIONS_DEFAULT);
    lock(&ASSIGNED).entry((mechanism, password)).or_insert_with(|| hash().expose().clone()).clone()
}

/// Passes a server's message to a SCRAM client, with the cached hash if the message has a salt.
pub(super) fn step(
    exchange: &mut SaslClient,
    mechanism: ScramMechanism,
    password: &str,
    message: &[u8],
) -> Result<ClientStep, ClientError> {
    let text = String::from_utf8_lossy(message);
    let Some((_, salt)) = text.split_once(",s=") else { return exchange.step(message) };
    let key = (mechanism, password.to_string(), salt.to_string());
    if let Some(salted) = lock(&LOGINS).get(&key) {
        exchange.reuse(salted.clone());
    }
    let step = exchange.step(message);
    let mut logins = lock(&LOGINS);
    if logins.len() >= LOGINS_MAX {
        logins.clear();
    }
    logins.extend(exchange.salted_password().map(|salted| (key, salted.clone())));
    step
}
