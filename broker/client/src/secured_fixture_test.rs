//! A mock broker with TLS and SASL/PLAIN, which closes a connection whose session has expired, as Kafka does.

use crate::mock_runtime::{self, MockRuntime, Pipe};
use crate::{Security, SecurityConfigError};
use model::time::Duration;
use protocol::messages::metadata::MetadataResponse;
use protocol::messages::sasl_authenticate::SaslAuthenticateResponse;
use protocol::messages::sasl_handshake::SaslHandshakeResponse;
use protocol::{ApiKey, ErrorCode, RequestHeader};
use runtime::Runtime;
use std::sync::Arc;
use sync::{Counter, Snapshot};
use tls::{Acceptor, Authority, MaybeTls, TlsSettings};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

pub(crate) const ADDRESS: &str = "10.0.0.1:9093";
/// The time that the broker takes for each request after the login.
pub(crate) const REQUEST_TIME: Duration = Duration::from_millis(10);

#[derive(Default)]
pub(crate) struct MockBroker {
    pub(crate) tls: Option<Acceptor>,
    pub(crate) session_ms: i64,
    /// Whether the password has been changed, so that all logins fail.
    pub(crate) revoked: Snapshot<bool>,
    pub(crate) logins: Counter,
}

impl MockBroker {
    /// Listens at [`ADDRESS`]. The only user is `alice`, with the password `secret`.
    pub(crate) fn start(self, rt: &MockRuntime) -> Arc<MockBroker> {
        let (broker, mut streams) = (Arc::new(self), rt.accept_at(ADDRESS));
        let (shared, runtime) = (broker.clone(), rt.clone());
        rt.spawn_detached("acceptor", async move {
            while let Some(stream) = streams.recv().await {
                let (broker, rt) = (shared.clone(), runtime.clone());
                runtime.spawn_detached("connection", async move { _ = broker.serve(&rt, stream).await });
            }
        });
        broker
    }

    async fn serve(&self, rt: &MockRuntime, stream: Pipe) -> Option<()> {
        let mut stream = match &self.tls {
            Some(tls) => tls.accept(rt, stream).await.ok()?.0,
            None => MaybeTls::Plain(stream),
        };
        let mut logged_in_at = None;
        loop {
            let mut frame = vec![0; stream.read_u32().await.ok()? as usize];
            stream.read_exact(&mut frame).await.ok()?;
            let is_correct = frame.ends_with(b"\0alice\0secret") && !*self.revoked.load();
            let is_plain = frame.ends_with(b"PLAIN");
            let (header, _) = RequestHeader::decode(frame.into()).ok()?;
            let error = |ok: bool, code: ErrorCode| if ok { 0 } else { code as i16 };
            let response = match ApiKey::from_key(header.api_key)? {
                ApiKey::ApiVersions => mock_runtime::api_versions(&header, &[(ApiKey::Metadata, 7)]),
                ApiKey::SaslHandshake => {
                    logged_in_at = None;
                    let error_code = error(is_plain, ErrorCode::UnsupportedSaslMechanism);
                    mock_runtime::respond(
                        &header,
                        &SaslHandshakeResponse { error_code, mechanisms: vec!["PLAIN".into()] },
                    )
                }
                ApiKey::SaslAuthenticate => {
                    self.logins.add(1);
                    logged_in_at = is_correct.then(|| rt.now());
                    let response = SaslAuthenticateResponse {
                        error_code: error(is_correct, ErrorCode::SaslAuthenticationFailed),
                        error_message: (!is_correct).then(|| "Invalid username or password".into()),
                        session_lifetime_ms: self.session_ms,
                        ..Default::default()
                    };
                    mock_runtime::respond(&header, &response)
                }
                _ => {
                    let age_ms = (rt.now() - logged_in_at?).as_millis() as i64;
                    if self.session_ms > 0 && age_ms >= self.session_ms {
                        return None;
                    }
                    rt.sleep_until(rt.now() + REQUEST_TIME).await;
                    mock_runtime::respond(&header, &MetadataResponse::default())
                }
            };
            stream.write_all(&response?.concat()).await.ok()?;
            stream.flush().await.ok()?;
        }
    }
}

/// A lookup in a list of properties.
pub(crate) fn lookup<'a>(pairs: &'a [(&str, &str)]) -> impl Fn(&str) -> Option<String> + Sync + 'a {
    move |name| pairs.iter().find(|(key, _)| *key == name).map(|(_, value)| (*value).to_owned())
}

pub(crate) async fn load(rt: &MockRuntime, pairs: &[(&str, &str)]) -> Result<Security, SecurityConfigError> {
    Security::load(rt, &lookup(pairs)).await
}

/// SASL_PLAINTEXT as `alice` with this password.
pub(crate) async fn alice(rt: &MockRuntime, password: &str) -> Security {
    let pairs = [
        ("security.protocol", "SASL_PLAINTEXT"),
        ("sasl.mechanism", "PLAIN"),
        ("sasl.username", "alice"),
        ("sasl.password", password),
    ];
    load(rt, &pairs).await.unwrap()
}

pub(crate) fn authority(rt: &MockRuntime, name: &str) -> Authority {
    Authority::generate(name, rt.wall_ms(), 10).unwrap()
}

/// TLS for a server with the name `broker`.
pub(crate) async fn acceptor(rt: &MockRuntime, authority: &Authority, client_auth: &str) -> Acceptor {
    let issued = authority.issue("broker", &["broker"]).unwrap();
    let pairs = [
        ("ssl.keystore.type", "PEM"),
        ("ssl.keystore.key", issued.key_pem.expose().as_str()),
        ("ssl.keystore.certificate.chain", issued.certificate_pem.as_str()),
        ("ssl.truststore.type", "PEM"),
        ("ssl.truststore.certificates", authority.certificate_pem()),
        ("ssl.client.auth", client_auth),
    ];
    let settings = TlsSettings::parse(lookup(&pairs)).unwrap();
    Acceptor::load(rt, &settings).await.unwrap()
}
