//! Reads the manifest, the indexes and the chunks of one remote segment through the cache.
//!
//! What Tidemark has written is compared with its checksum. Of a segment that Kafka has written, the manifest
//! and the indexes are read twice, and `scan` checks the batches. It also checks those of a *span*, a part of
//! a chunk that is loaded alone.

use crate::cache::Part;
use crate::requests::Requests;
use crate::{RemoteError, RemoteStore, key_of};
use bytes::Bytes;
use model::limits::limits;
use records::batch::crc32c;
use runtime::Runtime;
use runtime::store::{ObjectKey, ObjectRange, StoreErrorKind};
use std::ops::Range;
use tiering::{IndexKind, Layout, Manifest, ManifestError, Object, RemoteSegment, TopicPartition};
use tokio::sync::oneshot;

/// The limit of a manifest or an index. A producer snapshot of this size has five million producers.
const INDEX_BYTES_MAX: u64 = 256 << 20;

/// A segment whose manifest has been read.
pub(crate) struct OpenSegment<'a, R: Runtime> {
    store: &'a RemoteStore<R>,
    partition: &'a TopicPartition,
    pub(crate) segment: &'a RemoteSegment,
    /// `None` in the layout without one.
    manifest: Option<Manifest>,
    /// The number of chunks to prefetch after each one that is read.
    pub(crate) ahead: u32,
}

/// How the bytes of a read are checked.
#[derive(Clone, Copy)]
enum Check {
    Checksum(u32),
    ReadTwice,
    /// The caller checks each batch.
    Batches,
    /// As `Batches`, and the whole object must have this size.
    Span(u64),
}

/// One read. Without a range, it is of the whole object.
struct Load<R: Runtime> {
    requests: Requests<R>,
    key: ObjectKey,
    range: Option<Range<u64>>,
    check: Check,
}

impl<'a, R: Runtime> OpenSegment<'a, R> {
    pub(crate) async fn new(
        store: &'a RemoteStore<R>,
        partition: &'a TopicPartition,
        segment: &'a RemoteSegment,
    ) -> Result<OpenSegment<'a, R>, RemoteError> {
        let mut open = OpenSegment { store, partition, segment, manifest: None, ahead: 0 };
        if store.layout_of(segment) == Layout::Aiven {
            let check = segment.manifest_checksum().map_or(Check::ReadTwice, Check::Checksum);
            let bytes = open.get(Part::Manifest, || open.load(Object::Manifest, None, check)).await;
            let bytes = bytes.map_err(|error| with_recorded_prefix(error, segment))?;
            open.manifest = Some(Manifest::decode(&bytes, segment).map_err(|error| match error {
                ManifestError::Corrupt(problem) => open.corrupt(Object::Manifest, problem),
                ManifestError::Transformed => {
                    RemoteError::Transformed { url: store.requests.url_of(&open.key(Object::Manifest)) }
                }
            })?);
        }
        Ok(open)
    }

    pub(crate) fn has_checksums(&self) -> bool {
        self.checksums().is_some()
    }

    /// Reads an index, and decodes it. `decode` returns `None` if it is malformed.
    pub(crate) async fn index<T>(
        &self,
        kind: IndexKind,
        decode: impl FnOnce(Bytes) -> Option<T>,
    ) -> Result<T, RemoteError> {
        let place = self.manifest.as_ref().map(|manifest| manifest.index_range(kind));
        let object = place.map_or(Object::Index(kind), |_| Object::Indexes);
        let check = place.and_then(|it| it.checksum).map_or(Check::ReadTwice, Check::Checksum);
        let bytes = match place.map(|it| it.range.clone()) {
            Some(range) if range.is_empty() => Bytes::new(),
            range => self.get(Part::Index(kind), || self.load(object, range, check)).await?,
        };
        decode(bytes).ok_or_else(|| self.corrupt(object, "an index is malformed"))
    }

    /// Whether a chunk is in the cache or on its way.
    pub(crate) fn has_chunk(&self, number: u32) -> bool {
        self.store.cache.has((self.segment.id, Part::Chunk(number)))
    }

    /// Reads a span that has the first of the `wanted` positions, and returns it with its own first position.
    pub(crate) async fn span(&self, wanted: Range<usize>) -> Result<(usize, Bytes), RemoteError> {
        let Range { start, end } =
            self.store.cache.span_with(self.segment.id, wanted.start).unwrap_or(wanted);
        let check = Check::Span(self.segment.bytes.into());
        let load = || self.load(Object::Log, Some(start as u64..end as u64), check);
        Ok((start, self.get(Part::Span { from: start, below: end }, load).await?))
    }

    /// Reads a chunk, and begins to load those after it.
    pub(crate) async fn chunk(&self, number: u32) -> Result<Bytes, RemoteError> {
        let reading = self.get(Part::Chunk(number), || self.load_chunk(number));
        tokio::join!(biased; reading, async { self.prefetch(number + 1, self.ahead) }).0
    }

    /// Begins to load `count` chunks from `first` on, and perhaps one more.
    pub(crate) fn prefetch(&self, first: u32, count: u32) {
        let (RemoteStore { cache, requests, is_bucket, .. }, chunks) = (self.store, self.segment.chunks());
        let key = |number| (self.segment.id, Part::Chunk(number));
        for number in (first..chunks).take(count as usize) {
            if !is_bucket || number + 1 == chunks || cache.has(key(number)) || cache.has(key(number + 1)) {
                cache.prefetch(&requests.rt, key(number), || self.load_chunk(number).run());
            } else if cache.admits_prefetches(2) {
                let ((sender, receiver), next) = (oneshot::channel(), self.load_chunk(number + 1));
                cache.prefetch(&requests.rt, key(number), || {
                    self.load_chunk(number).run_with(self.chunk_range(number + 1), sender)
                });
                cache.prefetch(&requests.rt, key(number + 1), || async {
                    match receiver.await {
                        Ok(bytes) => next.checked(bytes).await,
                        Err(_) => next.run().await,
                    }
                });
            } else {
                return;
            }
        }
    }

    /// Drops the segment's cached parts, since any of them may be the wrong one.
    pub(crate) fn corrupt(&self, object: Object, problem: &'static str) -> RemoteError {
        self.store.cache.forget(self.segment.id);
        self.store.readers.forget(self.segment.id);
        self.store.requests.corrupt(&self.key(object), problem)
    }

    async fn get(&self, part: Part, load: impl FnOnce() -> Load<R>) -> Result<Bytes, RemoteError> {
        self.store.cache.get(&self.store.requests.rt, (self.segment.id, part), || load().run()).await
    }

    fn checksums(&self) -> Option<&[u32]> {
        self.manifest.as_ref()?.chunk_checksums.as_deref()
    }

    fn load_chunk(&self, number: u32) -> Load<R> {
        let check = self.checksums().map_or(Check::Batches, |all| Check::Checksum(all[number as usize]));
        self.load(Object::Log, Some(self.chunk_range(number)), check)
    }

    fn chunk_range(&self, number: u32) -> Range<u64> {
        let from = u64::from(number) * limits().remote_chunk_bytes as u64;
        from..(from + limits().remote_chunk_bytes as u64).min(self.segment.bytes.into())
    }

    fn load(&self, object: Object, range: Option<Range<u64>>, check: Check) -> Load<R> {
        Load { requests: self.store.requests.clone(), key: self.key(object), range, check }
    }

    fn key(&self, object: Object) -> ObjectKey {
        key_of(self.store.layout_of(self.segment), self.partition, self.segment, object)
    }
}

/// Adds to the error for a missing object where Aiven's plugin has stored it.
fn with_recorded_prefix(mut error: RemoteError, segment: &RemoteSegment) -> RemoteError {
    if let RemoteError::Store(missing) = &mut error
        && missing.kind == StoreErrorKind::NotFound
        && let Some(prefix) = segment.recorded_prefix()
    {
        missing.detail = format!(
            "{}; Aiven's plugin has stored this segment below the prefix {prefix:?}, so copy its objects \
             from there",
            missing.detail
        );
    }
    error
}

impl<R: Runtime> Load<R> {
    async fn run(self) -> Result<Bytes, RemoteError> {
        let Load { ref requests, ref key, check, .. } = self;
        let range = self.range.clone();
        let from = range.as_ref().map_or(0, |range| range.start);
        let limited = from..range.as_ref().map_or(u64::MAX, |range| range.end).min(from + INDEX_BYTES_MAX);
        let ObjectRange { bytes, len } = match check {
            Check::ReadTwice => requests.get_twice(key, limited).await?,
            Check::Checksum(_) | Check::Batches | Check::Span(_) => requests.get(key, limited).await?,
        };
        let is_other_object = matches!(check, Check::Span(size) if size != len);
        if is_other_object || from + bytes.len() as u64 != range.map_or(len, |range| range.end) {
            return Err(requests.corrupt(key, "it has a wrong size"));
        }
        // The store may have used a buffer of a chunk's size, and the cache counts only the length.
        self.checked(if bytes.len() < limits().remote_chunk_bytes / 2 {
            Bytes::copy_from_slice(&bytes)
        } else {
            bytes
        })
        .await
    }

    /// Reads a chunk together with the next one, which has the range `next`, and sends that to its own load.
    async fn run_with(self, next: Range<u64>, sender: oneshot::Sender<Bytes>) -> Result<Bytes, RemoteError> {
        let both = next.start - limits().remote_chunk_bytes as u64..next.end;
        let ObjectRange { mut bytes, len } = self.requests.get(&self.key, both).await?;
        if len < next.end {
            return Err(self.requests.corrupt(&self.key, "it has a wrong size"));
        }
        let _ = sender.send(bytes.split_off(limits().remote_chunk_bytes));
        self.checked(bytes).await
    }

    async fn checked(self, bytes: Bytes) -> Result<Bytes, RemoteError> {
        let Load { requests, key, check, .. } = self;
        let Check::Checksum(expected) = check else { return Ok(bytes) };
        let checked = requests.rt.compute(move || (crc32c(&bytes) == expected).then_some(bytes)).await;
        checked.ok_or_else(|| requests.corrupt(&key, "its checksum is wrong"))
    }
}
