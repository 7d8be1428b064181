//! Reads Java's JKS stores. The jks crate decrypts the keys. The entries are parsed here, because that crate
//! allocates whatever a length field claims, and a corrupt file must not end a running broker.

use super::{Contents, KeyEntry, Password, StoreError, plain_key};
use crate::der::{self, OCTET_STRING, OID, SEQUENCE};
use openssl::pkey::{PKey, Private};
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, SHA1_OUTPUT_LEN, digest};
use rustls::pki_types::CertificateDer;

const CORRUPT: StoreError = StoreError::Corrupt("JKS store");

/// 1.3.6.1.4.1.42.2.17.1.1, the only key encryption of JKS.
const KEY_PROTECTOR: &[u8] = &[0x2b, 6, 1, 4, 1, 0x2a, 2, 0x11, 1, 1];

/// As in Java, the store's integrity is checked only if there is a password.
pub(super) fn decode(
    bytes: &[u8],
    password: Password,
    key_password: Option<Password>,
) -> Result<Contents, StoreError> {
    let (body, stored_digest) = bytes.split_last_chunk::<SHA1_OUTPUT_LEN>().ok_or(CORRUPT)?;
    let entries = Input(body).entries().ok_or(CORRUPT)?;
    if let Some(text) = password.value {
        let input = [&utf16(text), ::jks::common::WHITENER_MESSAGE, body].concat();
        if digest(&SHA1_FOR_LEGACY_USE_ONLY, &input).as_ref() != stored_digest {
            return Err(password.rejected());
        }
    }
    let mut contents = Contents::default();
    for Entry { encrypted_key, chain } in entries {
        contents.certificates.extend(chain.first().cloned());
        if let (Some(encrypted), Some(password)) = (encrypted_key, key_password) {
            contents.keys.push(KeyEntry { key: decrypt(encrypted, password)?, chain });
        }
    }
    Ok(contents)
}

fn utf16(text: &str) -> Vec<u8> {
    text.encode_utf16().flat_map(u16::to_be_bytes).collect()
}

fn decrypt(encrypted: &[u8], password: Password) -> Result<PKey<Private>, StoreError> {
    // The library panics on malformed DER, so it gets a new encoding.
    let ciphertext = der::nth(encrypted, 0).and_then(|fields| der::nth(fields, 1)).ok_or(CORRUPT)?;
    let algorithm = der::encode(SEQUENCE, &[&der::encode(OID, &[KEY_PROTECTOR]), &[5, 0]]);
    let encoded = der::encode(SEQUENCE, &[&algorithm, &der::encode(OCTET_STRING, &[ciphertext])]);
    match ::jks::keyprotector::decrypt(&encoded, &utf16(password.value.unwrap_or("")), <[u8]>::to_vec) {
        Ok(key) => plain_key(&key),
        Err(_) if password.setting == "ssl.key.password" => Err(password.rejected()),
        // The store's password opened the store, so the key has its own.
        Err(_) => Err(StoreError::MissingPassword("ssl.key.password")),
    }
}

/// A key with its chain, or one trusted certificate.
struct Entry<'a> {
    encrypted_key: Option<&'a [u8]>,
    chain: Vec<CertificateDer<'static>>,
}

struct Input<'a>(&'a [u8]);

impl<'a> Input<'a> {
    fn entries(mut self) -> Option<Vec<Entry<'a>>> {
        let (_magic, version, count) = (self.number(4)?, self.number(4)?, self.number(4)?);
        let mut entries = Vec::new();
        for _ in 0..count {
            let (tag, _alias, _created) = (self.number(4)?, self.prefixed(2)?, self.take(8)?);
            let (encrypted_key, certificates) = match tag {
                1 => (Some(self.prefixed(4)?), self.number(4)?),
                2 => (None, 1),
                _ => return None,
            };
            let mut chain = Vec::new();
            for _ in 0..certificates {
                if version != 1 {
                    let _certificate_type = self.prefixed(2)?;
                }
                chain.push(self.prefixed(4)?.to_vec().into());
            }
            entries.push(Entry { encrypted_key, chain });
        }
        self.0.is_empty().then_some(entries)
    }

    fn take(&mut self, bytes: usize) -> Option<&'a [u8]> {
        self.0.split_off(..bytes)
    }

    fn number(&mut self, bytes: usize) -> Option<usize> {
        Some(self.take(bytes)?.iter().fold(0, |number, &byte| number << 8 | usize::from(byte)))
    }

    fn prefixed(&mut self, length_bytes: usize) -> Option<&'a [u8]> {
        let length = self.number(length_bytes)?;
        self.take(length)
    }
}
