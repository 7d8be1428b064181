//! Lists, sets and removes client quotas (KIP-546).

use super::{Admin, AdminError, check};
use futures_util::future::BoxFuture;
use model::CollectByInsert;
use model::text::show_padding;
use protocol::ErrorCode;
use protocol::messages::alter_client_quotas::{
    AlterClientQuotasRequest, EntityData, OpData, RequestedEntryData,
};
use protocol::messages::describe_client_quotas::{DescribeClientQuotasRequest, EntryData};
use std::collections::BTreeMap;
use std::fmt;

/// The entity types, as the protocol names them.
const USER: &str = "user";
const CLIENT_ID: &str = "client-id";
const IP: &str = "ip";

/// The name of a user, a client ID or an IP address in a quota entity.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum QuotaName {
    /// Each name that has no quota of its own.
    Default,
    /// One name.
    Named(String),
}

/// The clients to which a quota applies: a user, a client ID, a pair of both, or an IP address.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct QuotaEntity {
    /// The client's address. It cannot be combined with the other fields.
    pub ip: Option<QuotaName>,
    /// The user's name, without `User:`.
    pub user: Option<QuotaName>,
    /// The client's `client.id`.
    pub client_id: Option<QuotaName>,
}

/// The quotas of one entity.
#[derive(Clone, Debug, PartialEq)]
pub struct Quota {
    /// The entity.
    pub entity: QuotaEntity,
    /// The values by key, such as `producer_byte_rate`.
    pub values: BTreeMap<String, f64>,
}

impl QuotaName {
    /// The name, or `None` for the default.
    pub fn name(&self) -> Option<&str> {
        match self {
            QuotaName::Default => None,
            QuotaName::Named(name) => Some(name),
        }
    }
}

impl QuotaEntity {
    /// The entity's parts, each with the protocol's name for its type.
    pub fn parts(&self) -> impl Iterator<Item = (&'static str, &QuotaName)> {
        let parts = [(USER, &self.user), (CLIENT_ID, &self.client_id), (IP, &self.ip)];
        parts.into_iter().filter_map(|(entity_type, name)| Some((entity_type, name.as_ref()?)))
    }

    /// The keys of the quotas that Kafka accepts for this entity.
    pub fn keys(&self) -> &'static [&'static str] {
        match self.ip {
            Some(_) => &["connection_creation_rate"],
            None => &[
                "producer_byte_rate",
                "consumer_byte_rate",
                "request_percentage",
                "controller_mutation_rate",
            ],
        }
    }
}

/// For example `user alice, default client-id`.
impl fmt::Display for QuotaEntity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, (entity_type, name)) in self.parts().enumerate() {
            f.write_str(if index == 0 { "" } else { ", " })?;
            match name {
                QuotaName::Default => write!(f, "default {entity_type}")?,
                QuotaName::Named(name) => write!(f, "{entity_type} {}", show_padding(name))?,
            }
        }
        Ok(())
    }
}

impl Admin {
    /// All quotas, sorted by entity.
    pub fn quotas(&mut self) -> BoxFuture<'_, Result<Vec<Quota>, AdminError>> {
        Box::pin(async move {
            let response = self.call(&DescribeClientQuotasRequest::default()).await?;
            check(response.error_code, response.error_message)?;
            let entries = response.entries.unwrap_or_default();
            let mut quotas = entries.into_iter().map(quota).collect::<Result<Vec<_>, _>>()?;
            quotas.sort_unstable_by(|a, b| a.entity.cmp(&b.entity));
            Ok(quotas)
        })
    }

    /// Sets quotas of one entity, and removes those whose value is `None`. Other quotas stay as they are.
    pub fn alter_quotas<'a>(
        &'a mut self,
        entity: &'a QuotaEntity,
        changes: &'a [(String, Option<f64>)],
    ) -> BoxFuture<'a, Result<(), AdminError>> {
        Box::pin(async move {
            let part = |(entity_type, name): (&str, &QuotaName)| EntityData {
                entity_type: entity_type.to_owned(),
                entity_name: name.name().map(str::to_owned),
            };
            let op = |(key, value): &(String, Option<f64>)| OpData {
                key: key.clone(),
                value: value.unwrap_or_default(),
                remove: value.is_none(),
            };
            let entry = RequestedEntryData {
                entity: entity.parts().map(part).collect(),
                ops: changes.iter().map(op).collect(),
            };
            let request = AlterClientQuotasRequest { entries: vec![entry], validate_only: false };
            let mut retries = self.retries();
            loop {
                let result = self.call(&request).await?.entries.into_iter().next();
                let result = result.ok_or(AdminError::rejected(ErrorCode::UnknownServerError))?;
                match check(result.error_code, result.error_message) {
                    Err(error) if error.is_not_controller() && retries.wait_for_next(&self.runtime).await => {
                    }
                    result => return result,
                }
            }
        })
    }
}

fn quota(entry: EntryData) -> Result<Quota, AdminError> {
    let mut entity = QuotaEntity::default();
    for part in entry.entity {
        let field = match part.entity_type.as_str() {
            USER => &mut entity.user,
            CLIENT_ID => &mut entity.client_id,
            IP => &mut entity.ip,
            other => {
                let words = Some(format!("a quota has the unknown entity type {other:?}"));
                return Err(AdminError::Refused { code: ErrorCode::UnsupportedVersion, words });
            }
        };
        *field = Some(part.entity_name.map_or(QuotaName::Default, QuotaName::Named));
    }
    Ok(Quota {
        entity,
        values: entry.values.into_iter().map(|value| (value.key, value.value)).collect_by_insert(),
    })
}
