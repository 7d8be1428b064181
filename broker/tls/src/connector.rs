//! The client side of TLS, for the command line and for connections between nodes.

use crate::clock::Clock;
use crate::handshake;
use crate::handshake_error::{Cause, HandshakeError};
use crate::settings::TlsSettings;
use crate::socket::BATCH_BYTES;
use crate::store::{Files, LoadError, LoadedFiles};
use crate::stream::MaybeTls;
use crate::verify::{Host, PeerVerifier, Role, Trust};
use runtime::{Runtime, Stream};
use rustls::ClientConfig;
use rustls::client::Resumption;
use rustls::pki_types::ServerName;
use std::fmt;
use std::future::Future;
use std::net::Ipv4Addr;
use std::sync::Arc;
use tokio_rustls::TlsConnector;

/// Opens TLS connections with one version of a client's stores. Cheap to clone.
#[derive(Clone)]
pub struct Connector(Arc<Loaded>);

struct Loaded {
    /// Each connection copies it, and sets its own verifier.
    config: ClientConfig,
    trust: Arc<Trust>,
    verify_host: bool,
    files: LoadedFiles,
}

impl Connector {
    /// Reads the stores. Without a keystore, the client sends no certificate.
    pub async fn load<R: Runtime>(rt: &R, settings: &TlsSettings) -> Result<Connector, LoadError> {
        Connector::load_from(rt, Clock::of(rt), settings).await
    }

    /// Like [`Connector::load`], for a caller that has no whole runtime.
    pub async fn load_from(
        source: &impl Files,
        clock: Clock,
        settings: &TlsSettings,
    ) -> Result<Connector, LoadError> {
        let mut files = LoadedFiles::default();
        let identity = files.identity(source, settings, clock.now()).await?;
        let trust = Arc::new(files.trust(source, settings).await?);
        let builder = ClientConfig::builder_with_details(settings.provider(), Arc::new(clock))
            .with_protocol_versions(&settings.versions())
            .expect("each version has a cipher suite")
            .dangerous()
            .with_custom_certificate_verifier(PeerVerifier::of_server(&trust, None));
        let mut config = match identity {
            Some(identity) => builder.with_client_cert_resolver(identity.resolver()),
            None => builder.with_no_client_auth(),
        };
        config.resumption = Resumption::disabled();
        Ok(Connector(Arc::new(Loaded { config, trust, verify_host: settings.verify_host, files })))
    }

    /// Runs the handshake, and verifies that the server is `host`. The caller must apply a timeout.
    /// `linger` must complete [`LINGER`](crate::LINGER) after it is first polled.
    ///
    /// In TLS 1.3 the client's handshake ends before the server has verified the client's certificate. A
    /// rejection is then the error of the first read: see [`HandshakeError::of`].
    pub async fn connect<S: Stream>(
        &self,
        host: &str,
        stream: S,
        linger: impl Future<Output = ()>,
    ) -> Result<MaybeTls<S>, HandshakeError> {
        let failed = |cause| HandshakeError::new(Role::Server, cause);
        let expected =
            self.0.verify_host.then(|| Host::parse(host).ok_or_else(|| Cause::InvalidHost(host.to_owned())));
        let verifier = PeerVerifier::of_server(&self.0.trust, expected.transpose().map_err(failed)?);
        let mut config = self.0.config.clone();
        config.dangerous().set_certificate_verifier(verifier.clone());
        // rustls needs the name only for SNI, and sends none for an address. It cannot send `kafka.0`.
        let name = ServerName::try_from(host.to_owned()).unwrap_or(Ipv4Addr::UNSPECIFIED.into());
        let connector = TlsConnector::from(Arc::new(config));
        let start = |socket| {
            connector.connect_with(name, socket, |it| it.set_buffer_limit(Some(BATCH_BYTES))).into_fallible()
        };
        let stream = handshake::run(Role::Server, stream, start, linger)
            .await
            .map_err(|error| verifier.explain(error))?;
        Ok(MaybeTls::Tls(Box::new(stream)))
    }

    /// Whether the contents of a store's file differ from those that were loaded.
    pub async fn files_changed<R: Runtime>(&self, rt: &R) -> Result<bool, LoadError> {
        self.0.files.changed(rt).await
    }

    pub(crate) fn trust(&self) -> &Trust {
        &self.0.trust
    }
}

impl fmt::Debug for Connector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Connector").field("verify_host", &self.0.verify_host).finish_non_exhaustive()
    }
}
