//! Bitnami's variables and mounted files for TLS.

use super::Image;
use crate::settings::listeners::{Declared, Given, PROTOCOL_MAP, members};
use crate::settings::{Problems, file};

const PASSWORD: &str = "KAFKA_CERTIFICATE_PASSWORD";
const CLIENT_AUTH: &str = "KAFKA_TLS_CLIENT_AUTH";
const TRUSTSTORE: &str = "KAFKA_TLS_TRUSTSTORE_FILE";
const TYPE: &str = "KAFKA_TLS_TYPE";

pub(super) fn is_own(variable: &str) -> bool {
    variable == PASSWORD || variable.starts_with("KAFKA_TLS_")
}

/// `KAFKA_TLS_{listener}_CLIENT_AUTH`.
fn client_auth_variable(listener: &str) -> String {
    format!("KAFKA_TLS_{}_CLIENT_AUTH", listener.to_ascii_uppercase().replace('-', "_"))
}

/// Adds the stores and `ssl.client.auth` of the TLS listeners.
pub(super) fn add(image: &Image<'_>, given: &mut Given, problems: &mut Problems) {
    let variables = image.set(is_own);
    let is_off = |text: &str| ["none", "false", "no"].iter().any(|off| text.eq_ignore_ascii_case(off));
    // Kubernetes sets these for a service with a name such as `kafka-tls`.
    let is_of_service = |variable: &str| variable.contains("_PORT") || variable.ends_with("_SERVICE_HOST");
    let restricting = (variables.iter().copied())
        .filter(|it| *it != TYPE && !is_of_service(it) && !image.get(it).is_some_and(is_off));
    let listeners: Vec<&Declared> = image.listeners.iter().filter(|it| it.protocol.uses_tls()).collect();
    if listeners.is_empty() {
        return image.unused(given, &restricting.collect::<Vec<_>>(), "TLS", problems);
    }
    if variables.is_empty() && !image.has_settings() {
        return;
    }
    // The map also has the listeners of the nodes with another role.
    let map = given.get(PROTOCOL_MAP).cloned().unwrap_or_default();
    let mapped = members(&map).filter(|(_, protocol)| protocol.ends_with("SSL"));
    let names = mapped.map(|(name, _)| name).chain(listeners.iter().map(|listener| listener.name.clone()));
    let known: Vec<String> = names.map(|name| client_auth_variable(&name)).collect();
    for variable in restricting.filter(|it| ![PASSWORD, CLIENT_AUTH, TRUSTSTORE].contains(it)) {
        if !known.iter().any(|known| known == variable) {
            problems.errors.push(format!(
                "{variable} would be ignored: correct it to KAFKA_TLS_NAME_CLIENT_AUTH for a TLS listener, or remove it"
            ));
        }
    }
    let extension = image.get(TYPE).unwrap_or("JKS").to_ascii_lowercase();
    if !["jks", "pem"].contains(&extension.as_str()) {
        return problems.errors.push(format!("{TYPE} must be JKS or PEM"));
    }
    set_client_auth(image, given, CLIENT_AUTH, "ssl.client.auth".to_owned(), problems);
    for listener in listeners {
        let (variable, setting) = (client_auth_variable(&listener.name), listener.setting("ssl.client.auth"));
        set_client_auth(image, given, &variable, setting.clone(), problems);
        if listener.protocol.uses_sasl()
            && image.get(CLIENT_AUTH) == Some("required")
            && !given.contains_key(&setting)
        {
            problems.warnings.push(format!(
                "as in Kafka, {CLIENT_AUTH} does not apply to a SASL_SSL listener: set {variable} to require certificates there"
            ));
        }
        if let Err(why) = add_stores(image, given, listener, &extension)
            && !problems.errors.contains(&why)
        {
            problems.errors.push(why);
        }
    }
}

fn set_client_auth(
    image: &Image<'_>,
    given: &mut Given,
    variable: &str,
    setting: String,
    problems: &mut Problems,
) {
    let Some(asked) = image.get(variable) else { return };
    if !given.entry(setting.clone()).or_insert_with(|| asked.to_owned()).trim().eq_ignore_ascii_case(asked) {
        problems.errors.push(format!("{variable} and {setting} differ: remove one"));
    }
}

fn add_stores(
    image: &Image<'_>,
    given: &mut Given,
    listener: &Declared,
    extension: &str,
) -> Result<(), String> {
    let mounted = |file: &str| image.mounted(&format!("certs/kafka.{file}"));
    let mut settings = Vec::new();
    let needs_keystore = !listener.has_any(given, &["ssl.keystore.location", "ssl.keystore.key"]);
    let keystore = mounted(&format!("keystore.{extension}"));
    // A node that only connects to the listener may have no key.
    let has_keystore = needs_keystore && (listener.is_bound || keystore.exists());
    if has_keystore && extension == "pem" {
        for (config, path) in
            [("ssl.keystore.key", mounted("keystore.key")), ("ssl.keystore.certificate.chain", keystore)]
        {
            let text =
                file::text(&path).map_err(|why| format!("{TYPE} is PEM, but {}: {why}", path.display()))?;
            settings.push((config, text));
        }
    } else if has_keystore {
        settings.push(("ssl.keystore.location", keystore.display().to_string()));
    }
    let has_image_defaults = has_keystore || image.get("KAFKA_CFG_LISTENERS").is_some();
    // As in Kafka, a SASL_SSL listener does not inherit this default.
    if has_image_defaults && !listener.protocol.uses_sasl() {
        settings.push(("ssl.client.auth", "required".to_owned()));
    }
    let truststore = image.get(TRUSTSTORE).map_or(mounted(&format!("truststore.{extension}")), Into::into);
    // If the file is missing, the start fails. Without the setting, the node would trust the public CAs.
    if (has_image_defaults || image.get(TRUSTSTORE).is_some())
        && !listener.has_any(given, &["ssl.truststore.certificates"])
    {
        settings.push(("ssl.truststore.location", truststore.display().to_string()));
    }
    let passwords = ["ssl.key.password", "ssl.keystore.password", "ssl.truststore.password"];
    for config in passwords.into_iter().take(if extension == "pem" { 1 } else { 3 }) {
        settings.extend(image.get(PASSWORD).map(|password| (config, password.to_owned())));
    }
    for (config, text) in settings {
        if !listener.has_any(given, &[config]) {
            given.insert(listener.setting(config), text);
        }
    }
    Ok(())
}
