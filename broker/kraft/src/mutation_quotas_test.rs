//! Tests for controller mutation quotas.

use super::*;
use model::{ClusterId, Offset};
use records::metadata::{ClientQuotaRecord, EntityData};

/// A cluster in which `limited` may change two partitions a second.
fn image() -> ClusterImage {
    let mut image = ClusterImage::new(ClusterId("here".into()));
    let entity = EntityData { entity_type: "client-id".to_owned(), entity_name: Some("limited".to_owned()) };
    let key = "controller_mutation_rate".to_owned();
    let record = ClientQuotaRecord { entity: vec![entity], key, value: 2.0, remove: false };
    image.replay(Offset(0), &record.into()).unwrap();
    image
}

fn mutator(client: &str, is_strict: bool) -> Mutator {
    Mutator { user: "ANONYMOUS".to_owned(), client: Some(client.to_owned()), is_strict }
}

fn at(seconds: u64) -> Instant {
    Instant(seconds * 1_000_000_000)
}

#[test]
fn overdrawn_quota_refills_after_throttle_time() {
    let (image, strict) = (image(), mutator("limited", true));
    let mut mutations = Mutations::new(Duration::from_secs(10));
    assert_eq!(mutations.permits(&image, &strict, at(0)), Permits::of(20.0));
    assert_eq!(mutations.charge(&image, &strict, 30, at(0)), Duration::from_secs(5));
    assert_eq!(mutations.permits(&image, &strict, at(4)), Permits::of(-2.0));
    assert_eq!(mutations.permits(&image, &strict, at(5)), Permits::of(0.0));
    assert_eq!(mutations.permits(&image, &strict, at(60)), Permits::of(20.0));
}

#[test]
fn permissive_client_is_charged_but_never_rejected() {
    let (image, permissive) = (image(), mutator("limited", false));
    let mut mutations = Mutations::new(Duration::from_secs(10));
    assert_eq!(mutations.charge(&image, &permissive, 10_000, at(0)), Duration::from_secs(4990));
    assert_eq!(mutations.permits(&image, &permissive, at(0)), Permits::unlimited());
    assert_eq!(mutations.permits(&image, &mutator("limited", true), at(0)), Permits::of(-9980.0));
}

#[test]
fn client_without_quota_is_unlimited() {
    let (image, other) = (image(), mutator("other", true));
    let mut mutations = Mutations::new(Duration::from_secs(10));
    assert_eq!(mutations.charge(&image, &other, 10_000, at(0)), Duration::ZERO);
    assert_eq!(mutations.permits(&image, &other, at(0)), Permits::unlimited());
}
