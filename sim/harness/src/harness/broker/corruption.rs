//! Corrupts the disk of a stopped broker: the fault `rot` flips a bit in a segment after a kill, and
//! `corrupt_journal` flips one in the journal after a power loss.

use super::Broker;
use super::disks::used_files;
use model::time::Duration;
use sim_checkers::oracle::data_dir::{journal_frames, unproven};
use std::path::Path;

/// Time after which the operator restores a corrupt journal that a log still needs.
const RESTORE_AFTER: Duration = Duration::from_secs(8);
/// Time after which the operator replaces a disk that has ignored fsyncs and has a log that is not open.
const REPLACE_AFTER: Duration = Duration::from_secs(30);

impl Broker {
    /// The time within which the operator may still replace the disk.
    pub(crate) fn replacement_delay(&self) -> Duration {
        if self.lock().lied.is_empty() { Duration::ZERO } else { REPLACE_AFTER }
    }

    pub(super) fn corrupt_segment(&self) {
        for disk in self.disks.iter().filter(|disk| disk.params().rots) {
            disk.rot(&unproven(&used_files(disk)));
        }
    }

    /// Corrupts a frame that a log needs, unless the journal is still corrupt.
    pub(super) fn corrupt_journal(&self, index: usize) {
        if !self.lock().faulty.corrupt_journals.contains(&index) {
            return;
        }
        let (disk, files) = (&self.disks[index], used_files(&self.disks[index]));
        if self
            .lock()
            .corrupt_journal
            .as_ref()
            .is_some_and(|(disk, rot)| self.disks[*disk].live().read(&rot.path).is_some())
        {
            return;
        }
        let Some(rot) = disk.rot(&journal_frames::needed(&files)) else { return };
        self.lock().corrupt_journal = Some((index, rot));
    }

    /// Kills the process for the operator if it does not open all logs after a fault that corrupts them. That
    /// happens if no other replica is complete.
    pub(super) fn watch_for_closed_logs(&self) {
        let state = self.lock();
        let Some(delay) = state
            .corrupt_journal
            .as_ref()
            .map(|_| RESTORE_AFTER)
            .or((!state.lied.is_empty()).then_some(REPLACE_AFTER))
        else {
            return;
        };
        let (broker, incarnation) = (self.clone(), self.node.incarnation());
        self.inner.world.spawn(async move {
            broker.inner.world.sleep(delay).await;
            let mut boot_files =
                broker.disks.iter().filter_map(|disk| disk.live().read(Path::new(".tidemark-boot")));
            if broker.node.is_up()
                && broker.node.incarnation() == incarnation
                && boot_files.any(|file| file.ends_with(b"recovered=false\n"))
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
            && let Some((disk, rot)) = state.corrupt_journal.take()
        {
            drop(state);
            self.disks[disk].restore(&rot);
        }
    }
}
