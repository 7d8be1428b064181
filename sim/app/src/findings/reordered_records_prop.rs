//! Compares `reordered_records` with the order of the log.

use crate::findings::fixture::*;
use model::Timestamp;
use proptest::collection::vec;
use proptest::prelude::*;
use records::batch::BatchBuilder;
use std::collections::VecDeque;

proptest! {
    #[test]
    fn it_is_reported_exactly_if_a_key_is_out_of_order(keys in vec(0..3u8, 1..8), mut failures in vec(0..3, 0..12)) {
        let (mut run, mut queue, mut stored) = (Run::new(13), VecDeque::from_iter(0..keys.len()), Vec::new());
        while let Some(number) = queue.pop_front() {
            let (mut batch, failure) = (BatchBuilder::produced(), failures.pop().unwrap_or(0));
            batch.push(Timestamp(1), Some(&[keys[number]]), Some(&[number as u8]));
            run.produce(batch.build(), if failure == 0 { Delivered } else { ClosedBeforeApply });
            match failure {
                0 => stored.push(number),
                1 => queue.push_front(number),
                _ => queue.push_back(number),
            }
        }
        match (0..3).all(|key| stored.iter().filter(|it| keys[**it] == key).is_sorted()) {
            true => run.assert_none(),
            false => drop(run.assert_only("reordered_records", "changed the order")),
        }
    }
}
