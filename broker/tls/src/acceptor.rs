//! The server side of TLS, and the checks before a listener's certificate is replaced.

use crate::certificate::Certificate;
use crate::clock::{Clock, unix_time};
use crate::connector::Connector;
use crate::handshake;
use crate::handshake_error::{Cause, HandshakeError};
use crate::identity::Identity;
use crate::settings::{ClientAuth, TlsSettings};
use crate::socket::BATCH_BYTES;
use crate::store::{Files, LoadError, LoadedFiles, StoreError};
use crate::stream::MaybeTls;
use crate::verify::{PeerVerifier, Role, Trust};
use runtime::{Runtime, Stream};
use rustls::pki_types::CertificateDer;
use rustls::server::NoServerSessionStorage;
use rustls::{CertificateError, ConfigBuilder, ServerConfig, WantsVerifier};
use std::fmt;
use std::future::Future;
use std::sync::Arc;
use tokio_rustls::TlsAcceptor;

/// Accepts TLS connections with one version of a listener's stores. Cheap to clone.
#[derive(Clone)]
pub struct Acceptor(Arc<Loaded>);

struct Loaded {
    /// Each connection completes it with its own verifier.
    builder: ConfigBuilder<ServerConfig, WantsVerifier>,
    trust: Option<Arc<Trust>>,
    client_auth: ClientAuth,
    identity: Identity,
    files: LoadedFiles,
    allow_dn_changes: bool,
    allow_san_changes: bool,
}

/// The certificate with which a client has completed a handshake.
#[derive(Debug)]
pub struct ClientCertificate {
    /// The subject in RFC 2253 form.
    pub subject: String,
    /// The first time at which it has expired, in milliseconds since the Unix epoch.
    pub expired_ms: i64,
    /// Invariant: not empty.
    chain: Vec<CertificateDer<'static>>,
}

impl ClientCertificate {
    /// Returns `None` for an empty chain.
    fn of(chain: Vec<CertificateDer<'static>>) -> Result<Option<ClientCertificate>, CertificateError> {
        let Some(leaf) = chain.first() else { return Ok(None) };
        let Certificate { subject, not_after, .. } =
            Certificate::parse(leaf).ok_or(CertificateError::BadEncoding)?;
        // A certificate is valid throughout its last second.
        let expired_ms = (not_after.as_secs() as i64 + 1) * 1000;
        Ok(Some(ClientCertificate { subject, expired_ms, chain }))
    }
}

/// Why a new certificate may not replace a listener's current one.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RotationError {
    /// The subject is also the node's principal, on which its ACLs depend.
    #[error(
        "the new certificate's subject is {new:?} instead of {old:?}; set ssl.allow.dn.changes=true to allow that"
    )]
    Subject {
        /// The current subject.
        old: String,
        /// The new subject.
        new: String,
    },
    /// Clients may connect by these names.
    #[error(
        "the new certificate lacks the subject alternative names {0:?}; set ssl.allow.san.changes=true to allow that"
    )]
    AlternativeNames(Vec<String>),
}

impl Acceptor {
    /// Reads the stores. A keystore is required.
    pub async fn load<R: Runtime>(rt: &R, settings: &TlsSettings) -> Result<Acceptor, LoadError> {
        Acceptor::load_from(rt, Clock::of(rt), settings).await
    }

    pub(crate) async fn load_from(
        source: &impl Files,
        clock: Clock,
        settings: &TlsSettings,
    ) -> Result<Acceptor, LoadError> {
        let mut files = LoadedFiles::default();
        let identity = files.identity(source, settings, clock.now()).await?;
        let identity = identity.ok_or_else(|| StoreError::NoKeystore.of("ssl.keystore.location"))?;
        let trust = match (settings.client_auth, &settings.truststore) {
            (ClientAuth::None, None) => None,
            (_, None) => return Err(StoreError::NoClientTruststore.of("ssl.truststore.location")),
            (_, Some(_)) => Some(Arc::new(files.trust(source, settings).await?)),
        };
        let builder = ServerConfig::builder_with_details(settings.provider(), Arc::new(clock))
            .with_protocol_versions(&settings.versions())
            .expect("each version has a cipher suite");
        let TlsSettings { client_auth, allow_dn_changes, allow_san_changes, .. } = *settings;
        let loaded =
            Loaded { builder, trust, client_auth, identity, files, allow_dn_changes, allow_san_changes };
        Ok(Acceptor(Arc::new(loaded)))
    }

    fn config(&self, verifier: Option<Arc<PeerVerifier>>) -> Arc<ServerConfig> {
        let builder = match verifier {
            Some(verifier) => self.0.builder.clone().with_client_cert_verifier(verifier),
            None => self.0.builder.clone().with_no_client_auth(),
        };
        let mut config = builder.with_cert_resolver(self.0.identity.resolver());
        config.ignore_client_order = true;
        config.session_storage = Arc::new(NoServerSessionStorage {});
        config.send_tls13_tickets = 0;
        Arc::new(config)
    }

    /// Runs the handshake. Returns the stream, and the client's certificate if it sent one. The caller must
    /// apply a timeout.
    pub async fn accept<R: Runtime>(
        &self,
        rt: &R,
        stream: R::Stream,
    ) -> Result<(MaybeTls<R::Stream>, Option<ClientCertificate>), HandshakeError> {
        // Boxed, so that the task of a plain connection does not grow.
        Box::pin(self.accept_stream(stream, handshake::linger(rt))).await
    }

    pub(crate) async fn accept_stream<S: Stream>(
        &self,
        stream: S,
        linger: impl Future<Output = ()>,
    ) -> Result<(MaybeTls<S>, Option<ClientCertificate>), HandshakeError> {
        let failed = |error| HandshakeError::new(Role::Client, Cause::Tls(error));
        let verifier = self.0.trust.as_ref().map(|trust| PeerVerifier::of_client(trust, self.0.client_auth));
        let acceptor = TlsAcceptor::from(self.config(verifier.clone()));
        let start = |socket| {
            acceptor.accept_with(socket, |it| it.set_buffer_limit(Some(BATCH_BYTES))).into_fallible()
        };
        let stream =
            handshake::run(Role::Client, stream, start, linger).await.map_err(|error| match verifier {
                Some(verifier) => verifier.explain(error),
                None => error,
            })?;
        let certificate = ClientCertificate::of(stream.peer_chain()).map_err(|error| failed(error.into()))?;
        Ok((MaybeTls::Tls(Box::new(stream)), certificate))
    }

    /// Whether this version of the truststore admits the certificate at `wall_ms`.
    pub fn trusts(&self, ClientCertificate { chain, .. }: &ClientCertificate, wall_ms: i64) -> bool {
        let (trust, now) = (self.0.trust.as_ref(), unix_time(wall_ms / 1000));
        trust.is_some_and(|trust| trust.verify(Role::Client, &chain[0], &chain[1..], None, now).is_ok())
    }

    /// Checks that `new` keeps the subject and all subject alternative names, unless its settings allow
    /// changes.
    pub fn check_rotation(&self, new: &Acceptor) -> Result<(), RotationError> {
        let (current, next) = (&self.0.identity, &new.0.identity);
        // Kafka compares the canonical forms too, which ignore case.
        if !new.0.allow_dn_changes && current.subject.to_lowercase() != next.subject.to_lowercase() {
            return Err(RotationError::Subject { old: current.subject.clone(), new: next.subject.clone() });
        }
        let missing: Vec<_> =
            current.alternative_names.difference(&next.alternative_names).cloned().collect();
        if !new.0.allow_san_changes && !missing.is_empty() {
            return Err(RotationError::AlternativeNames(missing));
        }
        Ok(())
    }

    /// Checks that `connector` trusts this listener's certificate at `wall_ms`, apart from its host names.
    pub fn check_trusted_by(&self, connector: &Connector, wall_ms: i64) -> Result<(), HandshakeError> {
        let chain = self.0.identity.chain();
        let verified =
            connector.trust().verify(Role::Server, &chain[0], &chain[1..], None, unix_time(wall_ms / 1000));
        verified
            .map_err(|rejection| HandshakeError::new(Role::Server, Cause::Certificate(Box::new(rejection))))
    }

    /// When the certificate expires, in milliseconds since the Unix epoch.
    pub fn expires_ms(&self) -> i64 {
        self.0.identity.expires.as_secs() as i64 * 1000
    }

    /// The certificate's subject in RFC 2253 form.
    pub fn subject(&self) -> &str {
        &self.0.identity.subject
    }

    /// Whether the contents of a store's file differ from those that were loaded.
    pub async fn files_changed<R: Runtime>(&self, rt: &R) -> Result<bool, LoadError> {
        self.0.files.changed(rt).await
    }
}

impl fmt::Debug for Acceptor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Acceptor").field("subject", &self.subject()).finish_non_exhaustive()
    }
}

#[cfg(test)]
#[path = "acceptor_test.rs"]
mod tests;
