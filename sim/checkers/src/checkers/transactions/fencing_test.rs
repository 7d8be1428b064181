//! Tests of the `fencing` checker.

use super::super::builder::{epoch, name, run};
use super::*;

fn granted(id: &str, producer: ProducerEpoch) -> Observed {
    Observed::Granted { id: id.into(), producer, fences: true }
}

#[test]
fn request_of_a_fenced_producer_is_not_accepted() {
    let accepted_after = |later| {
        let fenced = run().saw(granted("id", epoch(0))).began(1, 0).saw(later);
        fenced.saw(Observed::Accepted { transaction: name(1), api: "Produce" })
    };
    accepted_after(granted("id", epoch(1))).assert_violations(&["fencing"]);
    accepted_after(granted("id", ProducerEpoch { id: 8, epoch: 0 })).assert_violations(&["fencing"]);
    accepted_after(granted("other", ProducerEpoch { id: 8, epoch: 1 })).assert_violations(&[]);
}

#[test]
fn epochs_and_ids_are_given_out_once() {
    let after_first = |second| run().saw(granted("id", epoch(0))).saw(second);
    after_first(granted("id", epoch(i16::MAX - 1))).assert_violations(&[]);
    after_first(granted("id", epoch(0))).assert_violations(&["fencing"]);
    after_first(granted("other", epoch(1))).assert_violations(&["fencing"]);
    after_first(granted("id", epoch(i16::MAX))).assert_violations(&["fencing"]);
}
