//! Remembers where the latest reads have ended. A sequential reader then needs no offset index, and the
//! readers share the cache for their chunks and prefetches.
//!
//! A reader's prefetch grows by two chunks with each read, up to 16, and continues into the next segments.
//! The active readers share the cache equally. In a bucket, one request prefetches two chunks.

use model::limits::limits;
use model::time::Duration;
use model::{Instant, Offset, PartitionKey, Uuid};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use sync::Locked;
use tiering::Piece;

/// At this limit, the reader with the oldest read is forgotten.
const READERS_MAX: usize = 16_384;
/// The reads that end at or after an offset, among which the one with that offset is searched.
const NEIGHBOURS_MAX: usize = 8;
/// A reader that has paused for this long has no share of the prefetches, and starts again with a short one.
const IDLE: Duration = Duration::from_secs(2);
/// A reader that has paused for this long no longer needs room for its chunk.
const GONE: Duration = Duration::from_secs(10);

/// A position in a segment. The batches before it end below `offset`, and the later ones do not start below.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Place {
    pub(crate) offset: Offset,
    pub(crate) position: usize,
}

/// The latest read of one reader.
pub(crate) struct LastRead {
    pub(crate) partition: PartitionKey,
    pub(crate) segment: Uuid,
    /// The start and the end of its batches, unless it is the reader's first and has not ended. A client
    /// repeats a fetch whose response had no room for them.
    pub(crate) places: Option<[Place; 2]>,
    /// The reads that have directly preceded it.
    pub(crate) earlier_reads: u32,
    pub(crate) at: Instant,
}

/// What the earlier reads say about a new one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct History {
    /// A place at or before its first batch.
    pub(crate) place: Option<Place>,
    pub(crate) earlier_reads: u32,
    /// The other sequential readers that are not idle, counted up to more than the cache has chunks.
    pub(crate) others: usize,
    /// Whether the chunks of the other readers leave no room for one more in the cache.
    pub(crate) is_crowded: bool,
}

#[derive(Clone)]
pub(crate) struct Readers(Arc<Locked<State>>);

/// A partition, and the offset at which one of its readers continues.
type Key = (PartitionKey, Offset);

#[derive(Default)]
struct State {
    /// Each with its number in `order`.
    reads: BTreeMap<Key, (u64, LastRead)>,
    order: BTreeMap<u64, Key>,
    count: u64,
}

impl Readers {
    pub(crate) fn new() -> Readers {
        Readers(Arc::new(Locked::new(State::default())))
    }

    /// Begins a read with a cache of `chunks`. A new reader counts already, because many may begin at once.
    pub(crate) fn begin(
        &self,
        partition: PartitionKey,
        piece: Piece<'_>,
        chunks: usize,
        now: Instant,
    ) -> History {
        // A read may need two chunks.
        let (segment, from, room) = (piece.segment.id, piece.from, (chunks / 2).max(1));
        self.0.with(|state| {
            let own = state.leading_to(partition, from);
            let history = state.history(own, piece, room, now);
            if own.is_none() {
                let read = LastRead { partition, segment, places: None, earlier_reads: 0, at: now };
                state.insert((partition, from), read);
            }
            history
        })
    }

    /// Records a read from `from` in the place of its reader's previous one.
    pub(crate) fn record(&self, from: Offset, read: LastRead) {
        self.0.with(|state| {
            if let Some(previous) = state.leading_to(read.partition, from) {
                state.remove(previous);
            }
            state.insert((read.partition, read.places.map_or(from, |[_, next]| next.offset)), read);
        });
    }

    /// Drops the places in a segment.
    pub(crate) fn forget(&self, segment: Uuid) {
        self.0.with(|state| {
            let within = state.reads.iter().filter(|(_, (_, read))| read.segment == segment);
            Vec::from_iter(within.map(|(key, _)| *key)).into_iter().for_each(|key| state.remove(key));
        });
    }
}

impl State {
    /// The read that one from `from` continues or repeats.
    fn leading_to(&self, partition: PartitionKey, from: Offset) -> Option<Key> {
        let mut later =
            self.reads.range((partition, from)..=(partition, Offset(i64::MAX))).take(NEIGHBOURS_MAX);
        let found =
            later.find(|((_, next), (_, it))| it.places.map_or(*next, |[first, _]| first.offset) <= from);
        found.map(|(key, _)| *key)
    }

    /// `room` is the number of readers whose chunks fit in the cache.
    fn history(&self, own: Option<Key>, piece: Piece<'_>, room: usize, now: Instant) -> History {
        let is_active = |it: &LastRead| it.earlier_reads > 0 && now < it.at + IDLE;
        let latest = self.order.values().rev().filter(|key| Some(**key) != own).take(8 * room);
        let latest = latest.map(|key| &self.reads[key]);
        let others = latest.clone().filter(|(_, it)| is_active(it)).count();
        let last = own.map(|key| &self.reads[&key]).and_then(|(number, it)| Some((number, it, it.places?)));
        // A reader that has read only once may never continue. It competes with a sequential one only if the
        // two take turns.
        let competes = |(number, it): &&(u64, LastRead)| match last {
            Some((own, ..)) => number > own || (it.earlier_reads > 0 && now < it.at + GONE),
            None => now < it.at + GONE,
        };
        let chunk_of = |it: &LastRead| {
            (it.segment, it.places.map(|[_, next]| next.position / limits().remote_chunk_bytes))
        };
        let chunks = BTreeSet::from_iter(latest.filter(competes).map(|(_, it)| chunk_of(it)));
        let is_crowded = chunks.len() >= room;
        let Some((_, last, [first, next])) = last else {
            return History { place: None, earlier_reads: 0, others, is_crowded };
        };
        let continues = piece.from == next.offset;
        let place = (last.segment == piece.segment.id).then_some(if continues { next } else { first });
        let before = if is_active(last) { last.earlier_reads } else { 0 };
        History { place, earlier_reads: before.saturating_add(continues.into()), others, is_crowded }
    }

    fn insert(&mut self, key: Key, read: LastRead) {
        self.remove(key);
        if self.reads.len() == READERS_MAX {
            self.remove(*self.order.values().next().expect("each read has a number"));
        }
        self.count += 1;
        self.order.insert(self.count, key);
        self.reads.insert(key, (self.count, read));
    }

    fn remove(&mut self, key: Key) {
        if let Some((number, _)) = self.reads.remove(&key) {
            self.order.remove(&number);
        }
    }
}
