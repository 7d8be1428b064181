//! The object that says which cluster a store belongs to. The first cluster to use the store writes it.

use crate::requests::{Requests, reread};
use crate::{RemoteError, valid_key};
use bytes::Bytes;
use model::ClusterId;
use model::text::escape;
use runtime::Runtime;
use runtime::store::StoreErrorKind;

/// No topic's directory has this name, because each ends with a topic ID.
const KEY: &str = "tidemark-owner.properties";
const BYTES_MAX: u64 = 4096;

pub(crate) async fn exists<R: Runtime>(requests: &Requests<R>) -> Result<bool, RemoteError> {
    match requests.get(&valid_key(KEY), 0..BYTES_MAX).await {
        Err(error) if error.kind == StoreErrorKind::NotFound => Ok(false),
        result => Ok(result.map(|_| true)?),
    }
}

pub(crate) async fn claim<R: Runtime>(
    requests: &Requests<R>,
    cluster: &ClusterId,
) -> Result<(), RemoteError> {
    let (key, own) = (valid_key(KEY), Bytes::from(format!("cluster.id={}\n", cluster.0)));
    let read = || reread(|| requests.get_twice(&key, 0..BYTES_MAX));
    // Reading first protects the object on a server that ignores the condition of a put.
    let found = match read().await {
        Err(RemoteError::Store(error)) if error.kind == StoreErrorKind::NotFound => {
            match requests.retry(("put", &key), || requests.store.put_if_absent(&key, own.clone())).await {
                Err(error) if error.kind != StoreErrorKind::AlreadyExists => return Err(error.into()),
                _ => read().await?,
            }
        }
        result => result?,
    };
    let text = String::from_utf8_lossy(&found.bytes);
    match text.lines().find_map(|line| Some(line.strip_prefix("cluster.id=")?.trim())) {
        Some(owner) if owner == &*cluster.0 => Ok(()),
        Some(owner) => Err(RemoteError::OtherCluster {
            url: requests.url.to_string(),
            owner: escape(owner).into_owned(),
        }),
        None => Err(requests.corrupt(&key, "it lacks cluster.id")),
    }
}
