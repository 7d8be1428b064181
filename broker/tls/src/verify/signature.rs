//! Verifies the signatures of certificates and handshakes. ring verifies the combinations that it has.
//! RustCrypto verifies the others: ECDSA with SHA-512 or on P-521, and RSA-PSS with any length of salt.

use super::rejection::Defect;
use crate::der::{self, BIT_STRING, INTEGER, SEQUENCE};
use p256::ecdsa::signature::hazmat::PrehashVerifier;
use ring::digest;
use rsa::sha2::{Sha256, Sha384, Sha512};
use rsa::{BoxedUint, Pss};
use rustls::SignatureScheme;

const NULL: &[u8] = &[5, 0];
const RSA_PSS: &str = "1.2.840.113549.1.1.10";
const ED25519: &str = "1.3.101.112";
const ED448: &str = "1.3.101.113";

/// The names of algorithms and curves that are not supported, for messages.
const UNSUPPORTED: [(&str, &str); 16] = [
    ("1.2.840.113549.1.1.2", "MD2"),
    ("1.2.840.113549.1.1.4", "MD5"),
    ("1.2.840.113549.1.1.5", "SHA-1"),
    ("1.3.14.3.2.29", "SHA-1"),
    ("1.2.840.10045.4.1", "SHA-1"),
    ("1.2.840.113549.1.1.14", "SHA-224"),
    ("1.2.840.10045.4.3.1", "SHA-224"),
    ("1.2.840.10040.4.1", "DSA"),
    ("1.2.840.10040.4.3", "DSA"),
    ("2.16.840.1.101.3.4.3.1", "DSA"),
    ("2.16.840.1.101.3.4.3.2", "DSA"),
    (ED448, "Ed448"),
    (RSA_PSS, "RSASSA-PSS"),
    ("1.3.132.0.10", "secp256k1"),
    ("1.3.132.0.33", "P-224"),
    ("1.3.36.3.3.2.8.1.1.7", "brainpoolP256r1"),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Hash {
    Sha256,
    Sha384,
    Sha512,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Curve {
    P256,
    P384,
    P521,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Algorithm {
    Ecdsa(Hash),
    Ed25519,
    RsaPkcs1(Hash),
    /// With the bytes of the salt.
    RsaPss(Hash, usize),
}

/// The schemes that a peer may use for its handshake, in the order of preference.
pub(super) const SCHEMES: [(SignatureScheme, Algorithm); 10] = [
    (SignatureScheme::ECDSA_NISTP384_SHA384, Algorithm::Ecdsa(Hash::Sha384)),
    (SignatureScheme::ECDSA_NISTP256_SHA256, Algorithm::Ecdsa(Hash::Sha256)),
    (SignatureScheme::ED25519, Algorithm::Ed25519),
    (SignatureScheme::RSA_PSS_SHA512, Algorithm::RsaPss(Hash::Sha512, 64)),
    (SignatureScheme::RSA_PSS_SHA384, Algorithm::RsaPss(Hash::Sha384, 48)),
    (SignatureScheme::RSA_PSS_SHA256, Algorithm::RsaPss(Hash::Sha256, 32)),
    (SignatureScheme::RSA_PKCS1_SHA512, Algorithm::RsaPkcs1(Hash::Sha512)),
    (SignatureScheme::RSA_PKCS1_SHA384, Algorithm::RsaPkcs1(Hash::Sha384)),
    (SignatureScheme::RSA_PKCS1_SHA256, Algorithm::RsaPkcs1(Hash::Sha256)),
    (SignatureScheme::ECDSA_NISTP521_SHA512, Algorithm::Ecdsa(Hash::Sha512)),
];

impl Algorithm {
    /// Reads the contents of an AlgorithmIdentifier.
    pub fn parse(identifier: &[u8]) -> Result<Algorithm, Defect> {
        let (id, parameters) = split(identifier).ok_or(Defect::Malformed("its algorithm is not in DER"))?;
        Ok(match (id.as_str(), parameters) {
            ("1.2.840.10045.4.3.2", [] | NULL) => Algorithm::Ecdsa(Hash::Sha256),
            ("1.2.840.10045.4.3.3", [] | NULL) => Algorithm::Ecdsa(Hash::Sha384),
            ("1.2.840.10045.4.3.4", [] | NULL) => Algorithm::Ecdsa(Hash::Sha512),
            ("1.2.840.113549.1.1.11", [] | NULL) => Algorithm::RsaPkcs1(Hash::Sha256),
            ("1.2.840.113549.1.1.12", [] | NULL) => Algorithm::RsaPkcs1(Hash::Sha384),
            ("1.2.840.113549.1.1.13", [] | NULL) => Algorithm::RsaPkcs1(Hash::Sha512),
            (ED25519, []) => Algorithm::Ed25519,
            (RSA_PSS, _) => pss(parameters).ok_or_else(|| {
                let what = "RSASSA-PSS without one of SHA-256, SHA-384 and SHA-512 as both hash and mask";
                Defect::UnsupportedSignature(what.to_owned())
            })?,
            _ => return Err(Defect::UnsupportedSignature(describe(&id))),
        })
    }
}

/// The OID of an AlgorithmIdentifier, and its encoded parameters.
fn split(identifier: &[u8]) -> Option<(String, &[u8])> {
    let id = der::elements(identifier).next()?;
    Some((der::dotted(id.oid()?), &identifier[id.encoded.len()..]))
}

fn describe(id: &str) -> String {
    match UNSUPPORTED.iter().find(|(known, _)| *known == id) {
        Some((_, name)) => format!("{name} ({id})"),
        None => format!("the algorithm {id}"),
    }
}

/// Reads RSASSA-PSS-params (RFC 4055).
fn pss(parameters: &[u8]) -> Option<Algorithm> {
    let hash = |encoded: &[u8]| {
        let (id, parameters) = split(der::only(encoded, SEQUENCE)?)?;
        match (id.as_str(), parameters) {
            ("2.16.840.1.101.3.4.2.1", [] | NULL) => Some(Hash::Sha256),
            ("2.16.840.1.101.3.4.2.2", [] | NULL) => Some(Hash::Sha384),
            ("2.16.840.1.101.3.4.2.3", [] | NULL) => Some(Hash::Sha512),
            _ => None,
        }
    };
    let fields = der::children(der::only(parameters, SEQUENCE)?)?;
    let [digest, mask, salt @ ..] = &fields[..] else { return None };
    let (digest, (mask, mask_digest)) =
        (hash(digest.of(0xa0)?)?, split(der::only(mask.of(0xa1)?, SEQUENCE)?)?);
    // The trailer field has only one valid value, its default.
    let has_trailer = salt.last().is_some_and(|last| last.encoded == [0xa3, 3, INTEGER, 1, 1]);
    let salt = match &salt[..salt.len() - usize::from(has_trailer)] {
        [] => 20,
        [salt] => match *der::only(salt.of(0xa2)?, INTEGER)? {
            [length @ 0..=0x7f] => usize::from(length),
            [high @ 0..=3, low] => usize::from(u16::from_be_bytes([high, low])),
            _ => return None,
        },
        _ => return None,
    };
    (mask == "1.2.840.113549.1.1.8" && hash(mask_digest)? == digest)
        .then_some(Algorithm::RsaPss(digest, salt))
}

/// A public key of a supported type and size.
pub(super) enum Key<'a> {
    Ec(Curve, &'a [u8]),
    Ed25519(&'a [u8]),
    Rsa { encoded: &'a [u8], modulus: &'a [u8], exponent: &'a [u8] },
}

impl<'a> Key<'a> {
    /// Reads the contents of a SubjectPublicKeyInfo.
    pub fn parse(info: &'a [u8]) -> Result<Key<'a>, Defect> {
        const MALFORMED: Defect = Defect::Malformed("its public key is invalid");
        let unsupported = |what: String| Err(Defect::UnsupportedKey(what));
        let [algorithm, bits] = der::children(info).ok_or(MALFORMED)?[..] else { return Err(MALFORMED) };
        let Some([0, key @ ..]) = bits.of(BIT_STRING) else { return Err(MALFORMED) };
        let (id, parameters) = algorithm.of(SEQUENCE).and_then(split).ok_or(MALFORMED)?;
        match (id.as_str(), parameters) {
            (ED25519, []) if key.len() == 32 => Ok(Key::Ed25519(key)),
            (ED25519, _) => Err(MALFORMED),
            (ED448, _) if key.len() != 57 => Err(MALFORMED),
            ("1.2.840.10045.2.1", _) => {
                let (curve, bytes) = match split(parameters).as_ref().map(|(id, rest)| (id.as_str(), *rest)) {
                    Some(("1.2.840.10045.3.1.7", [])) => (Curve::P256, 65),
                    Some(("1.3.132.0.34", [])) => (Curve::P384, 97),
                    Some(("1.3.132.0.35", [])) => (Curve::P521, 133),
                    Some((curve, _)) => return unsupported(format!("an EC key for {}", describe(curve))),
                    None => return Err(Defect::Malformed("its EC key has no named curve")),
                };
                match key {
                    [4, ..] if key.len() == bytes => Ok(Key::Ec(curve, key)),
                    _ => Err(Defect::Malformed("its EC key is not an uncompressed point")),
                }
            }
            ("1.2.840.113549.1.1.1", [] | NULL) => {
                let numbers = der::only(key, SEQUENCE).and_then(der::children).ok_or(MALFORMED)?;
                let [modulus, exponent] = numbers[..] else { return Err(MALFORMED) };
                let unsigned = |number: &'a [u8]| number.strip_prefix(&[0]).unwrap_or(number);
                let modulus = modulus.of(INTEGER).map(unsigned).ok_or(MALFORMED)?;
                let exponent = exponent.of(INTEGER).map(unsigned).ok_or(MALFORMED)?;
                match modulus.len() {
                    256..=1024 if exponent.len() <= 5 => Ok(Key::Rsa { encoded: key, modulus, exponent }),
                    256..=1024 => unsupported("an RSA key with an exponent above 33 bits".to_owned()),
                    bytes => unsupported(format!("an RSA key of {} bits", 8 * bytes)),
                }
            }
            _ => unsupported(format!("a key for {}", describe(&id))),
        }
    }

    /// Whether TLS 1.3 lets this key sign a handshake with `algorithm`.
    pub fn suits_tls13(&self, algorithm: Algorithm) -> bool {
        match (self, algorithm) {
            (Key::Ec(curve, _), Algorithm::Ecdsa(hash)) => matches!(
                (curve, hash),
                (Curve::P256, Hash::Sha256) | (Curve::P384, Hash::Sha384) | (Curve::P521, Hash::Sha512)
            ),
            (_, algorithm) => !matches!(algorithm, Algorithm::RsaPkcs1(_)),
        }
    }

    pub fn verifies(&self, algorithm: Algorithm, message: &[u8], signature: &[u8]) -> bool {
        use Algorithm::{Ecdsa, RsaPkcs1, RsaPss};
        use ring::signature::*;
        let (with_ring, key): (&'static dyn VerificationAlgorithm, _) = match (self, algorithm) {
            (Key::Ed25519(key), Algorithm::Ed25519) => (&ring::signature::ED25519, key),
            (Key::Ec(curve, key), Ecdsa(hash)) => match (curve, hash) {
                (Curve::P256, Hash::Sha256) => (&ECDSA_P256_SHA256_ASN1, key),
                (Curve::P256, Hash::Sha384) => (&ECDSA_P256_SHA384_ASN1, key),
                (Curve::P384, Hash::Sha256) => (&ECDSA_P384_SHA256_ASN1, key),
                (Curve::P384, Hash::Sha384) => (&ECDSA_P384_SHA384_ASN1, key),
                _ => return verify_ecdsa(*curve, key, digest_of(hash, message).as_ref(), signature).is_ok(),
            },
            (Key::Rsa { encoded, modulus, exponent }, _) => match algorithm {
                RsaPkcs1(Hash::Sha256) => (&RSA_PKCS1_2048_8192_SHA256, encoded),
                RsaPkcs1(Hash::Sha384) => (&RSA_PKCS1_2048_8192_SHA384, encoded),
                RsaPkcs1(Hash::Sha512) => (&RSA_PKCS1_2048_8192_SHA512, encoded),
                RsaPss(Hash::Sha256, 32) => (&RSA_PSS_2048_8192_SHA256, encoded),
                RsaPss(Hash::Sha384, 48) => (&RSA_PSS_2048_8192_SHA384, encoded),
                RsaPss(Hash::Sha512, 64) => (&RSA_PSS_2048_8192_SHA512, encoded),
                RsaPss(hash, salt) => {
                    return signature.len() == modulus.len()
                        && verify_pss(modulus, exponent, hash, salt, message, signature).is_ok();
                }
                _ => return false,
            },
            _ => return false,
        };
        UnparsedPublicKey::new(with_ring, key).verify(message, signature).is_ok()
    }
}

fn digest_of(hash: Hash, message: &[u8]) -> digest::Digest {
    let algorithm = match hash {
        Hash::Sha256 => &digest::SHA256,
        Hash::Sha384 => &digest::SHA384,
        Hash::Sha512 => &digest::SHA512,
    };
    digest::digest(algorithm, message)
}

fn verify_ecdsa(curve: Curve, key: &[u8], digest: &[u8], signature: &[u8]) -> Result<(), p256::ecdsa::Error> {
    macro_rules! verify {
        ($curve:ident) => {
            $curve::ecdsa::VerifyingKey::from_sec1_bytes(key)?
                .verify_prehash(digest, &$curve::ecdsa::Signature::from_der(signature)?)
        };
    }
    match curve {
        Curve::P256 => verify!(p256),
        Curve::P384 => verify!(p384),
        Curve::P521 => verify!(p521),
    }
}

fn verify_pss(
    modulus: &[u8],
    exponent: &[u8],
    hash: Hash,
    salt: usize,
    message: &[u8],
    signature: &[u8],
) -> rsa::Result<()> {
    let [modulus, exponent] = [modulus, exponent].map(BoxedUint::from_be_slice_vartime);
    let (key, digest) = (rsa::PublicKey::new(modulus, exponent)?, digest_of(hash, message));
    match hash {
        Hash::Sha256 => key.verify(Pss::<Sha256>::new_with_salt(salt), digest.as_ref(), signature),
        Hash::Sha384 => key.verify(Pss::<Sha384>::new_with_salt(salt), digest.as_ref(), signature),
        Hash::Sha512 => key.verify(Pss::<Sha512>::new_with_salt(salt), digest.as_ref(), signature),
    }
}
