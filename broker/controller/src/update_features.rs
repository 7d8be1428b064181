//! UpdateFeatures (key 57): changes or removes finalized feature levels (KIP-584, KIP-778).
//!
//! A request is atomic, and every registered node must support each level. The quorum stores the level
//! of `kraft.version`, so an update of it is only validated here.
//!
//! **The ELR feature** (KIP-966). With it, a partition's ISR becomes empty when all of its members are
//! offline. Without it, the last member stays in the ISR. The batch that changes the level moves those
//! replicas between the ISR and the ELR, because they may have the only copies of committed records. Enabling
//! it also makes `min.insync.replicas` cluster-wide, as in a new cluster.

use crate::alter_configs::MIN_INSYNC_REPLICAS;
use crate::decision::{ApiError, Decision, RECORDS_MAX, Reason};
use crate::image::ClusterImage;
use crate::image::broker::FeatureRange;
use crate::image::configs::{ConfigResource, ResourceKind};
use crate::image::snapshot::broker_ids;
use crate::settings::Settings;
use crate::{activation, features};
use model::{BrokerId, PartitionKey};
use records::metadata::{ConfigRecord, FeatureLevelRecord, MetadataRecord, PartitionChangeRecord};

/// Maximum number of features in one request, since each is checked against every node. Kafka has seven
/// features.
const UPDATES_MAX: usize = 32;

/// An UpdateFeatures request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UpdateFeatures {
    /// The updates, in request order.
    pub updates: Vec<FeatureUpdate>,
    /// Whether to validate the request without applying it.
    pub validate_only: bool,
}

/// The update of one feature.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FeatureUpdate {
    /// The feature name.
    pub name: String,
    /// The new level, or 0 to remove the finalized level.
    pub level: i16,
    /// The direction that the client intends, or `None` if it sent an unknown upgrade type.
    pub direction: Option<Direction>,
}

/// The direction of a feature update. Both directions allow an unchanged level.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    /// An upgrade.
    Up,
    /// A downgrade.
    Down,
}

/// Handles a request.
pub(crate) fn update_features(
    image: &ClusterImage,
    request: &UpdateFeatures,
    settings: &Settings,
) -> Result<Decision<()>, ApiError> {
    if request.updates.len() > UPDATES_MAX {
        return Err(ApiError::new(Reason::PolicyViolation, "Too many features in one request"));
    }
    // If the request names a feature twice, the last update counts, as in Kafka.
    let is_last = |(at, update): &(usize, &FeatureUpdate)| {
        request.updates[at + 1..].iter().all(|later| later.name != update.name)
    };
    let mut records = Vec::new();
    for (_, update) in request.updates.iter().enumerate().filter(is_last) {
        let FeatureUpdate { name, level, .. } = update;
        if let Some(why) = rejection_reason(image, update, settings) {
            let message = format!("Invalid update version {level} for feature {name}. {why}");
            return Err(ApiError::new(Reason::InvalidUpdateVersion, message));
        }
        if *level == image.feature_level(name) || name == features::KRAFT_VERSION {
            continue;
        }
        if name == features::ELIGIBLE_LEADER_REPLICAS {
            records.extend(match *level {
                0 => eligible_to_isr(image),
                _ => isr_to_eligible(image, settings),
            });
        }
        records.push(FeatureLevelRecord { name: name.clone(), feature_level: *level }.into());
    }
    if records.len() > RECORDS_MAX {
        let message =
            "Too many partitions are waiting for offline brokers. Retry when those brokers are back.";
        return Err(ApiError::new(Reason::PolicyViolation, message));
    }
    Ok(match request.validate_only {
        true => Decision::nothing(()),
        false => Decision::atomic(records, ()),
    })
}

/// Kafka's message for why a feature cannot be finalized at a level, or `None` if it can.
fn rejection_reason(image: &ClusterImage, update: &FeatureUpdate, settings: &Settings) -> Option<String> {
    let FeatureUpdate { name, level, direction } = update;
    let Some(direction) = direction else {
        return Some("The controller does not support the given upgrade type.".to_owned());
    };
    if *level < 0 {
        return Some("A feature version cannot be less than 0.".to_owned());
    }
    let own = (format!("Local controller {}", settings.node), features::supported());
    let brokers = image.brokers().map(|node| (format!("Broker {}", node.id), node.features.clone()));
    let controllers =
        image.controllers().map(|node| (format!("Controller {}", node.id), node.features.clone()));
    for (node_name, supported) in std::iter::once(own).chain(brokers).chain(controllers) {
        match supported.get(name).copied().unwrap_or(FeatureRange { min: 0, max: 0 }) {
            range if range.contains(*level) => {}
            FeatureRange { max: 0, .. } => {
                return Some(format!("{node_name} does not support this feature."));
            }
            FeatureRange { min, max } if min == max => {
                return Some(format!("{node_name} only supports versions {max}"));
            }
            FeatureRange { min, max } => {
                return Some(format!("{node_name} only supports versions {min}-{max}"));
            }
        }
    }
    let before = image.feature_level(name);
    let is_known =
        features::supported().contains_key(name) || features::CLIENT_FEATURES.contains(&name.as_str());
    // An unknown feature that a newer controller has finalized can still be disabled.
    if !is_known && before == 0 {
        return Some(format!("Feature {name} not found."));
    }
    let why = match direction {
        Direction::Up if *level < before => {
            "Can't downgrade the version of this feature without setting the upgrade type to either safe or \
             unsafe downgrade."
        }
        Direction::Down if *level > before => "Can't downgrade to a newer version.",
        _ if name == features::METADATA_VERSION
            && features::METADATA_VERSIONS_WITH_NEW_RECORDS
                .iter()
                .any(|new| (level + 1..=before).contains(new)) =>
        {
            "Refusing to perform the requested downgrade because it might delete metadata information."
        }
        _ => return None,
    };
    Some(why.to_owned())
}

/// The records for enabling the ELR. Offline brokers leave the ISR, and the ISR of a leaderless partition
/// joins its ELR.
fn isr_to_eligible(image: &ClusterImage, settings: &Settings) -> Vec<MetadataRecord> {
    let mut records = Vec::new();
    if !image.overrides(&ConfigResource::cluster()).contains_key(MIN_INSYNC_REPLICAS) {
        records.push(activation::min_insync_replicas(image, settings));
    }
    let per_broker = image.configured().filter(|resource| {
        let is_single_broker = resource.kind == ResourceKind::Broker && !resource.name.is_empty();
        is_single_broker && image.overrides(resource).contains_key(MIN_INSYNC_REPLICAS)
    });
    records.extend(per_broker.map(|resource| {
        MetadataRecord::Config(ConfigRecord {
            resource_type: resource.kind.code(),
            resource_name: resource.name.to_string(),
            name: MIN_INSYNC_REPLICAS.to_owned(),
            value: None,
        })
    }));
    let is_online = |id: &BrokerId| image.broker(*id).is_some_and(|broker| !broker.fenced);
    for topic in image.topics() {
        for (index, partition) in &topic.partitions {
            // The last member of a leaderless ISR may be unfenced, for example in controlled shutdown.
            let (online, offline): (Vec<_>, Vec<_>) =
                partition.isr.iter().copied().partition(|id| partition.leader.is_some() && is_online(id));
            if offline.is_empty() {
                continue;
            }
            let key = topic.key(*index);
            let change = match partition.leader {
                Some(_) => change(key, &online, &[], &[]),
                // Record a last known leader, so that it can lead as a last resort even if it returns with
                // data loss.
                None => change(key, &online, &[&offline[..], &partition.elr].concat(), &offline[..1]),
            };
            records.push(change.into());
        }
    }
    records
}

/// The records for disabling the ELR, which replaces an empty ISR. A partition with a leader keeps its ELR
/// until its next change.
fn eligible_to_isr(image: &ClusterImage) -> Vec<MetadataRecord> {
    let mut records = Vec::new();
    for key in image.partitions_without_leader() {
        let partition = image.partition(key).expect("indexed partitions exist");
        if !partition.isr.is_empty() {
            continue;
        }
        let mut record = change(key, &partition.elr, &[], &[]);
        if partition.elr.is_empty() {
            // The last leader may lack committed records, so it must recover first.
            record.isr = Some(broker_ids(&partition.last_known_elr));
            record.leader_recovery_state = 1;
        }
        records.push(record.into());
    }
    records
}

/// A change record that sets the ISR, the ELR and the last known leader.
fn change(
    key: PartitionKey,
    isr: &[BrokerId],
    eligible: &[BrokerId],
    last: &[BrokerId],
) -> PartitionChangeRecord {
    PartitionChangeRecord {
        topic_id: key.topic.0,
        partition_id: key.index.0,
        isr: Some(broker_ids(isr)),
        eligible_leader_replicas: Some(broker_ids(eligible)),
        last_known_elr: Some(broker_ids(last)),
        ..PartitionChangeRecord::default()
    }
}

#[cfg(test)]
#[path = "update_features_test.rs"]
mod tests;
