//! Client telemetry (KIP-714): the subscriptions, and the latest metrics that each client instance has
//! pushed to this broker.
//!
//! The responses are those of a Kafka broker with a receiver plugin, except that a broker without
//! subscriptions remembers no client that has only asked for them.

mod instances;
mod otlp;
mod subscriptions;

pub(crate) use instances::Instance;
pub(crate) use subscriptions::Attributes;

use bytes::Bytes;
use controller::ClusterImage;
use inspection::{ClientInstance, Telemetry};
use instances::Instances;
use model::{Instant, Uuid};
use protocol::ErrorCode;
use protocol::messages::get_telemetry_subscriptions::GetTelemetrySubscriptionsResponse;
use protocol::messages::push_telemetry::PushTelemetryRequest;
use records::batch::Compression;
use records::compression::{CompressionError, decompress};
use std::sync::Arc;
use subscriptions::Subscriptions;
use sync::Locked;

/// The instances of one client that a query returns.
const LISTED_MAX: usize = 20;
/// Kafka's order of preference.
const CODECS: [Compression; 4] =
    [Compression::Zstd, Compression::Lz4, Compression::Gzip, Compression::Snappy];

/// The telemetry of one broker.
pub struct ClientTelemetry {
    /// `telemetry.max.bytes`.
    bytes_max: i32,
    subscriptions: Locked<Arc<Subscriptions>>,
    instances: Locked<Instances>,
}

impl ClientTelemetry {
    pub(crate) fn new(bytes_max: i32) -> ClientTelemetry {
        let (subscriptions, instances) = (Locked::new(Arc::default()), Locked::new(Instances::default()));
        ClientTelemetry { bytes_max, subscriptions, instances }
    }

    fn subscriptions(&self, image: &ClusterImage) -> Arc<Subscriptions> {
        let known = self.subscriptions.with(|known| known.clone());
        let Some(changed) = known.updated(image).map(Arc::new) else { return known };
        self.subscriptions.with(|known| *known = changed.clone());
        changed
    }

    /// Responds to GetTelemetrySubscriptions.
    pub(crate) fn subscribe(
        &self,
        image: &ClusterImage,
        client: &Attributes,
        now: Instant,
    ) -> Result<GetTelemetrySubscriptionsResponse, ErrorCode> {
        check_id(client.instance_id)?;
        let subscriptions = self.subscriptions(image);
        let requested = subscriptions.of(client);
        if !subscriptions.is_empty() {
            self.instances.with(|all| all.update(client, &requested, now, |it| it.admit_get(now)))?;
        }
        Ok(GetTelemetrySubscriptionsResponse {
            client_instance_id: client.instance_id,
            subscription_id: requested.id,
            accepted_compression_types: CODECS.map(|codec| codec as i8).to_vec(),
            push_interval_ms: requested.interval_ms,
            telemetry_max_bytes: self.bytes_max,
            delta_temporality: true,
            requested_metrics: requested.metrics.into_iter().collect(),
            ..GetTelemetrySubscriptionsResponse::default()
        })
    }

    /// Responds to PushTelemetry. It keeps only the metrics that a subscription has requested.
    pub(crate) fn push(
        &self,
        image: &ClusterImage,
        client: &Attributes,
        push: &PushTelemetryRequest,
        now: Instant,
    ) -> Result<(), ErrorCode> {
        check_id(client.instance_id)?;
        let requested = self.subscriptions(image).of(client);
        let codec = u8::try_from(push.compression_type).ok().and_then(Compression::from_id);
        let admit = |instance: &mut Instance| instance.admit_push(push, codec, now);
        let codec = self.instances.with(|all| all.update(client, &requested, now, admit))?;
        let decoded = otlp::decode(&self.decompress(codec, &push.metrics)?, |name| requested.has(name));
        let points = decoded.ok_or(ErrorCode::InvalidRecord)?;
        self.instances.with(|all| all.update(client, &requested, now, |it| it.store(points, now)));
        Ok(())
    }

    fn decompress(&self, codec: Compression, metrics: &Bytes) -> Result<Bytes, ErrorCode> {
        let bytes_max = self.bytes_max as usize;
        match metrics.len() {
            0 => Ok(Bytes::new()),
            len if len > bytes_max => Err(ErrorCode::TelemetryTooLarge),
            _ => decompress(codec, metrics, bytes_max).map_err(|error| match error {
                CompressionError::TooLarge { .. } => ErrorCode::TelemetryTooLarge,
                CompressionError::Malformed(_) => ErrorCode::InvalidRecord,
            }),
        }
    }

    /// Each instance that has metrics, with its user and its ID. The latest push comes first.
    pub(crate) fn pushed(&self, now: Instant) -> Vec<(String, Uuid, Instance)> {
        let mut pushed = self.instances.with(|all| all.pushed(now));
        pushed.sort_by_key(|(_, _, instance)| std::cmp::Reverse(instance.pushed));
        pushed
    }

    /// The instances of one client.
    pub(crate) fn of_client(&self, user: &str, client_id: &str, now: Instant) -> Telemetry {
        let pushed = self.pushed(now).into_iter().filter(|it| it.0 == user && it.2.client_id == client_id);
        let instances = pushed.take(LISTED_MAX + 1).map(|(_, id, instance)| ClientInstance {
            id: id.to_string(),
            age_ms: u64::try_from(now.since(instance.pushed).as_millis()).unwrap_or(u64::MAX),
            metrics: instance.metrics.to_vec(),
        });
        Telemetry { instances: instances.collect(), ..Telemetry::default() }
    }
}

/// Combines the instances of all brokers. One that has changed its broker counts with its latest push.
pub(crate) fn merge(parts: impl Iterator<Item = Telemetry>) -> Telemetry {
    let mut instances = Vec::from_iter(parts.flat_map(|part| part.instances));
    instances.sort_by(|a, b| (&a.id, a.age_ms).cmp(&(&b.id, b.age_ms)));
    instances.dedup_by(|later, first| later.id == first.id);
    let is_partial = instances.len() > LISTED_MAX;
    instances.sort_by_key(|instance| instance.age_ms);
    instances.truncate(LISTED_MAX);
    instances.sort_by(|a, b| a.id.cmp(&b.id));
    Telemetry { instances, is_partial, silent: Vec::new() }
}

/// Kafka reserves the IDs 0 and 1.
fn check_id(id: Uuid) -> Result<(), ErrorCode> {
    if u128::from_be_bytes(id.0) > 1 { Ok(()) } else { Err(ErrorCode::InvalidRequest) }
}

#[cfg(test)]
#[path = "telemetry_test.rs"]
mod tests;
