//! Handlers of the APIs of streams groups (KIP-1071).

pub(crate) mod describe;
pub(crate) mod heartbeat;
mod internal_topics;

use coordinator::streams_group::{Role, Tasks, by_subtopology};
use protocol::messages::streams_group_heartbeat::TaskIds;

/// The message for a cluster whose `streams.version` is 0.
const DISABLED: &str = "The streams group protocol is disabled. Enable it with \
                        `kafka-features upgrade --feature streams.version=1`.";

/// The tasks with one role.
fn task_ids(tasks: &Tasks, role: Role) -> Vec<TaskIds> {
    let entry = |(subtopology_id, partitions)| TaskIds { subtopology_id, partitions };
    by_subtopology(tasks, role).into_iter().map(entry).collect()
}
