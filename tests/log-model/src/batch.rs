//! Builds and parses the batches of the model, and finds the transactions in a list of them.

use crate::check::{Outcome, required};
use crate::environment::Environment;
use crate::operation::{NewBatch, Writer};
use bytes::Bytes;
use model::{LeaderEpoch, Offset, ProducerId, Timestamp};
use records::batch::{BatchBuilder, BatchHeader, Record, check_crc, records};
use records::control::TransactionMarker;
use std::rc::Rc;

/// A parsed batch. It dereferences to its header.
#[derive(Clone)]
pub(crate) struct Batch {
    pub(crate) header: BatchHeader,
    pub(crate) bytes: Bytes,
    pub(crate) records: Rc<[Record]>,
    /// For a transaction marker, whether it commits.
    pub(crate) commits: Option<bool>,
}

impl std::ops::Deref for Batch {
    type Target = BatchHeader;

    fn deref(&self) -> &BatchHeader {
        &self.header
    }
}

impl PartialEq for Batch {
    fn eq(&self, other: &Batch) -> bool {
        self.bytes == other.bytes
    }
}

impl std::fmt::Debug for Batch {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}..{} ({} bytes)", self.base_offset, self.next_offset(), self.bytes.len())
    }
}

impl Batch {
    pub(crate) fn parse(bytes: Bytes) -> Outcome<Batch> {
        required(check_crc(&bytes))?;
        let header = required(BatchHeader::parse(&bytes))?;
        let records = required(records(&bytes).collect::<Result<_, _>>())?;
        let commits = TransactionMarker::read(&header, &bytes).map(|marker| marker.committed);
        Ok(Batch { header, bytes, records, commits })
    }

    pub(crate) fn build(
        new: &NewBatch,
        base: Offset,
        epoch: LeaderEpoch,
        env: &Environment,
    ) -> Outcome<Batch> {
        let time = |plus| new.age_ms.map_or(Timestamp::NONE, |age| Timestamp(env.now().0 - age + plus));
        let (producer_epoch, sequence) = ((epoch.0 / 3) as i16, base.0 as i32 & i32::MAX);
        let builder = BatchBuilder::new(base, epoch).compression(new.codec);
        let mut builder = match new.writer {
            Writer::Plain => builder,
            Writer::LogAppendTime => builder.log_append_time(env.now()),
            _ if !env.setup.config.producers => builder,
            Writer::Idempotent(id) => builder.producer(ProducerId(id), producer_epoch, sequence),
            _ if !env.setup.has_transactions => builder,
            Writer::Transactional(id) => {
                builder.producer(ProducerId(id), producer_epoch, sequence).transactional()
            }
            Writer::Commit(id) | Writer::Abort(id) => {
                let (producer_id, committed) = (ProducerId(id), matches!(new.writer, Writer::Commit(_)));
                let marker =
                    TransactionMarker { producer_id, producer_epoch, coordinator_epoch: epoch.0, committed };
                let bytes = marker.batch(env.now());
                let mut header = required(BatchHeader::parse(&bytes))?;
                header.assign_offset(base, epoch);
                return Batch::parse(<[Bytes; 2]>::from(header.pieces(&bytes)).concat().into());
            }
        };
        // The max timestamp is neither always the first nor always the last.
        for ((key, len), plus) in new.records.iter().zip([0, 2, 1]) {
            let value = len.map(|len| vec![env.unique() as u8; len * env.setup.scale]);
            // Keys 0 and 1 equal those of the markers.
            let key = key.map(|key| if key == 2 { Vec::new() } else { vec![0, 0, 0, key] });
            builder.push(time(plus), key.as_deref(), value.as_deref());
        }
        Batch::parse(builder.build())
    }
}

pub(crate) fn size(batches: &[Batch]) -> u64 {
    batches.iter().map(|it| it.bytes.len() as u64).sum()
}

/// The max timestamp, if any batch has a timestamp.
pub(crate) fn latest(batches: &[Batch]) -> Option<Timestamp> {
    batches.iter().map(|it| it.max_timestamp).max().filter(|it| *it > Timestamp::NONE)
}

pub(crate) struct Transaction {
    pub(crate) producer: ProducerId,
    pub(crate) first: Offset,
    pub(crate) marker: Option<Offset>,
    pub(crate) is_aborted: bool,
}

/// Transactions in the order of their first offsets.
pub(crate) struct Transactions(pub(crate) Vec<Transaction>);

impl Transactions {
    pub(crate) fn of(batches: &[Batch]) -> Transactions {
        let mut all = Vec::<Transaction>::new();
        for batch in batches.iter().filter(|it| it.is_transactional()) {
            let (producer, at) = (batch.producer_id, batch.base_offset);
            let open = all.iter_mut().rfind(|it| it.producer == producer).filter(|it| it.marker.is_none());
            match (open, batch.commits) {
                (Some(open), Some(commits)) => (open.marker, open.is_aborted) = (Some(at), !commits),
                (None, _) if !batch.is_control() => {
                    all.push(Transaction { producer, first: at, marker: None, is_aborted: false })
                }
                _ => {}
            }
        }
        Transactions(all)
    }

    /// The first offset of the oldest transaction without a marker below `high_watermark`, or that offset.
    pub(crate) fn last_stable(&self, high_watermark: Offset) -> Offset {
        let unstable = self.0.iter().find(|it| it.marker.is_none_or(|marker| marker >= high_watermark));
        unstable.map_or(high_watermark, |it| it.first.min(high_watermark))
    }

    /// Whether a batch has data that no marker has aborted.
    pub(crate) fn is_live(&self, batch: &Batch) -> bool {
        let own = self.0.iter().rfind(|it| it.producer == batch.producer_id && it.first <= batch.base_offset);
        !batch.is_control() && own.is_none_or(|it| !it.is_aborted)
    }
}
