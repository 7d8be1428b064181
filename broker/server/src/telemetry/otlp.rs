//! Reads the gauges and sums of OpenTelemetry's `MetricsData`, which is the body of a push.
//!
//! It walks the fields in place. Generated types would take a hundred times the size of a push that consists
//! of empty messages.

use inspection::PushedMetric;
use prost::encoding::{DecodeContext, WireType, decode_key, decode_varint, skip_field};

/// The series that are kept of one push. Later ones are dropped.
pub(super) const SERIES_MAX: usize = 2_000;
/// The size of a series' name and labels, above which it is dropped.
const SERIES_BYTES_MAX: usize = 512;
/// The labels of a series, above which it is dropped.
const LABELS_MAX: usize = 16;
/// The labels that the broker adds in `/metrics`. A client's attributes of these names are left out.
const OWN_LABELS: [&str; 4] = ["user", "client_id", "client_instance_id", "name"];

/// One value of a push.
pub(super) struct Point {
    pub metric: PushedMetric,
    /// Whether the value is the change since the previous push.
    pub is_delta: bool,
}

#[derive(Clone, Copy)]
enum Field<'a> {
    Varint(u64),
    Fixed(u64),
    Bytes(&'a [u8]),
}

/// The points whose name `is_requested`, sorted by name and labels. `None` if the message is malformed.
pub(super) fn decode(data: &[u8], is_requested: impl Fn(&str) -> bool) -> Option<Vec<Point>> {
    let mut points = Vec::new();
    let mut metric = |metric| read_metric(metric, &is_requested, &mut points);
    each(data, 1, |resource| each(resource, 2, |scope| each(scope, 2, &mut metric)))?;
    points.sort_by(|a, b| (&a.metric.name, &a.metric.labels).cmp(&(&b.metric.name, &b.metric.labels)));
    points.dedup_by(|a, b| (&a.metric.name, &a.metric.labels) == (&b.metric.name, &b.metric.labels));
    Some(points)
}

fn read_metric(metric: &[u8], is_requested: impl Fn(&str) -> bool, points: &mut Vec<Point>) -> Option<()> {
    let (mut name, mut data, mut is_delta, mut is_total) = ("", &[][..], false, false);
    fields(metric, |number, field| {
        match (number, field) {
            (1, Field::Bytes(text)) => name = str::from_utf8(text).ok()?,
            // A gauge, or a sum.
            (5 | 7, Field::Bytes(bytes)) => data = bytes,
            _ => {}
        }
        Some(())
    })?;
    fields(data, |number, field| {
        match (number, field) {
            (2, Field::Varint(temporality)) => is_delta = temporality == 1,
            (3, Field::Varint(is_monotonic)) => is_total = is_monotonic != 0,
            _ => {}
        }
        Some(())
    })?;
    if name.len() > SERIES_BYTES_MAX || !is_requested(name) {
        return Some(());
    }
    each(data, 1, |point| {
        let (mut labels, mut value) = (Vec::new(), f64::NAN);
        fields(point, |number, field| {
            match (number, field) {
                (4, Field::Fixed(bits)) => value = f64::from_bits(bits),
                (6, Field::Fixed(bits)) => value = bits.cast_signed() as f64,
                (7, Field::Bytes(pair)) if labels.len() <= LABELS_MAX => labels.extend(read_label(pair)?),
                _ => {}
            }
            Some(())
        })?;
        let bytes = name.len() + labels.iter().map(|(name, text)| name.len() + text.len()).sum::<usize>();
        if value.is_finite()
            && bytes <= SERIES_BYTES_MAX
            && labels.len() <= LABELS_MAX
            && points.len() < SERIES_MAX
        {
            labels.sort();
            labels.dedup_by(|a, b| a.0 == b.0);
            points.push(Point {
                metric: PushedMetric { name: name.to_owned(), labels, value, is_total },
                is_delta,
            });
        }
        Some(())
    })
}

/// The label of a `KeyValue`, if Prometheus can store it.
fn read_label(pair: &[u8]) -> Option<Option<(String, String)>> {
    let (mut name, mut value) = (String::new(), String::new());
    each(pair, 1, |key| {
        name = str::from_utf8(key).ok()?.replace(|c: char| !c.is_ascii_alphanumeric(), "_");
        Some(())
    })?;
    each(pair, 2, |any| {
        fields(any, |number, field| {
            match (number, field) {
                (1, Field::Bytes(text)) => value = str::from_utf8(text).ok()?.to_owned(),
                (2, Field::Varint(flag)) => value = (flag != 0).to_string(),
                (3, Field::Varint(int)) => value = int.cast_signed().to_string(),
                (4, Field::Fixed(bits)) => value = f64::from_bits(bits).to_string(),
                _ => {}
            }
            Some(())
        })
    })?;
    let is_valid =
        name.starts_with(|c: char| c.is_ascii_alphabetic()) && !OWN_LABELS.contains(&name.as_str());
    Some((is_valid && !value.is_empty()).then_some((name, value)))
}

/// Visits the messages or strings with this field number.
fn each<'a>(message: &'a [u8], wanted: u32, mut visit: impl FnMut(&'a [u8]) -> Option<()>) -> Option<()> {
    fields(message, |number, field| match field {
        Field::Bytes(bytes) if number == wanted => visit(bytes),
        _ => Some(()),
    })
}

fn fields<'a>(mut rest: &'a [u8], mut visit: impl FnMut(u32, Field<'a>) -> Option<()>) -> Option<()> {
    while !rest.is_empty() {
        let (number, wire_type) = decode_key(&mut rest).ok()?;
        let field = match wire_type {
            WireType::Varint => Field::Varint(decode_varint(&mut rest).ok()?),
            WireType::SixtyFourBit => Field::Fixed(u64::from_le_bytes(rest.split_off(..8)?.try_into().ok()?)),
            WireType::LengthDelimited => {
                let len = usize::try_from(decode_varint(&mut rest).ok()?).ok()?;
                Field::Bytes(rest.split_off(..len)?)
            }
            other => {
                skip_field(other, number, &mut rest, DecodeContext::default()).ok()?;
                continue;
            }
        };
        visit(number, field)?;
    }
    Some(())
}
