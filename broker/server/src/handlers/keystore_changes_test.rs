//! Tests which requests change a store, and the configs that the broker validates for them.

use super::*;

const LOCATION: &str = "listener.name.ssl.ssl.keystore.location";
const PASSWORD: &str = "listener.name.ssl.ssl.keystore.password";

/// The dynamic configs after setting `config` on `broker`, whose password is set already.
fn after(broker: &str, config: &str, replaces: bool) -> Option<Vec<String>> {
    let set =
        AlteredConfig { name: config.to_owned(), operation: AlteredConfig::SET, value: Some("x".into()) };
    let resource =
        AlteredResource { kind: ResourceKind::Broker.code(), name: broker.into(), configs: vec![set] };
    let change = store_change(&resource, replaces, &Overrides::from([(PASSWORD.into(), "old".into())]))?;
    Some(change.dynamic.keys().map(|name| name.to_string()).collect())
}

#[test]
fn incremental_change_keeps_the_other_configs_and_a_full_one_drops_them() {
    assert_eq!(after("1", LOCATION, false).unwrap(), [LOCATION, PASSWORD]);
    assert_eq!(after("1", LOCATION, true).unwrap(), [LOCATION]);
}

#[test]
fn configs_that_the_controller_rejects_cause_no_read() {
    assert_eq!(after("", LOCATION, false), None);
    assert_eq!(after("1", "ssl.keystore.location", false), None);
    assert_eq!(after("1", "listener.name.ssl.sasl.oauthbearer.jwks.endpoint.url", false), None);
}
