//! The credentials with which a client logs in, from `sasl.*` properties and a JAAS entry.

use super::token::TokenSource;
use super::{Lookup, OpenError, SecurityConfigError, setting};
use crate::environment::ClientRuntime;
use crate::http::basic_authorization;
use model::security::{SaslMechanism, Secret};
use sasl::scram::SaltedPassword;
use sasl::{ClientCredentials, JaasConfig, LoginModule, Random, SaslClient};
use sync::Snapshot;

const JAAS_CONFIG: &str = "sasl.jaas.config";

pub(super) enum Credentials {
    /// PLAIN or SCRAM. `salted` saves later SCRAM logins the hashing of the password.
    Password { credentials: ClientCredentials, salted: Snapshot<Option<SaltedPassword>> },
    /// OAUTHBEARER.
    Token(TokenSource),
}

impl Credentials {
    /// `jaas_file` is the section of a JAAS file, which applies if `sasl.jaas.config` is not set.
    pub(super) async fn load(
        runtime: &ClientRuntime,
        lookup: &Lookup<'_>,
        jaas_file: Option<&JaasConfig>,
    ) -> Result<Credentials, SecurityConfigError> {
        let name = setting(lookup, "sasl.mechanism").or_else(|| setting(lookup, "sasl.mechanisms"));
        let mechanism = SaslMechanism::from_name(&name.clone().unwrap_or_default().to_ascii_uppercase());
        let mechanism = mechanism.ok_or_else(|| {
            let problem = match name.as_deref() {
                None => "is not set",
                Some("GSSAPI") => "GSSAPI is not supported",
                Some(_) => "is invalid",
            };
            SecurityConfigError(format!(
                "sasl.mechanism {problem}: use PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER"
            ))
        })?;
        let inline = setting(lookup, JAAS_CONFIG).map(|text| JaasConfig::parse(&text)).transpose();
        let inline = inline.map_err(|error| SecurityConfigError(format!("{JAAS_CONFIG}: {error}")))?;
        let jaas = inline.as_ref().or(jaas_file);
        let scram = match mechanism {
            SaslMechanism::Plain => None,
            SaslMechanism::Scram(scram) => Some(scram),
            SaslMechanism::OAuthBearer => {
                let options =
                    |name: &str| Some(jaas?.option(LoginModule::OAuthBearer, name)?.expose().clone());
                return TokenSource::load(runtime, lookup, &options).await.map(Credentials::Token);
            }
        };
        let password = setting(lookup, "sasl.password").map(Secret::new);
        let credentials = match (jaas, setting(lookup, "sasl.username").zip(password), scram) {
            (Some(jaas), ..) => {
                jaas.client_credentials(mechanism).map_err(|error| SecurityConfigError(error.to_string()))?
            }
            (None, Some((user, password)), None) => ClientCredentials::Plain { user, password },
            (None, Some((user, password)), Some(mechanism)) => {
                ClientCredentials::Scram { mechanism, user, password, token_auth: false }
            }
            (None, None, _) => {
                return Err(SecurityConfigError(format!(
                    "sasl.mechanism={mechanism} needs {JAAS_CONFIG}, or sasl.username and sasl.password"
                )));
            }
        };
        Ok(Credentials::Password { credentials, salted: Snapshot::default() })
    }

    pub(super) fn mechanism(&self) -> SaslMechanism {
        match self {
            Credentials::Password { credentials, .. } => credentials.mechanism(),
            Credentials::Token(_) => SaslMechanism::OAuthBearer,
        }
    }

    /// Starts an exchange, and returns it with its first message.
    pub(super) async fn start(&self, runtime: &ClientRuntime) -> Result<(SaslClient, Vec<u8>), OpenError> {
        match self {
            Credentials::Password { credentials, salted } => {
                let (mut client, message) = SaslClient::start(credentials, &random(runtime));
                if let Some(salted) = &*salted.load() {
                    client.reuse(salted.clone());
                }
                Ok((client, message))
            }
            Credentials::Token(source) => {
                let credentials = ClientCredentials::OAuthBearer { token: source.token(runtime).await? };
                Ok(SaslClient::start(&credentials, &random(runtime)))
            }
        }
    }

    pub(super) async fn http_authorization(&self, runtime: &ClientRuntime) -> Result<Secret, OpenError> {
        let bearer = |token: &Secret| Secret::new(format!("Bearer {}", token.expose()));
        Ok(match self {
            Credentials::Token(source) => bearer(&source.token(runtime).await?),
            Credentials::Password { credentials, .. } => match credentials {
                ClientCredentials::Plain { user, password }
                | ClientCredentials::Scram { user, password, .. } => {
                    basic_authorization(&format!("{user}:{}", password.expose()))
                }
                ClientCredentials::OAuthBearer { token } => bearer(token),
            },
        })
    }

    /// Keeps what the next login can reuse.
    pub(super) fn accepted(&self, client: &SaslClient) {
        if let Credentials::Password { salted, .. } = self {
            salted.publish(client.salted_password().cloned());
        }
    }

    /// Discards what the next login must not reuse.
    pub(super) fn rejected(&self) {
        if let Credentials::Token(source) = self {
            source.discard();
        }
    }
}

/// Random bytes for one nonce or salt.
pub(crate) fn random(runtime: &ClientRuntime) -> Random {
    let mut random = Random::default();
    random.chunks_mut(8).for_each(|chunk| chunk.copy_from_slice(&runtime.draw().to_le_bytes()));
    random
}
