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

use super::registration;
use super::sessions::Sessions;
use crate::decision::{Decision, Refusal};
use crate::image::ClusterImage;
use crate::settings::Settings;
use model::{BrokerEpoch, BrokerId, Instant, Offset};

/// A BrokerHeartbeat request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Heartbeat {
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
enum Next {
    Fenced,
    Available,
    Leaving,
    Told,
}

/// Handles a heartbeat and renews the broker's session.
pub(crate) fn heartbeat(
    image: &ClusterImage,
    sessions: &mut Sessions,
    now: Instant,
    request: &Heartbeat,
    settings: &Settings,
) -> Result<Decision<HeartbeatReply>, Refusal> {
    let &Heartbeat { id, epoch, metadata_offset, .. } = request;
    registration::check_epoch(image, id, epoch)?;
    sessions.heard_of(now, id, epoch, Some(metadata_offset));
    let next = next(image, sessions, request);
    let is_fenced = image.broker(id).is_none_or(|broker| broker.fenced);
    let is_settled = !is_fenced && sessions.of(id, epoch).is_some_and(|session| session.settled);
    let changes = match next {
        Next::Available if is_settled => Decision::nothing(()),
        Next::Fenced | Next::Told => registration::fence(image, id, epoch, settings)?,
        Next::Available => registration::unfence(image, id, epoch, settings)?,
        Next::Leaving => registration::shut_down(image, id, epoch, settings)?,
    };
    let session = sessions.of(id, epoch).expect("a broker that is registered has a session");
    session.settled = matches!(next, Next::Available) && changes.records.is_empty();
    match next {
        Next::Leaving if !changes.records.is_empty() || session.shutdown_at.is_none() => {
            session.shutdown_at = Some(Offset(image.end().0 + changes.records.len() as i64 - 1));
        }
        Next::Leaving => {}
        Next::Fenced | Next::Available | Next::Told => session.shutdown_at = None,
    }
    let reply = HeartbeatReply {
        caught_up: session.is_caught_up(metadata_offset),
        fenced: matches!(next, Next::Fenced | Next::Told),
        should_shut_down: matches!(next, Next::Told),
    };
    if reply.should_shut_down {
        sessions.over(id, epoch);
    }
    Ok(Decision::prefixes(changes.records, reply))
}

fn next(image: &ClusterImage, sessions: &mut Sessions, request: &Heartbeat) -> Next {
    let broker = image.broker(request.id).expect("its epoch was checked");
    let applied = sessions.applied_by_others(image, request.id);
    let session = sessions.of(request.id, request.epoch).expect("a broker that is registered has a session");
    if broker.fenced {
        return match (request.want_shutdown, request.want_fence) {
            (true, _) => Next::Told,
            (false, false) if session.is_caught_up(request.metadata_offset) => Next::Available,
            _ => Next::Fenced,
        };
    }
    if broker.in_controlled_shutdown {
        let seen = session.shutdown_at.is_some_and(|at| applied.is_some_and(|applied| applied >= at));
        return if seen && !image.leads_any(request.id) { Next::Told } else { Next::Leaving };
    }
    match (request.want_fence, request.want_shutdown) {
        (false, false) => Next::Available,
        (true, false) => Next::Fenced,
        (true, true) => Next::Told,
        (false, true) if image.leads_any(request.id) => Next::Leaving,
        (false, true) => Next::Told,
    }
}

#[cfg(test)]
#[path = "heartbeat_test.rs"]
mod tests;
