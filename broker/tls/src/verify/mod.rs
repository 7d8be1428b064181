//! Verifies the peer's certificate against a truststore, with the result of Java 17's default trust manager.
//! `docs/operate/tls.md` lists what only Java admits, and `java_test.rs` compares the two.
//!
//! ```text
//! parsed.rs, extensions.rs    read a certificate
//! path.rs                     finds and validates the path to a trusted certificate
//! name_constraints.rs         the names that the CAs allow, in the forms of general_name.rs
//! policy.rs                   certificate policies
//! signature.rs                algorithms and keys
//! host.rs                     the server's host name
//! peer.rs                     the verifier of one connection, for rustls
//! ```
//!
//! webpki cannot do this work. It reads neither X.509 v1 nor policies, and its rules for key usage and name
//! constraints differ from Java's in both directions.

mod extensions;
mod general_name;
mod host;
mod name_constraints;
mod parsed;
mod path;
mod peer;
mod policy;
mod rejection;
mod signature;

pub(crate) use host::Host;
pub(crate) use peer::PeerVerifier;
pub(crate) use rejection::Rejection;

use crate::certificate::Certificate;
use crate::der;
use crate::store::StoreError;
use extensions::DIGITAL_SIGNATURE;
use parsed::Parsed;
use path::{Path, Validation};
use rejection::Defect;
use rustls::DistinguishedName;
use rustls::pki_types::{CertificateDer, UnixTime};
use std::fmt;

/// The limit on the issuer names that a listener sends to its clients. With more it sends none, which lets a
/// client choose any certificate. Java rejects handshake messages above 32 KiB.
const ISSUER_NAMES_BYTES_MAX: usize = 16 * 1024;

/// Java's limit on the certificates that a peer sends.
const CERTIFICATES_MAX: usize = 10;

const ANY_PURPOSE: &str = "2.5.29.37.0";
const CLIENT_PURPOSES: &[&str] = &["1.3.6.1.5.5.7.3.2", ANY_PURPOSE];

/// With serverAuth, Java also accepts Microsoft's and Netscape's purposes for server gated cryptography.
const SERVER_PURPOSES: &[&str] =
    &["1.3.6.1.5.5.7.3.1", ANY_PURPOSE, "1.3.6.1.4.1.311.10.3.3", "2.16.840.1.113730.4.1"];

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
    certificates: Vec<Parsed>,
    issuer_names: Vec<DistinguishedName>,
}

impl Trust {
    pub fn new(store: Vec<CertificateDer<'static>>) -> Result<Trust, StoreError> {
        if store.is_empty() {
            return Err(StoreError::NoCertificate);
        }
        let (mut certificates, mut issuer_names) = (Vec::new(), Vec::new());
        for der in &store {
            let certificate = Certificate::parse(der).map_err(|_| StoreError::Corrupt("certificate"))?;
            issuer_names.push(DistinguishedName::from(certificate.x509.subject().as_raw().to_vec()));
            // One certificate that breaks the rules of X.509 must not make a whole CA bundle unusable.
            certificates.extend(Parsed::new(der));
        }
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
        let result = parse_chain(leaf, others).and_then(|chain| {
            let leaf = &chain[0];
            let path = if self.certificates.iter().any(|trusted| trusted.der == leaf.der) {
                // Java checks nothing else about it either, not even its purpose.
                leaf.check_validity(now)?;
                Path { has_name_constraints: false }
            } else {
                let path = Validation::run(&self.certificates, &chain, now, host.is_some())?;
                check_purpose(leaf, role)?;
                path
            };
            signature::Key::parse(&leaf.key)?;
            Ok(host.map_or(Ok(()), |host| host::verify(leaf, &path, host))?)
        });
        result.map_err(|rejection| Rejection { peer: quoted_subject(leaf), ..rejection })
    }
}

/// The subject for a message, also of a certificate that is otherwise malformed.
fn quoted_subject(certificate: &[u8]) -> Option<String> {
    Some(rejection::quote(&Certificate::parse(certificate).ok()?.subject().ok()?))
}

/// As in Java, a malformed certificate fails the handshake even if no path needs it.
fn parse_chain(leaf: &[u8], others: &[CertificateDer]) -> Result<Vec<Parsed>, Rejection> {
    if others.len() >= CERTIFICATES_MAX {
        return Err(Defect::TooManyCertificates(CERTIFICATES_MAX).into());
    }
    let parse = |bytes: &[u8]| {
        let parsed = Parsed::new(bytes)?;
        if let Err(defect @ Defect::Malformed(_)) = signature::Key::parse(&parsed.key) {
            return Err(defect);
        }
        parsed.extensions.malformed_critical.map_or(Ok(parsed), |name| Err(Defect::MalformedExtension(name)))
    };
    let mut chain = vec![parse(leaf)?];
    for other in others {
        chain.push(parse(other).map_err(|defect| {
            let other = quoted_subject(other).unwrap_or_else(|| format!("certificate {}", chain.len() + 1));
            Rejection { peer: None, other: Some(other), defect }
        })?);
    }
    Ok(chain)
}

/// Checks that each usage extension of the peer's own certificate allows `role`. Those of a CA do not limit
/// the purposes of the certificates below it. With the supported cipher suites, both roles sign.
fn check_purpose(leaf: &Parsed, role: Role) -> Result<(), Defect> {
    let (purposes, purpose, netscape_bit, netscape_type) = match role {
        Role::Client => (CLIENT_PURPOSES, "clientAuth", 0x80, "client"),
        Role::Server => (SERVER_PURPOSES, "serverAuth", 0x40, "server"),
    };
    let lacks = |extension, needed| Err(Defect::Purpose { role, extension, needed });
    let extensions = &leaf.extensions;
    if extensions.key_usage.is_some_and(|usage| usage & DIGITAL_SIGNATURE == 0) {
        return lacks("keyUsage", "digitalSignature");
    }
    if extensions
        .purposes
        .as_ref()
        .is_some_and(|ids| !ids.iter().any(|id| purposes.contains(&&*der::dotted(id))))
    {
        return lacks("extendedKeyUsage", purpose);
    }
    if extensions.netscape_type.is_some_and(|bits| bits & netscape_bit == 0) {
        return lacks("nsCertType", netscape_type);
    }
    Ok(())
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
