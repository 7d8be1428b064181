//! Registration, fencing and controlled shutdown of brokers, and registration of controllers.
//!
//! ```text
//!   (unknown) ──register──► fenced ──unfence──► available ──fence──► fenced
//!                             ▲                     │ shut_down (it leaves every ISR) ──► shutting down
//!                             └── register: a new incarnation, first removed from every ISR
//!   (any) ──unregister──► (unknown)
//! ```
//!
//! A new incarnation gets a new broker epoch, so requests from the previous one are rejected (KIP-631).
//! Unless it reports that the previous one lost no data, it is also removed from every ELR, because it may
//! lack committed records. Replicas in a directory that the broker no longer has count as incomplete
//! (`directories`).
//!
//! The registered incarnation may register again with other directories. It keeps its epoch, its state and
//! its cordons. A new incarnation has no cordons until its heartbeats report them, as in Kafka.

use crate::decision::{ApiError, Decision, Reason};
use crate::features;
use crate::image::ClusterImage;
use crate::image::broker::{Broker, ControllerNode, FeatureRange, NodeEndpoint};
use crate::partitions::election;
use crate::partitions::election::Event;
use crate::settings::Settings;
use model::{BrokerEpoch, BrokerId, ClusterId, DirectoryId, Offset, Uuid};
use records::metadata::{
    BrokerRegistrationChangeRecord, MetadataRecord, UnregisterBrokerRecord, UnregisterControllerRecord,
};
use std::collections::BTreeMap;

/// A BrokerRegistration request (key 62).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerRegistration {
    /// The broker's `node.id`.
    pub id: BrokerId,
    /// The broker's cluster ID.
    pub cluster_id: ClusterId,
    /// The random ID that the process generated at startup.
    pub incarnation: Uuid,
    /// The broker's listeners. With an empty list, the request only looks up this incarnation's broker epoch.
    pub endpoints: Vec<NodeEndpoint>,
    /// The supported range of each feature: [`features::supported`].
    pub features: BTreeMap<String, FeatureRange>,
    /// The broker's rack.
    pub rack: Option<String>,
    /// The broker's log directories. There must be at least one.
    pub directories: Vec<DirectoryId>,
    /// The previous incarnation's epoch, if it lost no records: it shut down cleanly, or all of its data was
    /// durable and has been recovered. `None` if records may have been lost (KIP-966).
    pub previous_epoch: Option<BrokerEpoch>,
}

/// A ControllerRegistration request (key 70).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ControllerRegistration {
    /// The controller's `node.id`.
    pub id: BrokerId,
    /// The random ID that the process generated at startup.
    pub incarnation: Uuid,
    /// The controller's listeners.
    pub endpoints: Vec<NodeEndpoint>,
    /// The supported range of each feature.
    pub features: BTreeMap<String, FeatureRange>,
}

/// Size limits for a registration. Each name may be up to 32 KB long.
const ENDPOINTS_MAX: usize = 32;
const FEATURES_MAX: usize = 32;
pub(crate) const DIRECTORIES_MAX: usize = 1024;

/// Registers a broker. `next` is the offset of the first new record, and becomes the broker epoch of a new
/// incarnation. `in_session` is whether the currently registered incarnation is known to be alive.
pub(crate) fn register(
    image: &ClusterImage,
    request: &BrokerRegistration,
    next: Offset,
    in_session: bool,
    settings: &Settings,
) -> Result<Decision<BrokerEpoch>, ApiError> {
    if request.cluster_id != image.cluster_id {
        let message =
            format!("Expected cluster ID {}, but got cluster ID {}", image.cluster_id, request.cluster_id);
        return Err(ApiError::new(Reason::InconsistentClusterId, message));
    }
    let existing = image.broker(request.id);
    let same_incarnation = existing.filter(|broker| broker.incarnation == request.incarnation);
    if request.endpoints.is_empty() {
        // A lookup only: a restarted process checks that no other has registered since its predecessor.
        let unknown = || ApiError::new(Reason::StaleBrokerEpoch, "No such incarnation is registered");
        return same_incarnation.map(|broker| Decision::nothing(broker.epoch)).ok_or_else(unknown);
    }
    check_limits(request.id, &request.endpoints, &request.features)?;
    if request.directories.len() > DIRECTORIES_MAX {
        return Err(ApiError::new(Reason::InvalidRegistration, "Too many log directories."));
    }
    if existing.is_some() && same_incarnation.is_none() && in_session {
        let message = "Another broker is registered with that broker id. If the broker was recently restarted \
                       this should self-resolve once the heartbeat manager expires the broker's session.";
        return Err(ApiError::new(Reason::DuplicateBrokerRegistration, message));
    }
    check_not_delayed(existing.filter(|_| same_incarnation.is_none()).map(AsRef::as_ref), request)?;
    check_directories(image, request)?;
    check_features(image, &request.features)?;
    let mut records = match same_incarnation {
        Some(broker) if broker.directories == request.directories => Vec::new(),
        Some(_) => {
            election::changes(image, Event::DirectoriesOffline(request.id, &request.directories), settings)
        }
        None if existing.is_some_and(|broker| request.previous_epoch == Some(broker.epoch)) => {
            election::changes(image, Event::Unavailable(request.id), settings)
        }
        None => election::changes(image, Event::UnavailableWithLoss(request.id), settings),
    };
    let epoch = same_incarnation.map_or(BrokerEpoch(next.0), |broker| broker.epoch);
    let broker = Broker {
        id: request.id,
        epoch,
        incarnation: request.incarnation,
        endpoints: request.endpoints.clone(),
        features: request.features.clone(),
        rack: request.rack.clone(),
        fenced: same_incarnation.is_none_or(|broker| broker.fenced),
        in_controlled_shutdown: same_incarnation.is_some_and(|broker| broker.in_controlled_shutdown),
        directories: request.directories.clone(),
        cordoned: same_incarnation.and_then(|broker| broker.cordoned.clone()),
        migrating_zk: false,
    };
    records.push(broker.record().into());
    if broker.is_active() && same_incarnation.is_some_and(|before| before.directories != broker.directories) {
        // A directory may have returned.
        let elections = election::changes(&image.after(&records), Event::Available(request.id), settings);
        records.extend(elections);
    }
    Ok(Decision::prefixes(records, epoch))
}

/// Rejects a request that is probably delayed, because `other` is a newer incarnation with one of its
/// directories.
fn check_not_delayed(other: Option<&Broker>, request: &BrokerRegistration) -> Result<(), ApiError> {
    let is_newer = |broker: &&Broker| request.previous_epoch.is_some_and(|last| last < broker.epoch);
    if other.filter(is_newer).is_some_and(|broker| broker.has_any_of(&request.directories)) {
        let message = "A later incarnation with the same log directories is registered";
        return Err(ApiError::new(Reason::StaleBrokerEpoch, message));
    }
    Ok(())
}

/// Unfences a broker that has caught up with its registration. Leaderless partitions that it can lead get a
/// leader, including those left over from a partially appended decision.
pub(crate) fn unfence(
    image: &ClusterImage,
    id: BrokerId,
    epoch: BrokerEpoch,
    settings: &Settings,
) -> Result<Decision<()>, ApiError> {
    check_epoch(image, id, epoch)?;
    let mut records = Vec::new();
    if image.broker(id).is_some_and(|broker| broker.fenced) {
        records.push(registration_change(id, epoch, -1, 0));
    }
    records.extend(election::changes(image, Event::Available(id), settings));
    Ok(Decision::prefixes(records, ()))
}

/// Fences a broker whose session expired or that asked to be fenced.
pub(crate) fn fence(
    image: &ClusterImage,
    id: BrokerId,
    epoch: BrokerEpoch,
    settings: &Settings,
) -> Result<Decision<()>, ApiError> {
    check_epoch(image, id, epoch)?;
    if image.broker(id).is_some_and(|broker| broker.fenced) {
        return Ok(Decision::nothing(()));
    }
    let mut records = election::changes(image, Event::Unavailable(id), settings);
    records.push(registration_change(id, epoch, 1, 0));
    Ok(Decision::prefixes(records, ()))
}

/// Starts a controlled shutdown, moving the broker's leaderships to other replicas where possible.
pub(crate) fn shut_down(
    image: &ClusterImage,
    id: BrokerId,
    epoch: BrokerEpoch,
    settings: &Settings,
) -> Result<Decision<()>, ApiError> {
    check_epoch(image, id, epoch)?;
    let mut records = Vec::new();
    if image.broker(id).is_some_and(|broker| !broker.in_controlled_shutdown) {
        records.push(registration_change(id, epoch, 0, 1));
    }
    records.extend(election::changes(image, Event::Unavailable(id), settings));
    Ok(Decision::prefixes(records, ()))
}

/// Unregisters a broker, after moving its leaderships to other replicas where possible.
pub(crate) fn unregister(
    image: &ClusterImage,
    id: BrokerId,
    settings: &Settings,
) -> Result<Decision<()>, ApiError> {
    let Some(broker) = image.broker(id) else {
        let message = format!("Broker ID {id} is not currently registered");
        return Err(ApiError::new(Reason::BrokerIdNotRegistered, message));
    };
    let mut records = election::changes(image, Event::Unavailable(id), settings);
    records.push(UnregisterBrokerRecord { broker_id: id.0, broker_epoch: broker.epoch.0 }.into());
    Ok(Decision::prefixes(records, ()))
}

/// Registers a controller. An identical registration writes no records.
pub(crate) fn register_controller(
    image: &ClusterImage,
    request: &ControllerRegistration,
) -> Result<Decision<()>, ApiError> {
    check_limits(request.id, &request.endpoints, &request.features)?;
    let same = image.controller(request.id).is_some_and(|known| {
        known.incarnation == request.incarnation
            && known.endpoints == request.endpoints
            && known.features == request.features
    });
    if same {
        return Ok(Decision::nothing(()));
    }
    let controller = ControllerNode {
        id: request.id,
        incarnation: request.incarnation,
        endpoints: request.endpoints.clone(),
        features: request.features.clone(),
    };
    Ok(Decision::atomic(vec![controller.record().into()], ()))
}

/// Kafka's 4.4-IV2, the first `metadata.version` with UnregisterControllerRecord.
const UNREGISTER_CONTROLLER_FROM: i16 = 33;

/// Removes a controller's registration (KIP-1312). The reply is whether it had one.
pub(crate) fn unregister_controller(
    image: &ClusterImage,
    id: BrokerId,
    settings: &Settings,
) -> Result<Decision<bool>, ApiError> {
    if id == settings.node {
        let message = "Controller cannot unregister itself while it is active.";
        return Err(ApiError::new(Reason::InvalidRequest, message));
    }
    if image.feature_level(features::METADATA_VERSION) < UNREGISTER_CONTROLLER_FROM {
        let message = "The current MetadataVersion is too old to support controller unregistration.";
        return Err(ApiError::new(Reason::UnsupportedVersion, message));
    }
    Ok(match image.controller(id) {
        Some(_) => Decision::atomic(vec![UnregisterControllerRecord { controller_id: id.0 }.into()], true),
        None => Decision::nothing(false),
    })
}

/// Rejects a negative ID or an oversized registration. A record too large for a snapshot would prevent the
/// log start offset from ever advancing.
fn check_limits(
    id: BrokerId,
    endpoints: &[NodeEndpoint],
    features: &BTreeMap<String, FeatureRange>,
) -> Result<(), ApiError> {
    if id.0 >= 0 && endpoints.len() <= ENDPOINTS_MAX && features.len() <= FEATURES_MAX {
        return Ok(());
    }
    Err(ApiError::new(
        Reason::InvalidRegistration,
        "The node ID is negative, or there are too many endpoints or features.",
    ))
}

pub(crate) fn check_epoch(image: &ClusterImage, id: BrokerId, epoch: BrokerEpoch) -> Result<(), ApiError> {
    let message = match image.broker(id) {
        Some(broker) if broker.epoch == epoch => return Ok(()),
        Some(broker) => format!("Expected broker epoch {}, but got broker epoch {epoch}", broker.epoch),
        None => format!("No broker registration found for broker id {id}"),
    };
    Err(ApiError::new(Reason::StaleBrokerEpoch, message))
}

fn check_directories(image: &ClusterImage, request: &BrokerRegistration) -> Result<(), ApiError> {
    let reject = |message: String| Err(ApiError::new(Reason::InvalidRegistration, message));
    if request.directories.is_empty() {
        return reject("No directories specified in request".to_owned());
    }
    if request.directories.iter().any(|directory| directory.is_reserved()) {
        return reject("Reserved directory ID in request".to_owned());
    }
    let mut sorted = request.directories.clone();
    sorted.sort_unstable();
    sorted.dedup();
    if sorted.len() != request.directories.len() {
        return reject("Duplicate directory ID in request".to_owned());
    }
    for other in image.brokers().filter(|other| other.id != request.id) {
        if let Some(taken) =
            request.directories.iter().find(|directory| other.directories.contains(directory))
        {
            return reject(format!("Broker {} is already registered with directory {taken}", other.id));
        }
    }
    Ok(())
}

/// Checks that the node supports the finalized level of every feature.
fn check_features(image: &ClusterImage, ranges: &BTreeMap<String, FeatureRange>) -> Result<(), ApiError> {
    if !ranges.contains_key(features::METADATA_VERSION) {
        let message = format!("Request features do not contain '{}'", features::METADATA_VERSION);
        return Err(ApiError::new(Reason::InvalidRegistration, message));
    }
    let unsupported = FeatureRange { min: 0, max: 0 };
    let finalized = image.finalized_features();
    let offered = ranges.keys().map(|name| (name.as_str(), image.feature_level(name)));
    for (name, level) in finalized.chain(offered) {
        let range = ranges.get(name).copied().unwrap_or(unsupported);
        if !range.contains(level) {
            let message = format!(
                "Unable to register because the broker does not support finalized version {level} of {name}. The \
                 broker wants a version between {} and {}, inclusive.",
                range.min, range.max
            );
            return Err(ApiError::new(Reason::UnsupportedVersion, message));
        }
    }
    Ok(())
}

fn registration_change(id: BrokerId, epoch: BrokerEpoch, fenced: i8, shutting_down: i8) -> MetadataRecord {
    MetadataRecord::BrokerRegistrationChange(BrokerRegistrationChangeRecord {
        broker_id: id.0,
        broker_epoch: epoch.0,
        fenced,
        in_controlled_shutdown: shutting_down,
        ..BrokerRegistrationChangeRecord::default()
    })
}
