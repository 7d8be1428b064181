//! Refuses the settings that ask for a restriction which the node would not apply: the name is misspelt, its
//! prefix matches no listener, or the listener has no TLS or SASL.
//!
//! Such a setting is only a warning if the node has the restriction anyway, or if the right name would have
//! no effect either.

use super::listeners::{Declared, Given, PROTOCOL_MAP, declared, is_broker, members, value};
use super::redaction::{Redaction, is_known};
use model::config::{JAAS_FILE, RESTRICTIONS, Restriction, Restricts};
use model::security::SecurityProtocol;
use strsim::damerau_levenshtein;

/// No longer name is compared with the restrictions, because a comparison takes quadratic time.
const NAME_BYTES_MAX: usize = 200;

const MECHANISMS: [&str; 5] = ["plain", "scram-sha-256", "scram-sha-512", "oauthbearer", "gssapi"];

/// Words that other tools put before the name of a setting.
const LEADING_WORDS: [&str; 6] = ["broker", "cfg", "config", "kafka", "server", "tidemark"];

/// Settings of which any one makes the others unnecessary.
const ALTERNATIVES: [&[&str]; 4] = [
    &["controller.quorum.bootstrap.servers", "controller.quorum.voters"],
    &["inter.broker.listener.name", "security.inter.broker.protocol"],
    &["ssl.truststore.certificates", "ssl.truststore.location", "tidemark.default.truststore.location"],
    &["sasl.jaas.config", JAAS_FILE],
];

/// The listeners that the start of a name refers to.
#[derive(Clone, Copy)]
enum Target<'a> {
    /// The name has no listener's prefix.
    All,
    One(&'a Declared),
    /// The prefix resembles no listener's name.
    Unknown,
}

struct Node<'a> {
    given: &'a Given,
    listeners: Vec<Declared>,
}

/// An error for each setting that would leave the node more open than it asks.
pub fn errors(given: &Given, redaction: &Redaction) -> Vec<String> {
    let node = Node { given, listeners: declared(given) };
    let settings = given.iter().filter(|(name, _)| name.len() <= NAME_BYTES_MAX);
    let problems = settings.filter_map(|(name, text)| Some((name, node.problem(name, text.trim())?)));
    let errors = problems.map(|(name, problem)| format!("{} {problem}", redaction.name(name)));
    errors.chain(node.open_controller_listener()).collect()
}

impl Node<'_> {
    fn bound(&self) -> impl Iterator<Item = &Declared> {
        self.listeners.iter().filter(|listener| listener.is_bound)
    }

    /// As in Kafka, a controller listener defaults to PLAINTEXT only if no listener is secured.
    fn open_controller_listener(&self) -> Option<String> {
        let open = self.bound().find(|listener| listener.is_controller && !listener.has_protocol)?;
        self.bound().any(Declared::is_secured).then(|| {
            format!(
                "the controller listener {} has no security protocol, and would admit every client although \
                 another listener is secured: add it to {PROTOCOL_MAP}",
                open.name.to_ascii_uppercase()
            )
        })
    }

    fn problem(&self, name: &str, text: &str) -> Option<String> {
        if text.is_empty() || is_known(name) && !name.starts_with("listener.name.") {
            return None;
        }
        if let Some((listener, config)) = self.exactly_prefixed(name) {
            let asks_for_login = config == "sasl.jaas.config"
                || config == "ssl.client.auth" && text.eq_ignore_ascii_case("required");
            return (asks_for_login && listener.is_bound && !listener.is_secured()).then(|| {
                format!(
                    "asks for authentication, but listener {} is PLAINTEXT and admits every client: change its \
                     protocol in {PROTOCOL_MAP}, or remove the setting",
                    listener.name.to_ascii_uppercase()
                )
            });
        }
        let lower = name.to_ascii_lowercase();
        let words: Vec<&str> = lower.split(['.', '_', '-']).filter(|word| !word.is_empty()).collect();
        // If the name ends in a known one, only the words before that can be wrong.
        let is_config =
            |words: &[&str]| !words.starts_with(&["listener", "name"]) && is_known(&words.join("."));
        let known = (0..words.len()).find(|at| is_config(&words[*at..]));
        known.map_or(0..words.len(), |at| at..at + 1).find_map(|at| {
            let (head, tail) = words.split_at(at);
            let (target, mechanism) = self.target(head)?;
            match tail {
                ["security", "protocol"] => self.client_protocol(target, text),
                _ => self.unapplied(intended(tail)?, target, mechanism, text),
            }
        })
    }

    /// The listener and the config, if the name is one that the listener can have.
    fn exactly_prefixed<'n>(&self, name: &'n str) -> Option<(&Declared, &'n str)> {
        self.listeners.iter().find_map(|listener| {
            let rest = name.strip_prefix(&listener.setting(""))?;
            let of_mechanism = MECHANISMS.iter().find_map(|it| rest.strip_prefix(it)?.strip_prefix('.'));
            let config = of_mechanism.unwrap_or(rest);
            let is_read = match RESTRICTIONS.iter().find(|it| it.config == config).map(|it| it.restricts) {
                Some(Restricts::Node) => false,
                Some(Restricts::Tls) => of_mechanism.is_none(),
                Some(Restricts::Listener | Restricts::Sasl) => true,
                None => is_known(config),
            };
            is_read.then_some((listener, config))
        })
    }

    /// The listeners and the mechanism that these first words of a name refer to. `None` if the setting is
    /// for a plugin, such as a metrics reporter, or for a listener that only other nodes have.
    fn target(&self, head: &[&str]) -> Option<(Target<'_>, Option<&'static str>)> {
        let named = |name: &str| self.listeners.iter().find(|listener| letters(&listener.name) == name);
        let leading = head.iter().take_while(|word| LEADING_WORDS.contains(word)).count();
        let (words, has_prefix) = match &head[leading..] {
            [first, rest @ ..] if damerau_levenshtein(first, "listener") <= 2 => match rest {
                [second, rest @ ..] if damerau_levenshtein(second, "name") <= 1 => (rest, true),
                _ => (rest, true),
            },
            words => (words, false),
        };
        let joined = words.concat();
        let of_mechanism = |it: &'static str| Some((joined.strip_suffix(&letters(it))?, Some(it)));
        let split = MECHANISMS.into_iter().find_map(of_mechanism).filter(|_| named(&joined).is_none());
        let (name, mechanism) = split.unwrap_or((&joined, None));
        // A protocol's name in the map is no evidence, because Kafka's sample file maps all four.
        let is_of_other_nodes =
            members(value(self.given, PROTOCOL_MAP).unwrap_or_default()).any(|(it, _)| {
                letters(&it) == name && SecurityProtocol::from_name(&it.to_ascii_uppercase()).is_none()
            });
        let target = match named(name) {
            Some(listener) => Target::One(listener),
            None if name.is_empty() => Target::All,
            None if !has_prefix || is_of_other_nodes => return None,
            None => {
                let similar = self.bound().find(|it| damerau_levenshtein(&letters(&it.name), name) <= 1);
                similar.map_or(Target::Unknown, Target::One)
            }
        };
        Some((target, mechanism))
    }

    fn targeted(&self, target: Target<'_>) -> Vec<&Declared> {
        self.bound().filter(|it| !matches!(target, Target::One(one) if one.name != it.name)).collect()
    }

    /// `security.protocol` is a client's setting.
    fn client_protocol(&self, target: Target<'_>, text: &str) -> Option<String> {
        let asked = SecurityProtocol::from_name(&text.to_ascii_uppercase())?;
        let listeners = self.targeted(target);
        let is_open = !listeners.is_empty() && !listeners.into_iter().any(Declared::is_secured);
        (asked != SecurityProtocol::Plaintext && is_open && is_broker(self.given)).then(|| {
            format!(
                "is a client's setting, and would leave the node on PLAINTEXT: set {PROTOCOL_MAP} instead"
            )
        })
    }

    fn unapplied(
        &self,
        restriction: &Restriction,
        target: Target<'_>,
        mechanism: Option<&str>,
        text: &str,
    ) -> Option<String> {
        let config = restriction.config;
        let own = [config];
        let alternatives = ALTERNATIVES.into_iter().find(|names| names.contains(&config)).unwrap_or(&own);
        let is_set = |name: &str| value(self.given, name).is_some();
        let is_set_for_all = alternatives.iter().any(|name| is_set(name));
        let lacks = |listener: &&Declared| {
            let applies = match restriction.restricts {
                Restricts::Tls => listener.protocol.uses_tls(),
                Restricts::Sasl => listener.protocol.uses_sasl(),
                Restricts::Listener | Restricts::Node => true,
            };
            let mut mechanisms = MECHANISMS.iter().filter(|it| mechanism.is_none_or(|named| named == **it));
            let has_own = alternatives.iter().any(|name| is_set(&listener.setting(name)))
                || mechanisms.any(|it| is_set(&listener.setting(&format!("{it}.{config}"))))
                    && restriction.restricts == Restricts::Sasl;
            let inherits = match target {
                // The stores and users of a listener that was removed say nothing about the others.
                Target::Unknown if alternatives.len() > 1 => is_set_for_all || config == "sasl.jaas.config",
                Target::All => is_set_for_all,
                Target::One(_) | Target::Unknown => {
                    value(self.given, config).is_some_and(|it| it.eq_ignore_ascii_case(text))
                }
            };
            applies && !has_own && !inherits
        };
        let right_name = match (restriction.restricts, target) {
            _ if !restriction.is_restrictive(text) => return None,
            (Restricts::Node, _) => (!is_set_for_all).then(|| config.to_owned())?,
            (_, Target::All) => self.bound().find(lacks).map(|_| config.to_owned())?,
            (restricts, _) => {
                let mechanism = mechanism.filter(|_| restricts == Restricts::Sasl);
                let prefix = mechanism.map(|name| format!("{name}.")).unwrap_or_default();
                self.targeted(target).into_iter().find(lacks)?.setting(&format!("{prefix}{config}"))
            }
        };
        Some(format!(
            "would be ignored, and the node would lack that protection: name it {right_name}, or remove it"
        ))
    }
}

/// The restriction that these words spell, with at most one wrong letter in six.
fn intended(words: &[&str]) -> Option<&'static Restriction> {
    let dotted = words.join(".");
    if is_known(&dotted) {
        return RESTRICTIONS.iter().find(|it| it.config == dotted);
    }
    let joined = words.concat();
    let distance = |restriction: &Restriction| {
        let names = restriction.other_names.iter().chain([&restriction.config]).map(|name| letters(name));
        let distances = names.filter_map(|name| {
            let spelt = joined.strip_suffix("file").filter(|rest| *rest == name).unwrap_or(&joined);
            let is_near = spelt.len().abs_diff(name.len()) <= name.len() / 6;
            is_near.then(|| damerau_levenshtein(spelt, &name)).filter(|distance| *distance <= name.len() / 6)
        });
        distances.min()
    };
    let near = RESTRICTIONS.iter().filter_map(|restriction| Some((distance(restriction)?, restriction)));
    near.min_by_key(|(distance, _)| *distance).map(|(_, restriction)| restriction)
}

/// The name without its separators.
fn letters(name: &str) -> String {
    name.replace(['.', '_', '-'], "")
}

#[cfg(test)]
#[path = "misapplied_test.rs"]
mod tests;
