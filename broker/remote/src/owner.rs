//! The object that says which cluster a store belongs to. The first cluster to use the store writes it.

use crate::requests::{Requests, reread};
use crate::{RemoteError, valid_key};
use bytes::Bytes;
use model::text::escape;
use model::{ClusterId, Uuid};
use runtime::Runtime;
use runtime::store::StoreErrorKind;

/// No topic's directory has this name, because each ends with a topic ID.
const KEY: &str = "tidemark-owner.properties";
const BYTES_MAX: u64 = 4096;

/// Returns the store's ID.
pub(crate) async fn claim<R: Runtime>(
    requests: &Requests<R>,
    cluster: &ClusterId,
) -> Result<Uuid, RemoteError> {
    let (key, id) = (valid_key(KEY), Uuid::from_random_bits(requests.rt.draw(), requests.rt.draw()));
    let own = Bytes::from(format!("cluster.id={}\nstore.id={id}\n", cluster.0));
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
    let value =
        |name: &str| text.lines().find_map(|line| Some(line.strip_prefix(name)?.strip_prefix('=')?.trim()));
    match (value("cluster.id"), value("store.id").and_then(|id| id.parse().ok())) {
        (Some(owner), Some(id)) if owner == &*cluster.0 => Ok(id),
        (Some(owner), Some(_)) => Err(RemoteError::OtherCluster {
            url: requests.url.to_string(),
            owner: escape(owner).into_owned(),
        }),
        _ => Err(requests.corrupt(&key, "it lacks cluster.id or store.id")),
    }
}
