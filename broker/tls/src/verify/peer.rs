//! Connects [`Trust`] to rustls, and verifies the peer's signature of the handshake.

use super::rejection::{Defect, Rejection, quote};
use super::{Host, Role, Trust, public_key};
use crate::certificate::Certificate;
use crate::handshake_error::HandshakeError;
use crate::settings::ClientAuth;
use crate::signature::SCHEMES;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{DigitallySignedStruct, DistinguishedName, Error, PeerMisbehaved, SignatureScheme};
use std::fmt;
use std::sync::Arc;
use sync::Locked;

type Signed = Result<HandshakeSignatureValid, Error>;

/// Verifies the peer of one connection.
pub(crate) struct PeerVerifier {
    trust: Arc<Trust>,
    /// The host that a server's certificate must name.
    host: Option<Host>,
    client_auth: ClientAuth,
    /// The errors of rustls that select a specific alert have no field for a certificate or a cause.
    rejection: Locked<Option<Rejection>>,
}

impl PeerVerifier {
    pub fn of_server(trust: &Arc<Trust>, host: Option<Host>) -> Arc<PeerVerifier> {
        let (trust, rejection) = (trust.clone(), Locked::new(None));
        Arc::new(PeerVerifier { trust, host, client_auth: ClientAuth::None, rejection })
    }

    pub fn of_client(trust: &Arc<Trust>, client_auth: ClientAuth) -> Arc<PeerVerifier> {
        Arc::new(PeerVerifier { trust: trust.clone(), host: None, client_auth, rejection: Locked::new(None) })
    }

    /// Replaces the error of a failed handshake with the rejection that caused it, if there was one.
    pub fn explain(&self, error: HandshakeError) -> HandshakeError {
        match self.rejection.with(Option::take) {
            Some(rejection) => error.caused_by(rejection),
            None => error,
        }
    }

    fn reject(&self, rejection: Rejection) -> Error {
        self.rejection.with(|stored| stored.insert(rejection).alert())
    }

    fn verify_signature(
        &self,
        message: &[u8],
        leaf: &[u8],
        signed: &DigitallySignedStruct,
        is_tls13: bool,
    ) -> Signed {
        let leaf = Certificate::parse(leaf).ok_or_else(|| self.reject(Defect::Malformed.into()))?;
        let reject =
            |defect| self.reject(Rejection { peer: Some(quote(&leaf.subject)), other: None, defect });
        let (key, key_type) = public_key(&leaf).map_err(reject)?;
        let scheme = SCHEMES.iter().find(|it| it.name == signed.scheme && it.suits(key_type, is_tls13));
        let scheme = scheme.ok_or(PeerMisbehaved::SignedHandshakeWithUnadvertisedSigScheme)?;
        if !scheme.verify(&key, message, signed.signature()).unwrap_or(false) {
            return Err(reject(Defect::BadHandshakeSignature));
        }
        Ok(HandshakeSignatureValid::assertion())
    }
}

impl fmt::Debug for PeerVerifier {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PeerVerifier").field("host", &self.host).finish_non_exhaustive()
    }
}

impl ServerCertVerifier for PeerVerifier {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let verified = self.trust.verify(Role::Server, leaf, intermediates, self.host.as_ref(), now);
        verified.map(|()| ServerCertVerified::assertion()).map_err(|rejection| self.reject(rejection))
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Signed {
        self.verify_signature(message, leaf, signed, false)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Signed {
        self.verify_signature(message, leaf, signed, true)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        SCHEMES.map(|scheme| scheme.name).to_vec()
    }
}

impl ClientCertVerifier for PeerVerifier {
    fn offer_client_auth(&self) -> bool {
        self.client_auth != ClientAuth::None
    }

    fn client_auth_mandatory(&self) -> bool {
        self.client_auth == ClientAuth::Required
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &self.trust.issuer_names
    }

    fn verify_client_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        let verified = self.trust.verify(Role::Client, leaf, intermediates, None, now);
        verified.map(|()| ClientCertVerified::assertion()).map_err(|rejection| self.reject(rejection))
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Signed {
        self.verify_signature(message, leaf, signed, false)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Signed {
        self.verify_signature(message, leaf, signed, true)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        SCHEMES.map(|scheme| scheme.name).to_vec()
    }
}
