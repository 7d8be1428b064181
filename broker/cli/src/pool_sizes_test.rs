//! Tests of the pools' sizes under a memory limit.

use super::*;
use proptest::prelude::*;

const MIB: u64 = 1 << 20;

fn settings(pairs: &[(&str, &str)]) -> BrokerSettings {
    BrokerSettings::from_pairs(pairs.iter().copied()).expect("valid settings").0
}

#[test]
fn defaults_are_unchanged_from_twice_their_total() {
    for (limit, expected) in [(u64::MAX, None), (5568 * MIB, None), (5567 * MIB, Some(99)), (0, Some(5))] {
        let mut fitted = settings(&[]);
        assert_eq!(fit(&mut fitted, limit), expected);
        assert_eq!(fitted == settings(&[]), expected.is_none());
    }
}

#[test]
fn explicit_sizes_are_kept() {
    let mut pairs = POOLS.map(|(name, _)| (name, "1000000000")).to_vec();
    pairs.push(("queued.max.request.bytes", "1000000000"));
    let mut fitted = settings(&pairs);
    fit(&mut fitted, 512 * MIB);
    assert_eq!(fitted, settings(&pairs));
}

#[test]
fn request_pools_are_reduced_if_their_setting_is_no_limit() {
    let mut fitted = settings(&[("queued.max.request.bytes", "-1")]);
    assert_eq!(fit(&mut fitted, 2784 * MIB), Some(50));
    assert_eq!(fitted.requests_bytes_max, Some(64 * MIB));
}

proptest! {
    #[test]
    fn reduced_sizes_are_valid_settings_and_fit_into_half_the_limit(limit in 279 * MIB..5568 * MIB) {
        let mut fitted = settings(&[]);
        fit(&mut fitted, limit);
        let requests = fitted.requests_bytes_max.take().unwrap() * REQUEST_POOLS;
        let others: u64 = POOLS.iter().map(|(name, count)| fitted.given[*name].parse::<u64>().unwrap() * count).sum();
        prop_assert!((limit * 2 / 5..=limit / 2).contains(&(requests + others)));
        let pairs: Vec<_> = fitted.given.iter().map(|(name, text)| (&**name, &**text)).collect();
        prop_assert_eq!(&settings(&pairs), &fitted);
    }
}
