//! Reads PKCS12 stores, and decrypts PKCS#8 keys, which use the same ciphers.

use super::{Contents, KeyEntry, Password, StoreError};
use crate::der::{self, EXPLICIT_0, INTEGER, OCTET_STRING, OID, SEQUENCE};
use p12_keystore::error::Error;
use p12_keystore::{CertificateBag, Pkcs12Archive, PrivateKeyBag};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

/// 1.2.840.113549.1.7.1
const DATA: &[u8] = &[0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 1, 7, 1];
/// 1.2.840.113549.1.12.10.1.2
const SHROUDED_KEY_BAG: &[u8] = &[0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 1, 12, 10, 1, 2];

pub(super) fn decode(bytes: &[u8], password: Password) -> Result<Contents, StoreError> {
    let archive =
        Pkcs12Archive::from_pkcs12(bytes, password.value.unwrap_or("")).map_err(|error| match error {
            Error::MacError(_) | Error::UnpadError | Error::Pkcs5Error(_) => password.rejected(),
            _ if bytes[1] != 0x80 && der::elements(bytes).next().is_none() => {
                StoreError::Corrupt("PKCS12 store")
            }
            _ => StoreError::Pkcs12Encoding,
        })?;
    let keys = archive.keys.iter().map(|bag| KeyEntry { key: key(bag), chain: chain(bag, &archive.certs) });
    // As in Java, a store with keys trusts its marked certificates and those of the keys, but not their
    // issuers. openssl marks none, so a store without keys trusts all.
    let is_trusted =
        |bag: &&CertificateBag| archive.keys.is_empty() || bag.trusted || bag.local_key_id.is_some();
    Ok(Contents {
        keys: keys.collect(),
        certificates: archive.certs.iter().filter(is_trusted).map(certificate).collect(),
    })
}

fn key(bag: &PrivateKeyBag) -> PrivateKeyDer<'static> {
    PrivateKeyDer::Pkcs8(bag.key.as_der().to_vec().into())
}

fn certificate(bag: &CertificateBag) -> CertificateDer<'static> {
    bag.cert.as_der().to_vec().into()
}

/// The key's certificate and its issuers, or all certificates if the store does not link them to the key.
fn chain(key: &PrivateKeyBag, bags: &[CertificateBag]) -> Vec<CertificateDer<'static>> {
    let id = key.local_key_id.as_ref().map(|id| &id.0);
    let Some(mut last) = bags.iter().find(|bag| id.is_some() && bag.local_key_id.as_ref() == id) else {
        return bags.iter().map(certificate).collect();
    };
    let mut chain = vec![certificate(last)];
    while last.cert.subject() != last.cert.issuer()
        && let Some(issuer) = bags
            .iter()
            .find(|bag| bag.cert.subject() == last.cert.issuer() && !chain.contains(&certificate(bag)))
    {
        chain.push(certificate(issuer));
        last = issuer;
    }
    chain
}

/// Decrypts an `EncryptedPrivateKeyInfo` by making it the only entry of a PKCS12 store. Unlike the pkcs8
/// crate, the PKCS12 reader limits the iteration count and has PBE-SHA1-3DES, which is common in keys for
/// Kafka.
pub(super) fn decrypt_key(
    encrypted: &[u8],
    password: Password,
) -> Result<PrivateKeyDer<'static>, StoreError> {
    let Some(text) = password.value else { return Err(password.rejected()) };
    let typed = |oid: &[u8], value: &[u8]| {
        der::encode(SEQUENCE, &[&der::encode(OID, &[oid]), &der::encode(EXPLICIT_0, &[value])])
    };
    let data = |item: &[u8]| typed(DATA, &der::encode(OCTET_STRING, &[&der::encode(SEQUENCE, &[item])]));
    let safe = data(&data(&typed(SHROUDED_KEY_BAG, encrypted)));
    match Pkcs12Archive::from_pkcs12(&der::encode(SEQUENCE, &[&[INTEGER, 1, 3], &safe]), text) {
        Ok(archive) => archive.keys.first().map(key).ok_or(StoreError::NoKey),
        Err(Error::UnsupportedEncryptionScheme | Error::InvalidParameters) => Err(StoreError::KeyEncryption),
        Err(_) => Err(password.rejected()),
    }
}
