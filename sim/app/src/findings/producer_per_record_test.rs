//! Tests when `producer_per_record` is reported, and when it is not.

use crate::findings::fixture::*;

#[test]
fn only_a_service_with_a_connection_for_most_batches_is_reported() {
    for (instance, batches_each, is_reported) in [(1, 1, true), (1, 2, false), (0, 1, false)] {
        let mut run = Run::new(13);
        run.start_process(instance);
        for batch in 0..50 {
            run.connection = 1 + batch / batches_each;
            run.produce(plain("a", 1), Delivered);
        }
        match is_reported {
            true => drop(run.assert_only("producer_per_record", "50 connections for 50 batches")),
            false => run.assert_none(),
        }
    }
}
