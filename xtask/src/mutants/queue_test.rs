//! Tests that mutants in nearby files run consecutively.

use super::*;
use crate::mutants::file::{Keys, parse};

fn mutant((id, file): (&str, &str)) -> Mutant {
    parse(
        id,
        &format!("source = \"own\"\nfile = \"{file}\"\nnot_applicable = \"in a test\"\n"),
        Keys::Targeted,
    )
    .unwrap()
}

#[test]
fn the_nearest_file_is_next() {
    let mutants = [
        ("a", "broker/server/src/shard/cleanup/log_start.rs"),
        ("b", "broker/log/src/log.rs"),
        ("c", "broker/server/src/fetcher.rs"),
        ("d", "broker/server/src/shard/fetch/read.rs"),
        ("e", "broker/server/src/shard/cleanup/log_start.rs"),
    ]
    .map(mutant);
    let mut queue = Queue::new(mutants.iter().collect());
    let (mut order, mut last) = (String::new(), None);
    while let Some(mutant) = queue.next(last) {
        order.push_str(&mutant.id);
        last = Some(mutant);
    }
    assert_eq!(order, "aedcb");
}
