//! Tests the feature levels of `format`. The expected defaults are those of Apache Kafka 4.4.0.

use super::*;

fn parse(release: Option<&str>, levels: &[&str]) -> Result<InitialFeatures, String> {
    InitialFeatures::parse(release, &levels.iter().map(|it| (*it).to_owned()).collect::<Vec<_>>())
}

#[test]
fn release_gives_the_defaults_and_a_feature_overrides_one() {
    let asked = parse(Some("4.1.2"), &["transaction.version=1", "group.version=0"]).unwrap();
    let expected = [(METADATA_VERSION, 27), (ELIGIBLE_LEADER_REPLICAS, 1), (TRANSACTION_VERSION, 1)];
    assert_eq!(asked.levels().unwrap(), expected);
    assert_eq!(
        parse(Some("4.0-IV1"), &[]).unwrap().levels().unwrap(),
        [(METADATA_VERSION, 23), (GROUP_VERSION, 1)]
    );
    assert_eq!(release_level("4.4"), Ok(features::METADATA_VERSION_MAX));
    let usual = parse(None, &["kraft.version=1"]).unwrap();
    let levels = usual.levels().unwrap();
    assert!(
        levels.len() == features::bootstrap().len()
            && features::bootstrap().iter().all(|it| levels.contains(it))
    );
}

#[test]
fn unsupported_value_is_refused() {
    for release in ["3.9", "4.0-IV0", "4.5", "4", ""] {
        assert!(parse(Some(release), &[]).unwrap_err().contains("use 4.0 to 4.4"), "{release}");
    }
    for level in ["group.version", "group.version=2", "group.version=-1", "other=1", "metadata.version=22"] {
        assert!(parse(None, &[level]).unwrap_err().contains(level), "{level}");
    }
    assert!(parse(Some("4.1"), &["metadata.version=27"]).is_err());
    assert!(parse(None, &["group.version=0", "group.version=1"]).is_err());
}

#[test]
fn kraft_version_must_agree_with_the_voters() {
    let voters = |level: &str, setting: (&str, &str), option: Option<&InitialControllers>| {
        let (settings, _) = BrokerSettings::from_pairs([setting]).unwrap();
        parse(None, &[level]).unwrap().voters(&settings, option).map(|option| option.cloned()).ok()
    };
    let (fixed, alone) =
        (("controller.quorum.voters", "1@a:1"), ("listeners", "PLAINTEXT://a:1,CONTROLLER://a:2"));
    assert_eq!(voters("kraft.version=1", alone, None), Some(Some(InitialControllers::Standalone)));
    assert_eq!(voters("kraft.version=0", fixed, None), Some(None));
    assert_eq!(voters("kraft.version=1", fixed, None), None);
    assert_eq!(voters("kraft.version=0", alone, Some(&InitialControllers::Standalone)), None);
}
