//! TLS for listeners and clients, from Kafka's settings and keystores. rustls implements the protocol, and
//! OpenSSL handles certificates and keys.
//!
//! ```text
//! settings.rs     Kafka's ssl.* settings
//! store/          reads PEM, PKCS12 and JKS stores, whatever their declared type
//! identity.rs     a private key with its certificate chain
//! signature.rs    the supported keys, and the signatures of handshakes
//! verify/         verifies the peer's certificate
//! acceptor.rs     the server side, and the checks before a rotation
//! connector.rs    the client side
//! handshake.rs    runs a handshake within a byte limit
//! session.rs      the two halves of a connection after the handshake
//! socket.rs       reads in batches below tokio-rustls
//! record_limit.rs the records that a TLS 1.2 connection may send
//! stream.rs       a stream that is either plain or TLS
//! name.rs         distinguished names as Java prints them
//! authority.rs    a certificate authority for local clusters
//! libcrypto.rs    the `unsafe` calls of OpenSSL
//! ```
//!
//! Files and the wall clock come from the runtime. Randomness comes from ring and OpenSSL, so the simulator
//! does not run TLS. Sessions are never resumed: each connection is verified against the current stores and
//! the current time.

mod acceptor;
mod authority;
mod certificate;
mod clock;
mod connector;
mod der;
mod handshake;
mod handshake_error;
mod identity;
mod libcrypto;
mod name;
mod record_limit;
mod session;
mod settings;
mod signature;
mod socket;
mod store;
mod stream;
mod verify;

pub use acceptor::{Acceptor, ClientCertificate, RotationError};
pub use authority::{Authority, IssueError, Issued};
pub use clock::Clock;
pub use connector::Connector;
pub use handshake::{LINGER, is_tls_record};
pub use handshake_error::HandshakeError;
pub use settings::{ClientAuth, SettingsError, TlsSettings};
pub use store::{Files, LoadError};
pub use stream::{MaybeTls, Reader, Writer};

#[cfg(test)]
#[path = "fixtures_test.rs"]
mod fixtures;
