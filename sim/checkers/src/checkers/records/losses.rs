//! Decides what the faults have destroyed. No other code of the model excuses the loss of a record.

use super::partition::{Partition, Replica};
use super::written::{Batch, Tip};
use model::{BrokerId, Offset};
use std::ops::Range;

/// What a fault does to one replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Harm {
    /// The records that are not fsynced may be lost.
    PageCache,
    /// The log may be an earlier one, and the broker may not notice that.
    RolledBack,
    /// The log is gone.
    Removed,
    /// The records at these offsets cannot be read, or other files of the log if there are none. If the range
    /// has no end, the broker may give up its log from there on, at any later time.
    Damaged(Range<i64>),
}

/// A harm that a replica has suffered.
#[derive(Clone, Debug)]
pub(super) struct Loss {
    harm: Harm,
    /// The replica's log at that time.
    log: Tip,
    /// The first offset that it may have lost.
    from: Offset,
}

impl Harm {
    /// Whether the log stays open, so that other replicas can copy its other records.
    fn is_local(&self) -> bool {
        matches!(self, Harm::Damaged(offsets) if offsets.end < i64::MAX)
    }

    fn overlaps(&self, other: &Harm) -> bool {
        match (self, other) {
            (Harm::PageCache, _) | (_, Harm::PageCache) => false,
            (Harm::Damaged(own), Harm::Damaged(others)) if self.is_local() && other.is_local() => {
                own.start < others.end && others.start < own.end
            }
            _ => true,
        }
    }
}

impl Replica {
    /// Whether a fault has changed what the replica had fsynced.
    pub(super) fn has_lost_files(&self) -> bool {
        self.losses.iter().any(|it| it.harm != Harm::PageCache)
    }
}

impl Partition {
    /// Whether the cluster may lack a batch because of the faults so far.
    ///
    /// That needs the loss of its last copy. But a controller cannot see what a page cache or an earlier copy
    /// of a disk lacks, so it promises only to survive fewer than `min.insync.replicas` such losses at once.
    pub(super) fn is_destroyed(&self, batch: &Batch) -> bool {
        let overlaps = |offsets: &Range<i64>| offsets.start < batch.end().0 && batch.base().0 < offsets.end;
        let (mut intact, mut harmed, mut is_reached, mut is_unnoticed) = (0, 0, false, false);
        for (broker, replica) in &self.replicas {
            let mut losses = replica.losses.iter().filter(|loss| match &loss.harm {
                Harm::Damaged(offsets) => overlaps(offsets),
                _ => self.written.begins_with(loss.log, batch.tip),
            });
            if losses.clone().next().is_some() {
                harmed += 1;
                is_reached |= losses.clone().any(|loss| loss.from < batch.end());
                is_unnoticed |= losses.any(|loss| matches!(loss.harm, Harm::PageCache | Harm::RolledBack));
            } else if self.has_copy(*broker, replica, batch.tip) {
                intact += 1;
            }
        }
        overlaps(&self.salvaged)
            || is_reached && (intact == 0 || is_unnoticed && harmed >= self.policy.min_isr)
    }

    fn has_copy(&self, broker: BrokerId, replica: &Replica, log: Tip) -> bool {
        self.assigned.contains(&broker) && !replica.is_removed && self.written.begins_with(replica.log, log)
    }

    pub(super) fn harm(&mut self, broker: BrokerId, harm: Harm) {
        let Some(replica) = self.replicas.get_mut(&broker) else { return };
        let from = match &harm {
            Harm::PageCache if self.policy.is_durable => return,
            Harm::PageCache => replica.synced,
            Harm::Damaged(offsets) => Offset(offsets.start),
            Harm::RolledBack | Harm::Removed => Offset::ZERO,
        };
        // The next leader shows what a page cache has lost. After other harm, there may be none.
        let is_certain = harm != Harm::PageCache;
        replica.is_open &= matches!(harm, Harm::Damaged(_));
        replica.losses.push(Loss { harm, log: replica.log, from });
        if is_certain {
            let mut batches = self.written.batches(self.committed, from.max(self.deleted_below));
            let first = batches.find(|it| self.is_destroyed(it)).map(Batch::base);
            drop(batches);
            first.into_iter().for_each(|offset| self.lose(offset));
        }
    }

    pub(super) fn lose(&mut self, offset: Offset) {
        self.lost_from = Some(self.lost_from.map_or(offset, |known| known.min(offset)));
    }

    /// Counts a replica as a copy again, if its broker has opened all committed records since the faults.
    /// Damage stays, because no event reports a repair.
    pub(super) fn caught_up(&mut self, broker: BrokerId) {
        if let Some(replica) = self.replicas.get_mut(&broker)
            && replica.is_open
            && self.written.begins_with(replica.log, self.committed)
        {
            replica.losses.retain(|loss| matches!(loss.harm, Harm::Damaged(_)));
        }
    }

    /// Whether a replica may have committed records that the leader lacks.
    pub(super) fn may_have_diverged(&self) -> bool {
        self.lost_from.is_some() || !self.unclean_epochs.is_empty()
    }

    /// Whether another replica has an intact copy of the records that the partition needs after this harm.
    /// With `also_later`, every record that the partition commits afterwards must get one too.
    pub(super) fn survives(&self, broker: BrokerId, harm: &Harm, also_later: bool) -> bool {
        let Some(own) = self.replicas.get(&broker).filter(|it| !it.is_removed) else { return true };
        // A compacted log is repaired from one replica whose cleaned segments are all intact.
        let harm =
            if self.policy.is_compacted && harm.is_local() { &Harm::Damaged(0..i64::MAX) } else { harm };
        let needed = match harm {
            Harm::Damaged(offsets) if harm.is_local() => self.written.cut(own.log, Offset(offsets.end)),
            // A leader cannot give up a damaged record that it has not committed yet.
            Harm::Damaged(_) if self.written.begins_with(own.log, self.committed) => own.log,
            _ => self.committed,
        };
        let has_records = |(id, other): (&BrokerId, &Replica)| {
            self.has_copy(*id, other, needed)
                && other.losses.iter().all(|loss| loss.harm.is_local())
                && (other.synced >= self.written.end(needed) || !self.policy.is_durable && !harm.is_local())
        };
        let mut others = self.replicas.iter().filter(|(id, _)| **id != broker);
        let is_sudden = harm.is_local() || *harm == Harm::Removed;
        (!harm.is_local()
            || self.written.begins_with(self.committed, needed) && own.synced >= self.written.end(needed))
            && (is_sudden || !also_later || self.policy.min_isr > 1)
            && others.clone().all(|(_, other)| other.losses.iter().all(|loss| !loss.harm.overlaps(harm)))
            && others.any(has_records)
    }
}
