//! TLS for listeners and clients, from Kafka's settings and keystores. rustls implements the protocol.
//!
//! ```text
//! settings.rs     Kafka's ssl.* settings
//! store/          reads PEM, PKCS12 and JKS stores, whatever their declared type
//! identity.rs     a private key with its certificate chain
//! verify/         verifies the peer's certificate
//! acceptor.rs     the server side, and the checks before a rotation
//! connector.rs    the client side
//! handshake.rs    runs a handshake within a byte limit
//! session.rs      encrypts and decrypts after the handshake
//! record_limit.rs the records that a TLS 1.2 connection may send
//! stream.rs       a stream that is either plain or TLS
//! name.rs         distinguished names as Java prints them
//! authority.rs    a certificate authority for local clusters
//! ```
//!
//! Files and the wall clock come from the runtime. Randomness comes from ring, so the simulator does not run
//! TLS. Sessions are never resumed: each connection is verified against the current stores and the current
//! time.

mod acceptor;
mod authority;
mod certificate;
mod clock;
mod connector;
mod der;
mod handshake;
mod handshake_error;
mod identity;
mod name;
mod record_limit;
mod session;
mod settings;
mod store;
mod stream;
mod verify;

pub use acceptor::{Acceptor, ClientCertificate, RotationError};
pub use authority::{Authority, IssueError, Issued};
pub use connector::Connector;
pub use handshake::is_tls_record;
pub use handshake_error::HandshakeError;
pub use session::{TlsReader, TlsStream, TlsWriter};
pub use settings::{ClientAuth, SettingsError, TlsSettings};
pub use store::LoadError;
pub use stream::{MaybeTls, Reader, Writer};

#[cfg(test)]
#[path = "fixtures_test.rs"]
mod fixtures;
