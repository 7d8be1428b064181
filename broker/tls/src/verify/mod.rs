//! Verifies the peer's certificate against a truststore.
//!
//! webpki verifies the chain, except in two cases that Java accepts and that Kafka's usual recipes produce.
//! The peer's certificate selects the case before any verification, so a chain that webpki has rejected gets
//! no second attempt:
//!
//! * The certificate itself is in the truststore. Only its validity and its purpose are checked.
//! * The certificate is X.509 v1 (`v1.rs`).

mod host;
mod peer;
mod v1;

pub(crate) use peer::PeerVerifier;

use crate::certificate::Certificate;
use crate::settings::ring_provider;
use crate::store::StoreError;
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::crypto::WebPkiSupportedAlgorithms;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::danger::ClientCertVerifier;
use rustls::server::{ParsedCertificate, WebPkiClientVerifier};
use rustls::{CertificateError, DistinguishedName, Error, OtherError, RootCertStore};
use std::sync::Arc;

/// The limit on the issuer names that a listener sends to its clients. With more it sends none, which lets a
/// client choose any certificate. Java rejects handshake messages above 32 KiB.
const ISSUER_NAMES_BYTES_MAX: usize = 16 * 1024;

/// The role of the peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Server,
    Client,
}

/// A reason to reject a certificate for which rustls has no variant.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct Defect(&'static str);

fn defect(reason: &'static str) -> CertificateError {
    CertificateError::Other(OtherError(Arc::new(Defect(reason))))
}

/// The certificates of a truststore.
#[derive(Debug)]
pub(crate) struct Trust {
    certificates: Vec<CertificateDer<'static>>,
    /// The CAs among them. A client whose own certificate is trusted must not be able to issue others.
    roots: Arc<RootCertStore>,
    /// `None` if there are no roots.
    client_verifier: Option<Arc<dyn ClientCertVerifier>>,
    issuer_names: Vec<DistinguishedName>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl Trust {
    pub fn new(certificates: Vec<CertificateDer<'static>>) -> Result<Trust, StoreError> {
        if certificates.is_empty() {
            return Err(StoreError::NoCertificate);
        }
        let (mut roots, mut issuer_names) = (RootCertStore::empty(), Vec::new());
        for der in &certificates {
            let certificate = Certificate::parse(der).map_err(|_| StoreError::Corrupt("certificate"))?;
            issuer_names.push(DistinguishedName::from(certificate.x509.subject().as_raw().to_vec()));
            // A v1 root cannot say that it is a CA. Java accepts it as one.
            if certificate.may_issue() || (certificate.is_v1() && certificate.is_self_issued()) {
                roots.add_parsable_certificates([der.clone()]);
            }
        }
        if issuer_names.iter().map(|name| name.as_ref().len() + 2).sum::<usize>() > ISSUER_NAMES_BYTES_MAX {
            issuer_names = Vec::new();
        }
        let (roots, provider) = (Arc::new(roots), Arc::new(ring_provider()));
        let algorithms = provider.signature_verification_algorithms;
        let client_verifier =
            WebPkiClientVerifier::builder_with_provider(roots.clone(), provider).build().ok();
        Ok(Trust { certificates, roots, client_verifier, issuer_names, algorithms })
    }

    /// Checks that `leaf` is trusted for `role` at `now`. It does not check the host name.
    pub fn verify(
        &self,
        role: Role,
        leaf: &CertificateDer,
        intermediates: &[CertificateDer],
        now: UnixTime,
    ) -> Result<(), Error> {
        let certificate = Certificate::parse(leaf)?;
        if self.certificates.iter().any(|trusted| trusted.as_ref() == leaf.as_ref()) {
            certificate.check_validity(now)?;
            return Ok(check_purpose(&certificate, role)?);
        }
        if certificate.is_v1() {
            return Ok(v1::verify(self, role, &certificate, intermediates, now)?);
        }
        // webpki rejects these too, but without a remedy.
        if certificate.is_ca() && certificate.is_self_issued() {
            return Err(CertificateError::UnknownIssuer.into());
        }
        if certificate.is_ca() {
            return Err(defect("it is a CA certificate; reissue it with basicConstraints=CA:FALSE").into());
        }
        match (role, &self.client_verifier) {
            (_, None) => Err(CertificateError::UnknownIssuer.into()),
            (Role::Client, Some(verifier)) => verifier.verify_client_cert(leaf, intermediates, now).map(drop),
            (Role::Server, Some(_)) => {
                let parsed = ParsedCertificate::try_from(leaf)?;
                verify_server_cert_signed_by_trust_anchor(
                    &parsed,
                    &self.roots,
                    intermediates,
                    now,
                    self.algorithms.all,
                )
            }
        }
    }
}

/// Checks that the extended key usage, if there is one, allows `role`.
fn check_purpose(certificate: &Certificate, role: Role) -> Result<(), CertificateError> {
    let usage = certificate.x509.extended_key_usage().map_err(|_| CertificateError::BadEncoding)?;
    let allowed = usage.is_none_or(|usage| match role {
        Role::Server => usage.value.server_auth || usage.value.any,
        Role::Client => usage.value.client_auth || usage.value.any,
    });
    if allowed { Ok(()) } else { Err(CertificateError::InvalidPurpose) }
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;
