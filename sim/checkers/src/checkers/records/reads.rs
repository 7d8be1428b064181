//! Compares the batches of a response, a disk or the bucket with the written ones.

use super::one_log::{BATCHES, HIGH_WATERMARK, STABLE_OFFSET, TRANSACTIONS};
use super::partition::Partition;
use super::records_kept::{GAPS, IN_RANGE};
use super::written::{Batch, Contents, Record, Tip};
use super::{Check, Verdicts};
use bytes::Bytes;
use model::{BrokerId, Instant, Offset, ProducerId};
use protocol::ErrorCode;
use protocol::messages::fetch::{FetchPartition, PartitionData};
use records::batch::{BatchError, BatchHeader, check_crc, split};
use std::collections::BTreeSet;

/// A written batch, and the number of records in a copy of it.
type Copy<'a> = (&'a Batch, i32);

/// What a reader has got so far from one state of a compacted log.
#[derive(Default)]
struct Reader {
    /// The keys that have a value.
    keys: BTreeSet<u64>,
    /// The producers whose records wait for a marker.
    open: BTreeSet<ProducerId>,
}

impl Partition {
    /// Checks consecutive batches of one log, which a reader has requested from the offset `from`.
    pub(super) fn check_batches(
        &self,
        from: Option<Offset>,
        batches: impl Iterator<Item = Result<Bytes, BatchError>>,
        verdicts: &Verdicts,
    ) -> Check<Vec<Copy<'_>>> {
        let (mut reader, mut copies) = (Reader::default(), Vec::<Copy<'_>>::new());
        let invalid = |why: BatchError| (BATCHES, format!("an invalid batch: {why}"));
        for bytes in batches {
            let bytes = bytes.map_err(invalid)?;
            let header = check_crc(&bytes).and_then(|()| BatchHeader::parse(&bytes)).map_err(invalid)?;
            let (base, epoch) = (header.base_offset, header.leader_epoch);
            // A salvage fills its gaps with empty batches.
            if header.record_count == 0 && self.salvaged.contains(&base.0) {
                continue;
            }
            let unknown =
                || (BATCHES, format!("a batch at offset {base} that no leader of epoch {epoch} has written"));
            let batch = self.written.find(header.next_offset(), epoch, header.crc);
            let batch = batch.filter(|it| it.base() == base).ok_or_else(unknown)?;
            let previous = copies.last().map(|(it, _)| *it);
            let position = previous.map(Batch::end).or(from).unwrap_or(base);
            if batch.end() <= position
                || previous.is_some_and(|it| !self.written.begins_with(batch.tip, it.tip))
            {
                return Err((
                    BATCHES,
                    format!("the batch at offset {base} of epoch {epoch} after offset {position}"),
                ));
            }
            let is_whole = header.crc == batch.header().crc;
            let kept = if is_whole { Vec::new() } else { Contents::decode(&bytes).map_err(invalid)?.records };
            let producer = |it: &BatchHeader| {
                (it.producer_id, it.producer_epoch, it.base_sequence, it.is_transactional())
            };
            if producer(&header) != producer(batch.header())
                || !(is_whole || self.policy.is_compacted || self.is_destroyed(batch))
                || kept.iter().any(|it| !batch.contents.records.contains(it))
            {
                return Err(unknown());
            }
            if self.policy.is_compacted || position < base {
                for written in self.written.batches(batch.tip, position) {
                    for record in written.contents.records.iter().filter(|it| it.offset >= position) {
                        let is_read = written.tip == batch.tip && (is_whole || kept.contains(record));
                        self.pass(&mut reader, (written, record), is_read, verdicts)
                            .map_err(|why| (GAPS, why))?;
                    }
                }
            }
            copies.push((batch, header.record_count));
        }
        Ok(copies)
    }

    /// Moves a reader past a written record.
    fn pass(
        &self,
        reader: &mut Reader,
        (batch, record): (&Batch, &Record),
        is_read: bool,
        verdicts: &Verdicts,
    ) -> Result<(), String> {
        let (offset, producer) = (record.offset, batch.header().producer_id);
        let ends_records = batch.header().is_control() && reader.open.remove(&producer);
        if is_read {
            reader.open.extend(batch.needs_marker().then_some(producer));
            let has_value = !record.is_tombstone && self.written.outcome(batch) == Some(true);
            reader.keys.extend(record.key.filter(|_| has_value));
            Ok(())
        } else if !self.may_lack(batch, record, verdicts) {
            Err(format!("no record at offset {offset}, which nothing permits deleting"))
        } else if ends_records && !self.is_destroyed(batch) {
            Err(format!("records of a transaction without its marker at offset {offset}"))
        } else if record.key.is_some_and(|key| reader.keys.contains(&key))
            && !self.is_obsolete(batch, record)
            && !self.is_destroyed(batch)
        {
            Err(format!("a deleted value without its tombstone at offset {offset}"))
        } else {
            Ok(())
        }
    }

    /// Checks batches that only a committed log may have.
    pub(super) fn check_committed(
        &self,
        from: Option<Offset>,
        bytes: Bytes,
        verdicts: &mut Verdicts,
    ) -> Check<Vec<Copy<'_>>> {
        let copies = self.check_batches(from, split(bytes), verdicts)?;
        let Some((last, _)) = copies.last() else { return Ok(copies) };
        verdicts.evaluated.extend([BATCHES, GAPS, HIGH_WATERMARK]);
        match last.committed_at {
            Some(_) => Ok(copies),
            None => {
                Err((HIGH_WATERMARK, format!("the batch at offset {}, which is not committed", last.base())))
            }
        }
    }

    /// Checks one partition of a response to a consumer. A request in a session may not name it.
    pub(super) fn check_fetch(
        &self,
        (broker, began): (BrokerId, Instant),
        (request, read_committed): (Option<&FetchPartition>, bool),
        data: &PartitionData,
        verdicts: &mut Verdicts,
    ) -> Check {
        let from = request.map(|it| Offset(it.fetch_offset));
        if data.error_code != 0 {
            let log = self
                .log_of_leader(broker, began)
                .filter(|_| request.is_some_and(|it| it.last_fetched_epoch < 0));
            let is_out_of_range = data.error_code == ErrorCode::OffsetOutOfRange as i16;
            if let Some((log, from)) = log.zip(from).filter(|_| is_out_of_range && !self.policy.is_released) {
                verdicts.evaluated.push(IN_RANGE);
                if (self.deleted_below..self.committed_end(log, began)).contains(&from)
                    && self.lost_from.is_none()
                {
                    return Err((IN_RANGE, format!("OFFSET_OUT_OF_RANGE for the committed offset {from}")));
                }
            }
            return Ok(());
        }
        let copies = self.check_committed(from, data.records.clone().into_bytes(), verdicts)?;
        let (high_watermark, stable) = (Offset(data.high_watermark), Offset(data.last_stable_offset));
        let end = copies.last().map_or(Offset(-1), |(it, _)| it.end());
        if end > high_watermark || high_watermark > self.high_watermark.max(self.deleted_below) {
            let committed = self.high_watermark;
            return Err((
                HIGH_WATERMARK,
                format!("records up to {end} at high watermark {high_watermark}; {committed} is committed"),
            ));
        }
        if read_committed && end > stable {
            return Err((STABLE_OFFSET, format!("records up to {end} at last stable offset {stable}")));
        }
        // After a loss, the marker of a batch depends on the replica.
        if self.lost_from.is_some() || stable.0 < 0 {
            return Ok(());
        }
        self.check_stable_offset(stable, high_watermark, verdicts)?;
        if read_committed { self.check_aborted(&copies, data, verdicts) } else { Ok(()) }
    }

    /// The last stable offset is the first offset of the oldest open transaction, or else the high watermark.
    fn check_stable_offset(&self, stable: Offset, high_watermark: Offset, verdicts: &mut Verdicts) -> Check {
        let log = self.written.cut(self.committed, high_watermark);
        self.check_nothing_open(log, stable, verdicts)?;
        // A replica may not know the deleted batches of a transaction.
        let holds =
            |batch: &Batch| batch.base() == stable || batch.base() < stable && stable <= self.deleted_below;
        match stable == high_watermark || stable < high_watermark && self.open_batches(log).any(holds) {
            true => Ok(()),
            false => Err((
                STABLE_OFFSET,
                format!(
                    "last stable offset {stable} at high watermark {high_watermark}, but no open transaction begins there"
                ),
            )),
        }
    }

    fn open_batches(&self, log: Tip) -> impl Iterator<Item = &Batch> {
        self.written.transactional.iter().flat_map(move |id| self.written.open_batches(*id, log))
    }

    pub(super) fn check_nothing_open(&self, log: Tip, stable: Offset, verdicts: &mut Verdicts) -> Check {
        verdicts.evaluated.extend((!self.written.transactional.is_empty()).then_some(STABLE_OFFSET));
        match self.open_batches(log).find(|it| (self.deleted_below..stable).contains(&it.base())) {
            Some(open) => Err((
                STABLE_OFFSET,
                format!("last stable offset {stable}, but a transaction is open at offset {}", open.base()),
            )),
            None => Ok(()),
        }
    }

    /// Drops records as the Java consumer does, and requires that those are the aborted ones.
    fn check_aborted(&self, copies: &[Copy<'_>], data: &PartitionData, verdicts: &mut Verdicts) -> Check {
        let (mut listed, mut aborting) =
            (data.aborted_transactions.clone().unwrap_or_default(), BTreeSet::new());
        for (batch, _) in copies.iter().filter(|(_, records)| *records > 0) {
            let producer = batch.header().producer_id.0;
            aborting
                .extend(listed.extract_if(.., |it| it.first_offset < batch.end().0).map(|it| it.producer_id));
            if batch.contents.commits == Some(false) {
                aborting.remove(&producer);
            }
            if batch.needs_marker() {
                verdicts.evaluated.push(TRANSACTIONS);
                let (is_returned, outcome) = (!aborting.contains(&producer), self.written.outcome(batch));
                if outcome != Some(is_returned) {
                    let state = |commits| if commits { "committed" } else { "aborted" };
                    let (read, written) = (state(is_returned), outcome.map_or("open", state));
                    return Err((
                        TRANSACTIONS,
                        format!("the batch at offset {} as {read}, but it is {written}", batch.base()),
                    ));
                }
            }
        }
        Ok(())
    }
}
