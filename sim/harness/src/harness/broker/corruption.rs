//! Corrupts the disk of a stopped broker: the fault `rot` flips a bit in a segment after a kill, and
//! `corrupt_journal` flips one in the journal after a power loss.

use super::Broker;
use model::BrokerId;
use model::time::Duration;
use sim_checkers::checkers::Audited;
use sim_checkers::checkers::audits::Observation;
use sim_checkers::oracle::data_dir::{journal_frames, replay, unproven};
use std::path::Path;

/// Time after which the operator restores a corrupt journal that a log still needs.
const RESTORE_AFTER: Duration = Duration::from_secs(8);
/// Time after which the operator replaces a disk that has ignored fsyncs and has a log that is not open.
const REPLACE_AFTER: Duration = Duration::from_secs(30);

impl Broker {
    /// Sets whether a power loss corrupts the journal.
    pub(crate) fn set_corrupts_journal(&self, corrupts: bool) {
        self.lock().corrupts_journal = corrupts;
    }

    /// The time within which the operator may still replace the disk.
    pub(crate) fn replacement_delay(&self) -> Duration {
        if self.lock().disk_lied { REPLACE_AFTER } else { Duration::ZERO }
    }

    pub(super) fn corrupt_segment(&self) {
        if self.node.disk().params().rots {
            self.node.disk().rot(&unproven(&self.files()));
        }
    }

    /// Corrupts a frame that a log needs, unless the journal is still corrupt.
    pub(super) fn corrupt_journal(&self) {
        if !self.lock().corrupts_journal {
            return;
        }
        let files = self.files();
        if self
            .lock()
            .corrupt_journal
            .as_ref()
            .is_some_and(|rot| files.contains_key(&*rot.path.to_string_lossy()))
        {
            return;
        }
        let Some(rot) = self.node.disk().rot(&journal_frames::needed(&files)) else { return };
        self.lock().corrupt_journal = Some(rot);
        let (after, began) = (replay(&self.files()).logs, self.inner.world.now());
        for (partition, before) in replay(&files).logs {
            if after[&partition].end != before.end {
                let what =
                    Observation::JournalCorrupted { broker: BrokerId(self.id), partition, end: before.end.0 };
                self.inner.recorder.audited(&Audited { client: "harness", began, what });
            }
        }
    }

    /// Kills the process for the operator if it does not open all logs after a fault that corrupts them. That
    /// happens if no other replica is complete.
    pub(super) fn watch_for_closed_logs(&self) {
        let state = self.lock();
        let Some(delay) = state
            .corrupt_journal
            .as_ref()
            .map(|_| RESTORE_AFTER)
            .or(state.disk_lied.then_some(REPLACE_AFTER))
        else {
            return;
        };
        let (broker, incarnation) = (self.clone(), self.node.incarnation());
        self.inner.world.spawn(async move {
            broker.inner.world.sleep(delay).await;
            let boot_file = broker.node.disk().live().read(Path::new(".tidemark-boot")).unwrap_or_default();
            if broker.node.is_up()
                && broker.node.incarnation() == incarnation
                && boot_file.ends_with(b"recovered=false\n")
            {
                broker.inner.recorder.remark(format!("b{} has a log that is not open", broker.id));
                broker.lock().needs_operator = true;
                broker.node.kill();
            }
        });
    }

    /// Restores the journal if the broker needs an operator.
    pub(super) fn restore_journal(&self) {
        let mut state = self.lock();
        if state.needs_operator
            && let Some(rot) = state.corrupt_journal.take()
        {
            drop(state);
            self.node.disk().restore(&rot);
        }
    }
}
