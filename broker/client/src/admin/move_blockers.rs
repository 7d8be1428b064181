//! Finds out whether a plan fits on its brokers' disks, and what keeps a reassignment from completing.

use super::routing::by_topic;
use super::throttle_lists::ThrottleLists;
use super::{Admin, AdminError, Assignment, PartitionDescription, Reassignment, TopicPartition};
use futures_util::future::BoxFuture;
use model::CollectByInsert;
use model::time::Instant;
use protocol::messages::describe_log_dirs::DescribableLogDirTopic;
use std::collections::{BTreeMap, BTreeSet};

/// What keeps a reassignment from completing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Blocker {
    /// The partition has no leader to copy from. Holds its original replicas that are offline.
    NoLeader(Vec<i32>),
    /// A broker of the target is offline.
    Offline(i32),
    /// A broker's new replicas do not fit on its disk.
    NoSpace {
        /// The broker ID.
        broker: i32,
        /// The bytes that they still have to copy.
        needed: u64,
        /// The bytes that they may use.
        room: u64,
    },
    /// The logs that a broker sends or receives grow at least as fast as its throttle allows.
    Throttle {
        /// The broker ID.
        broker: i32,
        /// The throttle, in bytes per second.
        rate: u64,
        /// The growth, in bytes per second.
        produced: u64,
    },
}

impl Blocker {
    /// A clause that names the cause. `size` formats bytes.
    pub fn describe(&self, size: fn(u64) -> String) -> String {
        match self {
            Blocker::NoLeader(offline) => {
                let causes = offline.iter().map(|id| format!(", broker {id} is offline or fenced"));
                format!("no leader to copy from{}", causes.collect::<String>())
            }
            Blocker::Offline(broker) => format!("broker {broker} is offline or fenced"),
            Blocker::NoSpace { broker, needed, room } => {
                let (needed, room) = (size(*needed), size(*room));
                format!(
                    "broker {broker} needs {needed} of disk space for new replicas, and has {room} for them"
                )
            }
            Blocker::Throttle { broker, rate, produced } => {
                let (rate, produced) = (size(*rate), size(*produced));
                format!(
                    "the throttle of broker {broker} is {rate}/s, and producers add {produced}/s to its copies"
                )
            }
        }
    }
}

/// The state of some partitions and their brokers at one time.
#[derive(Clone, Debug, Default)]
pub struct MoveSample {
    at: Instant,
    partitions: BTreeMap<TopicPartition, PartitionDescription>,
    live: BTreeSet<i32>,
    /// The size of each log, by partition and broker.
    sizes: BTreeMap<TopicPartition, BTreeMap<i32, u64>>,
    /// The bytes that new replicas may use, on each broker that has reported its disks.
    room: BTreeMap<i32, u64>,
    /// Those bytes in the directory that has a replica, by partition and broker.
    directory_room: BTreeMap<(TopicPartition, i32), u64>,
    lists: BTreeMap<String, ThrottleLists>,
    /// The throttle of each broker as a leader and as a follower.
    rates: BTreeMap<i32, [Option<u64>; 2]>,
}

impl MoveSample {
    /// Whether a throttle may apply. Only a second sample shows whether it is too low.
    pub fn is_throttled(&self) -> bool {
        self.rates.values().flatten().any(Option::is_some)
    }

    /// What blocks each of `moves`, in the same order. `earlier` gives the rate at which the logs grow.
    pub fn blockers(&self, moves: &[Reassignment], earlier: Option<&MoveSample>) -> Vec<Option<Blocker>> {
        let mut needed = BTreeMap::new();
        let mut produced: BTreeMap<(i32, usize), u64> = BTreeMap::new();
        for at in moves {
            let growth = earlier.map_or(0, |earlier| self.growth(&at.partition, earlier));
            for broker in self.copying(at) {
                *needed.entry(broker).or_default() += self.missing_bytes(&at.partition, broker);
                self.throttles(at, broker)
                    .for_each(|throttle| *produced.entry(throttle).or_default() += growth);
            }
        }
        let lacks_space = |at: &Reassignment, broker: i32| {
            let room =
                *self.directory_room.get(&(at.partition.clone(), broker)).or(self.room.get(&broker))?;
            (self.missing_bytes(&at.partition, broker) > room).then(|| Blocker::NoSpace {
                broker,
                needed: needed[&broker],
                room,
            })
        };
        let is_too_low = |(broker, side): (i32, usize)| {
            let (rate, produced) = (self.rates.get(&broker)?[side]?, produced[&(broker, side)]);
            (produced >= rate).then_some(Blocker::Throttle { broker, rate, produced })
        };
        let blocker = |at: &Reassignment| {
            self.unavailable(at)
                .or_else(|| self.copying(at).find_map(|broker| lacks_space(at, broker)))
                .or_else(|| {
                    self.copying(at).flat_map(|broker| self.throttles(at, broker)).find_map(is_too_low)
                })
        };
        moves.iter().map(blocker).collect()
    }

    /// The first broker that cannot hold its replicas of `plan`, even after the plan's removals and those of
    /// the `running` reassignments.
    fn shortage(&self, plan: &Assignment, running: &[Reassignment]) -> Option<Blocker> {
        let mut targets: Assignment =
            running.iter().map(|at| (at.partition.clone(), at.target())).collect_by_insert();
        targets.extend(plan.clone());
        let original: BTreeMap<&TopicPartition, Vec<i32>> =
            running.iter().map(|at| (&at.partition, at.original())).collect_by_insert();
        let (mut needed, mut room) = (BTreeMap::<i32, u64>::new(), self.room.clone());
        let mut receivers = BTreeSet::new();
        for (at, target) in &targets {
            let Some(replicas) = self.partitions.get(at).map(|it| &it.replicas) else { continue };
            for broker in target.iter().filter(|id| !original.get(at).unwrap_or(replicas).contains(id)) {
                *needed.entry(*broker).or_default() += self.missing_bytes(at, *broker);
                receivers.extend(plan.contains_key(at).then_some(*broker));
            }
            for broker in replicas.iter().filter(|id| !target.contains(id)) {
                room.entry(*broker).and_modify(|room| *room += self.size(at, *broker));
            }
        }
        receivers.into_iter().find_map(|broker| {
            let (needed, room) = (needed[&broker], *room.get(&broker)?);
            (needed > room).then_some(Blocker::NoSpace { broker, needed, room })
        })
    }

    /// The lack of a leader, or an offline broker that the reassignment waits for. It waits for an original
    /// replica only if it lowers the replication factor, or if all new replicas are in sync.
    fn unavailable(&self, at: &Reassignment) -> Option<Blocker> {
        let offline = |ids: Vec<i32>| ids.into_iter().filter(|id| !self.live.contains(id));
        if self.partitions.get(&at.partition)?.leader.is_none() {
            return Some(Blocker::NoLeader(offline(at.original()).collect()));
        }
        let waits_for_all = at.adding.len() < at.removing.len() || self.copying(at).next().is_none();
        offline(if waits_for_all { at.target() } else { at.adding.clone() }).next().map(Blocker::Offline)
    }

    /// The new replicas that have not joined the ISR.
    fn copying<'a>(&'a self, at: &'a Reassignment) -> impl Iterator<Item = i32> + 'a {
        let state = self.partitions.get(&at.partition);
        at.adding.iter().copied().filter(move |id| state.is_some_and(|state| !state.in_sync.contains(id)))
    }

    /// The throttles that list the copy to `added`, each as a broker and an index into its rates.
    fn throttles(&self, at: &Reassignment, added: i32) -> impl Iterator<Item = (i32, usize)> + use<> {
        let leader = self.partitions.get(&at.partition).and_then(|state| state.leader);
        let listed = leader.zip(self.lists.get(&at.partition.topic)).map(|(leader, lists)| {
            [(leader, 0), (added, 1)].into_iter().zip(lists.throttles(at.partition.partition, leader, added))
        });
        listed.into_iter().flatten().filter_map(|(throttle, is_listed)| is_listed.then_some(throttle))
    }

    fn size(&self, at: &TopicPartition, broker: i32) -> u64 {
        self.sizes.get(at).and_then(|sizes| sizes.get(&broker)).copied().unwrap_or(0)
    }

    /// The bytes by which a broker's log is smaller than the leader's, or without a leader than the largest.
    fn missing_bytes(&self, at: &TopicPartition, broker: i32) -> u64 {
        let Some(sizes) = self.sizes.get(at) else { return 0 };
        let of_leader = self.partitions.get(at).and_then(|state| sizes.get(&state.leader?));
        of_leader.or(sizes.values().max()).map_or(0, |full| full.saturating_sub(self.size(at, broker)))
    }

    /// The bytes per second by which the leader's log has grown since `earlier`.
    fn growth(&self, at: &TopicPartition, earlier: &MoveSample) -> u64 {
        let growth = || {
            let leader = self.partitions.get(at)?.leader?;
            let bytes = self.size(at, leader).saturating_sub(*earlier.sizes.get(at)?.get(&leader)?);
            bytes.saturating_mul(1_000).checked_div(self.at.since(earlier.at).as_millis() as u64)
        };
        growth().unwrap_or(0)
    }
}

impl Admin {
    /// Samples the state of `moves`. It omits the sizes and the throttles that the client may not describe.
    pub fn sample_moves<'a>(
        &'a mut self,
        moves: &'a [Reassignment],
    ) -> BoxFuture<'a, Result<MoveSample, AdminError>> {
        Box::pin(async move {
            let mut sample = self.sample(moves.iter().map(|at| &at.partition).collect_by_insert()).await?;
            let mut topics: Vec<String> = sample.partitions.keys().map(|at| at.topic.clone()).collect();
            topics.dedup();
            sample.lists = self.throttle_lists(&topics).await?;
            let listed = moves.iter().filter(|at| sample.lists.contains_key(&at.partition.topic));
            let brokers: BTreeSet<i32> = listed.flat_map(|at| &at.replicas).copied().collect_by_insert();
            for broker in brokers.intersection(&sample.live) {
                sample.rates.insert(*broker, self.throttle_rates(*broker, false).await.unwrap_or_default());
            }
            Ok(sample)
        })
    }

    /// The reason why `plan` cannot fit on the brokers' disks, as far as the brokers report their sizes.
    pub fn space_shortage<'a>(
        &'a mut self,
        plan: &'a Assignment,
    ) -> BoxFuture<'a, Result<Option<Blocker>, AdminError>> {
        Box::pin(async move {
            let running = self.reassignments().await?;
            let partitions = plan.keys().chain(running.iter().map(|at| &at.partition)).collect_by_insert();
            Ok(self.sample(partitions).await?.shortage(plan, &running))
        })
    }

    async fn sample(&mut self, partitions: BTreeSet<&TopicPartition>) -> Result<MoveSample, AdminError> {
        let mut sample = MoveSample::default();
        if partitions.is_empty() {
            return Ok(sample);
        }
        let topics = by_topic(
            partitions.iter().copied(),
            |at| at.partition,
            |topic, partitions| DescribableLogDirTopic { topic, partitions },
        );
        let names: Vec<String> = topics.iter().map(|topic| topic.topic.clone()).collect();
        for topic in self.topics_named(&names).await?.into_values().flatten() {
            let states = topic.topic_partitions().zip(topic.partitions.iter().cloned());
            sample.partitions.extend(states.filter(|(at, _)| partitions.contains(at)));
        }
        sample.at = self.runtime.now();
        for (broker, directories) in self.log_dirs_of(Some(topics)).await? {
            sample.live.insert(broker);
            let Ok(directories) = directories else { continue };
            let rooms = directories.iter().filter(|it| !it.is_cordoned).filter_map(|it| it.room());
            sample.room.extend(rooms.reduce(u64::saturating_add).map(|room| (broker, room)));
            for directory in directories {
                let room = directory.room();
                for log in directory.replicas {
                    sample.directory_room.extend(room.map(|room| ((log.partition.clone(), broker), room)));
                    sample.sizes.entry(log.partition).or_default().insert(broker, log.bytes);
                }
            }
        }
        Ok(sample)
    }
}

#[cfg(test)]
#[path = "move_blockers_test.rs"]
mod tests;
