//! Connects [`Trust`] to rustls, and verifies the peer's signature of the handshake.

use super::{Role, Trust, host, v1};
use crate::certificate::Certificate;
use crate::der;
use crate::settings::{ClientAuth, TlsSettings};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{verify_tls12_signature, verify_tls13_signature, verify_tls13_signature_with_raw_key};
use rustls::pki_types::{CertificateDer, ServerName, SubjectPublicKeyInfoDer, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{
    CertificateError, DigitallySignedStruct, DistinguishedName, Error, PeerMisbehaved, SignatureScheme,
};

type Signed = Result<HandshakeSignatureValid, Error>;

/// Verifies servers for a client, or clients for a listener.
#[derive(Debug)]
pub(crate) struct PeerVerifier {
    pub trust: Trust,
    verify_host: bool,
    client_auth: ClientAuth,
}

impl PeerVerifier {
    pub fn new(trust: Trust, settings: &TlsSettings) -> PeerVerifier {
        PeerVerifier { trust, verify_host: settings.verify_host, client_auth: settings.client_auth }
    }

    fn tls12(&self, message: &[u8], leaf: &CertificateDer, signed: &DigitallySignedStruct) -> Signed {
        let certificate = Certificate::parse(leaf)?;
        if !certificate.is_v1() {
            return verify_tls12_signature(message, leaf, signed, &self.trust.algorithms);
        }
        let mapped = self.trust.algorithms.mapping.iter().find(|(scheme, _)| *scheme == signed.scheme);
        let (_, algorithms) = mapped.ok_or(PeerMisbehaved::SignedHandshakeWithUnadvertisedSigScheme)?;
        let key = der::nth(certificate.x509.public_key().raw, 0).ok_or(CertificateError::BadEncoding)?;
        v1::verify_signature(algorithms, key, message, signed.signature())?;
        Ok(HandshakeSignatureValid::assertion())
    }

    fn tls13(&self, message: &[u8], leaf: &CertificateDer, signed: &DigitallySignedStruct) -> Signed {
        let certificate = Certificate::parse(leaf)?;
        if !certificate.is_v1() {
            return verify_tls13_signature(message, leaf, signed, &self.trust.algorithms);
        }
        let key = SubjectPublicKeyInfoDer::from(certificate.x509.public_key().raw);
        verify_tls13_signature_with_raw_key(message, &key, signed, &self.trust.algorithms)
    }
}

impl ServerCertVerifier for PeerVerifier {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        self.trust.verify(Role::Server, leaf, intermediates, now)?;
        if self.verify_host {
            host::verify(&self.trust, leaf, intermediates, host)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Signed {
        self.tls12(message, leaf, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Signed {
        self.tls13(message, leaf, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.trust.algorithms.supported_schemes()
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
        self.trust.verify(Role::Client, leaf, intermediates, now).map(|()| ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Signed {
        self.tls12(message, leaf, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Signed {
        self.tls13(message, leaf, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.trust.algorithms.supported_schemes()
    }
}
