//! Property tests of the space limit and the expiry.

use super::*;
use log::PartitionName;
use model::{Offset, PartitionIndex};
use proptest::prelude::*;

const HOUR_MS: u64 = 3_600_000;
const KINDS: [AsideKind; 4] = [
    AsideKind::Committed,
    AsideKind::Unconfirmed,
    AsideKind::Removed { high_watermark: Offset(3) },
    AsideKind::Partial,
];

fn inventory(dirs: impl IntoIterator<Item = (AsideKind, u64, u64)>) -> Inventory {
    let mut inventory = Inventory::default();
    for (index, (kind, time_ms, bytes)) in dirs.into_iter().enumerate() {
        let name =
            AsideName { partition: PartitionName::new("t", PartitionIndex(index as i32)), kind, time_ms };
        inventory.dirs.insert(name.dir(), AsideDir { name, owner: DirOwner::Unassigned, bytes });
    }
    inventory
}

proptest! {
    #[test]
    fn expiry_restores_the_limit_and_spares_what_may_be_needed(
        dirs in prop::collection::vec((prop::sample::select(KINDS.to_vec()), 0..60u64, 1..100u64), 0..12),
        limit in 0..600u64,
        now in 0..60u64,
    ) {
        let before = inventory(dirs.into_iter().map(|(kind, hours, bytes)| (kind, hours * HOUR_MS, bytes)));
        let (mut after, expired) = (before.clone(), before.expired(limit, now * HOUR_MS));
        after.dirs.retain(|_, dir| !expired.contains(&dir.name));
        let unconfirmed: u64 = after.of_kind(AsideKind::Unconfirmed).map(|dir| dir.bytes).sum();
        prop_assert!(unconfirmed == 0 || unconfirmed + after.committed_bytes() <= limit);
        for (name, dir) in &before.dirs {
            let (is_kept, is_recent) = (after.dirs.contains_key(name), now.abs_diff(dir.name.time_ms / HOUR_MS) < 24);
            match dir.name.kind {
                AsideKind::Committed | AsideKind::Removed { .. } => prop_assert!(is_kept),
                AsideKind::Partial => prop_assert!(!is_kept),
                AsideKind::Unconfirmed if is_kept => prop_assert!(is_recent),
                AsideKind::Unconfirmed => prop_assert!(!is_recent || unconfirmed + dir.bytes > after.room(limit)),
            }
        }
        prop_assert_eq!(after.expired(limit, now * HOUR_MS), Vec::new());
    }
}

#[test]
fn oldest_unconfirmed_directory_goes_first() {
    let all =
        inventory((0..=UNCONFIRMED_DIRS_MAX as u64).map(|time_ms| (AsideKind::Unconfirmed, time_ms, 1)));
    let times = |limit| Vec::from_iter(all.expired(limit, 0).into_iter().map(|name| name.time_ms));
    assert_eq!((times(u64::MAX), times(UNCONFIRMED_DIRS_MAX as u64 - 1)), (vec![0], vec![1, 0]));
}
