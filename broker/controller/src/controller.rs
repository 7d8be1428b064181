//! A node's view of cluster metadata: what is committed, and, on the active controller, what will be.
//!
//! ```text
//!   standby ──became_leader──► active                        standby:  committed == speculative
//!      ▲                         │ decide, appended           active:   committed ─pending─► speculative
//!      └────────resigned─────────┘ committed_to
//! ```
//!
//! On a standby, committed records arrive by `follow`. On the active controller they are those it appended itself:
//! `appended` replays them at once into the speculative image and keeps what it was after each batch;
//! `committed_to` makes the one at the high watermark the committed image. `resigned` throws away what was not
//! committed: if the next leader commits it after all, it comes back by `follow`.

use crate::activation;
use crate::alter_configs::{self, AlterConfigs};
use crate::alter_quotas::{self, AlterQuotas};
use crate::brokers::heartbeat;
use crate::brokers::heartbeat::{Heartbeat, HeartbeatReply};
use crate::brokers::registration;
use crate::brokers::registration::{BrokerRegistration, ControllerRegistration};
use crate::brokers::sessions::Sessions;
use crate::decision::{Decision, Reason, Refusal};
use crate::image::ClusterImage;
use crate::image::replay::ReplayError;
use crate::partitions::alter_partition;
use crate::partitions::alter_partition::{AlterOutcome, AlterPartitions};
use crate::partitions::elect_leaders;
use crate::partitions::elect_leaders::{Balance, ElectLeaders, ElectionOutcomes};
use crate::partitions::lost_replicas;
use crate::partitions::lost_replicas::{LoseReplicas, LossOutcome};
use crate::partitions::reassign_partitions;
use crate::partitions::reassign_partitions::{ReassignPartitions, ReassignmentOutcomes};
use crate::partitions::unclean_recovery;
use crate::partitions::unclean_recovery::Recovery;
use crate::producer_ids::{self, ProducerIdBlock};
use crate::settings::Settings;
use crate::topics::create_partitions;
use crate::topics::create_partitions::{CreatePartitions, PartitionsOutcome};
use crate::topics::create_topics;
use crate::topics::create_topics::{CreateTopics, TopicOutcome};
use crate::topics::delete_topics;
use crate::topics::delete_topics::{DeletedTopic, TopicToDelete};
use crate::topics::mutation_quota::Permits;
use crate::update_features::{self, UpdateFeatures};
use model::{BrokerEpoch, BrokerId, ClusterId, Instant, LeaderEpoch, Offset, PartitionKey};
use records::metadata::MetadataRecord;
use std::collections::VecDeque;

/// Both images, and who we are.
#[derive(Clone, Debug)]
pub struct Controller {
    settings: Settings,
    /// Every record up to the high watermark, as far as we were told.
    committed: ClusterImage,
    /// Every record appended. Ends at or after `committed`; equal to it on a standby.
    speculative: ClusterImage,
    /// The speculative image after each appended batch that is not committed, by its end, ascending.
    pending: VecDeque<(Offset, ClusterImage)>,
    /// The epoch we lead in.
    active: Option<LeaderEpoch>,
    /// Who is alive. Of the active controller only, and never written.
    sessions: Sessions,
    /// When preferred leaders are restored. Of the active controller only.
    balance: Balance,
}

/// What the active controller does by the clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Due {
    /// This broker had not been heard of for `broker.session.timeout.ms`, and is fenced.
    Fenced(BrokerId, BrokerEpoch),
    /// The preferred leaders of so many partitions lead again.
    Balanced(usize),
}

impl Controller {
    /// A standby that has seen nothing.
    pub fn new(cluster_id: ClusterId, settings: Settings) -> Controller {
        let image = ClusterImage::new(cluster_id);
        let sessions = Sessions::new(settings.session_timeout);
        let balance = Balance::new(settings.leader_balance);
        Controller {
            settings,
            committed: image.clone(),
            speculative: image,
            pending: VecDeque::new(),
            active: None,
            sessions,
            balance,
        }
    }

    /// The committed image, transactions in progress included; publish [`ClusterImage::visible`] of it.
    pub fn committed(&self) -> &ClusterImage {
        &self.committed
    }

    /// What the cluster will be once everything appended is committed: what decisions are made on.
    pub fn speculative(&self) -> &ClusterImage {
        &self.speculative
    }

    /// The epoch in which this node is the active controller.
    pub fn active(&self) -> Option<LeaderEpoch> {
        self.active
    }

    /// Batches that were appended and are not committed. The server bounds it by refusing requests.
    pub fn pending(&self) -> usize {
        self.pending.len()
    }

    /// Takes committed records on a standby: those of one batch, from `base` on. After an error the node can't follow
    /// the metadata log; the images are as they were after the record before.
    pub fn follow(&mut self, base: Offset, records: &[MetadataRecord]) -> Result<(), ReplayError> {
        assert!(self.active.is_none(), "an active controller knows what it appended");
        let replayed = replay_all(&mut self.committed, base, records);
        self.speculative = self.committed.clone();
        self.assert_invariants();
        replayed
    }

    /// Passes over committed offsets without metadata records: control records, or batches of them.
    pub fn follow_to(&mut self, end: Offset) {
        assert!(self.active.is_none(), "an active controller is told by committed_to");
        if end > self.committed.end() {
            self.committed.skip_to(end);
            self.speculative = self.committed.clone();
        }
        self.assert_invariants();
    }

    /// Takes an image loaded from a snapshot in the place of everything known.
    pub fn load(&mut self, image: ClusterImage) {
        assert!(self.active.is_none(), "an active controller loads no snapshot");
        self.committed = image.clone();
        self.speculative = image;
        self.assert_invariants();
    }

    /// The node leads the quorum in `epoch`, and has followed everything before that. Append the records of the
    /// decision before any other. Every broker that is available has a fresh session.
    pub fn became_leader(&mut self, now: Instant, epoch: LeaderEpoch) -> Decision<()> {
        assert!(self.active.is_none_or(|before| before < epoch), "an epoch is won once");
        assert!(self.pending.is_empty(), "a standby has nothing pending");
        self.active = Some(epoch);
        self.sessions.end();
        self.sessions.begin(now, &self.speculative);
        self.balance.begin(now);
        self.assert_invariants();
        activation::activate(&self.speculative, &self.settings)
    }

    /// A batch was appended from `base` on: the next one of [`Decision::batches`]. After an error nothing has changed.
    pub fn appended(&mut self, base: Offset, records: &[MetadataRecord]) -> Result<(), ReplayError> {
        assert!(self.active.is_some(), "only the active controller appends");
        let mut image = self.speculative.clone();
        replay_all(&mut image, base, records)?;
        assert!(image.end() > self.speculative.end(), "a batch has records");
        for (at, record) in (0..).zip(records) {
            self.sessions.appended(base.plus(at), record);
        }
        self.pending.push_back((image.end(), image.clone()));
        self.speculative = image;
        self.assert_invariants();
        Ok(())
    }

    /// The high watermark has reached `high_watermark`. True when the committed image changed.
    pub fn committed_to(&mut self, high_watermark: Offset) -> bool {
        let mut changed = false;
        while self.pending.front().is_some_and(|(end, _)| *end <= high_watermark) {
            let (_, image) = self.pending.pop_front().expect("just looked at");
            self.committed = image;
            changed = true;
        }
        self.assert_invariants();
        changed
    }

    /// The node no longer leads.
    pub fn resigned(&mut self) {
        self.active = None;
        self.sessions.end();
        self.balance.end();
        self.pending.clear();
        self.speculative = self.committed.clone();
        self.assert_invariants();
    }

    /// Decides a CreateTopics request, or the creation of a topic whose metadata somebody asked for.
    pub fn create_topics(
        &self,
        request: &CreateTopics,
        permits: &mut Permits,
    ) -> Result<Decision<Vec<TopicOutcome>>, Refusal> {
        create_topics::create_topics(self.ready()?, request, &self.settings, permits)
    }

    /// Decides a DeleteTopics request.
    pub fn delete_topics(
        &self,
        request: &[TopicToDelete],
        permits: &mut Permits,
    ) -> Result<Decision<Vec<DeletedTopic>>, Refusal> {
        delete_topics::delete_topics(self.ready()?, request, &self.settings, permits)
    }

    /// Decides a CreatePartitions request.
    pub fn create_partitions(
        &self,
        request: &CreatePartitions,
        permits: &mut Permits,
    ) -> Result<Decision<Vec<PartitionsOutcome>>, Refusal> {
        create_partitions::create_partitions(self.ready()?, request, permits)
    }

    /// Decides an IncrementalAlterConfigs or AlterConfigs request.
    pub fn alter_configs(
        &self,
        request: &AlterConfigs,
    ) -> Result<Decision<Vec<Result<(), Refusal>>>, Refusal> {
        Ok(alter_configs::alter_configs(self.ready()?, request, &self.settings))
    }

    /// Decides an AlterClientQuotas request.
    pub fn alter_quotas(&self, request: &AlterQuotas) -> Result<Decision<Vec<Result<(), Refusal>>>, Refusal> {
        Ok(alter_quotas::alter_quotas(self.ready()?, request))
    }

    /// Decides an UpdateFeatures request.
    pub fn update_features(&self, request: &UpdateFeatures) -> Result<Decision<()>, Refusal> {
        update_features::update_features(self.ready()?, request, &self.settings)
    }

    /// Decides an ElectLeaders request. Unclean elections go by `recoveries`: what [`Controller::recoveries_for`] gave, with what
    /// replicas have told since.
    pub fn elect_leaders(
        &self,
        request: &ElectLeaders,
        recoveries: &[Recovery],
    ) -> Result<Decision<Vec<ElectionOutcomes>>, Refusal> {
        elect_leaders::elect_leaders(self.ready()?, request, recoveries, &self.settings)
    }

    /// The comparisons of replicas that a request for unclean elections calls for; none on a standby.
    pub fn recoveries_for(&self, request: &ElectLeaders) -> Vec<Recovery> {
        self.ready().map_or(Vec::new(), |image| elect_leaders::recoveries(image, request))
    }

    /// The partitions that wait for nothing but a comparison of their replicas; none on a standby.
    pub fn recoveries(&self) -> Vec<Recovery> {
        self.ready().map_or(Vec::new(), |image| unclean_recovery::due(image, &self.settings))
    }

    /// Decides who leads partitions whose replicas have been compared, or will tell no more. Replies where that is not the last leader.
    pub fn recover(
        &self,
        recoveries: &[Recovery],
    ) -> Result<Decision<Vec<(PartitionKey, BrokerId)>>, Refusal> {
        Ok(unclean_recovery::recover(self.ready()?, recoveries, &self.settings))
    }

    /// Decides an AlterPartitionReassignments request.
    pub fn reassign_partitions(
        &self,
        request: &ReassignPartitions,
    ) -> Result<Decision<Vec<ReassignmentOutcomes>>, Refusal> {
        Ok(reassign_partitions::reassign(self.ready()?, request, &self.settings))
    }

    /// Decides what a leader says of its in-sync replicas.
    pub fn alter_partitions(
        &self,
        request: &AlterPartitions,
    ) -> Result<Decision<Vec<AlterOutcome>>, Refusal> {
        alter_partition::alter_partitions(self.ready()?, request, &self.settings)
    }

    /// Decides what becomes of partitions whose replicas a broker has lost.
    pub fn lose_replicas(&self, request: &LoseReplicas) -> Result<Decision<Vec<LossOutcome>>, Refusal> {
        lost_replicas::lose_replicas(self.ready()?, request, &self.settings)
    }

    /// Decides which producer ids a broker may give out.
    pub fn allocate_producer_ids(
        &self,
        id: BrokerId,
        epoch: BrokerEpoch,
    ) -> Result<Decision<ProducerIdBlock>, Refusal> {
        producer_ids::allocate(self.ready()?, id, epoch)
    }

    /// Decides a broker's registration. `next` is the offset the next record will have; `in_session` is what
    /// [`Controller::in_session`] says.
    pub fn register_broker(
        &self,
        request: &BrokerRegistration,
        next: Offset,
        in_session: bool,
    ) -> Result<Decision<BrokerEpoch>, Refusal> {
        registration::register(self.ready()?, request, next, in_session, &self.settings)
    }

    /// Decides that a broker is no longer registered, as somebody asked for who knows that it will not come back. It
    /// remains a replica where it is one.
    pub fn unregister_broker(&self, id: BrokerId) -> Result<Decision<()>, Refusal> {
        registration::unregister(self.ready()?, id, &self.settings)
    }

    /// Decides a broker's heartbeat, which is a sign of life too.
    pub fn heartbeat(
        &mut self,
        now: Instant,
        request: &Heartbeat,
    ) -> Result<Decision<HeartbeatReply>, Refusal> {
        self.ready()?;
        heartbeat::heartbeat(&self.speculative, &mut self.sessions, now, request, &self.settings)
    }

    /// A sign of life other than a heartbeat: a fetch of metadata, for one. Those of a past incarnation are none.
    pub fn heard_of(&mut self, now: Instant, id: BrokerId, epoch: BrokerEpoch) {
        self.sessions.heard_of(now, id, epoch, None);
    }

    /// Whether the incarnation registered as `id` is known to be alive: then no other may take its place.
    pub fn in_session(&self, now: Instant, id: BrokerId) -> bool {
        self.sessions.is_alive(now, id)
    }

    /// When a broker's incarnation was last heard of by this active controller: not before it became that.
    pub fn heard(&self, id: BrokerId, epoch: BrokerEpoch) -> Option<Instant> {
        self.sessions.heard(id, epoch)
    }

    /// When [`Controller::expire`] is due; none on a standby.
    pub fn next_deadline(&self) -> Option<Instant> {
        self.sessions.next_deadline().into_iter().chain(self.balance.due()).min()
    }

    /// This node could hear nobody for a while: brokers may have given up telling it that they live, and are given a session's
    /// time anew, as by a controller that was just elected.
    pub fn held_up(&mut self, now: Instant) {
        self.sessions.held_up(now);
    }

    /// Decides what is due, one thing at a time, so that each decision sees the one before: a broker is fenced that has
    /// not been heard of for too long; else preferred leaders are restored. Append it and ask again, until there is
    /// nothing. Hand over what has arrived from brokers first: a controller that was held up must not take it for
    /// their silence.
    pub fn expire(&mut self, now: Instant) -> Option<Decision<Due>> {
        if !self.is_ready() {
            return None;
        }
        if let Some((id, epoch)) = self.sessions.expire(now, &self.speculative) {
            let fence = registration::fence(&self.speculative, id, epoch, &self.settings);
            let Decision { records, .. } = fence.expect("the session is of the registered epoch");
            return Some(Decision::prefixes(records, Due::Fenced(id, epoch)));
        }
        let records = self.balance.round(now, &self.speculative, &self.settings)?;
        let elected = records.len();
        Some(Decision::prefixes(records, Due::Balanced(elected)))
    }

    /// Decides that a broker is no longer available because its process was found dead. Its next incarnation may
    /// register at once.
    pub fn gone(&mut self, id: BrokerId, epoch: BrokerEpoch) -> Result<Decision<()>, Refusal> {
        let decision = registration::fence(self.ready()?, id, epoch, &self.settings)?;
        self.sessions.over(id, epoch);
        Ok(decision)
    }

    /// Decides a controller's registration.
    pub fn register_controller(&self, request: &ControllerRegistration) -> Result<Decision<()>, Refusal> {
        registration::register_controller(self.ready()?, request)
    }

    /// The image to decide on.
    fn ready(&self) -> Result<&ClusterImage, Refusal> {
        if self.is_ready() {
            return Ok(&self.speculative);
        }
        let message = format!("Node {} is not the active controller.", self.settings.node);
        Err(Refusal::new(Reason::NotController, message))
    }

    /// Whether this node decides.
    fn is_ready(&self) -> bool {
        let speculative = &self.speculative;
        self.active.is_some() && speculative.is_bootstrapped() && speculative.transaction().is_none()
    }

    fn assert_invariants(&self) {
        assert!(self.committed.end() <= self.speculative.end(), "nothing is committed that was not appended");
        let end = |batch: Option<&(Offset, ClusterImage)>| batch.map(|(end, _)| *end);
        let (first, last) = (end(self.pending.front()), end(self.pending.back()));
        assert!(first.is_none_or(|end| end > self.committed.end()), "what is pending is not committed");
        let last = last.unwrap_or(self.committed.end());
        assert_eq!(last, self.speculative.end(), "the speculative image is that of the last batch");
        assert!(self.active.is_some() || self.pending.is_empty(), "a standby has nothing pending");
        match self.active {
            Some(_) => self.sessions.assert_invariants(&self.speculative),
            None => assert_eq!(self.next_deadline(), None, "a standby watches nobody"),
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

#[cfg(test)]
#[path = "controller_prop.rs"]
mod properties;
