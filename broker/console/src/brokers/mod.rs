//! The pages for the brokers and the controller quorum.

mod detail;
mod list;
mod quorum;

use crate::partial;
use crate::prelude::*;
use client::admin::{Admin, DiskState, LogDirDescription, LogDirDescriptions, Moves, TopicDescription};

const LIST: &str = "/console/brokers";

/// A text and its tone.
pub(crate) type Badge = (&'static str, &'static str);
pub(crate) const ONLINE: Badge = ("Online", "ok");

pub(crate) fn routes() -> Router {
    Router::new()
        .route(LIST, get(list::show))
        .route("/console/brokers/{id}", get(detail::replicas))
        .route("/console/brokers/{id}/configs", get(detail::configs))
        .route("/console/quorum", get(quorum::show))
}

/// The replicas of one broker, in the topics that the principal may describe.
#[derive(Default)]
struct Counts {
    replicas: usize,
    leaders: usize,
    /// Without the replicas that are being added.
    out_of_sync: usize,
}

impl Counts {
    fn of(broker: i32, topics: &[TopicDescription], moves: &Moves) -> Counts {
        let mut counts = Counts::default();
        for topic in topics {
            for at in topic.partitions.iter().filter(|at| at.replicas.contains(&broker)) {
                let is_adding = || moves.adding(&topic.name, at.index, &at.replicas).contains(&broker);
                counts.replicas += 1;
                counts.leaders += usize::from(at.leader == Some(broker));
                counts.out_of_sync += usize::from(!at.in_sync.contains(&broker) && !is_adding());
            }
        }
        counts
    }
}

/// The text and the tone of the badge for a broker's state.
pub(crate) fn state(id: i32, is_fenced: bool, is_silent: bool, requests: &balancer::State) -> Badge {
    match (is_fenced, is_silent, requests.maintenance.contains(&id)) {
        (true, _, true) => ("Offline, in maintenance", "warn"),
        (true, _, false) => ("Offline", "bad"),
        (false, true, _) => ("Not responding", "warn"),
        _ if requests.decommissioned.contains(&id) => ("Decommissioned", "warn"),
        (false, false, true) => ("Maintenance", "warn"),
        (false, false, false) => ONLINE,
    }
}

/// The used bytes and the size of a directory's file system.
fn disk_usage(directory: &LogDirDescription) -> Option<(u64, u64)> {
    let total = directory.total_bytes?;
    Some((total.saturating_sub(directory.usable_bytes?), total))
}

/// The text and the tone of the badge for a disk that lacks space.
fn disk_warning(directory: &LogDirDescription) -> Option<(&'static str, &'static str)> {
    match directory.disk_state()? {
        DiskState::Ok => None,
        DiskState::Low => Some(("Disk almost full", "warn")),
        DiskState::Full => Some(("Disk full", "bad")),
    }
}

/// The log directories of the live brokers, and of the fenced ones that respond.
async fn all_log_dirs(admin: &mut Admin) -> Result<LogDirDescriptions> {
    let mut all = admin.fenced_log_dirs(None, partial::FENCED_TIMEOUT).await;
    all.retain(|_, directories| directories.is_ok());
    all.extend(admin.describe_log_dirs(None).await?);
    Ok(all)
}
