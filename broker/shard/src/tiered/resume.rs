//! Delays the leadership of a tiered log that may lack records which the store has. Meanwhile the replica is
//! a follower of this broker, and gets its data from `remote_log_manager::resume`.

use crate::Shard;
use crate::partition::Partition;
use crate::replica::messages::Role;
use model::{LeaderEpoch, Offset, PartitionKey};
use runtime::{Disk, Runtime};

impl<D: Disk> Partition<D> {
    /// The role to take now in place of an assigned one. A replica that shares the ISR with another one is
    /// complete, and in the first epoch no leader has copied anything.
    pub(crate) fn role_until_resumed(&mut self, role: Role) -> Role {
        let was_elected = self.elected.take().is_some();
        let Role::Leader(leadership) = &role else { return role };
        let is_empty = self.log.end().0 == Offset::ZERO && leadership.epoch > LeaderEpoch(0);
        let may_lack_records = self.lost.is_some() || (is_empty && leadership.isr.len() == 1);
        let is_new =
            self.is_tiered && self.host.remote.is_some() && self.leader().is_err() && !self.is_resigning;
        if !(was_elected || (is_new && may_lack_records)) {
            return role;
        }
        self.elected = Some(leadership.clone());
        Role::Follower { epoch: leadership.epoch, leader: Some(self.host.me) }
    }
}

impl<R: Runtime> Shard<R> {
    pub(super) fn lead_resumed(&mut self, key: PartitionKey, epoch: LeaderEpoch) {
        let partition = self.partitions.get_mut(&key).expect("checked by the caller");
        if let Some(leadership) = partition.elected.take_if(|it| it.epoch == epoch) {
            self.take_role(key, Role::Leader(leadership), true);
        }
    }
}
