//! Changes a group's offsets for the other clients' partitions in every way, in random order: it commits them
//! in and outside transactions, lets them expire, and deletes them and the group. Members of each protocol
//! join and leave meanwhile. I124 checks every OffsetFetch.

use super::super::groups::EXPIRING;
use super::super::{Client, REQUEST_MS};
use super::Targets;
use super::deletions::{self, result_of};
use super::offset_member::OffsetMember;
use crate::workload::transactions::input::offset_fetch;
use crate::workload::transactions::requests::{self, Identity};
use crate::workload::transactions::router::{Router, Target};
use crate::workload::transactions::transaction_version;
use model::Instant;
use protocol::ErrorCode;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use sim_checkers::checkers::admin::Observed;
use sim_checkers::checkers::admin::admin_responses::COMMIT_FIELDS;
use sim_checkers::checkers::admin::offset_writes::{NO_OFFSET, Step, Write, WriteKind};
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::membership::{CommitResult, Partition};
use sim_checkers::checkers::transactions::ProducerEpoch;
use sim_scenario::scenario::transactions::LATEST_VERSION;
use std::sync::Arc;

/// Few, so that the writes often have the same partition.
const PARTITIONS: usize = 2;
const OPEN_TRANSACTIONS_MAX: usize = 2;
/// A write with an unknown outcome weakens the check of its group, so the writer moves on to new groups.
const STEPS_MAX: u64 = 60;
/// The last OffsetCommit version with a retention time, and the first with member epochs.
const RETENTION_TO: i16 = 4;
const MEMBER_EPOCHS_FROM: i16 = 9;
/// The distance to an epoch that no group reaches.
const FUTURE_EPOCHS: i32 = 1_000;

pub(super) struct OffsetWriter {
    client: Client,
    router: Router,
    partitions: Vec<Partition>,
    group: String,
    member: Option<OffsetMember>,
    open: Vec<Transaction>,
    /// The number of the current step, which is the offset that it commits.
    step: i64,
}

/// Each has its own transactional ID, so a late request cannot affect another one.
struct Transaction {
    number: i64,
    identity: Identity,
    new_protocol: bool,
}

impl OffsetWriter {
    pub(super) async fn run(mut client: Client, targets: &Targets) {
        client.context.topics = Arc::new(targets.topics.clone());
        let Some(partitions) = (0..PARTITIONS).map(|_| client.any_partition()).collect() else { return };
        let Some(router) = Router::open(&mut client, 0).await else { return };
        let mut writer = OffsetWriter {
            client,
            router,
            partitions,
            group: String::new(),
            member: None,
            open: Vec::new(),
            step: 0,
        };
        let mut groups = Vec::new();
        while !writer.client.over() {
            let suffix = if writer.client.random_flag() { EXPIRING } else { "kept" };
            writer.group = format!("writers-{}-{suffix}", groups.len());
            groups.push(writer.group.clone());
            writer.use_group(&groups).await;
        }
    }

    /// Takes random steps in the current group. The earlier `groups` must keep their offsets meanwhile.
    async fn use_group(&mut self, groups: &[String]) {
        for _ in 0..self.client.stream.between(1, STEPS_MAX) {
            self.client.next_operation().await;
            if self.client.over() {
                break;
            }
            self.step += 1;
            if self.take_step().await.is_none() {
                self.router.forget(&self.coordinator());
            }
            let any = self.client.stream.pick(groups).filter(|_| self.client.stream.chance(150_000));
            let group = any.unwrap_or(&self.group).clone();
            if self.fetch(&group).await.is_none() {
                self.router.forget(&Target::GroupCoordinator(group));
            }
        }
        if self.member.is_some() {
            self.join_or_leave().await;
        }
    }

    /// Returns `None` if the writer should look up the coordinator again.
    async fn take_step(&mut self) -> Option<()> {
        let partition = self.client.stream.pick(&self.partitions)?.clone();
        self.client.stream.shuffle(&mut self.open);
        weighted!(self.client.stream, {
            5 => self.commit_in_transaction(partition).await,
            5 if !self.open.is_empty() => {
                let (transaction, commits) = (self.open.pop()?, self.client.stream.chance(700_000));
                self.end(transaction, commits).await;
                Some(())
            },
            3 => self.delete(Some(partition)).await,
            1 => self.delete(None).await,
            2 => self.join_or_leave().await,
            4 => self.commit(partition).await,
        })
    }

    fn coordinator(&self) -> Target {
        Target::GroupCoordinator(self.group.clone())
    }

    fn report(&self, began: Instant, group: &str, step: Step) {
        self.client.observed(began, Observation::Admin(Observed::Offsets(group.into(), step)));
    }

    /// Returns `None` if the outcome is unknown.
    fn report_write(&self, began: Instant, write: Write) -> Option<()> {
        let is_known = write.result != CommitResult::Unknown;
        self.report(began, &self.group, Step::Wrote(write));
        is_known.then_some(())
    }

    async fn join_or_leave(&mut self) -> Option<()> {
        let (member, target) = (self.member.take(), self.coordinator());
        let session = self.router.session(&mut self.client, &target).await?;
        if let Some(member) = member {
            return member.leave(&mut self.client, session).await;
        }
        let topic = self.partitions[0].0.clone();
        self.member = OffsetMember::join(&mut self.client, session, &self.group, topic).await;
        Some(())
    }

    async fn delete(&mut self, partition: Option<Partition>) -> Option<()> {
        let (began, target) = (self.client.true_now(), self.coordinator());
        let session = self.router.session(&mut self.client, &target).await?;
        let result = deletions::send(&self.client, session, &self.group, partition.clone()).await;
        self.report_write(began, Write { partition, offset: NO_OFFSET, kind: WriteKind::Plain, result })
    }

    /// The member ID, the instance ID and the epoch of a commit.
    fn committer(&mut self) -> (String, Option<String>, i32) {
        let Some(member) = &self.member else { return (String::new(), None, -1) };
        let ahead = if self.client.stream.chance(150_000) { FUTURE_EPOCHS } else { 0 };
        (member.id.clone(), member.instance.clone(), member.epoch + ahead)
    }

    async fn commit(&mut self, partition: Partition) -> Option<()> {
        let (member_id, group_instance_id, epoch) = self.committer();
        let expires = self.group.ends_with(EXPIRING) && self.member.is_none() && self.client.random_flag();
        let retention_ms = expires.then(|| 1u64 << self.client.stream.below(12));
        let partitions = vec![OffsetCommitRequestPartition {
            partition_index: partition.1,
            committed_offset: self.step,
            committed_metadata: Some(self.step.to_string()),
            ..Default::default()
        }];
        let topic = self.router.topic(&partition.0);
        let request = OffsetCommitRequest {
            group_id: self.group.clone(),
            generation_id_or_member_epoch: epoch,
            member_id,
            group_instance_id,
            retention_time_ms: retention_ms.map_or(-1, |ms| ms as i64),
            topics: vec![OffsetCommitRequestTopic {
                name: topic.name.clone(),
                topic_id: topic.id.0,
                partitions,
            }],
        };
        let target = self.coordinator();
        let session = self.router.session(&mut self.client, &target).await?;
        let version = match session.version::<OffsetCommitRequest>() {
            sampled if expires => sampled.min(RETENTION_TO),
            sampled if self.member.is_some() => sampled.max(MEMBER_EPOCHS_FROM),
            sampled => sampled,
        };
        let began = self.client.true_now();
        let response = session.connection.call(version, &request, self.client.after_ms(REQUEST_MS)).await;
        let code = response.ok().and_then(|it| Some(it.topics.first()?.partitions.first()?.error_code));
        let (kind, result) =
            (retention_ms.map_or(WriteKind::Plain, WriteKind::Expiring), commit_result(code, epoch));
        self.report_write(began, Write { partition: Some(partition), offset: self.step, kind, result })
    }

    async fn begin(&mut self) -> Option<Transaction> {
        let (id, target) = (format!("writer-{}", self.step), self.coordinator());
        let session = self.router.session(&mut self.client, &target).await?;
        let new_protocol =
            transaction_version(&self.client, session).await? >= LATEST_VERSION && self.client.random_flag();
        let request = requests::init(&id, self.client.stream.between(500, REQUEST_MS), None);
        let target = Target::TransactionCoordinator(id.clone());
        let granted = self.router.send(&mut self.client, &target, None, request).await.ok()?;
        let producer = ProducerEpoch { id: granted.producer_id, epoch: granted.producer_epoch };
        Some(Transaction { number: self.step, identity: Identity { id, producer }, new_protocol })
    }

    /// A transaction may have offsets of several groups. It is aborted after an unknown outcome.
    async fn commit_in_transaction(&mut self, partition: Partition) -> Option<()> {
        let is_new = self.open.len() <= self.client.stream.index(OPEN_TRANSACTIONS_MAX);
        let transaction = if is_new { self.begin().await? } else { self.open.pop()? };
        let added = self.add_offset(&transaction, partition).await;
        match added {
            Some(()) => self.open.push(transaction),
            None => self.end(transaction, false).await,
        }
        added
    }

    async fn add_offset(&mut self, transaction: &Transaction, partition: Partition) -> Option<()> {
        let Transaction { number, identity, new_protocol } = transaction;
        self.router.new_protocol = *new_protocol;
        if !new_protocol {
            let target = Target::TransactionCoordinator(identity.id.clone());
            self.router
                .send(&mut self.client, &target, None, identity.add_offsets(&self.group))
                .await
                .ok()?;
        }
        let topic = self.router.topic(&partition.0);
        let mut request =
            identity.commit_offset(&self.group, (topic, partition.1), self.step, self.step.to_string());
        request.topics[0].partitions[0].committed_leader_epoch = self.client.stream.below(3) as i32 - 1;
        (request.member_id, request.group_instance_id, request.generation_id_or_member_epoch) =
            self.committer();
        let (began, target, epoch) =
            (self.client.true_now(), self.coordinator(), request.generation_id_or_member_epoch);
        // A retry would give the write two positions in the log.
        let code = self.router.attempt(&mut self.client, &target, None, &[request], &mut Vec::new()).await;
        let (kind, result) =
            (WriteKind::Transactional(*number), commit_result(code.map(|it| it as i16), epoch));
        self.report_write(began, Write { partition: Some(partition), offset: self.step, kind, result })
    }

    async fn end(&mut self, Transaction { number, identity, new_protocol }: Transaction, commits: bool) {
        let (began, target) = (self.client.true_now(), Target::TransactionCoordinator(identity.id.clone()));
        self.router.new_protocol = new_protocol;
        let ended = self.router.send(&mut self.client, &target, None, identity.end(commits)).await;
        self.router.forget(&target);
        if commits {
            let result = ended.map_or(CommitResult::Unknown, |_| CommitResult::Acknowledged);
            self.report(began, &self.group, Step::Committed(number, result));
        }
    }

    async fn fetch(&mut self, group: &str) -> Option<()> {
        for partition in self.partitions.clone() {
            let session =
                self.router.session(&mut self.client, &Target::GroupCoordinator(group.into())).await?;
            let (began, is_stable) = (self.client.true_now(), self.client.stream.chance(700_000));
            let (code, offset, metadata) =
                offset_fetch(&self.client, session, group, (&partition.0, partition.1), is_stable).await?;
            if offset != NO_OFFSET {
                self.client.compare(COMMIT_FIELDS, "the metadata of an offset", metadata, offset.to_string());
            }
            if code == ErrorCode::None {
                self.report(began, group, Step::Fetched { partition, offset, is_stable });
            }
        }
        Some(())
    }
}

/// A commit in a future epoch must have no effect, whatever the response says.
fn commit_result(code: Option<i16>, epoch: i32) -> CommitResult {
    if epoch >= FUTURE_EPOCHS { CommitResult::Rejected } else { result_of(code) }
}
