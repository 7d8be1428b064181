//! UpdateFeatures, with the check of its effect.

use super::{Node, Step};
use crate::check::Checked;
use crate::driver::Kinds;
use controller::features::{ELIGIBLE_LEADER_REPLICAS, METADATA_VERSION, SHARE_VERSION, TRANSACTION_VERSION};
use controller::{ClusterImage, Direction, FeatureUpdate, Partition, UpdateFeatures};
use proptest::prelude::*;
use proptest::sample::select;
use std::collections::{BTreeMap, BTreeSet};

/// The features, with the lowest level to draw and the highest supported one.
const FEATURES: &[(&str, i16, i16)] = &[
    (ELIGIBLE_LEADER_REPLICAS, 0, 1),
    (TRANSACTION_VERSION, 0, 2),
    (SHARE_VERSION, -1, 2),
    (METADATA_VERSION, 29, 33),
];
/// The levels of `metadata.version` that a downgrade cannot undo.
const LEVELS_WITH_NEW_RECORDS: [i16; 3] = [30, 32, 33];

pub(super) fn updates() -> Kinds<Step> {
    let update = |name: &str, level, is_upgrade| FeatureUpdate {
        name: name.into(),
        level,
        direction: Some(if is_upgrade { Direction::Up } else { Direction::Down }),
    };
    let any_update =
        (select(FEATURES), 0..60i16, any::<bool>()).prop_map(move |((name, min, max), draw, is_upgrade)| {
            update(name, min + draw % (max + 2 - min), is_upgrade)
        });
    kinds![
        1 => (prop::collection::vec(any_update, 1..3), prop::bool::weighted(0.2))
            .prop_map(|(updates, validate_only)| Step::Features(UpdateFeatures { updates, validate_only })),
        1 => prop::bool::weighted(0.7).prop_map(move |enables| {
            let updates = vec![update(ELIGIBLE_LEADER_REPLICAS, enables.into(), enables)];
            Step::Features(UpdateFeatures { updates, validate_only: false })
        }),
    ]
}

pub(super) fn has_elr(image: &ClusterImage) -> bool {
    image.feature_level(ELIGIBLE_LEADER_REPLICAS) > 0
}

/// Checks that exactly a valid request is applied, as a whole, and that it keeps each leaderless partition's
/// candidates.
pub(super) fn apply(node: &mut Node, request: &UpdateFeatures) -> Checked {
    let before = node.image().clone();
    let last: BTreeMap<_, _> = request.updates.iter().map(|it| (it.name.as_str(), it)).collect();
    let is_valid = FEATURES.iter().all(|&(name, _, max)| {
        let Some(FeatureUpdate { level, direction, .. }) = last.get(name) else { return true };
        let old = before.feature_level(name);
        let allowed = if *direction == Some(Direction::Up) { old..=max } else { 0..=old };
        allowed.contains(level) && !LEVELS_WITH_NEW_RECORDS.iter().any(|it| level < it && *it <= old)
    });
    let result = node.controller.update_features(request);
    ensure_eq!(result.is_ok(), is_valid, "UpdateFeatures gets {result:?}");
    let Ok(decision) = result else { return Ok(()) };
    if request.validate_only {
        ensure_eq!(decision.records, []);
        return Ok(());
    }
    node.append(decision)?;
    for (name, ..) in FEATURES {
        ensure_eq!(
            node.image().feature_level(name),
            last.get(name).map_or(before.feature_level(name), |it| it.level)
        );
    }
    let candidates = |it: &Partition| BTreeSet::from_iter(it.isr.iter().chain(&it.elr).copied());
    for change in node.image().changes_since(&before).partitions {
        let (Some(old), Some(new)) = (change.before, change.after) else { fail!("the partitions change") };
        ensure_eq!(old.leader, new.leader);
        ensure!(old.leader.is_some() || candidates(&old).is_subset(&candidates(&new)), "{old:?}, {new:?}");
    }
    if has_elr(&before) && !has_elr(node.image()) {
        // A last leader that waited for a log comparison is now in the ISR. The comparison elects it.
        super::apply(node, &Step::Recover)?;
    }
    Ok(())
}
