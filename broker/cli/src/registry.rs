//! A client of Confluent's schema registry API, on the brokers' own port or at another URL.
//!
//! The Kafka login and TLS settings go only to the brokers. Another registry has its own properties, with the
//! names that Confluent's serializers use.

mod lookup;

pub use lookup::{Reference, Stored, segment, version_path};

use crate::commands::bootstrap::{self, Target};
use crate::exit::Exit;
use client::http::{HttpEndpoint, HttpError, JsonRequest, basic_authorization};
use client::{Security, attempt_deadline};
use model::security::{SaslMechanism, Secret};
use model::time::{Duration, Instant};
use runtime::Runtime;
use runtime_tokio::TokioRuntime;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

/// The time limit of a request, including retries.
const TIMEOUT: Duration = Duration::from_secs(30);
/// The wait before another attempt after a server error, such as a registry without a leader.
const RETRY_DELAY: Duration = Duration::from_millis(250);
/// The largest response. A list of 100,000 subjects fits.
const RESPONSE_BYTES_MAX: usize = 64 << 20;
/// The most characters of a response in an unknown format that a message repeats.
const QUOTED_CHARS_MAX: usize = 200;

/// Why a request failed.
#[derive(Debug, thiserror::Error)]
pub enum RegistryError {
    /// No registry is at the address, or it is turned off.
    #[error("{0}: use --schema-registry URL for a registry at another address")]
    Unavailable(String),
    /// The registry responded with an error.
    #[error("{message} (error code {code})")]
    Rejected {
        /// Confluent's error code, such as 40401.
        code: u32,
        message: String,
    },
    /// The login or the response is not usable.
    #[error("{0}")]
    Failed(String),
}

impl RegistryError {
    /// Whether there is no registry to use.
    pub fn is_unavailable(&self) -> bool {
        matches!(self, RegistryError::Unavailable(_))
    }

    /// Whether the registry responded with one of these error codes.
    pub fn is(&self, codes: &[u32]) -> bool {
        matches!(self, RegistryError::Rejected { code, .. } if codes.contains(code))
    }
}

impl From<RegistryError> for Exit {
    fn from(error: RegistryError) -> Exit {
        Exit::Client(error.to_string())
    }
}

enum Login {
    None,
    Header(Secret),
    /// The SASL login. `is_explicit` says that the properties ask for it.
    Kafka {
        security: Security,
        is_explicit: bool,
    },
}

/// The addresses of a registry, and the login.
pub struct Registry {
    rt: TokioRuntime,
    /// The first is the one that responded last.
    endpoints: Vec<HttpEndpoint>,
    is_on_brokers: bool,
    login: Login,
}

#[derive(Deserialize)]
struct ErrorBody {
    error_code: u32,
    message: String,
}

impl Registry {
    /// The registry at `url`, which may be a comma-separated list, or else the one that `target` names. It
    /// sends no request.
    pub async fn new(rt: &TokioRuntime, target: &Target, url: Option<&str>) -> Result<Registry, Exit> {
        let property = |name: &str| target.registry_properties.get(name).map(|value| value.expose().clone());
        let urls = url.map(str::to_owned).or_else(|| property("url").filter(|url| !url.is_empty()));
        let mut endpoints = Vec::new();
        match &urls {
            None => endpoints.extend(
                target
                    .cluster
                    .bootstrap
                    .iter()
                    .map(|broker| HttpEndpoint::of_broker(broker, &target.security)),
            ),
            Some(urls) => {
                for url in urls.split(',') {
                    let loaded = HttpEndpoint::load(rt, url, &property).await;
                    endpoints.push(loaded.map_err(|why| Exit::Usage(format!("schema registry: {why}")))?);
                }
            }
        }
        let is_explicit =
            property("basic.auth.credentials.source").is_some_and(|source| source == "SASL_INHERIT");
        let login = match (property("basic.auth.user.info"), property("bearer.auth.token")) {
            (Some(user_info), _) if !is_explicit => Login::Header(basic_authorization(&user_info)),
            (_, Some(token)) if !is_explicit => Login::Header(Secret::new(format!("Bearer {token}"))),
            _ if is_explicit || urls.is_none() => {
                Login::Kafka { security: target.security.clone(), is_explicit }
            }
            _ => Login::None,
        };
        Ok(Registry { rt: rt.clone(), endpoints, is_on_brokers: urls.is_none(), login })
    }

    /// Sends a GET request.
    pub async fn get<T: DeserializeOwned>(&mut self, path: &str) -> Result<T, RegistryError> {
        self.send("GET", path, None).await
    }

    /// Sends a request that may be repeated. It tries each address once, and retries server errors.
    pub async fn send<T: DeserializeOwned>(
        &mut self,
        method: &str,
        path: &str,
        body: Option<&Value>,
    ) -> Result<T, RegistryError> {
        let (rt, body) = (self.rt.clone(), body.map(Value::to_string));
        let waiting = || "waiting for the schema registry".to_owned();
        let response =
            bootstrap::with_progress(&rt, waiting, self.retry(method, path, body.as_deref())).await?;
        self.parse(&response)
    }

    /// Sends a DELETE request once, because a second one would fail or delete more.
    pub async fn delete<T: DeserializeOwned>(&mut self, path: &str) -> Result<T, RegistryError> {
        // This selects an address that responds.
        self.get::<Value>("/schemas/types").await?;
        match self.attempt("DELETE", path, None, self.rt.now() + TIMEOUT).await {
            Ok(response) => self.parse(&response),
            Err(RegistryError::Unavailable(why)) => {
                Err(RegistryError::Failed(format!("{why}; the deletion may or may not have happened")))
            }
            Err(error) => Err(error),
        }
    }

    async fn retry(
        &mut self,
        method: &str,
        path: &str,
        body: Option<&str>,
    ) -> Result<Vec<u8>, RegistryError> {
        let (deadline, mut untried) = (self.rt.now() + TIMEOUT, self.endpoints.len());
        loop {
            match self.attempt(method, path, body, attempt_deadline(self.rt.now(), deadline, untried)).await {
                Err(RegistryError::Unavailable(_)) if untried > 1 => untried -= 1,
                Err(RegistryError::Rejected { code: 500..600 | 50000..60000, .. })
                    if self.rt.now() + RETRY_DELAY * 4 < deadline =>
                {
                    self.rt.sleep_until(self.rt.now() + RETRY_DELAY).await;
                    untried = self.endpoints.len();
                }
                result => return result,
            }
            self.endpoints.rotate_left(1);
        }
    }

    /// Sends a request to the first address, and returns the body of a successful response.
    async fn attempt(
        &self,
        method: &str,
        path: &str,
        body: Option<&str>,
        deadline: Instant,
    ) -> Result<Vec<u8>, RegistryError> {
        let endpoint = &self.endpoints[0];
        let authorization = self.authorization(endpoint).await?;
        let request = JsonRequest { method, path, authorization: authorization.as_ref(), body };
        let (status, body) = endpoint.call(&self.rt, request, RESPONSE_BYTES_MAX, deadline).await.map_err(
            |error| match error {
                HttpError::Failed(why) if self.is_on_brokers && !why.starts_with("connect:") => {
                    RegistryError::Unavailable(format!(
                        "no schema registry responded at {endpoint} ({why}); Apache Kafka has none{}",
                        if endpoint.uses_tls() { "" } else { ", and a TLS listener needs --command-config" }
                    ))
                }
                HttpError::Failed(_) | HttpError::TimedOut => RegistryError::Unavailable(format!(
                    "no schema registry responded at {endpoint} ({error})"
                )),
                _ => RegistryError::Failed(format!("schema registry {endpoint}: {error}")),
            },
        )?;
        Err(match (status, serde_json::from_slice::<ErrorBody>(&body)) {
            (200..300, _) => return Ok(body.to_vec()),
            (401, _) => RegistryError::Failed(format!(
                "the schema registry at {endpoint} {}: set {} in --command-config",
                if authorization.is_some() { "rejected the login" } else { "requires a login" },
                if self.is_on_brokers {
                    "the SASL credentials"
                } else {
                    "basic.auth.user.info or bearer.auth.token"
                }
            )),
            (404, Err(_) | Ok(ErrorBody { error_code: 404, .. })) => RegistryError::Unavailable(format!(
                "{endpoint} does not serve the schema registry API (HTTP status 404){}",
                if self.is_on_brokers { "; tidemark.http.enable may be false" } else { "" }
            )),
            (_, Ok(ErrorBody { message, .. })) if message.contains("tidemark.schema.registry.enable") => {
                RegistryError::Unavailable(message.trim_end_matches('.').to_owned())
            }
            (_, Ok(ErrorBody { error_code, message })) => {
                RegistryError::Rejected { code: error_code, message }
            }
            (_, Err(_)) => {
                let text: String =
                    String::from_utf8_lossy(&body).trim().chars().take(QUOTED_CHARS_MAX).collect();
                RegistryError::Rejected {
                    code: status.into(),
                    message: format!("{endpoint} responded: {text}"),
                }
            }
        })
    }

    async fn authorization(&self, endpoint: &HttpEndpoint) -> Result<Option<Secret>, RegistryError> {
        match &self.login {
            Login::None => Ok(None),
            Login::Header(value) => Ok(Some(value.clone())),
            Login::Kafka { security, is_explicit: false }
                if endpoint.is_exposed() && matches!(security.mechanism(), Some(SaslMechanism::Scram(_))) =>
            {
                Err(RegistryError::Failed(format!(
                    "a request to {endpoint} would contain the SCRAM password without TLS: use SASL_SSL, or allow that \
                     with basic.auth.credentials.source=SASL_INHERIT in --command-config"
                )))
            }
            Login::Kafka { security, .. } => security
                .http_authorization(&self.rt)
                .await
                .map_err(|error| RegistryError::Failed(error.to_string())),
        }
    }

    fn parse<T: DeserializeOwned>(&self, body: &[u8]) -> Result<T, RegistryError> {
        serde_json::from_slice(if body.is_empty() { b"null" } else { body }).map_err(|error| {
            RegistryError::Failed(format!(
                "the response of {} is not that of a schema registry: {error}",
                self.endpoints[0]
            ))
        })
    }
}
