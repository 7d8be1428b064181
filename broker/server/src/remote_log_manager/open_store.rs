//! Opens the object store, and reports its outages. One that is down prevents no start, because the local
//! segments need none.
//!
//! A store without an owner may be an empty mount point or a mistyped prefix. Copies there would be lost, so
//! a cluster that has remote segments claims it only if it has one of them, as after a take-over from Kafka.
//! A cluster without tiered topics claims no directory, since its share may be mounted later. One that has
//! used a store before claims no empty one, since the right volume may return.
//!
//! Without finished copies, a store that has no owner file must have a generation, or be the cluster's first.
//! An owner's token in `__remote_log_metadata` shows that there was a first one. A cluster claims no second
//! directory that lacks its segments, because it cannot distinguish a share that has arrived from one that
//! has gone.

use super::{JobError, Manager, TICK};
use crate::remote_tier::METADATA_TOPIC;
use kraft::tiered_topics;
use model::config::StoreSettings;
use model::security::Secret;
use model::time::Duration;
use remote::{RESERVE_OPTION, ReadSettings, RemoteError, RemoteStore, StoreEvent};
use runtime::Runtime;
use runtime::store::{StoreErrorKind, StoreUrl};
use shard::remote_reads::failures::Operation;
use std::cmp::Reverse;
use std::convert::Infallible;
use std::sync::Arc;
use tiering::{Layout, RemoteSegment, SegmentState, TopicPartition};
use tracing::{error, info, warn};

/// The longest backoff after the store could not be opened.
const BACKOFF_MAX: Duration = Duration::from_secs(10);
/// The time for which the broker waits for the leaders of the metadata topic without a message, and the
/// interval of its attempts meanwhile.
const QUIET_TIME: Duration = Duration::from_secs(10);
const QUIET_BACKOFF: Duration = Duration::from_millis(100);
/// The most chunks that are read ahead of a sequential reader.
const PREFETCH_CHUNKS: u32 = 16;
/// The most segments that are looked for in a store without an owner.
const SOUGHT_MAX: usize = 8;

impl<R: Runtime> Manager<R> {
    pub(super) async fn open_store(self: Arc<Self>) {
        let url: StoreUrl = self.tier.settings.url.parse().expect("the settings were checked");
        let (mut quiet_until, mut backoff) = (self.rt.now() + QUIET_TIME, TICK);
        let failures = &self.tier.stats.failures;
        loop {
            let pause = match self.try_open_store(&url).await {
                Ok(None) => {
                    failures.clear(Operation::Open);
                    while !self.has_metadata_topic() {
                        self.rt.sleep_until(self.rt.now() + TICK.min(self.interval())).await;
                    }
                    quiet_until = self.rt.now() + QUIET_TIME;
                    continue;
                }
                Ok(Some(store)) => {
                    info!(%url, "opened the object store");
                    failures.clear(Operation::Open);
                    failures.end_outage();
                    drop(self.tier.store.set(store.clone()));
                    tokio::select! { biased;
                        () = self.keep_ownership(&store), if !self.tier.settings.is_on_demand => return,
                        never = self.watch_store(&store) => match never {},
                    }
                }
                Err(JobError::Cluster(_)) if self.rt.now() < quiet_until => QUIET_BACKOFF,
                Err(error) => {
                    error!(%error, "cannot open the object store; will retry");
                    failures.record(Operation::Open, "open the object store", &error, self.rt.now());
                    let next = (backoff * 2).min(BACKOFF_MAX);
                    std::mem::replace(&mut backoff, next)
                }
            };
            self.rt.sleep_until(self.rt.now() + pause).await;
        }
    }

    /// Returns `None` for a directory that no cluster has claimed, and that this one does not need yet.
    async fn try_open_store(&self, url: &StoreUrl) -> Result<Option<RemoteStore<R>>, JobError> {
        let StoreSettings { ref options, has_local_layout, cache_bytes, .. } = self.tier.settings;
        let foreign_layout = if has_local_layout { Layout::LocalTieredStorage } else { Layout::Aiven };
        let settings = ReadSettings { foreign_layout, cache_bytes, prefetch_chunks: PREFETCH_CHUNKS };
        let cluster = self.context.image().cluster_id().clone();
        let is_directory = matches!(url, StoreUrl::Directory(_));
        let options =
            Vec::from_iter(options.iter().cloned().chain(is_directory.then(|| self.reserve_option())));
        let store = tokio::select! { biased;
            store = RemoteStore::unclaimed(&self.rt, (url, &options), cluster, settings) => store?,
            never = self.report_hanging_open(url) => match never {},
        };
        let claim = async {
            if is_directory && !store.has_owner().await? && !self.has_metadata_topic() {
                return Ok(None);
            }
            self.claim_store(&store).await.map(|()| Some(store.clone()))
        };
        let result = tokio::select! { biased;
            result = claim => result,
            never = self.watch_store(&store) => match never {},
        };
        self.tier.stats.failures.clear(Operation::Use);
        result
    }

    /// The call that opens a directory is not repeated, because each would keep a thread while the share
    /// hangs.
    async fn report_hanging_open(&self, url: &StoreUrl) -> Infallible {
        let error = format!("{url} does not respond: check the server of its file system");
        loop {
            self.rt.sleep_until(self.rt.now() + QUIET_TIME).await;
            error!(%error, "cannot open the object store; will wait");
            self.tier.stats.failures.record(Operation::Open, "open the object store", &error, self.rt.now());
        }
    }

    /// Reports a store that fails or hangs, long before the requests of a job or a fetch have given up.
    async fn watch_store(&self, store: &RemoteStore<R>) -> Infallible {
        let (failures, mut is_failing) = (&self.tier.stats.failures, false);
        let report = |event| match event {
            StoreEvent::Failing(error) => {
                if !std::mem::replace(&mut is_failing, true) {
                    warn!(%error, "cannot use the object store; will retry");
                }
                failures.record(Operation::Use, "use the object store", &error, self.rt.now());
            }
            StoreEvent::OutageEnded => {
                self.forget_ownership_error();
                failures.end_outage();
            }
            StoreEvent::Working => {
                if std::mem::take(&mut is_failing) {
                    info!(url = store.url(), "the object store works again");
                }
                failures.clear(Operation::Use);
            }
            StoreEvent::PartsLeft(error) => {
                warn!(%error, "cannot abort an upload, so its parts keep their space in the object store");
                if error.kind == StoreErrorKind::Denied {
                    failures.record(Operation::Abort, "free the parts of an upload", &error, self.rt.now());
                }
            }
        };
        store.watch(report).await
    }

    /// A directory may share its file system with any log directory, so it leaves the largest reserve free.
    fn reserve_option(&self) -> (String, Secret) {
        let bytes = self.context.dirs.all_online().map(|dir| dir.space.reserve_bytes()).max().unwrap_or(0);
        (RESERVE_OPTION.to_owned(), Secret::new(bytes.to_string()))
    }

    fn has_metadata_topic(&self) -> bool {
        self.context.image().topic_named(METADATA_TOPIC).is_some()
    }

    /// Checks the store's cluster ID, or writes it.
    pub(super) async fn claim_store(&self, store: &RemoteStore<R>) -> Result<(), JobError> {
        // Another broker may claim it between the first two steps.
        if !store.has_owner().await? && !self.may_claim(store).await? && !store.has_owner().await? {
            return Err(JobError::OtherStore(
                store.url().to_owned(),
                self.context.image().cluster_id().0.clone(),
            ));
        }
        Ok(store.claim().await?)
    }

    /// Whether another cluster has continued one of the partitions with the newest remote segments, or one of
    /// a few without any. Only this shows a copy of a cluster whose release has written no generations.
    pub(super) async fn has_unknown_segments(&self) -> Result<bool, JobError> {
        let (newest, image) = (self.newest_segments().await?, self.context.image());
        let tiered = image.topics().filter(|topic| tiered_topics::is_tiered(&image, &topic.name));
        let all = tiered.flat_map(|topic| {
            topic
                .partitions
                .keys()
                .map(|index| TopicPartition { name: topic.name.clone(), key: topic.key(*index) })
        });
        let unlisted = self.tier.catalog.with(|catalog| {
            Vec::from_iter(all.filter(|it| catalog.logs.partition(it.key).is_none()).take(SOUGHT_MAX))
        });
        for partition in [Vec::from_iter(newest.into_iter().map(|it| it.0)), unlisted].concat() {
            if !self.strays(&partition).await?.unknown.is_empty() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether the store has one of the newest remote segments. If there are none, an empty store will
    /// do only as the cluster's first. A broker commits a token only after it has opened one.
    async fn may_claim(&self, store: &RemoteStore<R>) -> Result<bool, JobError> {
        let newest = self.newest_segments().await?;
        for (partition, segment) in &newest {
            match store.confirm(partition, segment).await {
                Ok(()) | Err(RemoteError::Transformed { .. }) => return Ok(true),
                Err(error) if error.is_archived() => return Ok(true),
                Err(error) if error.is_loss() => {}
                Err(error) => return Err(error.into()),
            }
        }
        let is_first = self.tier.settings.is_on_demand || self.tier.catalog.with(|it| it.lineage.is_empty());
        Ok(newest.is_empty()
            && (is_first || store.is_claimed().await? || store.owner_entries().await?.history().is_some()))
    }

    /// The last segments of a few tiered partitions.
    async fn newest_segments(&self) -> Result<Vec<(TopicPartition, RemoteSegment)>, JobError> {
        let (image, now) = (self.context.image(), self.rt.now());
        let Some(topic) = image.topic_named(METADATA_TOPIC) else { return Ok(Vec::new()) };
        self.tier.catalog.with(|catalog| catalog.set_topic(topic.id, topic.partitions.len()));
        for partition in Vec::from_iter(topic.partitions.keys().map(|index| topic.key(*index))) {
            self.refresh_partition(partition, now).await?;
        }
        let mut newest = self.tier.catalog.with(|catalog| {
            Vec::from_iter(catalog.logs.partitions().filter_map(|partition| {
                let last = catalog
                    .logs
                    .of(partition.key)
                    .iter()
                    .rfind(|it| it.state == SegmentState::CopyFinished)?;
                Some((partition, last.clone()))
            }))
        });
        newest.retain(|(partition, _)| self.config(partition.key).is_some());
        newest.sort_by_key(|(_, segment)| Reverse(segment.max_timestamp));
        newest.truncate(SOUGHT_MAX);
        Ok(newest)
    }
}
