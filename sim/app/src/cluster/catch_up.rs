//! Decides when the services have started, and when they have processed all records.
//!
//! A commit proves that a record is processed. But a service may commit late or never, and need not repeat
//! its last commit if that fails. So it also counts as done once it has fetched everything and stays idle.

use super::Cluster;
use super::processes::{InstanceState, Processes};
use crate::bridge::{Notice, Output, ServiceState};
use crate::findings::Finding;
use protocol::messages::describe_share_group_offsets::{
    DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequestGroup,
};
use protocol::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestGroup};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

const MS: u64 = 1_000_000;
const POLL_MS: u64 = 400;
/// The longest wait for the services to connect and to join their groups.
const START_MS_MAX: u64 = 30_000;
/// The time without a request of a starting client, after which a service with groups has started.
const STARTED_MS: u64 = 700;
/// The idle time after which a service without groups or commits has started, or is done.
const IDLE_MS: u64 = 3000;
/// The wait for a commit: longer than librdkafka's longest backoff, and without a profile also than the
/// commit interval of Kafka Streams.
const COMMIT_WAIT_MS: (u64, u64) = (12_000, 35_000);
/// The wait for a fetch: longer than the default session timeout, and than the default transaction timeout if
/// the partition has an open transaction.
const STALLED_MS: (u64, u64) = (50_000, 70_000);

const REMEDY: &str = "Look for a consumer loop that an error has ended or blocked, a partition that stays \
                      paused after a rebalance, or a record that fails at every attempt.";

const REMEDY_IF_UNCOMMITTED: &str = "The check began without that commit. If the service was still working, raise \
                                     --commit-wait-ms. Otherwise look for a loop that an error has ended or blocked.";

/// A group, a topic and a partition.
type Input = (String, String, i32);

/// How far the services are.
#[derive(Default, PartialEq)]
struct Progress {
    committed: BTreeMap<Input, i64>,
    /// The first record that no running instance has fetched, and the first that is not committed.
    unread: Option<(Input, i64)>,
    uncommitted: Option<(Input, i64)>,
    has_open_transaction: bool,
}

impl Progress {
    /// The idle time after which the wait ends, and the least wait for a commit in a further run.
    fn waits_ms(&self, commit_wait_ms: u64) -> (u64, u64) {
        let own = match self {
            Progress { unread: Some(_), has_open_transaction: true, .. } => STALLED_MS.1,
            Progress { unread: Some(_), .. } => STALLED_MS.0,
            Progress { uncommitted: Some(_), .. } => commit_wait_ms,
            _ if self.committed.is_empty() => IDLE_MS,
            _ => POLL_MS,
        };
        (own, if self.committed.values().all(|it| *it < 0) { IDLE_MS } else { COMMIT_WAIT_MS.0 })
    }

    /// Whether more may follow, because an instance is starting or still writes its results.
    fn may_follow(&self, processes: &Processes, has_started: bool, now: u64) -> bool {
        let is_committed = self.uncommitted.is_none() && !self.committed.is_empty();
        // Without a group, an instance may never connect.
        let must_start = processes.has_restarted || !processes.groups.is_empty();
        processes.instances.values().any(|it| it.state != InstanceState::Running)
            || (must_start && !has_started)
            || (!is_committed && now - processes.last_write < IDLE_MS * MS)
    }
}

impl Cluster {
    pub(super) fn await_services(self: &Arc<Self>, state: ServiceState) {
        self.spawn(|cluster| async move {
            match state {
                ServiceState::Started => cluster.await_start().await,
                ServiceState::CaughtUp => {
                    cluster.until_caught_up().await;
                    // With `--ready`, the cluster does not see the end of the start.
                    if !cluster.state().processes.has_awaited_start {
                        let inputs = cluster.read_inputs().await;
                        cluster.state().outcome.profile.inputs = inputs;
                    }
                }
            }
            cluster.output(Output::Notice(Notice::Entered));
        });
    }

    async fn await_start(&self) {
        self.state().processes.has_awaited_start = true;
        if !self.until_started(START_MS_MAX).await {
            let seconds = START_MS_MAX / 1000;
            let text = format!(
                "the command began after {seconds} s, although not all instances had connected and joined their \
                 groups; use --ready for a service that starts slowly or connects only when it is used"
            );
            self.state().outcome.warnings.push(text);
        }
        let inputs = self.read_inputs().await;
        self.state().outcome.profile.inputs = inputs;
    }

    /// What running instances read, for groups that have members.
    async fn read_inputs(&self) -> BTreeSet<Input> {
        let groups = self.groups().await;
        let mut positions = self.state().analysis.service_positions();
        positions
            .retain(|(group, ..), it| it.is_read && groups.iter().any(|listed| listed.group_id == *group));
        positions.into_keys().collect()
    }

    /// The inputs of the run without faults that no running instance reads. A group's ID may vary between
    /// runs.
    fn unread_inputs(&self) -> Vec<Input> {
        let state = self.state();
        let positions = state.analysis.service_positions();
        let read = BTreeSet::from_iter(
            positions.iter().filter(|(_, it)| it.is_read).map(|((_, topic, index), _)| (topic, index)),
        );
        let exists = |topic: &String| state.topics.values().any(|name| name == topic);
        let unread = self
            .setup
            .usual
            .inputs
            .iter()
            .filter(|(_, topic, index)| !read.contains(&(topic, index)) && exists(topic));
        unread.cloned().collect()
    }

    /// Returns false after `ms_max`.
    pub(super) async fn until_started(&self, ms_max: u64) -> bool {
        self.operator.retry(ms_max, || async { self.have_started().await.then_some(()) }).await.is_some()
    }

    async fn have_started(&self) -> bool {
        let is_quiet = {
            let (now, processes) = (self.world.now_nanos(), &self.state().processes);
            let quiet_ms = if processes.groups.is_empty() { IDLE_MS } else { STARTED_MS };
            processes.instances.values().all(|it| it.has_connected)
                && now - processes.last_start >= quiet_ms * MS
        };
        is_quiet
            && self.outage.available_permits() > 0
            && self.unread_inputs().is_empty()
            && self.are_groups_stable().await
    }

    async fn are_groups_stable(&self) -> bool {
        let groups = self.groups().await;
        let own = &self.state().processes.groups;
        groups.iter().all(|it| it.group_state == "Stable" || !own.contains_key(&it.group_id))
    }

    pub(super) fn has_active_fault(&self) -> bool {
        self.process.available_permits() == 0
            || self.outage.available_permits() == 0
            || self.state().registry_outages > 0
    }

    async fn until_caught_up(&self) {
        let (mut last, mut changed_at, mut longest_ms) = (Progress::default(), self.world.now_nanos(), 0);
        let commit_wait_ms = self.setup.services.commit_wait_ms.unwrap_or(COMMIT_WAIT_MS.1);
        while self.state().signals.is_some() {
            self.sleep_ms(POLL_MS).await;
            let (progress, now) = (self.progress().await, self.world.now_nanos());
            if progress.as_ref() != Some(&last) || self.has_active_fault() {
                longest_ms = longest_ms.max((now - changed_at) / MS);
                (last, changed_at) = (progress.unwrap_or_default(), now);
                continue;
            }
            let has_started = self.have_started().await;
            let (now, state) = (self.world.now_nanos(), &mut *self.state());
            let last_fault = state.analysis.table.faults.last().map_or(0, |fault| fault.at);
            let idle_ms = (now - changed_at.max(state.processes.last_delivery).max(last_fault)) / MS;
            let (wait_ms, next_wait_ms) = last.waits_ms(commit_wait_ms);
            if idle_ms < wait_ms
                || (idle_ms < START_MS_MAX && last.may_follow(&state.processes, has_started, now))
            {
                continue;
            }
            // After a fault, one instance may get the whole input as one batch.
            let work_ms = state
                .processes
                .first_delivery
                .filter(|_| next_wait_ms > IDLE_MS)
                .map_or(0, |at| changed_at.saturating_sub(at) / MS);
            let instances = u64::from(self.setup.services.instances / self.setup.services.programs.max(1));
            state.outcome.profile.commit_wait_ms =
                Some(next_wait_ms.max((instances + 1) * longest_ms.max(work_ms)));
            let describe = |name: &str, verb: &str, ((group, topic, index), offset): (Input, i64)| Finding {
                name: name.into(),
                what: format!(
                    "Group {group:?} has not {verb} {topic}-{index} from offset {offset} on. It made no progress for {} s without a fault.",
                    wait_ms / 1000
                ),
                remedy: if verb == "fetched" { REMEDY } else { REMEDY_IF_UNCOMMITTED }.into(),
                at: now,
                records: Some((format!("{topic}-{index}"), offset..offset + 1)),
                topic: Some(topic),
                ..Finding::default()
            };
            match last.unread {
                Some(unread) => state.outcome.hints.push(describe("stalled_consumer", "fetched", unread)),
                None => state
                    .outcome
                    .hints
                    .extend(last.uncommitted.map(|it| describe("uncommitted_records", "committed", it))),
            }
            return;
        }
    }

    /// `None` while a coordinator or a leader is not available.
    async fn progress(&self) -> Option<Progress> {
        let (groups, mut progress) = (self.state().processes.groups.clone(), Progress::default());
        let mut positions = self.state().analysis.service_positions();
        positions.retain(|(group, ..), position| groups.contains_key(group) || position.start.is_some());
        // A consumer that cannot join its group has no position, although records wait for it.
        for input in self.unread_inputs() {
            if !positions.keys().any(|(_, topic, index)| (topic, index) == (&input.1, &input.2)) {
                positions.entry(input).or_default();
            }
        }
        let mut all = BTreeMap::from_iter(positions.keys().map(|(group, ..)| (group.clone(), "classic")));
        all.extend(groups);
        for (group, group_type) in all {
            let mut committed = self.committed_offsets(&group, group_type).await?;
            committed.retain(|(input, _)| group_type == "share" || positions.contains_key(input));
            progress.committed.extend(committed);
        }
        for input in positions.keys() {
            progress.committed.entry(input.clone()).or_insert(-1);
        }
        for (input, committed) in &progress.committed {
            let position = positions.get(input).copied().unwrap_or_default();
            let from = if *committed < 0 { position.start.unwrap_or(0) } else { *committed };
            let Some(log) = self.read_log(&input.1, input.2, from).await? else { continue };
            let first = |from| log.first_record_from(from).map(|offset| (input.clone(), offset));
            progress.uncommitted = progress.uncommitted.or_else(|| first(from));
            progress.unread = first(from.max(position.fetched));
            if progress.unread.is_some() {
                progress.has_open_transaction = log.has_open_transaction();
                break;
            }
        }
        Some(progress)
    }

    async fn committed_offsets(&self, group: &str, group_type: &str) -> Option<Vec<(Input, i64)>> {
        let (group_id, mut offsets) = (group.to_owned(), Vec::new());
        let mut add =
            |topic: &str, index, offset| offsets.push(((group.into(), topic.into(), index), offset));
        if group_type == "share" {
            let groups = vec![DescribeShareGroupOffsetsRequestGroup { group_id, topics: None }];
            let mut response =
                self.call_coordinator(group, &DescribeShareGroupOffsetsRequest { groups }).await?;
            for topic in response.groups.pop_if(|it| it.error_code == 0)?.topics {
                topic
                    .partitions
                    .iter()
                    .for_each(|it| add(&topic.topic_name, it.partition_index, it.start_offset));
            }
        } else {
            let groups = vec![OffsetFetchRequestGroup { group_id, topics: None, ..Default::default() }];
            let mut response =
                self.call_coordinator(group, &OffsetFetchRequest { groups, ..Default::default() }).await?;
            for topic in response.groups.pop_if(|it| it.error_code == 0)?.topics {
                let name = self.state().topics.get(&topic.topic_id)?.clone();
                topic.partitions.iter().for_each(|it| add(&name, it.partition_index, it.committed_offset));
            }
        }
        Some(offsets)
    }
}
