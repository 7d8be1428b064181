//! Finds out within seconds that a store fails, and that it works again.
//!
//! The other requests cannot show that, since they have long timeouts and backoffs. So when one of them fails
//! or waits, a *probe* sends a small request of the same kind, and repeats it until the store responds.
//!
//! A probe begins after a failure, or after 2 s without progress. Beside a listing, it reads the owner file,
//! puts the empty object `tidemark-owner/probe` unless that exists, or deletes an object that does not exist.
//!
//! The broker reports the store once a probe has failed for 5 s, or no attempt of a request other than a
//! completion has got further for 10 s. The first probe that succeeds again ends the outage: the broker drops
//! the errors of its jobs and reads, and the waiting requests begin again. An idle broker notices an outage
//! through its listings of the owner.

use crate::requests::{NO_RESPONSE, TIMEOUT};
use crate::{RemoteStore, owner, valid_key};
use bytes::Bytes;
use model::Instant;
use model::time::Duration;
use runtime::Runtime;
use runtime::store::{StoreError, StoreErrorKind};
use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::{Arc, Weak};
use sync::{Counter, Locked};
use tiering::OWNER_DIRECTORY;
use tokio::sync::Notify;

/// The shortest interval between two probes.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);
/// The time for which a refused probe is repeated after a request has failed. It is longer than the backoff
/// of a job.
const REFUSAL_TIME: Duration = Duration::from_secs(30);

/// What [`RemoteStore::watch`] reports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StoreEvent {
    /// The probes, or the attempts of one request, have been failing for some seconds. It is repeated while
    /// that lasts.
    Failing(StoreError),
    /// A probe has succeeded after one had failed. So the errors of earlier requests are out of date.
    OutageEnded,
    /// Nothing is failing.
    Working,
    /// An upload could not be aborted, so its parts keep their space.
    PartsLeft(StoreError),
}

/// The kinds of requests, which can fail separately.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    List,
    Get,
    Put,
    Delete,
}

/// What the last probe of a kind has found.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Finding {
    #[default]
    Working,
    /// The store responds, and refuses the change. A bucket's policy may refuse only the probe, so this is
    /// not reported. Its end still makes the errors of the jobs out of date.
    Refused,
    FailingSince(Instant),
}

/// The kinds that are being probed, each with the time at which a request has last failed or waited.
type Suspects = BTreeMap<Kind, (Instant, Finding)>;

/// What the requests share with [`RemoteStore::watch`].
pub(crate) struct Health {
    wants_probe: Notify,
    wanted: Locked<BTreeSet<Kind>>,
    /// It counts only those that have lasted long enough to be reported.
    pub(crate) ended_outages: Counter,
    /// The last errors of the requests that have been failing for some seconds. Size limit: the requests in
    /// progress.
    overdue: Locked<Vec<Weak<StoreError>>>,
    /// The last error of an abort, until it has been reported.
    failed_abort: Locked<Option<StoreError>>,
}

impl Health {
    pub(crate) fn new() -> Health {
        Health {
            wants_probe: Notify::new(),
            wanted: Locked::new(BTreeSet::new()),
            ended_outages: Counter::default(),
            overdue: Locked::new(Vec::new()),
            failed_abort: Locked::new(None),
        }
    }

    /// `op` is the name of the operation that has failed or waits.
    pub(crate) fn ask_for_probe(&self, op: &str) {
        let kind = match op {
            "list" => Kind::List,
            "get" => Kind::Get,
            "put" => Kind::Put,
            _ => Kind::Delete,
        };
        self.wanted.with(|all| all.insert(kind));
        self.wants_probe.notify_one();
    }

    /// The error is reported for as long as the caller keeps the result, or until an outage ends.
    pub(crate) fn add_overdue(&self, error: StoreError) -> Arc<StoreError> {
        let error = Arc::new(error);
        self.overdue.with(|all| {
            all.retain(|it| it.strong_count() > 0);
            all.push(Arc::downgrade(&error));
        });
        self.wants_probe.notify_one();
        error
    }

    pub(crate) fn add_failed_abort(&self, error: StoreError) {
        self.failed_abort.with(|last| *last = Some(error));
        self.wants_probe.notify_one();
    }
}

impl<R: Runtime> RemoteStore<R> {
    /// Probes the store whenever a request fails or waits, and reports the results. It sends nothing while
    /// all requests succeed. Only one call may run at a time.
    pub async fn watch(&self, mut report: impl FnMut(StoreEvent)) -> Infallible {
        let (rt, health) = (&self.requests.rt, &self.requests.health);
        let (mut suspects, mut overdue) = (Suspects::new(), None);
        loop {
            if suspects.is_empty() && overdue.is_none() {
                health.wants_probe.notified().await;
            }
            if let Some(error) = health.failed_abort.with(Option::take) {
                report(StoreEvent::PartsLeft(error));
            }
            let began = rt.now();
            // A listing needs no object, so it shows most clearly that the whole store fails.
            for kind in health.wanted.with(std::mem::take).into_iter().chain([Kind::List]) {
                suspects.entry(kind).or_default().0 = began;
            }
            if self.probe_all(&mut suspects, &mut report).await {
                overdue = health.overdue.with(|all| all.iter().find_map(Weak::upgrade)).as_deref().cloned();
                report(overdue.clone().map_or(StoreEvent::Working, StoreEvent::Failing));
                suspects.retain(|_, (at, last)| *last == Finding::Refused && began < *at + REFUSAL_TIME);
            }
            rt.sleep_until(began + PROBE_INTERVAL).await;
        }
    }

    /// Returns false at the first probe that fails.
    async fn probe_all(&self, suspects: &mut Suspects, report: &mut impl FnMut(StoreEvent)) -> bool {
        let (rt, health) = (&self.requests.rt, &self.requests.health);
        for (kind, (_, last)) in suspects {
            let since = if let Finding::FailingSince(since) = *last { since } else { rt.now() };
            let found = match self.probe(*kind).await {
                Err(error) if !is_failure(&error) => Finding::Working,
                Err(error) if error.kind != StoreErrorKind::Unavailable && *kind >= Kind::Put => {
                    Finding::Refused
                }
                Err(error) => {
                    *last = Finding::FailingSince(since);
                    if rt.now() >= since + TIMEOUT {
                        report(StoreEvent::Failing(error));
                    }
                    return false;
                }
                Ok(()) => Finding::Working,
            };
            let before = std::mem::replace(last, found);
            if matches!(before, Finding::FailingSince(_)) && rt.now() >= since + TIMEOUT {
                health.ended_outages.add(1);
                health.overdue.with(Vec::clear);
            }
            if before != Finding::Working && before != found {
                report(StoreEvent::OutageEnded);
            }
        }
        true
    }

    /// The first put leaves an empty object. No other probe changes the store.
    async fn probe(&self, kind: Kind) -> Result<(), StoreError> {
        let (rt, store) = (&self.requests.rt, &self.requests.store);
        let (op, key) = match kind {
            Kind::List => ("list", valid_key(OWNER_DIRECTORY)),
            Kind::Get => ("get", valid_key(owner::KEY)),
            Kind::Put => ("put", valid_key(&format!("{OWNER_DIRECTORY}/probe"))),
            Kind::Delete => ("delete", valid_key(&format!("{OWNER_DIRECTORY}/absent"))),
        };
        let request = async {
            match kind {
                Kind::List => store.list(Some(&key)).next_page().await.map(drop),
                Kind::Get => store.get(&key, 0..1).await.map(drop),
                Kind::Put => store.put_if_absent(&key, Bytes::new()).await,
                Kind::Delete => store.delete(&key).await,
            }
        };
        tokio::select! { biased;
            result = request => result,
            () = rt.sleep_until(rt.now() + TIMEOUT) => Err(self.requests.unavailable((op, &key), NO_RESPONSE)),
        }
    }
}

/// Whether the error may concern more than its object.
pub(crate) fn is_failure(error: &StoreError) -> bool {
    matches!(error.kind, StoreErrorKind::Unavailable | StoreErrorKind::Denied | StoreErrorKind::Config)
}
