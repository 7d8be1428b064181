//! Handlers of the APIs of streams groups (KIP-1071).

pub(crate) mod describe;
pub(crate) mod heartbeat;
mod internal_topics;
pub(crate) mod topology_description;

use coordinator::streams_group::{Role, Tasks, by_subtopology};
use protocol::messages::streams_group_heartbeat::TaskIds;

/// The tasks with one role.
fn task_ids(tasks: &Tasks, role: Role) -> Vec<TaskIds> {
    let entry = |(subtopology_id, partitions)| TaskIds { subtopology_id, partitions };
    by_subtopology(tasks, role).into_iter().map(entry).collect()
}
