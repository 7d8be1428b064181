//! Tests setting and removing quotas, their validation and their presence in snapshots.

use super::*;
use crate::scene::{self, Scene};

fn entry(entity: &[(&str, Option<&str>)], quotas: &[(&str, Option<f64>)]) -> AlteredQuotas {
    AlteredQuotas {
        entity: entity.iter().map(|(kind, name)| (kind.to_string(), name.map(str::to_owned))).collect(),
        quotas: quotas.iter().map(|(key, value)| (key.to_string(), *value)).collect(),
    }
}

fn alter(scene: &mut Scene, entries: Vec<AlteredQuotas>) -> Vec<String> {
    let request = AlterQuotas { entries, validate_only: false };
    let decision = scene.controller.alter_quotas(&request).unwrap();
    let said =
        |outcome: Result<(), Refusal>| outcome.map_or_else(|refusal| refusal.message, |()| String::new());
    scene.append(decision).into_iter().map(said).collect()
}

fn told(image: &ClusterImage) -> Vec<String> {
    image.quotas().map(|(entity, quotas)| format!("{entity:?} {quotas:?}")).collect()
}

#[test]
fn quotas_come_and_go_and_outlive_a_snapshot() {
    let mut scene = Scene::with_brokers(&[1]);
    let (rate, percentage) = ("producer_byte_rate", "request_percentage");
    let set =
        entry(&[("user", Some("u")), ("client-id", None)], &[(rate, Some(9.0)), (percentage, Some(1.5))]);
    assert_eq!(alter(&mut scene, vec![set.clone()]), [""]);
    let before = scene.end;
    assert_eq!(alter(&mut scene, vec![set]), [""]);
    assert_eq!(scene.end, before, "nothing has changed");
    let mut again = ClusterImage::new(scene::cluster_id());
    for (record, at) in scene.image().records().zip(0..) {
        again.replay(model::Offset(at), &record).unwrap();
    }
    assert_eq!(told(&again), told(scene.image()));
    assert_eq!(told(&again).len(), 1);
    let away = entry(&[("client-id", None), ("user", Some("u"))], &[(rate, None), (percentage, None)]);
    assert_eq!(alter(&mut scene, vec![away]), [""]);
    assert!(told(scene.image()).is_empty());
}

#[test]
fn what_means_nothing_is_refused_and_the_rest_is_done() {
    let mut scene = Scene::with_brokers(&[1]);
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
    let said = alter(&mut scene, entries);
    let words = [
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
    for (said, words) in said.iter().zip(words) {
        assert!(said.contains(words) && said.is_empty() == words.is_empty(), "{said:?} for {words:?}");
    }
    assert_eq!(told(scene.image()).len(), 1);
}

#[test]
fn a_quota_beyond_the_range_of_its_type_is_rejected() {
    let mut scene = Scene::with_brokers(&[1]);
    let entries = vec![
        entry(&[("user", Some("a"))], &[("producer_byte_rate", Some(1e19))]),
        entry(&[("ip", Some("::1"))], &[("connection_creation_rate", Some(3e9))]),
        entry(
            &[("user", Some("b"))],
            &[("producer_byte_rate", Some(3e9)), ("request_percentage", Some(1e19))],
        ),
    ];
    let rejected: Vec<bool> = alter(&mut scene, entries).iter().map(|why| why.contains("at most")).collect();
    assert_eq!(rejected, [true, true, false]);
    assert_eq!(told(scene.image()).len(), 1);
}
