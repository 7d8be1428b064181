//! The supported keys, and the signatures of handshakes with them.

use openssl::ec::Asn1Flag;
use openssl::error::ErrorStack;
use openssl::hash::MessageDigest;
use openssl::nid::Nid;
use openssl::pkey::{HasPublic, Id, PKey, PKeyRef, Private, Public};
use openssl::rsa::Padding;
use openssl::sign::{self, RsaPssSaltlen};
use rustls::sign::{Signer, SigningKey};
use rustls::{SignatureAlgorithm, SignatureScheme};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum KeyType {
    Ec(Nid),
    Ed25519,
    Rsa,
}

const P256: Nid = Nid::X9_62_PRIME256V1;

impl KeyType {
    /// The error describes a key that is not supported.
    pub fn of(key: &PKeyRef<impl HasPublic>) -> Result<KeyType, String> {
        match key.id() {
            Id::ED25519 => Ok(KeyType::Ed25519),
            Id::RSA if (256..=1024).contains(&key.size()) => Ok(KeyType::Rsa),
            Id::RSA => Err(format!("an RSA key of {} bits", key.bits())),
            Id::EC => match named_curve(key) {
                Some(curve @ (P256 | Nid::SECP384R1 | Nid::SECP521R1)) => Ok(KeyType::Ec(curve)),
                curve => {
                    let name = curve.and_then(|curve| curve.short_name().ok());
                    Err(format!("an EC key for {}", name.unwrap_or("an unnamed curve")))
                }
            },
            Id::DSA => Err("a DSA key".to_owned()),
            id => Err(format!(
                "a key for {}",
                Nid::from_raw(id.as_raw()).short_name().unwrap_or("another algorithm")
            )),
        }
    }
}

/// OpenSSL also names a curve that the key gives by its parameters, but TLS peers reject such a key.
fn named_curve(key: &PKeyRef<impl HasPublic>) -> Option<Nid> {
    let key = key.ec_key().ok()?;
    key.group().curve_name().filter(|_| key.group().asn1_flag() == Asn1Flag::NAMED_CURVE)
}

/// A way to sign a handshake.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Scheme {
    pub name: SignatureScheme,
    key: KeyType,
    digest: Nid,
    is_pss: bool,
}

const fn scheme(name: SignatureScheme, key: KeyType, digest: Nid, is_pss: bool) -> Scheme {
    Scheme { name, key, digest, is_pss }
}

/// In the order of preference.
pub(crate) const SCHEMES: [Scheme; 10] = [
    scheme(SignatureScheme::ECDSA_NISTP384_SHA384, KeyType::Ec(Nid::SECP384R1), Nid::SHA384, false),
    scheme(SignatureScheme::ECDSA_NISTP256_SHA256, KeyType::Ec(P256), Nid::SHA256, false),
    scheme(SignatureScheme::ED25519, KeyType::Ed25519, Nid::UNDEF, false),
    scheme(SignatureScheme::RSA_PSS_SHA512, KeyType::Rsa, Nid::SHA512, true),
    scheme(SignatureScheme::RSA_PSS_SHA384, KeyType::Rsa, Nid::SHA384, true),
    scheme(SignatureScheme::RSA_PSS_SHA256, KeyType::Rsa, Nid::SHA256, true),
    scheme(SignatureScheme::RSA_PKCS1_SHA512, KeyType::Rsa, Nid::SHA512, false),
    scheme(SignatureScheme::RSA_PKCS1_SHA384, KeyType::Rsa, Nid::SHA384, false),
    scheme(SignatureScheme::RSA_PKCS1_SHA256, KeyType::Rsa, Nid::SHA256, false),
    scheme(SignatureScheme::ECDSA_NISTP521_SHA512, KeyType::Ec(Nid::SECP521R1), Nid::SHA512, false),
];

impl Scheme {
    /// Whether a peer with this key may use it. In TLS 1.2, a scheme's name does not fix the curve.
    pub fn suits(&self, key: KeyType, is_tls13: bool) -> bool {
        match (self.key, key) {
            (KeyType::Ec(_), KeyType::Ec(_)) if !is_tls13 => true,
            (KeyType::Rsa, KeyType::Rsa) => self.is_pss || !is_tls13,
            (own, key) => own == key,
        }
    }

    pub fn verify(&self, key: &PKey<Public>, message: &[u8], signature: &[u8]) -> Result<bool, ErrorStack> {
        let mut verifier = match self.digest() {
            Some(digest) => sign::Verifier::new(digest, key)?,
            None => sign::Verifier::new_without_digest(key)?,
        };
        if self.is_pss {
            verifier.set_rsa_padding(Padding::PKCS1_PSS)?;
            verifier.set_rsa_pss_saltlen(RsaPssSaltlen::DIGEST_LENGTH)?;
        }
        verifier.verify_oneshot(signature, message)
    }

    fn sign(&self, key: &PKey<Private>, message: &[u8]) -> Result<Vec<u8>, ErrorStack> {
        let mut signer = match self.digest() {
            Some(digest) => sign::Signer::new(digest, key)?,
            None => sign::Signer::new_without_digest(key)?,
        };
        if self.is_pss {
            signer.set_rsa_padding(Padding::PKCS1_PSS)?;
            signer.set_rsa_pss_saltlen(RsaPssSaltlen::DIGEST_LENGTH)?;
        }
        signer.sign_oneshot_to_vec(message)
    }

    fn digest(&self) -> Option<MessageDigest> {
        (self.digest != Nid::UNDEF).then(|| MessageDigest::from_nid(self.digest).expect("OpenSSL has SHA-2"))
    }
}

/// The key of a listener or a client, for rustls.
#[derive(Debug)]
pub(crate) struct OwnKey(pub PKey<Private>, pub KeyType);

impl SigningKey for OwnKey {
    fn choose_scheme(&self, offered: &[SignatureScheme]) -> Option<Box<dyn Signer>> {
        let scheme = SCHEMES.into_iter().find(|it| it.key == self.1 && offered.contains(&it.name))?;
        Some(Box::new(Chosen(self.0.clone(), scheme)))
    }

    fn algorithm(&self) -> SignatureAlgorithm {
        match self.1 {
            KeyType::Ec(_) => SignatureAlgorithm::ECDSA,
            KeyType::Ed25519 => SignatureAlgorithm::ED25519,
            KeyType::Rsa => SignatureAlgorithm::RSA,
        }
    }
}

#[derive(Debug)]
struct Chosen(PKey<Private>, Scheme);

impl Signer for Chosen {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, rustls::Error> {
        self.1.sign(&self.0, message).map_err(|error| rustls::Error::General(format!("cannot sign: {error}")))
    }

    fn scheme(&self) -> SignatureScheme {
        self.1.name
    }
}
