//! Finds the aborted transactions of a `read_committed` fetch from the store.
//!
//! A transaction's marker may be in any later segment. So a search reads the transaction indexes ahead of its
//! reader, until one shows that no earlier transaction was open. The reader's next fetch continues it, also
//! after a timeout.
//!
//! The search keeps the transactions that span segments, so a fetch reads only its own segment's index and
//! those that no earlier fetch has reached. A segment without aborts costs no request.

use super::RemoteTier;
use super::reads::ReadError;
use model::{LeaderEpoch, Offset};
use runtime::Runtime;
use shard::remote_reads::ReplicaView;
use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use tiering::Abort;

/// The searches of one partition, each for a reader at another offset. A further one replaces the oldest.
const SEARCHES_MAX: usize = 16;

/// What a search has found in the offsets ahead of its reader.
pub(crate) struct Search {
    offsets: Range<Offset>,
    /// The epoch of the last of them. Another log has the same records if it has the same epoch there.
    epoch: LeaderEpoch,
    /// The pieces among them that may have abort markers.
    pieces: VecDeque<Range<Offset>>,
    /// The aborted transactions that begin before the piece with their marker, by their first offsets and
    /// markers.
    /// Size limit: the transactions that are open at the start of each piece.
    spanning: BTreeMap<(Offset, Offset), Abort>,
    /// No transaction whose marker is after these offsets starts below this one.
    stable: Offset,
}

/// A search that one fetch uses. The tier gets it back when the fetch ends or is dropped.
struct Borrowed<'a, R: Runtime> {
    tier: &'a RemoteTier<R>,
    log: &'a ReplicaView,
    search: Search,
}

impl Search {
    fn new(from: Offset) -> Search {
        let (pieces, spanning) = Default::default();
        Search { offsets: from..from, epoch: LeaderEpoch::UNKNOWN, pieces, spanning, stable: Offset::ZERO }
    }

    fn serves(&self, log: &ReplicaView, from: Offset) -> bool {
        let Range { start, end } = self.offsets;
        (start..=end).contains(&from) && end <= log.end && log.epoch_at(end.plus(-1)) == self.epoch
    }

    /// Forgets the offsets that the reader has passed.
    fn begin_at(&mut self, from: Offset) {
        self.offsets.start = from;
        self.pieces.drain(..self.pieces.partition_point(|piece| piece.end <= from));
        self.spanning.extract_if(..(from, Offset::ZERO), |_, abort| abort.marker < from).for_each(drop);
    }

    fn add(&mut self, piece: Range<Offset>, aborts: Vec<Abort>) {
        self.stable = aborts.iter().map(|abort| abort.last_stable).fold(self.stable, Offset::max);
        let spanning = aborts.into_iter().filter(|abort| abort.first < piece.start);
        self.spanning.extend(spanning.map(|abort| ((abort.first, abort.marker), abort)));
        self.offsets.end = piece.end;
        self.pieces.push_back(piece);
    }
}

impl<'a, R: Runtime> Borrowed<'a, R> {
    fn new(tier: &'a RemoteTier<R>, log: &'a ReplicaView, from: Offset) -> Borrowed<'a, R> {
        let nearest = tier.abort_searches.with(|all| {
            let all = all.get_mut(&log.partition.key)?;
            let serving = (0..all.len()).filter(|at| all[*at].serves(log, from));
            let at = serving.max_by_key(|at| all[*at].offsets.start)?;
            Some(all.remove(at))
        });
        let mut search = nearest.unwrap_or_else(|| Search::new(from));
        search.begin_at(from);
        Borrowed { tier, log, search }
    }
}

impl<R: Runtime> Drop for Borrowed<'_, R> {
    fn drop(&mut self) {
        let mut search = std::mem::replace(&mut self.search, Search::new(Offset::ZERO));
        search.epoch = self.log.epoch_at(search.offsets.end.plus(-1));
        if search.epoch != LeaderEpoch::UNKNOWN && !search.offsets.is_empty() {
            self.tier.abort_searches.with(|all| {
                let all = all.entry(self.log.partition.key).or_default();
                if all.len() == SEARCHES_MAX {
                    all.remove(0);
                }
                all.push(search);
            });
        }
    }
}

impl<R: Runtime> RemoteTier<R> {
    /// The aborted transactions that overlap `offsets`, as far as their markers are in the remote prefix. One
    /// may occur twice.
    pub(super) async fn aborts(
        &self,
        log: &ReplicaView,
        offsets: Range<Offset>,
    ) -> Result<Vec<Abort>, ReadError> {
        let (store, mut borrowed) = (self.store.wait().await, Borrowed::new(self, log, offsets.start));
        let search = &mut borrowed.search;
        while search.stable < offsets.end && search.offsets.end < log.local_start {
            match self.next_piece(log, search.offsets.end, |it| it.may_have_aborts)? {
                Some(piece) => {
                    search.add(piece.1.clone(), store.aborts(&log.partition, piece.borrow()).await?)
                }
                None => search.offsets.end = log.local_start,
            }
        }
        let mut all = Vec::new();
        for near in search.pieces.iter().take_while(|piece| piece.start < offsets.end) {
            let mut from = near.start.max(offsets.start);
            while from < near.end
                && let Some(piece) = self.next_piece(log, from, |_| true)?
            {
                all.extend(store.aborts(&log.partition, piece.borrow()).await?);
                from = piece.1.end;
            }
        }
        all.extend(search.spanning.values().take_while(|abort| abort.first < offsets.end));
        all.retain(|abort| abort.first < offsets.end);
        Ok(all)
    }
}
