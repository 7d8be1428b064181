//! Runs a planned copy.

use super::checkpoint::{Lease, RENEWAL};
use super::plan::offsets;
use super::reader::{Reader, Round};
use super::schemas::SchemaCheck;
use super::{CopyPosition, CopyStatus, SchemaSource, TopicCopy};
use crate::admin::{Admin, OffsetSpec, TopicPartition};
use crate::cluster::ClusterConfig;
use crate::consumer::{Consumed, IsolationLevel};
use crate::producer::{Compression, Producer, ProducerConfig, Record, Undelivered};
use futures_util::future::{BoxFuture, join};
use model::CollectByInsert;
use model::time::Duration;
use std::collections::{BTreeMap, VecDeque};
use std::hash::{DefaultHasher, Hash, Hasher};

/// The size of a batch. It is below the default `max.message.bytes`, and the producer splits a rejected one.
const BATCH_BYTES: usize = 512 << 10;
/// `max.request.size`. The target's `max.message.bytes` decides.
const REQUEST_BYTES_MAX: usize = 64 << 20;
/// The time that the leaders of a new target have to report its offsets.
const NEW_TOPIC_TIMEOUT: Duration = Duration::from_secs(30);

type Positions = BTreeMap<i32, CopyPosition>;

impl Admin {
    /// A topic that is deleted during a copy must not come back with default configs.
    pub(super) fn copy_config(&self) -> ClusterConfig {
        ClusterConfig { create_topics: false, ..self.config.clone() }
    }
}

impl TopicCopy {
    /// Copies until the end, or until `report` returns false. Without `registries`, schema IDs are not
    /// checked. After an error, a new plan for the same request continues the copy.
    pub fn run<'a>(
        mut self,
        registries: Option<&'a mut dyn SchemaSource>,
        report: &'a mut (dyn FnMut(CopyStatus) -> bool + Send),
    ) -> BoxFuture<'a, Result<CopyStatus, String>> {
        Box::pin(async move {
            let (from, to) = (self.request.from.topic.clone(), self.request.to.clone());
            let mut schemas = registries.map(|registries| SchemaCheck::new(registries, &from, &to));
            let rest =
                self.partitions.iter().map(|(index, at)| (*index, at.sent..at.end)).collect_by_insert();
            let mut reader = Reader::new(&self.source, &from, IsolationLevel::ReadCommitted, rest);
            // A copy that is refused for its first records creates nothing.
            let mut first = Some(read(&mut reader, &mut schemas).await?);
            self.prepare_target().await?;
            let producer = self.start_producer().await;
            let mut status =
                CopyStatus { offsets: self.remaining(), remaining: self.remaining(), ..Default::default() };
            let admin = self.target.connect_again().await.map_err(|error| error.to_string())?;
            let mut lease =
                Lease::take(admin, (self.group.clone(), to.clone()), &self.stored, &self.partitions).await?;
            let positions = self.partitions.clone();
            let mut next = Ok(Some(renewing(&mut lease, &positions, self.unfinished_round()).await??));
            while let Ok(Some(round)) = next {
                round.ends.iter().for_each(|(index, end)| {
                    self.partitions.get_mut(index).expect("it was read").sent = *end
                });
                lease.store(&self.partitions, false).await?;
                let read = async {
                    match first.take() {
                        Some(first) => Ok(first),
                        None => read(&mut reader, &mut schemas).await,
                    }
                };
                let written;
                let both = join(write(&producer, &to, round.records, &mut status), read);
                (written, next) = renewing(&mut lease, &self.partitions, both).await?;
                let written = written?;
                for (index, at) in &mut self.partitions {
                    (at.next, at.target) = (at.sent, written.get(index).copied().unwrap_or(at.target));
                }
                status.remaining = self.remaining();
                if !report(status) {
                    next = Ok(None);
                }
            }
            lease.store(&self.partitions, true).await?;
            next.map(|_| status)
        })
    }

    /// Creates the target if necessary, and notes where the copy's records can begin.
    async fn prepare_target(&mut self) -> Result<(), String> {
        let (to, runtime) = (&self.request.to, self.target.runtime.clone());
        if let Some(topic) = &self.new_topic {
            self.target
                .create_topic(topic)
                .await
                .map_err(|error| format!("cannot create topic {to}: {}", error.needs("Create on it")))?;
        }
        let indexes = Vec::from_iter(self.partitions.keys().copied());
        let deadline =
            runtime.now() + if self.new_topic.is_some() { NEW_TOPIC_TIMEOUT } else { Duration::ZERO };
        let ends = loop {
            match offsets(&mut self.target, to, &indexes, OffsetSpec::Latest).await {
                Err(_) if runtime.now() < deadline => runtime.sleep_until(runtime.now() + RENEWAL / 10).await,
                result => break result?,
            }
        };
        for (index, at) in self.partitions.iter_mut().filter(|(_, at)| at.next == at.sent) {
            at.target = ends[index];
        }
        Ok(())
    }

    /// The producer compresses as the source's first batch is compressed.
    async fn start_producer(&mut self) -> Producer {
        let mut compression = None;
        if let Some((index, at)) = self.partitions.iter().find(|(_, at)| at.next < at.end) {
            compression =
                self.source.codec_at(&TopicPartition::new(&self.request.from.topic, *index), at.next).await;
        }
        let config = ProducerConfig {
            compression: compression.unwrap_or(Compression::None),
            batch_bytes: BATCH_BYTES,
            stops_at_failure: true,
            request_bytes_max: REQUEST_BYTES_MAX,
            buffer_bytes_max: 2 * REQUEST_BYTES_MAX,
            ..ProducerConfig::default()
        };
        let Admin { runtime, security, .. } = &self.target;
        Producer::start_secured(runtime, self.target.copy_config(), security.clone(), config)
            .expect("the config is valid")
    }

    /// The round in which the last run has ended, without the records that the target has.
    async fn unfinished_round(&mut self) -> Result<Round, String> {
        let open = Vec::from_iter(self.partitions.iter().filter(|(_, at)| at.next < at.sent));
        let (from, to) = (&self.request.from.topic, &self.request.to);
        let ranges = open.iter().map(|(index, at)| (**index, at.next..at.sent)).collect_by_insert();
        let mut reader = Reader::new(&self.source, from, IsolationLevel::ReadCommitted, ranges);
        let mut records = Vec::new();
        while let Some(round) = reader.next().await? {
            records.extend(round.records.into_iter().map(Some));
        }
        let mut missing = BTreeMap::<u64, VecDeque<usize>>::new();
        for (at, record) in records.iter().flatten().enumerate() {
            missing.entry(fingerprint(record)).or_default().push_back(at);
        }
        let indexes = Vec::from_iter(open.iter().map(|(index, _)| **index));
        let starts = offsets(&mut self.target, to, &indexes, OffsetSpec::Earliest).await?;
        // The last run's records may be above the high watermark, so the reader waits for the whole log.
        let ends =
            self.target.log_ends(to, &indexes).await.map_err(|error| format!("topic {to}: {error}"))?;
        let mut ranges = BTreeMap::new();
        for (at, end) in ends {
            let (index, end) = (at.partition, end.map_err(|error| format!("{at}: {error}"))?);
            ranges.insert(index, self.partitions[&index].target.max(starts[&index])..end);
        }
        // Another producer's open transaction must not hide the copy's records.
        let mut reader = Reader::new(&self.target, to, IsolationLevel::ReadUncommitted, ranges);
        while let Some(round) = reader.next().await? {
            for record in round.records {
                if let Some(at) = missing.get_mut(&fingerprint(&record)).and_then(VecDeque::pop_front) {
                    records[at] = None;
                }
            }
        }
        Ok(Round { records: records.into_iter().flatten().collect(), ends: BTreeMap::new() })
    }
}

async fn read(reader: &mut Reader, schemas: &mut Option<SchemaCheck<'_>>) -> Result<Option<Round>, String> {
    let round = reader.next().await?;
    if let (Some(schemas), Some(round)) = (schemas, &round) {
        schemas.check(&round.records).await?;
    }
    Ok(round)
}

/// The producer writes a missing timestamp as 0.
fn fingerprint(record: &Consumed) -> u64 {
    let mut hasher = DefaultHasher::new();
    (record.partition, record.timestamp_ms.max(0), &record.key, &record.value, &record.headers)
        .hash(&mut hasher);
    hasher.finish()
}

/// Awaits `work`, and renews the lease meanwhile. It abandons the work if another run has taken over.
async fn renewing<T>(
    lease: &mut Lease,
    positions: &Positions,
    work: impl Future<Output = T>,
) -> Result<T, String> {
    let (runtime, mut work) = (lease.admin.runtime.clone(), std::pin::pin!(work));
    loop {
        tokio::select! { biased;
            done = &mut work => return Ok(done),
            () = runtime.sleep_until(runtime.now() + RENEWAL) => lease.store(positions, false).await?,
        }
    }
}

/// Returns the target's offset after the last record of each partition.
async fn write(
    producer: &Producer,
    to: &str,
    records: Vec<Consumed>,
    status: &mut CopyStatus,
) -> Result<BTreeMap<i32, i64>, String> {
    let mut deliveries = Vec::with_capacity(records.len());
    for Consumed { partition, offset, timestamp_ms, key, value, headers, .. } in records {
        let named = |(name, value): (bytes::Bytes, _)| Some((String::from_utf8(name.into()).ok()?, value));
        let headers = headers.into_iter().map(named).collect::<Option<_>>();
        let headers = headers.ok_or_else(|| {
            format!("a header name at offset {offset} of partition {partition} is not UTF-8")
        })?;
        status.bytes += [&key, &value].into_iter().flatten().map(|bytes| bytes.len() as u64).sum::<u64>();
        let record = Record {
            topic: to.to_owned(),
            partition: Some(partition),
            key,
            value,
            headers,
            timestamp_ms: Some(timestamp_ms),
        };
        deliveries.push((partition, offset, producer.send(record).await));
    }
    producer.flush().await;
    let mut ends = BTreeMap::new();
    for (partition, offset, delivery) in deliveries {
        let delivered = delivery.await;
        let failed = |why: Undelivered| {
            let right = if why.cause.is_denied() { "; this needs Write on the topic" } else { "" };
            format!(
                "topic {to} has not stored the record at offset {offset} of partition {partition}: {why}{right}"
            )
        };
        ends.extend(delivered.map_err(failed)?.offset.map(|stored| (partition, stored + 1)));
        status.records += 1;
    }
    Ok(ends)
}
