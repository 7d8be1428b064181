//! The rules that choose a replica's log directory.
//!
//! A new replica goes where there are the fewest replicas for each usable byte. Equal disks then get equal
//! numbers, and a disk that is twice as large, or has twice the space left, gets twice as many.
//!
//! At the start, the files decide, because the metadata learns of a placement or a move only afterwards. A
//! replica that may be in an offline directory is not created elsewhere: its empty log could win an election
//! or collide with the real one.
//!
//! | the replica's log is | the recorded directory is | the start |
//! |---|---|---|
//! | in the recorded directory | online | opens it, and treats any other log of it as a removed replica |
//! | in several directories | not recorded | opens the most advanced one as an incomplete replica |
//! | only in another directory | online, or not recorded | opens it, and corrects the record |
//! | anywhere or nowhere | offline | leaves the replica offline |
//! | in some directory | replaced, or removed from `log.dirs` | opens it as an incomplete replica |
//! | nowhere | replaced, or removed from `log.dirs` | creates it as an incomplete replica |
//! | nowhere | online, or not recorded | creates it |
//!
//! In the last case, the log may be in a directory that is offline or was replaced, because its move was not
//! recorded yet. If any directory is offline or new, the broker therefore reports the new log as incomplete.
//! A partition's only replica stays offline while any directory is.
//!
//! Apache Kafka records the target of a move before it has finished the copy. If a start finds such a copy
//! and its original, it keeps the original and repeats the move. It uses the copy only if the original is
//! gone and no directory is offline.

use controller::ClusterImage;
use model::Instant;
use model::config::BrokerSettings;
use storage::log_dirs::LogDirs;
use storage::placements::PlacementTable;

/// One directory that is online.
#[derive(Clone, Copy, Debug)]
pub(super) struct Load {
    pub replicas: u64,
    /// `u64::MAX` if it is unknown.
    pub usable_bytes: u64,
    pub is_cordoned: bool,
    /// Whether it is neither full nor stalled.
    pub takes_records: bool,
}

/// The load of each directory; `None` for an offline one.
pub(super) struct Loads(pub Vec<Option<Load>>);

impl Loads {
    pub(super) fn of(
        dirs: &LogDirs,
        table: &PlacementTable,
        image: &ClusterImage,
        settings: &BrokerSettings,
        now: Instant,
    ) -> Loads {
        let (mut loads, cordons) = (
            vec![None; dirs.data.len()],
            dirs.cordons(&image.layers_below(settings.node_id, &settings.given)),
        );
        for (index, dir) in dirs.online() {
            let (usable_bytes, takes_records) = (dir.space.usable_bytes(), dir.takes_records(now));
            loads[index] =
                Some(Load { replicas: 0, usable_bytes, is_cordoned: cordons[index], takes_records });
        }
        for dir in table.values() {
            loads[*dir].iter_mut().for_each(|load| load.replicas += 1);
        }
        Loads(loads)
    }

    /// Chooses the directory of a new replica, and counts the replica. It is `requested` if that is online.
    /// A cordoned directory is the last resort, because the controller has already assigned the replica.
    pub(super) fn choose(&mut self, requested: Option<usize>) -> Option<usize> {
        let online = self.0.iter().enumerate().filter_map(|(index, load)| Some((index, (*load)?)));
        let rank = |(index, load): &(usize, Load)| {
            let per_byte = (u128::from(load.replicas + 1) << 64) / u128::from(load.usable_bytes.max(1));
            (Some(*index) != requested, load.is_cordoned, !load.takes_records, per_byte, load.replicas)
        };
        let (index, _) = online.min_by_key(rank)?;
        self.0[index].iter_mut().for_each(|load| load.replicas += 1);
        Some(index)
    }
}

/// A replica's directory according to the metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Recorded {
    /// One that is online.
    In(usize),
    /// The controller does not know it.
    Unassigned,
    /// A mark of an incomplete replica has replaced it.
    Marked,
    /// One that is offline, was replaced or is no longer configured.
    Elsewhere,
}

/// What the start knows about one replica.
#[derive(Clone, Debug)]
pub(super) struct Evidence {
    pub recorded: Recorded,
    /// The directories with a log of the replica, the most advanced one first.
    pub logs: Vec<usize>,
    /// The directories with an unfinished copy.
    pub futures: Vec<usize>,
    pub is_replicated: bool,
    /// Whether any directory is offline.
    pub has_offline_dir: bool,
    /// Whether any directory is offline or new.
    pub have_dirs_changed: bool,
}

/// What the start does with a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Start {
    Open(usize),
    /// Open the copy in this directory. Apache Kafka had nearly finished it when the original was lost.
    Promote(usize),
    /// Create an empty log, in this directory if there is one.
    Create {
        dir: Option<usize>,
        /// Whether the metadata may count the replica as complete although its records were elsewhere.
        is_incomplete: bool,
    },
    /// Leave it until its directory is back.
    StayOffline,
}

pub(super) fn at_start(evidence: &Evidence) -> Start {
    let Evidence { recorded, ref logs, ref futures, is_replicated, has_offline_dir, have_dirs_changed } =
        *evidence;
    let create = |dir| Start::Create { dir, is_incomplete: have_dirs_changed && is_replicated };
    match (recorded, logs.first()) {
        // A log in another directory may be the remains of an interrupted move.
        (Recorded::Elsewhere, _) | (Recorded::Marked, None) if has_offline_dir => Start::StayOffline,
        (Recorded::In(dir), Some(_)) if logs.contains(&dir) => Start::Open(dir),
        (_, Some(best)) => Start::Open(*best),
        (Recorded::Elsewhere | Recorded::Marked, None) => Start::Create { dir: None, is_incomplete: false },
        (_, None) if has_offline_dir && !is_replicated => Start::StayOffline,
        (Recorded::In(dir), None) if futures.contains(&dir) && !has_offline_dir => Start::Promote(dir),
        (Recorded::In(dir), None) => create(Some(dir)),
        (Recorded::Unassigned, None) => create(None),
    }
}

#[cfg(test)]
#[path = "placement_prop.rs"]
mod properties;
