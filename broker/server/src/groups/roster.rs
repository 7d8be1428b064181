//! Which partitions of `__consumer_offsets` are coordinated here, and the way to their coordinators.
//!
//! A coordinator belongs to one leadership: one partition in one leader epoch. When the image tells of another one, its inbox
//! is closed and it ends; whoever still waits for it is told to look for the coordinator again.

use super::coordinator::{Asked, Coordinator, INBOX_MAX};
use super::deletions::deleted;
use super::memory::GroupMemory;
use super::{OFFSETS_TOPIC, partition_of};
use crate::context::Shards;
use ::coordinator::{Answer, Question, Topics};
use controller::ClusterImage;
use model::config::BrokerSettings;
use model::{BrokerId, Calendar, LeaderEpoch, PartitionIndex, PartitionKey};
use protocol::ErrorCode;
use runtime::Runtime;
use std::collections::BTreeMap;
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::{Notify, mpsc, oneshot};

/// The way to the coordinators of this broker. Cheap to clone.
#[derive(Clone)]
pub struct Coordinators {
    memory: Arc<GroupMemory>,
    roster: Arc<Snapshot<Roster>>,
}

/// Who coordinates what.
#[derive(Clone, Default)]
struct Roster {
    /// How many partitions `__consumer_offsets` has; 0 while there is no such topic.
    partitions: u32,
    led: BTreeMap<PartitionIndex, Led>,
}

/// A partition that is coordinated here.
#[derive(Clone)]
struct Led {
    key: PartitionKey,
    epoch: LeaderEpoch,
    inbox: mpsc::Sender<Asked>,
}

/// A question that has been put: it takes effect before those that are put later.
pub struct Asking(Result<oneshot::Receiver<Result<Answer, ErrorCode>>, ErrorCode>);

impl Asking {
    /// The answer. The errors are those that send a client elsewhere, or have it ask again.
    pub async fn answer(self) -> Result<Answer, ErrorCode> {
        // A coordinator that ends answers nobody.
        self.0?.await.unwrap_or(Err(ErrorCode::NotCoordinator))
    }
}

impl Coordinators {
    /// The metadata that they hold together.
    pub fn memory(&self) -> &GroupMemory {
        &self.memory
    }

    /// Puts a question to the coordinator of `group`.
    pub async fn ask(&self, group: &str, question: Question) -> Asking {
        let roster = self.roster.load();
        let index = (roster.partitions > 0).then(|| PartitionIndex(partition_of(group, roster.partitions)));
        let inbox = index.and_then(|index| roster.led.get(&index)).map(|led| led.inbox.clone());
        // What is held on to keeps coordinators from ending.
        drop(roster);
        match inbox {
            Some(inbox) => put(&inbox, question).await,
            None => Asking(Err(ErrorCode::NotCoordinator)),
        }
    }

    /// Puts a question to every coordinator here.
    pub async fn ask_all(&self, question: &Question) -> Vec<Asking> {
        let inboxes: Vec<_> = self.roster.load().led.values().map(|led| led.inbox.clone()).collect();
        let mut asking = Vec::with_capacity(inboxes.len());
        for inbox in inboxes {
            asking.push(put(&inbox, question.clone()).await);
        }
        asking
    }
}

async fn put(inbox: &mpsc::Sender<Asked>, question: Question) -> Asking {
    let (reply, answer) = oneshot::channel();
    match inbox.send(Asked { question, reply }).await {
        Ok(()) => Asking(Ok(answer)),
        Err(_) => Asking(Err(ErrorCode::NotCoordinator)),
    }
}

/// The task that has coordinators begin and end.
struct Follow<R: Runtime> {
    rt: R,
    settings: BrokerSettings,
    /// As it was when the broker started.
    calendar: Calendar,
    shards: Shards,
    image: Arc<Snapshot<ClusterImage>>,
    /// What was last looked at.
    seen: Option<Arc<ClusterImage>>,
    coordinators: Coordinators,
}

/// Follows the published image, of which `news` tells, for as long as the broker runs.
pub fn start<R: Runtime>(
    rt: &R,
    settings: &BrokerSettings,
    calendar: Calendar,
    shards: Shards,
    image: Arc<Snapshot<ClusterImage>>,
    news: Arc<Notify>,
) -> Coordinators {
    let memory = Arc::new(GroupMemory::new(settings.group_metadata_bytes_max as usize));
    let coordinators = Coordinators { memory, roster: Arc::default() };
    let mut follow = Follow {
        rt: rt.clone(),
        settings: settings.clone(),
        calendar,
        shards,
        image,
        seen: None,
        coordinators: coordinators.clone(),
    };
    rt.spawn_detached("groups", async move {
        loop {
            news.notified().await;
            follow.look().await;
        }
    });
    coordinators
}

impl<R: Runtime> Follow<R> {
    /// Has everything as the latest image says.
    async fn look(&mut self) {
        let image = self.image.load();
        let seen = self.seen.replace(image.clone());
        let gone = seen.map_or(Topics::new(), |seen| deleted(&seen, &image));
        if !gone.is_empty() {
            // Those that begin with this image look by themselves. Nobody waits for the answers.
            self.coordinators.ask_all(&Question::TopicsDeleted(gone)).await;
        }
        let before = self.coordinators.roster.load();
        let wanted = led(&image, self.settings.node_id);
        let partitions = image.topic_named(OFFSETS_TOPIC).map_or(0, |topic| topic.partitions.len() as u32);
        let same = |(at, led): (&PartitionIndex, &Led)| wanted.get(at) == Some(&(led.key, led.epoch));
        if partitions != before.partitions || before.led.len() != wanted.len() || !before.led.iter().all(same)
        {
            let mut led = BTreeMap::new();
            for (index, (key, epoch)) in wanted {
                let kept = before.led.get(&index).filter(|led| (led.key, led.epoch) == (key, epoch));
                led.insert(index, kept.cloned().unwrap_or_else(|| self.begin(key, epoch)));
            }
            self.coordinators.roster.publish(Roster { partitions, led });
        }
    }

    fn begin(&self, key: PartitionKey, epoch: LeaderEpoch) -> Led {
        let (inbox, asked) = mpsc::channel(INBOX_MAX);
        let (rt, shards) = (self.rt.clone(), self.shards.clone());
        let (image, settings) = (self.image.clone(), &self.settings);
        let coordinator = Coordinator::new(rt, shards, image, settings, self.calendar, key, epoch);
        self.rt.spawn_detached("coordinator", coordinator.run(asked, self.coordinators.memory.clone()));
        Led { key, epoch, inbox }
    }
}

/// The partitions of `__consumer_offsets` that `me` leads, and in which epochs.
fn led(image: &ClusterImage, me: BrokerId) -> BTreeMap<PartitionIndex, (PartitionKey, LeaderEpoch)> {
    let Some(topic) = image.topic_named(OFFSETS_TOPIC) else { return BTreeMap::new() };
    let led = topic.partitions.iter().filter(|(_, partition)| partition.leader == Some(me));
    led.map(|(index, partition)| (*index, (topic.key(*index), partition.leader_epoch))).collect()
}
