//! The `ssl.*` and `sasl.*` settings of one listener.
//!
//! As in Kafka, `listener.name.{listener}.{mechanism}.{config}` takes precedence over
//! `listener.name.{listener}.{config}`, and that over `{config}`. Both names are in lower case.

use super::entry::{Change, Scope, row};
use super::layers::Overrides;
use super::security_names::{LISTENER_PREFIX, listener_entry};
use super::value::{Value, trim};
use crate::security::{SaslMechanism, Secret, SecurityProtocol};

/// The settings for which an empty value differs from none. It turns host name verification off, and
/// excludes no host from the proxy.
const MAY_BE_EMPTY: [&str; 2] = ["ssl.endpoint.identification.algorithm", "tidemark.proxy.excluded.hosts"];

/// Prefixes of the settings that replace Java's system properties. They apply to all listeners.
pub(super) const FOR_ALL_LISTENERS: [&str; 2] = ["tidemark.default.truststore.", "tidemark.proxy."];

pub(super) const JWKS_URL: &str = "sasl.oauthbearer.jwks.endpoint.url";
const ISSUER: &str = "sasl.oauthbearer.expected.issuer";
const AUDIENCE: &str = "sasl.oauthbearer.expected.audience";
pub(super) const ANY_ISSUER: &str = "sasl.oauthbearer.allow.unverified.issuer";
pub(super) const ANY_AUDIENCE: &str = "sasl.oauthbearer.allow.unverified.audience";

/// How a listener verifies OAUTHBEARER tokens (KIP-768).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OAuthBearerSettings {
    /// `sasl.oauthbearer.jwks.endpoint.url`: a `file:`, `http:` or `https:` URL.
    pub jwks_url: String,
    /// `sasl.oauthbearer.jwks.endpoint.refresh.ms`.
    pub jwks_refresh_ms: u64,
    /// `sasl.oauthbearer.expected.issuer`. Empty if `sasl.oauthbearer.allow.unverified.issuer` applies.
    pub issuer: String,
    /// `sasl.oauthbearer.expected.audience`: a token must name one of these. Empty if
    /// `sasl.oauthbearer.allow.unverified.audience` applies.
    pub audiences: Vec<String>,
    /// `sasl.oauthbearer.sub.claim.name`: the claim that gives the principal's name.
    pub subject_claim: String,
    /// `sasl.oauthbearer.clock.skew.seconds`.
    pub clock_skew_seconds: u32,
}

/// The security settings of one listener. `Debug` shows no value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListenerSecurity {
    /// The listener's name, in capitals.
    pub name: String,
    /// Its security protocol.
    pub protocol: SecurityProtocol,
    prefix: String,
    given: Secret<Overrides>,
}

impl ListenerSecurity {
    pub(super) fn new(name: &str, protocol: SecurityProtocol, given: Overrides) -> ListenerSecurity {
        let prefix = format!("{LISTENER_PREFIX}{}.", name.to_ascii_lowercase());
        ListenerSecurity { name: name.to_owned(), protocol, prefix, given: Secret::new(given) }
    }

    /// `listener.name.{listener}.`
    pub fn prefix(&self) -> &str {
        &self.prefix
    }

    /// These settings with the listener's keystore and truststore configs from `dynamic`, a broker's dynamic
    /// configs. No other dynamic config applies, whatever wrote it to the metadata log.
    pub fn with_dynamic(&self, dynamic: &Overrides) -> ListenerSecurity {
        let applies = |name: &str| {
            listener_entry(name).is_some_and(|entry| {
                entry.change == Change::PerBroker && name.strip_prefix(&self.prefix) == Some(entry.name)
            })
        };
        let mut given = self.given.expose().clone();
        let own = dynamic.iter().filter(|(name, _)| applies(name));
        given.extend(own.map(|(name, text)| (name.clone(), text.clone())));
        ListenerSecurity::new(&self.name, self.protocol, given)
    }

    /// The trimmed text of a config such as `ssl.keystore.location`, or `None` if it is unset or empty.
    /// Defaults do not apply. The text may be a secret.
    ///
    /// As in Kafka, `ssl.client.auth` applies to a SASL_SSL listener only with the listener's prefix
    /// (KIP-684), and `ssl.endpoint.identification.algorithm` may be empty. A listener without a truststore
    /// has the default truststore.
    pub fn get(&self, config: &str) -> Option<&str> {
        if let Some(part @ ("location" | "password")) = config.strip_prefix("ssl.truststore.")
            && self.uses_default_truststore()
        {
            return self.first(&["tidemark.default.truststore."], part);
        }
        let needs_prefix = config == "ssl.client.auth" && self.protocol == SecurityProtocol::SaslSsl;
        self.first(&[self.prefix.as_str(), ""][..if needs_prefix { 1 } else { 2 }], config)
    }

    /// Like [`ListenerSecurity::get`], but a value with the mechanism's prefix takes precedence.
    pub fn get_for(&self, mechanism: SaslMechanism, config: &str) -> Option<&str> {
        self.first(&[&self.mechanism_prefix(mechanism), &self.prefix, ""], config)
    }

    /// `sasl.jaas.config` with the mechanism's prefix. Kafka's brokers read no other, and use the JAAS file
    /// if it is unset.
    pub fn jaas_config(&self, mechanism: SaslMechanism) -> Option<&str> {
        self.first(&[&self.mechanism_prefix(mechanism)], "sasl.jaas.config")
    }

    /// `listener.name.{listener}.{mechanism}.`
    pub fn mechanism_prefix(&self, mechanism: SaslMechanism) -> String {
        format!("{}{}.", self.prefix, mechanism.name().to_ascii_lowercase())
    }

    /// `sasl.enabled.mechanisms`, or none if the listener does not use SASL.
    pub fn mechanisms(&self) -> Vec<SaslMechanism> {
        self.mechanism_names().iter().filter_map(|name| SaslMechanism::from_name(name)).collect()
    }

    pub(super) fn mechanism_names(&self) -> Vec<String> {
        let names = self.value(None, "sasl.enabled.mechanisms").filter(|_| self.protocol.uses_sasl());
        names.map(Value::list).unwrap_or_default()
    }

    /// `connections.max.reauth.ms`: the longest session. `None` if sessions do not expire.
    pub fn reauth_ms(&self, mechanism: SaslMechanism) -> Option<u64> {
        let ms = self.value(Some(mechanism), "connections.max.reauth.ms")?.number();
        u64::try_from(ms).ok().filter(|ms| *ms > 0)
    }

    /// `sasl.server.max.receive.size`: the size limit of a request before the login is complete.
    pub fn login_bytes_max(&self) -> usize {
        self.value(None, "sasl.server.max.receive.size").map_or(0, |bytes| bytes.number() as usize)
    }

    /// Whether `config`, `ssl.allow.dn.changes` or `ssl.allow.san.changes`, is true.
    pub fn allows(&self, config: &str) -> bool {
        self.value(None, config).is_some_and(Value::bool)
    }

    /// The OAUTHBEARER settings. `None` if a required one is unset, which the settings reject for a listener
    /// that enables the mechanism.
    pub fn oauthbearer(&self) -> Option<OAuthBearerSettings> {
        let value = |config| self.value(Some(SaslMechanism::OAuthBearer), config);
        self.missing_for_oauthbearer().is_empty().then_some(())?;
        Some(OAuthBearerSettings {
            jwks_url: value(JWKS_URL)?.text(),
            jwks_refresh_ms: value("sasl.oauthbearer.jwks.endpoint.refresh.ms")?.number() as u64,
            issuer: value(ISSUER).map(Value::text).unwrap_or_default(),
            audiences: value(AUDIENCE)?.list(),
            subject_claim: value("sasl.oauthbearer.sub.claim.name")?.text(),
            clock_skew_seconds: value("sasl.oauthbearer.clock.skew.seconds")?.number() as u32,
        })
    }

    /// The settings that OAUTHBEARER requires and that are unset.
    pub(super) fn missing_for_oauthbearer(&self) -> Vec<&'static str> {
        let value = |config| self.value(Some(SaslMechanism::OAuthBearer), config);
        let allows = |config| value(config).is_some_and(Value::bool);
        let has_audience = value(AUDIENCE).is_some_and(|audiences| !audiences.list().is_empty());
        let required = [
            (JWKS_URL, value(JWKS_URL).is_some()),
            (ISSUER, value(ISSUER).is_some() || allows(ANY_ISSUER)),
            (AUDIENCE, has_audience || allows(ANY_AUDIENCE)),
        ];
        required.into_iter().filter(|(_, is_met)| !is_met).map(|(config, _)| config).collect()
    }

    fn uses_default_truststore(&self) -> bool {
        let is_set = |config| self.first(&[&self.prefix, ""], config).is_some();
        let own = ["ssl.truststore.location", "ssl.truststore.certificates"];
        is_set("tidemark.default.truststore.location") && !own.into_iter().any(is_set)
    }

    fn first(&self, prefixes: &[&str], config: &str) -> Option<&str> {
        let given = self.given.expose();
        let text = prefixes.iter().find_map(|prefix| given.get(format!("{prefix}{config}").as_str()))?;
        Some(trim(text)).filter(|text| !text.is_empty() || MAY_BE_EMPTY.contains(&config))
    }

    /// The parsed value or the default of a config in the table.
    fn value(&self, mechanism: Option<SaslMechanism>, config: &str) -> Option<Value> {
        let entry = row(Scope::Broker, config);
        let text = mechanism.map_or_else(|| self.get(config), |mechanism| self.get_for(mechanism, config));
        Some(entry.parse(text.or(entry.default)?).expect("validated in from_map"))
    }
}
