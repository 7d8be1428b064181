//! Properties of the choice of a replica's directory.

use super::*;
use proptest::prelude::*;
use proptest::sample::subsequence;

fn load(usable_bytes: u64) -> Option<Load> {
    Some(Load { replicas: 0, usable_bytes, is_cordoned: false, takes_records: true })
}

fn any_load() -> impl Strategy<Value = Option<Load>> {
    let load = |(replicas, usable_bytes, is_cordoned, takes_records)| Load {
        replicas,
        usable_bytes,
        is_cordoned,
        takes_records,
    };
    proptest::option::of((0..1000_u64, any::<u64>(), any::<bool>(), any::<bool>()).prop_map(load))
}

fn any_evidence() -> impl Strategy<Value = Evidence> {
    let others = prop_oneof![Just(Recorded::Unassigned), Just(Recorded::Marked), Just(Recorded::Elsewhere)];
    let recorded = prop_oneof![(0..3_usize).prop_map(Recorded::In), others];
    let dirs = || subsequence(vec![0, 1, 2], 0..=3).prop_shuffle();
    (recorded, dirs(), dirs(), any::<[bool; 3]>()).prop_map(|(recorded, logs, futures, flags)| {
        let [is_replicated, has_offline_dir, has_new_dir] = flags;
        let have_dirs_changed = has_offline_dir || has_new_dir;
        Evidence { recorded, logs, futures, is_replicated, has_offline_dir, have_dirs_changed }
    })
}

proptest! {
    #[test]
    fn replicas_are_spread_in_proportion_to_the_usable_bytes(sizes in prop::collection::vec(1..50_u64, 1..5), count in 0..500_u64) {
        let mut loads = Loads(sizes.iter().map(|size| load(size << 30)).collect());
        (0..count).for_each(|_| _ = loads.choose(None));
        let total: u64 = sizes.iter().sum();
        for (load, size) in loads.0.iter().flatten().zip(&sizes) {
            prop_assert!(load.replicas >= count * size / total);
        }
    }

    #[test]
    fn choice_avoids_offline_cordoned_and_full_directories(all in prop::collection::vec(any_load(), 1..5), requested in proptest::option::of(0..5_usize)) {
        let chosen = Loads(all.clone()).choose(requested);
        prop_assert_eq!(chosen.is_some(), all.iter().any(Option::is_some));
        if requested.is_some_and(|index| all.get(index).is_some_and(Option::is_some)) {
            prop_assert_eq!(chosen, requested);
        } else if let Some(load) = chosen.map(|index| all[index].unwrap()) {
            let mut open = all.iter().flatten().filter(|it| !it.is_cordoned).peekable();
            prop_assert_eq!(load.is_cordoned, open.peek().is_none());
            prop_assert!(load.takes_records || open.all(|it| !it.takes_records));
        }
    }

    #[test]
    fn start_never_passes_an_empty_log_off_as_the_replica(evidence in any_evidence()) {
        let is_trusted = matches!(evidence.recorded, Recorded::In(_) | Recorded::Unassigned);
        match at_start(&evidence) {
            Start::Open(dir) => {
                prop_assert!(evidence.logs.contains(&dir));
                let is_recorded = |dir: &usize| evidence.recorded == Recorded::In(*dir);
                prop_assert!(is_recorded(&dir) || !evidence.logs.iter().any(is_recorded));
            }
            Start::Promote(dir) => {
                prop_assert!(evidence.logs.is_empty() && !evidence.has_offline_dir);
                prop_assert!(evidence.recorded == Recorded::In(dir) && evidence.futures.contains(&dir));
            }
            Start::Create { is_incomplete, .. } => {
                prop_assert!(evidence.logs.is_empty());
                prop_assert!(is_incomplete || !evidence.has_offline_dir);
                prop_assert!(is_incomplete || !(is_trusted && evidence.is_replicated && evidence.have_dirs_changed));
            }
            Start::StayOffline => prop_assert!(evidence.has_offline_dir),
        }
    }
}

#[test]
fn disks_of_unknown_size_get_equal_numbers() {
    let mut loads = Loads(vec![load(u64::MAX); 3]);
    assert_eq!([0; 6].map(|_| loads.choose(None).unwrap()), [0, 1, 2, 0, 1, 2]);
}
