//! What is read of a partition: records for consumers and followers, offsets by name and by time.

use super::messages::{FetchPart, Found, FromWhom, Parting, Records, ReplicaFetch};
use super::offset_messages::{Asker, FoundOffset, Listing, OffsetQuery, Target};
use super::tail_cache::TailCache;
use crate::shard::corruption;
use crate::shard::corruption::Damage;
use crate::shard::error_codes;
use crate::shard::messages::Measured;
use crate::shard::partition::Partition;
use bytes::Bytes;
use log::{ReadError, TimedOffset};
use model::{Instant, LeaderEpoch, Offset, PartitionKey, Timestamp};
use protocol::ErrorCode;
use records::batch::{BatchHeader, check_crc};
use replica::{Fetched, Fit, Step};
use runtime::Disk;
use std::sync::{Arc, Weak};
use tracing::error;

/// No log ever ends beyond it.
const NEVER: Offset = Offset(i64::MAX - 1);

/// How much a fetch may get.
#[derive(Clone, Copy)]
pub struct Room<'a> {
    /// Bytes, but for a first batch that is longer.
    pub bytes_max: usize,
    /// Whether the first batch may be longer.
    pub at_least_one: bool,
    /// Where recent batches are.
    pub tail: &'a TailCache,
}

impl<D: Disk> Partition<D> {
    /// How large its log is.
    pub fn measured(&self) -> Measured {
        Measured {
            partition: self.key,
            bytes: self.log.size_bytes(),
            start: self.log.start(),
            end: self.log.end(),
            high_watermark: self.high_watermark(),
            traffic: self.traffic.clone(),
        }
    }

    /// Refuses a client whose idea of the leader's epoch is not ours (KIP-320).
    fn check_epoch(&self, theirs: LeaderEpoch) -> Result<(), ErrorCode> {
        match theirs {
            LeaderEpoch::UNKNOWN => Ok(()),
            theirs if theirs < self.epoch() => Err(ErrorCode::FencedLeaderEpoch),
            theirs if theirs > self.epoch() => Err(ErrorCode::UnknownLeaderEpoch),
            _ => Ok(()),
        }
    }

    /// The records that a consumer gets: whole batches from `part.from` on, all below the high watermark. A follower's
    /// may be behind the leader's: then there is nothing yet, and who has more than it has, or asks for what is gone, is to ask the
    /// leader. That one sends nobody to followers of which it has heard nothing since `heard_since`.
    pub fn find(
        &self,
        part: &FetchPart,
        heard_since: Instant,
        room: Room<'_>,
    ) -> Result<(Found, usize), ErrorCode> {
        self.check_epoch(part.epoch)?;
        if part.from_whom == FromWhom::Leader {
            // First: a consumer that hears of a range begins elsewhere, and this replica's may be shorter than the leader's.
            self.leader()?;
        }
        let parting = self.parting(part);
        if !matches!(parting, Ok(None)) {
            // What is gone here, or has not come yet, the leader may have.
            self.leader()?;
        }
        let parting = parting?;
        let (high_watermark, followers) = match (self.leader(), part.from_whom) {
            (Ok(leader), FromWhom::Nearest) => {
                (leader.high_watermark(), leader.who_has(part.from, heard_since).collect())
            }
            (Ok(leader), _) => (leader.high_watermark(), Vec::new()),
            (Err(code), FromWhom::Leader | FromWhom::Itself) => return Err(code),
            (Err(_), _) => (self.high_watermark(), Vec::new()),
        };
        let line = if part.from_whom == FromWhom::Itself { self.log.end().0 } else { high_watermark };
        let found = Found {
            high_watermark,
            log_start: self.log.start(),
            line,
            parting,
            is_led: self.leader().is_ok(),
            is_alone: false,
            followers,
            traffic: None,
            aborted: self.log.aborted_transactions(),
            records: Records::None,
        };
        if parting.is_some() {
            return Ok((found, 0));
        }
        Ok(self.fill(found, part.from, room))
    }

    /// How the asker's log parts from this one, if it does. What it asks for may be gone, too.
    fn parting(&self, part: &FetchPart) -> Result<Option<Parting>, ErrorCode> {
        let start = self.log.start();
        let known = self.log.epoch_end_offset(part.last);
        match replica::fit(part.from, part.last, start, known) {
            Fit::Diverges(ours) => Ok(Some(Parting::At(ours))),
            Fit::Agrees if part.from <= self.log.end().0 => Ok(None),
            Fit::OutOfRange if part.from < start => Err(ErrorCode::OffsetOutOfRange),
            Fit::Agrees | Fit::OutOfRange => Ok(Some(Parting::Beyond)),
        }
    }

    /// What a follower gets: whole batches up to the end of the log, and what follows from where it is; or where its log
    /// parts from this one.
    pub fn find_for_replica(
        &mut self,
        part: &FetchPart,
        replica: &ReplicaFetch,
        eligible: bool,
        now: Instant,
        room: Room<'_>,
    ) -> Result<(Found, usize, Step), ErrorCode> {
        self.check_epoch(part.epoch)?;
        self.leader()?;
        let parting = self.parting(part)?;
        if parting == Some(Parting::Beyond) {
            return Err(ErrorCode::OffsetOutOfRange);
        }
        let (start, end) = (self.log.start(), self.log.end());
        let leader = self.leader_mut()?;
        let mut step = Step::default();
        if parting.is_none() {
            let ReplicaFetch { id, broker, start, .. } = *replica;
            let fetched = Fetched { from: part.from, start, broker, eligible };
            step = leader.follower_fetched(id, &fetched, now).map_err(error_codes::stranger)?;
        }
        let held_back = replica.held_back && !leader.waits_for(replica.id, now);
        // Where nothing is given there is nothing to wait for, but the time.
        let line = if held_back { NEVER } else { end.0 };
        let found = Found {
            high_watermark: leader.high_watermark(),
            log_start: start,
            line,
            parting,
            is_led: true,
            is_alone: false,
            followers: Vec::new(),
            traffic: None,
            aborted: self.log.aborted_transactions(),
            records: Records::None,
        };
        if parting.is_some() || held_back {
            return Ok((found, 0, step));
        }
        let (found, bytes) = self.fill(found, part.from, room);
        Ok((found, bytes, step))
    }

    /// Who judges what is read of the log as it is now.
    fn judge(&self) -> Judge {
        // A follower has a leader somewhere.
        let has_others = match self.leader() {
            Ok(leader) => leader.isr().replicas().count() > 1,
            Err(_) => true,
        };
        let (open, damage) = (Arc::downgrade(&self.open), self.host.damage.clone());
        Judge { key: self.key, open, damage, has_others }
    }

    /// Adds the records from `from` up to the line.
    fn fill(&self, mut found: Found, from: Offset, room: Room<'_>) -> (Found, usize) {
        let Room { bytes_max, at_least_one, tail } = room;
        let below = found.line;
        if from >= below || (bytes_max == 0 && !at_least_one) {
            return (found, 0);
        }
        found.traffic = Some(self.traffic.clone());
        if let Some(slice) = tail.slice(self.key, from, below, bytes_max, at_least_one) {
            let bytes = slice.bytes;
            if bytes > 0 {
                found.records = Records::Memory { pieces: slice.pieces, bytes, to: slice.to };
            }
            return (found, bytes);
        }
        let slice = self.log.slice(from, below, bytes_max, at_least_one);
        let judge = self.judge();
        let read = Box::pin(async move {
            let read = match slice.read().await {
                // It has been compacted since: nothing for now, and the next fetch looks again.
                Err(ReadError::Replaced) => Ok(Bytes::new()),
                read => read,
            };
            let batches = judge.read(read)?;
            let to = judge.last_of(&batches)?.map_or(from, |header| header.next_offset());
            Ok((batches, to))
        });
        found.records = Records::Disk { bytes_max, read };
        (found, bytes_max)
    }

    /// The offset that somebody asked for by name, or by time. OFFSET_NOT_AVAILABLE: it is below what is known to be committed
    /// only when this leader knows as much as those before it (KIP-207).
    pub fn offset(&self, query: &OffsetQuery) -> Result<Listing, ErrorCode> {
        self.check_epoch(query.epoch)?;
        let (below, knows_all) = match (self.leader(), query.asker) {
            (Ok(leader), Asker::Consumer) => (leader.high_watermark(), leader.knows_what_is_committed()),
            (Ok(_), Asker::Replica) | (_, Asker::Debugger) => (self.log.end().0, true),
            (Err(code), Asker::Consumer | Asker::Replica) => return Err(code),
        };
        let end =
            |offset, epoch| Listing::Known(Some(FoundOffset { offset, timestamp: Timestamp::NONE, epoch }));
        let search = match query.target {
            Target::Earliest => {
                let start = self.log.start();
                return Ok(end(start, self.log.epoch_at(start).unwrap_or(LeaderEpoch::UNKNOWN)));
            }
            Target::Latest if !knows_all => return Err(ErrorCode::OffsetNotAvailable),
            Target::Latest => return Ok(end(below, self.epoch())),
            Target::LatestTiered => return Ok(Listing::Known(None)),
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
        let planned = Arc::new((search, self.judge()));
        Ok(Listing::Search(Box::new(move |limits| {
            let planned = planned.clone();
            Box::pin(async move {
                let (search, judge) = &*planned;
                let found = match limits {
                    Some(limits) => search.run_within(limits).await?,
                    None => search.run().await,
                };
                Some(judge.read(found).and_then(|found| match found {
                    Some(TimedOffset { offset, timestamp, epoch }) if offset < below => {
                        Ok(Some(FoundOffset { offset, timestamp, epoch }))
                    }
                    Some(_) if !knows_all => Err(ErrorCode::OffsetNotAvailable),
                    _ => Ok(None),
                }))
            })
        })))
    }
}

/// Judges what has been read of a log's files, outside of its shard.
struct Judge {
    key: PartitionKey,
    /// Dead when the files are not that log's any more: when it is closed, another one may come under the same name.
    open: Weak<()>,
    damage: Damage,
    /// Whether others may have whole what is damaged here.
    has_others: bool,
}

impl Judge {
    /// What was read, or why that is of no use.
    fn read<T>(&self, read: Result<T, ReadError>) -> Result<T, ErrorCode> {
        if self.open.strong_count() == 0 {
            return Err(ErrorCode::NotLeaderOrFollower);
        }
        read.map_err(|error| {
            let code = error_codes::read(self.key, &error);
            if corruption::is_unreadable(&error) { self.damaged(code) } else { code }
        })
    }

    /// The header of the last of whole batches that follow each other. Where there are others, each is checked: they are asked instead. A
    /// reader checks what it gets, too, and has nobody else to ask where there are none.
    fn last_of(&self, batches: &[u8]) -> Result<Option<BatchHeader>, ErrorCode> {
        let mut rest = batches;
        let mut last = None;
        while let Ok(header) = BatchHeader::parse(rest)
            && let Some((batch, behind)) = rest.split_at_checked(header.total_len())
        {
            if self.has_others
                && let Err(error) = check_crc(batch)
            {
                error!(partition = %self.key, offset = %header.base_offset, %error, "the log is corrupt");
                return Err(self.damaged(ErrorCode::CorruptMessage));
            }
            (rest, last) = (behind, Some(header));
        }
        Ok(last)
    }

    /// Tells that something is damaged. What whoever reads there is told: where there are others, to try again.
    fn damaged(&self, code: ErrorCode) -> ErrorCode {
        self.damage.found(self.key);
        if self.has_others { ErrorCode::KafkaStorageError } else { code }
    }
}
