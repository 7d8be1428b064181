//! A private key with its certificate chain: what a listener or a client presents to its peer.

use crate::certificate::Certificate;
use crate::clock;
use crate::der::{self, BIT_STRING, EXPLICIT_1, INTEGER, OCTET_STRING, SEQUENCE};
use crate::store::{KeyEntry, StoreError};
use rustls::crypto::ring::sign::any_supported_type;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::sign::{CertifiedKey, SigningKey, SingleCertAndKey};
use std::collections::BTreeSet;
use std::sync::Arc;

/// 1.2.840.10045.3.1.7 and 1.3.132.0.34, with the bytes of a private key on each.
const CURVES: [(&[u8], usize); 2] =
    [(&[0x2a, 0x86, 0x48, 0xce, 0x3d, 3, 1, 7], 32), (&[0x2b, 0x81, 4, 0, 0x22], 48)];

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
        let corrupt = |_| StoreError::Corrupt("certificate");
        let key = PrivateKey::new(&key)?;
        let certificates: Vec<_> =
            chain.iter().map(|der| Certificate::parse(der)).collect::<Result<_, _>>().map_err(corrupt)?;
        let mut matching =
            certificates.iter().enumerate().filter_map(|(at, c)| Some((at, c, key.signer_for(c)?)));
        let Some((at, leaf, signer)) = matching.next() else {
            return Err(match certificates.first() {
                None => StoreError::NoChain,
                Some(leaf) if matches!(key, PrivateKey::Ec(_)) && has_unsupported_curve(leaf) => {
                    StoreError::UnsupportedKey("the curve of this EC key")
                }
                Some(_) => StoreError::KeyMismatch,
            });
        };
        let (subject, expires) = (leaf.subject().map_err(corrupt)?, leaf.not_after());
        let alternative_names = leaf.alternative_names().map_err(corrupt)?;
        if now > expires {
            return Err(StoreError::Expired { subject, date: clock::display(expires) });
        }
        chain[..=at].rotate_right(1);
        Ok(Identity { key: Arc::new(CertifiedKey::new(chain, signer)), subject, alternative_names, expires })
    }

    /// The key's certificate first.
    pub fn chain(&self) -> &[CertificateDer<'static>] {
        &self.key.cert
    }

    pub fn resolver(&self) -> Arc<SingleCertAndKey> {
        Arc::new(SingleCertAndKey::from(self.key.clone()))
    }
}

enum PrivateKey<'a> {
    Complete(Arc<dyn SigningKey>),
    /// The scalar of an EC key. ring also needs the public key, which Java does not store with it.
    Ec(&'a [u8]),
}

impl<'a> PrivateKey<'a> {
    fn new(key: &'a PrivateKeyDer<'static>) -> Result<PrivateKey<'a>, StoreError> {
        const CORRUPT: StoreError = StoreError::Corrupt("private key");
        const RSA: &str = "an RSA key of this size or form";
        let ec = |sec1: &'a [u8]| der::nth(sec1, 0).and_then(|fields| der::nth(fields, 1)).ok_or(CORRUPT);
        let description = match key {
            PrivateKeyDer::Sec1(_) => return ec(key.secret_der()).map(PrivateKey::Ec),
            PrivateKeyDer::Pkcs8(_) => {
                let info = pkcs8::PrivateKeyInfoRef::try_from(key.secret_der()).map_err(|_| CORRUPT)?;
                match info.algorithm.oid.to_string().as_str() {
                    "1.2.840.10045.2.1" => return ec(info.private_key.as_bytes()).map(PrivateKey::Ec),
                    "1.2.840.10040.4.1" => "a DSA key",
                    "1.2.840.113549.1.1.1" => RSA,
                    _ => "this type of key",
                }
            }
            _ => RSA,
        };
        any_supported_type(key).map(PrivateKey::Complete).map_err(|_| StoreError::UnsupportedKey(description))
    }

    /// The key for signing, if `certificate` has its public key.
    fn signer_for(&self, certificate: &Certificate) -> Option<Arc<dyn SigningKey>> {
        let public = certificate.x509.public_key();
        let signer = match self {
            PrivateKey::Complete(signer) => signer.clone(),
            PrivateKey::Ec(scalar) => {
                // Old versions of Java omit leading zeros. ring checks that the two keys are a pair.
                let scalar = &scalar[scalar.iter().take_while(|&&byte| byte == 0).count()..];
                let padding = vec![0; scalar_bytes(certificate)?.checked_sub(scalar.len())?];
                let private = der::encode(OCTET_STRING, &[&padding, scalar]);
                let point = der::encode(BIT_STRING, &[&[0], &public.subject_public_key.data]);
                let sec1 =
                    der::encode(SEQUENCE, &[&[INTEGER, 1, 1], &private, &der::encode(EXPLICIT_1, &[&point])]);
                any_supported_type(&PrivateKeyDer::Sec1(sec1.into())).ok()?
            }
        };
        let matches = signer.public_key()?.as_ref() == public.raw;
        matches.then_some(signer)
    }
}

/// The size of the certificate's private key, if that is on a supported curve.
fn scalar_bytes(certificate: &Certificate) -> Option<usize> {
    let curve = certificate.x509.public_key().algorithm.parameters.as_ref()?.data;
    CURVES.iter().find(|(oid, _)| *oid == curve).map(|(_, bytes)| *bytes)
}

fn has_unsupported_curve(certificate: &Certificate) -> bool {
    let is_ec = certificate.x509.public_key().algorithm.algorithm
        == x509_parser::oid_registry::OID_KEY_TYPE_EC_PUBLIC_KEY;
    is_ec && scalar_bytes(certificate).is_none()
}
