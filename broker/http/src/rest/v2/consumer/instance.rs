//! The task of one consumer instance.
//!
//! As with Kafka's consumer, a read means that the client has processed the records of the previous one.
//! Until then the instance does not auto-commit them and does not give up their partitions, so delivery is at
//! least once. After a read that returned nothing, it takes part in rebalances without waiting for the
//! client.

use super::offsets::{Coordinator, Offsets};
use super::positions::Positions;
use super::settings::Settings;
use super::subscription::{Membership, Topics, check_topic_count};
use crate::error::ApiError;
use crate::login::{AtLoginEnd, Login, ended_error};
use crate::response;
use crate::rest::embedded::Embedded;
use crate::rest::schemas::{SchemaCache, Side};
use crate::rest::v2::ok;
use crate::rest::yielder::Yielder;
use crate::rest::{error, json, media};
use crate::session::Session;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use client::consumer::{Consumed, Start};
use client::group::{Change, GroupMetadata, TopicPartition};
use model::CollectByInsert;
use model::time::{Duration, Instant};
use protocol::ErrorCode;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use tokio::sync::{mpsc, oneshot};

/// The time without a request after which an instance is deleted.
const IDLE_MAX: Duration = Duration::from_secs(300);
/// `auto.commit.interval.ms`.
const AUTO_COMMIT_INTERVAL: Duration = Duration::from_secs(5);
/// The size at which a response is complete. Its last record may exceed it.
const RESPONSE_BYTES_MAX: usize = 4 << 20;
/// The time for which a read that has records waits for the other partitions.
const GATHER_TIME: Duration = Duration::from_millis(100);
const SEEK_TIMEOUT: Duration = Duration::from_secs(5);

type Reply = Result<Response, ApiError>;

pub(super) struct Command {
    pub action: Action,
    /// The login of the request.
    pub login: Login,
    pub reply: oneshot::Sender<Reply>,
}

pub(super) enum Action {
    Subscribe(Topics),
    /// Also removes a manual assignment.
    Unsubscribe,
    Assign(Vec<TopicPartition>),
    Seek(Vec<(TopicPartition, Start)>),
    SeekAll(Start),
    /// Commits these offsets, or the positions.
    Commit(Option<Offsets>),
    ListTopics,
    ListPartitions,
    ListOffsets(Vec<TopicPartition>),
    Read {
        accepted: Vec<String>,
        timeout_ms: Option<i64>,
        bytes_max: usize,
    },
    Close,
}

pub(super) struct Instance {
    session: Session,
    settings: Settings,
    topics: Option<Topics>,
    membership: Membership,
    positions: Positions,
    coordinator: Coordinator,
    /// Whether the last read returned records, which the client may still be processing.
    is_processing: bool,
    auto_commit_at: Instant,
    /// An error of the group that occurred between requests. The next read reports it.
    failure: Option<ApiError>,
}

/// The first records of `Positions::undelivered`, as the elements of a JSON array.
#[derive(Default)]
struct Page {
    elements: String,
    records: usize,
    /// The size of the keys and values.
    data_bytes: usize,
    memory_bytes: usize,
}

impl Instance {
    pub fn new(session: &Session, group: &str, settings: Settings) -> Instance {
        Instance {
            session: session.clone(),
            settings,
            topics: None,
            membership: Membership::default(),
            positions: Positions::new(session, &settings),
            coordinator: Coordinator::new(session, group),
            is_processing: false,
            auto_commit_at: session.node().now() + AUTO_COMMIT_INTERVAL,
            failure: None,
        }
    }

    pub async fn run(mut self, mut commands: mpsc::Receiver<Command>) {
        let mut expires = self.now() + IDLE_MAX;
        loop {
            let command = tokio::select! {
                biased;
                () = self.session.stopping() => None,
                command = commands.recv() => command,
                () = self.session.node().sleep_until(expires) => None,
                change = self.membership.next_change(&self.session), if !self.is_processing => {
                    self.failure = self.apply(change).await.err().or(self.failure.take());
                    continue;
                }
            };
            match command {
                // The command has waited behind others.
                Some(Command { login, reply, .. }) if !login.is_valid() => {
                    drop(reply.send(Err(ended_error())))
                }
                Some(Command { action: Action::Close, reply, .. }) => {
                    commands.close();
                    self.release_all().await;
                    return drop(reply.send(no_content()));
                }
                Some(command) => self.handle(command).await,
                None => break,
            }
            expires = self.now() + IDLE_MAX;
        }
        drop(commands);
        // The client may have failed before it processed its last records.
        self.settings.auto_commit &= !self.is_processing;
        self.release_all().await;
    }

    async fn handle(&mut self, Command { action, login, mut reply }: Command) {
        let response = match action {
            Action::Read { accepted, timeout_ms, bytes_max } => {
                let read = self.read(&accepted, timeout_ms, bytes_max, &mut reply).await;
                let read = login.check().and(read);
                let records = read.as_ref().map_or(0, |page| page.records);
                let media_type = self.settings.format.media_type();
                let respond = |page: Page| {
                    let mut response =
                        response::bytes(StatusCode::OK, media_type, format!("[{}]", page.elements));
                    // The records count as delivered, so a 401 must not replace them.
                    response.extensions_mut().insert(AtLoginEnd::Finish);
                    response
                };
                // If the client has disconnected or its login has ended, its next read gets these records.
                if reply.send(read.map(respond)).is_ok() && records > 0 {
                    self.positions.undelivered.drain(..records);
                    self.is_processing = true;
                }
                return;
            }
            Action::Subscribe(topics) => self.subscribe(topics).await,
            Action::Assign(partitions) => self.assign(partitions).await,
            Action::Unsubscribe | Action::Close => {
                self.release_all().await;
                (self.topics, self.failure) = (None, None);
                no_content()
            }
            Action::Seek(starts) => self.seek(starts).await,
            Action::SeekAll(start) => {
                self.seek(self.positions.assigned().into_iter().map(|key| (key, start)).collect()).await
            }
            Action::Commit(offsets) => self.commit(offsets).await.and_then(|()| ok(&json!({"offsets": []}))),
            Action::ListTopics => {
                let names = self.topics.iter().flat_map(|topics| &topics.names).cloned();
                ok(&json!({"topics": names.collect::<Value>()}))
            }
            Action::ListPartitions => {
                let entry =
                    |(topic, partition): TopicPartition| json!({"topic": topic, "partition": partition});
                ok(
                    &json!({"partitions": self.positions.assigned().into_iter().map(entry).collect::<Value>()}),
                )
            }
            Action::ListOffsets(partitions) => self.list_offsets(&partitions).await,
        };
        // The client may have disconnected.
        let _ = reply.send(response);
    }

    async fn subscribe(&mut self, mut topics: Topics) -> Reply {
        let is_other_kind = match &self.topics {
            Some(current) => current.pattern.is_some() != topics.pattern.is_some(),
            None => !self.positions.assigned().is_empty(),
        };
        if is_other_kind {
            return Err(exclusive());
        }
        topics.refresh(&self.session).await?;
        if self.topics.as_ref().is_some_and(|current| current.names != topics.names) {
            self.release_all().await;
        }
        self.topics = Some(topics);
        no_content()
    }

    async fn assign(&mut self, partitions: Vec<TopicPartition>) -> Reply {
        if self.topics.is_some() {
            return Err(exclusive());
        }
        let partitions = BTreeSet::from_iter(partitions);
        check_topic_count(partitions.iter().map(|key| &key.0).collect_by_insert::<BTreeSet<_>>().len())?;
        self.auto_commit().await;
        let mut removed = self.positions.assigned();
        removed.retain(|key| !partitions.contains(key));
        self.positions.remove(&removed);
        partitions.into_iter().for_each(|key| self.positions.add(key));
        no_content()
    }

    async fn seek(&mut self, starts: Vec<(TopicPartition, Start)>) -> Reply {
        let deadline = self.now() + SEEK_TIMEOUT;
        self.positions.seek(starts, deadline).await.and_then(|()| no_content())
    }

    async fn list_offsets(&mut self, partitions: &[TopicPartition]) -> Reply {
        let committed = self.coordinator.fetch(partitions).await?;
        let entry = |key: &TopicPartition| {
            let (offset, metadata) =
                committed.get(key).map(|found| (found.progress.offset, &found.metadata))?;
            Some(json!({"topic": key.0, "partition": key.1, "offset": offset, "metadata": metadata}))
        };
        let unique: BTreeSet<&TopicPartition> = partitions.iter().collect_by_insert();
        ok(&json!({"offsets": unique.into_iter().filter_map(entry).collect::<Value>()}))
    }

    async fn commit(&mut self, offsets: Option<Offsets>) -> Result<(), ApiError> {
        let are_positions = offsets.is_none();
        let offsets = offsets.unwrap_or_else(|| self.positions.offsets());
        if offsets.is_empty() {
            return Ok(());
        }
        let identity = match &mut self.membership.0 {
            Some(member) => member.group_metadata().await,
            None => None,
        };
        if identity.is_none() && are_positions && self.topics.is_some() {
            return Err(error::kafka(ErrorCode::UnknownMemberId, None));
        }
        let identity = identity.unwrap_or_else(|| GroupMetadata::without_member(&self.coordinator.group));
        self.coordinator.commit(identity, &offsets).await
    }

    async fn auto_commit(&mut self) {
        if self.settings.auto_commit && self.session.login().is_valid() {
            // After a failed commit, the partition's next owner reads the records again.
            if let Err(error) = self.commit(None).await {
                tracing::debug!(group = ?self.coordinator.group, %error, "auto-commit of a REST consumer failed");
            }
            self.auto_commit_at = self.now() + AUTO_COMMIT_INTERVAL;
        }
    }

    /// Gives up all partitions and leaves the group. With a subscription, the next read joins it again.
    async fn release_all(&mut self) {
        self.auto_commit().await;
        self.membership.leave(&self.session).await;
        // A new reader also stops requesting the metadata of the former topics.
        self.positions = Positions::new(&self.session, &self.settings);
    }

    async fn apply(&mut self, change: Result<Change, ApiError>) -> Result<(), ApiError> {
        match change {
            Ok(Change::Assigned(assignment)) => {
                assignment.added.iter().for_each(|(key, _)| self.positions.add(key.clone()));
                for (key, committed) in assignment.added {
                    self.positions.resume(key, committed)?;
                }
            }
            Ok(Change::Revoked(partitions)) => {
                self.auto_commit().await;
                self.positions.remove(&partitions);
            }
            Ok(Change::Lost(partitions)) => self.positions.remove(&partitions),
            Err(error) => {
                self.release_all().await;
                return Err(error);
            }
        }
        Ok(())
    }

    /// Commits, joins the group and finds the start of new partitions, as far as each is due.
    async fn prepare_read(&mut self) -> Result<(), ApiError> {
        self.is_processing = false;
        if let Some(error) = self.failure.take() {
            return Err(error);
        }
        if self.now() >= self.auto_commit_at {
            self.auto_commit().await;
        }
        if let Some(topics) = &mut self.topics
            && topics.refresh(&self.session).await?
        {
            self.release_all().await;
        }
        match &self.topics {
            Some(topics) => self.membership.join(&self.session, &self.coordinator.group, topics)?,
            None if self.positions.assigned().is_empty() => {
                return Err(error::illegal_state(
                    "Consumer is not subscribed to any topics or assigned any partitions",
                ));
            }
            None => {}
        }
        // A change takes priority over records that are already fetched.
        let change = tokio::select! {
            biased;
            change = self.membership.next_change(&self.session) => Some(change),
            () = std::future::ready(()) => None,
        };
        if let Some(change) = change {
            self.apply(change).await?;
        }
        let unstarted = self.positions.unstarted();
        if !unstarted.is_empty() {
            let mut committed = self.coordinator.fetch(&unstarted).await?;
            for key in unstarted {
                let progress = committed.remove(&key).map(|committed| committed.progress);
                self.positions.resume(key, progress)?;
            }
        }
        Ok(())
    }

    /// After an error, the records before it are returned, and the next read gets the error.
    async fn read(
        &mut self,
        accepted: &[String],
        timeout_ms: Option<i64>,
        bytes_max: usize,
        reply: &mut oneshot::Sender<Reply>,
    ) -> Result<Page, ApiError> {
        let format = Some(self.settings.format);
        if !accepted
            .iter()
            .any(|range| media::is_any_json(range) || Embedded::from_media_type(range) == format)
        {
            let message = "The requested embedded data format does not match the deserializer for this consumer instance";
            return Err(ApiError::coded(40601, message));
        }
        self.prepare_read().await?;
        let (mut page, deadline) = (Page::default(), self.now() + self.settings.read_timeout(timeout_ms));
        match self.fill(&mut page, deadline, bytes_max, reply).await {
            Err(error) if page.records == 0 => Err(error),
            _ => Ok(page),
        }
    }

    async fn fill(
        &mut self,
        page: &mut Page,
        mut deadline: Instant,
        bytes_max: usize,
        reply: &mut oneshot::Sender<Reply>,
    ) -> Result<(), ApiError> {
        let (mut schemas, mut yielder) = (SchemaCache::new(&self.session), Yielder::default());
        loop {
            while let Some(record) = self.positions.undelivered.get(page.records) {
                let before = page.elements.len();
                if !page.push(record, self.settings.format, &mut schemas, bytes_max).await? {
                    return Ok(());
                }
                yielder.processed(page.elements.len() - before).await;
            }
            if page.records > 0 && page.data_bytes >= self.settings.min_bytes.unwrap_or(0) {
                deadline = deadline.min(self.now() + GATHER_TIME);
                if self.positions.is_at_end() {
                    return Ok(());
                }
            }
            if self.now() >= deadline {
                return Ok(());
            }
            tokio::select! {
                biased;
                () = self.session.stopping() => return Ok(()),
                () = reply.closed() => return Ok(()),
                // A change could remove the records of the page.
                change = self.membership.next_change(&self.session), if page.records == 0 => self.apply(change).await?,
                fetched = self.positions.fetch(deadline) => fetched?,
            }
        }
    }

    fn now(&self) -> Instant {
        self.session.node().now()
    }
}

impl Page {
    /// Adds a record, or returns false if the page is full. The first record always fits.
    async fn push(
        &mut self,
        record: &Consumed,
        format: Embedded,
        schemas: &mut SchemaCache,
        bytes_max: usize,
    ) -> Result<bool, ApiError> {
        let data_bytes: usize = record.key.iter().chain(&record.value).map(|bytes| bytes.len()).sum();
        let is_full = self.elements.len().max(self.memory_bytes) >= RESPONSE_BYTES_MAX;
        if self.records > 0 && (is_full || self.data_bytes + data_bytes > bytes_max) {
            return Ok(false);
        }
        let key = format.decode(record, Side::Key, schemas).await?;
        let value = format.decode(record, Side::Value, schemas).await?;
        let (comma, topic) = (if self.records > 0 { "," } else { "" }, json::quoted(&record.topic));
        let Consumed { partition, offset, .. } = record;
        self.elements += &format!(
            r#"{comma}{{"topic":{topic},"key":{key},"value":{value},"partition":{partition},"offset":{offset}}}"#
        );
        self.records += 1;
        self.data_bytes += data_bytes;
        self.memory_bytes += record.memory_bytes();
        Ok(true)
    }
}

pub(super) fn exclusive() -> ApiError {
    error::illegal_state("Subscription to topics, partitions and pattern are mutually exclusive")
}

fn no_content() -> Reply {
    Ok(StatusCode::NO_CONTENT.into_response())
}
