//! The broker epoch of a killed incarnation, under a Kafka controller.
//!
//! A broker that names that epoch when it registers keeps its replicas eligible (KIP-966). A Tidemark
//! controller reports the epoch in response to a registration without listeners. A Kafka controller would
//! publish such a registration, so the broker reads the epoch from its own replica of the metadata log.

use crate::kraft::Handle;
use model::{BrokerEpoch, BrokerId, Uuid};

/// The epoch under which `incarnation` of broker `id` is registered, if it is. An error until this node has
/// caught up with the active controller.
pub(crate) async fn epoch(
    metadata: &Handle,
    id: BrokerId,
    incarnation: Uuid,
) -> Result<Option<BrokerEpoch>, &'static str> {
    let result = metadata.read(move |view| {
        view.quorum.current_at(view.now)?;
        let registered = view.controller.committed().visible().broker(id);
        Some(registered.filter(|broker| broker.incarnation == incarnation).map(|broker| broker.epoch))
    });
    result.await.flatten().ok_or("this node has not caught up with the metadata log")
}
