//! The group coordinator with its log, clock and cluster, driven as the server drives it.
//!
//! These checks apply to every machine:
//!
//! * each request gets exactly one response;
//! * the log restores the groups, before and after compaction;
//! * [offsets](super::offsets) are those of the log, and are deleted only for a reason;
//! * without clients, all members, offsets and groups expire, and compaction then empties the log.

use super::cluster::{Cluster, TOPICS};
use super::rebalances::Rebalances;
use super::requests::{CHANGELOG, GROUP};
use crate::check::{Checked, Required};
use crate::log::{Header, Log, LogChange, LogEvent, wall};
use bytes::Bytes;
use coordinator::consumer_group::{self, ConsumerRequest, ConsumerResponse};
use coordinator::share_group::{ShareDescription, ShareRequest, ShareResponse};
use coordinator::streams_group::{self, StreamsRequest, StreamsResponse};
use coordinator::*;
use model::time::Duration;
use model::{Instant, ProducerId, Uuid};
use proptest::prelude::*;
use records::group::{GroupMetadataValue, GroupRecord};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The time after a stall in which the coordinator postpones timeouts.
const GRACE: Duration = Duration::from_secs(1);
/// Longer than any timeout or retention period. The longest rebalance timeout is 25 days.
const LONGEST_PERIOD: Duration = Duration::from_secs(30 * 24 * 3600);

#[derive(Clone, Copy, Debug)]
pub(crate) struct BrokerConfig {
    /// Whether each record is committed as soon as it is appended.
    pub(super) commits_at_once: bool,
    /// Whether the costly checks of [heartbeats](super::heartbeats) run.
    checks_heartbeats: bool,
    /// For members that do not use the classic protocol.
    pub(super) session_timeout_s: u64,
    pub(super) assignment_interval_s: u64,
    initial_rebalance_delay_s: u64,
    offsets_retention_s: u64,
    retention_check_interval_s: u64,
}

impl BrokerConfig {
    pub(super) fn strategy() -> BoxedStrategy<BrokerConfig> {
        fields!(BrokerConfig {
            commits_at_once: prop::bool::weighted(1.0 / 3.0),
            checks_heartbeats: any::<bool>(),
            session_timeout_s: 15..60u64,
            assignment_interval_s: 0..3u64,
            initial_rebalance_delay_s: 0..4u64,
            offsets_retention_s: 1..200u64,
            retention_check_interval_s: 5..60u64
        })
        .boxed()
    }
}

/// The response of the Describe request that fits the group's kind.
#[derive(Debug, PartialEq)]
pub(super) enum Described {
    Missing,
    Classic(Description),
    Consumer(consumer_group::GroupDescription),
    Share(ShareDescription),
    Streams(streams_group::GroupDescription),
}

impl Described {
    pub(super) fn has_exactly<'a>(&self, mut clients: impl Iterator<Item = &'a Member> + Clone) -> bool {
        let members = self.members();
        members.len() == clients.clone().count() && clients.all(|it| members.contains(&&it.member))
    }

    pub(super) fn members(&self) -> Vec<&String> {
        match self {
            Described::Missing => Vec::new(),
            Described::Classic(group) => group.members.iter().map(|it| &it.member).collect(),
            Described::Consumer(group) => group.members.iter().map(|it| &it.member).collect(),
            Described::Share(group) => group.members.iter().map(|it| &it.member).collect(),
            Described::Streams(group) => group.members.iter().map(|it| &it.member).collect(),
        }
    }
}

pub(super) struct Broker {
    pub(super) groups: Groups,
    pub(super) config: BrokerConfig,
    /// The settings and the memory limit for the next load.
    pub(super) settings: Settings,
    pub(super) metadata_bytes_max: usize,
    /// Whether each record outside a transaction is its own batch, so that a failover can keep any prefix.
    pub(super) splits_batches: bool,
    pub(super) cluster: Arc<Cluster>,
    /// A marker has no record.
    pub(super) log: Log<Option<GroupRecord>>,
    /// A coordinator that has replayed the committed records below this offset. Each load continues from a
    /// copy.
    replayed: Option<(usize, Groups)>,
    pub(super) now: Instant,
    pub(super) loaded_at: Instant,
    pub(super) grace_until: Instant,
    /// The highest generation in any JoinGroup response of this coordinator.
    pub(super) latest_generation: i32,
    /// The metadata of a classic group's members at the start of its generation.
    pub(super) subscriptions: Vec<Bytes>,
    /// The requests to this coordinator for which it has generated no response yet.
    waiting: BTreeSet<Token>,
    /// The responses that no client has received, each with the high watermark that it waits for.
    responses: BTreeMap<Token, (usize, GroupResponse)>,
    pub(super) requests: u64,
    /// Whether all members use the classic protocol, and no limit on bytes applies.
    pub(super) is_classic_only: bool,
    /// The model of such a group. It is `None` from a stall until the next load.
    pub(super) rebalances: Option<Rebalances>,
    /// The cluster's version at this coordinator's last checked heartbeat.
    pub(super) heartbeat_version: Option<i64>,
    /// The epoch and the time of the last target assignment that this coordinator has computed, if known.
    pub(super) last_assignment: Option<(i32, Instant)>,
}

impl Broker {
    pub(super) fn new(config: BrokerConfig) -> Checked<Broker> {
        let mut cluster = Cluster::default();
        for (name, partitions) in [(TOPICS[0], 4), (TOPICS[1], 2), (CHANGELOG, 4)] {
            cluster.add_partitions(name, partitions);
        }
        for (name, seconds) in [
            ("group.consumer.min.session.timeout.ms", 1),
            ("group.share.min.session.timeout.ms", 1),
            ("group.streams.min.session.timeout.ms", 1),
            ("group.consumer.session.timeout.ms", config.session_timeout_s),
            ("group.share.session.timeout.ms", config.session_timeout_s),
            ("group.streams.session.timeout.ms", config.session_timeout_s),
            ("group.consumer.assignment.interval.ms", config.assignment_interval_s),
            ("group.streams.assignment.interval.ms", config.assignment_interval_s),
            ("group.streams.initial.rebalance.delay.ms", config.initial_rebalance_delay_s),
        ] {
            cluster.configure(name, seconds * 1000);
        }
        let settings = Settings {
            initial_rebalance_delay: Duration::from_secs(config.initial_rebalance_delay_s),
            offsets_retention: Duration::from_secs(config.offsets_retention_s),
            expiry_check_every: Duration::from_secs(config.retention_check_interval_s),
            offset_metadata_bytes_max: super::offsets::METADATA_BYTES_MAX,
            ..Settings::default()
        };
        let now = Instant(1_000_000_000);
        let mut broker = Broker {
            groups: Groups::new(settings.clone()),
            config,
            settings,
            metadata_bytes_max: 1 << 30,
            splits_batches: false,
            cluster: Arc::new(cluster),
            log: Log::new(),
            replayed: None,
            now,
            loaded_at: now,
            grace_until: now,
            latest_generation: -1,
            subscriptions: Vec::new(),
            waiting: BTreeSet::new(),
            responses: BTreeMap::new(),
            requests: 0,
            is_classic_only: false,
            rebalances: None,
            heartbeat_version: None,
            last_assignment: None,
        };
        broker.change_log(LogEvent::Reload { lag: 0 })?;
        Ok(broker)
    }

    /// The last record of the classic group.
    pub(super) fn stored_generation(&self) -> Option<&GroupMetadataValue> {
        self.log.history.iter().rev().find_map(|entry| match &entry.record {
            Some(GroupRecord::Group(_, value)) => Some(value.as_ref()),
            _ => None,
        })?
    }

    /// Compares the group with [`Rebalances`]. Call it before the coordinator's first request.
    pub(super) fn model_classic_protocol(&mut self) {
        self.rebalances = Some(Rebalances::load(self.stored_generation(), self.settings.clone(), self.now));
        self.is_classic_only = true;
    }

    /// Checks the effects of the timeouts up to now.
    fn check_timeouts(&mut self, effects: &Effects) -> Checked {
        let Some(model) = &mut self.rebalances else { return Ok(()) };
        model.advance(self.now);
        model.check(effects, describe_classic(&mut self.groups, self.now)?)
    }

    /// Passes a request to the coordinator and to the model of its protocol.
    fn handle(&mut self, token: Token, request: GroupRequest, uuid: Uuid) -> Checked<Effects> {
        if let Some(model) = &mut self.rebalances {
            let is_missing = matches!(request, GroupRequest::Join(_))
                && describe_classic(&mut self.groups, self.now)?.is_none();
            model.request(token, &request, uuid, !is_missing);
        }
        let is_checked = self.config.checks_heartbeats
            && match request {
                GroupRequest::Consumer(_) | GroupRequest::Streams(_) | GroupRequest::Share(..) => true,
                GroupRequest::Join(_) | GroupRequest::Leave(_) | GroupRequest::Heartbeat(_) => {
                    !self.is_classic_only
                }
                _ => false,
            };
        let before = if is_checked { Some((self.describe()?, request.clone())) } else { None };
        let effects = self.groups.handle(token, request, self.now, wall(self.now), uuid);
        if let Some(model) = &mut self.rebalances {
            model.check(&effects, describe_classic(&mut self.groups, self.now)?)?;
        }
        if let Some((group, request)) = before {
            let response = effects.answers.iter().find(|it| it.token == token).map(|it| &it.answer);
            if response.is_some() || matches!(request, GroupRequest::Consumer(_) | GroupRequest::Streams(_)) {
                self.check_heartbeat(&group, &request, response.required()?)?;
            }
            self.check_target(&group, response)?;
        }
        Ok(effects)
    }

    pub(super) fn send(&mut self, request: GroupRequest) -> Checked<Token> {
        self.requests += 1;
        let (token, uuid) =
            (Token(self.requests), Uuid::from_random_bits(self.requests.reverse_bits(), self.requests));
        let may_change_offsets = matches!(
            request,
            GroupRequest::Commit(_)
                | GroupRequest::ClassicCommit(_)
                | GroupRequest::Delete(_)
                | GroupRequest::DeleteOffsets(_)
                | GroupRequest::TopicsDeleted(_)
        );
        self.waiting.insert(token);
        let effects = self.handle(token, request, uuid)?;
        let changes_offsets = effects.records.iter().any(|it| matches!(it, GroupRecord::Offset(..)));
        ensure!(may_change_offsets || !changes_offsets, "a request changes offsets: {effects:?}");
        if let [OutgoingResponse { when, answer, .. }] = &effects.answers[..] {
            let is_rejected = matches!(
                answer,
                GroupResponse::Consumer(ConsumerResponse::Heartbeat(Err(_)))
                    | GroupResponse::Streams(StreamsResponse::Heartbeat(Err(_)))
                    | GroupResponse::Share(ShareResponse::Rejected(_))
            );
            ensure!(!is_rejected || effects.records.is_empty(), "a rejected request writes: {effects:?}");
            ensure!(!changes_offsets || *when == When::Committed, "{answer:?} does not wait for the log");
        }
        self.perform(effects)?;
        Ok(token)
    }

    /// Sends a request, and returns the response that the client gets once the log is committed.
    pub(super) fn call(&mut self, request: GroupRequest) -> Checked<GroupResponse> {
        let token = self.send(request)?;
        Ok(self.responses.remove(&token).required()?.1)
    }

    /// The response to a request, even if it still waits for the log.
    pub(super) fn peek(&self, token: Token) -> Option<&GroupResponse> {
        self.responses.get(&token).map(|(_, response)| response)
    }

    /// Takes the response to a request, if the broker has sent it.
    pub(super) fn receive(&mut self, token: Token) -> Option<GroupResponse> {
        self.responses.get(&token).filter(|(needs, _)| *needs <= self.log.high_watermark)?;
        self.responses.remove(&token).map(|(_, response)| response)
    }

    /// Whether a response may still arrive.
    pub(super) fn is_pending(&self, token: Token) -> bool {
        self.waiting.contains(&token) || self.responses.contains_key(&token)
    }

    pub(super) fn change_cluster(&mut self, change: impl FnOnce(&mut Cluster)) {
        change(Arc::make_mut(&mut self.cluster));
        self.groups.set_cluster(self.cluster.clone());
    }

    /// Advances the clock, and ticks the coordinator at each of its deadlines.
    pub(super) fn wait(&mut self, time: Duration) -> Checked {
        let until = self.now + time;
        while let Some(next) = self.groups.next_deadline().filter(|next| *next <= until) {
            self.now = self.now.max(next);
            let (start, effects) = (self.log.end(), self.groups.tick(self.now, wall(self.now)));
            self.check_timeouts(&effects)?;
            self.perform(effects)?;
            self.check_expiry(start)?;
            ensure!(self.groups.next_deadline() > Some(self.now), "a tick leaves an expired timer");
        }
        self.now = until;
        self.check_timeouts(&Effects::default())
    }

    /// Advances the clock, and ticks the coordinator only at the end.
    pub(super) fn skip(&mut self, time: Duration) -> Checked {
        self.now = self.now + time;
        self.grace_until = self.now + GRACE;
        self.rebalances = None;
        self.wait(Duration::ZERO)
    }

    pub(super) fn change_log(&mut self, event: LogEvent) -> Checked {
        let end = self.log.end();
        match self.log.apply(event) {
            LogChange::Committed(records) => self.groups.committed(records),
            LogChange::Compacted => self.replayed = None,
            LogChange::NewLeader => {
                let (loaded, effects) = self.load()?;
                if end == self.log.end() && effects.records.is_empty() {
                    self.check_restored(&loaded)?;
                }
                self.start(loaded, effects)?;
            }
        }
        Ok(())
    }

    /// Replaces the coordinator with the result of [`Broker::load`].
    pub(super) fn start(&mut self, groups: Groups, effects: Effects) -> Checked {
        (self.groups, self.loaded_at, self.latest_generation) = (groups, self.now, -1);
        (self.waiting, self.responses, self.heartbeat_version, self.last_assignment) = Default::default();
        self.load_subscriptions();
        if self.is_classic_only {
            self.model_classic_protocol();
        }
        self.perform(effects)
    }

    fn replay(&self, groups: &mut Groups, offsets: std::ops::Range<usize>) -> Checked {
        for entry in self.log.stored().filter(|entry| offsets.contains(&entry.offset)) {
            let is_committed = entry.offset < self.log.high_watermark;
            match (&entry.header, &entry.record) {
                (&Header::Marker { producer, commits }, _) => {
                    groups.replay_marker(producer, commits, is_committed)
                }
                (
                    &Header::Keyed { transaction: Some(producer), .. },
                    Some(GroupRecord::Offset(key, Some(value))),
                ) => groups.replay_pending(producer, key.clone(), value.clone(), is_committed),
                (_, Some(record)) if is_committed => groups.replay(record),
                (_, record) => groups.replay_uncommitted(record.as_ref().required()?),
            }
        }
        Ok(())
    }

    pub(super) fn load(&mut self) -> Checked<(Groups, Effects)> {
        let end = self.log.high_watermark;
        let replayed = self.replayed.take().filter(|(offset, _)| (1..=end).contains(offset));
        let (start, mut groups) = replayed.unwrap_or_else(|| (0, Groups::new(self.settings.clone())));
        groups.set_cluster(self.cluster.clone());
        groups.limit_metadata(self.metadata_bytes_max, 0);
        self.replay(&mut groups, start..end)?;
        self.replayed = Some((end, groups.clone()));
        self.replay(&mut groups, end..self.log.end())?;
        ensure_eq!(groups.unreadable_records(), 0);
        let effects = groups.loaded(self.now, wall(self.now));
        // Only a classic group may start a rebalance, for example if it exceeds `group.max.size`.
        ensure!(
            effects.records.iter().all(|it| matches!(it, GroupRecord::Group(..))),
            "loading writes {effects:?}"
        );
        Ok((groups, effects))
    }

    /// Appends a batch, as a later coordinator will decode it.
    pub(super) fn append(&mut self, records: &[GroupRecord], transaction: Option<ProducerId>) -> Checked {
        let (start, splits) = (self.log.end(), self.splits_batches && transaction.is_none());
        for record in records {
            let base_offset = if splits { self.log.end() } else { start };
            let (key, value) = record.encode().required()?;
            let header = Header::Keyed { key: key.clone(), is_tombstone: value.is_none(), transaction };
            self.log.append_to_batch(base_offset, header, Some(GroupRecord::decode(key, value).required()?));
        }
        Ok(())
    }

    fn perform(&mut self, effects: Effects) -> Checked {
        self.append(&effects.records, None)?;
        self.follow_subscriptions(&effects);
        self.check_empty_since(&effects)?;
        // A deleted group restarts its generation numbers.
        if effects.records.iter().any(|record| matches!(record, GroupRecord::Group(_, None))) {
            self.latest_generation = -1;
        }
        for OutgoingResponse { token, when, answer } in effects.answers {
            ensure!(self.waiting.remove(&token), "a request gets a second response: {answer:?}");
            if let GroupResponse::Joined(Ok(joined)) = &answer {
                self.latest_generation = self.latest_generation.max(joined.generation);
            }
            self.responses.insert(token, (if when == When::Now { 0 } else { self.log.end() }, answer));
        }
        if self.config.commits_at_once {
            self.change_log(LogEvent::COMMIT_ALL)?;
        }
        Ok(())
    }

    pub(super) fn describe(&mut self) -> Checked<Described> {
        describe(&mut self.groups, self.now)
    }

    fn check_restored(&self, loaded: &Groups) -> Checked {
        let [live, loaded] = self.groups.durable_states(loaded);
        ensure_eq!(live, loaded, "the log does not restore the groups");
        Ok(())
    }

    pub(super) fn audit(&mut self) -> Checked {
        self.groups.audit();
        let (mut loaded, effects) = self.load()?;
        if effects.records.is_empty() {
            self.check_restored(&loaded)?;
        }
        let live = self.describe()?;
        self.check_member_fetches(&live)?;
        // The descriptions of the other kinds include state that is not in the log.
        if let Described::Consumer(_) | Described::Share(_) = live {
            ensure_eq!(live, describe(&mut loaded, self.now)?);
        }
        self.check_fetches()
    }

    /// Commits all records, now and from now on.
    pub(super) fn end_faults(&mut self) -> Checked {
        self.config.commits_at_once = true;
        self.change_log(LogEvent::COMMIT_ALL)
    }

    /// Lets all timeouts and retention periods pass without any client.
    pub(super) fn finish(&mut self) -> Checked {
        self.audit()?;
        self.check_next_scan()?;
        (0..super::events::PRODUCERS).for_each(|producer| self.write_marker(ProducerId(producer), true));
        // A rebalance ends, then the sessions of its members, then another rebalance, then the retention.
        for _ in 0..5 {
            self.skip(LONGEST_PERIOD)?;
            self.wait(GRACE)?;
        }
        ensure!(self.waiting.is_empty(), "requests have no response: {:?}", self.waiting);
        if let Described::Share(_) = self.describe()? {
            self.call(GroupRequest::Share(GROUP.into(), ShareRequest::DeleteState(None)))?;
            self.call(GroupRequest::Delete(GROUP.into()))?;
        }
        ensure_eq!(
            self.call(GroupRequest::Survey)?,
            GroupResponse::Surveyed(Vec::new()),
            "a group does not expire"
        );
        ensure_eq!(self.groups.metadata_bytes(), 0);
        self.change_log(LogEvent::COMMIT_ALL)?;
        self.change_log(LogEvent::Compact { percent: 100, removes_tombstones: true })?;
        ensure_eq!(self.log.stored().find_map(|it| it.record.as_ref()), None, "a record has no tombstone");
        Ok(())
    }

    pub(super) fn effects(&self) -> String {
        format!("{} {}", self.log.effects(), self.cluster.version())
    }
}

/// Sends a request that must change nothing.
pub(super) fn read(groups: &mut Groups, request: GroupRequest, now: Instant) -> Checked<OutgoingResponse> {
    let mut effects = groups.handle(Token(0), request, now, wall(now), Uuid::ZERO);
    ensure!(effects.records.is_empty() && effects.answers.len() == 1, "a read has {effects:?}");
    effects.answers.pop().required()
}

fn describe_classic(groups: &mut Groups, now: Instant) -> Checked<Option<Description>> {
    match read(groups, GroupRequest::Describe(GROUP.into()), now)?.answer {
        GroupResponse::Described(result) => Ok(result.ok()),
        other => fail!("DescribeGroups gets {other:?}"),
    }
}

fn describe(groups: &mut Groups, now: Instant) -> Checked<Described> {
    let GroupResponse::Listed(all) = read(groups, GroupRequest::List(List::default()), now)?.answer else {
        fail!("ListGroups has another response")
    };
    let Some(listed) = all.into_iter().find(|it| it.group == GROUP) else { return Ok(Described::Missing) };
    let request = match listed.group_type {
        "consumer" => GroupRequest::Consumer(ConsumerRequest::Describe(listed.group)),
        "share" => GroupRequest::Share(listed.group, ShareRequest::Describe),
        "streams" => GroupRequest::Streams(StreamsRequest::Describe(listed.group)),
        _ => GroupRequest::Describe(listed.group),
    };
    Ok(match read(groups, request, now)?.answer {
        GroupResponse::Described(Ok(group)) => Described::Classic(group),
        GroupResponse::Consumer(ConsumerResponse::Described(Ok(group))) => Described::Consumer(group),
        GroupResponse::Share(ShareResponse::Described(group)) => Described::Share(group),
        GroupResponse::Streams(StreamsResponse::Described(Ok(group))) => Described::Streams(group),
        other => fail!("a listed group is not described: {other:?}"),
    })
}
