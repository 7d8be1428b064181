//! Reads PEM. Line breaks carry no meaning here, because a properties file joins continued lines. Text
//! outside the blocks, such as openssl's bag attributes, is ignored.

use super::{Contents, KeyEntry, Password, StoreError, pkcs12, plain_key};
use crate::der;
use base64::Engine;
use openssl::pkey::{PKey, Private};

const CORRUPT: StoreError = StoreError::Corrupt("PEM text");

pub(super) fn decode(bytes: &[u8], key_password: Option<Password>) -> Result<Contents, StoreError> {
    let text = text(bytes);
    let mut blocks = text.split("-----BEGIN ").skip(1).peekable();
    blocks.peek().ok_or(StoreError::UnknownFormat)?;
    let (mut keys, mut certificates) = (Vec::new(), Vec::new());
    for block in blocks {
        let (label, rest) = block.split_once("-----").ok_or(CORRUPT)?;
        let (body, _) = rest.split_once(&format!("-----END {label}-----")).ok_or(CORRUPT)?;
        match (label, key_password) {
            ("CERTIFICATE" | "X509 CERTIFICATE", _) => certificates.push(base64(body)?.into()),
            // openssl's trust settings follow the certificate. They may forbid its use, so a certificate that
            // has any is skipped.
            ("TRUSTED CERTIFICATE", _) => {
                let bytes = base64(body)?;
                if der::elements(&bytes).count() == 1 {
                    certificates.push(bytes.into());
                }
            }
            (_, Some(password)) if label.ends_with("PRIVATE KEY") => keys.push(key(label, body, password)?),
            _ => {}
        }
    }
    let keys = keys.into_iter().map(|key| KeyEntry { key, chain: certificates.clone() }).collect();
    Ok(Contents { keys, certificates })
}

fn key(label: &str, body: &str, password: Password) -> Result<PKey<Private>, StoreError> {
    if body.contains("Proc-Type:") {
        return Err(StoreError::KeyEncryption);
    }
    match label {
        "ENCRYPTED PRIVATE KEY" => pkcs12::decrypt_key(&base64(body)?, password),
        "PRIVATE KEY" | "RSA PRIVATE KEY" | "EC PRIVATE KEY" | "DSA PRIVATE KEY" => plain_key(&base64(body)?),
        _ => Err(StoreError::UnsupportedKey("this type of key".to_owned())),
    }
}

/// PEM is ASCII, so dropping all other bytes and NUL also reads the UTF-16 that PowerShell writes, and
/// removes byte order marks and no-break spaces. An environment variable often has `\n` in place of a line
/// break.
fn text(bytes: &[u8]) -> String {
    let ascii: String =
        bytes.iter().filter(|byte| matches!(byte, 1..=0x7f)).map(|&byte| char::from(byte)).collect();
    ascii.replace("\\n", "\n").replace("\\r", "\n")
}

fn base64(body: &str) -> Result<Vec<u8>, StoreError> {
    let digits: Vec<u8> = body.bytes().filter(|byte| !byte.is_ascii_whitespace() && *byte != b'\\').collect();
    let mut bytes = vec![0; digits.len()];
    let length =
        base64::engine::general_purpose::STANDARD.decode_slice(&digits, &mut bytes).map_err(|_| CORRUPT)?;
    bytes.truncate(length);
    Ok(bytes)
}
