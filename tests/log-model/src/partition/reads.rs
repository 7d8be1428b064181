//! Compares reads, searches by timestamp and the files of the segments with the model's batches.

use super::*;
use bytes::{Buf, Bytes};
use log::{ReadBatches, ReadError, Slice, TimedOffset};
use model::limits::limits;
use records::batch::{BatchHeader, split};

const MARK_SUFFIX: &str = ".indexed.deleted";

/// A read that may run after the log has changed.
pub(super) struct PlannedRead {
    pub(super) slice: Slice<MemoryDisk>,
    pub(super) from: Offset,
    pub(super) prefers_range: bool,
    pub(super) batches: Vec<Batch>,
    /// Whether a swap has begun since.
    pub(super) is_replaced: bool,
}

/// Parses the batches that the model does not already have.
fn parse(bytes: Bytes, expected: &Expected) -> Outcome<Vec<Batch>> {
    let parse = |bytes: Bytes| {
        let known = expected.from(required(BatchHeader::parse(&bytes))?.base_offset).first();
        known.filter(|it| it.bytes == bytes).cloned().map_or_else(|| Batch::parse(bytes), Ok)
    };
    split(bytes).map(|it| parse(required(it)?)).collect()
}

pub(super) fn read_all(log: &Log, expected: &Expected, mut from: Offset) -> Outcome<Vec<Batch>> {
    let mut all = Vec::new();
    loop {
        let batches = parse(complete(log.slice(from, Offset(i64::MAX), 1 << 20, true).read())?, expected)?;
        let Some(last) = batches.last() else { return Ok(all) };
        ensure!(last.next_offset() > from, "a read from {from} returns {batches:?}");
        from = last.next_offset();
        all.extend(batches);
    }
}

impl Partition {
    fn plan_read(&self, from: Offset, below: Offset, max_bytes: usize, at_least_one: bool) -> PlannedRead {
        let (rest, mut bytes) = (self.expected.from(from), 0);
        let next_base =
            self.log.segment_bases().find(|base| rest.first().is_some_and(|it| *base > it.base_offset));
        let end = next_base.map_or(below, |it| it.min(below));
        let batches = rest.iter().take_while(|it| {
            let is_first = bytes == 0;
            bytes += it.bytes.len();
            it.next_offset() <= end && (bytes <= max_bytes || (is_first && at_least_one))
        });
        let slice = self.log.slice(from, below, max_bytes, at_least_one);
        PlannedRead {
            slice,
            from,
            prefers_range: false,
            batches: batches.cloned().collect(),
            is_replaced: false,
        }
    }

    pub(super) fn plan_read_from_start(&self) -> PlannedRead {
        self.plan_read(self.expected.start, self.expected.end, 5000, true)
    }

    pub(super) fn max_bytes(&self, read: Read) -> usize {
        let rest = self.expected.from(self.expected.offset(read.from));
        size(&rest[..read.max_bytes.batches.min(rest.len())]).saturating_add_signed(read.max_bytes.plus)
            as usize
    }

    /// Runs a read at once, and again at the next such operation.
    pub(crate) fn read(&mut self, read: Read) -> Outcome<bool> {
        let [from, below] = [read.from, read.below].map(|it| self.expected.offset(it));
        let [now, later] = [read.prefers_range, !read.prefers_range].map(|prefers_range| PlannedRead {
            prefers_range,
            ..self.plan_read(from, below, self.max_bytes(read), read.at_least_one)
        });
        let has_batches = !now.batches.is_empty();
        self.tasks.read.replace(later).into_iter().chain([now]).try_for_each(|it| self.check_read(it))?;
        Ok(has_batches)
    }

    pub(super) fn check_read(&self, read: PlannedRead) -> Outcome {
        let found = match self.env.run(read.slice.read_batches(read.prefers_range))? {
            Err(ReadError::Replaced) if read.is_replaced => return Ok(()),
            Err(error) if error.defect() == Some(log::Defect::Missing) && read.from < self.expected.start => {
                return Ok(());
            }
            result => self.batches_of(self.env.unless_failed(result)?)?,
        };
        ensure_eq!(found, read.batches, "a read from {}", read.from);
        Ok(())
    }

    pub(super) fn batches_of(&self, read: ReadBatches) -> Outcome<Vec<Batch>> {
        match read {
            ReadBatches::Bytes(bytes) => parse(bytes, &self.expected),
            ReadBatches::Range(range, to) => {
                let batches = parse(range.source::<Bytes>().clone(), &self.expected)?;
                ensure_eq!(Some(to), batches.last().map(|it| it.next_offset()), "the end of a file range");
                Ok(batches)
            }
        }
    }

    fn first_record_from(&self, target: Timestamp) -> Option<TimedOffset> {
        self.expected.batches.iter().find_map(|batch| {
            let record =
                batch.records.iter().find(|it| it.offset >= self.expected.start && it.timestamp >= target)?;
            Some(TimedOffset {
                timestamp: record.timestamp,
                offset: record.offset,
                epoch: batch.leader_epoch,
            })
        })
    }

    pub(crate) fn search(&self, age: Near) -> Outcome<bool> {
        let target = Timestamp(self.env.now().0 - self.age(age));
        let found = self.env.io(self.log.offset_for_timestamp(target).read())?;
        ensure_eq!(found, self.first_record_from(target), "the offset for timestamp {target}");
        Ok(found.is_some())
    }

    /// Reads from both ends of every batch, and searches for its timestamp.
    pub(crate) fn check_every_lookup(&self) -> Outcome {
        let Expected { start, end, .. } = self.expected;
        for (batches, batch) in (1..).zip(self.expected.from(start).iter().rev()) {
            self.check_read(self.plan_read(batch.base_offset.max(start), end, 1, true))?;
            self.check_read(self.plan_read(batch.last_offset(), end, batch.bytes.len(), false))?;
            if self.log.size_bytes() > limits().file_range_bytes as u64 {
                let from = self.expected.offset(Position { back: batches + 3, plus: 0 });
                let read = self.plan_read(
                    from,
                    batch.last_offset(),
                    (1 + batches % 4) * limits().file_range_bytes,
                    false,
                );
                self.check_read(PlannedRead { prefers_range: true, ..read })?;
            }
            self.search(Near { batches, plus: 0 })?;
        }
        self.check_content()
    }

    /// The checks that read the whole log.
    pub(super) fn check_content(&self) -> Outcome {
        let expected = &self.expected;
        ensure_eq!(
            &read_all(&self.log, expected, expected.start)?[..],
            expected.from(expected.start),
            "the batches"
        );
        let records = expected.from(expected.start).iter().flat_map(|batch| batch.records.iter());
        let times = records.filter(|it| it.offset >= expected.start).map(|it| it.timestamp);
        let highest = times.max().filter(|it| *it > Timestamp::NONE);
        let found = complete(self.log.max_timestamp().read())?;
        ensure_eq!(found, highest.and_then(|it| self.first_record_from(it)), "the max timestamp");
        if self.tasks.swap.is_none() && self.tasks.removal.is_none() {
            let paths = Vec::from_iter(self.log.segment_bases().map(|base| self.path(base, "log")));
            ensure_eq!(self.files(&[".log"])?, paths, "the segment files");
            self.sealed_segments().iter().try_for_each(|it| self.check_indexes(it, None))?;
            self.check_marked_indexes()?;
        }
        self.check_keys(&Transactions::of(&expected.history))
    }

    /// Recovery trusts as many index entries of the active segment as the name of its index mark says.
    fn check_marked_indexes(&self) -> Outcome {
        let base = self.log.active_base();
        let counts = |path: &PathBuf| {
            let name = path.to_str()?.strip_prefix(self.path(base, "").to_str()?)?;
            let (offsets, times) = name.strip_suffix(MARK_SUFFIX)?.split_once('-')?;
            offsets.parse().ok().zip(times.parse().ok())
        };
        let marks = self.files(&[MARK_SUFFIX])?;
        marks
            .iter()
            .filter_map(counts)
            .try_for_each(|it| self.check_indexes(&(base..self.expected.end), Some(it)))
    }

    /// Readers ignore a wrong index entry, so only the files show one. `marked` limits the entries.
    fn check_indexes(&self, segment: &Range<Offset>, marked: Option<(usize, usize)>) -> Outcome {
        let (base, batches) = (segment.start, self.expected.within(segment));
        let content = |extension, len: Option<usize>| {
            let all = self.env.disk.content(self.path(base, extension)).or(len.map(|_| Vec::new()));
            let entries = all.and_then(|all| Some(all.get(..len.unwrap_or(all.len()))?.to_vec()));
            required(entries.ok_or("an index is missing, or shorter than its mark"))
        };
        for mut entry in content("index", marked.map(|it| it.0 * 8))?.chunks_exact(8) {
            let (offset, position) = (base.plus(entry.get_i32().into()), u64::from(entry.get_u32()));
            let at = batches.iter().position(|it| it.last_offset() == offset);
            ensure_eq!(Some(position), at.map(|at| size(&batches[..at])), "the indexed position of {offset}");
        }
        let mut last = None;
        for mut entry in content("timeindex", marked.map(|it| it.1 * 12))?.chunks_exact(12) {
            let (time, offset) = (Timestamp(entry.get_i64()), base.plus(entry.get_i32().into()));
            let first = batches.iter().find(|it| it.max_timestamp >= time);
            ensure_eq!(
                Some((time, offset)),
                first.map(|it| (it.max_timestamp, it.last_offset())),
                "a time index entry"
            );
            ensure!(last.replace(time) < Some(time), "the time index of segment {base} does not increase");
        }
        ensure!(
            marked.is_some() || last == latest(batches),
            "the time index of segment {base} ends at {last:?}"
        );
        Ok(())
    }
}
