//! Compares the result of a comparison with the true common prefix of two logs.

use super::*;
use proptest::prelude::*;

/// Two logs, each as the epoch of every record. After the common prefix, each epoch is in only one of them.
fn logs() -> impl Strategy<Value = (Vec<i32>, Vec<i32>, usize)> {
    let steps = |max| prop::collection::vec(0..2i32, 0..max);
    (steps(6), steps(4), any::<bool>(), prop::collection::vec((any::<bool>(), 1..3usize), 0..6)).prop_map(
        |(common, longer, is_ours_longer, epochs)| {
            let mut epoch = 0;
            let mut next = |step: &i32| {
                epoch += step;
                epoch
            };
            let mut ours = Vec::from_iter(common.iter().map(&mut next));
            let mut theirs = ours.clone();
            (if is_ours_longer { &mut ours } else { &mut theirs }).extend(longer.iter().map(&mut next));
            for (is_ours, records) in epochs {
                (if is_ours { &mut ours } else { &mut theirs }).extend([next(&1)].repeat(records));
            }
            let shared = ours.iter().zip(&theirs).take_while(|(a, b)| a == b).count();
            (ours, theirs, shared)
        },
    )
}

fn last_within(log: &[i32], limit: EpochEnd) -> Option<EpochEnd> {
    let all =
        log.iter().zip(1..).map(|(epoch, end)| EpochEnd { epoch: LeaderEpoch(*epoch), end: Offset(end) });
    all.take_while(|it| it.epoch <= limit.epoch && it.end <= limit.end).last()
}

/// The response of a leader whose own epoch is later than all records.
fn end_of(log: &[i32], epoch: LeaderEpoch) -> EpochEnd {
    let none = EpochEnd { epoch, end: Offset::ZERO };
    last_within(log, EpochEnd { epoch, end: Offset(i64::MAX) }).unwrap_or(none)
}

proptest! {
    #[test]
    fn comparison_finds_exactly_the_records_that_the_leader_lacks(
        (ours, theirs, shared) in logs(),
        high_watermark in 0..20i64,
    ) {
        let all = EpochEnd { epoch: LeaderEpoch(i32::MAX), end: Offset(i64::MAX) };
        let Some(last) = last_within(&ours, all) else { return Ok(()) };
        let mut comparison = RemovedComparison::new(last);
        let common_end = loop {
            let candidate = comparison.candidate();
            let Some(limit) = comparison.leader_responded(Some(end_of(&theirs, candidate.epoch))) else {
                break candidate.end;
            };
            let Some(batch) = last_within(&ours, limit) else { break Offset::ZERO };
            comparison.continue_from(batch);
        };
        let (from, end) = (Offset(shared as i64), last.end);
        let committed_to = Some(Offset(high_watermark).min(end)).filter(|to| *to > from);
        let expected = (from < end).then_some(DivergentRecords { from, end, committed_to });
        prop_assert_eq!(comparison.result(common_end, Offset(high_watermark), false), expected);
    }
}

#[test]
fn epoch_that_compaction_may_have_removed_is_no_proof_of_a_loss() {
    let at = |epoch, end| EpochEnd { epoch: LeaderEpoch(epoch), end: Offset(end) };
    for (theirs, committed_to) in [(at(2, 25), None), (at(2, 15), Some(Offset(20)))] {
        let mut comparison = RemovedComparison::new(at(3, 20));
        assert_eq!(comparison.leader_responded(Some(theirs)), Some(at(2, theirs.end.0.min(20))));
        comparison.continue_from(at(2, 10));
        assert_eq!(comparison.leader_responded(Some(theirs)), None);
        let expected = DivergentRecords { from: Offset(10), end: Offset(20), committed_to };
        assert_eq!(comparison.result(Offset(10), Offset(20), true), Some(expected));
    }
}
