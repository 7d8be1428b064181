//! The task that hands over a partition whose leader has to wait for the repair of a segment, if an in-sync
//! replica serves the damaged offset.
//!
//! The leader reports its replica as lost but keeps the log open, so it joins the ISR again with its next
//! fetch.

use super::fetcher::Cluster;
use super::peer_reads::PeerReads;
use crate::cluster::controller_channel::ControllerChannel;
use crate::cluster::lost_replicas;
use model::time::Duration;
use model::{Instant, Offset, PartitionKey};
use runtime::Runtime;
use shard::messages::repair::is_served;
use std::collections::BTreeMap;
use tokio::sync::mpsc;
use tracing::warn;

/// The time until the next attempt after a failed one.
const RETRY_AFTER: Duration = Duration::from_secs(3);
/// The first and the longest pause after a handover. If all replicas have some damage, the leadership would
/// otherwise keep moving.
const PAUSE: (Duration, Duration) = (Duration::from_secs(15), Duration::from_secs(240));

/// A partition that this broker leads, with an offset that it cannot serve and the time of the last failed
/// read.
pub(super) type Unserved = (PartitionKey, Offset, Instant);

/// The handovers of one partition.
#[derive(Default)]
struct History {
    last: Option<Instant>,
    pause: Duration,
    next: Instant,
}

/// Starts the task, which runs until the sender is dropped. Each message has all such partitions, so one that
/// finds the queue full may be dropped.
pub(super) fn start<R: Runtime>(
    rt: &R,
    cluster: Cluster,
    mut channel: ControllerChannel,
) -> mpsc::Sender<Vec<Unserved>> {
    let ((sender, mut lists), runtime) = (mpsc::channel::<Vec<Unserved>>(1), rt.clone());
    rt.spawn_detached("corrupt-leaders", async move {
        let mut histories: BTreeMap<PartitionKey, History> = BTreeMap::new();
        while let Some(list) = lists.recv().await {
            histories.retain(|_, it| runtime.now() < it.next + PAUSE.1);
            for (key, offset, reported_at) in list {
                let history = histories.entry(key).or_default();
                if runtime.now() < history.next || Some(reported_at) <= history.last {
                    continue;
                }
                let has_moved = hand_over(&runtime, &cluster, &mut channel, key, offset).await;
                if has_moved {
                    (history.last, history.pause) =
                        (Some(runtime.now()), (history.pause * 2).clamp(PAUSE.0, PAUSE.1));
                }
                history.next = runtime.now() + if has_moved { history.pause } else { RETRY_AFTER };
            }
        }
    });
    sender
}

/// Returns whether another replica leads now.
async fn hand_over<R: Runtime>(
    rt: &R,
    cluster: &Cluster,
    channel: &mut ControllerChannel,
    key: PartitionKey,
    offset: Offset,
) -> bool {
    let (image, me) = (cluster.image.load(), cluster.settings.node_id);
    let leads = image.partition(key).is_some_and(|partition| partition.leader == Some(me));
    let Some(mut peers) = PeerReads::new(rt, cluster, &image, key).filter(|_| leads) else { return false };
    peers.keep_in_sync();
    let broker = (me, *cluster.epoch.load());
    let has_moved = is_served(&mut peers, offset).await
        && lost_replicas::report(channel, broker, &[key]).await.is_ok_and(|it| !it.is_empty());
    if has_moved {
        let topic = image.topic(key.topic).map_or("", |topic| &topic.name);
        warn!(topic, partition = %key.index, %offset, "handed a corrupt log's partition over to another replica");
    }
    has_moved
}
