//! Compares a log's segments with its segment list.

use super::check::Checker;
use super::finding::{Finding, Severity};
use crate::evidence::{Action, Defect, Place, action};
use crate::names::{self, segment_file};
use crate::open::FoundSegment;
use crate::segment_list::compare::check_unlisted;
use crate::segment_list::format::{Digest, ListEntry, aborted_checksum};
use crate::{AbortedTransaction, AbortedTransactions, repair, segment_list};
use model::Offset;
use runtime::{Disk, DiskError, EntryKind};
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;

impl<D: Disk> Checker<'_, D> {
    /// Reads the list, and leaves out the segments that a start sets aside.
    pub(super) async fn load_list(&mut self) -> Result<(), DiskError> {
        let dir = &self.check.dir;
        let Some(mut list) = segment_list::load(&self.data.disk, dir).await? else {
            let message = "malformed or unreadable; it is rebuilt from the segments";
            self.check.findings.push(Finding::new(
                Severity::Repairable,
                dir.join(segment_list::FILE),
                message,
            ));
            return Ok(());
        };
        let files = repair::segments(&self.listing);
        let mut defects = list.compare(&files, self.recovery.log_start);
        let found = files.iter().map(|&(base, size)| {
            let [offset_index, time_index] =
                [names::OFFSET_INDEX, names::TIME_INDEX].map(|it| self.len(base, it));
            let is_listed = list.covering(base).is_some();
            (base, FoundSegment { base, size, offset_index, time_index, is_listed, is_lost: false })
        });
        check_unlisted(
            &mut defects,
            &self.data.disk,
            dir,
            &found.collect(),
            &self.recovery,
            segment_list::ALL.end,
        )
        .await?;
        for (base, defect) in defects {
            if action(defect, Place::Fsynced) == Action::SetAside {
                let path = segment_file(dir, base, names::LOG);
                let message = "another segment has replaced this one; it is renamed to *.corrupt";
                self.check.findings.push(Finding::new(Severity::Repairable, &path, message));
                self.check.plan.set_aside.push(path);
                self.bases.retain(|other| *other != base);
            }
        }
        self.recovery.recovery_point = self.recovery.recovery_point.max(list.end().unwrap_or_default());
        self.list = list;
        Ok(())
    }

    /// The size of a segment's file with this suffix.
    fn len(&self, base: Offset, suffix: &str) -> Option<u64> {
        let name = format!("{:020}{suffix}", base.0);
        let entry = &self.listing[self.listing.binary_search_by(|entry| entry.name.cmp(&name)).ok()?];
        if let EntryKind::File { len } = entry.kind { Some(len) } else { None }
    }

    /// Whether a listed segment that has some of these offsets is missing, has another size or ends early.
    pub(super) fn lacks_listed(&self, offsets: &Range<Offset>) -> bool {
        let mut within =
            self.list.entries.iter().filter(|it| it.base < offsets.end && offsets.start < it.end);
        within.any(|it| self.len(it.base, names::LOG) != Some(it.size) || it.defect == Some(Defect::Gap))
    }

    /// The base offset of the first damaged segment whose aborted transactions differ from the list.
    pub(super) fn first_other_aborts(&self, found: &BTreeMap<Offset, AbortedTransaction>) -> Option<Offset> {
        let mut aborted = AbortedTransactions::default();
        for entry in found.values() {
            aborted.insert(*entry);
        }
        let lost = &self.check.plan.lost;
        let differs = |it: &&ListEntry| {
            lost.iter().any(|lost| lost.start < it.end && it.base < lost.end)
                && it.aborted != aborted_checksum(&aborted, &(it.base..it.end))
        };
        self.list.entries.iter().find(differs).map(|entry| entry.base)
    }

    /// Compares a segment whose batches are all valid with its entry.
    pub(super) fn check_entry(&mut self, path: &Path, base: Offset, size: u64, digest: Digest) {
        let Some(entry) = self.list.covering(base) else { return };
        // The check of the gap reports a file that is too short, with the lost offsets.
        let is_short = size < entry.size && self.check.end < entry.end;
        if !is_short && (entry.size != size || entry.digest.is_some_and(|listed| listed != digest)) {
            let message = "the batches are valid, but are not the ones in the segment list; a salvage \
                           keeps them, which can bring back deleted keys";
            self.check.findings.push(Finding::corrupt(path, message));
        } else if let Some(len) = self.len(base, names::LOG).filter(|len| *len > entry.size) {
            let message = "these bytes follow the last batch; the segment is written again without them";
            self.check.findings.push(Finding::new(Severity::Repairable, path, message).at(entry.size..len));
        }
    }
}
