//! Creates the key and the certificate of the brokers that have a TLS listener.

use super::run::output;
use crate::Outcome;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The brokers' key and certificate.
pub(super) fn keystore(dir: &Path) -> PathBuf {
    dir.join("key.pem")
}

/// The certificate that the clients trust.
pub(super) fn certificate(dir: &Path) -> PathBuf {
    dir.join("certificate.pem")
}

/// Writes [`keystore`] and [`certificate`].
pub(super) fn create(dir: &Path) -> Outcome {
    let (key, mut openssl) = (keystore(dir), Command::new("openssl"));
    openssl.args("req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=bench".split(' '));
    openssl.args(["-addext", "subjectAltName=IP:127.0.0.1", "-keyout"]).arg(&key);
    let pem = output(&mut openssl)?;
    let written = fs::read_to_string(&key)
        .and_then(|key_pem| fs::write(&key, key_pem + &pem))
        .and_then(|()| fs::write(certificate(dir), &pem));
    written.map_err(|why| format!("{}: {why}", dir.display()))
}
