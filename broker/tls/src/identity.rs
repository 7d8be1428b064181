//! A private key with its certificate chain: what a listener or a client presents to its peer.

use crate::certificate::Certificate;
use crate::clock;
use crate::signature::{KeyType, OwnKey};
use crate::store::{KeyEntry, StoreError};
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use std::collections::BTreeSet;
use std::sync::Arc;

/// A key that matches the first certificate of its chain, which had not expired when it was loaded.
pub(crate) struct Identity {
    key: Arc<CertifiedKey>,
    pub subject: String,
    pub alternative_names: BTreeSet<String>,
    pub expires: UnixTime,
}

impl Identity {
    /// Finds the key's certificate, wherever it is in the entry's chain.
    pub fn new(KeyEntry { key, mut chain }: KeyEntry, now: UnixTime) -> Result<Identity, StoreError> {
        const CORRUPT: StoreError = StoreError::Corrupt("certificate");
        let key_type = KeyType::of(&key).map_err(StoreError::UnsupportedKey)?;
        let mut certificates: Vec<_> =
            chain.iter().map(|der| Certificate::parse(der)).collect::<Option<_>>().ok_or(CORRUPT)?;
        let has_key = |it: &Certificate| it.x509.public_key().is_ok_and(|public| public.public_eq(&key));
        let Some(at) = certificates.iter().position(has_key) else {
            return Err(if chain.is_empty() { StoreError::NoChain } else { StoreError::KeyMismatch });
        };
        let leaf = certificates.swap_remove(at);
        let alternative_names = leaf.alternative_names().ok_or(CORRUPT)?;
        let (subject, expires) = (leaf.subject, leaf.not_after);
        if now > expires {
            return Err(StoreError::Expired { subject, date: clock::display(expires) });
        }
        chain[..=at].rotate_right(1);
        let key = Arc::new(CertifiedKey::new(chain, Arc::new(OwnKey(key, key_type))));
        Ok(Identity { key, subject, alternative_names, expires })
    }

    /// The key's certificate first.
    pub fn chain(&self) -> &[CertificateDer<'static>] {
        &self.key.cert
    }

    pub fn resolver(&self) -> Arc<SingleCertAndKey> {
        Arc::new(SingleCertAndKey::from(self.key.clone()))
    }
}
