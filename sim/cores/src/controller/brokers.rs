//! The requests that change a broker's registration or session, each with the check of its effect.

use super::{BROKERS, Node, Step, apply, features, is_registered, led_by};
use crate::check::{Checked, Required};
use controller::BrokerHeartbeat;
use model::{BrokerId, Offset};

pub(super) fn register(node: &mut Node, id: i32, lossless: bool, rack: Option<u8>) -> Checked {
    let restarts = lossless && is_registered(node, id);
    let was_eligible = node.image().partitions_eligible_on(BrokerId(id)).count();
    let epoch = node.register(id, restarts, rack)?;
    let eligible = node.image().partitions_eligible_on(BrokerId(id)).count();
    ensure!(restarts || eligible == 0, "a broker that may have lost records is in no ELR");
    ensure!(!restarts || eligible >= was_eligible, "a clean restart removes a broker from an ELR");
    for it in node.image().topics().flat_map(|topic| topic.partitions.values()) {
        let may_stay = it.leader.is_none() && !features::has_elr(node.image());
        ensure!(may_stay || !it.isr.contains(&BrokerId(id)), "a new incarnation is in {it:?}");
    }
    let broker = node.image().broker(BrokerId(id)).required()?;
    ensure!(broker.fenced && broker.epoch == epoch);
    ensure_eq!(led_by(node, id), 0, "a new incarnation leads nothing");
    Ok(())
}

/// Checks that the response matches the image, and that a broker leads nothing once it asks to be fenced or
/// to shut down, or is not active.
pub(super) fn heartbeat(node: &mut Node, request: BrokerHeartbeat) -> Checked {
    let (id, gives_up) = (request.id.0, request.want_fence || request.want_shutdown);
    let reply = node.heartbeat(request)?;
    let broker = node.image().broker(BrokerId(id)).required()?;
    ensure_eq!(reply.fenced, broker.fenced);
    ensure!(!reply.should_shut_down || broker.fenced);
    ensure!(broker.fenced || node.controller.in_session(node.now, BrokerId(id)));
    ensure!((broker.is_active() && !gives_up) || led_by(node, id) == 0, "{broker:?} still leads");
    ensure!(
        broker.fenced || node.controller.next_deadline().is_some(),
        "an unfenced broker has a session deadline"
    );
    Ok(())
}

pub(super) fn shut_down_under_load(node: &mut Node, id: i32) -> Checked {
    apply(node, &Step::ShutDown(id))?;
    let metadata_offset = Offset(node.end().0 - 1);
    apply(node, &Step::ProducerIds(id))?;
    apply(node, &Step::ShutDown(id))?;
    for other in BROKERS {
        if node.image().broker(BrokerId(other)).is_some_and(|broker| broker.is_active()) {
            node.heartbeat(BrokerHeartbeat { metadata_offset, ..node.heartbeat_of(other) })?;
        }
    }
    apply(node, &Step::ShutDown(id))
}

pub(super) fn contact(node: &mut Node, id: i32) -> Checked {
    node.contacts.insert(id, node.now);
    node.controller.record_contact(node.now, BrokerId(id), node.epoch_of(id));
    ensure!(node.controller.in_session(node.now, BrokerId(id)));
    Ok(())
}

pub(super) fn fence_dead(node: &mut Node, id: i32) -> Checked {
    let decision = node.controller.fence_dead_broker(BrokerId(id), node.epoch_of(id)).required()?;
    node.append(decision)?;
    ensure!(node.image().broker(BrokerId(id)).required()?.fenced);
    ensure!(!node.controller.in_session(node.now, BrokerId(id)));
    ensure_eq!(led_by(node, id), 0, "a fenced broker leads nothing");
    Ok(())
}

pub(super) fn unregister(node: &mut Node, id: i32) -> Checked {
    let decision = node.controller.unregister_broker(BrokerId(id)).required()?;
    node.append(decision)?;
    ensure!(!is_registered(node, id));
    ensure_eq!(led_by(node, id), 0, "an unregistered broker leads nothing");
    Ok(())
}

pub(super) fn allocate_producer_ids(node: &mut Node, id: i32) -> Checked {
    let next = node.image().next_producer_id();
    let epoch = node.epoch_of(id);
    let decision = node.controller.allocate_producer_ids(BrokerId(id), epoch).required()?;
    ensure_eq!(node.append(decision)?.first, next);
    ensure_eq!(node.image().next_producer_id().0, next.0 + 1000);
    Ok(())
}
