//! Tests of drawing and installing limits.

use super::*;
use proptest::prelude::*;

proptest! {
    #[test]
    fn drawn_values_are_accepted(random: u64) {
        prop_assert!(Limits::with(Limits::draw(|_, bound| random % bound)).is_ok());
    }
}

#[test]
fn quarter_of_the_draws_give_each_small_value_once() {
    let draws = (0..32).flat_map(|number| Limits::draw(move |_, bound| number % bound));
    let values = draws.filter(|(name, _)| *name == "index_block_entries").map(|(_, value)| value);
    assert_eq!(Vec::from_iter(values), [1, 2, 3, 4, 5, 6, 7, 8]);
}

#[test]
fn value_outside_the_range_is_rejected() {
    assert_eq!(Limits::with([("chunk", 1)]), Err("no limit is named chunk".into()));
    for value in [0, 4097, 20_480] {
        let error = "writeback_bytes: expected a multiple of 4096, from 4096 to 16384";
        assert_eq!(Limits::with([("writeback_bytes", value)]), Err(error.into()));
    }
}

#[test]
fn installed_limits_differ_from_the_defaults_only_in_the_small_values() {
    assert_eq!(*limits(), Limits::DEFAULT);
    Limits::with([("write_batches", 2)]).unwrap().install();
    assert_eq!(*limits(), Limits { write_batches: 2, ..Limits::DEFAULT });
}
