//! The progress of a copy, stored as a group's offsets in the target cluster.
//!
//! The offset is the target's, and its metadata has the source offsets and the run's lease. A run renews its
//! lease every second, so that a second run of the same copy can see that the first one is alive.

use crate::admin::groups::only;
use crate::admin::{Admin, AdminError, TopicPartition};
use model::CollectByInsert;
use model::time::Duration;
use std::collections::BTreeMap;

/// The time between two renewals of a lease.
pub(super) const RENEWAL: Duration = Duration::from_secs(1);
/// A lease that has not changed for this long has ended, and the writes of its run have arrived or failed.
const LEASE: Duration = Duration::from_secs(6);
/// The time in which two runs that start together both store their leases. The later one continues.
const SETTLING: Duration = Duration::from_millis(100);
const TAKEN: &str = "another run of the same copy is in progress";

/// The progress of one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CopyPosition {
    /// The target has the source's records before this offset.
    pub next: i64,
    /// It may have those before this offset.
    pub(super) sent: i64,
    /// The end of the range.
    pub end: i64,
    /// The records from `next` on are not before this offset of the target.
    pub(super) target: i64,
}

/// Each partition's position, with the run that has stored it and a number that grows with each renewal. The
/// run is 0 once it has stopped with nothing in flight.
pub(super) type Stored = BTreeMap<i32, (CopyPosition, u32, i64)>;

pub(super) fn failed(group: &str, error: AdminError) -> String {
    let error = error.needs("Read on that group and on the target topic");
    format!("cannot use group {group}, which stores the copy's progress at the target: {error}")
}

pub(super) async fn load(admin: &mut Admin, group: &str, topic: &str) -> Result<Stored, String> {
    let parse = |target, metadata: &str| {
        let numbers: Vec<i64> = metadata.split(' ').map(|it| it.parse().ok()).collect::<Option<_>>()?;
        let [next, sent, end, run, renewal] = numbers.try_into().ok()?;
        Some((CopyPosition { next, sent, end, target }, u32::try_from(run).ok()?, renewal))
    };
    let offsets = admin.committed_as(&[group.to_owned()], parse).await.and_then(only);
    let offsets =
        offsets.map_err(|error| failed(group, error))?.into_iter().filter(|(at, _)| at.topic == topic);
    let stored: Option<Vec<_>> = offsets.map(|(at, stored)| Some((at.partition, stored?))).collect();
    let stored = stored.ok_or_else(|| format!("another program has changed the offsets of group {group}"))?;
    Ok(stored.into_iter().collect_by_insert())
}

/// One run's right to write.
pub(super) struct Lease {
    pub admin: Admin,
    group: String,
    topic: String,
    run: u32,
    renewal: i64,
}

impl Lease {
    /// Waits until the lease in `seen` has ended, and stores `positions` under a new one.
    pub async fn take(
        admin: Admin,
        (group, topic): (String, String),
        seen: &Stored,
        positions: &BTreeMap<i32, CopyPosition>,
    ) -> Result<Lease, String> {
        let runtime = admin.runtime.clone();
        let mut lease = Lease { admin, group, topic, run: (runtime.draw() as u32).max(1), renewal: 0 };
        let is_held = seen.values().any(|(_, run, _)| *run != 0);
        let until = runtime.now() + if is_held { LEASE } else { Duration::ZERO };
        loop {
            let is_over = runtime.now() >= until;
            if load(&mut lease.admin, &lease.group, &lease.topic).await? != *seen {
                return Err(TAKEN.to_owned());
            }
            if is_over {
                break;
            }
            runtime.sleep_until(until.min(runtime.now() + RENEWAL)).await;
        }
        lease.commit(positions, lease.run).await?;
        runtime.sleep_until(runtime.now() + SETTLING).await;
        Ok(lease)
    }

    /// Stores `positions`, unless another run has taken over. The last call of a run ends the lease.
    pub async fn store(
        &mut self,
        positions: &BTreeMap<i32, CopyPosition>,
        is_last: bool,
    ) -> Result<(), String> {
        let stored = load(&mut self.admin, &self.group, &self.topic).await?;
        if stored.is_empty() {
            return Err(format!("the target topic or group {} was deleted during the copy", self.group));
        }
        if stored.values().any(|(_, run, _)| *run != self.run) {
            return Err(TAKEN.to_owned());
        }
        self.commit(positions, if is_last { 0 } else { self.run }).await
    }

    async fn commit(&mut self, positions: &BTreeMap<i32, CopyPosition>, run: u32) -> Result<(), String> {
        self.renewal += 1;
        let offsets = positions.iter().map(|(index, CopyPosition { next, sent, end, target })| {
            (
                TopicPartition::new(&self.topic, *index),
                (*target, format!("{next} {sent} {end} {run} {}", self.renewal)),
            )
        });
        let results = self.admin.commit_with_metadata(&self.group, offsets.collect_by_insert()).await;
        results.and_then(|all| all.into_values().collect()).map_err(|error| failed(&self.group, error))
    }
}
