//! The directories with records that were set aside, and the rules for their space and their expiry.

use crate::dir_rename::DirOwner;
use log::set_aside::{AsideKind, AsideName};
use std::collections::BTreeMap;

/// Time for which unconfirmed records are kept, in milliseconds.
const UNCONFIRMED_MS: u64 = 24 * 3_600_000;
/// Maximum number of directories with unconfirmed records. The oldest is deleted.
const UNCONFIRMED_DIRS_MAX: usize = 10_000;

/// One directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AsideDir {
    pub name: AsideName,
    pub owner: DirOwner,
    /// The size of its files.
    pub bytes: u64,
}

/// All directories, by name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Inventory {
    pub dirs: BTreeMap<String, AsideDir>,
}

impl Inventory {
    /// The size of the directories that only the operator removes.
    pub fn committed_bytes(&self) -> u64 {
        self.of_kind(AsideKind::Committed).map(|dir| dir.bytes).sum()
    }

    /// The size of the directories that the broker removes by itself.
    pub fn temporary_bytes(&self) -> u64 {
        self.dirs.values().map(|dir| dir.bytes).sum::<u64>() - self.committed_bytes()
    }

    /// The bytes that further records may take. Older unconfirmed records give way to them.
    pub(super) fn room(&self, limit: u64) -> u64 {
        limit.saturating_sub(self.committed_bytes())
    }

    /// The directories to delete: partial copies, and unconfirmed records that are too old or do not fit
    /// beside the newer ones. No copy may be in progress.
    pub(super) fn expired(&self, limit: u64, now_ms: u64) -> Vec<AsideName> {
        let mut unconfirmed = Vec::from_iter(self.of_kind(AsideKind::Unconfirmed));
        unconfirmed.sort_by_key(|dir| std::cmp::Reverse(dir.name.time_ms));
        let mut expired = Vec::from_iter(self.of_kind(AsideKind::Partial).map(|dir| dir.name.clone()));
        let (mut room, mut kept) = (self.room(limit), 0);
        for dir in unconfirmed {
            let is_recent = now_ms.abs_diff(dir.name.time_ms) < UNCONFIRMED_MS;
            if is_recent && dir.bytes <= room && kept < UNCONFIRMED_DIRS_MAX {
                (room, kept) = (room - dir.bytes, kept + 1);
            } else {
                expired.push(dir.name.clone());
            }
        }
        expired
    }

    fn of_kind(&self, kind: AsideKind) -> impl Iterator<Item = &AsideDir> {
        self.dirs.values().filter(move |dir| dir.name.kind == kind)
    }
}

#[cfg(test)]
#[path = "inventory_prop.rs"]
mod properties;
