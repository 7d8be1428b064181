//! Reads a range of another client's partition in a new share group, reads it again with Fetch for I123, and
//! deletes the group.

use super::super::share::admin::{self, GROUP_RESOURCE};
use super::super::{Client, EARLIEST, LATEST, Session, call, leader_session};
use super::deletions;
use super::targets::is_internal;
use crate::workload::transactions::consumer::{ABORT_KEY, list_offset};
use crate::workload::{config_admin, coordinators};
use bytes::Bytes;
use client::single::{self, FetchLimits, Topic};
use model::time::Duration;
use model::{Offset, PartitionIndex};
use protocol::messages::fetch::FetchRequest;
use protocol::messages::list_groups::ListGroupsRequest;
use protocol::messages::share_fetch::{
    AcknowledgementBatch, AcquiredRecords, FetchPartition, FetchTopic, ShareFetchRequest,
};
use records::batch::{self, BatchHeader};
use sim_checkers::checkers::admin::Observed;
use sim_checkers::checkers::admin::admin_responses::ENTRIES;
use sim_checkers::checkers::admin::share_reads::{FetchedLog, ShareRead};
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::membership::{CommitResult, Partition};
use sim_checkers::checkers::share::AcknowledgeType;
use sim_checkers::checkers::support::conditions::SLACK_MS;
use sim_checkers::time::START;
use std::collections::BTreeSet;

/// The start offset that leaves the choice to `share.auto.offset.reset`.
const UNINITIALIZED: i64 = -1;
/// The first Fetch version with topic IDs, so that a recreated topic is an error.
const TOPIC_IDS_FROM: i16 = 13;
const LIMITS: FetchLimits = FetchLimits { max_wait_ms: 0, min_bytes: 0, max_bytes: 1 << 14 };
/// Maximum number of responses with records in one read.
const DELIVERIES_MAX: u32 = 6;
/// How long the consumer waits for a record that is in the log.
const WAIT: Duration = Duration::from_millis(2 * SLACK_MS);

/// A connection to the leader of a partition.
struct Reader {
    session: Session,
    topic: Topic,
    index: i32,
    group: String,
    read_committed: bool,
}

pub(super) async fn read(client: &mut Client, session: &mut Session) -> Option<()> {
    let (name, index) = choose_partition(client, session).await?;
    let (session, topic) = leader_session(client, &name, index).await?;
    let (began, read_committed) = (client.true_now(), client.stream.chance(700_000));
    let group = format!("readers-{}", (began - START).as_micros());
    let read = Reader { session, topic, index, group: group.clone(), read_committed }.run(client).await?;
    client.observed(began, Observation::Admin(Observed::ShareRead(read)));
    // The remaining groups keep their state through restarts and the deletion of their topics.
    if client.stream.chance(700_000) { delete_group(client, &group).await } else { Some(()) }
}

/// Sometimes chooses among all topics, which include those that other clients delete.
async fn choose_partition(client: &mut Client, session: &mut Session) -> Option<Partition> {
    if client.stream.chance(750_000) {
        return client.any_partition();
    }
    let topics = session.refresh(client).await.ok()?.topics;
    Some((client.stream.pick(&topics)?.name.clone().filter(|name| !is_internal(name))?, 0))
}

async fn delete_group(client: &mut Client, group: &str) -> Option<()> {
    let session = &mut coordinators::session(client, group).await?;
    if deletions::send(client, session, group, None).await == CommitResult::Acknowledged {
        let listed = call(client, session, 0, &ListGroupsRequest::default()).await?.groups;
        client.verify(ENTRIES, listed.iter().all(|it| it.group_id != group), || {
            format!("the deleted group {group} is listed")
        });
    }
    Some(())
}

impl Reader {
    async fn run(mut self, client: &mut Client) -> Option<ShareRead> {
        let (first, end) = (self.offset(client, EARLIEST).await?, self.offset(client, LATEST).await?);
        let length = u64::try_from(end - first).ok().filter(|length| *length > 0)?;
        let start = weighted!(client.stream, {
            1 => UNINITIALIZED,
            1 => first / 2,
            2 => end - client.stream.between(1, length.min(20)) as i64,
            2 => first + client.stream.below(length) as i64,
        });
        let partition = (self.topic.name.clone(), self.index);
        self.configure(client).await?;
        admin::reset(client, &self.group, &partition, start).await?;
        let before = self.fetch(client, start, start).await?;
        let (last, _) = before.records.range(start..).rfind(|(_, checksum)| checksum.is_some())?;
        let mut read = ShareRead { partition, start, ..ShareRead::default() };
        // The records before an error can be compared too.
        self.consume(client, *last, &mut read).await;
        read.log = self.fetch(client, start, *read.delivered.keys().next_back().unwrap_or(last)).await?;
        Some(read)
    }

    async fn offset(&mut self, client: &Client, timestamp: i64) -> Option<i64> {
        list_offset(client, &mut self.session, (&self.topic, self.index), timestamp, false).await
    }

    /// Sets the group's configs. Returns `None` unless the leader has them.
    async fn configure(&mut self, client: &Client) -> Option<()> {
        admin::set_configs(client, &mut self.session, &self.group, "earliest", self.read_committed).await?;
        let request =
            config_admin::describe_request(GROUP_RESOURCE, &self.group, Some("share.auto.offset.reset"));
        let config = call(client, &mut self.session, 0, &request).await?.results.pop()?.configs.pop()?;
        (config.value? == "earliest").then_some(())
    }

    /// Acquires records up to the offset `last`. Returns `None` at the first error.
    async fn consume(&mut self, client: &mut Client, last: i64, read: &mut ShareRead) -> Option<()> {
        let (mut acquired, mut deliveries, mut delivered_at) = (Vec::new(), 0, client.true_now());
        for epoch in 0.. {
            if deliveries == DELIVERIES_MAX || read.delivered.range(last..).next().is_some() || client.over()
            {
                break;
            }
            if client.true_now() > delivered_at + WAIT {
                read.awaited = Some(last);
                break;
            }
            let request = self.share_fetch(client, epoch, std::mem::take(&mut acquired));
            let response =
                call(client, &mut self.session, 0, &request).await.filter(|it| it.error_code == 0)?;
            for data in response.responses.into_iter().flat_map(|topic| topic.partitions) {
                (data.error_code == 0 && data.acknowledge_error_code == 0).then_some(())?;
                acquired = data.acquired_records;
                let batches = batch::split(data.records.into_bytes()).map_while(Result::ok);
                // A client acknowledges markers, but does not return them.
                let batches = batches.filter(|it| !BatchHeader::parse(it).is_ok_and(|it| it.is_control()));
                read.delivered.extend(batches.flat_map(|it| checksums(&it)).filter(|(offset, _)| {
                    acquired.iter().any(|it| (it.first_offset..=it.last_offset).contains(offset))
                }));
            }
            if !acquired.is_empty() {
                (deliveries, delivered_at) = (deliveries + 1, client.true_now());
            }
        }
        Some(())
    }

    /// A request with random limits that acknowledges the acquired records.
    fn share_fetch(
        &self,
        client: &mut Client,
        epoch: i32,
        acquired: Vec<AcquiredRecords>,
    ) -> ShareFetchRequest {
        use AcknowledgeType::{Accept, Reject, Release};
        let stream = &mut client.stream;
        let batches = acquired.into_iter().map(|it| AcknowledgementBatch {
            first_offset: it.first_offset,
            last_offset: it.last_offset,
            acknowledge_types: vec![[Accept, Accept, Reject, Release][stream.index(4)] as i8],
        });
        let partition = FetchPartition {
            partition_index: self.index,
            acknowledgement_batches: batches.collect(),
            ..Default::default()
        };
        ShareFetchRequest {
            group_id: Some(self.group.clone()),
            member_id: Some("reader".into()),
            share_session_epoch: epoch,
            max_wait_ms: stream.between(200, 800) as i32,
            min_bytes: 1,
            max_bytes: 1 << stream.below(16),
            max_records: 1 << stream.below(7),
            batch_size: 1 << stream.below(7),
            share_acquire_mode: stream.below(2) as i8,
            topics: vec![FetchTopic { topic_id: self.topic.id.0, partitions: vec![partition] }],
            ..Default::default()
        }
    }

    /// Fetches what the log still has from the offset `from` to at least `last`. Returns `None` on any error.
    async fn fetch(&mut self, client: &Client, from: i64, last: i64) -> Option<FetchedLog> {
        let first = self.offset(client, EARLIEST).await?.max(from);
        let (mut log, mut next) = (FetchedLog::default(), first);
        loop {
            let request = FetchRequest {
                isolation_level: self.read_committed.into(),
                ..single::fetch(&self.topic, PartitionIndex(self.index), Offset(next), LIMITS)
            };
            let response = call(client, &mut self.session, TOPIC_IDS_FROM, &request).await?;
            let data = single::fetched(&response).filter(|data| data.error_code == 0)?;
            log.end = if self.read_committed { data.last_stable_offset } else { data.high_watermark };
            let mut aborted = data.aborted_transactions.clone().unwrap_or_default();
            let (mut aborting, requested) = (BTreeSet::new(), next);
            for bytes in batch::split(data.records.clone().into_bytes()).map_while(Result::ok) {
                let header = BatchHeader::parse(&bytes).ok()?;
                next = header.next_offset().0;
                aborting.extend(aborted.extract_if(.., |it| it.first_offset < next).map(|it| it.producer_id));
                if header.is_control()
                    && batch::records(&bytes).flatten().any(|it| it.key.as_deref() == Some(&ABORT_KEY[..]))
                {
                    aborting.remove(&header.producer_id.0);
                }
                let is_hidden = header.is_control()
                    || header.is_transactional() && aborting.contains(&header.producer_id.0);
                log.records.extend(
                    checksums(&bytes).into_iter().map(|(offset, it)| (offset, (!is_hidden).then_some(it))),
                );
            }
            // The first batch may begin below the log start offset.
            log.records.retain(|offset, _| *offset >= first);
            if next > last || next <= requested {
                return Some(log);
            }
        }
    }
}

/// The offset of each record in a batch, with a checksum of its value.
fn checksums(bytes: &Bytes) -> Vec<(i64, u32)> {
    let records = batch::records(bytes).map_while(Result::ok);
    records.map(|it| (it.offset.0, batch::crc32c(it.value.as_deref().unwrap_or_default()))).collect()
}
