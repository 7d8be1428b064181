//! Tests the choice of `--secure` for an existing directory, and the client files.

use super::*;
use model::config::properties;
use sasl::JaasConfig;

#[test]
fn cluster_keeps_the_choice_with_which_it_was_created() {
    let data = tempfile::tempdir().unwrap();
    let of = |secure, is_formatted| {
        SecurityFiles::of(data.path(), 3, secure, is_formatted).map(|files| files.is_some())
    };
    assert_eq!((of(false, true), of(true, false)), (Ok(false), Ok(true)));
    assert!(of(true, true).unwrap_err().contains("created without --secure"));
    std::fs::create_dir(data.path().join("security")).unwrap();
    assert_eq!(of(true, true), Ok(true));
    assert!(of(false, true).unwrap_err().contains("pass --secure"));
}

#[test]
fn client_file_survives_special_characters_in_the_path_and_the_password() {
    let data = tempfile::tempdir().unwrap();
    let files = SecurityFiles { dir: data.path().join("my dätä\\"), nodes: 1 };
    std::fs::create_dir(&files.dir).unwrap();
    files.write(PASSWORD_FILE, "pä\"ss\\\n").unwrap();
    let usage = files.write_client_files("127.0.0.1:9092").unwrap();
    assert!(usage[1].ends_with("/my dätä\\/admin.properties'"), "{usage:?}");
    let text = std::fs::read_to_string(files.path("admin.properties")).unwrap();
    assert!(text.is_ascii());
    let pairs: std::collections::BTreeMap<String, String> =
        properties::parse(&text).unwrap().into_iter().collect();
    assert_eq!(pairs["ssl.truststore.location"], files.path(AUTHORITY_FILE));
    let jaas = JaasConfig::parse(&pairs["sasl.jaas.config"]).unwrap();
    assert_eq!(jaas.option(LoginModule::Scram, "password").unwrap().expose(), "pä\"ss\\");
}
