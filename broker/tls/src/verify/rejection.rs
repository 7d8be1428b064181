//! Why a peer's chain is rejected: the certificate, the cause and the remedy.

use super::Role;
use crate::clock::display;
use rustls::CertificateError;
use rustls::pki_types::UnixTime;
use std::fmt;

/// The limit on the characters of one name that a message quotes.
const QUOTED_CHARS_MAX: usize = 200;

/// Text from a certificate in a form that is safe to log: shortened, escaped and in quotes.
pub(super) fn quote(text: &str) -> String {
    format!("{:?}", text.chars().take(QUOTED_CHARS_MAX).collect::<String>())
}

/// What is wrong with one certificate. Each message continues a sentence about it, and each string is
/// already safe to log.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Defect {
    #[error("is malformed: it is not X.509 in DER")]
    Malformed,
    #[error("has a malformed extension; `openssl x509 -text` shows which")]
    MalformedExtension,
    /// With OpenSSL's words for the cause.
    #[error("is invalid: {0}")]
    Invalid(String),
    #[error("comes with more than {0} certificates; remove the unused ones from the keystore")]
    TooManyCertificates(usize),
    #[error("is from an unknown CA, {0}; add the CA to the truststore (ssl.truststore.location)")]
    UnknownIssuer(String),
    #[error(
        "is from an unknown CA with the name of a trusted one: its signature or its authorityKeyIdentifier does not \
         fit the truststore's {0}"
    )]
    OtherIssuer(String),
    #[error("has an invalid signature: it is from an unknown CA with the name {0}, or it was changed")]
    BadSignature(String),
    #[error("has a key that does not match the invalid signature of the handshake")]
    BadHandshakeSignature,
    #[error(
        "is signed with {0}, which is not supported; reissue it with SHA-256 (`openssl x509 -sha256`) from a CA \
         with an RSA or P-256 key"
    )]
    UnsupportedSignature(String),
    #[error("has {0}, which is not supported; reissue it with a P-256 key or an RSA key of 2048 bits")]
    UnsupportedKey(String),
    #[error("expired on {}", display(*.0))]
    Expired(UnixTime),
    #[error("is not valid before {}; check the clocks", display(*.0))]
    NotYetValid(UnixTime),
    #[error("is not a CA; reissue it with basicConstraints=CA:TRUE")]
    NotCa,
    #[error("is X.509 v1, so it is not a CA; reissue it with basicConstraints=CA:TRUE")]
    V1Issuer,
    #[error("may not issue certificates: its keyUsage lacks keyCertSign")]
    NoCertSign,
    #[error("has more CAs below it than the path length in its basicConstraints allows")]
    PathLength,
    #[error("has an unknown critical extension; reissue it with that extension not critical")]
    CriticalExtension,
    #[error("is not for a TLS {role}: its {extension} lacks {needed}")]
    Purpose { role: Role, extension: &'static str, needed: &'static str },
    #[error("has a name that the name constraints of its CAs do not allow ({0})")]
    NameConstraints(&'static str),
    #[error("is used for the name {name}, which the name constraints of {ca} do not allow")]
    NameOutsideConstraints { name: String, ca: String },
    #[error("lacks a policy that all certificates of its chain have, which policyConstraints requires")]
    Policy,
    #[error(
        "is not valid for the host {host}, only for [{}]; connect by one of those names, or reissue it with \
         {host} as a subjectAltName",
        .presented.join(", ")
    )]
    Host { host: String, presented: Vec<String> },
}

/// A defect, and the certificate that has it.
#[derive(Clone, Debug)]
pub(crate) struct Rejection {
    /// The quoted subject of the peer's own certificate, if that is readable.
    pub peer: Option<String>,
    /// The quoted subject of the certificate with the defect, if that is another one.
    pub other: Option<String>,
    pub defect: Defect,
}

impl Rejection {
    /// The error from which rustls chooses the alert for the peer.
    pub fn alert(&self) -> rustls::Error {
        rustls::Error::from(match self.defect {
            Defect::UnknownIssuer(_) | Defect::OtherIssuer(_) => CertificateError::UnknownIssuer,
            Defect::Expired(_) => CertificateError::Expired,
            Defect::NotYetValid(_) => CertificateError::NotValidYet,
            Defect::BadSignature(_) | Defect::BadHandshakeSignature => CertificateError::BadSignature,
            Defect::Purpose { .. } => CertificateError::InvalidPurpose,
            Defect::Host { .. } => CertificateError::NotValidForName,
            _ => CertificateError::BadEncoding,
        })
    }
}

impl From<Defect> for Rejection {
    fn from(defect: Defect) -> Rejection {
        Rejection { peer: None, other: None, defect }
    }
}

/// Continues "the client's certificate".
impl fmt::Display for Rejection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(peer) = &self.peer {
            write!(f, "{peer} ")?;
        }
        if let Some(other) = &self.other {
            write!(f, "is invalid, because {other} in its chain ")?;
        }
        self.defect.fmt(f)
    }
}
