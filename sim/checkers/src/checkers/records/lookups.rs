//! Compares the results of ListOffsets and OffsetForLeaderEpoch with the leader's log.
//!
//! The log may grow during a lookup, so a result must account only for what was committed before the request.

use super::one_log::{LOOKUPS, STABLE_OFFSET};
use super::partition::Partition;
use super::written::{Batch, Tip};
use super::{Check, Verdicts};
use model::{Instant, Offset};
use protocol::messages::list_offsets::ListOffsetsPartitionResponse;
use protocol::messages::offset_for_leader_epoch::EpochEndOffset;

const LATEST: i64 = -1;
pub(super) const EARLIEST: i64 = -2;
const MAX_TIMESTAMP: i64 = -3;

impl Partition {
    pub(super) fn check_listed(
        &self,
        (log, began): (Tip, Instant),
        (target, read_committed): (i64, bool),
        listed: &ListOffsetsPartitionResponse,
        verdicts: &mut Verdicts,
    ) -> Check {
        let (offset, committed) = (Offset(listed.offset), self.committed_end(log, began));
        // An open transaction hides the records from its start on.
        let is_limited = read_committed && !self.written.transactional.is_empty();
        verdicts.evaluated.push(LOOKUPS);
        if target == LATEST {
            if offset > self.high_watermark.max(self.deleted_below) || offset < committed && !is_limited {
                return Err((LOOKUPS, format!("the latest offset {offset}, but {committed} was committed")));
            }
            let is_known = is_limited && self.lost_from.is_none();
            let checked =
                if is_known { self.check_nothing_open(self.committed, offset, verdicts) } else { Ok(()) };
            return checked.map_err(|(_, what)| (STABLE_OFFSET, what));
        }
        if target < 0 && target != MAX_TIMESTAMP {
            return Ok(());
        }
        let wrong = |why: &str| {
            let ListOffsetsPartitionResponse { timestamp, leader_epoch, .. } = listed;
            Err((
                LOOKUPS,
                format!(
                    "offset {offset} with timestamp {timestamp} and epoch {leader_epoch} for {target}, but {why}"
                ),
            ))
        };
        if offset.0 >= 0 {
            let batch = self.written.at(log, offset).filter(|it| it.committed_at.is_some());
            let batch = batch.filter(|it| listed.leader_epoch < 0 || listed.leader_epoch == it.epoch().0);
            let mut records = batch.iter().flat_map(|it| &it.contents.records);
            if listed.timestamp < target
                || !records.any(|it| (it.offset, it.timestamp) == (offset, listed.timestamp))
            {
                return wrong("no such record is committed");
            }
        }
        let (timestamp_min, end) = match (target, offset.0 >= 0) {
            // The record with the highest timestamp may not be committed yet.
            (MAX_TIMESTAMP, false) => return Ok(()),
            (_, false) if is_limited => return Ok(()),
            (MAX_TIMESTAMP, true) => (listed.timestamp.saturating_add(1), committed),
            (_, false) => (target, committed),
            (_, true) => (target, offset),
        };
        let batches = self.written.batches(log, self.deleted_below).take_while(|it| it.base() < end);
        for batch in
            batches.filter(|it| it.header().max_timestamp.0 >= timestamp_min && !it.header().is_control())
        {
            let mut matching = batch.contents.records.iter().filter(|it| it.timestamp >= timestamp_min);
            let is_searched = |offset| (self.deleted_below..end).contains(&offset);
            if let Some(missed) =
                matching.find(|it| is_searched(it.offset) && !self.may_lack(batch, it, verdicts))
            {
                return wrong(&format!("offset {} has timestamp {}", missed.offset, missed.timestamp));
            }
        }
        Ok(())
    }

    pub(super) fn check_epoch_end(
        &self,
        (log, began): (Tip, Instant),
        target: i32,
        found: &EpochEndOffset,
        verdicts: &mut Verdicts,
    ) -> Check {
        let EpochEndOffset { leader_epoch: epoch, end_offset: end, .. } = *found;
        if end < 0 {
            return Ok(());
        }
        verdicts.evaluated.push(LOOKUPS);
        // An epoch begins at the log start offset at the earliest, which may be inside a batch.
        let is_wrong = |batch: &&Batch| match batch.base().max(self.deleted_below).0 < end {
            true => batch.epoch().0 > epoch,
            false => batch.epoch().0 <= target && batch.was_committed_by(began),
        };
        let is_stored =
            |batch: &&Batch| batch.contents.records.iter().any(|it| !self.may_lack(batch, it, verdicts));
        let mut wrong = self.written.batches(log, self.deleted_below).filter(is_wrong).filter(is_stored);
        match wrong.next().map(|it| (it.base(), it.epoch())) {
            None if epoch <= target => Ok(()),
            other => Err((
                LOOKUPS,
                format!("epoch {epoch} with end offset {end} for epoch {target}, but its log has {other:?}"),
            )),
        }
    }
}
