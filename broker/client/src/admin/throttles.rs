//! Sets and removes the throttle of reassignments: the rates of brokers and the lists of topics.

use super::throttle_lists::{LISTS, ThrottleLists};
use super::{Admin, AdminError, Assignment, ConfigChange, ConfigResource, Reassignment};
use futures_util::future::BoxFuture;
use model::CollectByInsert;
use std::collections::{BTreeMap, BTreeSet};

/// The broker configs with the rates of leaders and of followers.
pub(super) const RATES: [&str; 2] =
    ["leader.replication.throttled.rate", "follower.replication.throttled.rate"];

/// The rates that each broker had as a leader and as a follower before a throttle replaced them. It omits the
/// brokers whose rates are unknown, or were those of another reassignment.
pub type ReplacedRates = BTreeMap<i32, [Option<u64>; 2]>;

/// The brokers that still have the rates of a reassignment after the removal of its throttle.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RemainingRates {
    /// The brokers that another throttle lists, each with one of its topics.
    pub in_use: BTreeMap<i32, String>,
    /// The offline brokers of a Kafka cluster, in which only a broker itself accepts changes of its configs.
    pub offline: Vec<i32>,
}

impl Admin {
    /// Limits the rate at which each broker sends and receives copies, for `plan` and for the reassignments
    /// in progress. `current` has the replicas before `plan`. The limit stays until
    /// [`Admin::remove_throttles_of_ended_moves`]. Returns the rates that it has replaced.
    pub fn throttle_reassignment<'a>(
        &'a mut self,
        current: &'a Assignment,
        plan: &'a Assignment,
        bytes_per_second: u64,
    ) -> BoxFuture<'a, Result<ReplacedRates, AdminError>> {
        Box::pin(async move {
            let (mut current, mut plan) = (current.clone(), plan.clone());
            for running in self.reassignments().await? {
                plan.entry(running.partition.clone()).or_insert_with(|| running.target());
                current.insert(running.partition.clone(), running.original());
            }
            let names: Vec<String> = self.topics().await?.into_iter().map(|topic| topic.name).collect();
            let before = self.throttle_lists(&names).await?;
            let busy: BTreeSet<i32> =
                before.values().flat_map(ThrottleLists::marked_brokers).collect_by_insert();
            let (mut after, mut brokers) = (before.clone(), BTreeSet::new());
            for (at, target) in &plan {
                let sources = current.get(at).map_or(&[][..], Vec::as_slice);
                let added: Vec<i32> = target.iter().copied().filter(|id| !sources.contains(id)).collect();
                if !added.is_empty() {
                    after.entry(at.topic.clone()).or_default().add(at.partition, sources, &added);
                    brokers.extend(sources.iter().chain(&added).copied());
                }
            }
            after.values_mut().for_each(ThrottleLists::widen);
            let (live, mut replaced) = (self.live_brokers().await?, ReplacedRates::new());
            for broker in brokers {
                if live.contains(&broker)
                    && !busy.contains(&broker)
                    && let Ok(rates) = self.throttle_rates(broker, true).await
                {
                    replaced.insert(broker, rates);
                }
                self.set_rates(broker, [Some(bytes_per_second.min(i64::MAX.unsigned_abs())); 2]).await?;
            }
            self.alter_lists(&before, &after).await?;
            Ok(replaced)
        })
    }

    /// Removes what reassignments that have ended have set, and no other throttle. `ended` are those that the
    /// caller has seen. A broker gets its `replaced` rates back, once no reassignment needs its throttle.
    pub async fn remove_throttles_of_ended_moves(
        &mut self,
        ended: &[Reassignment],
        replaced: &ReplacedRates,
    ) -> Result<RemainingRates, AdminError> {
        let topics = self.topics().await?;
        let names: Vec<String> = topics.iter().map(|topic| topic.name.clone()).collect();
        let before = self.throttle_lists(&names).await?;
        let brokers: Vec<i32> = self.brokers().await?.iter().map(|broker| broker.id).collect();
        let running = self.reassignments().await?;
        let (mut after, mut freed) = (before.clone(), BTreeSet::new());
        freed.extend(replaced.keys().copied());
        for topic in &topics {
            let Some(lists) = after.get_mut(&topic.name) else { continue };
            let [running, ended] = [&running[..], ended]
                .map(|all| Vec::from_iter(all.iter().filter(|at| at.partition.topic == topic.name)));
            freed.extend(lists.remove_ended(topic, &running, &ended, &brokers));
        }
        let throttled = running.iter().filter(|at| after.contains_key(&at.partition.topic));
        let busy: BTreeSet<i32> = throttled.flat_map(|at| &at.replicas).copied().collect_by_insert();
        let mut remaining = RemainingRates::default();
        // The lists change last, so that a further call finds the brokers after a failure.
        for broker in freed.difference(&busy).copied() {
            let user = after.iter().find(|(_, lists)| lists.has_other_entry_for(broker));
            let rates = match (replaced.get(&broker), user) {
                (Some(rates), _) => *rates,
                (None, None) => [None; 2],
                (None, Some((topic, _))) => {
                    remaining.in_use.insert(broker, topic.clone());
                    continue;
                }
            };
            if !self.set_rates(broker, rates).await? && brokers.contains(&broker) {
                remaining.offline.push(broker);
            }
        }
        self.alter_lists(&before, &after).await?;
        Ok(remaining)
    }

    /// The lowest rate of the brokers that the throttle of a reassignment names, in progress or ended.
    pub fn reassignment_throttle(&mut self) -> BoxFuture<'_, Result<Option<u64>, AdminError>> {
        Box::pin(async move {
            let names: Vec<String> = self.topics().await?.into_iter().map(|topic| topic.name).collect();
            let (lists, mut brokers) = (self.throttle_lists(&names).await?, self.live_brokers().await?);
            let running = self.reassignments().await?;
            let throttled = running.iter().filter(|at| lists.contains_key(&at.partition.topic));
            let named = lists.values().flat_map(ThrottleLists::marked_brokers);
            let named: BTreeSet<i32> =
                named.chain(throttled.flat_map(|at| at.adding.iter().copied())).collect_by_insert();
            brokers.retain(|broker| named.contains(broker));
            let mut rates = Vec::new();
            for broker in brokers {
                rates.extend(self.throttle_rates(broker, true).await.unwrap_or_default()[1]);
            }
            Ok(rates.into_iter().min())
        })
    }

    /// The lists of those `topics` that have any.
    pub(super) async fn throttle_lists(
        &mut self,
        topics: &[String],
    ) -> Result<BTreeMap<String, ThrottleLists>, AdminError> {
        let configs = self.topic_config_values(topics, &LISTS).await?;
        let lists = configs.into_iter().map(|(topic, configs)| (topic, ThrottleLists::parse(&configs)));
        Ok(lists.filter(|(_, lists)| *lists != ThrottleLists::default()).collect_by_insert())
    }

    /// A broker's rates as a leader and as a follower. With `only_own`, without those that it inherits.
    pub(super) async fn throttle_rates(
        &mut self,
        broker: i32,
        only_own: bool,
    ) -> Result<[Option<u64>; 2], AdminError> {
        let resource = ConfigResource::Broker(broker);
        let configs = self.describe_configs(&resource).await?;
        Ok(RATES.map(|name| {
            let config = configs.iter().find(|it| it.name == name && (!only_own || it.is_set_on(&resource)));
            config?.value.as_ref()?.parse().ok()
        }))
    }

    async fn alter_lists(
        &mut self,
        before: &BTreeMap<String, ThrottleLists>,
        after: &BTreeMap<String, ThrottleLists>,
    ) -> Result<(), AdminError> {
        let (none, mut changes) = (ThrottleLists::default(), Vec::new());
        for (topic, lists) in after {
            let changed = lists.changes_from(before.get(topic).unwrap_or(&none));
            if !changed.is_empty() {
                changes.push((ConfigResource::Topic(topic.clone()), changed));
            }
        }
        self.alter_through_controller(&changes).await
    }

    /// Sets or deletes a broker's rates. Returns false if the broker is offline and the cluster rejects that.
    ///
    /// Metadata responses list a broker that has just failed until the controller fences it, so this retries
    /// a failed connection until the broker responds or is no longer listed.
    async fn set_rates(&mut self, broker: i32, rates: [Option<u64>; 2]) -> Result<bool, AdminError> {
        let change = |(name, rate): (&str, Option<u64>)| match rate {
            Some(rate) => ConfigChange::Set(name.to_owned(), rate.to_string()),
            None => ConfigChange::Delete(name.to_owned()),
        };
        let changes: Vec<ConfigChange> = RATES.into_iter().zip(rates).map(change).collect();
        let (resource, mut retries) = (ConfigResource::Broker(broker), self.retries());
        while self.live_brokers().await?.contains(&broker) {
            let error = match self.alter_configs(&resource, &changes, false).await {
                Err(error @ (AdminError::Unreachable(_) | AdminError::Failed(_))) => error,
                result => return result.map(|()| true),
            };
            if !retries.wait_for_next(&self.runtime).await {
                return Err(error);
            }
        }
        match self.alter_through_controller(&[(resource, changes)]).await {
            Err(error @ AdminError::Refused { .. }) if !error.is_denied() && !error.is_not_controller() => {
                Ok(false)
            }
            result => result.map(|()| true),
        }
    }
}
