//! What fetches, ListOffsets and new followers read from the store.

use crate::objects::OpenSegment;
use crate::readers::{History, LastRead, Place};
use crate::requests::reread;
use crate::scan::{Loads, Scanner};
use crate::{RemoteError, RemoteStore, key_of};
use bytes::Bytes;
use model::limits::limits;
use model::{EpochStart, LeaderEpoch, Offset, Timestamp, Uuid};
use records::batch::{BatchError, records};
use runtime::Runtime;
use std::ops::{Range, RangeInclusive};
use tiering::{
    Abort, IndexKind, Layout, Object, Piece, RemoteSegment, TopicPartition, decode_aborts, decode_epochs,
    time_entry_below,
};

/// The chunks that a search prefetches when it has to read the rest of a segment.
const SEARCH_AHEAD: u32 = 4;

/// Whole batches of one segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RemoteRecords {
    /// Their bytes, in parts that may end within a batch. There are none if compaction has removed the rest
    /// of the piece.
    pub batches: Vec<Bytes>,
    /// Whether there are none because the first one exceeds the limit.
    pub is_oversized: bool,
    /// Their positions in the segment.
    pub positions: Range<usize>,
    /// The offset at which the next read continues.
    pub next: Offset,
    /// The number of chunks of the following segments that the caller should prefetch.
    pub ahead: u32,
}

/// The result of a search for a timestamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FoundRecord {
    pub offset: Offset,
    pub timestamp: Timestamp,
    pub epoch: LeaderEpoch,
}

/// The state of a log at the end of a remote segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SegmentEnd {
    pub epochs: Vec<EpochStart>,
    /// A producer snapshot.
    pub producers: Bytes,
}

impl<R: Runtime> RemoteStore<R> {
    /// Reads the batches of a piece, up to `bytes_max`. With `at_least_one`, the first batch may exceed that
    /// limit.
    pub async fn read(
        &self,
        partition: &TopicPartition,
        piece: Piece<'_>,
        bytes_max: usize,
        at_least_one: bool,
    ) -> Result<RemoteRecords, RemoteError> {
        reread(|| self.try_read(partition, piece, bytes_max, at_least_one)).await
    }

    async fn try_read(
        &self,
        partition: &TopicPartition,
        piece: Piece<'_>,
        bytes_max: usize,
        at_least_one: bool,
    ) -> Result<RemoteRecords, RemoteError> {
        let (partition_key, segment, rt) = (partition.key, piece.segment.id, &self.requests.rt);
        let history = self.readers.begin(partition_key, piece, self.cached_chunks(), rt.now());
        let mut open = OpenSegment::new(self, partition, piece.segment).await?;
        open.ahead = self.chunks_ahead(history, bytes_max);
        let mut scanner = begin_scan(&open, piece.from, history, bytes_max).await?;
        let (mut batches, mut first, mut len, mut next) = (Vec::new(), None, 0, piece.from);
        let fits = |scanner: &Scanner<'_, R>, len: usize| {
            (len == 0 && at_least_one) || scanner.peek().1.is_none_or(|it| len + it.total_len() <= bytes_max)
        };
        let is_oversized = !fits(&scanner, 0);
        while fits(&scanner, len) {
            let Some((header, batch)) = scanner.next().await?.filter(|(it, _)| it.base_offset < piece.below)
            else {
                next = piece.below;
                break;
            };
            if header.next_offset() > piece.below {
                break;
            }
            first.get_or_insert(Place {
                offset: header.base_offset,
                position: scanner.peek().0 - batch.len(),
            });
            (len, next) = (len + batch.len(), header.next_offset());
            batches.push(batch);
        }
        let Some(first) = first else {
            return Ok(RemoteRecords { batches: Vec::new(), is_oversized, positions: 0..0, next, ahead: 0 });
        };
        let (end, earlier_reads) =
            (Place { offset: next, position: first.position + len }, history.earlier_reads);
        let places = Some([first, end]);
        self.readers.record(
            piece.from,
            LastRead { partition: partition_key, segment, places, earlier_reads, at: rt.now() },
        );
        // The prefetched range moves with each chunk, and grows with each of the first reads.
        let chunk = (end.position - 1) / limits().remote_chunk_bytes;
        let has_moved = first.position <= chunk * limits().remote_chunk_bytes || earlier_reads <= open.ahead;
        let ahead = if has_moved {
            (chunk as u32 + 1 + open.ahead).saturating_sub(piece.segment.chunks())
        } else {
            0
        };
        let slices =
            scanner.slices(first.position..end.position).filter(|_| len >= limits().remote_shared_bytes);
        let shared = slices.and_then(|all| all.into_iter().map(|it| self.cache.share(it)).collect());
        let batches = shared.unwrap_or_else(|| vec![batches.concat().into()]);
        Ok(RemoteRecords { batches, is_oversized, positions: first.position..end.position, next, ahead })
    }

    /// Tells the cache that a client has got the batches at these positions of a segment.
    pub fn sent(&self, segment: Uuid, positions: Range<usize>) {
        self.cache.trim_spans(segment, positions);
    }

    /// The chunks that the cache holds beside the manifests and the indexes.
    fn cached_chunks(&self) -> usize {
        self.settings.cache_bytes / limits().remote_chunk_bytes * 7 / 8
    }

    /// The prefetch grows as a reader continues, up to its share of the cache. A chunk that the cache drops
    /// before its use would be read twice.
    fn chunks_ahead(&self, history: History, bytes_max: usize) -> u32 {
        let History { earlier_reads, others, is_crowded: false, .. } = history else { return 0 };
        let wanted = (earlier_reads as usize)
            .saturating_mul(2)
            .saturating_add(bytes_max / limits().remote_chunk_bytes);
        let share = self.cached_chunks() / (others + 1);
        // The share includes the current chunk, and the second one of the last request.
        wanted.min(share.saturating_sub(2)).min(self.settings.prefetch_chunks as usize) as u32
    }

    /// Fails unless this store has the segment in a form that can be read. It does not read the batches.
    pub async fn confirm(
        &self,
        partition: &TopicPartition,
        segment: &RemoteSegment,
    ) -> Result<(), RemoteError> {
        reread(|| OpenSegment::new(self, partition, segment)).await?;
        if self.layout_of(segment) == Layout::Aiven {
            self.requests.get(&key_of(Layout::Aiven, partition, segment, Object::Indexes), 0..1).await?;
        }
        let key = key_of(self.layout_of(segment), partition, segment, Object::Log);
        match self.requests.get(&key, 0..1).await?.len == u64::from(segment.bytes) {
            true => Ok(()),
            false => Err(self.requests.corrupt(&key, "it has a wrong size")),
        }
    }

    /// Begins to load the first chunks of a segment that a sequential reader will need.
    pub async fn prefetch(
        &self,
        partition: &TopicPartition,
        segment: &RemoteSegment,
        chunks: u32,
    ) -> Result<(), RemoteError> {
        OpenSegment::new(self, partition, segment).await.map(|open| open.prefetch(0, chunks))
    }

    /// The aborted transactions whose markers are in a piece.
    pub async fn aborts(
        &self,
        partition: &TopicPartition,
        piece: Piece<'_>,
    ) -> Result<Vec<Abort>, RemoteError> {
        let read = || async {
            let open = OpenSegment::new(self, partition, piece.segment).await?;
            open.index(IndexKind::Transaction, |index| decode_aborts(&index)).await
        };
        let mut aborts = reread(read).await?;
        aborts.retain(|abort| (piece.from..piece.below).contains(&abort.marker));
        Ok(aborts)
    }

    /// The first record of a piece whose timestamp reaches the end of `wanted`. Without one, the first record
    /// with the highest timestamp in `wanted`.
    pub async fn search(
        &self,
        partition: &TopicPartition,
        piece: Piece<'_>,
        wanted: RangeInclusive<Timestamp>,
    ) -> Result<Option<FoundRecord>, RemoteError> {
        let Piece { segment, from, below } = piece;
        let (lowest, highest) = wanted.into_inner();
        reread(|| async {
            let mut open = OpenSegment::new(self, partition, segment).await?;
            let starts = open.index(IndexKind::Timestamp, |index| {
                Some([lowest, highest].map(|it| time_entry_below(&index, segment.start, it).max(from)))
            });
            let [early, late] = starts.await?;
            if early < late
                && let Some(found) = self.scan(&open, late..below, highest..=highest).await?
            {
                return Ok(Some(found));
            }
            open.ahead = if lowest < highest { SEARCH_AHEAD } else { 0 };
            self.scan(&open, early..below, lowest..=highest).await
        })
        .await
    }

    /// As [`RemoteStore::search`], without the time index.
    async fn scan(
        &self,
        open: &OpenSegment<'_, R>,
        Range { start: from, end: below }: Range<Offset>,
        wanted: RangeInclusive<Timestamp>,
    ) -> Result<Option<FoundRecord>, RemoteError> {
        let (mut scanner, mut best) = (Scanner::new(open, from, Loads::Chunks).await?, None);
        let (mut lowest, highest) = wanted.into_inner();
        while let Some((header, batch)) = scanner.next().await?.filter(|(it, _)| it.base_offset < below) {
            if header.max_timestamp < lowest {
                continue;
            }
            let find = move || find_in_batch(&batch, from..below, lowest..=highest);
            let found = self.requests.rt.compute(find).await;
            if let Some((offset, timestamp)) =
                found.map_err(|_| open.corrupt(Object::Log, "a record is malformed"))?
            {
                best = Some(FoundRecord { offset, timestamp, epoch: header.leader_epoch });
                if timestamp >= highest {
                    break;
                }
                lowest = Timestamp(timestamp.0 + 1);
            }
        }
        Ok(best)
    }

    /// What a follower needs to continue the log after this segment.
    pub async fn segment_end(
        &self,
        partition: &TopicPartition,
        segment: &RemoteSegment,
    ) -> Result<SegmentEnd, RemoteError> {
        reread(|| async {
            let open = OpenSegment::new(self, partition, segment).await?;
            let epochs = open.index(IndexKind::LeaderEpoch, |index| decode_epochs(&index)).await?;
            Ok(SegmentEnd { epochs, producers: open.index(IndexKind::ProducerSnapshot, Some).await? })
        })
        .await
    }
}

/// The scan for a read of `bytes_max`, which continues its reader's previous one if it can.
async fn begin_scan<'a, R: Runtime>(
    open: &'a OpenSegment<'a, R>,
    from: Offset,
    history: History,
    bytes_max: usize,
) -> Result<Scanner<'a, R>, RemoteError> {
    // The cache would drop a chunk before its reader has all of it, or it has done so already.
    let is_lost = |it: Place| {
        !it.position.is_multiple_of(limits().remote_chunk_bytes)
            && !open.has_chunk((it.position / limits().remote_chunk_bytes) as u32)
    };
    let needs_spans = history.is_crowded || history.place.is_some_and(is_lost);
    let loads = if needs_spans { Loads::Spans(bytes_max) } else { Loads::Chunks };
    match history.place {
        Some(place) => Scanner::resume(open, from, place, loads).await,
        None => Scanner::new(open, from, loads).await,
    }
}

/// As [`RemoteStore::search`], in one batch.
fn find_in_batch(
    batch: &Bytes,
    offsets: Range<Offset>,
    wanted: RangeInclusive<Timestamp>,
) -> Result<Option<(Offset, Timestamp)>, BatchError> {
    let mut best = None;
    for record in records(batch) {
        let (offset, timestamp) = record.map(|it| (it.offset, it.timestamp))?;
        let is_higher = best.map_or(timestamp >= *wanted.start(), |(_, highest)| timestamp > highest);
        if is_higher && offsets.contains(&offset) {
            best = Some((offset, timestamp));
            if timestamp >= *wanted.end() {
                break;
            }
        }
    }
    Ok(best)
}
