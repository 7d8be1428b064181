//! The client metrics subscriptions of the cluster, and what they request from one client.

use crate::support::re2::{self, Subject};
use controller::{ClusterImage, ResourceKind};
use model::config::SubscriptionConfig;
use model::{Offset, Uuid};
use regex_lite::Regex;
use std::collections::BTreeSet;
use std::net::SocketAddr;
use tracing::warn;

/// Maximum size of a pattern, and of its compiled form.
const PATTERN_BYTES_MAX: usize = 64 * 1024;
/// In place of a prefix, this requests all metrics.
const ALL: &str = "*";

/// A client instance. A subscription's `match` can select it by everything but its user.
#[derive(Clone, Debug)]
pub(crate) struct Attributes {
    pub user: String,
    pub instance_id: Uuid,
    pub client_id: String,
    /// The name and the version, separated by a space.
    pub software: String,
    pub address: SocketAddr,
}

impl Attributes {
    fn get(&self, attribute: &str) -> Option<String> {
        let (name, version) = self.software.split_once(' ').unwrap_or(("unknown", "unknown"));
        Some(match attribute {
            "client_instance_id" => self.instance_id.to_string(),
            "client_id" => self.client_id.clone(),
            "client_software_name" => name.to_owned(),
            "client_software_version" => version.to_owned(),
            "client_source_address" => self.address.ip().to_string(),
            "client_source_port" => self.address.port().to_string(),
            _ => return None,
        })
    }
}

/// What all matching subscriptions together request from a client.
pub(super) struct Requested {
    /// Changes with the other fields. All brokers compute the same one.
    pub id: i32,
    pub metrics: BTreeSet<String>,
    pub interval_ms: i32,
}

impl Requested {
    pub fn has(&self, name: &str) -> bool {
        self.metrics.iter().any(|prefix| prefix == ALL || name.starts_with(prefix))
    }
}

/// The subscriptions of one image.
#[derive(Default)]
pub(super) struct Subscriptions {
    /// The end offset of that image.
    end: Option<Offset>,
    /// Each with its compiled patterns. One with an invalid pattern has none, and matches no client.
    all: Vec<(SubscriptionConfig, Option<Vec<Regex>>)>,
}

impl Subscriptions {
    /// Those of `image`, unless these are.
    pub fn updated(&self, image: &ClusterImage) -> Option<Subscriptions> {
        let end = Some(image.end()).filter(|end| Some(*end) != self.end)?;
        let resources = image.configured().filter(|resource| resource.kind == ResourceKind::ClientMetrics);
        let all = resources.filter_map(|resource| {
            let config = SubscriptionConfig::of(image.overrides(resource))?;
            if let Some(known) = self.all.iter().find(|known| known.0 == config) {
                return Some(known.clone());
            }
            let compile =
                |(_, regex): &(String, String)| re2::compile(regex, Subject::Text, PATTERN_BYTES_MAX);
            let compiled = config.patterns.iter().map(compile).collect::<Result<_, _>>().inspect_err(|why| {
                let subscription = &*resource.name;
                warn!(
                    subscription,
                    why, "a client metrics subscription matches no client: correct its pattern"
                );
            });
            Some((config, compiled.ok()))
        });
        Some(Subscriptions { end: Some(end), all: all.collect() })
    }

    pub fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    pub fn of(&self, client: &Attributes) -> Requested {
        let (mut metrics, mut interval_ms) = (BTreeSet::new(), SubscriptionConfig::INTERVAL_MS_DEFAULT);
        for (config, compiled) in &self.all {
            let Some(compiled) = compiled else { continue };
            let mut patterns = config.patterns.iter().zip(compiled);
            if patterns
                .all(|((attribute, _), regex)| client.get(attribute).is_some_and(|it| regex.is_match(&it)))
            {
                metrics.extend(config.metrics.iter().cloned());
                interval_ms = interval_ms.min(config.interval_ms);
            }
        }
        if metrics.contains(ALL) {
            metrics.retain(|prefix| prefix == ALL);
        }
        let id = crc32c::crc32c(format!("{metrics:?}{interval_ms}{}", client.instance_id).as_bytes());
        Requested { id: id.cast_signed(), metrics, interval_ms }
    }
}
