//! Uploads, reads and deletes the segments in an object store.
//!
//! `tiering` decides which segments, and has their formats. This crate adds the requests, with their
//! timeouts, retries and checks. `docs/internals/tiered-storage.md` explains the rules.

#![allow(missing_docs, reason = "only crates of this workspace use it")]

mod cache;
mod delete;
mod directory;
mod error;
mod health;
mod objects;
mod owner;
mod read;
mod readers;
mod requests;
mod scan;
mod upload;

pub use directory::DirectoryStore;
pub use error::RemoteError;
pub use health::StoreEvent;
pub use read::{FoundRecord, RemoteRecords, SegmentEnd};
pub use upload::ReadAt;

use cache::Cache;
use health::Health;
use model::ClusterId;
use readers::Readers;
use requests::Requests;
use runtime::Runtime;
use runtime::store::{BucketOptions, ObjectKey, ObjectStore, StoreError, StoreErrorKind, StoreUrl};
use std::sync::Arc;
use tiering::{Layout, Object, RemoteSegment, TopicPartition};

/// The only option of a directory: the bytes that its objects leave free. The broker sets it.
pub const RESERVE_OPTION: &str = "reserve.bytes";

/// The settings of a store's reads.
#[derive(Clone, Copy, Debug)]
pub struct ReadSettings {
    /// The layout of the segments that Tidemark has not written.
    pub foreign_layout: Layout,
    /// The limit of the cached chunks and indexes.
    pub cache_bytes: usize,
    /// The maximum number of chunks that are read ahead of a sequential reader.
    pub prefetch_chunks: u32,
}

/// An object store that belongs to this cluster. Cheap to clone.
#[derive(Clone)]
pub struct RemoteStore<R: Runtime> {
    requests: Requests<R>,
    cluster: ClusterId,
    settings: ReadSettings,
    cache: Cache,
    readers: Readers,
    /// Whether a prefetch requests two chunks at once. The providers charge for each request.
    is_bucket: bool,
}

/// Creates the client of a store. A missing directory is not created, because it may be an unmounted volume.
pub async fn connect<R: Runtime>(
    rt: &R,
    url: &StoreUrl,
    options: &BucketOptions,
) -> Result<Arc<dyn ObjectStore>, StoreError> {
    let path = match url {
        StoreUrl::Bucket(bucket) => return rt.open_bucket(bucket, options).await,
        StoreUrl::Directory(path) => path,
    };
    let error =
        |detail| StoreError { kind: StoreErrorKind::Config, op: "open", url: url.to_string(), detail };
    let mut reserve = 0;
    for (name, value) in options {
        let bytes = value.expose().parse().ok().filter(|_| name == RESERVE_OPTION);
        reserve = bytes.ok_or_else(|| error(format!("a directory has no option {name}")))?;
    }
    rt.open_store_dir(path).await.map_err(|why| error(directory::with_remedy(&why)))?;
    Ok(Arc::new(DirectoryStore::new(rt.clone(), path.clone(), url.to_string(), reserve)))
}

impl<R: Runtime> RemoteStore<R> {
    /// Connects to a store, and claims it for the cluster. It fails if another cluster has claimed it.
    pub async fn open(
        rt: &R,
        address: (&StoreUrl, &BucketOptions),
        cluster: ClusterId,
        settings: ReadSettings,
    ) -> Result<RemoteStore<R>, RemoteError> {
        let store = RemoteStore::unclaimed(rt, address, cluster, settings).await?;
        store.claim().await.map(|()| store)
    }

    /// Connects to a store. The caller may only read from it until [`RemoteStore::claim`] has succeeded.
    pub async fn unclaimed(
        rt: &R,
        (url, options): (&StoreUrl, &BucketOptions),
        cluster: ClusterId,
        settings: ReadSettings,
    ) -> Result<RemoteStore<R>, RemoteError> {
        let (store, health) = (connect(rt, url, options).await?, Arc::new(Health::new()));
        let requests = Requests { rt: rt.clone(), store, url: url.to_string().into(), health };
        let (cache, is_bucket) = (Cache::new(settings.cache_bytes), matches!(url, StoreUrl::Bucket(_)));
        Ok(RemoteStore { requests, cluster, settings, cache, readers: Readers::new(), is_bucket })
    }

    /// The URL, for messages.
    pub fn url(&self) -> &str {
        &self.requests.url
    }

    /// Whether any cluster has claimed the store. An archived owner file names none, so the caller needs the
    /// same evidence as without one.
    pub async fn has_owner(&self) -> Result<bool, RemoteError> {
        owner::exists(&self.requests).await
    }

    /// Claims the store for the cluster. It fails if another cluster has claimed it.
    pub async fn claim(&self) -> Result<(), RemoteError> {
        owner::claim(&self.requests, &self.cluster).await
    }

    /// An unfinished copy has no checksum yet, so for it this may be wrong.
    fn layout_of(&self, segment: &RemoteSegment) -> Layout {
        if segment.manifest_checksum().is_some() { Layout::Aiven } else { self.settings.foreign_layout }
    }

    /// The layouts that the store may have.
    fn layouts(&self) -> impl Iterator<Item = Layout> + use<R> {
        [Layout::Aiven]
            .into_iter()
            .chain(Some(self.settings.foreign_layout).filter(|it| *it != Layout::Aiven))
    }
}

fn valid_key(text: &str) -> ObjectKey {
    ObjectKey::new(text).expect("a topic's name is valid in a key")
}

fn key_of(layout: Layout, partition: &TopicPartition, segment: &RemoteSegment, object: Object) -> ObjectKey {
    valid_key(&layout.key(partition, segment, object))
}
