//! Tests the reading of client properties.

use super::*;
use crate::settings::client_sources::{BOOTSTRAP_VARIABLE, FILE_VARIABLE};

fn gather(file: Option<&Path>, environment: &Environment) -> Result<Option<ClientProperties>, String> {
    ClientProperties::gather(ClientOptions { file, ..ClientOptions::default() }, environment)
}

fn read(text: &str) -> Result<ClientProperties, String> {
    let environment = [("PASSWORD", "hunter2")].into_iter().collect();
    ClientProperties::new(file::parse(text).unwrap(), &environment)
}

#[test]
fn credentials_without_a_protocol_are_rejected() {
    let why = read("sasl.mechanism=PLAIN\nsecurity.protcol=SASL_SSL").map(drop).unwrap_err();
    assert!(why.contains("no security.protocol"), "{why}");
    assert!(read("client.id=a").is_ok());
}

#[test]
fn warning_names_ignored_properties_but_no_stray_text() {
    let warning = read("acks=1\nlinger.ms=5\nclient.id=a\nhunter2\n").unwrap().warning().unwrap();
    assert!(
        warning.starts_with("ignoring acks, linger.ms, 1 name(s) that do not look like settings (line 4):"),
        "{warning}"
    );
    let why = read("client.id=a\\\nssl.key.password=hunter2").map(drop).unwrap_err();
    assert!(why.contains("lines 1-2") && !why.contains("hunter2"), "{why}");
    assert_eq!(read("client.id=a").unwrap().warning(), None);
}

#[test]
fn bootstrap_servers_may_name_their_listener() {
    let servers = read("bootstrap.servers=SASL_SSL://a:1, b:2 ").unwrap().bootstrap_servers();
    assert_eq!(servers, Ok(Endpoint::parse_list("a:1,b:2").ok()));
    let why = read("bootstrap.servers=a:hunter2").unwrap().bootstrap_servers().unwrap_err();
    assert!(!why.contains("hunter2"), "{why}");
}

#[test]
fn config_providers_supply_passwords() {
    let text = "security.protocol=SASL_SSL\nconfig.providers=env\n\
                config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n";
    let properties = read(&format!("{text}sasl.password=${{env:PASSWORD}}")).unwrap();
    assert_eq!((properties.get("sasl.password"), properties.warning()), (Some("hunter2"), None));
    assert!(read(&format!("{text}sasl.password=${{env:UNSET}}")).is_err());
}

#[test]
fn option_overrides_variables_which_override_their_file() {
    let dir = tempfile::tempdir().unwrap();
    let (default, option) = (dir.path().join("default"), dir.path().join("option"));
    std::fs::write(&default, "bootstrap.servers=a:1\nclient.id=file\nsecurity.protocol=SSL\n").unwrap();
    std::fs::write(&option, "bootstrap.servers=c:3\n").unwrap();
    let environment = Environment::from_iter([
        (FILE_VARIABLE, default.to_str().unwrap()),
        (BOOTSTRAP_VARIABLE, "b:2"),
        ("TIDEMARK_CLIENT_CLIENT_ID", r"back\slash"),
        ("TIDEMARK_CLIENT_SECURITY_PROTOCOL", ""),
    ]);
    let values = |option| {
        let properties = gather(option, &environment).unwrap().unwrap();
        ["bootstrap.servers", "client.id", "security.protocol"]
            .map(|name| properties.get(name).unwrap_or("-"))
            .join(" ")
    };
    assert_eq!(values(None), r"b:2 back\slash SSL");
    assert_eq!(values(Some(&option)), r"c:3 back\slash -");
    assert_eq!(
        environment.settings(&[], &mut Default::default()),
        [],
        "a node takes none of them for a setting"
    );
    assert!(gather(None, &Environment::default()).unwrap().is_none());
}

#[test]
fn login_of_the_variables_replaces_the_jaas_entry_of_their_file() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("admin");
    std::fs::write(&file, "security.protocol=SASL_SSL\nsasl.jaas.config=admin\n").unwrap();
    let environment = Environment::from_iter([
        (FILE_VARIABLE, file.to_str().unwrap()),
        ("TIDEMARK_CLIENT_SASL_USERNAME", "alice"),
        ("TIDEMARK_CLIENT_SASL_PASSWORD", "secret"),
    ]);
    let properties = gather(None, &environment).unwrap().unwrap();
    assert_eq!((properties.get("sasl.jaas.config"), properties.get("sasl.username")), (None, Some("alice")));
    let properties = gather(Some(&file), &environment).unwrap().unwrap();
    assert_eq!(properties.get("sasl.jaas.config"), Some("admin"), "--command-config overrides the variables");
}

#[test]
fn credentials_in_an_argument_give_a_warning_that_names_a_variable() {
    let given = |text: &str| {
        let properties = [text.to_owned(), "security.protocol=SSL".to_owned()];
        let options =
            ClientOptions { properties: &properties, has_brokers: true, ..ClientOptions::default() };
        ClientProperties::gather(options, &[("HOME", "/none")].into_iter().collect()).unwrap().unwrap()
    };
    for (text, variable) in [
        ("schema.registry.url=https://ann:hunter2@host", "TIDEMARK_CLIENT_BASIC_AUTH_USER_INFO"),
        ("registry.hosts=http://a,http://ann:hunter2@b", "TIDEMARK_CLIENT_BASIC_AUTH_USER_INFO"),
        ("sasl.oauthbearer.token.endpoint.url=https://host/?client_secret=hunter2", "_TOKEN_ENDPOINT_URL"),
    ] {
        let properties = given(text);
        let warning = properties.warning().expect(text);
        assert!(warning.contains(variable) && !warning.contains("hunter2"), "{warning}");
        assert!(properties.values.values().any(|value| value.contains("hunter2")));
    }
    for text in ["schema.registry.url=https://host", "client.id=ann@example.com"] {
        assert_eq!(given(text).warning(), None);
    }
}
