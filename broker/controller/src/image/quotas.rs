//! Client quotas in the metadata log (KIP-13, KIP-546).
//!
//! A quota applies to a user, a client ID, both, or an IP address. Each part is a specific name or the
//! default. The most specific quota applies, in this order:
//!
//! ```text
//!   this user and this client id · this user, default client id · this user
//!   default user and this client id · default user, default client id · default user
//!   this client id · default client id
//! ```

use crate::image::ClusterImage;
use records::metadata::{ClientQuotaRecord, EntityData};
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

/// The type of one part of a quota entity.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum EntityKind {
    /// `client-id`.
    ClientId,
    /// `ip`.
    Ip,
    /// `user`.
    User,
}

/// The entity that a quota applies to. It has at least one part, and a name of `None` means the default.
pub type QuotaEntity = BTreeMap<EntityKind, Option<Arc<str>>>;

/// The quotas of one entity by key, such as `producer_byte_rate`.
pub type Quotas = BTreeMap<Arc<str>, f64>;

/// A rate limit that a set of clients shares.
#[derive(Clone, Debug, PartialEq)]
pub struct Allowance {
    /// The user and client ID that identify the shared bucket. A part that the quota ignores is `None`.
    pub shared_by: (Option<Arc<str>>, Option<Arc<str>>),
    /// The limit per second.
    pub per_second: f64,
}

impl EntityKind {
    /// Kafka's name for the entity type.
    pub fn name(self) -> &'static str {
        match self {
            EntityKind::ClientId => "client-id",
            EntityKind::Ip => "ip",
            EntityKind::User => "user",
        }
    }

    /// Parses Kafka's name for an entity type.
    pub fn from_name(name: &str) -> Option<EntityKind> {
        [EntityKind::ClientId, EntityKind::Ip, EntityKind::User].into_iter().find(|kind| kind.name() == name)
    }

    /// Normalizes an entity name for lookup, so that all spellings of an IP address are equal.
    pub fn canonical_name(self, name: &str) -> Arc<str> {
        match name.parse::<IpAddr>() {
            Ok(ip) if self == EntityKind::Ip => ip.to_canonical().to_string().into(),
            _ => name.into(),
        }
    }
}

impl ClusterImage {
    /// All entities with their quotas.
    pub fn quotas(&self) -> impl Iterator<Item = (&QuotaEntity, &Quotas)> {
        self.quotas.iter().map(|(entity, quotas)| (entity, &**quotas))
    }

    /// The quota for `key` that applies to a client, if any.
    pub fn allowance(&self, user: &str, client: &str, key: &str) -> Option<Allowance> {
        if self.quotas.is_empty() {
            return None;
        }
        let (user, client) = (Some(Arc::from(user)), Some(Arc::from(client)));
        let (any, unnamed): (Option<Arc<str>>, Option<Option<Arc<str>>>) = (None, None);
        let some = |name: &Option<Arc<str>>| Some(name.clone());
        let by_precedence = [
            (some(&user), some(&client)),
            (some(&user), some(&any)),
            (some(&user), unnamed.clone()),
            (some(&any), some(&client)),
            (some(&any), some(&any)),
            (some(&any), unnamed.clone()),
            (unnamed.clone(), some(&client)),
            (unnamed, some(&any)),
        ];
        by_precedence.into_iter().find_map(|(user_part, client_part)| {
            let parts = [(EntityKind::User, &user_part), (EntityKind::ClientId, &client_part)];
            let parts = parts.into_iter().filter_map(|(kind, name)| Some((kind, name.clone()?)));
            let per_second = *self.quotas.get(&parts.collect::<QuotaEntity>())?.get(key)?;
            // A default quota gives each user or client ID its own bucket.
            let shared_by = (user_part.and(user.clone()), client_part.and(client.clone()));
            Some(Allowance { shared_by, per_second })
        })
    }

    /// The connection creation rate limit of an IP address, if any (KIP-612).
    pub fn connections_per_second(&self, from: IpAddr) -> Option<f64> {
        if self.quotas.is_empty() {
            return None;
        }
        let rate_for = |name: Option<Arc<str>>| {
            let entity = QuotaEntity::from([(EntityKind::Ip, name)]);
            self.quotas.get(&entity)?.get("connection_creation_rate").copied()
        };
        rate_for(Some(from.to_string().into())).or_else(|| rate_for(None))
    }
}

/// The record that sets or removes a quota.
pub(crate) fn record(entity: &QuotaEntity, key: &str, value: Option<f64>) -> ClientQuotaRecord {
    let part = |(kind, name): (&EntityKind, &Option<Arc<str>>)| EntityData {
        entity_type: kind.name().to_owned(),
        entity_name: name.as_deref().map(str::to_owned),
    };
    ClientQuotaRecord {
        entity: entity.iter().map(part).collect(),
        key: key.to_owned(),
        value: value.unwrap_or_default(),
        remove: value.is_none(),
    }
}

#[cfg(test)]
#[path = "quotas_test.rs"]
mod tests;
