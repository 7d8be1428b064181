//! Gives each request to a store a timeout, and retries it a few times.

use crate::RemoteError;
use bytes::Bytes;
use model::time::Duration;
use runtime::Runtime;
use runtime::store::{
    ListedObject, ObjectKey, ObjectRange, ObjectStore, StoreError, StoreErrorKind, StoreFuture,
};
use std::ops::Range;
use std::sync::Arc;

/// The attempts of one request. After them, the caller decides when to try again.
const ATTEMPTS: u32 = 5;
/// The backoff before the second attempt. It doubles, and is shortened by up to half at random.
const BACKOFF: Duration = Duration::from_millis(100);
/// The timeout of the first attempt. It doubles too, so that a stuck connection is soon replaced and a slow
/// link still makes progress.
const TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Clone)]
pub(crate) struct Requests<R: Runtime> {
    pub(crate) rt: R,
    pub(crate) store: Arc<dyn ObjectStore>,
    pub(crate) url: Arc<str>,
}

impl<R: Runtime> Requests<R> {
    /// Calls `request` until it succeeds, fails for good, or has used its attempts.
    pub(crate) async fn retry<T>(
        &self,
        (op, key): (&'static str, &ObjectKey),
        request: impl Fn() -> StoreFuture<'static, T>,
    ) -> Result<T, StoreError> {
        let mut attempt = 0;
        loop {
            match self.within(TIMEOUT * (1 << attempt), (op, key), request()).await {
                Err(error) if error.kind == StoreErrorKind::Unavailable && attempt + 1 < ATTEMPTS => {}
                result => return result,
            }
            let half = BACKOFF * (1 << attempt) / 2;
            self.rt.sleep_until(self.rt.now() + half + half * (self.rt.draw() % 1000) as u32 / 1000).await;
            attempt += 1;
        }
    }

    pub(crate) async fn put(&self, key: &ObjectKey, bytes: Bytes) -> Result<(), StoreError> {
        self.retry(("put", key), || self.store.put(key, bytes.clone())).await
    }

    pub(crate) async fn delete(&self, key: &ObjectKey) -> Result<(), StoreError> {
        self.retry(("delete", key), || self.store.delete(key)).await
    }

    /// The result has all bytes of `range` that the object has.
    pub(crate) async fn get(&self, key: &ObjectKey, range: Range<u64>) -> Result<ObjectRange, StoreError> {
        let short = self.unavailable(("get", key), "the response is too short");
        let request = || -> StoreFuture<'static, ObjectRange> {
            let (reading, range, short) = (self.store.get(key, range.clone()), range.clone(), short.clone());
            let is_whole = move |it: &ObjectRange| {
                it.bytes.len() as u64 == range.end.min(it.len).saturating_sub(range.start)
            };
            Box::pin(async move { Some(reading.await?).filter(is_whole).ok_or(short) })
        };
        self.retry(("get", key), request).await
    }

    /// For bytes without a checksum. Two reads must agree, which detects only damage on the way.
    pub(crate) async fn get_twice(
        &self,
        key: &ObjectKey,
        range: Range<u64>,
    ) -> Result<ObjectRange, RemoteError> {
        let (first, second) = tokio::try_join!(biased; self.get(key, range.clone()), self.get(key, range))?;
        if first == second {
            Ok(first)
        } else {
            Err(self.corrupt(key, "two reads have returned different bytes"))
        }
    }

    /// Passes each object below `directory` to `visit`. A listing is not retried.
    pub(crate) async fn list(
        &self,
        directory: &ObjectKey,
        mut visit: impl FnMut(ListedObject),
    ) -> Result<(), StoreError> {
        let mut listing = self.store.list(Some(directory));
        loop {
            let page =
                self.within(TIMEOUT * (1 << ATTEMPTS), ("list", directory), listing.next_page()).await?;
            if page.is_empty() {
                return Ok(());
            }
            page.into_iter().for_each(&mut visit);
        }
    }

    pub(crate) fn url_of(&self, key: &ObjectKey) -> String {
        format!("{}/{key}", self.url)
    }

    pub(crate) fn corrupt(&self, key: &ObjectKey, problem: &'static str) -> RemoteError {
        RemoteError::Corrupt { url: self.url_of(key), problem }
    }

    async fn within<T>(
        &self,
        timeout: Duration,
        what: (&'static str, &ObjectKey),
        request: StoreFuture<'_, T>,
    ) -> Result<T, StoreError> {
        tokio::select! { biased;
            result = request => result,
            () = self.rt.sleep_until(self.rt.now() + timeout) => Err(self.unavailable(what, "the request has timed out")),
        }
    }

    fn unavailable(&self, (op, key): (&'static str, &ObjectKey), detail: &str) -> StoreError {
        StoreError { kind: StoreErrorKind::Unavailable, op, url: self.url_of(key), detail: detail.to_owned() }
    }
}

/// Repeats a read that has found corrupt bytes, since the damage may have happened on the way.
pub(crate) async fn reread<T, F: Future<Output = Result<T, RemoteError>>>(
    read: impl Fn() -> F,
) -> Result<T, RemoteError> {
    for _ in 1..ATTEMPTS {
        match read().await {
            Err(RemoteError::Corrupt { .. }) => {}
            result => return result,
        }
    }
    read().await
}
