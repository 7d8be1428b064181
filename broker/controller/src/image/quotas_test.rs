//! Tests which quota applies to a client.

use crate::fixture::Fixture;
use crate::{AlterQuotas, AlteredQuotas};

const RATE: &str = "producer_byte_rate";

/// An entity as (type, name) pairs.
type Entity<'a> = &'a [(&'a str, Option<&'a str>)];

fn fixture(quotas: &[(Entity<'_>, f64)]) -> Fixture {
    let mut fixture = Fixture::with_brokers(&[1]);
    let entries = quotas.iter().map(|(entity, value)| AlteredQuotas {
        entity: entity.iter().map(|(kind, name)| (kind.to_string(), name.map(str::to_owned))).collect(),
        quotas: vec![(RATE.to_owned(), Some(*value))],
    });
    let request = AlterQuotas { entries: entries.collect(), validate_only: false };
    let decision = fixture.controller.alter_quotas(&request).unwrap();
    assert!(fixture.append(decision).iter().all(Result::is_ok));
    fixture
}

#[test]
fn most_specific_quota_applies_and_determines_bucket() {
    let (user, client) = ("user", "client-id");
    let steps: [(Entity<'_>, f64, [Option<&str>; 2]); 8] = [
        (&[(client, None)], 1.0, [None, Some("c")]),
        (&[(client, Some("c"))], 2.0, [None, Some("c")]),
        (&[(user, None)], 3.0, [Some("u"), None]),
        (&[(user, None), (client, None)], 4.0, [Some("u"), Some("c")]),
        (&[(user, None), (client, Some("c"))], 5.0, [Some("u"), Some("c")]),
        (&[(user, Some("u"))], 6.0, [Some("u"), None]),
        (&[(user, Some("u")), (client, None)], 7.0, [Some("u"), Some("c")]),
        (&[(user, Some("u")), (client, Some("c"))], 8.0, [Some("u"), Some("c")]),
    ];
    for set in 1..=steps.len() {
        let quotas: Vec<_> = steps[..set].iter().map(|(entity, value, _)| (*entity, *value)).collect();
        let fixture = fixture(&quotas);
        let found = fixture.image().allowance("u", "c", RATE).unwrap();
        let (_, value, [by_user, by_client]) = steps[set - 1];
        assert_eq!(found.per_second, value);
        assert_eq!((found.shared_by.0.as_deref(), found.shared_by.1.as_deref()), (by_user, by_client));
    }
}

#[test]
fn client_without_matching_quota_is_unlimited() {
    let fixture = fixture(&[(&[("user", Some("u")), ("client-id", Some("c"))], 1.0)]);
    assert_eq!(fixture.image().allowance("u", "other", RATE), None);
    assert_eq!(fixture.image().allowance("u", "c", "consumer_byte_rate"), None);
    assert_eq!(Fixture::new().image().allowance("u", "c", RATE), None);
}

#[test]
fn ip_uses_own_connection_rate_or_default() {
    let mut fixture = Fixture::with_brokers(&[1]);
    let entry = |ip: Option<&str>, rate: f64| AlteredQuotas {
        entity: vec![("ip".to_owned(), ip.map(str::to_owned))],
        quotas: vec![("connection_creation_rate".to_owned(), Some(rate))],
    };
    let rate = |fixture: &Fixture, ip: &str| fixture.image().connections_per_second(ip.parse().unwrap());
    assert_eq!(rate(&fixture, "10.0.0.1"), None);
    for (entries, default_rate) in [
        (vec![entry(Some("10.0.0.1"), 5.0), entry(Some("2001:DB8:0::1"), 6.0)], None),
        (vec![entry(None, 7.0)], Some(7.0)),
    ] {
        let request = AlterQuotas { entries, validate_only: false };
        let decision = fixture.controller.alter_quotas(&request).unwrap();
        assert!(fixture.append(decision).iter().all(Result::is_ok));
        assert_eq!(rate(&fixture, "10.0.0.1"), Some(5.0));
        assert_eq!(rate(&fixture, "2001:db8::1"), Some(6.0), "the spelling of the address is irrelevant");
        assert_eq!(rate(&fixture, "10.0.0.2"), default_rate);
    }
}
