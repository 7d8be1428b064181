//! BrokerHeartbeat (key 63, KIP-631): the broker state transitions that a heartbeat causes.
//!
//! | state | heartbeat | next state |
//! |---|---|---|
//! | fenced | `want_shutdown` | shut down now |
//! | fenced | caught up, no `want_fence` | available |
//! | available | `want_fence` only | fenced |
//! | available | `want_shutdown` only, leads partitions | controlled shutdown |
//! | available | any other `want_shutdown` | shut down now |
//! | controlled shutdown | leads nothing, and other brokers have applied that | shut down now |
//!
//! A broker that may shut down now is also fenced. During a controlled shutdown it keeps serving requests. It
//! may stop once every available broker has applied the leader changes, so that clients find the new leaders
//! from any broker. The controlled shutdown state is in the log, but the offset to wait for is only in the
//! controller's memory. A new controller uses its log end offset.
//!
//! The records for offline and cordoned directories come first, so that a broker which the same heartbeat
//! unfences leads nothing in them. A broker that reports all its directories as offline keeps them, because
//! an empty list means that all are online. It is fenced instead.

use super::sessions::Sessions;
use super::{directories, registration};
use crate::decision::{ApiError, Decision, Reason};
use crate::image::ClusterImage;
use crate::settings::Settings;
use model::{BrokerEpoch, BrokerId, DirectoryId, Instant, Offset};

/// A BrokerHeartbeat request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerHeartbeat {
    /// The broker ID.
    pub id: BrokerId,
    /// The broker epoch from its registration.
    pub epoch: BrokerEpoch,
    /// The last metadata offset that the broker has applied, or -1 for none.
    pub metadata_offset: Offset,
    /// Whether the broker wants to be or stay fenced.
    pub want_fence: bool,
    /// Whether the broker wants to shut down.
    pub want_shutdown: bool,
    /// All of the broker's log directories that are offline now (KIP-858).
    pub offline_directories: Vec<DirectoryId>,
    /// The directories that accept no new replicas, or `None` if the broker does not know yet (KIP-1066).
    pub cordoned_directories: Option<Vec<DirectoryId>>,
}

/// The response to a heartbeat.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HeartbeatReply {
    /// Whether the broker has applied its own registration.
    pub caught_up: bool,
    /// Whether the broker is fenced.
    pub fenced: bool,
    /// Whether the broker may shut down now.
    pub should_shut_down: bool,
}

/// The broker's state after the heartbeat.
enum NextState {
    Fenced,
    Available,
    ControlledShutdown,
    ShutdownNow,
}

/// Handles a heartbeat and renews the broker's session.
pub(crate) fn heartbeat(
    image: &ClusterImage,
    sessions: &mut Sessions,
    now: Instant,
    request: &BrokerHeartbeat,
    settings: &Settings,
) -> Result<Decision<HeartbeatReply>, ApiError> {
    let &BrokerHeartbeat { id, epoch, metadata_offset, .. } = request;
    registration::check_epoch(image, id, epoch)?;
    let (offline, cordoned) = (&request.offline_directories, request.cordoned_directories.as_deref());
    if offline.len().max(cordoned.map_or(0, <[_]>::len)) > registration::DIRECTORIES_MAX {
        return Err(ApiError::new(Reason::InvalidRequest, "Too many log directories."));
    }
    sessions.record_contact(now, id, epoch, Some(metadata_offset));
    let next = next(image, sessions, request);
    let (start, broker) = (image.end(), image.broker(id).expect("the broker epoch was checked"));
    let mut records = directories::take_offline(image, broker, offline, settings);
    records.extend(cordoned.and_then(|cordoned| directories::cordon(image, broker, cordoned)));
    let image = &*image.after(&records);
    let is_fenced = image.broker(id).is_none_or(|broker| broker.fenced);
    let is_settled = !is_fenced && sessions.get_mut(id, epoch).is_some_and(|session| session.settled);
    let changes = match next {
        NextState::Available if is_settled => Decision::nothing(()),
        NextState::Fenced | NextState::ShutdownNow => registration::fence(image, id, epoch, settings)?,
        NextState::Available => registration::unfence(image, id, epoch, settings)?,
        NextState::ControlledShutdown => registration::shut_down(image, id, epoch, settings)?,
    };
    let session = sessions.get_mut(id, epoch).expect("a registered broker has a session");
    records.extend(changes.records);
    session.offline_directories.clone_from(offline);
    session.settled = matches!(next, NextState::Available) && records.is_empty();
    match next {
        NextState::ControlledShutdown if !records.is_empty() || session.shutdown_at.is_none() => {
            session.shutdown_at = Some(Offset(start.0 + records.len() as i64 - 1));
        }
        NextState::ControlledShutdown => {}
        NextState::Fenced | NextState::Available | NextState::ShutdownNow => session.shutdown_at = None,
    }
    let reply = HeartbeatReply {
        caught_up: session.is_caught_up(metadata_offset),
        fenced: matches!(next, NextState::Fenced | NextState::ShutdownNow),
        should_shut_down: matches!(next, NextState::ShutdownNow),
    };
    if reply.should_shut_down {
        sessions.end_session(id, epoch);
    }
    Ok(Decision::prefixes(records, reply))
}

fn next(image: &ClusterImage, sessions: &mut Sessions, request: &BrokerHeartbeat) -> NextState {
    let broker = image.broker(request.id).expect("the broker epoch was checked");
    let applied = sessions.applied_by_others(image, request.id);
    let session = sessions.get_mut(request.id, request.epoch).expect("a registered broker has a session");
    let is_offline = |directory| request.offline_directories.contains(directory);
    let has_no_directory = !broker.directories.is_empty() && broker.directories.iter().all(is_offline);
    let want_fence = request.want_fence || has_no_directory;
    if broker.fenced {
        return match (request.want_shutdown, want_fence) {
            (true, _) => NextState::ShutdownNow,
            (false, false) if session.is_caught_up(request.metadata_offset) => NextState::Available,
            _ => NextState::Fenced,
        };
    }
    if broker.in_controlled_shutdown {
        let propagated = session.shutdown_at.is_some_and(|at| applied.is_some_and(|applied| applied >= at));
        return if propagated && !image.leads_any(request.id) {
            NextState::ShutdownNow
        } else {
            NextState::ControlledShutdown
        };
    }
    match (want_fence, request.want_shutdown) {
        (false, false) => NextState::Available,
        (true, false) => NextState::Fenced,
        (true, true) => NextState::ShutdownNow,
        (false, true) if image.leads_any(request.id) => NextState::ControlledShutdown,
        (false, true) => NextState::ShutdownNow,
    }
}

#[cfg(test)]
#[path = "heartbeat_test.rs"]
mod tests;
