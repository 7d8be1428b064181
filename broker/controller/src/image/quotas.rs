//! Quotas in the metadata log: how much clients may do (KIP-13, KIP-546).
//!
//! A quota binds a user, a client id, both together, or an address; each by name, or all that no quota names. The closest one counts:
//!
//! ```text
//!   this user and this client id · this user, any client id · this user
//!   any user and this client id · any user, any client id · any user
//!   this client id · any client id
//! ```

use crate::image::ClusterImage;
use records::metadata::{ClientQuotaRecord, EntityData};
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

/// By what a client is known to a quota.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum EntityKind {
    /// `client-id`.
    ClientId,
    /// `ip`.
    Ip,
    /// `user`.
    User,
}

/// Whom a quota binds. At least one part; a name of `None` means everybody who is not named elsewhere.
pub type QuotaEntity = BTreeMap<EntityKind, Option<Arc<str>>>;

/// The quotas of one entity, by key: `producer_byte_rate` and others.
pub type Quotas = BTreeMap<Arc<str>, f64>;

/// How much some clients may do together.
#[derive(Clone, Debug, PartialEq)]
pub struct Allowance {
    /// Who shares it: the names that the quota tells apart.
    pub shared_by: (Option<Arc<str>>, Option<Arc<str>>),
    /// So much a second.
    pub per_second: f64,
}

impl EntityKind {
    /// Kafka's word.
    pub fn name(self) -> &'static str {
        match self {
            EntityKind::ClientId => "client-id",
            EntityKind::Ip => "ip",
            EntityKind::User => "user",
        }
    }

    /// What Kafka's word means.
    pub fn from_name(name: &str) -> Option<EntityKind> {
        [EntityKind::ClientId, EntityKind::Ip, EntityKind::User].into_iter().find(|kind| kind.name() == name)
    }

    /// A name as quotas are found by it: an address is the same one however it is written.
    pub fn known_as(self, name: &str) -> Arc<str> {
        match name.parse::<IpAddr>() {
            Ok(ip) if self == EntityKind::Ip => ip.to_canonical().to_string().into(),
            _ => name.into(),
        }
    }
}

impl ClusterImage {
    /// Everybody whom quotas bind, and those.
    pub fn quotas(&self) -> impl Iterator<Item = (&QuotaEntity, &Quotas)> {
        self.quotas.iter().map(|(entity, quotas)| (entity, &**quotas))
    }

    /// What `key` allows a client, if anything limits it.
    pub fn allowance(&self, user: &str, client: &str, key: &str) -> Option<Allowance> {
        if self.quotas.is_empty() {
            return None;
        }
        let (user, client) = (Some(Arc::from(user)), Some(Arc::from(client)));
        let (any, unnamed): (Option<Arc<str>>, Option<Option<Arc<str>>>) = (None, None);
        let some = |name: &Option<Arc<str>>| Some(name.clone());
        let closest = [
            (some(&user), some(&client)),
            (some(&user), some(&any)),
            (some(&user), unnamed.clone()),
            (some(&any), some(&client)),
            (some(&any), some(&any)),
            (some(&any), unnamed.clone()),
            (unnamed.clone(), some(&client)),
            (unnamed, some(&any)),
        ];
        closest.into_iter().find_map(|(of_user, of_client)| {
            let parts = [(EntityKind::User, &of_user), (EntityKind::ClientId, &of_client)];
            let parts = parts.into_iter().filter_map(|(kind, name)| Some((kind, name.clone()?)));
            let per_second = *self.quotas.get(&parts.collect::<QuotaEntity>())?.get(key)?;
            // Where a quota is for anybody, each has one to itself.
            let shared_by = (of_user.and(user.clone()), of_client.and(client.clone()));
            Some(Allowance { shared_by, per_second })
        })
    }

    /// How many connections a second an address may open, if anything limits it (KIP-612).
    pub fn connections_per_second(&self, from: IpAddr) -> Option<f64> {
        if self.quotas.is_empty() {
            return None;
        }
        let of = |name: Option<Arc<str>>| {
            let entity = QuotaEntity::from([(EntityKind::Ip, name)]);
            self.quotas.get(&entity)?.get("connection_creation_rate").copied()
        };
        of(Some(from.to_string().into())).or_else(|| of(None))
    }
}

/// The record that sets a quota, or takes it away.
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
