//! Compares a log's producer snapshots and transaction indexes with its batches.

use super::check::Checker;
use super::files;
use super::finding::{Finding, Severity};
use super::transactions::Evidence;
use crate::names::{self, FileName, segment_file};
use model::Offset;
use runtime::{Disk, DiskError};
use std::collections::{BTreeMap, BTreeSet};

impl<D: Disk> Checker<'_, D> {
    /// Verifies the producer snapshots and the transaction indexes, and finds the lost markers.
    pub(super) async fn check_producers(&mut self) -> Result<(), DiskError> {
        let (disk, dir) = (&self.data.disk, self.check.dir.clone());
        let (mut snapshots, mut aborted, mut indexes) = (BTreeSet::new(), BTreeMap::new(), Vec::new());
        let mut is_index_valid = true;
        for entry in &self.listing {
            let path = dir.join(&entry.name);
            if let FileName::Producers(end) = FileName::parse(&entry.name) {
                if files::producer_snapshot(disk, &path).await?.is_some() {
                    snapshots.extend((end <= self.check.end).then_some(end));
                } else {
                    self.check
                        .findings
                        .push(Finding::corrupt(&path, "checksum mismatch; no records are lost"));
                    self.check.plan.set_aside.push(path);
                }
            } else if entry.name.ends_with(names::TRANSACTION_INDEX) {
                let entries = files::transaction_index(disk, &path).await?;
                if entries.is_none() {
                    let message = "malformed; it is rebuilt from the batches";
                    self.check.findings.push(Finding::new(Severity::Repairable, &path, message));
                    is_index_valid = false;
                }
                aborted.extend(entries.into_iter().flatten().map(|entry| (entry.marker, entry)));
                indexes.push(path);
            }
        }
        let latest = snapshots.last().copied().filter(|_| is_index_valid && !indexes.is_empty());
        // Apache Kafka can write a snapshot before it has fsynced the transaction index.
        let may_be_lost = !self.data.clean && !self.data.killed;
        let limit = if may_be_lost { self.recovery.recovery_point } else { self.check.end };
        let limit = self.first_other_aborts(&aborted).map_or(limit, |base| base.min(limit));
        let mut complete_below = latest.map_or(Offset::ZERO, |latest| latest.min(limit));
        let log = self.check.start..self.check.end;
        if !self.check.plan.has_swap
            && let Some(marker) = self.transactions.first_mismatch(&aborted, log, complete_below)
        {
            let base = self.bases.iter().rfind(|base| **base <= marker).copied().unwrap_or_default();
            let message = format!("the entries and the abort markers differ at offset {marker}");
            self.check
                .findings
                .push(Finding::corrupt(segment_file(&dir, base, names::TRANSACTION_INDEX), message));
            self.check.plan.set_aside.append(&mut indexes);
            (complete_below, aborted) = (Offset::ZERO, BTreeMap::new());
        }
        let evidence = Evidence { dir: &dir, aborted: &aborted, snapshots: &snapshots, complete_below };
        self.check.markers = self.transactions.repairs(disk, &evidence).await?;
        Ok(())
    }
}
