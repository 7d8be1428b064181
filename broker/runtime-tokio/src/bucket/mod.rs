//! A bucket of S3, Google Cloud Storage or Azure Blob Storage, through the `object_store` crate.
//!
//! Each bucket has its own threads. Hashing and encrypting a part takes milliseconds, which a thread that
//! serves clients can neither spare nor wait for. The library's retries are off: its caller would see
//! neither their errors nor whether they make progress, and the simulator could not run them.
//!
//! Signing a part for S3 hashes its 8 MiB in one step. So these threads ask Linux for the shortest time
//! slice, and a thread that serves a client preempts them.

mod client;
mod errors;
mod puts;

use bytes::Bytes;
use client::{Built, Client, Environment};
use errors::Errors;
use futures_util::stream::BoxStream;
use futures_util::{StreamExt, TryFutureExt, TryStreamExt};
use object_store::multipart::PartId;
use object_store::path::Path;
use object_store::{GetOptions, MultipartId, ObjectMeta, ObjectStoreExt, PutMode, collect_bytes};
use runtime::store::{
    Bucket, BucketOptions, ListedObject, Listing, ObjectKey, ObjectRange, ObjectStore, StoreError,
    StoreErrorKind, StoreFuture, Upload,
};
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use sync::{Counter, Locked};
use tokio::task::JoinHandle;

/// The maximum number of threads of a bucket. It gets one for every four cores.
const THREADS_MAX: usize = 4;
/// The maximum number of objects in a page of a listing.
const PAGE_MAX: usize = 1000;

#[derive(Clone)]
struct BucketStore(Arc<Shared>);

struct Shared {
    bucket: Bucket,
    client: Arc<dyn Client>,
    is_anonymous: bool,
    verifies_puts: bool,
    errors: Errors,
    /// `None` only during the drop.
    threads: Option<tokio::runtime::Runtime>,
}

impl Drop for Shared {
    fn drop(&mut self) {
        // A plain drop would wait for the threads.
        self.threads.take().into_iter().for_each(tokio::runtime::Runtime::shutdown_background);
    }
}

/// It may block.
pub(crate) fn open(bucket: Bucket, options: &BucketOptions) -> Result<Arc<dyn ObjectStore>, StoreError> {
    let environment = std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    open_in(&Vec::from_iter(environment), bucket, options)
}

fn open_in(
    environment: &Environment,
    bucket: Bucket,
    options: &BucketOptions,
) -> Result<Arc<dyn ObjectStore>, StoreError> {
    let errors = Errors::new(&bucket, options, environment);
    let Built { client, is_anonymous, verifies_puts } =
        client::build(&bucket, options, environment).map_err(|why| errors.of_settings(&why))?;
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let threads = tokio::runtime::Builder::new_multi_thread()
        .worker_threads((cores / 4).clamp(1, THREADS_MAX))
        .thread_name("tidemark-bucket")
        .on_thread_start(|| crate::platform::NATIVE.yield_to_wakeups())
        .enable_all()
        .build()
        .map_err(|why| errors.of_settings(&format!("cannot start the client's threads: {why}")))?;
    Ok(Arc::new(BucketStore(Arc::new(Shared {
        bucket,
        client,
        is_anonymous,
        verifies_puts,
        errors,
        threads: Some(threads),
    }))))
}

/// Ends a request whose result is no longer awaited, so that it does not keep its connection and buffers.
struct AbortOnDrop<T>(JoinHandle<T>);

impl<T> Drop for AbortOnDrop<T> {
    fn drop(&mut self) {
        self.0.abort();
    }
}

impl BucketStore {
    /// Starts `request` on the bucket's threads.
    fn run<T: Send + 'static>(
        &self,
        op: &'static str,
        key: Option<&ObjectKey>,
        request: impl Future<Output = object_store::Result<T>> + Send + 'static,
    ) -> StoreFuture<'static, T> {
        let (store, key) = (self.0.clone(), key.cloned());
        let client = Some(store.client.clone()).filter(|_| !store.is_anonymous);
        // The library would report missing credentials as an error of the object.
        let authenticated = async move {
            if let Some(client) = client {
                client.authenticate().await?;
            }
            object_store::Result::Ok(request.await)
        };
        let mut task = AbortOnDrop(store.threads.as_ref().expect("the store is in use").spawn(authenticated));
        Box::pin(async move {
            let result = (&mut task.0).await.unwrap_or_else(|it| std::panic::resume_unwind(it.into_panic()));
            let result = result.map_err(|error| store.errors.of_credentials(op, &error))?;
            result.map_err(|error| store.errors.of_request(op, key.as_ref(), &error))
        })
    }

    /// Starts a `request` that puts `bytes`. The result says whether its response has confirmed them.
    fn run_put(
        &self,
        key: &ObjectKey,
        (bytes, sent): (Bytes, Arc<Counter>),
        request: impl Future<Output = object_store::Result<()>> + Send + 'static,
    ) -> StoreFuture<'static, bool> {
        let is_verified = self.0.verifies_puts;
        self.run("put", Some(key), async move {
            let response = puts::observe(bytes.clone(), sent, request).await?;
            Ok(is_verified || puts::confirms(&response, &bytes))
        })
    }

    fn locate(&self, key: &ObjectKey) -> (Arc<dyn Client>, Path) {
        (self.0.client.clone(), Path::from(self.0.bucket.path_of(key)))
    }
}

impl ObjectStore for BucketStore {
    fn put(&self, key: &ObjectKey, bytes: Bytes) -> StoreFuture<'static, ()> {
        Box::pin(self.put_counting(key, bytes, Arc::default()).map_ok(drop))
    }

    fn put_counting(&self, key: &ObjectKey, bytes: Bytes, sent: Arc<Counter>) -> StoreFuture<'static, bool> {
        let (client, path) = self.locate(key);
        self.run_put(
            key,
            (bytes.clone(), sent),
            async move { client.put(&path, bytes.into()).await.map(drop) },
        )
    }

    fn put_if_absent(&self, key: &ObjectKey, bytes: Bytes) -> StoreFuture<'static, ()> {
        let (client, path) = self.locate(key);
        self.run("put", Some(key), async move {
            client.put_opts(&path, bytes.into(), PutMode::Create.into()).await.map(drop)
        })
    }

    fn begin_upload(&self, key: &ObjectKey) -> StoreFuture<'static, Box<dyn Upload>> {
        let ((client, path), store, own_key) = (self.locate(key), self.clone(), key.clone());
        self.run("put", Some(key), async move {
            let (id, parts) = (client.create_multipart(&path).await?, Arc::new(Locked::new(BTreeMap::new())));
            Ok(Box::new(BucketUpload { store, key: own_key, id, parts }) as Box<dyn Upload>)
        })
    }

    fn get(&self, key: &ObjectKey, range: Range<u64>) -> StoreFuture<'static, ObjectRange> {
        self.get_counting(key, range, Arc::default())
    }

    fn get_counting(
        &self,
        key: &ObjectKey,
        range: Range<u64>,
        received: Arc<Counter>,
    ) -> StoreFuture<'static, ObjectRange> {
        assert!(!range.is_empty(), "an empty range of {key}");
        let (client, path) = self.locate(key);
        self.run("get", Some(key), async move {
            match client.get_opts(&path, GetOptions::new().with_range(Some(range.clone()))).await {
                Ok(found) => {
                    let (len, expected) = (found.meta.size, found.range.end - found.range.start);
                    let pieces = found.into_stream().inspect_ok(|piece| received.add(piece.len() as u64));
                    Ok(ObjectRange { bytes: collect_bytes(pieces, Some(expected)).await?, len })
                }
                Err(error) if errors::is_beyond_the_end(&error) => match client.head(&path).await?.size {
                    len if len <= range.start => Ok(ObjectRange { bytes: Bytes::new(), len }),
                    _ => Err(error),
                },
                Err(error) => Err(error),
            }
        })
    }

    fn verifies_puts(&self) -> bool {
        self.0.verifies_puts
    }

    fn list(&self, directory: Option<&ObjectKey>) -> Box<dyn Listing> {
        let root = || self.0.bucket.prefix.as_ref().map(|prefix| Path::from(prefix.as_str()));
        let path = directory.map(|directory| self.locate(directory).1).or_else(root);
        let rest = Some(self.0.client.list(path.as_ref()));
        Box::new(BucketListing { store: self.clone(), directory: directory.cloned(), rest })
    }

    fn delete(&self, key: &ObjectKey) -> StoreFuture<'static, ()> {
        let (client, path) = self.locate(key);
        unless_missing(self.run("delete", Some(key), async move { client.delete(&path).await }))
    }
}

/// A removal also succeeds if there is nothing to remove.
fn unless_missing(removal: StoreFuture<'static, ()>) -> StoreFuture<'static, ()> {
    Box::pin(async {
        removal.await.or_else(|it| if it.kind == StoreErrorKind::NotFound { Ok(()) } else { Err(it) })
    })
}

struct BucketUpload {
    store: BucketStore,
    key: ObjectKey,
    id: MultipartId,
    /// The parts that have succeeded, by their numbers.
    parts: Arc<Locked<BTreeMap<usize, PartId>>>,
}

impl Upload for BucketUpload {
    fn put_part(&self, number: usize, part: Bytes) -> StoreFuture<'static, ()> {
        Box::pin(self.put_part_counting(number, part, Arc::default()).map_ok(drop))
    }

    fn put_part_counting(
        &self,
        number: usize,
        part: Bytes,
        sent: Arc<Counter>,
    ) -> StoreFuture<'static, bool> {
        let ((client, path), id, parts) = (self.store.locate(&self.key), self.id.clone(), self.parts.clone());
        self.store.run_put(&self.key, (part.clone(), sent), async move {
            let stored = client.put_part(&path, &id, number, part.into()).await?;
            parts.with(|parts| parts.insert(number, stored));
            Ok(())
        })
    }

    fn complete(&self) -> StoreFuture<'static, ()> {
        let ((client, path), id) = (self.store.locate(&self.key), self.id.clone());
        let parts = self.parts.with(|parts| parts.clone());
        assert!(parts.keys().copied().eq(0..parts.len().max(1)), "an upload lacks a part");
        let parts = parts.into_values().collect();
        self.store.run("put", Some(&self.key), async move {
            client.complete_multipart(&path, &id, parts).await.map(drop)
        })
    }

    fn abort(&self) -> StoreFuture<'static, ()> {
        let ((client, path), id) = (self.store.locate(&self.key), self.id.clone());
        let abort = async move { client.abort_multipart(&path, &id).await };
        unless_missing(self.store.run("abort the put of", Some(&self.key), abort))
    }
}

struct BucketListing {
    store: BucketStore,
    directory: Option<ObjectKey>,
    /// `None` while a page is being read, and after an error.
    rest: Option<BoxStream<'static, object_store::Result<ObjectMeta>>>,
}

impl Listing for BucketListing {
    fn next_page(&mut self) -> StoreFuture<'_, Vec<ListedObject>> {
        let mut rest = self.rest.take().expect("a listing ends with its first error");
        let bucket = self.store.0.bucket.clone();
        let reading = self.store.run("list", self.directory.as_ref(), async move {
            let mut page = Vec::new();
            while page.len() < PAGE_MAX {
                let Some(object) = rest.next().await.transpose()? else {
                    return Ok((page, futures_util::stream::empty().boxed()));
                };
                page.extend(
                    bucket.key_of(object.location.as_ref()).map(|key| ListedObject { key, len: object.size }),
                );
            }
            Ok((page, rest))
        });
        Box::pin(async {
            let (page, rest) = reading.await?;
            self.rest = Some(rest);
            Ok(page)
        })
    }
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;
