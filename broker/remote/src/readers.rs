//! Remembers where the latest reads have ended. A sequential reader then needs no offset index, and the
//! readers share the cache for their prefetches.

use model::time::Duration;
use model::{Instant, Offset, PartitionKey, Uuid};
use std::collections::VecDeque;
use std::sync::Arc;
use sync::Locked;

/// At this limit, the reader with the oldest read is forgotten.
const READERS_MAX: usize = 256;
/// A reader that has paused for this long has no share of the cache, and starts again with a short prefetch.
const IDLE: Duration = Duration::from_secs(2);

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
    /// The start of its batches. A client repeats a fetch whose response had no room for them.
    pub(crate) first: Place,
    pub(crate) next: Place,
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
    /// The other sequential readers that are not idle.
    pub(crate) others: usize,
}

#[derive(Clone)]
pub(crate) struct Readers(Arc<Locked<VecDeque<LastRead>>>);

impl LastRead {
    fn leads_to(&self, partition: PartitionKey, from: Offset) -> bool {
        self.partition == partition && (self.first.offset..=self.next.offset).contains(&from)
    }
}

impl Readers {
    pub(crate) fn new() -> Readers {
        Readers(Arc::new(Locked::new(VecDeque::new())))
    }

    pub(crate) fn history(
        &self,
        partition: PartitionKey,
        segment: Uuid,
        from: Offset,
        now: Instant,
    ) -> History {
        self.0.with(|all| {
            let is_active = |it: &&LastRead| it.earlier_reads > 0 && now < it.at + IDLE;
            let own = all.iter().rfind(|it| it.leads_to(partition, from));
            let others = all.iter().filter(is_active).count() - own.filter(is_active).iter().len();
            let Some(last) = own else { return History { place: None, earlier_reads: 0, others } };
            let continues = from == last.next.offset;
            let place = (last.segment == segment).then_some(if continues { last.next } else { last.first });
            let before = if is_active(&last) { last.earlier_reads } else { 0 };
            History { place, earlier_reads: before.saturating_add(continues.into()), others }
        })
    }

    /// Records a read from `from` in the place of its reader's previous one.
    pub(crate) fn record(&self, from: Offset, read: LastRead) {
        self.0.with(|all| {
            let previous = all.iter().rposition(|it| it.leads_to(read.partition, from));
            if let Some(at) = previous.or((all.len() == READERS_MAX).then_some(0)) {
                all.remove(at);
            }
            all.push_back(read);
        });
    }

    /// Drops the places in a segment.
    pub(crate) fn forget(&self, segment: Uuid) {
        self.0.with(|all| all.retain(|it| it.segment != segment));
    }
}
