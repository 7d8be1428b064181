//! The administrators: clients that change, read and describe the topics and groups of the other clients.

use super::{ClientKind, ClientSpec, Scenario};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

/// The name of the machine that the administrators share.
pub const MACHINE: &str = "administrators";
/// Microseconds per minute.
pub const MINUTE_US: u64 = 60_000_000;
/// The valid rates of an administrator, in operations per minute.
pub const PER_MINUTE: RangeInclusive<u64> = 1..=60_000;

/// The kind of request that an administrator sends, and its key in the `[administrators]` table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, strum::AsRefStr)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
#[allow(missing_docs)]
pub enum AdminTask {
    AddPartitions,
    DeleteRecords,
    Reassign,
    AlterConfigs,
    ElectLeaders,
    DeleteOffsets,
    Describe,
    AlterQuotas,
    CommitOffsets,
    ShareReads,
    MoveReplicas,
    Balance,
    Tier,
}

impl AdminTask {
    /// The name of the task's client, such as `admin.add.partitions`.
    pub fn name(self) -> String {
        format!("admin.{}", self.as_ref().replace('_', "."))
    }

    /// The task's client. The rate must be in [`PER_MINUTE`].
    pub fn client(self, per_minute: u64) -> ClientSpec {
        let kind = ClientKind::Administrator(self);
        ClientSpec { name: self.name(), gap_us: MINUTE_US / per_minute, burst: 1, operations_max: None, kind }
    }
}

impl ClientSpec {
    /// The client's task, if it is an administrator.
    pub fn admin_task(&self) -> Option<AdminTask> {
        if let ClientKind::Administrator(task) = self.kind { Some(task) } else { None }
    }
}

impl Scenario {
    /// Whether a client has this task.
    pub fn has_administrator(&self, task: AdminTask) -> bool {
        self.clients.iter().any(|client| client.admin_task() == Some(task))
    }

    /// Two administrators with one task would use the same producer numbers and groups.
    pub(super) fn validate_administrators(&self) -> Result<(), String> {
        let mut tasks = BTreeSet::new();
        let repeated =
            self.clients.iter().filter_map(ClientSpec::admin_task).find(|task| !tasks.insert(*task));
        repeated.map_or(Ok(()), |task| Err(format!("two administrators have the task {}", task.as_ref())))
    }
}
