//! The controller's state: the committed image and, on the active controller, the speculative one.
//!
//! ```text
//!   standby ──became_leader──► active                        standby:  committed == speculative
//!      ▲                         │ decide, appended           active:   committed ─pending─► speculative
//!      └────────resigned─────────┘ committed_to
//! ```
//!
//! A standby receives committed records through `follow`. The active controller appends its own: `appended`
//! replays them into the speculative image immediately and saves that image after each batch, and
//! `committed_to` promotes the one at the high watermark to the committed image. `resigned` discards
//! uncommitted state. If the next leader commits those records, they arrive again through `follow`.

mod nodes;

use crate::activation;
use crate::alter_configs::{self, AlterConfigs};
use crate::alter_quotas::{self, AlterQuotas};
use crate::balancing::round::{self, BalancerRound};
use crate::brokers::sessions::Sessions;
use crate::decision::{ApiError, Decision, Reason};
use crate::image::ClusterImage;
use crate::image::acls::AclFilter;
use crate::image::replay::ReplayError;
use crate::partitions::alter_partition::{AlterOutcome, AlterPartitions};
use crate::partitions::assign_directories::{self, AssignDirectories};
use crate::partitions::elect_leaders::{ElectLeaders, ElectionOutcomes, LeaderBalancer};
use crate::partitions::lost_replicas::{LoseReplicas, LossOutcome, OpenLogQuery};
use crate::partitions::reassign_partitions::{ReassignPartitions, ReassignmentOutcomes};
use crate::partitions::unclean_recovery::Recovery;
use crate::partitions::{
    alter_partition, elect_leaders, lost_replicas, reassign_partitions, unclean_recovery,
};
use crate::security::acls;
use crate::security::scram::{self, AlteredCredential, CredentialOutcomes};
use crate::security::tokens::{self, NewToken, TokenExpiry};
use crate::settings::Settings;
use crate::topics::create_partitions::{CreatePartitions, PartitionsOutcome};
use crate::topics::create_topics::{CreateTopics, TopicOutcome};
use crate::topics::delete_topics::{DeletedTopic, TopicToDelete};
use crate::topics::mutation_quota::Permits;
use crate::topics::{create_partitions, create_topics, default_factor, default_min_isr, delete_topics};
use crate::update_features::{self, UpdateFeatures};
use model::security::{AclBinding, DelegationToken};
use model::{BrokerEpoch, BrokerId, ClusterId, Instant, LeaderEpoch, Offset, PartitionKey};
use records::metadata::{FeatureLevelRecord, MetadataRecord, UserScramCredentialRecord};
use std::collections::VecDeque;
use std::sync::Arc;

/// The controller state machine, in either the active or the standby role.
#[derive(Clone, Debug)]
pub struct Controller {
    settings: Settings,
    /// The image of all records up to the last known high watermark.
    committed: ClusterImage,
    /// The image of all appended records. It ends at or after `committed`, and equals it on a standby.
    speculative: ClusterImage,
    /// The end offset and speculative image of each uncommitted batch, in ascending order.
    pending: VecDeque<(Offset, ClusterImage)>,
    /// The leader epoch, while this node is the active controller.
    active: Option<LeaderEpoch>,
    /// The broker sessions. Only the active controller tracks them, and they are not persisted.
    sessions: Sessions,
    /// The schedule of preferred leader elections. Only the active controller uses it.
    balance: LeaderBalancer,
    /// The credentials to write if this node is the first leader of a new cluster.
    bootstrap_credentials: Arc<[UserScramCredentialRecord]>,
    /// The feature levels of a new cluster. Empty for the defaults.
    bootstrap_features: Arc<[FeatureLevelRecord]>,
}

/// An action that the active controller takes on a timer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimedAction {
    /// This broker was fenced because its session expired (`broker.session.timeout.ms`).
    Fenced(BrokerId, BrokerEpoch),
    /// Preferred leaders were elected for this number of partitions.
    Balanced(usize),
}

impl Controller {
    /// Creates a standby with an empty image.
    pub fn new(cluster_id: ClusterId, settings: Settings) -> Controller {
        let image = ClusterImage::new(cluster_id);
        let sessions = Sessions::new(settings.session_timeout);
        let balance = LeaderBalancer::new(settings.leader_balance);
        Controller {
            settings,
            committed: image.clone(),
            speculative: image,
            pending: VecDeque::new(),
            active: None,
            sessions,
            balance,
            bootstrap_credentials: Arc::default(),
            bootstrap_features: Arc::default(),
        }
    }

    /// Sets the SCRAM credentials that this node writes if it becomes the first leader of a new cluster. They
    /// must be valid, and fit in one batch with the other bootstrap records.
    pub fn bootstrap_with(&mut self, credentials: Vec<UserScramCredentialRecord>) {
        self.bootstrap_credentials = credentials.into();
    }

    /// Sets the feature levels that the directory was formatted with. They must be supported.
    pub fn bootstrap_with_features(&mut self, levels: Vec<FeatureLevelRecord>) {
        self.bootstrap_features = levels.into();
    }

    /// The committed image, including any open transaction. Publish only its [`ClusterImage::visible`] part.
    pub fn committed(&self) -> &ClusterImage {
        &self.committed
    }

    /// The image including uncommitted records. Decisions are made on it.
    pub fn speculative(&self) -> &ClusterImage {
        &self.speculative
    }

    /// The epoch in which this node is the active controller.
    pub fn active(&self) -> Option<LeaderEpoch> {
        self.active
    }

    /// The number of uncommitted batches. The server bounds it by rejecting requests.
    pub fn pending(&self) -> usize {
        self.pending.len()
    }

    /// Replays one committed batch, starting at `base`, on a standby. After an error the node cannot follow
    /// the log any further, and the images reflect the last valid record.
    pub fn follow(&mut self, base: Offset, records: &[MetadataRecord]) -> Result<(), ReplayError> {
        assert!(self.active.is_none(), "only a standby follows the log");
        let replayed = replay_all(&mut self.committed, base, records);
        self.speculative = self.committed.clone();
        self.assert_invariants();
        replayed
    }

    /// Skips committed offsets that hold no metadata records, such as control batches.
    pub fn follow_to(&mut self, end: Offset) {
        assert!(self.active.is_none(), "the active controller uses committed_to");
        if end > self.committed.end() {
            self.committed.skip_to(end);
            self.speculative = self.committed.clone();
        }
        self.assert_invariants();
    }

    /// Replaces all state with an image loaded from a snapshot.
    pub fn load(&mut self, image: ClusterImage) {
        assert!(self.active.is_none(), "only a standby loads a snapshot");
        self.committed = image.clone();
        self.speculative = image;
        self.assert_invariants();
    }

    /// Activates the controller in `epoch`. The node must have replayed all earlier records, and must append
    /// the returned records before any others. Every unfenced broker gets a new session.
    pub fn became_leader(&mut self, now: Instant, epoch: LeaderEpoch) -> Decision<()> {
        assert!(self.active.is_none_or(|before| before < epoch), "the leader epoch must increase");
        assert!(self.pending.is_empty(), "a standby has no pending batches");
        self.active = Some(epoch);
        self.sessions.end();
        self.sessions.begin(now, &self.speculative);
        self.balance.begin(now);
        self.assert_invariants();
        activation::activate(
            &self.speculative,
            &self.settings,
            &self.bootstrap_features,
            &self.bootstrap_credentials,
        )
    }

    /// Records that the next batch of [`Decision::batches`] was appended at `base`. On error, nothing
    /// changes.
    pub fn appended(&mut self, base: Offset, records: &[MetadataRecord]) -> Result<(), ReplayError> {
        assert!(self.active.is_some(), "only the active controller appends");
        let mut image = self.speculative.clone();
        replay_all(&mut image, base, records)?;
        assert!(image.end() > self.speculative.end(), "a batch is not empty");
        for (at, record) in (0..).zip(records) {
            self.sessions.appended(base.plus(at), record);
        }
        self.pending.push_back((image.end(), image.clone()));
        self.speculative = image;
        self.assert_invariants();
        Ok(())
    }

    /// Records that the quorum's control records were appended, up to `end`.
    pub fn appended_control_records(&mut self, end: Offset) {
        assert!(self.active.is_some(), "only the active controller appends");
        self.speculative.skip_to(end);
        self.pending.push_back((end, self.speculative.clone()));
        self.assert_invariants();
    }

    /// Advances the committed image to `high_watermark`. Returns true if it changed.
    pub fn committed_to(&mut self, high_watermark: Offset) -> bool {
        let mut changed = false;
        while self.pending.front().is_some_and(|(end, _)| *end <= high_watermark) {
            let (_, image) = self.pending.pop_front().expect("the queue is not empty");
            self.committed = image;
            changed = true;
        }
        self.assert_invariants();
        changed
    }

    /// Returns to standby and discards uncommitted state.
    pub fn resigned(&mut self) {
        self.active = None;
        self.sessions.end();
        self.balance.end();
        self.pending.clear();
        self.speculative = self.committed.clone();
        self.assert_invariants();
    }

    /// Handles a CreateTopics request, or an automatic creation triggered by a Metadata request.
    pub fn create_topics(
        &self,
        request: &CreateTopics,
        permits: &mut Permits,
    ) -> Result<Decision<Vec<TopicOutcome>>, ApiError> {
        create_topics::create_topics(self.ready()?, request, &self.settings, permits)
    }

    /// Handles a DeleteTopics request.
    pub fn delete_topics(
        &self,
        request: &[TopicToDelete],
        permits: &mut Permits,
    ) -> Result<Decision<Vec<DeletedTopic>>, ApiError> {
        delete_topics::delete_topics(self.ready()?, request, &self.settings, permits)
    }

    /// Handles a CreatePartitions request.
    pub fn create_partitions(
        &self,
        request: &CreatePartitions,
        permits: &mut Permits,
    ) -> Result<Decision<Vec<PartitionsOutcome>>, ApiError> {
        create_partitions::create_partitions(self.ready()?, request, &self.settings, permits)
    }

    /// Handles an IncrementalAlterConfigs or AlterConfigs request.
    pub fn alter_configs(
        &self,
        request: &AlterConfigs,
    ) -> Result<Decision<Vec<Result<(), ApiError>>>, ApiError> {
        Ok(alter_configs::alter_configs(self.ready()?, request, &self.settings))
    }

    /// For each resource of a request, the dead-letter topic that the client must have a right on.
    pub fn new_dead_letter_topics(&self, request: &AlterConfigs) -> Vec<Option<String>> {
        let topic = |it| {
            alter_configs::new_dead_letter_topic(&self.speculative, it, request.replaces, &self.settings)
        };
        request.resources.iter().map(topic).collect()
    }

    /// Handles an AlterClientQuotas request.
    pub fn alter_quotas(
        &self,
        request: &AlterQuotas,
    ) -> Result<Decision<Vec<Result<(), ApiError>>>, ApiError> {
        Ok(alter_quotas::alter_quotas(self.ready()?, request))
    }

    /// Handles a CreateAcls request. `random` gives the bits of the new ids.
    pub fn create_acls(
        &self,
        bindings: &[AclBinding],
        random: &mut dyn FnMut() -> u64,
    ) -> Result<Decision<Vec<Result<(), ApiError>>>, ApiError> {
        acls::create(self.ready()?, bindings, random)
    }

    /// Handles a DeleteAcls request. The reply has the deleted ACLs of each filter.
    pub fn delete_acls(&self, filters: &[AclFilter]) -> Result<Decision<Vec<Vec<AclBinding>>>, ApiError> {
        acls::delete(self.ready()?, filters)
    }

    /// Handles an AlterUserScramCredentials request, with its deletions first.
    pub fn alter_scram_credentials(
        &self,
        changes: &[AlteredCredential],
    ) -> Result<Decision<CredentialOutcomes>, ApiError> {
        scram::alter(self.ready()?, changes)
    }

    /// Handles a CreateDelegationToken request. `now_ms` is the wall clock.
    pub fn create_token(
        &self,
        request: NewToken,
        now_ms: i64,
    ) -> Result<Decision<DelegationToken>, ApiError> {
        tokens::create(self.ready()?, request, now_ms)
    }

    /// Handles a RenewDelegationToken request. The reply is the token's new expiry time.
    pub fn renew_token(&self, request: &TokenExpiry, now_ms: i64) -> Result<Decision<i64>, ApiError> {
        tokens::renew(self.ready()?, request, now_ms)
    }

    /// Handles an ExpireDelegationToken request. The reply is the token's new expiry time.
    pub fn expire_token(&self, request: &TokenExpiry, now_ms: i64) -> Result<Decision<i64>, ApiError> {
        tokens::expire(self.ready()?, request, now_ms)
    }

    /// Removes the delegation tokens that have expired. The reply is their number.
    pub fn remove_expired_tokens(&self, now_ms: i64) -> Result<Decision<usize>, ApiError> {
        Ok(tokens::remove_expired(self.ready()?, now_ms))
    }

    /// Handles an UpdateFeatures request.
    pub fn update_features(&self, request: &UpdateFeatures) -> Result<Decision<()>, ApiError> {
        update_features::update_features(self.ready()?, request, &self.settings)
    }

    /// Handles an ElectLeaders request. Unclean elections use `recoveries`: the result of
    /// [`Controller::recoveries_for`], updated with the replicas' responses.
    pub fn elect_leaders(
        &self,
        request: &ElectLeaders,
        recoveries: &[Recovery],
    ) -> Result<Decision<Vec<ElectionOutcomes>>, ApiError> {
        elect_leaders::elect_leaders(self.ready()?, request, recoveries, &self.settings)
    }

    /// The log comparisons that a request for unclean elections needs. Empty on a standby.
    pub fn recoveries_for(&self, request: &ElectLeaders) -> Vec<Recovery> {
        let Ok(image) = self.ready() else { return Vec::new() };
        let recoveries = elect_leaders::recoveries(image, request).into_iter();
        recoveries.map(|recovery| recovery.without_offline(image, &self.sessions)).collect()
    }

    /// The partitions that need only a log comparison to elect a leader. Empty on a standby.
    pub fn recoveries(&self) -> Vec<Recovery> {
        self.ready().map_or(Vec::new(), |image| unclean_recovery::due(image, &self.sessions, &self.settings))
    }

    /// Elects leaders for partitions whose log comparison has finished or timed out. The reply lists those
    /// whose new leader is not the last known leader.
    pub fn recover(
        &self,
        recoveries: &[Recovery],
    ) -> Result<Decision<Vec<(PartitionKey, BrokerId)>>, ApiError> {
        Ok(unclean_recovery::recover(self.ready()?, recoveries, &self.settings))
    }

    /// Handles an AlterPartitionReassignments request.
    pub fn reassign_partitions(
        &self,
        request: &ReassignPartitions,
    ) -> Result<Decision<Vec<ReassignmentOutcomes>>, ApiError> {
        Ok(reassign_partitions::reassign(self.ready()?, request, &self.settings))
    }

    /// Handles an AlterPartition request.
    pub fn alter_partitions(
        &self,
        request: &AlterPartitions,
    ) -> Result<Decision<Vec<AlterOutcome>>, ApiError> {
        alter_partition::alter_partitions(self.ready()?, &self.sessions, request, &self.settings)
    }

    /// The replicas to query before [`Controller::lose_replicas`]. Empty on a standby.
    pub fn open_log_queries(&self, request: &LoseReplicas) -> Vec<OpenLogQuery> {
        self.ready().map_or(Vec::new(), |image| lost_replicas::queries(image, request))
    }

    /// Handles a broker's report that it has lost replicas. `confirmed` has those results of
    /// [`Controller::open_log_queries`] that the brokers have confirmed.
    pub fn lose_replicas(
        &self,
        request: &LoseReplicas,
        confirmed: &[OpenLogQuery],
    ) -> Result<Decision<Vec<LossOutcome>>, ApiError> {
        lost_replicas::lose_replicas(self.ready()?, request, confirmed, &self.settings)
    }

    /// Handles a broker's report of the directories that its replicas are in.
    pub fn assign_directories(
        &self,
        request: &AssignDirectories,
    ) -> Result<Decision<Vec<LossOutcome>>, ApiError> {
        assign_directories::assign_directories(self.ready()?, &self.sessions, request, &self.settings)
    }

    /// Handles a round of the balancer. The reply has the partitions whose change was made.
    pub fn balance(&self, request: &BalancerRound) -> Result<Decision<Vec<PartitionKey>>, ApiError> {
        Ok(round::decide(self.ready()?, request, &self.settings))
    }

    /// Moves leaderships away from the brokers in maintenance. The reply is their number.
    pub fn relieve_maintenance(&self) -> Result<Decision<usize>, ApiError> {
        Ok(round::relieve_maintenance(self.ready()?, &self.settings))
    }

    /// Adds replicas to those of `topics` that have fewer than three. The reply is the number of partitions.
    pub fn grow_topics(&self, topics: &[&str]) -> Result<Decision<usize>, ApiError> {
        Ok(default_factor::grow(self.ready()?, topics, &self.settings))
    }

    /// Stores the default of `min.insync.replicas` for the present brokers and replication factors.
    pub fn update_default_min_isr(&self) -> Result<Decision<()>, ApiError> {
        Ok(default_min_isr::update(self.ready()?, &self.settings))
    }

    /// The image to make decisions on, or NOT_CONTROLLER.
    fn ready(&self) -> Result<&ClusterImage, ApiError> {
        if self.is_ready() {
            return Ok(&self.speculative);
        }
        let message = format!("Node {} is not the active controller.", self.settings.node);
        Err(ApiError::new(Reason::NotController, message))
    }

    /// Whether this node is the active controller and has completed its activation.
    fn is_ready(&self) -> bool {
        let speculative = &self.speculative;
        self.active.is_some() && speculative.is_bootstrapped() && speculative.transaction().is_none()
    }

    fn assert_invariants(&self) {
        assert!(self.committed.end() <= self.speculative.end(), "committed records were appended");
        let end = |batch: Option<&(Offset, ClusterImage)>| batch.map(|(end, _)| *end);
        let (first, last) = (end(self.pending.front()), end(self.pending.back()));
        assert!(first.is_none_or(|end| end > self.committed.end()), "pending batches are uncommitted");
        let last = last.unwrap_or(self.committed.end());
        assert_eq!(last, self.speculative.end(), "the speculative image ends at the last batch");
        assert!(self.active.is_some() || self.pending.is_empty(), "a standby has no pending batches");
        match self.active {
            Some(_) => self.sessions.assert_invariants(&self.speculative),
            None => assert_eq!(self.next_deadline(), None, "a standby has no timers"),
        }
    }
}

fn replay_all(image: &mut ClusterImage, base: Offset, records: &[MetadataRecord]) -> Result<(), ReplayError> {
    for (at, record) in (0..).zip(records) {
        image.replay(base.plus(at), record)?;
    }
    Ok(())
}

#[cfg(test)]
#[path = "controller_test.rs"]
mod tests;
