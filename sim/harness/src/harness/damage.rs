//! Damages files and disks in the fault phase, and waits for their repair afterwards.
//!
//! The injector asks the model of the records first, and waits until every committed record would keep an
//! intact copy. The cluster must then heal by itself, or after the steps of `docs/operate/recovery.md`.

mod files;
mod injector;
mod operator;

pub(super) use injector::Injector;

use super::replicas::Goal;
use super::{Broker, Phase, PhaseResult, Round, Run};
use model::time::Duration;
use sim_checkers::checkers::records::all_served::REPAIRED;
use sim_checkers::oracle::{data_dir, metadata};
use sim_scenario::scenario::damage::{Change, DamagedFile};
use std::ops::Range;
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The pause between two passes of the scrub, which must run within a scenario with damage.
pub(super) const SCRUB_INTERVAL: (&str, &str) = ("tidemark.scrub.interval.ms", "5000");
/// The time for a pass of the scrub and its repairs.
const SCRUB_TIME: Duration = Duration::from_secs(30);
/// How often the harness waits that long.
const SCRUBS_MAX: usize = 3;

/// The damage of a run.
#[derive(Default)]
pub(super) struct Ledger(Mutex<Done>);

#[derive(Default)]
struct Done {
    descriptions: Vec<String>,
    files: Vec<Changed>,
    /// The intact copies that the operator has, each with its broker.
    backups: Vec<(i32, files::Backup)>,
    /// The only node that may lose metadata.
    dispensable: Option<i32>,
    /// The directory of a log whose replicas all lack one batch.
    last_copies: Option<(String, LostOffsets)>,
}

/// The offsets that each broker lacks.
type LostOffsets = Vec<(i32, Range<i64>)>;

/// A damaged file.
#[derive(Clone)]
struct Changed {
    broker: i32,
    disk: usize,
    /// Empty for a file of the log directory itself.
    dir: String,
    path: PathBuf,
    file: DamagedFile,
    change: Change,
}

impl Ledger {
    fn lock(&self) -> MutexGuard<'_, Done> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn is_empty(&self) -> bool {
        self.lock().descriptions.is_empty()
    }

    /// Adds the damage so far to the description of a violation.
    pub(super) fn explain(&self, what: String) -> String {
        if self.is_empty() {
            what
        } else {
            format!("{what}, after {}", self.lock().descriptions.join(" and "))
        }
    }
}

pub(super) async fn hook(run: &Run, phase: Phase) -> PhaseResult {
    match phase {
        _ if run.kept.damage.is_empty() => Ok(()),
        Phase::AfterHealing => {
            // The faults may have ended a process.
            run.brokers.iter().for_each(|broker| _ = broker.take_failure());
            run.wait_for_replicas(Goal::Leaders).await
        }
        Phase::ReadBack(Round::Healing) => run.wait_for_repairs().await,
        _ => Ok(()),
    }
}

impl Run {
    /// A broker may serve records from memory, or from a file that it has open. So each damaged one restarts.
    async fn wait_for_repairs(&self) -> PhaseResult {
        self.wait_for_replicas(Goal::Records).await?;
        let is_damaged = |it: &&Broker| self.kept.damage.lock().files.iter().any(|file| file.broker == it.id);
        for broker in self.brokers.iter().filter(is_damaged) {
            for scrubs in 0..=SCRUBS_MAX {
                if !broker.stopped().await {
                    return Err(self.stuck(format!("broker {} did not shut down", broker.id)));
                }
                let result = self.check_files(broker);
                broker.start();
                self.wait_for_replicas(Goal::Records).await?;
                if result.is_ok() || scrubs == SCRUBS_MAX {
                    self.judge(REPAIRED, result)?;
                    break;
                }
                // Only the scrub finds damage that no read has needed.
                self.world.sleep(SCRUB_TIME).await;
            }
        }
        Ok(())
    }

    /// Compares the files of a stopped broker with its segments, apart from those that the scrub skips.
    fn check_files(&self, broker: &Broker) -> Result<(), String> {
        let active = files::list(&broker.disks, None, DamagedFile::ActiveSegment);
        let is_active = |it: &Changed| active.iter().any(|log| log.path == it.path.with_extension("log"));
        let may_remain = |it: &Changed, path: &str, why: &str| match it.file {
            DamagedFile::MetadataLog => path.starts_with(metadata::DIR),
            // The file has no checksum, so a changed name is an entry that no log uses.
            DamagedFile::Checkpoint => path == "replication-offset-checkpoint",
            // The oracle stops at a changed bit, and then also rejects the log's other files and checkpoints.
            DamagedFile::ActiveSegment | DamagedFile::Index if is_active(it) => {
                [path, why].iter().any(|text| text.split(['/', ' ']).any(|word| word == it.dir))
            }
            // A salvage keeps the sequence numbers of lost batches, so that their producers can continue.
            _ => path.starts_with(&it.dir) && path.ends_with(".snapshot"),
        };
        let own =
            Vec::from_iter(self.kept.damage.lock().files.iter().filter(|it| it.broker == broker.id).cloned());
        let mut found =
            broker.all_files().flat_map(|files| data_dir::scrub(&files, broker.node.clock().wall_ms()));
        let wrong = found.find(|wrong| !own.iter().any(|it| may_remain(it, &wrong.path, &wrong.why)));
        wrong.map_or(Ok(()), |it| Err(format!("node {}: {}: {}", broker.id, it.path, it.why)))
    }
}
