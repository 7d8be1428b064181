//! Gives each request to a store a timeout, and retries it.
//!
//! An attempt times out only while it makes no progress, which is the bytes that arrive or leave.
//!
//! The first attempt of a read ends after 5 s in which no bytes have arrived, and in a directory after 5 s in
//! all. That of a put or a part ends after 5 s in which the connection has taken no bytes, and up to 32 s
//! more for the bytes in the sockets' buffers. The completion of an upload gets 5 minutes.
//!
//! A request has five attempts, and its timeout doubles with each. The backoff doubles from 100 ms to 8 s,
//! with jitter. In a bucket, the requests of an upload in parts are retried for two minutes, so that
//! throttling repeats a part and not the segment.
//!
//! While an attempt other than a completion makes no progress, the request is sent again beside it every 10
//! s, and the first response counts.

use crate::RemoteError;
use crate::health::{Health, is_failure};
use bytes::Bytes;
use model::time::Duration;
use runtime::Runtime;
use runtime::store::{
    ListedObject, ObjectKey, ObjectRange, ObjectStore, StoreError, StoreErrorKind, StoreFuture,
};
use std::ops::Range;
use std::sync::Arc;
use sync::Counter;

/// The usual attempts of one request. After them, the caller decides when to try again.
const ATTEMPTS: u32 = 5;
/// The backoff before the second attempt. It doubles up to the maximum, and is shortened by up to half at
/// random.
const BACKOFF: Duration = Duration::from_millis(100);
const BACKOFF_MAX: Duration = Duration::from_secs(8);
/// The time without progress after which a first attempt ends. It doubles too, so that a stuck connection is
/// soon replaced and a slow store still responds.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(5);
/// The bytes of a put that the sockets' buffers may hold, whose progress the sender cannot see.
const BUFFERED_BYTES_MAX: usize = 4 << 20;
/// The bytes per second at which those arrive in time.
const BUFFERED_RATE_MIN: usize = 128 << 10;
/// The time after which a request is reported if none of its attempts has got further.
const REPORT_TIME: Duration = Duration::from_secs(10);
/// The interval at which a waiting request looks at its progress.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

pub(crate) const NO_RESPONSE: &str = "there is no response: check that the store is running and reachable";

/// An operation's name for messages, and its object.
type Target<'a> = (&'static str, &'a ObjectKey);

/// How long a request may take.
#[derive(Clone, Copy)]
pub(crate) struct Limits {
    /// The timeout of the first attempt.
    pub(crate) timeout: Duration,
    /// The further time of each attempt, for the progress that it cannot see.
    pub(crate) buffer_time: Duration,
    /// The time for which it is retried, if that is longer than the usual attempts take.
    pub(crate) retry_time: Duration,
}

impl Limits {
    pub(crate) const USUAL: Limits =
        Limits { timeout: TIMEOUT, buffer_time: Duration::ZERO, retry_time: Duration::ZERO };

    /// The limits of a request that also sends this many bytes.
    pub(crate) fn sending(self, len: usize) -> Limits {
        let seconds = len.min(BUFFERED_BYTES_MAX) / BUFFERED_RATE_MIN;
        Limits { buffer_time: Duration::from_secs(seconds as u64), ..self }
    }
}

#[derive(Clone)]
pub(crate) struct Requests<R: Runtime> {
    pub(crate) rt: R,
    pub(crate) store: Arc<dyn ObjectStore>,
    pub(crate) url: Arc<str>,
    pub(crate) health: Arc<Health>,
}

impl<R: Runtime> Requests<R> {
    /// Calls `request` until it succeeds, fails for good, or has used its attempts.
    pub(crate) async fn retry<T>(
        &self,
        target: Target<'_>,
        request: impl Fn() -> StoreFuture<'static, T>,
    ) -> Result<T, StoreError> {
        self.retry_within(Limits::USUAL, target, |_| request()).await
    }

    /// As [`Requests::retry`]. `request` may add the bytes that it receives or sends to the counter.
    pub(crate) async fn retry_within<T>(
        &self,
        limits: Limits,
        target: Target<'_>,
        request: impl Fn(Arc<Counter>) -> StoreFuture<'static, T>,
    ) -> Result<T, StoreError> {
        loop {
            if let Some(result) = self.attempts(limits, target, &request).await {
                return result;
            }
        }
    }

    /// `None` if an outage has ended meanwhile. What has failed in it says nothing about the store after it.
    async fn attempts<T>(
        &self,
        limits: Limits,
        target: Target<'_>,
        request: &impl Fn(Arc<Counter>) -> StoreFuture<'static, T>,
    ) -> Option<Result<T, StoreError>> {
        let (began, outages) = (self.rt.now(), self.health.ended_outages.get());
        let (mut failures, mut furthest, mut stuck_since, mut overdue) = (0, 0, began, None);
        while self.health.ended_outages.get() == outages {
            let progress = Arc::new(Counter::default());
            let check = || {
                if progress.get() > furthest {
                    (furthest, stuck_since) = (progress.get(), self.rt.now());
                } else if self.rt.now() >= stuck_since + limits.timeout.max(REPORT_TIME) {
                    overdue.get_or_insert_with(|| {
                        self.health.add_overdue(self.unavailable(target, NO_RESPONSE))
                    });
                }
            };
            let timeout = limits.timeout * (1 << failures.min(ATTEMPTS - 1)) + limits.buffer_time;
            let result = tokio::select! { biased;
                result = self.within(timeout, target, (&progress, check), request(progress.clone())) => result,
                result = self.repeat_while_stuck(limits, target, &progress, request) => result,
            };
            let error = match result {
                Err(error) if error.kind == StoreErrorKind::Unavailable => error,
                result => return Some(result),
            };
            let now = self.rt.now();
            if self.health.ended_outages.get() != outages {
                break;
            }
            if failures + 1 >= ATTEMPTS && now >= began + limits.retry_time {
                return Some(Err(error));
            }
            let half = (BACKOFF * (1 << failures.min(16))).min(BACKOFF_MAX) / 2;
            let next = now + half + half * (self.rt.draw() % 1000) as u32 / 1000;
            if next >= stuck_since + REPORT_TIME {
                overdue = Some(self.health.add_overdue(error));
            }
            self.rt.sleep_until(next).await;
            failures += 1;
        }
        None
    }

    /// Sends a request again beside an attempt whose `progress` has stopped. That attempt may only be slow,
    /// so it keeps its long timeout, and a lost connection still delays the request only briefly.
    async fn repeat_while_stuck<T>(
        &self,
        limits: Limits,
        target: Target<'_>,
        progress: &Counter,
        request: &impl Fn(Arc<Counter>) -> StoreFuture<'static, T>,
    ) -> Result<T, StoreError> {
        let (mut seen, mut since) = (0, self.rt.now());
        loop {
            self.rt.sleep_until(self.rt.now() + CHECK_INTERVAL).await;
            if progress.get() > seen {
                (seen, since) = (progress.get(), self.rt.now());
            } else if self.rt.now() >= since + limits.timeout.max(REPORT_TIME) {
                let own = Arc::new(Counter::default());
                since = self.rt.now();
                match self.within(TIMEOUT, target, (&own, || ()), request(own.clone())).await {
                    Err(error) if error.kind == StoreErrorKind::Unavailable => {}
                    result => return result,
                }
            }
        }
    }

    pub(crate) async fn put(&self, key: &ObjectKey, bytes: Bytes) -> Result<(), StoreError> {
        self.put_within(Limits::USUAL, key, bytes).await.map(drop)
    }

    /// Returns whether the response has confirmed the bytes.
    pub(crate) async fn put_within(
        &self,
        limits: Limits,
        key: &ObjectKey,
        bytes: Bytes,
    ) -> Result<bool, StoreError> {
        let request = |sent| self.store.put_counting(key, bytes.clone(), sent);
        self.retry_within(limits.sending(bytes.len()), ("put", key), request).await
    }

    pub(crate) async fn delete(&self, key: &ObjectKey) -> Result<(), StoreError> {
        self.retry(("delete", key), || self.store.delete(key)).await
    }

    /// The result has all bytes of `range` that the object has.
    pub(crate) async fn get(&self, key: &ObjectKey, range: Range<u64>) -> Result<ObjectRange, StoreError> {
        self.get_within(Limits::USUAL, key, range).await
    }

    pub(crate) async fn get_within(
        &self,
        limits: Limits,
        key: &ObjectKey,
        range: Range<u64>,
    ) -> Result<ObjectRange, StoreError> {
        let short = self.unavailable(("get", key), "the response is too short");
        let request = |received| -> StoreFuture<'static, ObjectRange> {
            let reading = self.store.get_counting(key, range.clone(), received);
            let (range, short) = (range.clone(), short.clone());
            let is_whole = move |it: &ObjectRange| {
                it.bytes.len() as u64 == range.end.min(it.len).saturating_sub(range.start)
            };
            Box::pin(async move { Some(reading.await?).filter(is_whole).ok_or(short) })
        };
        self.retry_within(limits, ("get", key), request).await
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
            let (timeout, none) = (TIMEOUT * (1 << ATTEMPTS), Counter::default());
            let page = self.within(timeout, ("list", directory), (&none, || ()), listing.next_page()).await?;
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

    /// Makes one attempt, which fails once `progress` has not grown for `timeout`. If an outage has ended
    /// since it last grew, the shortest timeout suffices, because the connection may have been lost in it.
    /// `check` is called at intervals.
    async fn within<T>(
        &self,
        timeout: Duration,
        target: Target<'_>,
        (progress, mut check): (&Counter, impl FnMut()),
        mut request: StoreFuture<'_, T>,
    ) -> Result<T, StoreError> {
        let (mut seen, mut since, mut outages) = (0, self.rt.now(), self.health.ended_outages.get());
        let result = loop {
            tokio::select! { biased;
                result = &mut request => break result,
                () = self.rt.sleep_until((self.rt.now() + CHECK_INTERVAL).min(since + timeout)) => {}
            }
            let limit = if self.health.ended_outages.get() == outages { timeout } else { TIMEOUT };
            if progress.get() > seen {
                (seen, since, outages) = (progress.get(), self.rt.now(), self.health.ended_outages.get());
            } else if self.rt.now() >= since + limit {
                break Err(self.unavailable(target, NO_RESPONSE));
            } else {
                self.health.ask_for_probe(target.0);
            }
            check();
        };
        if result.as_ref().is_err_and(is_failure) {
            self.health.ask_for_probe(target.0);
        }
        result
    }

    pub(crate) fn unavailable(&self, (op, key): Target<'_>, detail: &str) -> StoreError {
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
