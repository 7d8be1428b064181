//! Reads PKCS12 stores, and decrypts PKCS#8 keys, which use the same ciphers.

use super::{Contents, KeyEntry, Password, StoreError, plain_key};
use crate::certificate::Certificate;
use crate::der::{self, INTEGER, OCTET_STRING, SEQUENCE};
use crate::libcrypto;
use openssl::error::ErrorStack;
use openssl::pkcs12::Pkcs12;
use openssl::pkey::{PKey, Private};
use rustls::pki_types::CertificateDer;
use std::ffi::CString;

const CORRUPT: StoreError = StoreError::Corrupt("PKCS12 store");

const KEY_BAG: &str = "1.2.840.113549.1.12.10.1.1";
const ENCRYPTED_KEY_BAG: &str = "1.2.840.113549.1.12.10.1.2";
const CERTIFICATE_BAG: &str = "1.2.840.113549.1.12.10.1.3";
const LOCAL_KEY_ID: &str = "1.2.840.113549.1.9.21";
const TRUSTED_BY_JAVA: &str = "2.16.840.1.113894.746875.1.1";

/// Java's limit on the iterations of a key derivation. OpenSSL has none.
const ITERATIONS_MAX: u64 = 5_000_000;

/// One entry of a store.
struct Bag<'a> {
    kind: String,
    value: &'a [u8],
    /// Links a key and its certificate.
    key_id: Option<&'a [u8]>,
    is_trusted: bool,
}

impl Bag<'_> {
    fn parse(bytes: &[u8]) -> Option<Bag<'_>> {
        let fields = der::only(bytes, SEQUENCE)?;
        let attribute = |id: &str| {
            let mut attributes = der::elements(der::nth(fields, 2)?).map(|attribute| attribute.contents);
            der::nth(attributes.find(|attribute| first_oid(attribute).as_deref() == Some(id))?, 1)
        };
        let (kind, value) = (first_oid(fields)?, der::nth(fields, 1)?);
        Some(Bag {
            kind,
            value,
            key_id: attribute(LOCAL_KEY_ID),
            is_trusted: attribute(TRUSTED_BY_JAVA).is_some(),
        })
    }

    fn certificate(&self) -> Option<CertificateDer<'static>> {
        Some(der::only(der::nth(der::only(self.value, SEQUENCE)?, 1)?, OCTET_STRING)?.to_vec().into())
    }
}

fn first_oid(fields: &[u8]) -> Option<String> {
    der::elements(fields).next()?.oid()
}

pub(super) fn decode(bytes: &[u8], password: Password) -> Result<Contents, StoreError> {
    let is_truncated = bytes[1] != 0x80 && der::elements(bytes).next().is_none();
    let store = Pkcs12::from_der(bytes)
        .map_err(|_| if is_truncated { CORRUPT } else { StoreError::Pkcs12Encoding })?;
    check_iterations(bytes, 0)?;
    let text = password.value.unwrap_or("");
    let terminated = CString::new(text).map_err(|_| password.rejected())?;
    store.parse2(text).map_err(|error| explain(&error, password, StoreError::Pkcs12Encoding))?;
    let bags = libcrypto::pkcs12_bags(&store, &terminated);
    let (mut keys, mut certificates) = (Vec::new(), Vec::new());
    for bag in &bags {
        let bag = Bag::parse(bag).ok_or(CORRUPT)?;
        match bag.kind.as_str() {
            KEY_BAG => keys.push((plain_key(bag.value)?, bag.key_id)),
            ENCRYPTED_KEY_BAG => keys.push((decrypt_key(bag.value, password)?, bag.key_id)),
            CERTIFICATE_BAG => certificates.push((bag.certificate().ok_or(CORRUPT)?, bag)),
            _ => {}
        }
    }
    // As in Java, a store with keys trusts its marked certificates and those of the keys, but not their
    // issuers. openssl marks none, so a store without keys trusts all.
    let trusted =
        certificates.iter().filter(|(_, bag)| keys.is_empty() || bag.is_trusted || bag.key_id.is_some());
    let trusted = trusted.map(|(der, _)| der.clone()).collect();
    let keys = keys.into_iter().map(|(key, id)| KeyEntry { key, chain: chain(id, &certificates) });
    Ok(Contents { keys: keys.collect(), certificates: trusted })
}

/// The key's certificate and its issuers, or all certificates if the store does not link them to the key.
fn chain(key_id: Option<&[u8]>, all: &[(CertificateDer<'static>, Bag)]) -> Vec<CertificateDer<'static>> {
    let Some((leaf, _)) = all.iter().find(|(_, bag)| key_id.is_some() && bag.key_id == key_id) else {
        return all.iter().map(|(der, _)| der.clone()).collect();
    };
    let parsed: Vec<_> = all.iter().filter_map(|(der, _)| Some((der, Certificate::parse(der)?))).collect();
    let mut chain = vec![leaf.clone()];
    while let Some(last) = Certificate::parse(&chain[chain.len() - 1]).filter(|last| !last.is_self_issued())
        && let Some((issuer, _)) =
            parsed.iter().find(|(der, ca)| last.names_as_issuer(ca) && !chain.contains(der))
    {
        chain.push(CertificateDer::clone(issuer));
    }
    chain
}

/// Decrypts an `EncryptedPrivateKeyInfo`.
pub(super) fn decrypt_key(encrypted: &[u8], password: Password) -> Result<PKey<Private>, StoreError> {
    check_iterations(encrypted, 0)?;
    let text = CString::new(password.value.unwrap_or("")).map_err(|_| password.rejected())?;
    PKey::private_key_from_pkcs8_passphrase(encrypted, text.as_bytes())
        .map_err(|error| explain(&error, password, StoreError::KeyEncryption))
}

/// Every failure but an unsupported algorithm can result from a wrong password.
fn explain(error: &ErrorStack, password: Password, unsupported: StoreError) -> StoreError {
    let mut reasons = error.errors().iter().filter_map(|error| error.reason());
    match reasons.any(|reason| reason.starts_with("unsupported") || reason.starts_with("unknown")) {
        true => unsupported,
        false => password.rejected(),
    }
}

/// Keeps a corrupt count from blocking the thread for hours. In each key derivation's parameters, the count
/// follows the salt.
fn check_iterations(bytes: &[u8], depth: usize) -> Result<(), StoreError> {
    let mut follows_salt = false;
    for element in der::elements(bytes).filter(|_| depth < 20) {
        let append = |count: u64, digit: &u8| count.saturating_mul(256).saturating_add(u64::from(*digit));
        if follows_salt && element.tag == INTEGER && element.contents.iter().fold(0, append) > ITERATIONS_MAX
        {
            return Err(StoreError::Iterations(ITERATIONS_MAX));
        }
        follows_salt = element.tag == OCTET_STRING;
        if element.tag & 0x20 != 0 || (follows_salt && der::only(element.contents, SEQUENCE).is_some()) {
            check_iterations(element.contents, depth + 1)?;
        }
    }
    Ok(())
}
