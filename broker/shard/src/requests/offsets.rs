//! Offset lookups in a partition.

use super::read::ReadHandles;
use super::read_validator::ReadValidator;
use super::remote_reads::{VisibleOffsets, copied_offset, search_remote};
use crate::messages::offsets::{FoundOffset, Listing, OffsetQuery, OffsetRequester, OffsetSearch, Target};
use crate::replicas::Partition;
use log::TimedOffset;
use model::{LeaderEpoch, Timestamp};
use protocol::ErrorCode;
use runtime::Disk;
use std::sync::Arc;

/// Looks up an offset. Returns OFFSET_NOT_AVAILABLE if the result depends on a high watermark that may
/// still be below an earlier leader's (KIP-207).
pub(super) fn look_up<D: Disk>(
    partition: &Partition<'_, D>,
    handles: &ReadHandles,
    query: &OffsetQuery,
) -> Result<Listing, ErrorCode> {
    let log = partition.log;
    partition.check_epoch(query.epoch)?;
    let (below, knows_all) = match (partition.leader(), query.requester) {
        (Ok(leader), OffsetRequester::Consumer) => {
            (leader.high_watermark(), leader.knows_what_is_committed())
        }
        (Ok(leader), OffsetRequester::CommittedConsumer) => {
            (partition.last_stable_offset(), leader.knows_what_is_committed())
        }
        (Ok(_), OffsetRequester::Replica) | (_, OffsetRequester::Debugger) => (log.end().0, true),
        (Err(code), _) => return Err(code),
    };
    let end = |offset, epoch| Listing::Known(Some(FoundOffset { offset, timestamp: Timestamp::NONE, epoch }));
    let search = match query.target {
        Target::Earliest | Target::EarliestLocal => {
            let start = if query.target == Target::Earliest { log.log_start() } else { log.start() };
            return Ok(end(start, log.epoch_at(start).unwrap_or(LeaderEpoch::UNKNOWN)));
        }
        Target::Latest if !knows_all => return Err(ErrorCode::OffsetNotAvailable),
        Target::Latest => return Ok(end(below, partition.epoch())),
        Target::Nothing => return Ok(Listing::Known(None)),
        Target::LatestTiered | Target::EarliestPendingUpload => {
            return copied_offset(partition, &handles.remote, query.target);
        }
        Target::EndOf(epoch) => {
            return Ok(log.epoch_end_offset(epoch).map_or(Listing::Known(None), |it| end(it.end, it.epoch)));
        }
        Target::RecordsUpTo(epoch) => {
            let found = log.records_up_to(epoch);
            return Ok(end(found.end, found.epoch));
        }
        Target::MaxTimestamp => log.max_timestamp(),
        Target::At(timestamp) => log.offset_for_timestamp(timestamp),
    };
    let (key, corruption) = (partition.key, handles.corruption.clone());
    let search = search.reporting(move |base| corruption.report_at(key, base));
    let planned = Arc::new((search, ReadValidator::new(partition, &handles.corruption)));
    let visible = VisibleOffsets { below, knows_all };
    // The highest local timestamp competes with the remote ones, also if its record is not visible.
    let competes = query.target == Target::MaxTimestamp && log.has_remote_prefix();
    let local: OffsetSearch = Box::new(move |limits| {
        let planned = planned.clone();
        Box::pin(async move {
            let (search, validator) = &*planned;
            let found = match limits {
                Some(limits) => search.run_within(limits).await?,
                None => search.run().await,
            };
            let convert = |TimedOffset { offset, timestamp, epoch }| FoundOffset { offset, timestamp, epoch };
            let found = validator.read(found).map(|found| found.map(convert));
            Some(if competes { found } else { found.and_then(|found| visible.filter(found)) })
        })
    });
    match log.has_remote_prefix() {
        true => search_remote(partition, &handles.remote, (query.target, visible), local),
        false => Ok(Listing::Search(local)),
    }
}
