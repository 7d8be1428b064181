//! A JSON Web Key Set (RFC 7517): the public keys of an identity provider.

use super::JwtError;
use crate::encoding::from_base64_url;
use crate::failure::shortened;
use ring::signature::{
    self, RsaParameters, RsaPublicKeyComponents, UnparsedPublicKey, VerificationAlgorithm,
};
use serde_json::Value;

/// The longest JWKS document.
const DOCUMENT_BYTES_MAX: usize = 1 << 20;
/// The most usable keys in a JWKS.
const KEYS_MAX: usize = 1000;
/// The most keys that the server tries for one token. Only a token without a `kid` fits more than one.
const KEYS_TRIED_MAX: usize = 8;
/// The sizes of RSA moduli that ring verifies: 2048 to 8192 bits.
const RSA_MODULUS_BYTES: std::ops::RangeInclusive<usize> = 256..=1024;

/// An invalid JWKS document.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid JWKS: {0}")]
pub struct JwksError(String);

/// How ring verifies one of the accepted algorithms.
#[derive(Clone, Copy)]
enum Verifier {
    Rsa(&'static RsaParameters),
    /// The name of the curve, and the algorithm on it.
    Curve(&'static str, &'static dyn VerificationAlgorithm),
}

impl Verifier {
    fn named(algorithm: &str) -> Option<Verifier> {
        Some(match algorithm {
            "RS256" => Verifier::Rsa(&signature::RSA_PKCS1_2048_8192_SHA256),
            "RS384" => Verifier::Rsa(&signature::RSA_PKCS1_2048_8192_SHA384),
            "RS512" => Verifier::Rsa(&signature::RSA_PKCS1_2048_8192_SHA512),
            "PS256" => Verifier::Rsa(&signature::RSA_PSS_2048_8192_SHA256),
            "PS384" => Verifier::Rsa(&signature::RSA_PSS_2048_8192_SHA384),
            "PS512" => Verifier::Rsa(&signature::RSA_PSS_2048_8192_SHA512),
            "ES256" => Verifier::Curve("P-256", &signature::ECDSA_P256_SHA256_FIXED),
            "ES384" => Verifier::Curve("P-384", &signature::ECDSA_P384_SHA384_FIXED),
            "EdDSA" => Verifier::Curve("Ed25519", &signature::ED25519),
            _ => return None,
        })
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Material {
    Rsa { modulus: Vec<u8>, exponent: Vec<u8> },
    Curve { name: String, point: Vec<u8> },
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Key {
    id: Option<String>,
    /// The only algorithm for which the provider allows this key.
    algorithm: Option<String>,
    material: Material,
}

impl Key {
    /// Returns `None` for a key that is invalid, too weak, of an unknown type or not meant for signatures.
    fn parse(key: &Value) -> Option<Key> {
        let text = |name: &str| key[name].as_str();
        // Some providers add padding, or write a number with a leading zero byte.
        let bytes = |name: &str| from_base64_url(text(name)?.trim_end_matches('='));
        let number =
            |name: &str| Some(bytes(name)?.into_iter().skip_while(|byte| *byte == 0).collect::<Vec<u8>>());
        let coordinate = |name: &str, length: usize| {
            let number = number(name)?;
            Some([vec![0; length.checked_sub(number.len())?], number].concat())
        };
        let uncompressed =
            |length| Some([vec![4], coordinate("x", length)?, coordinate("y", length)?].concat());
        let curve = |name: &str, point| Material::Curve { name: name.to_owned(), point };

        if text("use").is_some_and(|purpose| purpose != "sig")
            || key["key_ops"].as_array().is_some_and(|operations| !operations.iter().any(|op| op == "verify"))
        {
            return None;
        }
        let material = match (text("kty")?, text("crv")) {
            ("RSA", _) => Material::Rsa {
                modulus: number("n").filter(|modulus| RSA_MODULUS_BYTES.contains(&modulus.len()))?,
                exponent: number("e")?,
            },
            ("EC", Some(name @ "P-256")) => curve(name, uncompressed(32)?),
            ("EC", Some(name @ "P-384")) => curve(name, uncompressed(48)?),
            ("OKP", Some(name @ "Ed25519")) => curve(name, bytes("x").filter(|point| point.len() == 32)?),
            _ => return None,
        };
        Some(Key { id: text("kid").map(str::to_owned), algorithm: text("alg").map(str::to_owned), material })
    }

    /// Whether the signature is right, or `None` if the key has the wrong type for the algorithm.
    fn verifies(&self, verifier: Verifier, message: &[u8], signature: &[u8]) -> Option<bool> {
        let result = match (&self.material, verifier) {
            (Material::Rsa { modulus, exponent }, Verifier::Rsa(parameters)) => {
                RsaPublicKeyComponents { n: modulus, e: exponent }.verify(parameters, message, signature)
            }
            (Material::Curve { name, point }, Verifier::Curve(curve, algorithm)) if name == curve => {
                UnparsedPublicKey::new(algorithm, point).verify(message, signature)
            }
            _ => return None,
        };
        Some(result.is_ok())
    }
}

/// The keys that may sign tokens. The default has none, and so rejects every token.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Jwks {
    keys: Vec<Key>,
}

impl Jwks {
    /// Parses a JWKS document. It skips the keys that it cannot use. As in Kafka, a set without any key
    /// is valid: the provider has withdrawn its keys.
    pub fn parse(document: &[u8]) -> Result<Jwks, JwksError> {
        let invalid = |problem: &str| JwksError(problem.to_owned());
        if document.len() > DOCUMENT_BYTES_MAX {
            return Err(invalid("it is longer than 1 MiB"));
        }
        let document = document.strip_prefix("\u{feff}".as_bytes()).unwrap_or(document);
        let json: Value = serde_json::from_slice(document).map_err(|error| {
            JwksError(format!("it is not JSON (line {}, column {})", error.line(), error.column()))
        })?;
        let listed = json["keys"].as_array().ok_or_else(|| invalid("it has no array called \"keys\""))?;
        let keys: Vec<Key> = listed.iter().filter_map(Key::parse).collect();
        if keys.len() > KEYS_MAX {
            return Err(invalid("it has more than 1000 keys"));
        }
        Ok(Jwks { keys })
    }

    /// The number of usable keys.
    pub fn key_count(&self) -> usize {
        self.keys.len()
    }

    pub(super) fn verify(
        &self,
        algorithm: &str,
        key_id: Option<&str>,
        message: &[u8],
        signature: &[u8],
    ) -> Result<(), JwtError> {
        let verifier = Verifier::named(algorithm).ok_or_else(|| JwtError::Algorithm(shortened(algorithm)))?;
        let mut named =
            self.keys.iter().filter(|key| key_id.is_none() || key.id.as_deref() == key_id).peekable();
        if let (Some(id), None) = (key_id, named.peek()) {
            return Err(JwtError::UnknownKey(shortened(id)));
        }
        let verified = named
            .filter(|key| key.algorithm.as_deref().is_none_or(|allowed| allowed == algorithm))
            .filter_map(|key| key.verifies(verifier, message, signature))
            .take(KEYS_TRIED_MAX)
            .any(|verified| verified);
        if verified { Ok(()) } else { Err(JwtError::Signature) }
    }
}
