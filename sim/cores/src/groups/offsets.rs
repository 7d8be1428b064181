//! The requests for offsets, and their reference model, which reads the offsets from the uncompacted log.

use super::broker::{Broker, Described, read};
use super::cluster::TOPICS;
use super::events::PRODUCERS;
use super::requests::{GROUP, decode_subscription};
use crate::check::{Checked, Required};
use crate::log::{Entry, Header, wall};
use coordinator::*;
use model::{LeaderEpoch, Offset, PartitionIndex, ProducerId, TopicId, Uuid};
use proptest::prelude::*;
use proptest::sample::select;
use records::consumer_group::ConsumerRecord;
use records::group::{GroupRecord, OffsetCommitKey, OffsetCommitValue};
use records::streams_group::StreamsRecord;

/// The second group never has members.
pub(super) const GROUPS: [&str; 2] = [GROUP, "h"];
/// The number of partitions of each topic that get offsets.
pub(super) const PARTITIONS: i32 = 3;
pub(super) const METADATA_BYTES_MAX: usize = 8;

#[derive(Clone, Copy, Debug)]
pub(crate) struct CommitFields {
    /// The topic, the partition and the bytes of metadata of each offset. A partition may repeat.
    offsets: [(&'static str, i32, usize); 3],
    /// The number of those offsets that the request has.
    count: usize,
    kind: CommitKind,
    leader_epoch: i32,
}

/// `Classic` is OffsetCommit below version 9, and `Transactional` is TxnOffsetCommit.
#[derive(Clone, Copy, Debug)]
enum CommitKind {
    Plain,
    Classic { retention_s: Option<i64> },
    Transactional { producer: i64 },
}

impl CommitFields {
    pub(super) fn strategy() -> BoxedStrategy<CommitFields> {
        let topic = select(&[TOPICS[0], TOPICS[0], TOPICS[0], TOPICS[1]]);
        let offsets = prop::array::uniform3((topic, 0..PARTITIONS, 0..=METADATA_BYTES_MAX + 1));
        let count = select(&[1, 1, 1, 1, 1, 1, 2, 3]);
        let kind = prop_oneof![
            3 => Just(CommitKind::Plain),
            2 => fields!(CommitKind::Classic { retention_s: prop::option::of(0..200i64) }),
            3 => fields!(CommitKind::Transactional { producer: 0..PRODUCERS }),
        ];
        fields!(CommitFields { offsets, count, kind, leader_epoch: -1..4 }).boxed()
    }

    pub(super) fn is_classic(&self) -> bool {
        matches!(self.kind, CommitKind::Classic { .. })
    }

    pub(super) fn is_transactional(&self) -> bool {
        matches!(self.kind, CommitKind::Transactional { .. })
    }

    pub(super) fn partitions(&self) -> impl Iterator<Item = (&'static str, i32)> {
        self.offsets[..self.count].iter().map(|(topic, partition, _)| (*topic, *partition))
    }
}

/// A group, a topic and a partition.
type Key<'a> = (&'a str, &'a str, i32);

fn key_of(key: &OffsetCommitKey) -> Key<'_> {
    (&key.group, &key.topic, key.partition)
}

fn keys() -> impl Iterator<Item = Key<'static>> {
    let of_topic = |group, topic| (0..PARTITIONS).map(move |partition| (group, topic, partition));
    GROUPS.into_iter().flat_map(move |group| TOPICS.into_iter().flat_map(move |topic| of_topic(group, topic)))
}

/// The time in the group's last record of a generation without members or of a target assignment, or 0. In an
/// empty group, it is the time at which the group became empty.
fn last_change_at(log: &[Entry<Option<GroupRecord>>], group: &str) -> i64 {
    let time = |record: &GroupRecord| {
        if let GroupRecord::Group(key, value) = record {
            let empty = value.as_ref().filter(|it| it.members.is_empty());
            return (key.group == group).then(|| empty.map_or(0, |it| it.current_state_timestamp));
        }
        record.other_group().filter(|it| *it == group)?;
        match (ConsumerRecord::decode(record), StreamsRecord::decode(record)) {
            (Ok(Some(ConsumerRecord::TargetEpoch(_, it))), _) => {
                Some(it.map_or(0, |it| it.assignment_timestamp))
            }
            (_, Ok(Some(StreamsRecord::TargetEpoch(_, it)))) => {
                Some(it.map_or(0, |it| it.assignment_timestamp))
            }
            _ => None,
        }
    };
    log.iter().rev().find_map(|entry| time(entry.record.as_ref()?)).unwrap_or(0)
}

/// A partition's offsets since its last tombstone.
#[derive(Debug, Default)]
struct Stored<'a> {
    /// The last one that has taken effect.
    committed: Option<&'a OffsetCommitValue>,
    /// The last one of each producer's open transaction.
    pending: [Option<&'a OffsetCommitValue>; PRODUCERS as usize],
}

impl<'a> Stored<'a> {
    fn read(
        log: impl IntoIterator<Item = &'a Entry<Option<GroupRecord>>, IntoIter: DoubleEndedIterator>,
        key: Key,
    ) -> Stored<'a> {
        let (mut stored, mut outcomes) = (Stored::default(), [None; PRODUCERS as usize]);
        for entry in log.into_iter().rev() {
            match (&entry.header, &entry.record) {
                (Header::Marker { producer, commits }, _) => outcomes[producer.0 as usize] = Some(*commits),
                (Header::Keyed { transaction, .. }, Some(GroupRecord::Offset(found, value)))
                    if found.partition == key.2 && key_of(found) == key =>
                {
                    let Some(value) = value else { break };
                    match transaction.map(|it| (it.0 as usize, outcomes[it.0 as usize])) {
                        None | Some((_, Some(true))) => _ = stored.committed.get_or_insert(value),
                        Some((producer, None)) => _ = stored.pending[producer].get_or_insert(value),
                        Some((_, Some(false))) => {}
                    }
                }
                _ => {}
            }
        }
        stored
    }

    fn is_pending(&self) -> bool {
        self.pending.iter().any(Option::is_some)
    }

    fn values(&self) -> impl Iterator<Item = &'a OffsetCommitValue> + use<'a> {
        self.pending.into_iter().chain([self.committed]).flatten()
    }
}

impl Broker {
    /// Commits new offsets, and checks their records. Returns the result of the check of the sender.
    pub(super) fn commit(&mut self, sender: Member, fields: CommitFields) -> Checked<Result<(), GroupError>> {
        let CommitFields { kind, leader_epoch, .. } = fields;
        let retention_ms = match kind {
            CommitKind::Classic { retention_s } => retention_s.map(|seconds| seconds * 1000),
            _ => None,
        };
        let Member { group, member, instance, generation } = sender.clone();
        let (start, now) = (self.log.end(), wall(self.now));
        let (mut offsets, mut expected) = (Vec::new(), Vec::new());
        for (topic, partition, metadata_bytes) in fields.offsets.into_iter().take(fields.count) {
            self.requests += 1;
            let topic_id = self.cluster.id(topic);
            // The record version with an expiry timestamp has no leader epoch or topic ID.
            let value = OffsetCommitValue {
                offset: self.requests as i64,
                leader_epoch: retention_ms.map_or(leader_epoch, |_| -1),
                metadata: "m".repeat(metadata_bytes),
                commit_timestamp: now.0,
                expire_timestamp: retention_ms.map_or(-1, |ms| now.0 + ms),
                topic_id: retention_ms.map_or(topic_id.0, |_| Uuid::ZERO),
            };
            offsets.push(CommitOffset {
                topic: topic.into(),
                topic_id,
                partition: PartitionIndex(partition),
                offset: Offset(value.offset),
                epoch: LeaderEpoch(leader_epoch),
                metadata: value.metadata.clone(),
            });
            let key = OffsetCommitKey { group: group.clone(), topic: topic.into(), partition };
            expected.push(match metadata_bytes {
                0..=METADATA_BYTES_MAX => Ok(GroupRecord::Offset(key, Some(value))),
                _ => Err(GroupError::OffsetMetadataTooLarge),
            });
        }
        let commit = Commit { group, member, instance, generation, retention_ms, offsets };
        let response = match kind {
            CommitKind::Transactional { producer } => {
                let producer = ProducerId(producer);
                let decision = self.groups.decide_txn_commit(producer, &commit, now);
                self.append(&decision.records, Some(producer))?;
                for record in decision.records {
                    let GroupRecord::Offset(key, Some(value)) = record else {
                        fail!("a commit writes {record:?}")
                    };
                    self.groups.replay_pending(producer, key, value, false);
                }
                GroupResponse::Committed(decision.results)
            }
            CommitKind::Classic { .. } => self.call(GroupRequest::ClassicCommit(commit))?,
            CommitKind::Plain => self.call(GroupRequest::Commit(commit))?,
        };
        let GroupResponse::Committed(results) = response else { fail!("OffsetCommit gets {response:?}") };
        let rejection =
            results.first().required()?.err().filter(|it| *it != GroupError::OffsetMetadataTooLarge);
        if let Some(error) = rejection {
            expected.fill(Err(error));
        }
        let errors = expected.iter().map(|it| it.as_ref().err());
        ensure!(results.iter().map(|it| it.as_ref().err()).eq(errors), "OffsetCommit gets {results:?}");
        let written = Vec::from_iter(self.log.history[start..].iter().flat_map(|entry| &entry.record));
        ensure_eq!(written, Vec::from_iter(expected.iter().flatten()), "a commit writes wrong records");
        let result = rejection.map_or(Ok(()), Err);
        if let Some(model) = self.rebalances.as_mut().filter(|_| sender.group == GROUP) {
            model.check_commit(&sender, fields.is_transactional(), result)?;
        }
        Ok(result)
    }

    pub(super) fn write_marker(&mut self, producer: ProducerId, commits: bool) {
        self.log.append(Header::Marker { producer, commits }, None);
        self.groups.replay_marker(producer, commits, false);
    }

    pub(super) fn member_count(&mut self, group: &str) -> Checked<usize> {
        Ok(if group == GROUP { self.describe()?.members().len() } else { 0 })
    }

    /// A classic group without members is not empty while its rebalance waits for a pending member.
    fn is_empty(&mut self, group: &str) -> Checked<bool> {
        Ok(group != GROUP
            || match self.describe()? {
                Described::Classic(it) => it.members.is_empty() && it.state == "Empty",
                other => other.members().is_empty(),
            })
    }

    pub(super) fn delete_offset(&mut self, group: &str, topic: &str, partition: i32) -> Checked {
        let (start, partitions) = (self.log.end(), vec![(topic.into(), PartitionIndex(partition))]);
        let response =
            self.call(GroupRequest::DeleteOffsets(DeleteOffsets { group: group.into(), partitions }))?;
        let deletes =
            response == GroupResponse::OffsetsDeleted(Ok(vec![Ok(())])) || self.is_unused(group, topic)?;
        ensure!(
            !deletes || !self.is_subscribed(group, topic)?,
            "the offset of a subscribed topic is deleted"
        );
        self.check_deletion(start, &|key| deletes && key == (group, topic, partition))
    }

    pub(super) fn delete_group(&mut self, group: &str) -> Checked {
        let (start, is_empty) = (self.log.end(), self.is_empty(group)?);
        let response = self.call(GroupRequest::Delete(group.into()))?;
        let deletes = response != GroupResponse::Deleted(Err(GroupError::NonEmptyGroup));
        ensure_eq!(deletes, is_empty, "DeleteGroups gets {response:?}");
        self.check_deletion(start, &|key| deletes && key.0 == group)
    }

    pub(super) fn remove_offsets_of_deleted_topics(&mut self) -> Checked {
        let (start, cluster) = (self.log.end(), self.cluster.clone());
        let is_deleted =
            |name: &str, id| cluster.topic(name).is_none_or(|it| ![Uuid::ZERO, it.id.0].contains(&id));
        let mut topics = self.groups.topics();
        topics.retain(|(name, id)| is_deleted(name, id.0));
        self.call(GroupRequest::TopicsDeleted(topics))?;
        let before = &self.log.history[..start];
        self.check_deletion(start, &|key| {
            Stored::read(before, key).values().all(|it| is_deleted(key.1, it.topic_id))
        })
    }

    /// Checks that the records from `start` on delete exactly the selected offsets.
    fn check_deletion(&self, start: usize, is_selected: &dyn Fn(Key) -> bool) -> Checked {
        for entry in &self.log.history[start..] {
            if let Some(GroupRecord::Offset(key, _)) = &entry.record {
                ensure!(is_selected(key_of(key)), "{key:?} is deleted");
            }
        }
        for key in keys().filter(|key| is_selected(*key)) {
            ensure_eq!(Stored::read(&self.log.history, key).values().next(), None, "{key:?} is not deleted");
        }
        Ok(())
    }

    /// Takes a classic group's subscriptions from its last record.
    pub(super) fn load_subscriptions(&mut self) {
        let members = self.stored_generation().into_iter().flat_map(|it| &it.members);
        self.subscriptions = members.map(|it| it.subscription.clone()).collect();
    }

    /// Follows a classic group's subscriptions. They change with a new generation or a downgrade, and not
    /// when a static member returns.
    pub(super) fn follow_subscriptions(&mut self, effects: &Effects) {
        for response in &effects.answers {
            if let GroupResponse::Joined(Ok(joined)) = &response.answer
                && !joined.members.is_empty()
                && !joined.skip_assignment
            {
                self.subscriptions = joined.members.iter().map(|it| it.2.clone()).collect();
            }
        }
        // With a rebalance timeout of 0, one tick starts a generation and empties the group.
        let is_converted = effects.records.iter().any(|it| it.other_group().is_some());
        let is_emptied = effects.records.iter().any(
            |it| matches!(it, GroupRecord::Group(_, value) if value.as_ref().is_none_or(|it| it.members.is_empty())),
        );
        if is_converted || is_emptied {
            self.load_subscriptions();
        }
    }

    /// Checks that the log has the time at which the last member of a consumer or streams group is removed.
    pub(super) fn check_empty_since(&mut self, effects: &Effects) -> Checked {
        let removes_member = effects.records.iter().any(|record| {
            matches!(ConsumerRecord::decode(record), Ok(Some(ConsumerRecord::Member(_, None))))
                || matches!(StreamsRecord::decode(record), Ok(Some(StreamsRecord::Member(_, None))))
        });
        if removes_member
            && let group @ (Described::Consumer(_) | Described::Streams(_)) = self.describe()?
            && group.members().is_empty()
        {
            ensure_eq!(
                last_change_at(&self.log.history, GROUP),
                wall(self.now).0,
                "the retention starts early"
            );
        }
        Ok(())
    }

    /// The time at which the group became empty according to the log below `end`, or 0.
    fn emptied_at(&mut self, end: usize, group: &str) -> Checked<i64> {
        Ok(if self.is_empty(group)? { last_change_at(&self.log.history[..end], group) } else { 0 })
    }

    /// Whether the group's description proves that no member reads the topic.
    fn is_unused(&mut self, group: &str, topic: &str) -> Checked<bool> {
        if self.is_empty(group)? {
            return Ok(true);
        }
        let shows_topics = match self.describe()? {
            Described::Classic(it) => {
                it.state == "Stable"
                    && it.protocol_type == "consumer"
                    && self.subscriptions.iter().all(|it| !decode_subscription(it).topics.is_empty())
            }
            Described::Consumer(it) => it.members.iter().all(|it| it.regex.is_empty()),
            _ => false,
        };
        Ok(shows_topics && !self.is_subscribed(group, topic)?)
    }

    /// Whether the group's description shows a member that reads the topic.
    fn is_subscribed(&mut self, group: &str, topic: &str) -> Checked<bool> {
        let (id, has_topic) =
            (self.cluster.id(topic), |topics: &[String]| topics.iter().any(|it| it == topic));
        Ok(group == GROUP
            && match self.describe()? {
                Described::Classic(it) => {
                    it.protocol_type == "consumer"
                        && self.subscriptions.iter().any(|it| has_topic(&decode_subscription(it).topics))
                }
                Described::Consumer(group) => group.members.iter().any(|it| {
                    has_topic(&it.topics)
                        || (group.state == "Stable" && it.target.iter().any(|key| key.topic == id))
                }),
                Described::Streams(it) => !it.members.is_empty(),
                Described::Missing | Described::Share(_) => false,
            })
    }

    /// Checks that the offsets that a tick has deleted, from `start` on, have expired (KIP-211).
    pub(super) fn check_expiry(&mut self, start: usize) -> Checked {
        for at in start..self.log.end() {
            let Some(GroupRecord::Offset(key, _)) = self.log.history[at].record.clone() else { continue };
            ensure!(!self.is_subscribed(&key.group, &key.topic)?, "{key:?} expires while it is subscribed");
            let emptied = self.emptied_at(at, &key.group)?;
            let stored = Stored::read(&self.log.history[..at], key_of(&key));
            ensure!(!stored.is_pending(), "{key:?} expires during a transaction");

            let deadline = self.expiry_time(stored.committed.required()?, emptied);
            ensure!(deadline <= wall(self.now).0, "{key:?} expires {} ms early", deadline - wall(self.now).0);
        }
        Ok(())
    }

    fn expiry_time(&self, value: &OffsetCommitValue, emptied: i64) -> i64 {
        match value.expire_timestamp {
            -1 => value.commit_timestamp.max(emptied) + self.settings.offsets_retention.as_millis() as i64,
            requested => requested,
        }
    }

    /// Checks that no expired offset survives the next scan, unless a member may read its topic.
    pub(super) fn check_next_scan(&mut self) -> Checked {
        self.skip(self.settings.expiry_check_every)?;
        for key in keys() {
            let emptied = self.emptied_at(self.log.end(), key.0)?;
            let stored = Stored::read(&self.log.history, key);
            let is_due =
                stored.committed.is_some_and(|value| self.expiry_time(value, emptied) <= wall(self.now).0);
            if is_due && !stored.is_pending() {
                ensure!(!self.is_unused(key.0, key.1)?, "{key:?} does not expire");
            }
        }
        Ok(())
    }

    /// Checks OffsetFetch. With `RequireStable`, it returns the latest offsets once they are committed.
    /// Otherwise it returns the committed ones at once, unless an earlier coordinator may have exposed
    /// others.
    pub(super) fn check_fetches(&mut self) -> Checked {
        let log = &self.log;
        let inherited = log.high_watermark..log.inherited;
        for group in GROUPS {
            let keys = || keys().filter(|key| key.0 == group);
            let relevant = Vec::from_iter(log.history.iter().filter(|entry| match &entry.record {
                Some(GroupRecord::Offset(key, _)) => key.group == group,
                other => other.is_none(),
            }));
            let at = |end| {
                let before = &relevant[..relevant.partition_point(|entry| entry.offset < end)];
                Vec::from_iter(keys().map(|key| (key, Stored::read(before.iter().copied(), key))))
            };
            let (latest, committed, exposed) =
                (at(log.end()), at(log.committed), at(log.committed.max(log.inherited)));
            let may_wait = relevant.iter().any(|entry| inherited.contains(&entry.offset));
            for (stable, names_topics) in [(true, true), (false, true), (false, false)] {
                let id = |topic| if names_topics { self.cluster.id(topic) } else { TopicId::default() };
                let named =
                    |topic| (String::from(topic), id(topic), (0..PARTITIONS).map(PartitionIndex).collect());
                let topics = names_topics.then(|| TOPICS.map(named).into());
                let fetch = FetchOffsets { group: group.into(), member: None, topics, stable };
                let OutgoingResponse { when, answer, .. } =
                    read(&mut self.groups, GroupRequest::Fetch(fetch), self.now)?;
                let GroupResponse::Offsets(Ok(offsets)) = answer else {
                    fail!("OffsetFetch gets {answer:?}")
                };
                let waits = when == When::Committed;
                ensure!(waits == stable || (waits && may_wait), "OffsetFetch responds {when:?}");
                let unstable = self.groups.unstable(group, &offsets);
                let models = if waits { [&latest[..], &[]] } else { [&committed[..], &exposed] };
                for (key @ (_, topic, partition), stored) in models.into_iter().flatten() {
                    let partitions = offsets.iter().filter(|it| it.0 == *topic).flat_map(|it| &it.1);
                    let found = partitions.filter(|it| it.0.0 == *partition).find_map(|it| it.1.as_ref());
                    let expected = stored.committed.filter(|it| {
                        it.topic_id == Uuid::ZERO || [Uuid::ZERO, it.topic_id].contains(&id(topic).0)
                    });
                    ensure_eq!(
                        found.map(|it| (it.offset.0, it.epoch.0, &it.metadata, it.topic_id.0)),
                        expected.map(|it| (it.offset, it.leader_epoch, &it.metadata, it.topic_id)),
                        "OffsetFetch returns a wrong offset for {key:?}"
                    );
                    let is_unstable = unstable.iter().any(|it| it.0 == *topic && it.1.0 == *partition);
                    ensure!(!stable || is_unstable == stored.is_pending(), "{key:?} has {stored:?}");
                }
            }
        }
        Ok(())
    }
}
