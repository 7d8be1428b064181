//! Verifies the peer's certificate against a truststore. OpenSSL builds and validates the path. The rules
//! here make its result that of Java 17's default trust manager for the certificates that users have.
//! `docs/operate/tls.md` lists the differences, and `java_test.rs` compares the two.
//!
//! ```text
//! path.rs         the path to a trusted certificate
//! host.rs         the server's host name, and the common name
//! rejection.rs    the cause and the remedy of a rejection
//! peer.rs         the verifier of one connection, for rustls
//! ```

mod host;
mod path;
mod peer;
mod rejection;

pub(crate) use host::Host;
pub(crate) use peer::PeerVerifier;
pub(crate) use rejection::Rejection;

use crate::certificate::Certificate;
use crate::der::{self, BIT_STRING};
use crate::signature::KeyType;
use crate::store::StoreError;
use openssl::pkey::{PKey, Public};
use openssl::x509::{X509, X509ExtendedKeyUsage as Purposes, X509KeyUsage};
use rejection::{Defect, quote};
use rustls::DistinguishedName;
use rustls::pki_types::{CertificateDer, UnixTime};
use std::fmt;

/// The limit on the issuer names that a listener sends to its clients. With more it sends none, which lets a
/// client choose any certificate. Java rejects handshake messages above 32 KiB.
const ISSUER_NAMES_BYTES_MAX: usize = 16 * 1024;

/// Java's limit on the certificates that a peer sends.
const CERTIFICATES_MAX: usize = 10;

const NETSCAPE_TYPE: &str = "2.16.840.1.113730.1.1";

/// The role of the peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Server,
    Client,
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if *self == Role::Client { "client" } else { "server" })
    }
}

/// The certificates of a truststore.
#[derive(Debug)]
pub(crate) struct Trust {
    certificates: Vec<Certificate>,
    issuer_names: Vec<DistinguishedName>,
}

impl Trust {
    pub fn new(store: Vec<CertificateDer<'static>>) -> Result<Trust, StoreError> {
        if store.is_empty() {
            return Err(StoreError::NoCertificate);
        }
        // One certificate that breaks the rules of X.509 must not make a whole CA bundle unusable.
        let certificates: Vec<_> = store.iter().filter_map(|der| Certificate::parse(der)).collect();
        if certificates.is_empty() || store.iter().any(|der| X509::from_der(der).is_err()) {
            return Err(StoreError::Corrupt("certificate"));
        }
        let mut issuer_names: Vec<DistinguishedName> =
            certificates.iter().map(|certificate| certificate.encoded_subject().into()).collect();
        if issuer_names.iter().map(|name| name.as_ref().len() + 2).sum::<usize>() > ISSUER_NAMES_BYTES_MAX {
            issuer_names = Vec::new();
        }
        Ok(Trust { certificates, issuer_names })
    }

    /// Checks that `leaf` is trusted for `role` at `now`, and that it names `host` if there is one.
    pub fn verify(
        &self,
        role: Role,
        leaf: &[u8],
        others: &[CertificateDer],
        host: Option<&Host>,
        now: UnixTime,
    ) -> Result<(), Rejection> {
        let leaf = Certificate::parse(leaf).ok_or(Defect::Malformed)?;
        let verify = || {
            let others = parse_others(others)?;
            public_key(&leaf)?;
            if self.certificates.iter().any(|trusted| trusted.x509 == leaf.x509) {
                // Java checks nothing else about it either, not even its purpose.
                check_validity(&leaf, now)?;
            } else {
                let cas = path::validate(&self.certificates, &leaf, &others, now)?;
                check_purpose(&leaf, role)?;
                host::check_constraints(&leaf, &cas, host)?;
            }
            Ok(host.map_or(Ok(()), |host| host::verify(&leaf, host))?)
        };
        verify().map_err(|rejection| Rejection { peer: Some(quote(&leaf.subject)), ..rejection })
    }
}

/// As in Java, a malformed certificate fails the handshake even if no path needs it.
fn parse_others(others: &[CertificateDer]) -> Result<Vec<Certificate>, Rejection> {
    if others.len() >= CERTIFICATES_MAX {
        return Err(Defect::TooManyCertificates(CERTIFICATES_MAX).into());
    }
    let malformed =
        |at: usize| Rejection { other: Some(format!("certificate {}", at + 2)), ..Defect::Malformed.into() };
    others.iter().enumerate().map(|(at, der)| Certificate::parse(der).ok_or_else(|| malformed(at))).collect()
}

fn public_key(certificate: &Certificate) -> Result<(PKey<Public>, KeyType), Defect> {
    let key =
        certificate.x509.public_key().map_err(|_| Defect::UnsupportedKey("an unreadable key".to_owned()))?;
    KeyType::of(&key).map(|key_type| (key, key_type)).map_err(Defect::UnsupportedKey)
}

fn check_validity(certificate: &Certificate, now: UnixTime) -> Result<(), Defect> {
    if now < certificate.not_before {
        return Err(Defect::NotYetValid(certificate.not_before));
    }
    if now > certificate.not_after {
        return Err(Defect::Expired(certificate.not_after));
    }
    Ok(())
}

/// Checks that each usage extension of the peer's own certificate allows `role`. With the supported cipher
/// suites, both roles sign. OpenSSL's own check rejects anyExtendedKeyUsage, and applies to the CAs too.
fn check_purpose(leaf: &Certificate, role: Role) -> Result<(), Defect> {
    let (purposes, purpose, netscape_bit, netscape_type) = match role {
        Role::Client => (Purposes::SSL_CLIENT, "clientAuth", 0x80, "client"),
        Role::Server => (Purposes::SSL_SERVER | Purposes::SGC, "serverAuth", 0x40, "server"),
    };
    let lacks = |extension, needed| Err(Defect::Purpose { role, extension, needed });
    if leaf.x509.key_usage().is_some_and(|usage| !usage.contains(X509KeyUsage::DIGITAL_SIGNATURE)) {
        return lacks("keyUsage", "digitalSignature");
    }
    if leaf.x509.extended_key_usage().is_some_and(|usage| !usage.intersects(purposes | Purposes::ANYEKU)) {
        return lacks("extendedKeyUsage", purpose);
    }
    match leaf.extensions.get(NETSCAPE_TYPE).map(|value| der::only(value, BIT_STRING)) {
        Some(Some([_, bits, ..])) if bits & netscape_bit != 0 => Ok(()),
        Some(_) => lacks("nsCertType", netscape_type),
        None => Ok(()),
    }
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;

#[cfg(test)]
#[path = "issuer_test.rs"]
mod issuer;

#[cfg(test)]
#[path = "rules_test.rs"]
mod rules;

#[cfg(test)]
#[path = "generator_test.rs"]
mod generator;

#[cfg(test)]
#[path = "java_test.rs"]
mod java;
