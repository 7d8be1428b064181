//! Why a keystore or truststore cannot be loaded. No message contains a password or any of a store's bytes.

use crate::settings::Source;
use std::{fmt, io};

/// A store that cannot be loaded. The message names the setting, the file and the cause.
#[derive(Debug, thiserror::Error)]
pub struct LoadError {
    setting: &'static str,
    path: Option<String>,
    cause: StoreError,
}

impl fmt::Display for LoadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.path {
            Some(path) if may_be_key(path) => {
                write!(
                    f,
                    "{} (hidden, because it looks like a key and not a path): {}",
                    self.setting, self.cause
                )
            }
            Some(path) => write!(f, "{} ({}): {}", self.setting, path.escape_debug(), self.cause),
            None => write!(f, "{}: {}", self.setting, self.cause),
        }
    }
}

/// Whether a path is the base64 text of a key or store. The shortest key has 64 characters.
fn may_be_key(path: &str) -> bool {
    let is_base64 =
        |byte: u8| byte.is_ascii_alphanumeric() || byte.is_ascii_whitespace() || b"+/=\\".contains(&byte);
    // A JKS store begins with these characters.
    let is_absolute = path.starts_with('/') && !path.starts_with("/u3+7Q");
    path.contains("PRIVATE KEY") || (path.len() >= 64 && !is_absolute && path.bytes().all(is_base64))
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum StoreError {
    #[error("cannot read the file: {0}")]
    Read(io::Error),
    #[error("the file is empty")]
    Empty,
    #[error("not a PEM, PKCS12 or JKS store")]
    UnknownFormat,
    #[error("JCEKS is not supported; convert it with `keytool -importkeystore -deststoretype PKCS12`")]
    Jceks,
    #[error("the {0} is truncated or corrupt")]
    Corrupt(&'static str),
    #[error("{0} is wrong, or the store is corrupt")]
    WrongPassword(&'static str),
    #[error("it is encrypted, and {0} is not set")]
    MissingPassword(&'static str),
    #[error("the key's encryption is not supported; convert it with `openssl pkcs8 -topk8 -v2 aes256`")]
    KeyEncryption,
    #[error(
        "not a PKCS12 store with supported encryption; if it is PKCS12, write it again with `keytool \
         -importkeystore -deststoretype PKCS12`"
    )]
    Pkcs12Encoding,
    #[error("it is corrupt, or its password takes more than {0} iterations")]
    Iterations(u64),
    #[error("it contains no private key")]
    NoKey,
    #[error(
        "it contains no certificate; convert PKCS#7 with `openssl pkcs7 -print_certs`, and a TRUSTED \
         CERTIFICATE with `openssl x509`"
    )]
    NoCertificate,
    #[error(
        "the private key has no certificate; add it to the store, or set ssl.keystore.certificate.chain or \
         ssl.certificate.location"
    )]
    NoChain,
    #[error("the private key does not match the certificate")]
    KeyMismatch,
    #[error(
        "{0} is not supported; reissue the certificate with an RSA key of 2048 to 8192 bits or an EC key on \
         P-256, P-384 or P-521 (`keytool -genkeypair -keyalg RSA -keysize 2048`, `openssl req -newkey rsa:2048`)"
    )]
    UnsupportedKey(String),
    #[error("the certificate {subject:?} expired on {date}")]
    Expired { subject: String, date: String },
    #[error(
        "a TLS listener needs a keystore; set it, or ssl.keystore.key and ssl.keystore.certificate.chain"
    )]
    NoKeystore,
    #[error("it is not set, and the system has no CA bundle")]
    NoSystemBundle,
    #[error(
        "ssl.client.auth needs a truststore with the clients' CA; to accept certificates from every public \
         CA, name the system's bundle"
    )]
    NoClientTruststore,
}

impl StoreError {
    pub fn at(self, source: &Source) -> LoadError {
        match source {
            Source::File { setting, path } => LoadError { setting, path: Some(path.clone()), cause: self },
            Source::Inline { setting, .. } => self.of(setting),
        }
    }

    pub fn of(self, setting: &'static str) -> LoadError {
        LoadError { setting, path: None, cause: self }
    }
}
