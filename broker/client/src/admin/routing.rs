//! Sends the parts of a call to the partition leaders, group coordinators or the controller that own them.
//!
//! A call names keys: partitions or groups. The client finds each key's broker, sends the keys of one broker
//! in batches, and repeats that for the keys whose broker has changed meanwhile.

use super::{Admin, AdminError, PerGroup, PerPartition, TopicDescription, TopicPartition, check};
use crate::environment::ClientRuntime;
use futures_util::future::BoxFuture;
use model::CollectByInsert;
use model::time::{Duration, Instant};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::{ErrorCode, Request};
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of keys in one request. Longer lists are split, so that no request keeps a broker busy
/// for long.
pub(super) const KEYS_PER_REQUEST: usize = 1_000;
/// The default time for which the client repeats a request while a leader or a coordinator changes.
pub(super) const RETRY_TIMEOUT: Duration = Duration::from_secs(5);

/// The result for each key of one response.
pub(super) type Parsed<K, T> = Vec<(K, Result<T, AdminError>)>;

/// How to build a request for some keys and read its response.
pub(super) struct Batched<'a, K, Q: Request, T> {
    /// The highest request version that `build` and `parse` handle.
    pub newest_version: i16,
    /// Receives sorted keys.
    pub build: &'a (dyn Fn(&[K]) -> Q + Sync),
    pub parse: &'a (dyn Fn(Q::Response) -> Parsed<K, T> + Sync),
}

impl Admin {
    /// Sets the time for which a call waits while a leader or a coordinator changes. A partition that has no
    /// leader fails at once.
    pub fn set_retry_timeout(&mut self, timeout: Duration) {
        self.retry_timeout = timeout;
    }

    /// Sends a request for each partition to its leader. `known` saves the first Metadata request.
    pub(super) async fn call_leaders<Q: Request, T>(
        &mut self,
        mut partitions: BTreeSet<TopicPartition>,
        mut known: Option<&[TopicDescription]>,
        call: &Batched<'_, TopicPartition, Q, T>,
    ) -> Result<PerPartition<T>, AdminError> {
        let mut results = PerPartition::new();
        let mut attempts = Attempts::until(self.runtime.now() + self.retry_timeout);
        while !partitions.is_empty() {
            let mut routes: BTreeMap<i32, Vec<TopicPartition>> = BTreeMap::new();
            for (partition, leader) in self.leaders(std::mem::take(&mut partitions), known.take()).await? {
                match leader {
                    Ok(leader) => routes.entry(leader).or_default().push(partition),
                    Err(error) => drop(results.insert(partition, Err(error))),
                }
            }
            for (partition, result) in self.call_routed(routes, call).await {
                if result.as_ref().is_err_and(is_leader_change) {
                    partitions.insert(partition.clone());
                }
                results.insert(partition, result);
            }
            if partitions.is_empty() || !attempts.wait_for_next(&self.runtime, self.config.backoff).await {
                break;
            }
        }
        Ok(results)
    }

    /// Finds the leader of each partition. `known` is sorted by name.
    pub(super) fn leaders<'a>(
        &'a mut self,
        partitions: BTreeSet<TopicPartition>,
        known: Option<&'a [TopicDescription]>,
    ) -> BoxFuture<'a, Result<Parsed<TopicPartition, i32>, AdminError>> {
        Box::pin(async move {
            let mut described = BTreeMap::new();
            if known.is_none() {
                let mut names: Vec<String> = partitions.iter().map(|at| at.topic.clone()).collect();
                names.dedup();
                described = self.topics_named(&names).await?;
            }
            let unknown = || AdminError::rejected(ErrorCode::UnknownTopicOrPartition);
            let leader = |at: &TopicPartition| {
                let topic = match known {
                    Some(known) => {
                        known.binary_search_by(|topic| topic.name.cmp(&at.topic)).ok().map(|i| &known[i])
                    }
                    None => described.get(&at.topic).map(Result::as_ref).transpose().map_err(Clone::clone)?,
                };
                let partition = topic.and_then(|topic| topic.partition(at.partition)).ok_or_else(unknown)?;
                partition.leader.ok_or(AdminError::rejected(ErrorCode::LeaderNotAvailable))
            };
            let located = partitions.into_iter().map(|at| {
                let leader = leader(&at);
                (at, leader)
            });
            Ok(located.collect())
        })
    }

    /// Sends a request for each group to its coordinator.
    pub(super) async fn call_coordinators<Q: Request, T>(
        &mut self,
        groups: &[String],
        call: &Batched<'_, String, Q, T>,
    ) -> Result<PerGroup<T>, AdminError> {
        let mut groups: BTreeSet<String> = groups.iter().cloned().collect_by_insert();
        let mut results = PerGroup::new();
        let mut attempts = Attempts::until(self.runtime.now() + self.retry_timeout);
        loop {
            let not_found = self.find_coordinators(&groups).await?;
            let mut routes: BTreeMap<i32, Vec<String>> = BTreeMap::new();
            for group in std::mem::take(&mut groups) {
                if let Some(coordinator) = self.coordinators.get(&group) {
                    routes.entry(*coordinator).or_default().push(group);
                }
            }
            let mut round = self.call_routed(routes, call).await;
            round.extend(not_found.into_iter().map(|(group, error)| (group, Err(error))));
            for (group, result) in round {
                if let Err(error) = &result {
                    if is_coordinator_change(error) {
                        groups.insert(group.clone());
                    }
                    if is_coordinator_change(error) || error.code().is_none() {
                        self.coordinators.remove(&group);
                    }
                }
                results.insert(group, result);
            }
            if groups.is_empty() || !attempts.wait_for_next(&self.runtime, self.config.backoff).await {
                return Ok(results);
            }
        }
    }

    /// Looks up the coordinators that are not cached, and returns the groups for which that failed.
    fn find_coordinators<'a>(
        &'a mut self,
        groups: &'a BTreeSet<String>,
    ) -> BoxFuture<'a, Result<BTreeMap<String, AdminError>, AdminError>> {
        Box::pin(async move {
            let missing: Vec<String> =
                groups.iter().filter(|group| !self.coordinators.contains_key(*group)).cloned().collect();
            let mut failed: BTreeMap<String, AdminError> =
                missing.iter().map(|group| (group.clone(), AdminError::omitted())).collect_by_insert();
            for keys in missing.chunks(KEYS_PER_REQUEST) {
                let request =
                    FindCoordinatorRequest { coordinator_keys: keys.to_vec(), ..Default::default() };
                for found in self.call(&request).await?.coordinators {
                    match check(found.error_code, found.error_message) {
                        Ok(()) => {
                            failed.remove(&found.key);
                            self.coordinators.insert(found.key, found.node_id);
                        }
                        Err(error) => drop(failed.insert(found.key, error)),
                    }
                }
            }
            Ok(failed)
        })
    }

    /// Sends each broker's sorted keys in batches. Returns one result for each key.
    async fn call_routed<K: Ord + Clone, Q: Request, T>(
        &mut self,
        routes: BTreeMap<i32, Vec<K>>,
        call: &Batched<'_, K, Q, T>,
    ) -> Parsed<K, T> {
        let (mut batches, mut requests) = (Vec::new(), Vec::new());
        for (broker, keys) in &routes {
            for batch in keys.chunks(KEYS_PER_REQUEST) {
                batches.push(batch);
                requests.push((*broker, (call.build)(batch)));
            }
        }
        let responses = self.call_brokers_up_to(call.newest_version, requests).await;
        let mut results = Vec::new();
        for (batch, response) in batches.into_iter().zip(responses) {
            match response {
                Ok(response) => {
                    let mut parsed: BTreeMap<K, _> = (call.parse)(response).into_iter().collect_by_insert();
                    let omitted = |key: &K| (key.clone(), Err(AdminError::omitted()));
                    results.extend(
                        batch.iter().map(|key| parsed.remove_entry(key).unwrap_or_else(|| omitted(key))),
                    );
                }
                Err(error) => results.extend(batch.iter().map(|key| (key.clone(), Err(error.clone())))),
            }
        }
        results
    }

    /// Sends a request that the broker forwards to the active controller, and repeats it while `error_code`
    /// finds NOT_CONTROLLER in the response. Also returns whether it was repeated: the first attempt may then
    /// have taken effect.
    pub(super) async fn call_controller<Q: Request>(
        &mut self,
        request: &Q,
        error_code: fn(&Q::Response) -> i16,
    ) -> Result<(Q::Response, bool), AdminError> {
        let mut retries = self.retries();
        loop {
            let response = self.call(request).await?;
            let is_final = ErrorCode::from_code(error_code(&response)) != ErrorCode::NotController;
            if is_final || !retries.wait_for_next(&self.runtime).await {
                return Ok((response, retries.count > 0));
            }
        }
    }
}

/// Groups sorted partitions by topic, as requests list them.
pub(super) fn by_topic<'a, P, T>(
    partitions: impl IntoIterator<Item = &'a TopicPartition>,
    partition: impl Fn(&TopicPartition) -> P,
    topic: impl Fn(String, Vec<P>) -> T,
) -> Vec<T> {
    let partitions: Vec<&TopicPartition> = partitions.into_iter().collect();
    let topics = partitions.chunk_by(|a, b| a.topic == b.topic);
    topics.map(|same| topic(same[0].topic.clone(), same.iter().map(|at| partition(at)).collect())).collect()
}

/// Whether a broker that the metadata names as the leader does not lead the partition, or not yet.
fn is_leader_change(error: &AdminError) -> bool {
    use ErrorCode as E;
    matches!(
        error.code(),
        Some(
            E::NotLeaderOrFollower
                | E::LeaderNotAvailable
                | E::UnknownTopicOrPartition
                | E::OffsetNotAvailable
        )
    )
}

fn is_coordinator_change(error: &AdminError) -> bool {
    use ErrorCode as E;
    matches!(
        error.code(),
        Some(E::NotCoordinator | E::CoordinatorNotAvailable | E::CoordinatorLoadInProgress)
    )
}

/// The failed attempts of one call.
struct Attempts {
    failed: u32,
    deadline: Instant,
}

impl Attempts {
    fn until(deadline: Instant) -> Attempts {
        Attempts { failed: 0, deadline }
    }

    /// Waits before the next attempt. Returns false at once if it would start after the deadline.
    async fn wait_for_next(&mut self, runtime: &ClientRuntime, backoff: crate::Backoff) -> bool {
        self.failed += 1;
        let next = runtime.now() + backoff.after(self.failed, runtime.draw());
        if next < self.deadline {
            runtime.sleep_until(next).await;
        }
        next < self.deadline
    }
}
