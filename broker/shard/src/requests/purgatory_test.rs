//! Tests of the purgatory, including a model that checks every wait at every step.

use super::*;
use model::{PartitionIndex, TopicId};
use proptest::prelude::*;

fn partition(index: i32) -> PartitionKey {
    PartitionKey { topic: TopicId::default(), index: PartitionIndex(index) }
}

fn wait(index: i32, watched: WatchedOffset, at: i64) -> Wait {
    Wait { partition: partition(index), watched, threshold: Offset(at) }
}

#[test]
fn any_completes_at_first_wait_and_all_at_last() {
    let mut purgatory = Purgatory::new(10);
    let waits = vec![wait(0, WatchedOffset::Committed, 5), wait(1, WatchedOffset::Committed, 7)];
    purgatory.delay("any", Until::Any, waits.clone(), Instant(100)).unwrap();
    purgatory.delay("all", Until::All, waits, Instant(100)).unwrap();
    let mut completed = Vec::new();
    purgatory.advance(partition(0), WatchedOffset::Committed, Offset(4), &mut completed);
    assert!(completed.is_empty());
    purgatory.advance(partition(0), WatchedOffset::Committed, Offset(5), &mut completed);
    assert_eq!(completed, ["any"]);
    purgatory.advance(partition(1), WatchedOffset::Local, Offset(9), &mut completed);
    assert_eq!(completed, ["any"], "another offset of the same partition completes nothing");
    purgatory.advance(partition(1), WatchedOffset::Committed, Offset(9), &mut completed);
    assert_eq!(completed, ["any", "all"]);
    assert!(purgatory.delayed() == 0 && purgatory.watchers.is_empty() && purgatory.deadlines.is_empty());
}

#[test]
fn waited_for_lists_partitions_with_waits() {
    let mut purgatory = Purgatory::new(10);
    let waits = vec![
        wait(1, WatchedOffset::Committed, 5),
        wait(2, WatchedOffset::Local, 7),
        wait(3, WatchedOffset::Committed, 7),
    ];
    purgatory.delay("all", Until::All, waits, Instant(100)).unwrap();
    let waited_for =
        |purgatory: &Purgatory<_>| purgatory.waited_for(WatchedOffset::Committed).collect::<Vec<_>>();
    assert_eq!(waited_for(&purgatory), [partition(1), partition(3)]);
    purgatory.advance(partition(1), WatchedOffset::Committed, Offset(5), &mut Vec::new());
    assert_eq!(waited_for(&purgatory), [partition(3)]);
}

#[test]
fn full_purgatory_returns_the_operation() {
    let mut purgatory = Purgatory::new(1);
    purgatory.delay(1, Until::Any, vec![wait(0, WatchedOffset::Local, 1)], Instant(1)).unwrap();
    assert_eq!(purgatory.delay(2, Until::Any, vec![wait(0, WatchedOffset::Local, 1)], Instant(1)), Err(2));
}

#[test]
fn evicting_a_partition_cancels_its_waits() {
    let mut purgatory = Purgatory::new(10);
    let both = vec![wait(0, WatchedOffset::Local, 1), wait(1, WatchedOffset::Local, 1)];
    purgatory.delay("any", Until::Any, both.clone(), Instant(1)).unwrap();
    purgatory.delay("all", Until::All, both, Instant(1)).unwrap();
    purgatory.delay("other", Until::All, vec![wait(1, WatchedOffset::Local, 1)], Instant(1)).unwrap();
    let mut notified = Vec::new();
    let offsets = [WatchedOffset::Local, WatchedOffset::Committed];
    assert_eq!(purgatory.evict(partition(0), &offsets, |what| notified.push(*what)), ["any"]);
    assert_eq!(notified, ["any", "all"], "an operation with other waits is notified and stays delayed");
    let mut completed = Vec::new();
    purgatory.advance(partition(1), WatchedOffset::Local, Offset(1), &mut completed);
    assert_eq!(completed, ["all", "other"]);
    assert!(purgatory.delayed() == 0 && purgatory.watchers.is_empty() && purgatory.deadlines.is_empty());
}

#[derive(Clone, Debug)]
enum Step {
    Delay { any: bool, waits: Vec<(i32, bool, i64)>, deadline: u64 },
    Advance { index: i32, local: bool, by: i64 },
    Expire { by: u64 },
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        (any::<bool>(), prop::collection::vec((0..3i32, any::<bool>(), 1..6i64), 1..4), 1..20u64)
            .prop_map(|(any, waits, deadline)| Step::Delay { any, waits, deadline }),
        (0..3i32, any::<bool>(), 0..4i64).prop_map(|(index, local, by)| Step::Advance { index, local, by }),
        (0..6u64).prop_map(|by| Step::Expire { by }),
    ]
}

fn watched(local: bool) -> WatchedOffset {
    if local { WatchedOffset::Local } else { WatchedOffset::Committed }
}

proptest! {
    /// An operation is delayed exactly as long as its condition does not hold in the model.
    #[test]
    fn operations_complete_exactly_when_the_model_does(steps in prop::collection::vec(step(), 1..60)) {
        let mut purgatory = Purgatory::new(1000);
        let mut now = 0u64;
        let mut offsets: BTreeMap<(i32, bool), i64> = BTreeMap::new();
        // The model: id -> (any, waits, deadline).
        type Model = BTreeMap<usize, (bool, Vec<(i32, bool, i64)>, u64)>;
        let mut model: Model = BTreeMap::new();
        for (id, step) in steps.into_iter().enumerate() {
            let mut completed = Vec::new();
            match step {
                Step::Delay { any, waits, deadline } => {
                    let waits: Vec<_> = waits
                        .into_iter()
                        .map(|(i, local, ahead)| (i, local, offsets.get(&(i, local)).unwrap_or(&0) + ahead))
                        .collect();
                    let conditions = waits.iter().map(|(i, local, at)| wait(*i, watched(*local), *at)).collect();
                    let until = if any { Until::Any } else { Until::All };
                    purgatory.delay(id, until, conditions, Instant(now + deadline)).unwrap();
                    model.insert(id, (any, waits, now + deadline));
                }
                Step::Advance { index, local, by } => {
                    let at = offsets.entry((index, local)).or_insert(0);
                    *at += by;
                    purgatory.advance(partition(index), watched(local), Offset(*at), &mut completed);
                }
                Step::Expire { by } => {
                    now += by;
                    completed.extend(purgatory.expire(Instant(now)).into_iter().map(|(id, _)| id));
                }
            }
            let due: Vec<usize> = model
                .iter()
                .filter(|(_, (any, waits, deadline))| {
                    let mut passed = waits.iter().map(|(i, l, at)| offsets.get(&(*i, *l)).unwrap_or(&0) >= at);
                    *deadline <= now || if *any { passed.any(|p| p) } else { passed.all(|p| p) }
                })
                .map(|(id, _)| *id)
                .collect();
            for id in due {
                prop_assert!(completed.contains(&id), "operation {} should have completed", id);
                model.remove(&id);
            }
            prop_assert_eq!(purgatory.delayed(), model.len());
            prop_assert_eq!(purgatory.deadlines.len(), model.len());
        }
    }
}
