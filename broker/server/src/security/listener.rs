//! What one listener needs to authenticate its clients: its certificate, its SASL mechanisms and its users.

use super::jwks::{BearerTokens, JwksRefresher};
use model::config::{ListenerSecurity, OAuthBearerSettings};
use model::security::{SaslMechanism, SecurityProtocol};
use runtime::Runtime;
use sasl::{JaasConfig, JaasFile, LoginModule, PrincipalMapper};
use std::sync::Arc;
use sync::Snapshot;
use tls::{Acceptor, ClientAuth, TlsSettings};
use tracing::warn;

/// A mechanism that a listener enables.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EnabledMechanism {
    /// The mechanism.
    pub mechanism: SaslMechanism,
    /// `connections.max.reauth.ms`, if sessions expire.
    pub reauth_ms: Option<u64>,
}

/// The TLS side of a listener.
pub struct ListenerTls {
    /// The certificate and the trusted issuers. The reload task replaces them.
    pub acceptor: Arc<Snapshot<Acceptor>>,
    /// `ssl.principal.mapping.rules`.
    pub mapper: PrincipalMapper,
    /// Whether a client must present a certificate.
    pub requires_certificate: bool,
}

/// A listener whose protocol is not PLAINTEXT.
pub struct SecuredListener {
    /// Its name.
    pub name: String,
    /// Its protocol.
    pub protocol: SecurityProtocol,
    /// Set if the protocol uses TLS.
    pub tls: Option<ListenerTls>,
    /// Empty unless the protocol uses SASL.
    pub mechanisms: Arc<[EnabledMechanism]>,
    /// The users of PLAIN.
    pub plain_users: JaasConfig,
    /// Set if the listener enables OAUTHBEARER.
    pub bearer_tokens: Option<BearerTokens>,
    /// `sasl.server.max.receive.size`.
    pub login_bytes_max: usize,
}

impl SecuredListener {
    /// Reads the listener's files and keys. Also returns the task that keeps its JWKS current.
    pub(super) async fn load<R: Runtime>(
        rt: &R,
        settings: &ListenerSecurity,
        jaas_file: Option<&JaasFile>,
    ) -> Result<(SecuredListener, Option<JwksRefresher>), String> {
        let mut listener = SecuredListener {
            name: settings.name.clone(),
            protocol: settings.protocol,
            tls: if settings.protocol.uses_tls() { Some(load_tls(rt, settings).await?) } else { None },
            mechanisms: (settings.mechanisms().into_iter())
                .map(|mechanism| EnabledMechanism { mechanism, reauth_ms: settings.reauth_ms(mechanism) })
                .collect(),
            plain_users: JaasConfig::default(),
            bearer_tokens: None,
            login_bytes_max: settings.login_bytes_max(),
        };
        let mut refresher = None;
        for mechanism in settings.mechanisms() {
            let jaas = jaas_config(settings, mechanism, jaas_file)?;
            match mechanism {
                SaslMechanism::Plain => listener.plain_users = jaas,
                SaslMechanism::Scram(_) => {}
                SaslMechanism::OAuthBearer => {
                    let oauth: OAuthBearerSettings = settings
                        .oauthbearer()
                        .ok_or("OAUTHBEARER needs a JWKS, an issuer and an audience")?;
                    let (tokens, task) = BearerTokens::load(rt, settings, oauth, &jaas).await?;
                    (listener.bearer_tokens, refresher) = (Some(tokens), Some(task));
                }
            }
        }
        Ok((listener, refresher))
    }

    /// Whether every client must prove its identity.
    pub fn authenticates(&self) -> bool {
        self.protocol.uses_sasl() || self.tls.as_ref().is_some_and(|tls| tls.requires_certificate)
    }

    /// Whether the listener enables `mechanism`.
    pub fn enables(&self, mechanism: SaslMechanism) -> bool {
        self.mechanisms.iter().any(|enabled| enabled.mechanism == mechanism)
    }
}

/// The listener's `ssl.*` settings.
pub(super) fn tls_settings(settings: &ListenerSecurity) -> Result<TlsSettings, String> {
    TlsSettings::parse(|name| settings.get(name).map(str::to_owned)).map_err(|error| error.to_string())
}

async fn load_tls<R: Runtime>(rt: &R, settings: &ListenerSecurity) -> Result<ListenerTls, String> {
    let tls = tls_settings(settings)?;
    for warning in tls.warnings() {
        warn!(listener = settings.name, "{warning}");
    }
    let rules = settings.get("ssl.principal.mapping.rules").unwrap_or("DEFAULT");
    let mapper = PrincipalMapper::parse(rules).map_err(|error| error.to_string())?;
    let acceptor = Acceptor::load(rt, &tls).await.map_err(|error| error.to_string())?;
    let requires_certificate = tls.client_auth == ClientAuth::Required;
    Ok(ListenerTls { acceptor: Arc::new(Snapshot::new(acceptor)), mapper, requires_certificate })
}

/// The JAAS configuration of a mechanism: the setting with the mechanism's prefix, or else the file's
/// section. Where Kafka would find neither and stop, the setting without that prefix applies. Only PLAIN
/// needs a configuration, because it holds the users.
fn jaas_config(
    settings: &ListenerSecurity,
    mechanism: SaslMechanism,
    file: Option<&JaasFile>,
) -> Result<JaasConfig, String> {
    let name = format!("{}sasl.jaas.config", settings.mechanism_prefix(mechanism));
    let parse = |text: &str| JaasConfig::parse(text).map_err(|error| format!("{name}: {error}"));
    let in_file = || file.map_or(Ok(None), |file| file.server_section(&settings.name));
    let config = match settings.jaas_config(mechanism) {
        Some(text) => parse(text)?,
        None => match in_file().map_err(|error| format!("the JAAS file: {error}"))? {
            Some(section) => section,
            None => settings.get("sasl.jaas.config").map(parse).transpose()?.unwrap_or_default(),
        },
    };
    if mechanism == SaslMechanism::Plain && !config.has(LoginModule::Plain) {
        return Err(format!(
            "PLAIN has no users: set {name} to a PlainLoginModule entry with user_NAME=\"password\" options, \
             or add that entry to the KafkaServer section of a JAAS file"
        ));
    }
    Ok(config)
}

#[cfg(test)]
#[path = "listener_test.rs"]
mod tests;
