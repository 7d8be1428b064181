//! Keeps a copy of the cluster from changing the store. `tiering::Lineage` decides, and this task makes the
//! requests. Reads need no ownership.

use super::{JobError, Manager, TICK};
use crate::remote_tier::METADATA_TOPIC;
use model::config::{BrokerSettings, StoreSettings};
use model::time::Duration;
use model::{Descent, History, Instant, PartitionIndex, PartitionKey, Uuid};
use records::batch::crc32c;
use remote::{RemoteError, RemoteStore};
use runtime::Runtime;
use runtime::store::StoreErrorKind;
use shard::remote_reads::failures::Operation;
use tiering::{CLAIM_TIME, Candidate, OwnerEntries, OwnerEntry, Place, Standing, TopicPartition};
use tracing::{error, info};

/// The interval of an owner's listings. It answers a claim well within [`CLAIM_TIME`].
const POLL: Duration = Duration::from_secs(5);

/// What the jobs know of the ownership.
#[derive(Default)]
pub(super) struct Lease {
    /// The time until which they may change the store.
    until: Instant,
    /// Why the last check has not extended it, unless the broker only waits.
    error: Option<String>,
    /// Whether that is a [`JobError::Cluster`].
    awaits_cluster: bool,
    /// Whether a job has changed the store since this broker last advanced.
    is_used: bool,
}

/// The state of the task.
struct Keeper {
    me: Candidate,
    /// The claims that this broker has answered, and that a retention policy keeps in the store. They count
    /// as deleted. Size limit: the last listing.
    answered: Vec<OwnerEntry>,
    /// When this broker last advanced.
    advanced_at: Option<Instant>,
    /// A committed token whose put has failed. A retry adds no record to the metadata topic.
    unstored: Option<Uuid>,
    /// The tokens of the store's latest generation when this broker last found that its cluster is the owner.
    owned: Vec<Uuid>,
    /// The store's generation when a barrier last showed that the cluster lacks its token.
    doubted: Option<History>,
    /// The time until which a broker whose directory has moved waits for another one without a message.
    quiet_until: Option<Instant>,
}

/// Why the cluster does not own its store.
#[derive(Debug, thiserror::Error)]
#[error(
    "{why}. If this cluster is a copy, give it another store. If it replaces the original for good, or has lost {METADATA_TOPIC}, run `tidemark configs set --broker-defaults {}={history}`",
    StoreSettings::ACCEPT_HISTORY
)]
pub(super) struct NotOwner {
    why: &'static str,
    history: History,
}

impl<R: Runtime> Manager<R> {
    /// The store, for a put or a deletion. One in the data directory is copied together with the cluster.
    pub(super) fn owned_store(&self) -> Result<&RemoteStore<R>, JobError> {
        let (store, now) = (self.store()?, self.rt.now());
        self.lease.with(|lease| {
            if now >= lease.until && !self.tier.settings.is_on_demand {
                let error = if lease.awaits_cluster { JobError::Cluster } else { JobError::NoOwnership };
                return Err(lease.error.clone().map_or(JobError::AwaitsOwnership, error));
            }
            lease.is_used = true;
            Ok(store)
        })
    }

    /// Lets the jobs wait for the next check, because the last one may have failed in an outage.
    pub(super) fn forget_ownership_error(&self) {
        self.lease.with(|lease| lease.error = None);
    }

    pub(super) async fn keep_ownership(&self, store: &RemoteStore<R>) {
        let me = Candidate {
            broker: self.context.settings.node_id,
            place: self.place(),
            claim: None,
            is_accepted: false,
        };
        let mut keeper = Keeper {
            me,
            answered: Vec::new(),
            advanced_at: None,
            unstored: None,
            owned: Vec::new(),
            doubted: None,
            quiet_until: None,
        };
        let failures = &self.tier.stats.failures;
        loop {
            let began = self.rt.now();
            let result = self.check_ownership(store, &mut keeper).await;
            let is_new = self.lease.with(|lease| {
                lease.awaits_cluster = matches!(result, Err(JobError::Cluster(_)));
                std::mem::replace(&mut lease.error, result.as_ref().err().map(ToString::to_string))
                    != lease.error
            });
            let pause = match result {
                Ok(pause) => {
                    failures.clear(Operation::Own);
                    pause
                }
                Err(error @ (JobError::NotOwner(_) | JobError::OtherStore(..))) => {
                    if is_new {
                        error!(%error, "neither copying nor deleting remote segments");
                    }
                    failures.record(Operation::Own, "change the object store", &error, self.rt.now());
                    TICK.max(self.interval().min(POLL))
                }
                // The jobs report it.
                Err(_) => TICK,
            };
            self.rt.sleep_until(began + pause).await;
        }
    }

    /// Without a boot ID, each start counts as one on another machine.
    fn place(&self) -> Place {
        let BrokerSettings { metadata_log_dir, listeners, advertised_listeners, .. } = &self.context.settings;
        let boot = self.rt.boot(self.rt.disk()).unwrap_or_else(|| self.new_id().to_string());
        let host = format!("{boot} {listeners:?} {advertised_listeners:?}");
        let directory = std::path::PathBuf::from_iter(metadata_log_dir.components());
        Place { directory: crc32c(directory.to_string_lossy().as_bytes()), host: crc32c(host.as_bytes()) }
    }

    /// Takes one step, and returns the time until the next.
    async fn check_ownership(
        &self,
        store: &RemoteStore<R>,
        keeper: &mut Keeper,
    ) -> Result<Duration, JobError> {
        let image = self.context.image();
        let Some(topic) = image.topic_named(METADATA_TOPIC) else { return Ok(TICK.min(self.interval())) };
        self.tier.catalog.with(|catalog| catalog.set_topic(topic.id, topic.partitions.len()));
        let (first, listed_at) = (topic.key(PartitionIndex(0)), self.rt.now());
        let mut entries = store.owner_entries().await?;
        keeper.answered.retain(|it| entries.0.contains(it));
        entries.0.retain(|it| !keeper.answered.contains(it));
        // The identity of this cluster's history is that of its list of segments.
        let origin = History { id: topic.id.0, generation: 0 };
        let history = entries.history().unwrap_or(origin);
        let layers = image.layers_below(keeper.me.broker, &self.context.settings.given);
        let accepted = layers.broker_value(StoreSettings::ACCEPT_HISTORY).map(|it| it.text());
        keeper.me.is_accepted = accepted.is_some_and(|it| it.parse() == Ok(history));
        let standing = self.standing(keeper, first, &entries, listed_at).await?;
        let refused = |why| Err(JobError::NotOwner(NotOwner { why, history }));
        match standing {
            Standing::Owner { is_awaited } => {
                keeper.owned = entries.tokens().collect();
                // So a copy that lacks more than the last interval's changes is behind.
                let is_used = self.lease.with(|lease| lease.is_used);
                let is_due = keeper.advanced_at.is_none_or(|at| is_used && listed_at >= at + self.interval());
                if !is_awaited && !is_due {
                    return Ok(POLL);
                }
            }
            Standing::Unowned => {
                self.claim_store(store).await?;
                if self.has_unknown_segments().await? {
                    return refused("the store has segments that this cluster has never copied");
                }
            }
            Standing::Advance => {}
            // The topic has lost the tokens while this broker ran, and no other cluster has advanced.
            Standing::Refused if entries.tokens().all(|token| keeper.owned.contains(&token)) => {}
            Standing::Announce => return self.commit_token(keeper, first).await.map(|_| Duration::ZERO),
            Standing::Claim => {
                let token = keeper.me.claim.map_or_else(|| self.new_id(), |(token, _)| token);
                store.put_owner_entry(OwnerEntry::Claim(token)).await?;
                keeper.me.claim = Some((token, self.rt.now()));
                return Ok(TICK);
            }
            Standing::Wait => return Ok(TICK),
            Standing::Moved if listed_at < *keeper.quiet_until.get_or_insert(listed_at + POLL * 2) => {
                return Ok(TICK);
            }
            Standing::Moved => return refused("this broker's data directory has been copied or moved"),
            Standing::Refused if origin.compare(history) == Descent::Other => {
                return refused("the store belongs to another history of this cluster ID");
            }
            Standing::Refused => return refused("a later copy of this cluster has used the store"),
        }
        self.advance(store, keeper, first, &entries).await?;
        if !matches!(standing, Standing::Owner { .. }) {
            info!(previous = %history, "this cluster owns the object store");
        }
        Ok(Duration::ZERO)
    }

    /// Compares the entries with the metadata topic, and extends or ends the lease. An owner keeps it while
    /// that topic is offline.
    async fn standing(
        &self,
        keeper: &mut Keeper,
        first: PartitionKey,
        entries: &OwnerEntries,
        listed_at: Instant,
    ) -> Result<Standing, JobError> {
        let me = keeper.me;
        let decide = || {
            let standing = self.tier.catalog.with(|it| it.lineage.standing(&me, entries, listed_at));
            if matches!(standing, Standing::Owner { .. }) && !entries.has_claim() {
                self.lease.with(|lease| lease.until = listed_at + CLAIM_TIME);
            }
            standing
        };
        if self.tier.catalog.with(|catalog| catalog.is_loaded(first)) {
            decide();
        }
        self.refresh_partition(first, self.rt.now()).await?;
        // A new leader of the topic may have omitted the token.
        if decide() == Standing::Refused && keeper.doubted != entries.history() {
            self.commit_to(first, [Self::named(first).barrier(self.new_id(), self.author())]).await?;
            keeper.doubted = entries.history();
        }
        let standing = decide();
        if matches!(standing, Standing::Refused | Standing::Unowned) {
            self.lease.with(|lease| lease.until = Instant::default());
        }
        Ok(standing)
    }

    async fn advance(
        &self,
        store: &RemoteStore<R>,
        keeper: &mut Keeper,
        first: PartitionKey,
        entries: &OwnerEntries,
    ) -> Result<(), JobError> {
        let is_retry = keeper.unstored.is_some();
        let token = match keeper.unstored {
            Some(token) => token,
            None => self.commit_token(keeper, first).await?,
        };
        keeper.unstored = Some(token);
        let generation = entries.history().map_or(0, |it| it.generation);
        let history = History { id: first.topic.0, generation }.next();
        store.put_owner_entry(OwnerEntry::Generation(history, token)).await?;
        (keeper.unstored, keeper.advanced_at) = (None, Some(self.rt.now()));
        self.lease.with(|lease| lease.is_used = false);
        // The author of a claim may have an old token, so only a new one answers it.
        for entry in entries.outdated().filter(|_| !is_retry) {
            match store.delete_owner_entry(entry).await {
                Err(RemoteError::Store(error)) if error.kind == StoreErrorKind::Denied => {
                    keeper.answered.extend(entries.0.iter().filter(|it| matches!(it, OwnerEntry::Claim(_))));
                    keeper.me.claim = None;
                    break;
                }
                result => result?,
            }
        }
        Ok(())
    }

    async fn commit_token(&self, keeper: &Keeper, first: PartitionKey) -> Result<Uuid, JobError> {
        let token = self.new_id();
        self.commit_to(first, [keeper.me.place.record(&Self::named(first), token, self.author())]).await?;
        Ok(token)
    }

    fn named(key: PartitionKey) -> TopicPartition {
        TopicPartition { name: METADATA_TOPIC.into(), key }
    }
}
