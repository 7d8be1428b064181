//! Tests where a listener finds its JAAS configuration.

use super::*;
use model::config::BrokerSettings;

fn entry(password: &str) -> String {
    format!("{} required user_alice=\"{password}\";", LoginModule::Plain.class_name())
}

/// Alice's password, given the names of the JAAS settings that are set. Each holds its own name as password.
fn password(names: &[&str], file: Option<&str>) -> Result<String, String> {
    let common = [
        ("listeners", "SASL_PLAINTEXT://:1"),
        ("sasl.enabled.mechanisms", "PLAIN"),
        ("sasl.mechanism.inter.broker.protocol", "PLAIN"),
    ];
    let pairs = common.map(|(name, text)| (name, text.to_owned())).into_iter();
    let (settings, _) =
        BrokerSettings::from_pairs(pairs.chain(names.iter().map(|it| (*it, entry(it))))).unwrap();
    let file = file.map(|entry| JaasFile::parse(format!("KafkaServer {{ {entry} }};").as_bytes()).unwrap());
    let listener = settings.security().listener("SASL_PLAINTEXT");
    let config = jaas_config(&listener, SaslMechanism::Plain, file.as_ref())?;
    Ok(config.plain_password("alice").unwrap().expose().clone())
}

#[test]
fn prefixed_setting_comes_before_the_file_and_the_file_before_the_plain_setting() {
    let (prefixed, plain) = ("listener.name.sasl_plaintext.plain.sasl.jaas.config", "sasl.jaas.config");
    let file = entry("file");
    assert_eq!(password(&[prefixed, plain], Some(&file)).unwrap(), prefixed);
    assert_eq!(password(&[plain], Some(&file)).unwrap(), "file");
    assert_eq!(password(&[plain], None).unwrap(), plain);
    assert!(password(&[], None).unwrap_err().contains(prefixed));
}

#[test]
fn custom_login_module_is_rejected_by_name() {
    let error = password(&[], Some("com.example.Ldap required secret=\"hunter2\";")).unwrap_err();
    assert!(error.contains("com.example.Ldap") && !error.contains("hunter2"), "{error}");
}
