//! Tests setting and removing quotas, their validation and their presence in snapshots.

use super::*;
use crate::fixture::{self, Fixture};

fn entry(entity: &[(&str, Option<&str>)], quotas: &[(&str, Option<f64>)]) -> AlteredQuotas {
    AlteredQuotas {
        entity: entity.iter().map(|(kind, name)| (kind.to_string(), name.map(str::to_owned))).collect(),
        quotas: quotas.iter().map(|(key, value)| (key.to_string(), *value)).collect(),
    }
}

fn alter(fixture: &mut Fixture, entries: Vec<AlteredQuotas>) -> Vec<String> {
    let request = AlterQuotas { entries, validate_only: false };
    let decision = fixture.controller.alter_quotas(&request).unwrap();
    let message = |outcome: Result<(), ApiError>| {
        outcome.map_or_else(|rejection| rejection.message, |()| String::new())
    };
    fixture.append(decision).into_iter().map(message).collect()
}

fn describe_quotas(image: &ClusterImage) -> Vec<String> {
    image.quotas().map(|(entity, quotas)| format!("{entity:?} {quotas:?}")).collect()
}

#[test]
fn quotas_are_set_removed_and_kept_in_snapshots() {
    let mut fixture = Fixture::with_brokers(&[1]);
    let (rate, percentage) = ("producer_byte_rate", "request_percentage");
    let set =
        entry(&[("user", Some("u")), ("client-id", None)], &[(rate, Some(9.0)), (percentage, Some(1.5))]);
    assert_eq!(alter(&mut fixture, vec![set.clone()]), [""]);
    let before = fixture.end;
    assert_eq!(alter(&mut fixture, vec![set]), [""]);
    assert_eq!(fixture.end, before, "unchanged quotas write no records");
    let mut restored = ClusterImage::new(fixture::cluster_id());
    for (record, at) in fixture.image().records().zip(0..) {
        restored.replay(model::Offset(at), &record).unwrap();
    }
    assert_eq!(describe_quotas(&restored), describe_quotas(fixture.image()));
    assert_eq!(describe_quotas(&restored).len(), 1);
    let remove = entry(&[("client-id", None), ("user", Some("u"))], &[(rate, None), (percentage, None)]);
    assert_eq!(alter(&mut fixture, vec![remove]), [""]);
    assert!(describe_quotas(fixture.image()).is_empty());
}

#[test]
fn invalid_entries_are_rejected_and_valid_ones_applied() {
    let mut fixture = Fixture::with_brokers(&[1]);
    let good = ("producer_byte_rate", Some(1.0));
    let entries = vec![
        entry(&[], &[good]),
        entry(&[("group", Some("g"))], &[good]),
        entry(&[("user", Some(""))], &[good]),
        entry(&[("user", None), ("user", None)], &[good]),
        entry(&[("user", None), ("ip", None)], &[("connection_creation_rate", Some(1.0))]),
        entry(&[("ip", Some("nowhere"))], &[("connection_creation_rate", Some(1.0))]),
        entry(&[("ip", Some("::1"))], &[good]),
        entry(&[("user", Some("a"))], &[("producer_byte_rate", Some(1.5))]),
        entry(&[("user", Some("b"))], &[("request_percentage", Some(f64::NAN))]),
        entry(&[("user", Some("bb"))], &[("producer_byte_rate", Some(-0.0))]),
        entry(&[("user", Some("c"))], &[good, ("producer_byte_rate", None)]),
        entry(&[("user", Some("d"))], &[good]),
        entry(&[("user", Some("d"))], &[good]),
        entry(&[("ip", Some("::1"))], &[("connection_creation_rate", Some(1.0))]),
    ];
    let messages = alter(&mut fixture, entries);
    let expected = [
        "Invalid empty client quota entity",
        "Unhandled client quota entity type: group",
        "Empty user not supported",
        "duplicate entity entry user",
        "Invalid quota entity combination",
        "nowhere is not a valid IP",
        "Invalid configuration key producer_byte_rate",
        "must be a Long value",
        "must be greater than 0",
        "must be greater than 0",
        "Duplicate quota key",
        "",
        "Ignoring duplicate entity",
        "Ignoring duplicate entity",
    ];
    for (messages, expected) in messages.iter().zip(expected) {
        assert!(
            messages.contains(expected) && messages.is_empty() == expected.is_empty(),
            "{messages:?} for {expected:?}"
        );
    }
    assert_eq!(describe_quotas(fixture.image()).len(), 1);
}

#[test]
fn a_quota_beyond_the_range_of_its_type_is_rejected() {
    let mut fixture = Fixture::with_brokers(&[1]);
    let entries = vec![
        entry(&[("user", Some("a"))], &[("producer_byte_rate", Some(1e19))]),
        entry(&[("ip", Some("::1"))], &[("connection_creation_rate", Some(3e9))]),
        entry(
            &[("user", Some("b"))],
            &[("producer_byte_rate", Some(3e9)), ("request_percentage", Some(1e19))],
        ),
    ];
    let rejected: Vec<bool> =
        alter(&mut fixture, entries).iter().map(|why| why.contains("at most")).collect();
    assert_eq!(rejected, [true, true, false]);
    assert_eq!(describe_quotas(fixture.image()).len(), 1);
}

#[test]
fn quota_of_a_padded_name_can_only_be_removed() {
    let mut fixture = Fixture::with_brokers(&[1]);
    let mut change =
        |value| alter(&mut fixture, vec![entry(&[("user", Some("u "))], &[("producer_byte_rate", value)])]);
    assert!(change(Some(9.0))[0].contains("white space"));
    assert_eq!(change(None), [""]);
}
