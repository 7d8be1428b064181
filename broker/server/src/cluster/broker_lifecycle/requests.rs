//! The wire form of a broker's registration and heartbeats.

use controller::{BrokerHeartbeat, BrokerRegistration, NodeEndpoint};
use model::DirectoryId;
use protocol::messages::broker_heartbeat::BrokerHeartbeatRequest;
use protocol::messages::broker_registration::{BrokerRegistrationRequest, Feature, Listener};

pub(super) fn registration(request: &BrokerRegistration) -> BrokerRegistrationRequest {
    let listener = |at: &NodeEndpoint| Listener {
        name: at.name.clone(),
        host: at.host.clone(),
        port: at.port,
        security_protocol: at.security_protocol,
    };
    let features = request.features.iter().map(|(name, range)| Feature {
        name: name.clone(),
        min_supported_version: range.min,
        max_supported_version: range.max,
    });
    BrokerRegistrationRequest {
        broker_id: request.id.0,
        cluster_id: request.cluster_id.to_string(),
        incarnation_id: request.incarnation,
        listeners: request.endpoints.iter().map(listener).collect(),
        features: features.collect(),
        rack: request.rack.clone(),
        log_dirs: request.directories.iter().map(|directory| directory.0).collect(),
        previous_broker_epoch: request.previous_epoch.map_or(-1, |epoch| epoch.0),
        ..BrokerRegistrationRequest::default()
    }
}

/// Version 1 has the offline directories, and 2 the cordoned ones.
pub(super) fn heartbeat_request(heartbeat: &BrokerHeartbeat, version: i16) -> BrokerHeartbeatRequest {
    let ids = |directories: &Vec<DirectoryId>| Vec::from_iter(directories.iter().map(|id| id.0));
    BrokerHeartbeatRequest {
        broker_id: heartbeat.id.0,
        broker_epoch: heartbeat.epoch.0,
        current_metadata_offset: heartbeat.metadata_offset.0,
        want_fence: heartbeat.want_fence,
        want_shut_down: heartbeat.want_shutdown,
        offline_log_dirs: if version >= 1 { ids(&heartbeat.offline_directories) } else { Vec::new() },
        cordoned_log_dirs: heartbeat.cordoned_directories.as_ref().filter(|_| version >= 2).map(ids),
    }
}
