//! Kafka's `ssl.*` settings, and librdkafka's names for the stores. Parsing reads no file.

use model::security::Secret;
use rustls::crypto::CryptoProvider;
use rustls::crypto::ring::{self, cipher_suite};
use rustls::version::{TLS12, TLS13};
use rustls::{SupportedCipherSuite, SupportedProtocolVersion};
use std::sync::Arc;

/// Whether a listener requests a certificate from its clients (`ssl.client.auth`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ClientAuth {
    /// It requests none.
    #[default]
    None,
    /// A client may send none. One that it sends must be valid.
    Requested,
    /// A client must send a valid certificate.
    Required,
}

/// The TLS settings of one listener or client. The default has no keystore and trusts the system's CAs.
#[derive(Clone, Debug, PartialEq)]
pub struct TlsSettings {
    /// `ssl.client.auth`.
    pub client_auth: ClientAuth,
    /// Whether a client checks that the certificate names the host (`ssl.endpoint.identification.algorithm`).
    pub verify_host: bool,
    /// One store with the key and its certificates, or the key and then the certificates, or nothing.
    pub(crate) keystore: Vec<Source>,
    pub(crate) truststore: Option<Source>,
    pub(crate) keystore_password: Option<Secret>,
    pub(crate) key_password: Option<Secret>,
    pub(crate) truststore_password: Option<Secret>,
    pub(crate) allow_dn_changes: bool,
    pub(crate) allow_san_changes: bool,
    /// In order of preference. Invariant: not empty, and each is of an enabled protocol.
    pub(crate) suites: Vec<SupportedCipherSuite>,
    /// Configured protocols and cipher suites that are not supported.
    ignored: Vec<String>,
}

/// A store, and the setting that gave it.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Source {
    File { setting: &'static str, path: String },
    Inline { setting: &'static str, pem: Secret },
}

/// An invalid setting. The message contains no secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{setting}: {reason}")]
pub struct SettingsError {
    /// The name of the setting, without a listener prefix.
    pub setting: &'static str,
    /// What is wrong with it.
    pub reason: String,
}

/// The supported suites, the cheapest on processors with AES instructions first.
fn supported_suites() -> Vec<SupportedCipherSuite> {
    vec![
        cipher_suite::TLS13_AES_128_GCM_SHA256,
        cipher_suite::TLS13_AES_256_GCM_SHA384,
        cipher_suite::TLS13_CHACHA20_POLY1305_SHA256,
        cipher_suite::TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,
        cipher_suite::TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
        cipher_suite::TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,
        cipher_suite::TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
        cipher_suite::TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,
        cipher_suite::TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
    ]
}

/// ring's algorithms.
#[allow(deprecated, reason = "rustls prefers a provider with post-quantum key exchange, which ring lacks")]
pub(crate) fn ring_provider() -> CryptoProvider {
    ring::default_provider()
}

fn java_name(suite: &SupportedCipherSuite) -> String {
    format!("{:?}", suite.suite()).replace("TLS13_", "TLS_")
}

impl Default for TlsSettings {
    fn default() -> TlsSettings {
        TlsSettings::parse(|_| None).expect("the defaults are valid")
    }
}

impl TlsSettings {
    /// Every name that [`TlsSettings::parse`] looks up. The declared types of the stores are not among them,
    /// because a store is recognized by its content.
    pub const NAMES: &[&str] = &[
        "ssl.allow.dn.changes",
        "ssl.allow.san.changes",
        "ssl.ca.location",
        "ssl.ca.pem",
        "ssl.certificate.location",
        "ssl.certificate.pem",
        "ssl.cipher.suites",
        "ssl.client.auth",
        "ssl.enabled.protocols",
        "ssl.endpoint.identification.algorithm",
        "ssl.key.location",
        "ssl.key.password",
        "ssl.key.pem",
        "ssl.keystore.certificate.chain",
        "ssl.keystore.key",
        "ssl.keystore.location",
        "ssl.keystore.password",
        "ssl.truststore.certificates",
        "ssl.truststore.location",
        "ssl.truststore.password",
    ];

    /// Parses the settings that `lookup` returns by name. The caller resolves listener prefixes.
    pub fn parse(lookup: impl Fn(&str) -> Option<String>) -> Result<TlsSettings, SettingsError> {
        let values = Values(&lookup);
        let mut ignored = Vec::new();
        let client_auth = [
            ("none", ClientAuth::None),
            ("requested", ClientAuth::Requested),
            ("required", ClientAuth::Required),
        ];
        let boolean = [("false", false), ("true", true)];
        let identification = [("https", true), ("none", false), ("", false)];
        let truststores =
            ["ssl.truststore.location", "ssl.truststore.certificates", "ssl.ca.location", "ssl.ca.pem"];
        Ok(TlsSettings {
            client_auth: values.choice("ssl.client.auth", &client_auth)?,
            verify_host: values.choice("ssl.endpoint.identification.algorithm", &identification)?,
            keystore: values.keystore()?,
            truststore: values.source(&truststores)?,
            keystore_password: values.get("ssl.keystore.password").map(Secret::new),
            key_password: values.get("ssl.key.password").map(Secret::new),
            truststore_password: values.get("ssl.truststore.password").map(Secret::new),
            allow_dn_changes: values.choice("ssl.allow.dn.changes", &boolean)?,
            allow_san_changes: values.choice("ssl.allow.san.changes", &boolean)?,
            suites: values.suites(&mut ignored)?,
            ignored,
        })
    }

    /// Whether a key is configured.
    pub fn has_keystore(&self) -> bool {
        !self.keystore.is_empty()
    }

    /// What the operator should know about these settings, for the log.
    pub fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        if !self.ignored.is_empty() {
            let ignored: Vec<_> = self.ignored.iter().map(|name| quotable(name)).collect();
            warnings.push(format!("ignoring unsupported TLS protocols and cipher suites: {ignored:?}"));
        }
        warnings
    }

    pub(crate) fn provider(&self) -> Arc<CryptoProvider> {
        Arc::new(CryptoProvider { cipher_suites: self.suites.clone(), ..ring_provider() })
    }

    /// The protocols that have a cipher suite.
    pub(crate) fn versions(&self) -> Vec<&'static SupportedProtocolVersion> {
        let has_suite =
            |version: &&SupportedProtocolVersion| self.suites.iter().any(|s| s.version() == *version);
        [&TLS13, &TLS12].into_iter().filter(has_suite).collect()
    }
}

struct Values<'a>(&'a dyn Fn(&str) -> Option<String>);

/// A value for a message. A stray line continuation appends the next setting, which may be a key, so only a
/// short word is quoted.
fn quotable(value: &str) -> &str {
    let is_word = value.len() <= 50 && !value.contains('=');
    if is_word { value } else { "[hidden]" }
}

fn invalid<T>(setting: &'static str, reason: impl Into<String>) -> Result<T, SettingsError> {
    Err(SettingsError { setting, reason: reason.into() })
}

impl Source {
    fn setting(&self) -> &'static str {
        let (Source::File { setting, .. } | Source::Inline { setting, .. }) = self;
        setting
    }
}

impl Values<'_> {
    /// The trimmed value, unless it is empty.
    fn get(&self, setting: &str) -> Option<String> {
        self.0(setting).map(|value| value.trim().to_owned()).filter(|value| !value.is_empty())
    }

    fn list(&self, setting: &str) -> Option<Vec<String>> {
        let list = self.get(setting)?;
        Some(list.split(',').map(str::trim).filter(|item| !item.is_empty()).map(str::to_owned).collect())
    }

    /// The first choice is the default. An empty value means the default too, unless it is a choice.
    fn choice<T: Copy>(&self, setting: &'static str, choices: &[(&str, T)]) -> Result<T, SettingsError> {
        let Some(value) = self.0(setting) else { return Ok(choices[0].1) };
        match choices.iter().find(|(name, _)| name.eq_ignore_ascii_case(value.trim())) {
            Some((_, choice)) => Ok(*choice),
            None if value.trim().is_empty() => Ok(choices[0].1),
            None => {
                let names: Vec<_> = choices.iter().map(|(name, _)| name).collect();
                invalid(setting, format!("{:?} is not one of {names:?}", quotable(&value)))
            }
        }
    }

    /// The store that at most one of `settings` gives.
    fn source(&self, settings: &[&'static str]) -> Result<Option<Source>, SettingsError> {
        let mut given = settings.iter().filter_map(|&setting| Some((setting, self.get(setting)?)));
        let Some((setting, value)) = given.next() else { return Ok(None) };
        if let Some((other, _)) = given.next() {
            return invalid(setting, format!("{other} is set too; remove one of them"));
        }
        if !setting.ends_with(".location") {
            return Ok(Some(Source::Inline { setting, pem: Secret::new(value) }));
        }
        // Errors quote the path, which must therefore not be a key.
        if value.contains("-----BEGIN") {
            return invalid(setting, "the value is PEM text, but it must be the path of a file");
        }
        Ok(Some(Source::File { setting, path: value }))
    }

    fn keystore(&self) -> Result<Vec<Source>, SettingsError> {
        let key =
            self.source(&["ssl.keystore.location", "ssl.keystore.key", "ssl.key.location", "ssl.key.pem"])?;
        let chain = self.source(&[
            "ssl.keystore.certificate.chain",
            "ssl.certificate.location",
            "ssl.certificate.pem",
        ])?;
        match (key, chain) {
            (None, Some(chain)) => invalid(
                chain.setting(),
                "the private key is missing; set ssl.keystore.key or ssl.key.location",
            ),
            (key, chain) => Ok(key.into_iter().chain(chain).collect()),
        }
    }

    fn suites(&self, ignored: &mut Vec<String>) -> Result<Vec<SupportedCipherSuite>, SettingsError> {
        let mut suites = supported_suites();
        if let Some(protocols) = self.list("ssl.enabled.protocols") {
            let name =
                |suite: &SupportedCipherSuite| if suite.tls13().is_some() { "TLSv1.3" } else { "TLSv1.2" };
            suites
                .retain(|suite| protocols.iter().any(|protocol| protocol.eq_ignore_ascii_case(name(suite))));
            let is_enabled =
                |protocol: &str| suites.iter().any(|suite| protocol.eq_ignore_ascii_case(name(suite)));
            ignored.extend(protocols.into_iter().filter(|protocol| !is_enabled(protocol)));
            if suites.is_empty() {
                return invalid("ssl.enabled.protocols", "it must include TLSv1.2 or TLSv1.3");
            }
        }
        let Some(names) = self.list("ssl.cipher.suites") else { return Ok(suites) };
        let mut chosen = Vec::new();
        for name in names {
            match suites.iter().find(|suite| java_name(suite) == name) {
                Some(suite) => chosen.push(*suite),
                None => ignored.push(name),
            }
        }
        if chosen.is_empty() {
            let names: Vec<_> = suites.iter().map(java_name).collect();
            return invalid("ssl.cipher.suites", format!("it must include one of {}", names.join(", ")));
        }
        Ok(chosen)
    }
}

#[cfg(test)]
#[path = "settings_test.rs"]
mod tests;
