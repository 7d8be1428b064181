//! Tests for quota filters.

use super::*;
use model::{ClusterId, Offset};
use records::metadata::{ClientQuotaRecord, EntityData as Part};

const ANY: i8 = 2;

fn image() -> ClusterImage {
    let mut image = ClusterImage::new(ClusterId("here".into()));
    let entities: [&[(&str, Option<&str>)]; 6] = [
        &[("user", Some("u"))],
        &[("user", None)],
        &[("user", Some("u")), ("client-id", Some("c"))],
        &[("client-id", Some("c"))],
        &[("ip", None)],
        &[("ip", Some("2001:DB8:0::1"))],
    ];
    for (entity, at) in entities.into_iter().zip(0..) {
        let part = |(kind, name): &(&str, Option<&str>)| Part {
            entity_type: kind.to_string(),
            entity_name: name.map(str::to_owned),
        };
        let (key, value) = ("producer_byte_rate".to_owned(), at as f64);
        let record =
            ClientQuotaRecord { entity: entity.iter().map(part).collect(), key, value, remove: false };
        image.replay(Offset(at), &record.into()).unwrap();
    }
    image
}

fn matching(components: &[(&str, i8, Option<&str>)], strict: bool) -> Vec<i64> {
    let mut matching: Vec<i64> = entries(&image(), &parse_filter(components).unwrap(), strict)
        .iter()
        .map(|entry| entry.values[0].value as i64)
        .collect();
    matching.sort_unstable();
    matching
}

fn parse_filter(
    components: &[(&str, i8, Option<&str>)],
) -> Result<BTreeMap<EntityKind, Match>, (ErrorCode, String)> {
    let component = |(kind, match_type, name): &(&str, i8, Option<&str>)| ComponentData {
        entity_type: kind.to_string(),
        match_type: *match_type,
        match_: name.map(str::to_owned),
    };
    filter(components.iter().map(component).collect())
}

#[test]
fn filter_distinguishes_names_defaults_and_entity_types() {
    assert_eq!(matching(&[], false), [0, 1, 2, 3, 4, 5]);
    assert_eq!(matching(&[], true), [] as [i64; 0]);
    assert_eq!(matching(&[("user", 0, Some("u"))], false), [0, 2]);
    assert_eq!(matching(&[("user", 0, Some("u"))], true), [0]);
    assert_eq!(matching(&[("user", 1, None)], false), [1]);
    assert_eq!(matching(&[("user", ANY, None)], true), [0, 1]);
    assert_eq!(matching(&[("user", ANY, None), ("client-id", 0, Some("c"))], true), [2]);
    assert_eq!(matching(&[("ip", ANY, None)], false), [4, 5]);
}

#[test]
fn ip_address_matches_in_any_notation() {
    for name in ["2001:DB8:0::1", "2001:db8::1", "2001:db8:0:0:0:0:0:1"] {
        assert_eq!(matching(&[("ip", 0, Some(name))], false), [5], "{name}");
    }
    assert_eq!(matching(&[("ip", 0, Some("2001:db8::2"))], false), [] as [i64; 0]);
}

#[test]
fn invalid_filters_are_rejected() {
    let code = |components: &[_]| parse_filter(components).unwrap_err().0;
    assert_eq!(code(&[("", ANY, None)]), ErrorCode::InvalidRequest);
    assert_eq!(code(&[("group", ANY, None)]), ErrorCode::UnsupportedVersion);
    assert_eq!(code(&[("user", ANY, None), ("user", 1, None)]), ErrorCode::InvalidRequest);
    assert_eq!(code(&[("user", ANY, None), ("ip", ANY, None)]), ErrorCode::InvalidRequest);
    for (match_type, name) in [(0, None), (1, Some("u")), (ANY, Some("u")), (3, None)] {
        assert_eq!(code(&[("user", match_type, name)]), ErrorCode::InvalidRequest);
    }
}
