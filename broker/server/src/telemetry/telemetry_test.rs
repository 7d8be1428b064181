//! Tests of subscriptions and pushes, with Kafka's results.

use super::*;
use crate::support::test_image;
use proptest::prelude::*;
use prost::encoding::{bytes as field, double, uint64};
use records::metadata::ConfigRecord;

fn second(number: u64) -> Instant {
    Instant(number * 1_000_000_000)
}

fn image(subscriptions: &[(&str, &[(&str, &str)])]) -> ClusterImage {
    let mut image = test_image::image();
    for (subscription, configs) in subscriptions {
        for (name, value) in *configs {
            let (resource_name, name, value) =
                (subscription.to_string(), name.to_string(), Some(value.to_string()));
            test_image::add(
                &mut image,
                ConfigRecord { resource_type: 16, resource_name, name, value }.into(),
            );
        }
    }
    image
}

fn client(user: &str, number: u128) -> Attributes {
    Attributes {
        user: user.into(),
        instance_id: Uuid((number + 2).to_be_bytes()),
        client_id: "billing-1".into(),
        software: "librdkafka 2.6.0".into(),
        address: ([10, 0, 0, 7], 4000).into(),
    }
}

fn nested(number: u32, inner: &[u8]) -> Vec<u8> {
    let mut message = Vec::new();
    field::encode(number, &inner.to_vec(), &mut message);
    message
}

/// A `Metric` with one point: a gauge, or else a sum of deltas.
fn metric(name: &str, label: (&str, &str), value: f64, is_delta: bool) -> Vec<u8> {
    let pair = [nested(1, label.0.as_bytes()), nested(2, &nested(1, label.1.as_bytes()))].concat();
    let mut point = nested(7, &pair);
    double::encode(4, &value, &mut point);
    let mut data = nested(1, &point);
    if is_delta {
        [2, 3].iter().for_each(|number| uint64::encode(*number, &1, &mut data));
    }
    nested(2, &[nested(1, name.as_bytes()), nested(if is_delta { 7 } else { 5 }, &data)].concat())
}

fn push_of(subscription_id: i32, metrics: &[Vec<u8>]) -> PushTelemetryRequest {
    let metrics = nested(1, &nested(2, &metrics.concat())).into();
    PushTelemetryRequest { subscription_id, metrics, ..PushTelemetryRequest::default() }
}

const EVERYTHING: (&str, &[(&str, &str)]) = ("all", &[("metrics", "*"), ("interval.ms", "10000")]);

#[test]
fn client_gets_the_union_of_the_subscriptions_that_match_it() {
    let image = image(&[
        ("a", &[("metrics", "x.,y."), ("interval.ms", "9000"), ("match", "client_id=billing-.*")]),
        ("b", &[("metrics", "z."), ("match", "client_software_name=librdkafka,client_source_port=4000")]),
        ("part", &[("metrics", "no"), ("interval.ms", "100"), ("match", "client_id=billing")]),
        ("invalid", &[("metrics", "no"), ("match", "client_id=(")]),
    ]);
    let response = ClientTelemetry::new(1_000).subscribe(&image, &client("ann", 0), second(1)).unwrap();
    assert_eq!((response.requested_metrics.join(" "), response.push_interval_ms), ("x. y. z.".into(), 9_000));
}

#[test]
fn requests_before_their_interval_or_with_a_fault_get_kafkas_errors() {
    let (image, telemetry, ann) = (image(&[EVERYTHING]), ClientTelemetry::new(1_000), client("ann", 0));
    let get = |at| telemetry.subscribe(&image, &ann, second(at)).map(|it| it.subscription_id);
    let push = |request: PushTelemetryRequest, at| telemetry.push(&image, &ann, &request, second(at)).err();
    let valid = push_of(get(1).unwrap(), &[]);
    assert_eq!(get(2), Err(ErrorCode::ThrottlingQuotaExceeded));
    assert_eq!(push(valid.clone(), 3), None);
    assert_eq!(push(valid.clone(), 12), Some(ErrorCode::ThrottlingQuotaExceeded));
    assert_eq!(push(push_of(7, &[]), 13), Some(ErrorCode::UnknownSubscriptionId));
    assert_eq!(get(14), Ok(valid.subscription_id));
    let with = |compression_type, metrics: Vec<u8>| PushTelemetryRequest {
        compression_type,
        metrics: metrics.into(),
        ..valid.clone()
    };
    let inflating = records::compression::compress(Compression::Zstd, &[0; 1_001]);
    assert_eq!(push(with(9, vec![]), 20), Some(ErrorCode::UnsupportedCompressionType));
    assert_eq!(push(with(0, vec![0; 1_001]), 30), Some(ErrorCode::TelemetryTooLarge));
    assert_eq!(push(with(4, inflating), 40), Some(ErrorCode::TelemetryTooLarge));
    assert_eq!(push(with(0, vec![0x0a, 0x05]), 50), Some(ErrorCode::InvalidRecord));
    assert_eq!(push(PushTelemetryRequest { terminating: true, ..valid.clone() }, 51), None);
    assert_eq!(push(valid, 70), Some(ErrorCode::InvalidRequest));
}

#[test]
fn deltas_add_up_and_gauges_replace_until_the_instance_is_silent() {
    let image = image(&[("some", &[("metrics", "p."), ("interval.ms", "10000")])]);
    let (telemetry, ann) = (ClientTelemetry::new(1_000), client("ann", 0));
    let id = telemetry.subscribe(&image, &ann, second(1)).unwrap().subscription_id;
    for (at, value) in [(5, 2.0), (15, 3.0)] {
        let metrics = [
            metric("p.sent", ("node.id", "1"), value, true),
            metric("p.queue", ("user", "admin"), value, false),
            metric("p.none", ("a", "b"), f64::NAN, false),
            metric("other", ("a", "b"), value, false),
        ];
        telemetry.push(&image, &ann, &push_of(id, &metrics), second(at)).unwrap();
    }
    let shown = |user, at| telemetry.of_client(user, "billing-1", second(at)).instances;
    let values = shown("ann", 16).remove(0).metrics.into_iter().map(|it| (it.name, it.labels, it.value));
    let node = vec![("node_id".to_owned(), "1".to_owned())];
    assert_eq!(Vec::from_iter(values), [("p.queue".into(), vec![], 3.0), ("p.sent".into(), node, 5.0)]);
    assert_eq!((shown("bob", 16), shown("ann", 75)), (vec![], vec![]));
}

#[test]
fn user_that_fills_the_memory_evicts_only_its_own_instances() {
    let (image, telemetry) = (image(&[EVERYTHING]), ClientTelemetry::new(1 << 20));
    let many = Vec::from_iter((0..2_100).map(|n| metric("m", ("n", &format!("{n:0400}")), 1.0, false)));
    for client in [client("bob", 0)].into_iter().chain((0..40).map(|number| client("ann", number))) {
        let id = telemetry.subscribe(&image, &client, second(1)).unwrap().subscription_id;
        telemetry.push(&image, &client, &push_of(id, &many), second(2)).unwrap();
    }
    let pushed = telemetry.pushed(second(3));
    assert!(pushed.iter().all(|it| it.2.metrics.len() == otlp::SERIES_MAX));
    assert!(pushed.len() * otlp::SERIES_MAX * 500 < instances::BYTES_MAX, "{}", pushed.len());
    assert!(pushed.iter().any(|it| it.0 == "bob"));
}

proptest! {
    #[test]
    fn damaged_push_is_rejected_or_gives_finite_values(at in 0..60usize, byte: u8, cut in 0..8usize) {
        let mut bytes = push_of(0, &[metric("p.sent", ("topic", "orders"), 1.0, true)]).metrics.to_vec();
        let len = bytes.len();
        bytes[at % len] = byte;
        let points = otlp::decode(&bytes[..len - cut], |_| true).unwrap_or_default();
        prop_assert!(points.iter().all(|point| point.metric.value.is_finite()));
    }
}
