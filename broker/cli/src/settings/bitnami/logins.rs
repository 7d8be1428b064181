//! Bitnami's variables for the users of PLAIN and SCRAM.

use super::Image;
use crate::settings::Problems;
use crate::settings::listeners::{Declared, Given, value};
use model::config::JAAS_FILE;
use model::security::{SaslMechanism, ScramMechanism, Secret};
use sasl::LoginModule;

pub(super) const VARIABLES: [&str; 8] = [
    "KAFKA_BROKER_PASSWORD",
    "KAFKA_BROKER_USER",
    "KAFKA_CLIENT_PASSWORDS",
    "KAFKA_CLIENT_USERS",
    "KAFKA_CONTROLLER_PASSWORD",
    "KAFKA_CONTROLLER_USER",
    "KAFKA_INTER_BROKER_PASSWORD",
    "KAFKA_INTER_BROKER_USER",
];

const MECHANISMS: &str = "sasl.enabled.mechanisms";

/// A user's name and password.
type Login<'a> = (&'a str, &'a str);

/// Adds the mechanisms and the JAAS entries of the SASL listeners, and returns the SCRAM credentials.
pub(super) fn add(
    image: &Image<'_>,
    given: &mut Given,
    problems: &mut Problems,
) -> Vec<(String, Secret, ScramMechanism)> {
    let variables = image.set(|name| VARIABLES.contains(&name));
    let listeners: Vec<&Declared> = image.listeners.iter().filter(|it| it.protocol.uses_sasl()).collect();
    if listeners.is_empty() {
        image.unused(given, &variables, "SASL", problems);
    }
    if listeners.is_empty() || variables.is_empty() && !image.has_settings() {
        return Vec::new();
    }
    let jaas_file = image.mounted("kafka_jaas.conf");
    if jaas_file.exists() {
        given.entry(JAAS_FILE.to_owned()).or_insert_with(|| jaas_file.display().to_string());
    }
    given.entry(MECHANISMS.to_owned()).or_insert_with(|| "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512".to_owned());
    let clients = clients(image, problems);
    let broker = node_login(image, "KAFKA_INTER_BROKER", "user", problems);
    let controller = node_login(image, "KAFKA_CONTROLLER", "controller_user", problems);
    let mechanism = |given: &Given, config| value(given, config).and_then(SaslMechanism::from_name);
    let broker_mechanism = mechanism(given, "sasl.mechanism.inter.broker.protocol");
    let controller_mechanism = mechanism(given, "sasl.mechanism.controller.protocol");
    let inter_broker = inter_broker_listener(image, given);

    let mut mechanisms = enabled(value(given, MECHANISMS));
    for listener in listeners {
        let (own, others, variable) = match listener.is_controller {
            true => (controller, &[][..], "KAFKA_CONTROLLER_PASSWORD"),
            false if listener.name == inter_broker => (broker, &clients[..], "KAFKA_INTER_BROKER_PASSWORD"),
            false => (None, &clients[..], "KAFKA_CLIENT_USERS and KAFKA_CLIENT_PASSWORDS"),
        };
        if let Some(mechanism) = controller_mechanism.filter(|_| listener.is_controller && own.is_some()) {
            given.entry(listener.setting(MECHANISMS)).or_insert_with(|| mechanism.name().to_owned());
        }
        let of_listener = enabled(value(given, &listener.setting(MECHANISMS)).or(value(given, MECHANISMS)));
        for mechanism in of_listener.into_iter().filter(|it| *it != SaslMechanism::OAuthBearer) {
            if !listener.is_controller && !mechanisms.contains(&mechanism) {
                mechanisms.push(mechanism);
            }
            let name =
                listener.setting(&format!("{}.sasl.jaas.config", mechanism.name().to_ascii_lowercase()));
            if value(given, &name).is_some() || value(given, JAAS_FILE).is_some() {
                continue;
            }
            if own.is_some() || !others.is_empty() {
                given.insert(name, jaas_entry(mechanism, own, others));
            } else if mechanism == SaslMechanism::Plain
                && listener.is_bound
                && !listener.has_any(given, &["sasl.jaas.config"])
            {
                problems.errors.push(format!(
                    "listener {} has no users, because Tidemark does not use Bitnami's default password: set {variable}",
                    listener.name.to_ascii_uppercase()
                ));
            }
        }
    }

    let of_clients = clients.iter().flat_map(|login| mechanisms.iter().map(|it| (*login, *it)));
    let mut users: Vec<(String, Secret, ScramMechanism)> = Vec::new();
    // If a client has a node's name, the node's password applies.
    let of_nodes = [broker.zip(broker_mechanism), controller.zip(controller_mechanism)].into_iter().flatten();
    for ((name, password), mechanism) in of_nodes.chain(of_clients) {
        if let SaslMechanism::Scram(mechanism) = mechanism
            && !users.iter().any(|user| user.0 == name && user.2 == mechanism)
        {
            users.push((name.to_owned(), Secret::new(password.to_owned()), mechanism));
        }
    }
    users
}

fn enabled(list: Option<&str>) -> Vec<SaslMechanism> {
    list.unwrap_or_default().split(',').filter_map(|name| SaslMechanism::from_name(name.trim())).collect()
}

/// The users of `KAFKA_CLIENT_USERS`. Commas, semicolons or spaces separate them and their passwords.
fn clients<'a>(image: &'a Image<'_>, problems: &mut Problems) -> Vec<Login<'a>> {
    let mut list = |variable: &str, older: &str| -> Vec<&'a str> {
        let (text, older_text) = (image.get(variable), image.get(older));
        if text.zip(older_text).is_some_and(|(first, second)| first != second) {
            problems.errors.push(format!("{variable} and {older} differ: remove one"));
        }
        let members = text.or(older_text).unwrap_or_default().split([',', ';', ' ', '\t', '\r', '\n']);
        members.filter(|member| !member.is_empty()).collect()
    };
    let mut names = list("KAFKA_CLIENT_USERS", "KAFKA_BROKER_USER");
    let passwords = list("KAFKA_CLIENT_PASSWORDS", "KAFKA_BROKER_PASSWORD");
    if names.is_empty() && passwords.len() == 1 {
        names.push("user");
    }
    if names.len() != passwords.len() {
        let error = "KAFKA_CLIENT_PASSWORDS must have one password for each user in KAFKA_CLIENT_USERS";
        problems.errors.push(error.to_owned());
    }
    names.into_iter().zip(passwords).collect()
}

/// The login in `{prefix}_USER` and `{prefix}_PASSWORD`.
fn node_login<'a>(
    image: &'a Image<'_>,
    prefix: &str,
    default_name: &'a str,
    problems: &mut Problems,
) -> Option<Login<'a>> {
    let (name, password) = (image.get(&format!("{prefix}_USER")), image.get(&format!("{prefix}_PASSWORD")));
    if name.is_some() && password.is_none() {
        problems.errors.push(format!("{prefix}_USER has no password: set {prefix}_PASSWORD"));
    }
    Some((name.unwrap_or(default_name), password?))
}

/// The name of the listener that the node's settings select for connections between brokers.
fn inter_broker_listener(image: &Image<'_>, given: &Given) -> String {
    let protocol = value(given, "security.inter.broker.protocol");
    let listeners = || image.listeners.iter().filter(|listener| !listener.is_controller);
    let selected = (listeners().find(|it| it.name.eq_ignore_ascii_case(protocol.unwrap_or("PLAINTEXT"))))
        .or_else(|| listeners().find(|it| Some(it.protocol.name()) == protocol))
        .or_else(|| listeners().next());
    let named = value(given, "inter.broker.listener.name").map(str::to_ascii_lowercase);
    named.or(selected.map(|listener| listener.name.clone())).unwrap_or_default()
}

/// An entry with which the node logs in as `own`. For PLAIN, it admits `own` and `others`.
fn jaas_entry(mechanism: SaslMechanism, own: Option<Login<'_>>, others: &[Login<'_>]) -> String {
    let quoted = |text: &str| format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""));
    let mut entry = format!("{} required", LoginModule::of(mechanism).class_name());
    if let Some((name, password)) = own {
        entry += &format!(" username={} password={}", quoted(name), quoted(password));
    }
    for (name, password) in others.iter().chain(&own).filter(|_| mechanism == SaslMechanism::Plain) {
        entry += &format!(" {}={}", quoted(&format!("user_{name}")), quoted(password));
    }
    entry + ";"
}
