//! A client's security settings: the protocol, the TLS material and the SASL credentials.

mod credentials;
mod error;
pub(crate) mod login;
mod token;

pub use error::{AuthenticationError, OpenError, SecurityConfigError};

pub(crate) use credentials::random;

use crate::environment::{ClientRuntime, ToClientRuntime};
use credentials::Credentials;
use futures_util::future::BoxFuture;
use model::security::{SaslMechanism, Secret, SecurityProtocol};
use sasl::{ClientCredentials, JaasConfig};
use std::fmt;
use std::sync::Arc;
use sync::Snapshot;
use tls::{Connector, TlsSettings};

/// Returns the value of a client property, if it is set.
pub type Lookup<'a> = dyn Fn(&str) -> Option<String> + Sync + 'a;

/// How a client secures its connections. The default is plaintext without a login.
///
/// Cloning is cheap, and clones share the TLS material, the OAuth token and the last failure.
#[derive(Clone, Default)]
pub struct Security {
    tls: Option<Arc<Snapshot<Connector>>>,
    credentials: Option<Arc<Credentials>>,
    last_failure: Option<Arc<Snapshot<Option<AuthenticationError>>>>,
}

impl Security {
    /// Loads `security.protocol`, and the `ssl.*` and `sasl.*` properties that this protocol uses. It accepts
    /// the names of Kafka's Java client and those of librdkafka.
    pub async fn load(
        runtime: &dyn ToClientRuntime,
        lookup: &Lookup<'_>,
    ) -> Result<Security, SecurityConfigError> {
        Security::load_with_jaas(runtime, lookup, None).await
    }

    /// Like [`Security::load`]. `jaas_file` is the section of a JAAS file, which gives the credentials if
    /// `sasl.jaas.config` is not set.
    pub fn load_with_jaas<'a>(
        runtime: &'a dyn ToClientRuntime,
        lookup: &'a Lookup<'a>,
        jaas_file: Option<&'a JaasConfig>,
    ) -> BoxFuture<'a, Result<Security, SecurityConfigError>> {
        Box::pin(async move {
            let runtime = &runtime.to_client_runtime();
            let protocol = match setting(lookup, "security.protocol") {
                None => SecurityProtocol::Plaintext,
                // The value is not shown: after a stray line continuation, it contains the next line.
                Some(name) => SecurityProtocol::from_name(&name).ok_or_else(|| {
                    let why = "security.protocol must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL";
                    SecurityConfigError(why.to_owned())
                })?,
            };
            let mut security = Security::default();
            if protocol.uses_sasl() {
                security.credentials = Some(Arc::new(Credentials::load(runtime, lookup, jaas_file).await?));
            }
            if protocol.uses_tls() {
                security.tls = Some(Arc::new(Snapshot::new(load_connector(runtime, lookup).await?)));
            }
            security.last_failure = (protocol != SecurityProtocol::Plaintext).then(Arc::default);
            Ok(security)
        })
    }

    /// Loads the `ssl.*` properties again. New connections of all clones use the result, and open ones are
    /// not affected. After an error, or without TLS, nothing has changed.
    pub fn reload_tls<'a>(
        &'a self,
        runtime: &'a dyn ToClientRuntime,
        lookup: &'a Lookup<'a>,
    ) -> BoxFuture<'a, Result<(), SecurityConfigError>> {
        Box::pin(async move {
            let runtime = &runtime.to_client_runtime();
            if self.tls.is_some() {
                self.replace_tls(load_connector(runtime, lookup).await?);
            }
            Ok(())
        })
    }

    /// Like [`Security::reload_tls`], with TLS material that the caller has loaded.
    pub fn replace_tls(&self, connector: Connector) {
        if let Some(tls) = &self.tls {
            tls.publish(connector);
        }
    }

    /// The security protocol.
    pub fn protocol(&self) -> SecurityProtocol {
        match (&self.tls, &self.credentials) {
            (None, None) => SecurityProtocol::Plaintext,
            (Some(_), None) => SecurityProtocol::Ssl,
            (None, Some(_)) => SecurityProtocol::SaslPlaintext,
            (Some(_), Some(_)) => SecurityProtocol::SaslSsl,
        }
    }

    /// The same settings without the SASL login. A SASL listener then responds only to ApiVersions.
    pub fn without_login(&self) -> Security {
        Security { credentials: None, ..self.clone() }
    }

    /// The SASL mechanism, if the protocol has a login.
    pub fn mechanism(&self) -> Option<SaslMechanism> {
        self.credentials.as_ref().map(|credentials| credentials.mechanism())
    }

    /// The user's name, if the login is with a SCRAM user.
    pub fn scram_user(&self) -> Option<&str> {
        match self.credentials.as_deref()? {
            Credentials::Password {
                credentials: ClientCredentials::Scram { user, token_auth: false, .. },
                ..
            } => Some(user),
            _ => None,
        }
    }

    /// The login as the value of an HTTP `Authorization` header. Unlike a SCRAM exchange, it contains the
    /// password.
    pub fn http_authorization<'a>(
        &'a self,
        runtime: &'a dyn ToClientRuntime,
    ) -> BoxFuture<'a, Result<Option<Secret>, OpenError>> {
        Box::pin(async move {
            let runtime = &runtime.to_client_runtime();
            match &self.credentials {
                Some(credentials) => credentials.http_authorization(runtime).await.map(Some),
                None => Ok(None),
            }
        })
    }

    /// The most recent failed login or certificate check of any connection with these settings.
    pub fn last_failure(&self) -> Option<AuthenticationError> {
        self.last_failure.as_ref().and_then(|last| (*last.load()).clone())
    }

    pub(crate) fn record_failure(&self, error: &OpenError) {
        if let (Some(last), OpenError::Rejected(error)) = (&self.last_failure, error) {
            last.publish(Some(error.clone()));
        }
    }

    pub(crate) fn connector(&self) -> Option<Arc<Connector>> {
        self.tls.as_ref().map(|tls| tls.load())
    }
}

impl fmt::Debug for Security {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Security").field(&self.protocol()).finish()
    }
}

async fn load_connector(
    runtime: &ClientRuntime,
    lookup: &Lookup<'_>,
) -> Result<Connector, SecurityConfigError> {
    let settings = TlsSettings::parse(lookup).map_err(|error| SecurityConfigError(error.to_string()))?;
    runtime.load_tls(&settings).await.map_err(|error| SecurityConfigError(error.to_string()))
}

/// The value of a property without surrounding white space, unless that leaves nothing.
fn setting(lookup: &Lookup<'_>, name: &str) -> Option<String> {
    lookup(name).map(|value| value.trim().to_owned()).filter(|value| !value.is_empty())
}

#[cfg(test)]
#[path = "security_test.rs"]
mod tests;
