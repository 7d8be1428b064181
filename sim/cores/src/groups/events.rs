//! The operations that all machines of the group coordinator have: those of administrators, the transaction
//! coordinator, the log and the clock.

use super::broker::Broker;
use super::cluster::TOPICS;
use super::offsets::{CommitFields, GROUPS, PARTITIONS};
use super::requests::{CHANGELOG, non_member};
use crate::check::Checked;
use crate::driver::Kinds;
use crate::log::LogEvent;
use model::ProducerId;
use model::time::Duration;
use proptest::prelude::*;
use proptest::sample::select;
use std::fmt::Debug;

pub(super) const PRODUCERS: i64 = 3;

#[derive(Clone, Copy, Debug)]
pub(crate) enum Event {
    /// A client that is not a member commits offsets.
    Commit(&'static str, CommitFields),
    Marker {
        producer: i64,
        commits: bool,
    },
    DeleteOffset {
        group: &'static str,
        topic: &'static str,
        partition: i32,
    },
    DeleteGroup(&'static str),
    /// Creates the topic if necessary.
    AddPartitions(&'static str, i32),
    DeleteTopic {
        topic: &'static str,
        recreates: bool,
    },
    /// The server reports the topics that no longer exist.
    RemoveOffsetsOfDeletedTopics,
    Wait {
        ms: u64,
    },
    /// Time passes in which the broker does not run.
    Skip {
        seconds: u64,
    },
    Log(LogEvent),
}

impl Event {
    /// `commits` is the weight of offset commits.
    pub(super) fn kinds(commits: u32) -> Kinds<Event> {
        let (group, topic) = (|| select(&GROUPS[..]), || select(&TOPICS[..]));
        let kinds = kinds![
            commits => (group(), CommitFields::strategy()).prop_map(|(group, it)| Event::Commit(group, it)),
            commits / 2 => (0..PRODUCERS, prop::bool::weighted(0.7))
                .prop_map(|(producer, commits)| Event::Marker { producer, commits }),
            1 => fields!(Event::DeleteOffset { group: group(), topic: topic(), partition: 0..PARTITIONS }),
            1 => group().prop_map(Event::DeleteGroup),
            2 => (topic(), 1..3).prop_map(|(topic, count)| Event::AddPartitions(topic, count)),
            1 => fields!(Event::DeleteTopic { topic: topic(), recreates: prop::bool::weighted(0.7) }),
            1 => Just(Event::RemoveOffsetsOfDeletedTopics),
            8 => (0..16u64).prop_map(|count| Event::Wait { ms: count * 250 }),
            1 => (0..80u64).prop_map(|seconds| Event::Skip { seconds }),
        ];
        LogEvent::added_to(kinds, 20, Event::Log)
    }

    /// Adds the events to a machine's own kinds of operation.
    pub(super) fn added_to<T: Debug + 'static>(mut kinds: Kinds<T>, wrap: fn(Event) -> T) -> Kinds<T> {
        kinds.extend(Event::kinds(2).into_iter().map(|(weight, it)| (weight, it.prop_map(wrap).boxed())));
        kinds
    }
}

impl Broker {
    pub(super) fn apply(&mut self, event: Event) -> Checked {
        // The changelog has the partitions of the first topic.
        let with_changelog = |topic| [topic].into_iter().chain((topic == TOPICS[0]).then_some(CHANGELOG));
        match event {
            Event::Commit(group, fields) => {
                let has_members = self.member_count(group)? > 0;
                let is_accepted = self.commit(non_member(group), fields)?.is_ok();
                ensure!(
                    !is_accepted || !has_members || fields.is_transactional(),
                    "a client outside the group commits"
                );
            }
            Event::Marker { producer, commits } => self.write_marker(ProducerId(producer), commits),
            Event::DeleteOffset { group, topic, partition } => self.delete_offset(group, topic, partition)?,
            Event::DeleteGroup(group) => self.delete_group(group)?,
            Event::AddPartitions(topic, count) => self
                .change_cluster(|it| with_changelog(topic).for_each(|name| it.add_partitions(name, count))),
            Event::DeleteTopic { topic, recreates } => {
                self.change_cluster(|it| with_changelog(topic).for_each(|name| it.delete(name)));
                if recreates {
                    self.apply(Event::AddPartitions(topic, 3))?;
                }
            }
            Event::RemoveOffsetsOfDeletedTopics => self.remove_offsets_of_deleted_topics()?,
            Event::Wait { ms } => self.wait(Duration::from_millis(ms))?,
            Event::Skip { seconds } => self.skip(Duration::from_secs(seconds))?,
            Event::Log(event) => self.change_log(event)?,
        }
        Ok(())
    }
}
