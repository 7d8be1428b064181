//! Copies a segment to the store: its batches, then its indexes, and last its manifest.
//!
//! The object with the batches appears only after all of them have been verified. Each object is read
//! back and compared with its checksums, unless the store has compared them or has returned its own.
//!
//! An upload reads its segment as background I/O. A directory store shares the budget for that with a log
//! directory on the same device.

use crate::requests::{Limits, reread};
use crate::{RemoteError, RemoteStore, key_of};
use bytes::Bytes;
use model::time::Duration;
use records::batch::crc32c;
use runtime::store::{ObjectKey, ObjectRange, StoreError, StoreErrorKind, Upload};
use runtime::{DiskError, Runtime};
use std::pin::Pin;
use tiering::{
    Author, Layout, Manifest, Object, RemoteSegment, SegmentFacts, SegmentVerifier, TopicPartition,
    VerifiedSegment,
};

/// The time for which a bucket's request is retried if its failure would repeat an upload of several parts.
/// Throttling lasts until the provider has scaled. The upload keeps its file's space in use meanwhile.
const RETRY_TIME: Duration = Duration::from_secs(120);
/// The timeout of the request that completes an upload, which S3 documents to take several minutes.
const COMPLETION_TIMEOUT: Duration = Duration::from_secs(300);

/// Reads the bytes of a local segment at a position, up to a length.
pub type ReadAt =
    dyn Fn(u64, usize) -> Pin<Box<dyn Future<Output = Result<Bytes, DiskError>> + Send>> + Send + Sync;

/// Reads a segment's file part by part, and verifies it.
struct Source<'a, R: Runtime> {
    rt: &'a R,
    file: &'a ReadAt,
    len: usize,
    part_bytes: usize,
    /// `None` while a part is being verified.
    verifier: Option<SegmentVerifier>,
    /// The CRC-32C of each part so far.
    checksums: Vec<u32>,
}

/// What an object must contain.
struct Expected<'a> {
    key: &'a ObjectKey,
    len: usize,
    /// The CRC-32C of each part.
    checksums: Vec<u32>,
}

impl<R: Runtime> RemoteStore<R> {
    /// The record that starts the copy must be committed first. Returns the segment with the custom metadata
    /// for the record that finishes it. After an error it may be repeated with the same arguments.
    ///
    /// It has at most two parts in memory.
    pub async fn upload(
        &self,
        (partition, segment): (&TopicPartition, &RemoteSegment),
        file: &ReadAt,
        facts: SegmentFacts,
        by: Author,
    ) -> Result<RemoteSegment, RemoteError> {
        let key = |object| key_of(Layout::Aiven, partition, segment, object);
        let verifier = Some(SegmentVerifier::new(segment.clone(), facts));
        let (rt, len) = (&self.requests.rt, segment.bytes as usize);
        let part_bytes = self.requests.store.part_bytes();
        // A directory does not throttle, and may be waiting for the space that the parts take.
        let limits = match self.is_bucket && len > part_bytes {
            true => Limits { retry_time: RETRY_TIME, ..Limits::USUAL },
            false => Limits::USUAL,
        };
        let source = Source { rt, file, len, part_bytes, verifier, checksums: Vec::new() };
        let verified = self.put_log(limits, &key(Object::Log), source).await?;
        self.put_object(limits, &key(Object::Indexes), verified.indexes.concat().into()).await?;
        let (manifest, custom) = Manifest::encode(&self.cluster, (partition, segment), &verified, by);
        self.put_object(limits, &key(Object::Manifest), manifest).await?;
        Ok(RemoteSegment { custom: Some(custom), ..segment.clone() })
    }

    async fn put_object(&self, limits: Limits, key: &ObjectKey, bytes: Bytes) -> Result<(), RemoteError> {
        let (stored, len) = (self.requests.put_within(limits, key, bytes.clone()).await, bytes.len());
        let part_bytes = self.requests.store.part_bytes();
        let checksums =
            self.requests.rt.compute(move || Vec::from_iter(bytes.chunks(part_bytes).map(crc32c)));
        self.verify(limits, stored, &Expected { key, len, checksums: checksums.await }).await
    }

    async fn put_log(
        &self,
        limits: Limits,
        key: &ObjectKey,
        mut source: Source<'_, R>,
    ) -> Result<VerifiedSegment, RemoteError> {
        let (first, len) = (source.part(0).await?, source.len);
        if len <= source.part_bytes {
            let (verified, checksums) = source.finish()?;
            let stored = self.requests.put_within(limits, key, first).await;
            return self.verify(limits, stored, &Expected { key, len, checksums }).await.map(|()| verified);
        }
        let upload = self.requests.retry(("put", key), || self.requests.store.begin_upload(key)).await?;
        let sent = self.put_parts(limits, (key, &*upload), source, first).await;
        if sent.is_err() {
            self.abort(key, &*upload).await;
        }
        let ((verified, checksums), is_confirmed) = sent?;
        let completion = Limits { timeout: COMPLETION_TIMEOUT, ..limits };
        let stored = self.requests.retry_within(completion, ("put", key), |_| upload.complete()).await;
        if stored.is_err() {
            self.abort(key, &*upload).await;
        }
        let stored = stored.map(|()| is_confirmed);
        self.verify(limits, stored, &Expected { key, len, checksums }).await.map(|()| verified)
    }

    async fn abort(&self, key: &ObjectKey, upload: &dyn Upload) {
        if let Err(error) = self.requests.retry(("abort the put of", key), || upload.abort()).await {
            self.requests.health.add_failed_abort(error);
        }
    }

    /// Also returns the checksums of the parts, and whether the responses have confirmed all of them.
    async fn put_parts(
        &self,
        limits: Limits,
        (key, upload): (&ObjectKey, &dyn Upload),
        mut source: Source<'_, R>,
        mut part: Bytes,
    ) -> Result<((VerifiedSegment, Vec<u32>), bool), RemoteError> {
        let mut is_confirmed = true;
        for number in 0..source.len.div_ceil(source.part_bytes) {
            let request = |sent| upload.put_part_counting(number, part.clone(), sent);
            let put = self.requests.retry_within(limits.sending(part.len()), ("put", key), request);
            let (stored, next) = tokio::join!(biased; put, source.part(number + 1));
            is_confirmed &= stored?;
            part = next?;
        }
        Ok((source.finish()?, is_confirmed))
    }

    /// Succeeds if the store has the expected object. `stored` is its response to the put, with whether that
    /// has confirmed the bytes.
    ///
    /// A bucket rejects a repeated completion, and under a retention policy any repeated put. Then the object
    /// of the earlier attempt counts. In a directory, that object may lack its fsync.
    async fn verify(
        &self,
        limits: Limits,
        stored: Result<bool, StoreError>,
        expected: &Expected<'_>,
    ) -> Result<(), RemoteError> {
        match stored {
            Ok(is_confirmed) if is_confirmed || self.requests.store.verifies_puts() => Ok(()),
            Ok(_) => self.read_back(limits, expected).await,
            Err(error) if self.is_bucket && error.kind != StoreErrorKind::Unavailable => {
                self.read_back(limits, expected).await.map_err(|found| match found {
                    RemoteError::Corrupt { url, .. } => RemoteError::Irreplaceable { url },
                    _ => error.into(),
                })
            }
            Err(error) => Err(error.into()),
        }
    }

    async fn read_back(&self, limits: Limits, expected: &Expected<'_>) -> Result<(), RemoteError> {
        let (requests, key, part_bytes) = (&self.requests, expected.key, self.requests.store.part_bytes());
        // An empty object must exist too.
        for number in 0..expected.checksums.len().max(1) {
            let (from, checksum) = ((number * part_bytes) as u64, expected.checksums.get(number).copied());
            let compare = || async move {
                let ObjectRange { bytes, len } =
                    requests.get_within(limits, key, from..from + part_bytes as u64).await?;
                let found = requests.rt.compute(move || crc32c(&bytes)).await;
                match len == expected.len as u64 && checksum.is_none_or(|it| it == found) {
                    true => Ok(()),
                    false => Err(requests.corrupt(key, "it differs from the bytes that were uploaded")),
                }
            };
            reread(compare).await?;
        }
        Ok(())
    }
}

impl<R: Runtime> Source<'_, R> {
    /// The part after the last is empty.
    async fn part(&mut self, number: usize) -> Result<Bytes, RemoteError> {
        let from = self.len.min(number * self.part_bytes);
        let len = self.part_bytes.min(self.len - from);
        let part = (self.file)(from as u64, len).await?;
        let mut verifier = self.verifier.take().expect("an upload ends with its first error");
        if part.len() < len {
            return Err(verifier.finish().expect_err("the verifier lacks bytes").into());
        }
        let (verifier, checksum, part) =
            self.rt.compute(move || verifier.feed(&part).map(|()| (verifier, crc32c(&part), part))).await?;
        self.verifier = Some(verifier);
        self.checksums.extend((len > 0).then_some(checksum));
        Ok(part)
    }

    /// Also returns the checksums of the parts.
    fn finish(self) -> Result<(VerifiedSegment, Vec<u32>), RemoteError> {
        Ok((self.verifier.expect("an upload ends with its first error").finish()?, self.checksums))
    }
}
