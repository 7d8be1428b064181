//! Why a TLS handshake failed, in words that name the cause and the setting to change.

use crate::clock::display;
use crate::verify::Role;
use rustls::{AlertDescription, CertificateError, Error};
use std::{fmt, io};

/// The limit on the names of a certificate that a message quotes.
const NAMES_MAX: usize = 8;

/// A failed handshake, or a fatal TLS error after it. Text from the peer is escaped.
#[derive(Debug, thiserror::Error)]
pub struct HandshakeError {
    peer: Role,
    cause: Cause,
}

#[derive(Debug)]
pub(crate) enum Cause {
    Io(io::Error),
    /// The peer closed the connection without sending anything.
    ClosedAtStart,
    Closed,
    NotTls,
    Http,
    /// The peer sent more than this many bytes.
    TooLarge(usize),
    InvalidHost(String),
    Tls(Error),
}

impl HandshakeError {
    pub(crate) fn new(peer: Role, cause: Cause) -> HandshakeError {
        HandshakeError { peer, cause }
    }

    /// The TLS error that failed a read, if that was the cause.
    pub fn of(error: &io::Error) -> Option<&HandshakeError> {
        error.get_ref()?.downcast_ref()
    }

    /// Whether the connection was closed or broken, rather than rejected by either side.
    pub fn is_disconnect(&self) -> bool {
        matches!(self.cause, Cause::Io(_) | Cause::ClosedAtStart | Cause::Closed)
    }
}

impl fmt::Display for HandshakeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (peer, own) = if self.peer == Role::Client { ("client", "server") } else { ("server", "client") };
        match (&self.cause, self.peer) {
            (Cause::Io(error), _) => write!(f, "the connection failed during the TLS handshake: {error}"),
            (Cause::ClosedAtStart, Role::Client) => f.write_str("the client closed the connection before the TLS handshake"),
            (Cause::ClosedAtStart, Role::Server) => f.write_str(
                "the server closed the connection without a TLS response; its listener may not use TLS (check \
                 security.protocol)",
            ),
            (Cause::Closed, _) => write!(
                f,
                "the {peer} closed the connection during the TLS handshake; it may have rejected the {own}'s certificate"
            ),
            (Cause::NotTls, Role::Client) => f.write_str(
                "the client sent plaintext to a TLS listener; set its security.protocol to SSL or SASL_SSL",
            ),
            (Cause::NotTls, Role::Server) => {
                f.write_str("the server responded in plaintext; its listener does not use TLS (check security.protocol)")
            }
            (Cause::Http, _) => f.write_str("the client sent plaintext HTTP to a TLS listener; use https://"),
            (Cause::TooLarge(bytes), _) => write!(f, "the {peer}'s TLS handshake is larger than {bytes} bytes"),
            (Cause::InvalidHost(host), _) => write!(f, "{host:?} is not a host name or address that a certificate can have"),
            (Cause::Tls(Error::InvalidCertificate(error)), _) => {
                write!(f, "the {peer}'s certificate {}", certificate_problem(error, peer))
            }
            (Cause::Tls(Error::NoCertificatesPresented), Role::Client) => f.write_str(
                "the client sent no certificate, but ssl.client.auth is required; its keystore is missing or is \
                 not from a CA in this truststore",
            ),
            (Cause::Tls(Error::AlertReceived(alert)), _) => {
                write!(f, "the {peer} {} (TLS alert {alert:?})", alert_meaning(*alert, own))
            }
            (Cause::Tls(Error::PeerIncompatible(reason)), _) => write!(
                f,
                "the {peer} has no TLS version, cipher suite or key type in common with the {own} ({reason:?}); \
                 check ssl.enabled.protocols and ssl.cipher.suites"
            ),
            (Cause::Tls(error), _) => write!(f, "TLS with the {peer} failed: {error}"),
        }
    }
}

fn certificate_problem(error: &CertificateError, peer: &str) -> String {
    use CertificateError::*;
    match error {
        ExpiredContext { not_after, .. } => format!("or its issuer's expired on {}", display(*not_after)),
        NotValidYetContext { not_before, .. } => format!("is not valid before {}; check the clocks", display(*not_before)),
        UnknownIssuer => "is from an unknown CA; add the CA to the truststore (ssl.truststore.location)".to_owned(),
        NotValidForNameContext { expected, presented } => format!(
            "is not valid for the host {host}, only for {:?}; connect by one of those names, or reissue it with \
             {host} as a subjectAltName",
            &presented[..presented.len().min(NAMES_MAX)],
            host = expected.to_str(),
        ),
        InvalidPurpose | InvalidPurposeContext { .. } => {
            format!("is not for a TLS {peer}; reissue it with extendedKeyUsage=serverAuth,clientAuth")
        }
        BadSignature | UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => {
            "has an invalid signature: it is from an unknown CA with the name of a trusted one, or a key in its \
             chain is not supported (RSA below 2048 bits, P-521)"
                .to_owned()
        }
        UnsupportedSignatureAlgorithmContext { .. } => {
            "is signed with an unsupported algorithm, such as SHA-1 or DSA; reissue it with SHA-256 (`openssl \
             x509 -sha256`) from a CA with an RSA, P-256 or P-384 key"
                .to_owned()
        }
        BadEncoding => "is malformed".to_owned(),
        Other(reason) => format!("is invalid: {reason}"),
        other => format!("is invalid: {other}"),
    }
}

fn alert_meaning(alert: AlertDescription, own: &str) -> String {
    use AlertDescription::*;
    match alert {
        CertificateExpired => format!("reports that the {own}'s certificate has expired or is not valid yet"),
        UnknownCA => format!("rejected the {own}'s certificate, which is from an unknown CA; add the CA to its truststore"),
        CertificateRequired => "requires a client certificate; set ssl.keystore.location".to_owned(),
        BadCertificate | CertificateUnknown | UnsupportedCertificate | DecryptError if own == "server" => {
            "rejected the server's certificate; it may not trust the CA, or the certificate may not name the host"
                .to_owned()
        }
        BadCertificate | CertificateUnknown | UnsupportedCertificate | DecryptError => {
            "rejected the client's certificate, or requires one".to_owned()
        }
        ProtocolVersion => "supports none of the enabled TLS versions; check ssl.enabled.protocols".to_owned(),
        HandshakeFailure | InsufficientSecurity => {
            "rejected the handshake; check ssl.cipher.suites, ssl.enabled.protocols and the keystore".to_owned()
        }
        _ => "ended the connection".to_owned(),
    }
}
