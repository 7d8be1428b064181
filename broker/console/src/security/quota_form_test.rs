//! Tests the quota form and its links.

use super::*;

fn fields(pairs: &[(&str, &str)]) -> Fields {
    pairs.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect()
}

#[test]
fn link_restores_each_entity() {
    let named = |name: &str| Some(QuotaName::Named(name.to_owned()));
    let names = [Some(QuotaName::Default), named("default"), named("<default>"), named("")];
    for user in &names {
        for client_id in names.iter().chain([&None]) {
            let original = QuotaEntity { user: user.clone(), client_id: client_id.clone(), ip: None };
            assert_eq!(entity(&fields(&fields_of(&original))), Ok(original));
        }
    }
}

#[test]
fn entity_needs_either_a_name_or_the_default() {
    assert!(entity(&fields(&[])).is_err());
    assert!(entity(&fields(&[("user", "alice"), ("default", "user")])).is_err());
}

#[test]
fn empty_limit_is_removed_and_invalid_limit_is_rejected() {
    let user = entity(&fields(&[("user", "alice")])).unwrap();
    let with = |rate| changes(&user, &fields(&[("producer_byte_rate", rate), ("request_percentage", "")]));
    let expected = [("producer_byte_rate".to_owned(), Some(1024.0)), ("request_percentage".to_owned(), None)];
    assert_eq!(with(" 1024").unwrap(), expected);
    for rate in ["", "0", "-1", "NaN", "inf", "1 MB"] {
        assert!(with(rate).is_err(), "{rate}");
    }
}
