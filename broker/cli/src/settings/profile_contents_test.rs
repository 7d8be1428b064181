//! Tests what a new profile stores, and that no secret of a profile is shown.

use super::*;
use crate::settings::file;

fn create(text: &str, password: Option<&str>) -> Result<BTreeMap<String, String>, String> {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("client.properties");
    std::fs::write(&path, text).unwrap();
    let variables =
        [("HOME", dir.path().to_str().unwrap()), ("TIDEMARK_CLIENT_CLIENT_ID", "a"), ("P", "secret")];
    let environment = Environment::from_iter(variables);
    let store = ProfileStore::locate(&environment).unwrap();
    let options = ClientOptions { file: Some(&path), ..ClientOptions::default() };
    let password = password.map(|it| Secret::new(it.to_owned()));
    let new = NewProfile::with_environment(options, None, password, &store, &environment)?;
    Ok(new.properties.into_iter().map(|it| (it.name, it.value)).collect())
}

#[test]
fn profile_stores_absolute_paths_and_unresolved_references_and_no_variables() {
    let text = "bootstrap.servers=a:1\nsecurity.protocol=ssl\nssl.ca.location=ca.pem\nacks=1\nstray\n\
                config.providers=env\nssl.key.password=${env:P}\n\
                config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n";
    let stored = create(text, None).unwrap();
    assert_eq!(stored["ssl.ca.location"], std::env::current_dir().unwrap().join("ca.pem").to_str().unwrap());
    assert_eq!((stored["ssl.key.password"].as_str(), stored.len()), ("${env:P}", 6), "{stored:?}");
}

#[test]
fn incomplete_profile_is_rejected() {
    for (text, password, expected) in [
        ("client.id=a", None, "needs brokers"),
        ("bootstrap.servers=a:1\nsasl.username=a", None, "no security.protocol"),
        ("bootstrap.servers=a:1\nsecurity.protocol=TLS", None, "must be SASL_SSL"),
        ("bootstrap.servers=a:1\nsecurity.protocol=SASL_SSL", Some("hunter2"), "needs a user"),
    ] {
        let why = create(text, password).unwrap_err();
        assert!(why.contains(expected), "{why}");
    }
}

#[test]
fn no_secret_is_shown() {
    let text = "bootstrap.servers=a:1\nsasl.username=alice\nsasl.password=hunter2\nsasl.pasword=hunter2\n\
                sasl.jaas.config=M required password=\"hunter2\";\nssl.key.pem=hunter2\nhunter2\n\
                schema.registry.ssl.keystore.key=hunter2\nbasic.auth.user.info=a:hunter2\n\
                bearer.auth.token=hunter2\nschema.registry.url=https://a:hunter2@b\nclient.id=a\\\nhunter2\n";
    let shown = shown_properties(file::parse(text).unwrap());
    assert!(!format!("{shown:?}").contains("hunter2"), "{shown:?}");
    assert_eq!(shown.values().flatten().collect::<Vec<_>>(), ["a:1", "alice"]);
}
