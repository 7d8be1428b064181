//! The objects that say which cluster ID a store belongs to, and which of the clusters with that ID. The
//! first cluster to use the store writes its ID.
//!
//! That file is the store's oldest object, so a lifecycle rule archives it first. A server may also lack
//! conditional puts. In both cases the generations still let only one cluster change the store.
//!
//! An archived file needs the same evidence as a missing one, and stays as it is. Without conditional puts,
//! the broker writes the file with a plain put. The file has the cluster ID twice, so a byte that changes in
//! its upload leaves one line intact.

use crate::requests::{Requests, reread};
use crate::{RemoteError, RemoteStore, valid_key};
use bytes::Bytes;
use model::ClusterId;
use model::text::escape;
use runtime::Runtime;
use runtime::store::{StoreErrorKind, StoreFuture};
use tiering::{OWNER_DIRECTORY, OwnerEntries, OwnerEntry};

/// No topic's directory has this name, because each ends with a topic ID.
pub(crate) const KEY: &str = "tidemark-owner.properties";
pub(crate) const BYTES_MAX: u64 = 4096;

impl<R: Runtime> RemoteStore<R> {
    /// Whether one read finds this cluster's owner file, or an archived one.
    pub async fn is_claimed(&self) -> Result<bool, RemoteError> {
        match self.requests.get(&valid_key(KEY), 0..BYTES_MAX).await {
            Ok(found) => Ok(cluster_in(&found.bytes).is_some_and(|owner| owner == *self.cluster.0)),
            Err(error) if error.kind == StoreErrorKind::NotFound => Ok(false),
            Err(error) if error.kind == StoreErrorKind::Archived => Ok(true),
            Err(error) => Err(error.into()),
        }
    }

    /// Lists the generations and the claims. Their names have all of their content.
    pub async fn owner_entries(&self) -> Result<OwnerEntries, RemoteError> {
        let directory = valid_key(OWNER_DIRECTORY);
        let list = || -> StoreFuture<'static, _> {
            let (requests, directory) = (self.requests.clone(), directory.clone());
            Box::pin(async move {
                let mut entries = Vec::new();
                requests
                    .list(&directory, |object| entries.extend(OwnerEntry::parse(object.key.as_str())))
                    .await?;
                Ok(OwnerEntries(entries))
            })
        };
        Ok(self.requests.retry(("list", &directory), list).await?)
    }

    pub async fn put_owner_entry(&self, entry: OwnerEntry) -> Result<(), RemoteError> {
        Ok(self.requests.put(&valid_key(&entry.key()), Bytes::new()).await?)
    }

    pub async fn delete_owner_entry(&self, entry: OwnerEntry) -> Result<(), RemoteError> {
        Ok(self.requests.delete(&valid_key(&entry.key())).await?)
    }
}

pub(crate) async fn exists<R: Runtime>(requests: &Requests<R>) -> Result<bool, RemoteError> {
    match requests.get(&valid_key(KEY), 0..BYTES_MAX).await {
        Err(error) if matches!(error.kind, StoreErrorKind::NotFound | StoreErrorKind::Archived) => Ok(false),
        result => Ok(result.map(|_| true)?),
    }
}

pub(crate) async fn claim<R: Runtime>(
    requests: &Requests<R>,
    cluster: &ClusterId,
) -> Result<(), RemoteError> {
    // A byte may change in the put, and no broker may replace the file. One of two lines then remains intact.
    let line = format!("cluster.id={}", cluster.0);
    let (key, own) = (valid_key(KEY), Bytes::from(format!("{line}\n\n{line}\n")));
    let read = || reread(|| requests.get_twice(&key, 0..BYTES_MAX));
    // Reading first protects the object on a server that ignores the condition of a put.
    let found = match read().await {
        Err(RemoteError::Store(error)) if error.kind == StoreErrorKind::NotFound => {
            match requests.retry(("put", &key), || requests.store.put_if_absent(&key, own.clone())).await {
                Err(error) if error.kind == StoreErrorKind::Config => requests.put(&key, own).await?,
                Err(error) if error.kind != StoreErrorKind::AlreadyExists => return Err(error.into()),
                _ => {}
            }
            read().await?
        }
        Err(error) if error.is_archived() => return Ok(()),
        result => result?,
    };
    match cluster_in(&found.bytes).as_deref() {
        _ if String::from_utf8_lossy(&found.bytes).lines().any(|it| it == line) => Ok(()),
        Some(owner) if owner == &*cluster.0 => Ok(()),
        Some(owner) => Err(RemoteError::OtherCluster {
            url: requests.url.to_string(),
            owner: escape(owner).into_owned(),
        }),
        None => Err(requests.corrupt(&key, "it lacks cluster.id")),
    }
}

/// The cluster ID in the content of the owner file.
pub(crate) fn cluster_in(content: &[u8]) -> Option<String> {
    let text = String::from_utf8_lossy(content);
    text.lines().find_map(|line| Some(line.strip_prefix("cluster.id=")?.trim().to_owned()))
}
