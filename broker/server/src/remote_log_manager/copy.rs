//! The leader's copy of a segment: commit its start, upload its objects, and commit its end.

use super::schedule::Next;
use super::{JobError, Manager, retention};
use kraft::tiered_topics;
use log::{AbortedTransaction, ExportedSegment};
use model::{EpochStart, Instant, PartitionKey};
use remote::{ReadAt, RemoteError};
use runtime::{DiskError, DiskErrorKind, Runtime};
use shard::messages::tiered::TieredLog;
use tiering::{
    Abort, Author, CopyLag, LocalSegment, RemoteSegment, SegmentFacts, SegmentState, TopicPartition,
};
use tracing::debug;

/// A copy whose start is committed. A retry writes the same objects, so an outage of the store adds no
/// records to the metadata topic, and a late put changes nothing.
#[derive(Clone)]
pub(super) struct Attempt {
    segment: RemoteSegment,
    facts: SegmentFacts,
    by: Author,
}

impl<R: Runtime> Manager<R> {
    /// Copies the next segment, if one is due.
    pub(super) async fn copy(&self, key: PartitionKey, since: Instant) -> Result<Next, JobError> {
        let log =
            self.describe(key).await.filter(|log| log.summary.led_in.is_some() && log.segments.len() > 1);
        let (Some(mut log), Some(config)) = (log, self.config(key).filter(|it| it.copies)) else {
            return Ok(Next::Later);
        };
        self.refresh(key, since).await?;
        // The store may already have the next segment.
        if self.with_memo(key, |memo| memo.comparison.has_unlisted) {
            return Ok(Next::Soon);
        }
        if let Some(next) = self.replace_lost(&mut log).await? {
            return Ok(next);
        }
        let copied_end = self.tier.with_tiers(&log.view, |tiers| tiers.copied_end());
        let at = log.segments.partition_point(|segment| segment.end <= copied_end);
        if at + 1 >= log.segments.len() {
            return Ok(Next::Later);
        }
        self.load_timestamp(&mut log, at).await?;
        let limits = retention(&config, |limits| limits.copy_lag);
        let bytes = if log.summary.lacks_space { 0 } else { limits.bytes.unwrap_or(u64::MAX) };
        let lag = CopyLag { bytes, ms: limits.ms.unwrap_or(i64::MAX) };
        let next =
            self.tier.with_tiers(&log.view, |tiers| tiers.next_copy(&log.segments, log.stable, lag, log.now));
        match next.filter(|next| *next == log.segments[at]) {
            Some(next) => self.upload_at_rate(&log, next).await,
            None => Ok(Next::Soon),
        }
    }

    pub(super) async fn upload(&self, log: &TieredLog, local: LocalSegment) -> Result<(), JobError> {
        let (store, partition) = (self.owned_store()?, &log.view.partition);
        let exported = log.files.export(local.base).await?;
        // The name may have been another log's by the time that the file was opened.
        if !log.open.is_current() {
            return Err(JobError::Cluster("the log has been truncated or closed".to_owned()));
        }
        let Attempt { segment, facts, by } = self.begin_attempt(log, local, &exported).await?;
        let file = self.while_tiered(partition, exported.file);
        let uploaded = store.upload((partition, &segment), &*file, facts, by).await;
        if uploaded.is_err() && self.config(partition.key).is_none() {
            return Ok(());
        }
        let segment = uploaded.inspect_err(|error| {
            if matches!(error, RemoteError::Local(_) | RemoteError::LocalCorrupt(_)) {
                log.files.report_corruption(local.base);
            }
            if matches!(error, RemoteError::Irreplaceable { .. }) {
                self.with_memo_of(log, |memo| memo.attempt = None);
            }
        })?;
        // The bucket may have been replaced since the last check of the ownership.
        if !store.is_claimed().await? {
            self.claim_store(store).await?;
        }
        // From here on the objects may be in use, and must not be written again.
        self.with_memo_of(log, |memo| memo.attempt = None);
        self.commit(partition.key, [segment.changed(partition, SegmentState::CopyFinished, self.author())])
            .await?;
        // Its deletion has started during the upload, and may have missed the objects.
        if self.tier.with_tiers(&log.view, |tiers| tiers.remote.state_of(&segment))
            != Some(SegmentState::CopyFinished)
        {
            return Ok(self.owned_store()?.delete(partition, &segment).await?);
        }
        self.tier.stats.copied_bytes.add(segment.bytes.into());
        self.tier.stats.copied_segments.add(1);
        debug!(partition = %partition.key, start = %segment.start, end = %segment.end, id = %segment.id, "copied a segment");
        Ok(())
    }

    /// A file whose reads fail once its topic is deleted or no longer tiered, which aborts the upload.
    fn while_tiered(&self, partition: &TopicPartition, file: Box<ReadAt>) -> Box<ReadAt> {
        let (context, TopicPartition { name, key }) = (self.context.clone(), partition.clone());
        Box::new(move |position, len| {
            let image = context.image();
            if image.topic(key.topic).is_some() && tiered_topics::is_tiered(&image, &name) {
                return file(position, len);
            }
            let (path, detail) =
                (format!("{name}-{}", key.index).into(), "the topic is no longer tiered".into());
            Box::pin(std::future::ready(Err(DiskError { kind: DiskErrorKind::Io, op: "read", path, detail })))
        })
    }

    /// Continues the previous attempt if it was for the same segment, and otherwise commits a new one.
    async fn begin_attempt(
        &self,
        log: &TieredLog,
        local: LocalSegment,
        exported: &ExportedSegment<Box<ReadAt>>,
    ) -> Result<Attempt, JobError> {
        let new = self.describe_attempt(log, local, exported)?;
        let previous = self.with_memo_of(log, |memo| memo.attempt.clone()).filter(
            |Attempt { segment, facts, .. }| {
                let state = self.tier.with_tiers(&log.view, |tiers| tiers.remote.state_of(segment));
                let is_same = *segment == RemoteSegment { id: segment.id, ..new.segment.clone() };
                is_same && facts.aborts == new.facts.aborts && state == Some(SegmentState::CopyStarted)
            },
        );
        if let Some(previous) = previous {
            return Ok(previous);
        }
        self.commit(log.view.partition.key, [new.segment.started(&log.view.partition, new.by)]).await?;
        self.with_memo_of(log, |memo| memo.attempt = Some(new.clone()));
        Ok(new)
    }

    fn describe_attempt(
        &self,
        log: &TieredLog,
        LocalSegment { base, end, bytes, max_timestamp }: LocalSegment,
        exported: &ExportedSegment<Box<ReadAt>>,
    ) -> Result<Attempt, JobError> {
        let epochs = &log.view.epochs[..log.view.epochs.partition_point(|it| it.start < end)];
        let own = &epochs[epochs.partition_point(|it| it.start <= base).saturating_sub(1)..];
        if own.is_empty() {
            return Err(JobError::Cluster(format!("the segment at offset {base} has no leader epoch")));
        }
        let abort = |it: &AbortedTransaction| Abort {
            producer: it.producer,
            first: it.first,
            marker: it.marker,
            last_stable: it.last_stable,
        };
        let aborts = Vec::from_iter(exported.aborts.iter().map(abort));
        let segment = RemoteSegment {
            id: self.new_id(),
            start: base,
            end,
            max_timestamp,
            bytes: u32::try_from(bytes).expect("a segment is less than 2 GiB"),
            epochs: own.iter().map(|it| EpochStart { start: it.start.max(base), ..*it }).collect(),
            may_have_aborts: !aborts.is_empty(),
            custom: None,
            state: SegmentState::CopyStarted,
        };
        let facts = SegmentFacts {
            aborts,
            epochs: epochs.to_vec(),
            producers: exported.producers.clone(),
            log_start: log.view.start,
        };
        Ok(Attempt { segment, facts, by: self.author() })
    }
}
