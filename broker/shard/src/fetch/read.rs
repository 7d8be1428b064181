//! Reads of a partition: records for consumers and followers, and offset lookups.

use super::follower_reads::PlannedRead;
use super::messages::{FetchPart, LogDivergence, PartitionRead, Records, ReplicaFetch, ServingReplicas};
use super::offset_messages::{FoundOffset, Listing, OffsetQuery, OffsetRequester, OffsetSearch, Target};
use super::tail_cache::TailCache;
use super::watchers::Watcher;
use crate::corruption::CorruptionReporter;
use crate::file_records::FileRecords;
use crate::messages::LogStats;
use crate::partition::Partition;
use crate::repair::RepairStatus;
use crate::{corruption, error_codes};
use log::{ReadBatches, ReadError, TimedOffset};
use model::{EpochEnd, EpochStart, Instant, LeaderEpoch, Offset, PartitionKey, Timestamp};
use protocol::ErrorCode;
use records::batch::{BatchHeader, check_crc};
use replica::{Fetched, Fit, Step};
use runtime::Disk;
use std::sync::Arc;
use sync::Generation;
use tracing::error;

/// An offset that no log reaches.
const NEVER: Offset = Offset(i64::MAX - 1);

/// The leader epochs that one read from disk is compared with. It returns no batch of a later one.
const EPOCHS_MAX: usize = 64;

/// The size limits of a read, and the cache that may serve it.
#[derive(Clone, Copy)]
pub struct ReadLimits<'a> {
    /// Maximum bytes, subject to `at_least_one`.
    pub bytes_max: usize,
    /// Whether the first batch may exceed `bytes_max`.
    pub at_least_one: bool,
    /// Whether to plan a read from disk for records that the cache lacks.
    pub may_read_disk: bool,
    /// The cache of recent batches.
    pub tail: &'a TailCache,
}

impl<D: Disk> Partition<D> {
    /// The log's size and offsets.
    pub fn stats(&self, repair: Option<RepairStatus>) -> LogStats {
        LogStats {
            partition: self.key,
            bytes: self.log.size_bytes(),
            start: self.log.log_start(),
            end: self.log.end(),
            high_watermark: self.high_watermark(),
            last_stable: self.last_stable_offset(),
            open_transactions: self.log.producers().open_transactions(),
            repair,
            traffic: self.traffic.clone(),
        }
    }

    /// Registers the watcher of a consumer's or a follower's session.
    pub fn watch(&mut self, watcher: Watcher, is_follower: bool) {
        match is_follower {
            true => self.end_watchers.add(watcher, self.log.end().0),
            false => {
                let high_watermark = self.high_watermark();
                self.committed_watchers.add(watcher, high_watermark);
            }
        }
    }

    /// Notifies the watchers whose offset has changed.
    pub(crate) fn update_watchers(&mut self) {
        self.end_watchers.update(self.log.end().0);
        self.committed_watchers.update(self.high_watermark());
    }

    /// Notifies all watchers.
    pub(crate) fn notify_watchers(&mut self) {
        self.end_watchers.notify();
        self.committed_watchers.notify();
    }

    /// Rejects a request whose leader epoch differs from this replica's (KIP-320).
    fn check_epoch(&self, theirs: LeaderEpoch) -> Result<(), ErrorCode> {
        match theirs {
            LeaderEpoch::UNKNOWN => Ok(()),
            theirs if theirs < self.epoch() => Err(ErrorCode::FencedLeaderEpoch),
            theirs if theirs > self.epoch() => Err(ErrorCode::UnknownLeaderEpoch),
            _ => Ok(()),
        }
    }

    /// Reads for a consumer: whole batches from `part.from` up to the high watermark or, with
    /// `read_committed`, the last stable offset.
    ///
    /// A follower whose high watermark lags returns no records. The leader suggests only followers that have
    /// fetched since `heard_since`.
    pub(crate) fn read_for_consumer(
        &self,
        part: &FetchPart,
        heard_since: Instant,
        limits: ReadLimits<'_>,
    ) -> Result<(PartitionRead, usize), ErrorCode> {
        self.check_epoch(part.epoch)?;
        if matches!(part.served_by, ServingReplicas::Leader | ServingReplicas::LocalSharePartition) {
            // Check leadership before the range. A consumer resets its offset on a range error, and this log
            // may be shorter than the leader's.
            self.leader()?;
        }
        let divergence = self.divergence(part)?;
        // The leader may have records that this follower has not fetched yet. A consumer with a rack returns
        // to the leader through its preferred read replica, and any other through new metadata.
        if divergence.is_some() && part.served_by != ServingReplicas::Nearest {
            self.leader()?;
        }
        let (high_watermark, followers) = match (self.leader(), part.served_by) {
            (Ok(leader), ServingReplicas::Nearest) => {
                (leader.high_watermark(), leader.followers_with_offset(part.from, heard_since).collect())
            }
            (Ok(leader), _) => (leader.high_watermark(), Vec::new()),
            (Err(code), ServingReplicas::Leader | ServingReplicas::LocalCoordinator) => return Err(code),
            (Err(_), _) => (self.high_watermark(), Vec::new()),
        };
        let last_stable = self.last_stable_offset();
        let read_limit = if part.served_by == ServingReplicas::LocalCoordinator {
            self.log.end().0
        } else if part.read_committed {
            last_stable
        } else {
            high_watermark
        };
        let found = PartitionRead {
            high_watermark,
            last_stable,
            log_start: self.log.log_start(),
            read_limit,
            divergence,
            is_led: self.leader().is_ok(),
            is_isolated: false,
            followed_since: None,
            is_idle: part.from >= read_limit && divergence.is_none(),
            followers,
            traffic: None,
            aborted: if part.read_committed { self.log.aborted_transactions() } else { Default::default() },
            records: Records::None,
        };
        if divergence.is_some() {
            return Ok((found, 0));
        }
        if part.read_committed
            && let Some(base) = self.log.unknown_aborts_from(part.from)
        {
            return Err(self.validator().report_corruption(base, ErrorCode::KafkaStorageError));
        }
        Ok(self.fill(found, part, limits))
    }

    /// How the fetcher's log diverges from this one, if it does. Fails if the offset is below the log start.
    fn divergence(&self, part: &FetchPart) -> Result<Option<LogDivergence>, ErrorCode> {
        let start = self.log.log_start();
        let known = self.log.epoch_end_offset(part.last);
        match replica::fit(part.from, part.last, start, known) {
            Fit::Diverges(ours) => Ok(Some(LogDivergence::At(ours))),
            Fit::Agrees if part.from <= self.log.end().0 => Ok(None),
            Fit::OutOfRange if part.from < start => Err(ErrorCode::OffsetOutOfRange),
            Fit::Agrees | Fit::OutOfRange => Ok(Some(LogDivergence::Beyond)),
        }
    }

    /// The epoch to which a follower must truncate if its last batch has a later epoch than this log has at
    /// the offset after it. No checksum covers that field, and the follower could never append another batch.
    fn end_before_changed_epoch(&self, part: &FetchPart) -> Option<EpochEnd> {
        let ours = self.log.epoch_at(part.from).filter(|it| *it < part.last && part.epoch == self.epoch())?;
        self.log.epoch_end_offset(ours)
    }

    /// Reads for a follower: whole batches up to the log end, or the divergence. Also returns the effects of
    /// the follower's new position.
    pub(crate) fn read_for_follower(
        &mut self,
        part: &FetchPart,
        replica: &ReplicaFetch,
        eligible: bool,
        now: Instant,
        limits: ReadLimits<'_>,
    ) -> Result<(PartitionRead, usize, Step), ErrorCode> {
        self.check_epoch(part.epoch)?;
        self.leader()?;
        let divergence = match self.divergence(part)? {
            found @ Some(LogDivergence::At(_)) => found,
            found => self.end_before_changed_epoch(part).map(LogDivergence::At).or(found),
        };
        if divergence == Some(LogDivergence::Beyond) {
            return Err(ErrorCode::OffsetOutOfRange);
        }
        if divergence.is_none() && part.from < self.log.start() {
            return Err(ErrorCode::OffsetMovedToTieredStorage);
        }
        let (is_in_sync, end) = (self.leader()?.isr().contains(replica.id), self.log.end());
        let start = match divergence {
            None => self.start_for_follower(replica.start, is_in_sync),
            Some(_) => self.log.log_start(),
        };
        // A follower joins the ISR once it begins no earlier than it was told to.
        let ours = self.log.log_start();
        let their_start = if replica.start >= start { replica.start.max(ours) } else { replica.start };
        let leader = self.leader_mut()?;
        let mut step = Step::default();
        if divergence.is_none() {
            let ReplicaFetch { id, broker, .. } = *replica;
            let fetched = Fetched { from: part.from, start: their_start, broker, eligible };
            step = leader.follower_fetched(id, &fetched, now).map_err(error_codes::unknown_follower)?;
        }
        let throttled = replica.throttled && !leader.waits_for(replica.id, now);
        // A throttled fetch waits only for its deadline.
        let read_limit = if throttled { NEVER } else { end.0 };
        let leader = self.leader()?;
        let found = PartitionRead {
            high_watermark: leader.high_watermark(),
            last_stable: self.last_stable_offset(),
            log_start: start,
            read_limit,
            divergence,
            is_led: true,
            is_isolated: false,
            followed_since: None,
            // The high watermark can advance without a notification, and a follower joins the ISR by a fetch.
            is_idle: part.from >= read_limit
                && divergence.is_none()
                && leader.high_watermark() == end.0
                && leader.isr().contains(replica.id),
            followers: Vec::new(),
            traffic: None,
            aborted: Default::default(),
            records: Records::None,
        };
        if divergence.is_some() || throttled {
            return Ok((found, 0, step));
        }
        let (found, bytes) = self.fill(found, part, limits);
        Ok((found, bytes, step))
    }

    /// The validator for reads of the log in its current state.
    fn validator(&self) -> ReadValidator {
        let (open, corruption) = (self.read_token(), self.host.corruption.clone());
        ReadValidator { key: self.key, open, corruption, has_others: self.has_other_replicas() }
    }

    /// Adds the records from `part.from` up to the read limit. Also returns the bytes that are in memory.
    fn fill(
        &self,
        mut found: PartitionRead,
        part: &FetchPart,
        limits: ReadLimits<'_>,
    ) -> (PartitionRead, usize) {
        let ReadLimits { bytes_max, at_least_one, tail, may_read_disk } = limits;
        let (from, below) = (part.from, found.read_limit);
        if from >= below || (bytes_max == 0 && !at_least_one) {
            return (found, 0);
        }
        if from < self.log.start() {
            if let Some(until) = self.host.remote.as_ref().and_then(|remote| remote.throttled_until()) {
                found.records = Records::Throttled(until);
            } else if may_read_disk {
                (found, _) = self.fill(found, &FetchPart { from: self.log.start(), ..*part }, limits);
                self.read_remote(part, bytes_max, &mut found);
            }
            return (found, 0);
        }
        found.traffic = Some(self.traffic.clone());
        let is_compared = part.served_by == ServingReplicas::AnyAsStored;
        if !is_compared && let Some(slice) = tail.slice(self.key, from, below, bytes_max, at_least_one) {
            let bytes = slice.bytes;
            if bytes > 0 {
                found.records = Records::Memory { pieces: slice.pieces, bytes, to: slice.to };
            }
            return (found, bytes);
        }
        if !may_read_disk {
            return (found, 0);
        }
        let validator = self.validator();
        // No checksum covers a batch's epoch.
        let all = self.log.epochs_from(from);
        let epochs = all[..all.len().min(EPOCHS_MAX + 1)].to_vec();
        let slice = self.log.slice(from, below, bytes_max, at_least_one);
        // `follower_reads` has the reasons for a follower. Any other client may not check the bytes, so the
        // validator must read them.
        let follower_read = part.replica.map(|replica| self.follower_reads.plan(replica.id, from));
        let may_send_file = part.replica.is_some() && part.last == self.epoch() && part.epoch == self.epoch();
        let file_ranges = may_send_file.then(|| self.host.file_ranges.clone());
        let must_verify = self.log.must_verify(from);
        // A follower has to catch up before the replicas can find a gap harmless.
        let gap_end = self.log.gap_end(from).filter(|_| part.replica.is_none() && !is_compared);
        let read = Box::pin(async move {
            let verifies = follower_read.is_none_or(PlannedRead::begin) || must_verify;
            let permit = file_ranges.filter(|_| !verifies).and_then(|limit| limit.try_acquire());
            let read = match slice.read_batches(permit.is_some()).await {
                Err(ReadError::Replaced) => return validator.read(Ok(Records::Replaced)),
                read => read,
            };
            Ok(match validator.read(read)? {
                ReadBatches::Bytes(batches) => {
                    validator.check_gap(&batches, from, gap_end)?;
                    let (len, to) = validator.valid_prefix(&batches, from, verifies, &epochs)?;
                    Records::from_bytes(batches.slice(..len), to)
                }
                ReadBatches::Range(range, to) => {
                    let _permit = permit.expect("a range is returned only on request");
                    Records::File { records: FileRecords { range, log: validator.open, _permit }, to }
                }
            })
        });
        found.records = Records::Disk { bytes_max, read };
        (found, 0)
    }

    /// Looks up an offset. Returns OFFSET_NOT_AVAILABLE if the result depends on a high watermark that may
    /// still be below an earlier leader's (KIP-207).
    pub fn offset(&self, query: &OffsetQuery) -> Result<Listing, ErrorCode> {
        self.check_epoch(query.epoch)?;
        let (below, knows_all) = match (self.leader(), query.requester) {
            (Ok(leader), OffsetRequester::Consumer) => {
                (leader.high_watermark(), leader.knows_what_is_committed())
            }
            (Ok(leader), OffsetRequester::CommittedConsumer) => {
                (self.last_stable_offset(), leader.knows_what_is_committed())
            }
            (Ok(_), OffsetRequester::Replica) | (_, OffsetRequester::Debugger) => (self.log.end().0, true),
            (Err(code), _) => return Err(code),
        };
        let end =
            |offset, epoch| Listing::Known(Some(FoundOffset { offset, timestamp: Timestamp::NONE, epoch }));
        let search = match query.target {
            Target::Earliest | Target::EarliestLocal => {
                let start =
                    if query.target == Target::Earliest { self.log.log_start() } else { self.log.start() };
                return Ok(end(start, self.log.epoch_at(start).unwrap_or(LeaderEpoch::UNKNOWN)));
            }
            Target::Latest if !knows_all => return Err(ErrorCode::OffsetNotAvailable),
            Target::Latest => return Ok(end(below, self.epoch())),
            Target::Nothing => return Ok(Listing::Known(None)),
            Target::LatestTiered | Target::EarliestPendingUpload => return self.copied_offset(query.target),
            Target::EndOf(epoch) => {
                let found = self.log.epoch_end_offset(epoch);
                return Ok(found.map_or(Listing::Known(None), |found| end(found.end, found.epoch)));
            }
            Target::RecordsUpTo(epoch) => {
                let found = self.log.records_up_to(epoch);
                return Ok(end(found.end, found.epoch));
            }
            Target::MaxTimestamp => self.log.max_timestamp(),
            Target::At(timestamp) => self.log.offset_for_timestamp(timestamp),
        };
        let (key, corruption) = (self.key, self.host.corruption.clone());
        let search = search.reporting(move |base| corruption.report_at(key, base));
        let planned = Arc::new((search, self.validator()));
        let visible = VisibleOffsets { below, knows_all };
        // The highest local timestamp competes with the remote ones, also if its record is not visible.
        let competes = query.target == Target::MaxTimestamp && self.log.has_remote_prefix();
        let local: OffsetSearch = Box::new(move |limits| {
            let planned = planned.clone();
            Box::pin(async move {
                let (search, validator) = &*planned;
                let found = match limits {
                    Some(limits) => search.run_within(limits).await?,
                    None => search.run().await,
                };
                Some(validator.read(found).and_then(|found| {
                    let found = found.map(|TimedOffset { offset, timestamp, epoch }| FoundOffset {
                        offset,
                        timestamp,
                        epoch,
                    });
                    if competes { Ok(found) } else { visible.filter(found) }
                }))
            })
        });
        match self.log.has_remote_prefix() {
            true => self.search_remote(query.target, visible, local),
            false => Ok(Listing::Search(local)),
        }
    }
}

/// The offsets that a search may return.
#[derive(Clone, Copy)]
pub(crate) struct VisibleOffsets {
    below: Offset,
    /// Whether the leader knows that no later offset is committed.
    knows_all: bool,
}

impl VisibleOffsets {
    pub fn filter(self, found: Option<FoundOffset>) -> Result<Option<FoundOffset>, ErrorCode> {
        match found {
            Some(found) if found.offset < self.below => Ok(Some(found)),
            Some(_) if !self.knows_all => Err(ErrorCode::OffsetNotAvailable),
            _ => Ok(None),
        }
    }
}

/// Validates the results of disk reads, outside the shard.
struct ReadValidator {
    key: PartitionKey,
    /// Dead once the log is closed or truncated. The files may then belong to another log of the same name.
    open: Generation,
    corruption: CorruptionReporter,
    /// Whether other replicas may have an intact copy.
    has_others: bool,
}

impl ReadValidator {
    /// Converts a read's result, and rejects it if the log has changed meanwhile.
    fn read<T>(&self, read: Result<T, ReadError>) -> Result<T, ErrorCode> {
        if !self.open.is_current() {
            return Err(ErrorCode::NotLeaderOrFollower);
        }
        read.map_err(|error| {
            let code = error_codes::read(self.key, &error);
            corruption::suspected_segment(&error).map_or(code, |base| self.report_corruption(base, code))
        })
    }

    /// Fails a read that has skipped to `gap_end`, over offsets whose records may be lost.
    fn check_gap(&self, batches: &[u8], from: Offset, gap_end: Option<Offset>) -> Result<(), ErrorCode> {
        match gap_end.zip(BatchHeader::parse(batches).ok()) {
            Some((end, first)) if first.base_offset >= end => {
                Err(self.report_corruption(from, ErrorCode::KafkaStorageError))
            }
            _ => Ok(()),
        }
    }

    /// The length and the end offset of the batches before the first corrupt one. With `verifies`, every
    /// checksum is verified, and otherwise the follower does that.
    fn valid_prefix(
        &self,
        batches: &[u8],
        from: Offset,
        verifies: bool,
        epochs: &[EpochStart],
    ) -> Result<(usize, Offset), ErrorCode> {
        let (mut len, mut to) = (0, from);
        while let Ok(header) = BatchHeader::parse(&batches[len..])
            && let Some(batch) = batches.get(len..len + header.total_len())
        {
            let begun = &epochs[..epochs.partition_point(|it| it.start <= header.last_offset())];
            if begun.len() > EPOCHS_MAX && len > 0 {
                break;
            }
            let listed = begun
                .last()
                .filter(|_| begun.len() <= EPOCHS_MAX && header.leader_epoch != LeaderEpoch::UNKNOWN);
            let flaw = match listed.filter(|it| it.epoch != header.leader_epoch) {
                // An inspection may accept the epoch, so the client should retry.
                Some(it) => Some((
                    format!("leader epoch {} instead of {}", header.leader_epoch, it.epoch),
                    ErrorCode::KafkaStorageError,
                )),
                None if verifies => {
                    check_crc(batch).err().map(|it| (it.to_string(), ErrorCode::CorruptMessage))
                }
                None => None,
            };
            match flaw {
                Some((error, code)) if len == 0 => {
                    error!(partition = %self.key, offset = %header.base_offset, error, "the log is corrupt");
                    return Err(self.report_corruption(header.base_offset, code));
                }
                Some(_) => break,
                None => (len, to) = (len + batch.len(), header.next_offset()),
            }
        }
        Ok((len, to))
    }

    /// Reports corruption, and returns the client's error: a retriable one if other replicas exist.
    fn report_corruption(&self, offset: Offset, code: ErrorCode) -> ErrorCode {
        self.corruption.report_at(self.key, offset);
        if self.has_others && code == ErrorCode::CorruptMessage { ErrorCode::KafkaStorageError } else { code }
    }
}
