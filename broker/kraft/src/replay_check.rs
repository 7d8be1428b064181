//! Compares the active controller's committed image with the images that other nodes get from its batches and
//! from a snapshot, if the runtime [asks for that](Runtime::checks_replay).

use super::driver::METADATA;
use super::log_replay;
use bytes::Bytes;
use controller::{ClusterImage, features};
use model::{LeaderEpoch, Offset, Timestamp};
use records::snapshot::{self, Part, Reader};
use runtime::replay_budget::ReplayBudget;
use runtime::state_diff;
use runtime::{Event, ReplayCheck, ReplaySource, Runtime, StateOwner};
use std::collections::VecDeque;

/// Records of snapshots that the checks may replay for each commit.
const BUDGET_PER_COMMIT: usize = 24;

/// The checks of one leadership.
pub(super) struct ReplayChecker {
    /// The image that a standby has after the committed batches.
    replayed: ClusterImage,
    /// The later batches. Size limit: the controller's pending batches.
    uncommitted: VecDeque<Bytes>,
    budget: ReplayBudget,
}

impl ReplayChecker {
    /// Starts at the image of a controller that has just replayed its whole log.
    pub(super) fn new(image: &ClusterImage) -> ReplayChecker {
        ReplayChecker {
            replayed: image.clone(),
            uncommitted: VecDeque::new(),
            budget: ReplayBudget::default(),
        }
    }

    pub(super) fn appended(&mut self, batches: Bytes) {
        self.uncommitted.extend(records::batch::split(batches).map_while(Result::ok));
    }

    /// Checks the committed image after the high watermark has advanced to `to`.
    pub(super) fn committed(&mut self, rt: &impl Runtime, live: &ClusterImage, to: Offset) {
        let report = |source, result| {
            let check = ReplayCheck { owner: StateOwner::Controller, partition: METADATA, source, result };
            rt.report(Event::ReplayChecked(Box::new(check)));
        };
        report(ReplaySource::Log, self.replay(to).and_then(|()| state_diff::compare(live, &self.replayed)));
        // No snapshot is taken inside a metadata transaction.
        if self.budget.add(BUDGET_PER_COMMIT) && live.transaction().is_none() {
            report(ReplaySource::Compacted, self.compare_with_snapshot(live));
        }
    }

    fn replay(&mut self, to: Offset) -> Result<(), String> {
        while self.replayed.end() < to {
            let bytes = self.uncommitted.pop_front().ok_or("the high watermark is beyond the last batch")?;
            let batch = log_replay::decode(self.replayed.end(), &bytes).map_err(text)?;
            for (index, record) in (0..).zip(&batch.records) {
                self.replayed.replay(batch.base.plus(index), record).map_err(text)?;
            }
            self.replayed.skip_to(batch.end);
        }
        Ok(())
    }

    fn compare_with_snapshot(&mut self, live: &ClusterImage) -> Result<(), String> {
        let (mut loaded, mut reader) = (ClusterImage::new(live.cluster_id().clone()), Reader::new());
        let batches = snapshot::write(live.records(), LeaderEpoch(0), Timestamp(0), Timestamp(0));
        for batch in batches.for_metadata_version(live.feature_level(features::METADATA_VERSION)) {
            let Part::Data(batch) = reader.read(&batch.map_err(text)?).map_err(text)? else { continue };
            for record in snapshot::metadata(&batch).map_err(text)? {
                self.budget.spend(1);
                loaded.replay(loaded.end(), &record).map_err(text)?;
            }
        }
        loaded.skip_to(live.end().max(loaded.end()));
        state_diff::compare(live, &loaded)
    }
}

fn text(error: impl ToString) -> String {
    error.to_string()
}
