//! Reads keystores and truststores. The format is recognized by the content, because Java also opens a PKCS12
//! file whose declared type is JKS.

mod error;
mod jks;
mod pem;
mod pkcs12;

pub use error::LoadError;
pub(crate) use error::StoreError;

use crate::certificate::Certificate;
use crate::identity::Identity;
use crate::libcrypto;
use crate::settings::{Source, TlsSettings};
use crate::verify::Trust;
use model::security::Secret;
use openssl::pkey::{PKey, Private};
use ring::digest::{Digest, SHA256, digest};
use rustls::pki_types::{CertificateDer, UnixTime};
use std::future::Future;
use std::io;

/// The size limit of a store. A system's CA bundle has about 200 KiB.
const STORE_BYTES_MAX: usize = 4 << 20;

/// The CA bundles of Debian and Alpine, Red Hat, SUSE, and other systems.
const SYSTEM_BUNDLES: [&str; 4] = [
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/ssl/cert.pem",
];

/// The part of the runtime that loading needs.
pub trait Files: Sync {
    /// See [`runtime::Runtime::read_file`].
    fn read(&self, path: &str, bytes_max: usize) -> impl Future<Output = io::Result<Vec<u8>>> + Send;
}

impl<R: runtime::Runtime> Files for R {
    fn read(&self, path: &str, bytes_max: usize) -> impl Future<Output = io::Result<Vec<u8>>> + Send {
        self.read_file(path, bytes_max)
    }
}

/// A private key, and the certificates that are stored with it.
pub(crate) struct KeyEntry {
    pub key: PKey<Private>,
    pub chain: Vec<CertificateDer<'static>>,
}

#[derive(Default)]
struct Contents {
    keys: Vec<KeyEntry>,
    /// The certificates that the store provides as a truststore.
    certificates: Vec<CertificateDer<'static>>,
}

/// A password and its setting, for errors.
#[derive(Clone, Copy)]
struct Password<'a> {
    setting: &'static str,
    value: Option<&'a str>,
}

impl<'a> Password<'a> {
    fn new(setting: &'static str, value: &'a Option<Secret>) -> Password<'a> {
        Password { setting, value: value.as_ref().map(|secret| secret.expose().as_str()) }
    }

    fn or(self, other: Password<'a>) -> Password<'a> {
        if self.value.is_none() && other.value.is_some() { other } else { self }
    }

    /// The error if this password does not open a store or key.
    fn rejected(self) -> StoreError {
        match self.value {
            Some(_) => StoreError::WrongPassword(self.setting),
            None => StoreError::MissingPassword(self.setting),
        }
    }
}

/// Keys are decoded only if there is a `key_password`, so a truststore needs none.
fn decode(bytes: &[u8], password: Password, key_password: Option<Password>) -> Result<Contents, StoreError> {
    libcrypto::init();
    match bytes {
        [] => Err(StoreError::Empty),
        [0xfe, 0xed, 0xfe, 0xed, ..] => jks::decode(bytes, password, key_password),
        [0xce, 0xce, 0xce, 0xce, ..] => Err(StoreError::Jceks),
        [0x30, 0x80..=0x84, ..] if Certificate::parse(bytes).is_some() => {
            Ok(Contents { keys: Vec::new(), certificates: vec![bytes.to_vec().into()] })
        }
        [0x30, 0x80..=0x84, ..] => {
            pkcs12::decode(bytes, key_password.map_or(password, |key| password.or(key)))
        }
        _ => pem::decode(bytes, key_password),
    }
}

/// Reads an unencrypted key in PKCS#8, PKCS#1 or SEC1.
fn plain_key(der: &[u8]) -> Result<PKey<Private>, StoreError> {
    PKey::private_key_from_der(der).map_err(|_| StoreError::Corrupt("private key"))
}

/// The files that were loaded, with a digest of each.
#[derive(Clone, Default)]
pub(crate) struct LoadedFiles(Vec<(Source, Digest)>);

impl LoadedFiles {
    /// Whether a file now has other contents.
    pub async fn changed(&self, files: &impl Files) -> Result<bool, LoadError> {
        for (source, loaded) in &self.0 {
            if digest(&SHA256, &read(files, source).await?).as_ref() != loaded.as_ref() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn read(&mut self, files: &impl Files, source: &Source) -> Result<Vec<u8>, LoadError> {
        let bytes = read(files, source).await?;
        if matches!(source, Source::File { .. }) {
            self.0.push((source.clone(), digest(&SHA256, &bytes)));
        }
        Ok(bytes)
    }

    /// Loads the keystore, if one is configured. Of several keys, it takes the first that is usable.
    pub async fn identity(
        &mut self,
        files: &impl Files,
        settings: &TlsSettings,
        now: UnixTime,
    ) -> Result<Option<Identity>, LoadError> {
        let Some((source, chain_source)) = settings.keystore.split_first() else { return Ok(None) };
        let password = Password::new("ssl.keystore.password", &settings.keystore_password);
        let key_password = Password::new("ssl.key.password", &settings.key_password).or(password);
        let bytes = self.read(files, source).await?;
        let mut keys = decode(&bytes, password, Some(key_password)).map_err(|error| error.at(source))?.keys;
        if let [source] = chain_source {
            let bytes = self.read(files, source).await?;
            let chain = decode(&bytes, password, None).map_err(|error| error.at(source))?.certificates;
            if chain.is_empty() {
                return Err(StoreError::NoCertificate.at(source));
            }
            keys.iter_mut().for_each(|entry| entry.chain = chain.clone());
        }
        let mut first_error = None;
        for entry in keys {
            match Identity::new(entry, now) {
                Ok(identity) => return Ok(Some(identity)),
                Err(error) => first_error = first_error.or(Some(error)),
            }
        }
        Err(match first_error.unwrap_or(StoreError::NoKey) {
            error @ StoreError::Expired { .. } => error.at(chain_source.first().unwrap_or(source)),
            error => error.at(source),
        })
    }

    /// Loads the truststore, or the system's CA bundle if none is configured.
    pub async fn trust(&mut self, files: &impl Files, settings: &TlsSettings) -> Result<Trust, LoadError> {
        let password = Password::new("ssl.truststore.password", &settings.truststore_password);
        let trust = |bytes: &[u8]| Trust::new(decode(bytes, password, None)?.certificates);
        if let Some(source) = &settings.truststore {
            return trust(&self.read(files, source).await?).map_err(|error| error.at(source));
        }
        let setting = "ssl.truststore.location";
        for path in SYSTEM_BUNDLES {
            let source = Source::File { setting, path: path.to_owned() };
            if let Ok(bytes) = self.read(files, &source).await {
                return trust(&bytes).map_err(|error| error.at(&source));
            }
        }
        Err(StoreError::NoSystemBundle.of(setting))
    }
}

async fn read(files: &impl Files, source: &Source) -> Result<Vec<u8>, LoadError> {
    match source {
        Source::File { path, .. } => {
            files.read(path, STORE_BYTES_MAX).await.map_err(|error| StoreError::Read(error).at(source))
        }
        Source::Inline { pem, .. } => Ok(pem.expose().as_bytes().to_vec()),
    }
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;

#[cfg(test)]
#[path = "mod_prop.rs"]
mod properties;
