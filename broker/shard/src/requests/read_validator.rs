//! Validates the results of disk reads, outside the shard.

use crate::corruption::{self, CorruptionReporter};
use crate::error_codes;
use crate::replicas::Partition;
use log::ReadError;
use model::{EpochStart, LeaderEpoch, Offset, PartitionKey};
use protocol::ErrorCode;
use records::batch::{BatchHeader, check_crc};
use runtime::Disk;
use sync::Generation;
use tracing::error;

/// The leader epochs that one read from disk is compared with. It returns no batch of a later one.
pub(super) const EPOCHS_MAX: usize = 64;

pub(super) struct ReadValidator {
    key: PartitionKey,
    /// It ends when the log is closed or truncated. The files may then belong to another log of the same
    /// name.
    pub(super) generation: Generation,
    corruption: CorruptionReporter,
    /// Whether other replicas may have an intact copy.
    has_others: bool,
}

impl ReadValidator {
    /// The validator for reads of the log in its current state.
    pub(super) fn new<D: Disk>(
        partition: &Partition<'_, D>,
        corruption: &CorruptionReporter,
    ) -> ReadValidator {
        let (generation, has_others) = (partition.log.generation(), partition.has_other_replicas());
        ReadValidator { key: partition.key, generation, corruption: corruption.clone(), has_others }
    }

    /// Converts a read's result, and rejects it if the log has changed meanwhile.
    pub(super) fn read<T>(&self, read: Result<T, ReadError>) -> Result<T, ErrorCode> {
        if !self.generation.is_current() {
            return Err(ErrorCode::NotLeaderOrFollower);
        }
        read.map_err(|error| {
            let code = error_codes::read(self.key, &error);
            corruption::suspected_segment(&error).map_or(code, |base| self.report_corruption(base, code))
        })
    }

    /// Fails a read that has skipped to `gap_end`, over offsets whose records may be lost.
    pub(super) fn check_gap(
        &self,
        batches: &[u8],
        from: Offset,
        gap_end: Option<Offset>,
    ) -> Result<(), ErrorCode> {
        match gap_end.zip(BatchHeader::parse(batches).ok()) {
            Some((end, first)) if first.base_offset >= end => {
                Err(self.report_corruption(from, ErrorCode::KafkaStorageError))
            }
            _ => Ok(()),
        }
    }

    /// The length and the end offset of the batches before the first corrupt one. With `verifies`, every
    /// checksum is verified, and otherwise the follower does that.
    pub(super) fn valid_prefix(
        &self,
        batches: &[u8],
        from: Offset,
        verifies: bool,
        epochs: &[EpochStart],
    ) -> Result<(usize, Offset), ErrorCode> {
        let (mut len, mut to) = (0, from);
        while let Ok(header) = BatchHeader::parse(&batches[len..])
            && let Some(batch) = batches.get(len..len + header.total_len())
        {
            let begun = &epochs[..epochs.partition_point(|it| it.start <= header.last_offset())];
            if begun.len() > EPOCHS_MAX && len > 0 {
                break;
            }
            let listed = begun
                .last()
                .filter(|_| begun.len() <= EPOCHS_MAX && header.leader_epoch != LeaderEpoch::UNKNOWN);
            let flaw = match listed.filter(|it| it.epoch != header.leader_epoch) {
                // An inspection may accept the epoch, so the client should retry.
                Some(it) => Some((
                    format!("leader epoch {} instead of {}", header.leader_epoch, it.epoch),
                    ErrorCode::KafkaStorageError,
                )),
                None if verifies => {
                    check_crc(batch).err().map(|it| (it.to_string(), ErrorCode::CorruptMessage))
                }
                None => None,
            };
            match flaw {
                Some((error, code)) if len == 0 => {
                    error!(partition = %self.key, offset = %header.base_offset, error, "the log is corrupt");
                    return Err(self.report_corruption(header.base_offset, code));
                }
                Some(_) => break,
                None => (len, to) = (len + batch.len(), header.next_offset()),
            }
        }
        Ok((len, to))
    }

    /// Reports corruption, and returns the client's error: a retriable one if other replicas exist.
    pub(super) fn report_corruption(&self, offset: Offset, code: ErrorCode) -> ErrorCode {
        self.corruption.report_at(self.key, offset);
        if self.has_others && code == ErrorCode::CorruptMessage { ErrorCode::KafkaStorageError } else { code }
    }
}
