//! The committed records of a partition whose retention is off, and their comparison with what a replica
//! serves. Replicas compact at different times, so they need not serve the same records.

use bytes::Bytes;
use std::collections::BTreeMap;
use std::ops::Range;

/// A record that a `read_committed` consumer gets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    pub key: Option<Bytes>,
    /// The checksum of the value; `None` for a tombstone.
    pub value: Option<u64>,
}

/// Records by offset.
pub type Records = BTreeMap<i64, Record>;

/// All records that a replica has served or a leader has acknowledged.
#[derive(Debug)]
pub struct CommittedRecords {
    is_compacted: bool,
    records: Records,
    /// The offsets that all replicas have served. No further record may appear among them.
    confirmed: Option<Range<i64>>,
    /// The offsets that a salvage may have lost.
    salvaged: Range<i64>,
    /// The offset below which a replica has shown which of them it has kept.
    shown_to: i64,
}

impl CommittedRecords {
    /// No records of the partition whose directory has this name.
    pub fn of(dir: &str) -> CommittedRecords {
        let is_compacted = super::data_dir::is_compacted(dir);
        CommittedRecords {
            is_compacted,
            records: Records::new(),
            confirmed: None,
            salvaged: 0..0,
            shown_to: 0,
        }
    }

    pub fn is_compacted(&self) -> bool {
        self.is_compacted
    }

    /// The offset from which all replicas have served the log, once they have.
    pub fn start(&self) -> Option<i64> {
        self.confirmed.as_ref().map(|offsets| offsets.start)
    }

    /// The offset that the log must reach.
    pub fn end(&self) -> i64 {
        let after_last = self.records.last_key_value().map_or(0, |(offset, _)| offset + 1);
        self.confirmed.as_ref().map_or(0, |offsets| offsets.end).max(after_last)
    }

    /// Records that all replicas have served these offsets.
    pub fn confirm(&mut self, offsets: Range<i64>) {
        self.confirmed = Some(offsets);
    }

    /// Accepts the loss of any records at these offsets, if all replicas lose the same ones.
    pub fn accept_loss(&mut self, offsets: Range<i64>) {
        (self.shown_to, self.salvaged) = (offsets.start, offsets);
    }

    pub fn is_salvaged(&self) -> bool {
        !self.salvaged.is_empty()
    }

    /// Checks the log start offset that a leader reports.
    pub fn check_start(&self, start: i64) -> Result<(), String> {
        // A salvage starts the log after lost first segments.
        let is_salvaged = |from: i64| self.salvaged.contains(&from) && start <= self.salvaged.end;
        match self.confirmed.as_ref().filter(|it| it.start < start && !is_salvaged(it.start)) {
            Some(offsets) => Err(format!("has moved the log start from {} to {start}", offsets.start)),
            None => Ok(()),
        }
    }

    /// Adds a record that was served or acknowledged.
    pub fn add(&mut self, offset: i64, record: &Record) -> Result<(), String> {
        match self.records.insert(offset, record.clone()) {
            Some(known) if known != *record => Err(format!("has replaced the record at offset {offset}")),
            None if self.confirmed.as_ref().is_some_and(|offsets| offsets.contains(&offset)) => {
                Err(format!("serves an aborted or removed record at offset {offset}"))
            }
            _ => Ok(()),
        }
    }

    /// Compares the records that a replica has served for `offsets`, and adds the new ones.
    pub fn compare(&mut self, offsets: Range<i64>, served: &Records) -> Result<(), String> {
        served.iter().try_for_each(|(offset, record)| self.add(*offset, record))?;
        let shown = self.shown_to..self.salvaged.end.min(offsets.end);
        self.records.retain(|offset, _| !shown.contains(offset) || served.contains_key(offset));
        self.shown_to = shown.start.max(shown.end);
        let (last_known, last_served) = (last_of_each_key(&self.records), last_of_each_key(served));
        for (offset, record) in self.records.range(offsets).filter(|it| !served.contains_key(it.0)) {
            let is_last = record.key.is_some() && last_known[&record.key] == *offset;
            if !self.is_compacted || is_last && record.value.is_some() {
                return Err(format!("skips the committed record at offset {offset}"));
            }
            if let Some(old) =
                last_served.get(&record.key).filter(|old| is_last && served[*old].value.is_some())
            {
                return Err(format!("serves the value at offset {old} without its tombstone at {offset}"));
            }
        }
        Ok(())
    }
}

fn last_of_each_key(records: &Records) -> BTreeMap<&Option<Bytes>, i64> {
    let mut last = BTreeMap::new();
    last.extend(records.iter().map(|(offset, record)| (&record.key, *offset)));
    last
}

#[cfg(test)]
#[path = "committed_records_test.rs"]
mod tests;
