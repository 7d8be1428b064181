//! Tests the precedence of profiles, variables and options, and the values of `-X`.

use super::*;
use tempfile::TempDir;

/// A directory with the profiles `current`, `variable` and `option`. Each has its name as all its values.
struct Fixture(TempDir);

impl Fixture {
    fn new() -> Fixture {
        let fixture = Fixture(tempfile::tempdir().unwrap());
        let store = ProfileStore::locate(&fixture.environment(&[])).unwrap();
        for name in ["current", "variable", "option"] {
            let properties = [BROKERS, "client.id"].map(|key| (key.to_owned(), name.to_owned()).into());
            store.write(name, &properties).unwrap();
        }
        store.set_current(Some("current")).unwrap();
        fixture
    }

    fn environment(&self, variables: &[(&str, &str)]) -> Environment {
        variables.iter().copied().chain([("HOME", self.0.path().to_str().unwrap())]).collect()
    }

    /// The brokers and the client ID that apply.
    fn values(&self, options: ClientOptions<'_>, variables: &[(&str, &str)]) -> Result<String, String> {
        let properties = Sources::gather(options, &self.environment(variables))?.properties;
        let value = |name| properties.iter().rfind(|it| it.name == name).map_or("-", |it| &it.value);
        Ok([BROKERS, "client.id"].map(value).join(" "))
    }
}

#[test]
fn option_overrides_the_variable_which_overrides_the_current_profile() {
    let (fixture, none) = (Fixture::new(), ClientOptions::default());
    let (profile, id) = ((PROFILE_VARIABLE, "variable"), ("TIDEMARK_CLIENT_CLIENT_ID", "id"));
    let option = ClientOptions { profile: Some("option"), ..none };
    let property = ["client.id=x".to_owned()];
    for (options, variables, expected) in [
        (none, &[][..], "current current"),
        (none, &[(PROFILE_VARIABLE, "")], "current current"),
        (none, &[id], "current id"),
        (none, &[profile], "variable variable"),
        (none, &[profile, id, (BOOTSTRAP_VARIABLE, "b:2")], "b:2 id"),
        (option, &[profile, id, (BOOTSTRAP_VARIABLE, "b:2"), (FILE_VARIABLE, "missing")], "option option"),
        (ClientOptions { properties: &property, ..option }, &[id], "option x"),
        (ClientOptions { properties: &property, ..none }, &[id], "current x"),
    ] {
        assert_eq!(fixture.values(options, variables).unwrap(), expected, "{options:?} {variables:?}");
    }
}

#[test]
fn current_profile_is_not_read_if_another_source_names_brokers_or_a_file() {
    let (fixture, none) = (Fixture::new(), ClientOptions::default());
    let property = ["brokers=x:1".to_owned()];
    for (options, variables, expected) in [
        (ClientOptions { has_brokers: true, ..none }, &[][..], "- -"),
        (ClientOptions { properties: &property, ..none }, &[], "x:1 -"),
        (ClientOptions { file: Some(Path::new("/dev/null")), ..none }, &[], "- -"),
        (none, &[(BOOTSTRAP_VARIABLE, "b:2")], "b:2 -"),
        (none, &[("TIDEMARK_CLIENT_BOOTSTRAP_SERVERS", "c:3")], "c:3 -"),
        (none, &[(FILE_VARIABLE, "/dev/null")], "- -"),
    ] {
        assert_eq!(fixture.values(options, variables).unwrap(), expected, "{options:?} {variables:?}");
    }
}

#[test]
fn missing_profile_and_two_files_of_one_rank_are_errors() {
    let (fixture, none) = (Fixture::new(), ClientOptions::default());
    let both = ClientOptions { profile: Some("option"), file: Some(Path::new("/dev/null")), ..none };
    std::fs::remove_file(fixture.0.path().join(".config/tidemark/profiles/current.properties")).unwrap();
    for (options, variables, expected) in [
        (both, &[][..], "pass only one"),
        (none, &[(PROFILE_VARIABLE, "variable"), (FILE_VARIABLE, "/dev/null")], "set only one"),
        (none, &[(PROFILE_VARIABLE, "other")], "TIDEMARK_PROFILE: profile other does not exist"),
        (none, &[], "the current profile: profile current does not exist"),
    ] {
        let why = fixture.values(options, variables).unwrap_err();
        assert!(why.contains(expected), "{why}");
    }
}

#[test]
fn property_option_rejects_secrets_and_unknown_names_without_quoting_the_value() {
    assert_eq!(
        parse_property("user = alice").unwrap(),
        ("sasl.username".to_owned(), "alice".to_owned()).into()
    );
    for (typed, expected) in [
        ("pass=hunter2", "TIDEMARK_CLIENT_SASL_PASSWORD"),
        ("sasl.jaas.config=hunter2", "other users"),
        ("schema.registry.ssl.keystore.key=hunter2", "other users"),
        ("tls.enabled=hunter2", "security.protocol to SSL"),
        ("acks=hunter2", "does not take acks"),
        ("hunter2", "KEY=VALUE"),
    ] {
        let why = parse_property(typed).unwrap_err();
        assert!(why.contains(expected) && !why.contains("hunter2"), "{why}");
    }
}
