//! Recovers the metadata log and the quorum state from disk, and starts the KRaft tasks.
//!
//! ```text
//! open the log ─▶ restore a snapshot ─▶ read quorum-state ─▶ start the driver ─▶ controller tasks
//! ```

use super::balancer::Balancer;
use super::committed_image::PublisherHandle;
use super::controller_writes::PendingCommits;
use super::controller_writes::open_logs;
use super::driver::{KraftDriver, METADATA};
use super::failure_detector::{ALERTS_MAX, FailureDetector, LivenessAlert};
use super::handle::{Handle, INBOX_MAX, Request};
use super::handovers;
use super::history::HistoryTracker;
use super::inspection::Inspection;
use super::leadership::QuorumLeadership;
use super::members::QuorumMembers;
use super::members::voter_addresses::AddressWarnings;
use super::no_controller_warning::NoControllerWarning;
use super::peers::Peers;
use super::quorum_events::{EVENTS_MAX, QuorumEvent};
use super::security_image::{Observer, SecurityImage};
use super::snapshot::policy::SnapshotPolicy;
use super::snapshot::restore::{Restored, restore};
use super::timestamps::Purge;
use super::unclean_recovery::{ELECTION_REQUESTS_MAX, ElectionRequest, UncleanRecoveryManager};
use crate::known_history::KnownHistory;
use crate::mutation_quotas::Mutations;
use crate::node_security::NodeSecurity;
use controller::{Controller, ElectLeaders, METADATA_TOPIC};
use log::{CheckpointError, Log, LogConfig, MetaProperties, OpenError, PartitionName, Recovery};
use model::Offset;
use model::config::{BrokerSettings, QuorumSettings};
use model::time::Duration;
use raft::{Config, ELECTION_FILE_NAME, ElectionState, Quorum, ReplicaKey, Timeouts, Voters};
use runtime::{Disk, Runtime};
use std::collections::{BTreeMap, VecDeque};
use std::path::Path;
use std::sync::Arc;
use storage::checkpoints::Checkpoints;
use storage::dir_failure::LogDirFailure;
use storage::disk_full::DiskFullReporter;
use storage::disk_space::DiskSpaceMonitor;
use storage::recovery_report;
use sync::Snapshot;
use tokio::sync::{Notify, mpsc};
use tracing::warn;

/// The metadata log and the quorum state, recovered from disk. No task runs yet.
pub struct RecoveredQuorum<R: Runtime> {
    name: PartitionName,
    log: Log<R::Disk>,
    quorum: Quorum,
    controller: Controller,
    history: HistoryTracker,
    snapshots: log::snapshot::Snapshots<R::Disk>,
    shelf: SnapshotPolicy,
    purge: Option<Purge>,
    space: DiskSpaceMonitor,
    /// This replica of the metadata log, and the voters.
    pub replicas: QuorumMembers,
}

/// The inputs of the tasks that only a controller runs.
pub struct ControllerTasks {
    handle: Handle,
    leaderless: Arc<Notify>,
    commits: Arc<Notify>,
    requested: mpsc::Receiver<ElectionRequest>,
    rounds: mpsc::Receiver<ElectLeaders>,
    alert_receiver: mpsc::Receiver<LivenessAlert>,
    security: NodeSecurity,
}

/// Opens the metadata log, and restores the latest snapshot and the election state.
pub async fn open<R: Runtime>(
    rt: &R,
    settings: &BrokerSettings,
    meta: &MetaProperties,
    inspection: &Inspection,
    security: &NodeSecurity,
    checkpoints: &Checkpoints,
    space: &DiskSpaceMonitor,
) -> Result<RecoveredQuorum<R>, BootError> {
    let name = PartitionName::metadata();
    let votes = settings.roles.controller;
    let (mut log, recovered) = loop {
        let known = checkpoints.checkpointed_state(name.clone()).await.recovery;
        // The quorum does not depend on an observer's log. Anything that recovery truncates is fetched again.
        let recovery = Recovery { killed: known.killed && votes, ..known };
        match Log::open(rt.disk().clone(), name.dir(), log_config(settings), recovery).await {
            Err(OpenError::Disk(error)) if space.release_for(&error).await => {}
            Err(error @ OpenError::Lost { .. }) => {
                return Err(BootError(format!(
                    "{METADATA_TOPIC}-0: {error}; a segment or recovery-point-offset-checkpoint is corrupt. \
                     Run `tidemark log verify`"
                )));
            }
            opened => break opened.map_err(|error| BootError(error.to_string()))?,
        }
    };
    recovery_report::report_recovery(rt, METADATA, None, &log, &recovered);
    let Restored { snapshots, kept, image, view, history } =
        restore(rt, &mut log, &name, checkpoints, &meta.cluster).await?;
    let state = election_state(rt.disk(), &name.dir(), votes).await?;
    // Earlier releases ran a quorum of one beside any bootstrap server with the node's own port.
    let has_led = state.is_some_and(|state| state.leader == Some(settings.node_id));
    let is_alone = has_led && history.latest().is_none() && settings.quorum_voters.is_empty();
    let stored = history.latest().map(|(_, record)| record.clone());
    let replicas = QuorumMembers::new(settings, meta, security, stored, is_alone);
    let (me, bootstrap) = (replicas.local.me, replicas.controllers.load().bootstrap_ids());
    let voters = match &settings.quorum_voters[..] {
        [] if bootstrap.is_empty() => Voters::new([me]),
        [] => Voters::default(),
        // Static voters are identified by node ID only (`kraft.version` 0).
        voters => Voters::new(voters.iter().map(|voter| ReplicaKey { id: voter.id, directory: None })),
    };
    let config = Config { me, voters, timeouts: timeouts(&settings.quorum) };
    let mut quorum = Quorum::new(config, state, view).with_voter_history(history, bootstrap);
    if state.is_none() && log.end().0 > Offset::ZERO {
        // A voter writes no state until it has recovered, so that recovery was interrupted.
        quorum.recover_lost_votes();
    }
    let history = HistoryTracker::read(rt.disk(), &log).await;
    let quorum = quorum.with_committed(history.committed_end());
    let mut controller = Controller::new(meta.cluster.clone(), controller::Settings::of(settings));
    if let Some(error) = &inspection.bootstrap_error {
        return Err(BootError(format!(
            "cannot read the SCRAM users that the directory was formatted with: {error}"
        )));
    }
    controller.bootstrap_with(inspection.bootstrap.credentials.clone());
    controller.bootstrap_with_features(inspection.bootstrap.features.clone());
    if let Some(image) = image {
        controller.load(image);
    }
    // No node may follow this one before the driver has searched the log for activations.
    replicas
        .history
        .publish(KnownHistory { logged: None, ..history.known(controller.committed(), quorum.log()) });
    let shelf = SnapshotPolicy::new(settings.snapshots, kept);
    let purge = inspection.timestamp_deltas_end.map(Purge::below);
    let space = space.clone();
    Ok(RecoveredQuorum { name, log, quorum, controller, history, snapshots, shelf, purge, space, replicas })
}

impl<R: Runtime> RecoveredQuorum<R> {
    /// Starts the driver and its connections to the other voters. The driver sends committed images to
    /// `applied`.
    pub fn start(
        self,
        rt: &R,
        settings: &BrokerSettings,
        applied: PublisherHandle,
        checkpoints: &Checkpoints,
        dir_failure: &LogDirFailure,
    ) -> (Handle, ControllerTasks) {
        let (handle, Inboxes { requests, events, alert_receiver, requested }) =
            new_handle(rt, settings, applied, &self.replicas);
        let peers = Peers::new(rt, settings, &self.replicas, &handle.events, &handle.alerts);
        let [leaderless, commits] = [(); 2].map(|()| Arc::new(Notify::new()));
        let (balancing, rounds) = mpsc::channel(handovers::ROUNDS_MAX);
        let driver = KraftDriver {
            rt: rt.clone(),
            settings: settings.clone(),
            name: self.name,
            log: self.log,
            quorum: self.quorum,
            controller: self.controller,
            history: self.history,
            snapshots: self.snapshots,
            snapshot_policy: self.shelf,
            taking: None,
            incoming: None,
            purge: self.purge,
            applied: handle.applied.clone(),
            security_image: handle.security_image.clone(),
            checkpoints: checkpoints.clone(),
            dir_failure: dir_failure.clone(),
            mutations: Mutations::new(Duration::from_secs(settings.mutation_window_seconds)),
            pending: PendingCommits::default(),
            activation: VecDeque::new(),
            requests,
            stopping: handle.stopping.clone(),
            full: DiskFullReporter::default(),
            space: self.space,
            stuck: handle.stuck.clone(),
            events,
            peers,
            members: self.replicas.clone(),
            alerts: handle.alerts.clone(),
            leaderless: leaderless.clone(),
            commits: commits.clone(),
            balancing,
            raft_requests: BTreeMap::new(),
            next_token: 0,
            leadership: handle.leadership.clone(),
            listeners_closed: false,
            no_controller_warning: NoControllerWarning::default(),
            address_warnings: AddressWarnings::default(),
            replay_checker: None,
        };
        checkpoints.record(driver.log_offsets());
        rt.spawn_detached("metadata", driver.run());
        let security = self.replicas.security;
        (
            handle.clone(),
            ControllerTasks { handle, leaderless, commits, requested, rounds, alert_receiver, security },
        )
    }
}

/// The receiving ends of a [`Handle`].
struct Inboxes {
    requests: mpsc::Receiver<Request>,
    events: mpsc::Receiver<QuorumEvent>,
    alert_receiver: mpsc::Receiver<LivenessAlert>,
    requested: mpsc::Receiver<ElectionRequest>,
}

fn new_handle<R: Runtime>(
    rt: &R,
    settings: &BrokerSettings,
    applied: PublisherHandle,
    replicas: &QuorumMembers,
) -> (Handle, Inboxes) {
    let (requests, inbox) = mpsc::channel(INBOX_MAX);
    let (events, event_receiver) = mpsc::channel(EVENTS_MAX);
    let (alerts, alert_receiver) = mpsc::channel(ALERTS_MAX);
    let (recoveries, requested) = mpsc::channel(ELECTION_REQUESTS_MAX);
    let observer = settings.security().authorizer.map(|_| {
        let rt = rt.clone();
        Box::new(move |event| rt.report(event)) as Observer
    });
    let security_image = Arc::new(SecurityImage::new(applied.latest(), observer));
    let handle = Handle {
        requests,
        stopping: Arc::default(),
        stuck: Arc::new(Snapshot::new(None)),
        events,
        applied,
        security_image,
        leadership: Arc::new(Snapshot::new(QuorumLeadership::default())),
        controllers: replicas.controllers.clone(),
        security: Arc::new(settings.security()),
        alerts,
        recoveries,
        open_logs: open_logs::checker(rt, settings, &replicas.security),
        handovers: handovers::sender(rt, settings, &replicas.security),
        balancer: Arc::default(),
        rejects_writes: None,
        observer: None,
    };
    (handle, Inboxes { requests: inbox, events: event_receiver, alert_receiver, requested })
}

impl ControllerTasks {
    /// Starts unclean recovery, automatic preferred elections, the balancer, the removal of expired tokens
    /// and the failure detector, if this node is a controller.
    pub fn start<R: Runtime>(self, rt: &R, settings: &BrokerSettings) {
        if !settings.roles.controller {
            return;
        }
        let recoveries =
            UncleanRecoveryManager::new(rt.clone(), settings, self.security.clone(), self.handle.clone());
        rt.spawn_detached("recoveries", recoveries.run(self.leaderless, self.requested));
        rt.spawn_detached("preferred-leaders", self.handle.clone().balance_leaders(self.rounds));
        let balancer = Balancer::new(rt.clone(), settings, self.security.clone(), self.handle.clone());
        rt.spawn_detached("balancer", balancer.run(self.commits));
        if self.handle.token_key().is_ok() {
            rt.spawn_detached("tokens", self.handle.clone().remove_expired_tokens(rt.clone()));
        }
        // Without a controller listener no other broker can register, so there is none to probe.
        if !settings.controller_listeners.is_empty() {
            let probes =
                FailureDetector::new(rt.clone(), settings, self.security, self.handle, self.alert_receiver);
            rt.spawn_detached("probes", probes.run());
        }
    }
}

/// Why the node cannot join the quorum.
#[derive(Debug)]
pub struct BootError(pub String);

fn timeouts(quorum: &QuorumSettings) -> Timeouts {
    Timeouts {
        election: Duration::from_millis(quorum.election_timeout_ms),
        fetch: Duration::from_millis(quorum.fetch_timeout_ms),
        election_backoff_max: Duration::from_millis(quorum.election_backoff_ms_max),
        backoff: Duration::from_millis(quorum.retry_backoff_ms),
        ..Timeouts::DEFAULT
    }
}

/// Reads the persisted election state. A voter does not start if it is unreadable, because it could vote
/// twice. An observer does not need it.
pub(super) async fn election_state<D: Disk>(
    disk: &D,
    dir: &Path,
    votes: bool,
) -> Result<Option<ElectionState>, BootError> {
    let path = dir.join(ELECTION_FILE_NAME);
    let corruption = match log::read_text(disk, &path).await {
        Ok(text) => match text.as_deref().map(ElectionState::decode).transpose() {
            Ok(state) => return Ok(state),
            Err(error) => format!("{}: {error}", path.display()),
        },
        Err(error @ CheckpointError::Malformed { .. }) => error.to_string(),
        Err(error @ CheckpointError::Disk(_)) => return Err(BootError(error.to_string())),
    };
    if votes {
        return Err(BootError(corruption));
    }
    warn!(corruption, "ignoring a corrupt quorum-state file: this node is not a voter");
    Ok(None)
}

fn log_config(settings: &BrokerSettings) -> LogConfig {
    let forever = |ms| i64::try_from(ms).unwrap_or(i64::MAX);
    LogConfig {
        segment_bytes: settings.metadata_segment_bytes,
        segment_ms: settings.metadata_segment_ms.map_or(i64::MAX, forever),
        producers: false,
        ..LogConfig::default()
    }
}
