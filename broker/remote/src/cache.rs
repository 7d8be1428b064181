//! The parts of remote segments that were read last. Readers of the same part share one request.
//!
//! A part is loaded by its own task. So the load continues when a fetch has timed out, and the next fetch
//! finds the result.
//!
//! A response refers to the one or two cached chunks that have its batches. There are at most eight such
//! references, and further responses get a copy. A broker evicts a segment when it reads the record that ends
//! its deletion.

use crate::RemoteError;
use bytes::Bytes;
use model::Uuid;
use runtime::Runtime;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use sync::Locked;
use tiering::IndexKind;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};

/// The loads that send requests at a time. Their bytes come on top of the cache's limit.
const RUNNING_MAX: usize = 24;
/// The loads that run or wait. A further read fails with [`RemoteError::Busy`].
const LOADING_MAX: usize = 256;
/// A prefetch begins only while fewer loads run, so that it delays no other reader. That also leaves
/// turns for the prefetches whose requests other prefetches wait for.
const PREFETCH_BELOW: usize = 20;
/// The slices of chunks that responses may have at a time. A slow client keeps those chunks in memory.
const SHARED_MAX: usize = 8;
/// What an entry costs beside its bytes.
const ENTRY_BYTES: usize = 256;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Part {
    Manifest,
    Index(IndexKind),
    /// The positions `from..below` of a chunk.
    Span {
        from: usize,
        below: usize,
    },
    Chunk(u32),
}

/// A segment's ID, and one of its parts.
pub(crate) type Key = (Uuid, Part);

/// A reader that waits for a load.
type Reader = oneshot::Sender<Result<Bytes, RemoteError>>;

#[derive(Clone)]
pub(crate) struct Cache {
    state: Arc<Locked<State>>,
    running: Arc<Semaphore>,
    shared: Arc<Semaphore>,
}

/// A slice of a chunk, which counts until its last use.
struct Shared {
    bytes: Bytes,
    _permit: OwnedSemaphorePermit,
}

impl AsRef<[u8]> for Shared {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

#[derive(Default)]
struct State {
    /// The readers of each load get its result in their order. Size limit: the reads in progress.
    loading: BTreeMap<Key, Vec<Reader>>,
    /// Each with the time of its last use. At the limit, the least recently used ones are dropped.
    loaded: BTreeMap<Key, (u64, Bytes)>,
    by_use: BTreeMap<u64, Key>,
    uses: u64,
    bytes: usize,
    bytes_max: usize,
}

impl Cache {
    pub(crate) fn new(bytes_max: usize) -> Cache {
        let state = Arc::new(Locked::new(State { bytes_max, ..State::default() }));
        Cache {
            state,
            running: Arc::new(Semaphore::new(RUNNING_MAX)),
            shared: Arc::new(Semaphore::new(SHARED_MAX)),
        }
    }

    /// Returns a part, and starts `load` unless the part is there or on its way. An error is not kept.
    pub(crate) async fn get<F>(
        &self,
        rt: &impl Runtime,
        key: Key,
        load: impl FnOnce() -> F,
    ) -> Result<Bytes, RemoteError>
    where
        F: Future<Output = Result<Bytes, RemoteError>> + Send + 'static,
    {
        let (reader, result) = oneshot::channel();
        self.find_or_load(rt, key, LOADING_MAX, Some(reader), load);
        result.await.unwrap_or(Err(RemoteError::Busy))
    }

    pub(crate) fn prefetch<F>(&self, rt: &impl Runtime, key: Key, load: impl FnOnce() -> F)
    where
        F: Future<Output = Result<Bytes, RemoteError>> + Send + 'static,
    {
        self.find_or_load(rt, key, PREFETCH_BELOW, None, load);
    }

    /// Whether a part is there or on its way.
    pub(crate) fn has(&self, key: Key) -> bool {
        self.state.with(|state| state.loaded.contains_key(&key) || state.loading.contains_key(&key))
    }

    /// The positions of a span with `position` that is there or on its way.
    pub(crate) fn span_with(&self, id: Uuid, position: usize) -> Option<Range<usize>> {
        let keys = spans_before(id, position + 1);
        self.state.with(|state| {
            let loaded = state.loaded.range(keys.clone()).next_back().map(|(key, _)| key);
            let loading = state.loading.range(keys).next_back().map(|(key, _)| key);
            loaded.into_iter().chain(loading).filter_map(positions).find(|span| span.contains(&position))
        })
    }

    /// Shortens the spans whose reader has got the bytes `sent`, so that those of many readers fit. The rest
    /// of a span is copied once that halves its size.
    pub(crate) fn trim_spans(&self, id: Uuid, sent: Range<usize>) {
        let removed = self.state.with(|state| {
            let found = state.loaded.range(spans_before(id, sent.end)).rev();
            let read = found.filter_map(|(key, _)| Some((*key, positions(key)?)));
            let read = Vec::from_iter(read.take_while(|(_, span)| span.end > sent.start));
            let used = read.into_iter().filter(|(_, span)| span.start + span.len() / 2 <= sent.end);
            Vec::from_iter(used.filter_map(|(key, span)| Some((span, state.remove(key)?))))
        });
        for (span, bytes) in removed.into_iter().filter(|(span, _)| span.end > sent.end) {
            let rest = Bytes::copy_from_slice(&bytes[sent.end - span.start..]);
            self.state.with(|state| state.insert((id, Part::Span { from: sent.end, below: span.end }), rest));
        }
    }

    /// Whether this many prefetches could begin now.
    pub(crate) fn admits_prefetches(&self, count: usize) -> bool {
        self.state.with(|state| state.loading.len() + count <= PREFETCH_BELOW)
    }

    /// Lets a response keep a slice of a chunk. `None` if it must have a copy.
    pub(crate) fn share(&self, bytes: Bytes) -> Option<Bytes> {
        let _permit = self.shared.clone().try_acquire_owned().ok()?;
        Some(Bytes::from_owner(Shared { bytes, _permit }))
    }

    /// Drops the loaded parts of a segment.
    pub(crate) fn forget(&self, id: Uuid) {
        self.state.with(|state| {
            let keys = Vec::from_iter(
                state.loaded.range((id, Part::Manifest)..=(id, Part::Chunk(u32::MAX))).map(|(key, _)| *key),
            );
            keys.into_iter().for_each(|key| drop(state.remove(key)));
        });
    }

    /// Drops `reader` if the part needs a load and `loading_max` loads are in progress.
    fn find_or_load<F>(
        &self,
        rt: &impl Runtime,
        key: Key,
        loading_max: usize,
        reader: Option<Reader>,
        load: impl FnOnce() -> F,
    ) where
        F: Future<Output = Result<Bytes, RemoteError>> + Send + 'static,
    {
        let is_new = self.state.with(|state| {
            if let Some(bytes) = state.remove(key) {
                state.insert(key, bytes.clone());
                respond(reader, &Ok(bytes));
                return false;
            }
            let is_new = !state.loading.contains_key(&key) && state.loading.len() < loading_max;
            state.loading.extend(is_new.then(|| (key, Vec::new())));
            if let Some(readers) = state.loading.get_mut(&key) {
                readers.retain(|waiting| !waiting.is_closed());
                readers.extend(reader);
            }
            is_new
        });
        if is_new {
            let (cache, load) = (self.clone(), load());
            rt.spawn_detached("remote-read", async move {
                let _turn = cache.running.acquire().await;
                let result = load.await;
                let readers = cache.state.with(|state| {
                    result.iter().for_each(|bytes| state.insert(key, bytes.clone()));
                    state.loading.remove(&key)
                });
                respond(readers.into_iter().flatten(), &result);
            });
        }
    }
}

/// The keys of a segment's spans that begin before a position.
fn spans_before(id: Uuid, position: usize) -> Range<Key> {
    (id, Part::Span { from: 0, below: 0 })..(id, Part::Span { from: position, below: 0 })
}

fn positions((_, part): &Key) -> Option<Range<usize>> {
    if let Part::Span { from, below } = *part { Some(from..below) } else { None }
}

fn respond(readers: impl IntoIterator<Item = Reader>, result: &Result<Bytes, RemoteError>) {
    // A reader may have timed out.
    readers.into_iter().for_each(|reader| drop(reader.send(result.clone())));
}

impl State {
    fn insert(&mut self, key: Key, bytes: Bytes) {
        self.remove(key);
        (self.uses, self.bytes) = (self.uses + 1, self.bytes + bytes.len() + ENTRY_BYTES);
        self.loaded.insert(key, (self.uses, bytes));
        self.by_use.insert(self.uses, key);
        while self.bytes > self.bytes_max {
            self.remove(*self.by_use.values().next().expect("the bytes belong to entries"));
        }
    }

    fn remove(&mut self, key: Key) -> Option<Bytes> {
        let (used, bytes) = self.loaded.remove(&key)?;
        self.by_use.remove(&used);
        self.bytes -= bytes.len() + ENTRY_BYTES;
        Some(bytes)
    }
}
