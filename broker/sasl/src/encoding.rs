//! The text encodings of binary values: base 64, and base 36 for nonces and salts.

use crate::Random;
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};

/// Standard base 64, with padding.
pub(crate) fn base64(bytes: &[u8]) -> String {
    encode(&STANDARD, bytes)
}

/// Decodes standard base 64. The padding is optional, as in Java.
pub(crate) fn from_base64(text: &str) -> Option<Vec<u8>> {
    decode(&STANDARD, &format!("{text}{}", "=".repeat(text.len().next_multiple_of(4) - text.len())))
}

/// Decodes the URL-safe base 64 of JWTs, which has no padding.
pub(crate) fn from_base64_url(text: &str) -> Option<Vec<u8>> {
    decode(&URL_SAFE_NO_PAD, text)
}

pub(crate) fn encode(engine: &impl Engine, bytes: &[u8]) -> String {
    let mut text = vec![0; bytes.len().div_ceil(3) * 4];
    let length = engine.encode_slice(bytes, &mut text).expect("the buffer has room for the padding");
    text[..length].iter().copied().map(char::from).collect()
}

fn decode(engine: &impl Engine, text: &str) -> Option<Vec<u8>> {
    let mut bytes = vec![0; text.len().div_ceil(4) * 3];
    let length = engine.decode_slice(text, &mut bytes).ok()?;
    bytes.truncate(length);
    Some(bytes)
}

/// 130 of the random bits in base 36, which is the form of Kafka's nonces and salts.
pub(crate) fn random_text(random: &Random) -> String {
    let mut number = random[..17].to_vec();
    number[0] &= 0b11;
    let mut digits = Vec::new();
    loop {
        let mut remainder = 0;
        for byte in &mut number {
            let dividend = remainder << 8 | u32::from(*byte);
            (*byte, remainder) = ((dividend / 36) as u8, dividend % 36);
        }
        digits.extend(char::from_digit(remainder, 36));
        if number.iter().all(|byte| *byte == 0) {
            return digits.iter().rev().collect();
        }
    }
}

#[cfg(test)]
#[path = "encoding_prop.rs"]
mod props;
