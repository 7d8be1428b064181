//! Why a TLS handshake failed, in words that name the cause and the setting to change.

use crate::verify::{Rejection, Role};
use rustls::{AlertDescription, Error, PeerMisbehaved};
use std::{fmt, io};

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
    Certificate(Box<Rejection>),
    Tls(Error),
}

impl HandshakeError {
    pub(crate) fn new(peer: Role, cause: Cause) -> HandshakeError {
        HandshakeError { peer, cause }
    }

    pub(crate) fn caused_by(self, rejection: Rejection) -> HandshakeError {
        HandshakeError { cause: Cause::Certificate(Box::new(rejection)), ..self }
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
                "the server closed the connection without a TLS response; it may have stopped, or its listener \
                 may not use TLS (check security.protocol)",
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
            (Cause::Certificate(rejection), _) => write!(f, "the {peer}'s certificate {rejection}"),
            (Cause::Tls(Error::PeerMisbehaved(PeerMisbehaved::ServerNameMustContainOneHostName)), _) => f.write_str(
                "the client's server name (SNI) is not a valid DNS name, for example because its last label is a \
                 number as in kafka.0; connect by another name or by address, and advertise that",
            ),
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
