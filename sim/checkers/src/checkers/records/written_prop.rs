//! Compares the tree of batches with a vector for each log.

use super::*;
use crate::checkers::records::builder::{Write, batch};
use sim_runtime::random::Stream;

#[test]
fn every_tip_names_the_log_that_was_built() {
    for seed in 0..50 {
        let (mut stream, mut written) = (Stream::new(seed, "written"), Written::default());
        // Each batch has its own epoch.
        let mut logs = vec![(Tip::default(), Vec::new())];
        for epoch in 0..40 {
            let (tip, mut epochs) = logs[logs.len() - 1 - stream.index(logs.len().min(4))].clone();
            epochs.truncate(epochs.len().saturating_sub(stream.index(2) * stream.index(5)));
            let contents = Contents::decode(&batch(Write::Plain, epochs.len() as i64, epoch)).unwrap();
            let tip = written.push(written.cut(tip, Offset(epochs.len() as i64)), contents, Instant(0));
            epochs.push(epoch);
            logs.push((tip, epochs));
        }
        for (tip, epochs) in &logs {
            let from = stream.index(epochs.len() + 1);
            assert_eq!(
                Vec::from_iter(written.batches(*tip, Offset(from as i64)).map(|it| it.epoch().0)),
                epochs[from..]
            );
            for (other, others) in &logs {
                let common = epochs.iter().zip(others).take_while(|(a, b)| a == b).count();
                assert_eq!(written.end(written.common(*tip, *other)), Offset(common as i64), "seed {seed}");
                assert_eq!(written.begins_with(*tip, *other), epochs.starts_with(others), "seed {seed}");
            }
        }
    }
}
