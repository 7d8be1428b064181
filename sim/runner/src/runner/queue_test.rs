//! Tests that the queue reports every run once and in order, in whatever order the runs complete.

use super::*;
use proptest::collection::vec;
use proptest::prelude::*;
use std::iter::from_fn;

proptest! {
    #[test]
    fn report_is_independent_of_completion_order(
        lengths in vec(0..4u64, 0..5),
        jobs in 1..6usize,
        choices in vec(0..60usize, 13),
    ) {
        let mut queue = Queue::new(lengths.iter().map(|length| 7..7 + length).collect());
        let (mut running, mut reported) = (Vec::new(), Vec::new());
        for choice in choices {
            let idle = jobs - running.len();
            running.extend(from_fn(|| queue.take()).take(idle));
            if !running.is_empty() {
                let id = running.remove(choice % running.len());
                queue.complete(id, id.number);
            }
            reported.extend(from_fn(|| queue.pop_completed()));
        }
        let mut expected = Vec::new();
        for (suite, length) in lengths.iter().enumerate() {
            expected.extend((7..7 + length).map(|number| Completed::Run(RunId { suite, number }, number)));
            expected.push(Completed::Suite(suite));
        }
        prop_assert_eq!(reported, expected);
    }
}

#[test]
fn stopped_suite_ends_after_its_started_runs() {
    let mut queue = Queue::new(vec![0..u64::MAX, 0..1]);
    let started = queue.take().unwrap();
    queue.stop(0);
    assert_eq!(queue.take(), Some(RunId { suite: 1, number: 0 }));
    assert_eq!(queue.pop_completed(), None);
    queue.complete(started, ());
    let reported: Vec<_> = from_fn(|| queue.pop_completed()).collect();
    assert_eq!(reported, [Completed::Run(started, ()), Completed::Suite(0)]);
}
