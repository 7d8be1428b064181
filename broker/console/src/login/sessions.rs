//! The table of login sessions. It is in memory, so a restart of the node ends them.

use http::Login;
use model::security::{KafkaPrincipal, Secret};
use model::time::{Duration, Instant};
use std::collections::BTreeMap;
use std::fmt;
use sync::{Generations, Permits};

/// Maximum number of sessions. At the limit, the principal with the most loses its least recently used one.
const SESSIONS_MAX: usize = 1024;
/// A session ends after this time without a request.
const IDLE_MAX: Duration = Duration::from_secs(3600);
/// A session ends at this age.
const AGE_MAX: Duration = Duration::from_secs(12 * 3600);

/// 128 random bits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct SessionId(u128);

impl SessionId {
    pub fn new([high, low]: [u64; 2]) -> SessionId {
        SessionId(u128::from(high) << 64 | u128::from(low))
    }

    pub fn parse(text: &str) -> Option<SessionId> {
        u128::from_str_radix(text, 16).ok().map(SessionId)
    }
}

impl fmt::Display for SessionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

struct Entry {
    principal: KafkaPrincipal,
    authorization: Secret,
    created: Instant,
    used: Instant,
    /// The requests in progress.
    requests: Permits,
    /// Its end also ends those requests.
    life: Generations,
}

#[derive(Default)]
pub(super) struct Sessions(BTreeMap<SessionId, Entry>);

impl Sessions {
    pub fn insert(&mut self, id: SessionId, principal: KafkaPrincipal, authorization: Secret, now: Instant) {
        self.expire(now);
        if self.0.len() >= SESSIONS_MAX {
            self.evict();
        }
        let (requests, life) = Default::default();
        self.0.insert(id, Entry { principal, authorization, created: now, used: now, requests, life });
    }

    /// The `Authorization` header of a session that has not ended, and a login that ends with the session.
    pub fn resume(
        &mut self,
        id: SessionId,
        now: impl Fn() -> Instant + Send + Sync + 'static,
    ) -> Option<(Secret, Login)> {
        self.expire(now());
        let entry = self.0.get_mut(&id)?;
        entry.used = now();
        let (request, life, end) = (entry.requests.take(), entry.life.current(), entry.created + AGE_MAX);
        let is_valid = move || {
            let _in_progress = &request;
            life.is_current() && now() < end
        };
        Some((entry.authorization.clone(), Login::new(is_valid)))
    }

    pub fn remove(&mut self, id: SessionId) {
        self.0.remove(&id);
    }

    fn expire(&mut self, now: Instant) {
        let is_in_use = |entry: &Entry| now < entry.used + IDLE_MAX || entry.requests.in_use() > 0;
        self.0.retain(|_, entry| is_in_use(entry) && now < entry.created + AGE_MAX);
    }

    fn evict(&mut self) {
        let mut counts = BTreeMap::<_, usize>::new();
        for entry in self.0.values() {
            *counts.entry(&entry.principal).or_default() += 1;
        }
        let rank = |entry: &Entry| (std::cmp::Reverse(counts[&entry.principal]), entry.used);
        if let Some((&id, _)) = self.0.iter().min_by_key(|(_, entry)| rank(entry)) {
            self.0.remove(&id);
        }
    }
}

#[cfg(test)]
#[path = "sessions_test.rs"]
mod tests;
