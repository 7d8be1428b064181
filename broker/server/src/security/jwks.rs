//! The keys with which a listener verifies OAUTHBEARER tokens, and the task that keeps them current.
//!
//! The task reads the JWKS periodically, and when a token names an unknown key. Any client can send such a
//! token, so those reads are rate-limited. A failed read keeps the previous keys, but a valid JWKS without a
//! usable key withdraws them.

use client::http::HttpEndpoint;
use model::config::{ListenerSecurity, OAuthBearerSettings};
use model::time::Duration;
use runtime::Runtime;
use sasl::{JaasConfig, Jwks, JwtError, JwtRules, LoginModule, ValidJwt};
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::{mpsc, oneshot};
use tracing::warn;

/// Maximum size of a JWKS document.
const DOCUMENT_BYTES_MAX: usize = 1 << 20;
/// Timeout of one read.
const READ_TIMEOUT: Duration = Duration::from_secs(5);
/// Minimum interval between two reads for unknown keys, and the backoff after a read that gave no key.
const READ_INTERVAL_MIN: Duration = Duration::from_secs(10);
/// Minimum interval between periodic reads, whatever the setting.
const REFRESH_INTERVAL_MIN: Duration = Duration::from_secs(1);
/// Maximum logins that are queued for a read. Further ones wait for a place, within the login's timeout.
const WAITING_MAX: usize = 64;

/// A JWKS, and the number of changes that have led to it.
#[derive(Default)]
struct Keys {
    jwks: Jwks,
    version: u64,
}

/// Validates the bearer tokens of one listener.
pub struct BearerTokens {
    rules: JwtRules,
    keys: Arc<Snapshot<Keys>>,
    refreshes: mpsc::Sender<oneshot::Sender<()>>,
}

impl BearerTokens {
    /// Reads the JWKS. As in Kafka, the `ssl.*` options of the JAAS entry apply to an `https:` URL.
    pub(super) async fn load<R: Runtime>(
        rt: &R,
        security: &ListenerSecurity,
        settings: OAuthBearerSettings,
        jaas: &JaasConfig,
    ) -> Result<(BearerTokens, JwksRefresher), String> {
        let failed =
            |why: String| format!("cannot read the JWKS at sasl.oauthbearer.jwks.endpoint.url: {why}");
        let listener = &security.name;
        let option = |name: &str| match name.starts_with("tidemark.") {
            true => security.get(name).map(str::to_owned),
            false => jaas.option(LoginModule::OAuthBearer, name).map(|it| it.expose().clone()),
        };
        let source = match settings.jwks_url.strip_prefix("file:") {
            Some(path) => Source::File(path.strip_prefix("//").unwrap_or(path).to_owned()),
            None => {
                let endpoint = HttpEndpoint::load(rt, &settings.jwks_url, &option).await;
                Source::Http(Box::new(endpoint.map_err(|error| failed(error.for_oauth()))?))
            }
        };
        let (jwks, keys) = (source.read(rt).await.map_err(failed)?, Arc::new(Snapshot::default()));
        let (refreshes, requests) = mpsc::channel(WAITING_MAX);
        let interval = Duration::from_millis(settings.jwks_refresh_ms).max(REFRESH_INTERVAL_MIN);
        for (claim, is_unverified) in
            [("issuer", settings.issuer.is_empty()), ("audience", settings.audiences.is_empty())]
        {
            if is_unverified {
                warn!(listener, "accepting tokens with any {claim}: set sasl.oauthbearer.expected.{claim}");
            }
        }
        let rules = JwtRules {
            issuer: Some(settings.issuer).filter(|issuer| !issuer.is_empty()),
            audiences: Some(settings.audiences).filter(|audiences| !audiences.is_empty()),
            subject_claim: settings.subject_claim,
            clock_skew_ms: i64::from(settings.clock_skew_seconds) * 1000,
        };
        let task =
            JwksRefresher { listener: listener.to_owned(), source, interval, keys: keys.clone(), requests };
        task.publish(jwks);
        Ok((BearerTokens { rules, keys, refreshes }, task))
    }

    /// Checks a token's signature, issuer, audience and times.
    pub fn validate(&self, token: &str, now_ms: i64) -> Result<ValidJwt, JwtError> {
        self.rules.validate(token, &self.keys.load().jwks, now_ms)
    }

    /// A number that changes with the keys.
    pub fn keys_version(&self) -> u64 {
        self.keys.load().version
    }

    /// Reads the JWKS again, unless that was done recently.
    pub async fn refresh(&self) {
        let (reply, done) = oneshot::channel();
        let _ = self.refreshes.send(reply).await.is_ok() && done.await.is_ok();
    }
}

enum Source {
    File(String),
    Http(Box<HttpEndpoint>),
}

impl Source {
    async fn read<R: Runtime>(&self, rt: &R) -> Result<Jwks, String> {
        let parsed = match self {
            Source::File(path) => {
                let document = rt.read_file(path, DOCUMENT_BYTES_MAX).await;
                Jwks::parse(&document.map_err(|error| format!("{path}: {error}"))?)
            }
            Source::Http(endpoint) => {
                let document = endpoint.get(rt, DOCUMENT_BYTES_MAX, rt.now() + READ_TIMEOUT).await;
                Jwks::parse(&document.map_err(|error| error.for_oauth())?)
            }
        };
        parsed.map_err(|error| error.to_string())
    }
}

/// The task that reads one listener's JWKS.
pub(super) struct JwksRefresher {
    listener: String,
    source: Source,
    interval: Duration,
    keys: Arc<Snapshot<Keys>>,
    requests: mpsc::Receiver<oneshot::Sender<()>>,
}

impl JwksRefresher {
    fn publish(&self, jwks: Jwks) {
        let current = self.keys.load();
        if current.version > 0 && current.jwks == jwks {
            return;
        }
        if jwks.key_count() == 0 {
            warn!(
                listener = self.listener,
                "rejecting all tokens: the JWKS has no signature key of the types RSA (2048 to 8192 bits), \
                 P-256, P-384 or Ed25519"
            );
        }
        self.keys.publish(Keys { jwks, version: current.version + 1 });
    }

    /// The time from a successful read to the next periodic one.
    fn next_interval(&self) -> Duration {
        match self.keys.load().jwks.key_count() {
            0 => self.interval.min(READ_INTERVAL_MIN),
            _ => self.interval,
        }
    }

    /// Runs until the listener is dropped.
    pub(super) async fn run<R: Runtime>(mut self, rt: R) {
        let (mut due, mut next_on_request) = (rt.now() + self.next_interval(), rt.now());
        let mut has_failed = false;
        loop {
            // The login that asked continues when its sender is dropped, at the end of the iteration.
            let _waiting = tokio::select! { biased;
                () = rt.sleep_until(due) => None,
                request = self.requests.recv() => match request {
                    Some(_) if rt.now() < next_on_request => continue,
                    Some(reply) => {
                        next_on_request = rt.now() + READ_INTERVAL_MIN;
                        Some(reply)
                    }
                    None => return,
                },
            };
            match self.source.read(&rt).await {
                Ok(keys) => {
                    self.publish(keys);
                    (due, has_failed) = (rt.now() + self.next_interval(), false);
                }
                Err(error) => {
                    if !has_failed {
                        warn!(listener = self.listener, %error, "cannot read the JWKS; keeping the previous keys");
                    }
                    (due, has_failed) = (rt.now() + READ_INTERVAL_MIN, true);
                }
            }
        }
    }
}
