//! Finds the partitions that could not commit while a broker is stopped for maintenance.

use crate::cluster::{Cluster, Intent, Replica, Role};

/// A partition whose ISR would be too small.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MinIsrViolation {
    /// A position in [`Cluster::partitions`].
    pub partition: usize,
    /// The replicas that would remain in sync.
    pub in_sync: usize,
    /// `min.insync.replicas`, capped at the replication factor.
    pub needed: usize,
}

/// The partitions that need `broker` in their ISR. Any other broker in maintenance may stop at any time, so
/// it does not count.
pub fn min_isr_violations(cluster: &Cluster, broker: i32) -> Vec<MinIsrViolation> {
    let remains = |replica: &&Replica| {
        let is_leaving = cluster.broker(replica.broker).is_some_and(|it| it.intent == Intent::Maintenance);
        replica.is_in_sync && replica.broker != broker && !is_leaving
    };
    let violation = |(at, partition): (usize, &crate::Partition)| {
        partition.replica(broker).filter(|replica| replica.is_in_sync || replica.role != Role::Adding)?;
        let (in_sync, needed) = (partition.replicas.iter().filter(remains).count(), partition.needed());
        (in_sync < needed).then_some(MinIsrViolation { partition: at, in_sync, needed })
    };
    cluster.partitions.iter().enumerate().filter_map(violation).collect()
}

impl MinIsrViolation {
    /// A sentence that names the partition.
    pub fn describe(&self, cluster: &Cluster) -> String {
        let MinIsrViolation { partition, in_sync, needed } = *self;
        let partition = &cluster.partitions[partition];
        match in_sync {
            0 => format!("{partition} would be offline, because it has no other replica in sync"),
            _ => {
                format!("{partition} would have {in_sync} in sync, and min.insync.replicas requires {needed}")
            }
        }
    }
}
