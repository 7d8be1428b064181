//! Copies a segment to the store: its batches, then its indexes, and last its manifest.
//!
//! The object with the batches appears only after all of them have been verified.

use crate::{RemoteError, RemoteStore, key_of};
use bytes::Bytes;
use runtime::store::{ObjectKey, PART_BYTES, Upload};
use runtime::{DiskError, Runtime};
use std::pin::Pin;
use tiering::{
    Author, Layout, Manifest, Object, RemoteSegment, SegmentFacts, SegmentVerifier, TopicPartition,
    VerifiedSegment,
};

/// Reads the bytes of a local segment at a position, up to a length.
pub type ReadAt =
    dyn Fn(u64, usize) -> Pin<Box<dyn Future<Output = Result<Bytes, DiskError>> + Send>> + Send + Sync;

/// Reads a segment's file part by part, and verifies it.
struct Source<'a, R: Runtime> {
    rt: &'a R,
    file: &'a ReadAt,
    len: usize,
    /// `None` while a part is being verified.
    verifier: Option<SegmentVerifier>,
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
        let source = Source { rt: &self.requests.rt, file, len: segment.bytes as usize, verifier };
        let verified = self.put_log(&key(Object::Log), source).await?;
        self.requests.put(&key(Object::Indexes), verified.indexes.concat().into()).await?;
        let (manifest, custom) = Manifest::encode(&self.cluster, (partition, segment), &verified, by);
        self.requests.put(&key(Object::Manifest), manifest).await?;
        Ok(RemoteSegment { custom: Some(custom), ..segment.clone() })
    }

    async fn put_log(
        &self,
        key: &ObjectKey,
        mut source: Source<'_, R>,
    ) -> Result<VerifiedSegment, RemoteError> {
        let first = source.part(0).await?;
        if source.len <= PART_BYTES {
            let verified = source.finish()?;
            self.requests.put(key, first).await?;
            return Ok(verified);
        }
        let upload = self.requests.retry(("put", key), || self.requests.store.begin_upload(key)).await?;
        let result = self.put_parts(key, &*upload, source, first).await;
        if result.is_err() {
            // If this fails too, the parts stay until they expire.
            let _ = self.requests.retry(("abort the put of", key), || upload.abort()).await;
        }
        result
    }

    async fn put_parts(
        &self,
        key: &ObjectKey,
        upload: &dyn Upload,
        mut source: Source<'_, R>,
        mut part: Bytes,
    ) -> Result<VerifiedSegment, RemoteError> {
        let len = source.len;
        for number in 0..len.div_ceil(PART_BYTES) {
            let put = self.requests.retry(("put", key), || upload.put_part(number, part.clone()));
            let (stored, next) = tokio::join!(biased; put, source.part(number + 1));
            stored?;
            part = next?;
        }
        let verified = source.finish()?;
        self.requests.retry(("put", key), || upload.complete()).await?;
        Ok(verified)
    }
}

impl<R: Runtime> Source<'_, R> {
    /// The part after the last is empty.
    async fn part(&mut self, number: usize) -> Result<Bytes, RemoteError> {
        let from = self.len.min(number * PART_BYTES);
        let len = PART_BYTES.min(self.len - from);
        let part = (self.file)(from as u64, len).await?;
        let mut verifier = self.verifier.take().expect("an upload ends with its first error");
        if part.len() < len {
            return Err(verifier.finish().expect_err("the verifier lacks bytes").into());
        }
        let (verifier, part) =
            self.rt.compute(move || verifier.feed(&part).map(|()| (verifier, part))).await?;
        self.verifier = Some(verifier);
        Ok(part)
    }

    fn finish(self) -> Result<VerifiedSegment, RemoteError> {
        Ok(self.verifier.expect("an upload ends with its first error").finish()?)
    }
}
