//! The active controller with its log, snapshot and clock, driven as the server drives it.

use super::heartbeats::Heartbeats;
use super::images::{check_changes, check_other_brokers, check_partition_changes, restore};
use crate::check::{Checked, Required};
use crate::log::{Header, Log, LogChange, LogEvent};
use controller::{
    ApiError, BrokerHeartbeat, BrokerRegistration, ClusterImage, Controller, Decision, HeartbeatReply,
    NodeEndpoint, Settings, TimedAction, features,
};
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, ClusterId, DirectoryId, Instant, LeaderEpoch, Offset, Uuid};
use records::metadata::MetadataRecord;
use std::collections::BTreeMap;

/// The disk that a broker has until it is replaced.
pub(super) const FIRST_DISK: u64 = 7;

pub(super) fn cluster_id() -> ClusterId {
    ClusterId("cluster".into())
}

pub(crate) struct Node {
    pub(super) controller: Controller,
    pub(super) settings: Settings,
    /// `None` is a control record.
    pub(super) log: Log<Option<MetadataRecord>>,
    pub(super) snapshot: ClusterImage,
    pub(super) now: Instant,
    /// The time of each broker's last contact, or of the controller's election if that is later.
    pub(super) contacts: BTreeMap<i32, Instant>,
    /// The contents after the last security request, unless records may have been lost since.
    pub(super) security: Option<super::security::Contents>,
    pub(super) validates_first: bool,
    /// The images between the batches of the last operation.
    pub(super) partial_images: Vec<ClusterImage>,
    /// The committed image at the last audit.
    published: ClusterImage,
    /// The maximum size of a batch, for decisions that can be split.
    batch_max: usize,
    pub(super) heartbeats: Heartbeats,
    /// The broker that is registering after an unclean shutdown, or reporting a lost replica.
    pub(super) lost: Option<BrokerId>,
    /// The time of the next periodic election of preferred leaders.
    balance_due: Option<Instant>,
    epoch: LeaderEpoch,
    unique: u64,
}

impl Node {
    pub(super) fn new(settings: Settings, batch_max: usize) -> Checked<Node> {
        let empty = ClusterImage::new(cluster_id());
        let mut node = Node {
            controller: Controller::new(cluster_id(), settings.clone()),
            settings,
            log: Log::new(),
            snapshot: empty.clone(),
            now: Instant(0),
            contacts: BTreeMap::new(),
            security: None,
            validates_first: false,
            partial_images: Vec::new(),
            published: empty,
            batch_max,
            heartbeats: Heartbeats::default(),
            lost: None,
            balance_due: None,
            epoch: LeaderEpoch(0),
            unique: 0,
        };
        node.lead()?;
        Ok(node)
    }

    pub(super) fn image(&self) -> &ClusterImage {
        self.controller.speculative()
    }

    pub(super) fn end(&self) -> Offset {
        Offset(self.log.end() as i64)
    }

    /// A number in place of a random one.
    pub(super) fn unique(&mut self) -> u64 {
        self.unique += 1;
        self.unique
    }

    /// The epoch of a broker, or -1 if it is not registered.
    pub(super) fn epoch_of(&self, id: i32) -> BrokerEpoch {
        self.image().broker(BrokerId(id)).map_or(BrokerEpoch(-1), |broker| broker.epoch)
    }

    /// Handles a request, whose argument is `validate_only`. That must give the same reply and no records.
    pub(super) fn decide<T: PartialEq + std::fmt::Debug>(
        &self,
        request: impl Fn(&Controller, bool) -> Result<Decision<T>, ApiError>,
    ) -> Checked<Decision<T>> {
        let decision = request(&self.controller, false).required()?;
        if self.validates_first {
            let validated = request(&self.controller, true).required()?;
            ensure_eq!(validated.reply, decision.reply);
            ensure_eq!(validated.records, []);
        }
        Ok(decision)
    }

    pub(super) fn append<T>(&mut self, decision: Decision<T>) -> Checked<T> {
        self.append_batches(&mut decision.batches(self.batch_max), false)?;
        Ok(decision.reply)
    }

    /// Appends a decision that may elect a replica outside the ISR and the ELR, whatever the topic's config.
    pub(super) fn append_unclean<T>(&mut self, decision: Decision<T>) -> Checked<T> {
        self.append_batches(&mut decision.batches(self.batch_max), true)?;
        Ok(decision.reply)
    }

    fn append_batches(
        &mut self,
        batches: &mut dyn Iterator<Item = &[MetadataRecord]>,
        is_unclean: bool,
    ) -> Checked {
        let mut before = None;
        for batch in batches {
            match before {
                None => before = Some(self.image().clone()),
                Some(_) => self.partial_images.push(self.image().clone()),
            }
            let base_offset = self.log.end();
            self.controller.appended(self.end(), batch).required()?;
            for record in batch {
                let decoded = MetadataRecord::decode(record.encode().required()?).required()?;
                ensure_eq!(decoded, *record, "a record does not survive its encoding");
                if let MetadataRecord::RegisterBroker(record) = record {
                    let at = self.end();
                    self.heartbeats.registered(record, at);
                }
                self.log.append_to_batch(base_offset, Header::Unkeyed, Some(decoded));
            }
        }
        before.map_or(Ok(()), |before| check_partition_changes(&before, self.image(), is_unclean, self.lost))
    }

    pub(super) fn change_log(&mut self, event: LogEvent) -> Checked {
        match self.log.apply(event) {
            LogChange::Committed(_) => {
                // A high watermark inside a batch does not commit that batch.
                let is_inside = self.log.end() > self.log.committed
                    && self.log.batch_start(self.log.committed + 1) == self.log.committed;
                self.controller.committed_to(Offset(self.log.committed as i64 + i64::from(is_inside)));
                ensure_eq!(self.controller.committed().end().0, self.log.committed as i64);
            }
            LogChange::Compacted if self.controller.committed().transaction().is_some() => {}
            LogChange::Compacted => self.snapshot = restore(self.controller.committed())?,
            LogChange::NewLeader => {
                if let LogEvent::Reload { .. } = event {
                    let loaded = self.standby()?;
                    ensure_eq!(
                        loaded.committed(),
                        self.image(),
                        "the snapshot and the log give another image"
                    );
                    self.controller = loaded;
                } else {
                    let committed = self.controller.committed().clone();
                    self.controller.resigned();
                    self.security = None;
                    ensure_eq!(self.image(), &committed, "resigning keeps uncommitted changes");
                }
                self.lead()?;
            }
        }
        Ok(())
    }

    /// A controller that has loaded the snapshot and followed the whole log.
    pub(super) fn standby(&self) -> Checked<Controller> {
        let mut standby = Controller::new(cluster_id(), self.settings.clone());
        standby.load(self.snapshot.clone());
        follow(&mut standby, &self.log)?;
        Ok(standby)
    }

    /// Wins an election. The controller becomes active when its control record is committed.
    fn lead(&mut self) -> Checked {
        self.log.append(Header::Unkeyed, None);
        self.log.apply(LogEvent::COMMIT_ALL);
        follow(&mut self.controller, &self.log)?;
        self.epoch = self.epoch.next();
        self.balance_due = self.settings.leader_balance.map(|it| self.now + it);
        self.heartbeats = Heartbeats::after_election(self.image());
        self.contacts = super::BROKERS.map(|id| (id, self.now)).collect();
        let decision = self.controller.became_leader(self.now, self.epoch);
        self.append(decision)
    }

    pub(super) fn check_published(&mut self) -> Checked {
        let previous = std::mem::replace(&mut self.published, self.controller.committed().clone());
        self.published.assert_invariants();
        check_changes(&previous, &self.published)
    }

    /// Registers a new incarnation, which has lost no records if it `restarts`.
    pub(super) fn register(&mut self, id: i32, restarts: bool, rack: Option<u8>) -> Checked<BrokerEpoch> {
        self.register_with_disk(id, restarts, rack, FIRST_DISK)
    }

    /// As [`Node::register`]. Another `disk` than before has another directory ID.
    pub(super) fn register_with_disk(
        &mut self,
        id: i32,
        restarts: bool,
        rack: Option<u8>,
        disk: u64,
    ) -> Checked<BrokerEpoch> {
        let request = BrokerRegistration {
            id: BrokerId(id),
            cluster_id: cluster_id(),
            incarnation: Uuid::from_random_bits(self.unique(), 0),
            endpoints: vec![NodeEndpoint {
                name: "PLAINTEXT".into(),
                host: format!("b{id}"),
                port: 9092,
                security_protocol: 0,
            }],
            features: features::supported(),
            rack: rack.map(|rack| rack.to_string()),
            directories: vec![DirectoryId(Uuid::from_random_bits(id as u64, disk))],
            previous_epoch: restarts.then(|| self.epoch_of(id)),
        };
        let previous = self.epoch_of(id);
        if disk == FIRST_DISK {
            super::rejections::check_registration(self, &request)?;
        }
        self.lost = (!restarts).then_some(request.id);
        let epoch = self.append(self.controller.register_broker(&request, self.end(), false).required()?)?;
        self.lost = None;
        ensure!(epoch > previous, "the broker epoch does not increase");
        let stale = BrokerHeartbeat { epoch: previous, ..self.heartbeat_of(id) };
        ensure!(
            self.controller.heartbeat(self.now, &stale).is_err(),
            "the previous incarnation is not fenced"
        );
        Ok(epoch)
    }

    /// The heartbeat of a broker that has applied all records.
    pub(super) fn heartbeat_of(&self, id: i32) -> BrokerHeartbeat {
        BrokerHeartbeat {
            id: BrokerId(id),
            epoch: self.epoch_of(id),
            metadata_offset: Offset(self.end().0 - 1),
            want_fence: false,
            want_shutdown: false,
            offline_directories: Vec::new(),
            cordoned_directories: None,
        }
    }

    pub(super) fn heartbeat(&mut self, request: BrokerHeartbeat) -> Checked<HeartbeatReply> {
        self.contacts.insert(request.id.0, self.now);
        let decision = self.controller.heartbeat(self.now, &request).required()?;
        let leads = super::led_by(self, request.id.0) > 0;
        self.heartbeats.check(self.controller.speculative(), leads, &request, &decision)?;
        let is_behind = request.metadata_offset.0 < request.epoch.0;
        ensure!(
            !is_behind || decision.reply.fenced || !self.image().broker(request.id).required()?.fenced,
            "a broker is unfenced before it has applied its registration"
        );
        let before = (!decision.records.is_empty()).then(|| self.image().clone());
        let reply = self.append(decision)?;
        if let Some(before) = before {
            check_other_brokers(&before, self.image(), request.id)?;
        }
        Ok(reply)
    }

    /// Advances the clock, and checks that exactly the brokers whose sessions have expired are fenced.
    pub(super) fn advance(&mut self, time: Duration) -> Checked {
        self.now = self.now + time;
        let timeout = self.settings.session_timeout;
        let balances = self.balance_due.is_some_and(|due| due <= self.now);
        ensure!(
            !balances || self.controller.next_deadline().required()? <= self.now,
            "no timer balances the leaders"
        );
        while let Some(decision) = self.controller.expire(self.now) {
            ensure!(
                balances || !matches!(decision.reply, TimedAction::Balanced(_)),
                "the leaders are balanced early"
            );
            if let TimedAction::Fenced(id, _) = self.append(decision)? {
                ensure!(
                    self.now - self.contacts[&id.0] >= timeout,
                    "broker {id} is fenced during its session"
                );
            }
        }
        if balances {
            self.balance_due = self.settings.leader_balance.map(|it| self.now + it);
            super::images::check_preferred_leaders(self.image())?;
        }
        for (id, contact) in &self.contacts {
            let is_fenced = self.image().broker(BrokerId(*id)).is_none_or(|broker| broker.fenced);
            ensure!(is_fenced || self.now - *contact <= timeout, "broker {id} outlives its session");
        }
        Ok(())
    }
}

/// Replays the rest of the log, in other batches than those of the leader.
fn follow(controller: &mut Controller, log: &Log<Option<MetadataRecord>>) -> Checked {
    let batch_max = if log.end().is_multiple_of(4) { 1 } else { usize::MAX };
    for run in log.history[controller.committed().end().0 as usize..].split(|entry| entry.record.is_none()) {
        for batch in run.chunks(batch_max) {
            let records: Vec<_> = batch.iter().filter_map(|entry| entry.record.clone()).collect();
            controller.follow(Offset(batch[0].offset as i64), &records).required()?;
        }
    }
    controller.follow_to(Offset(log.end() as i64));
    Ok(())
}
