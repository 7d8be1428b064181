//! Decodes bytes to text, and recognizes Windows-1252.

use encoding_rs::{Decoder, DecoderResult};

/// The valid start of some bytes: its length, and whether more bytes cannot make the rest valid.
pub(crate) type Decoded = (usize, bool);

/// Appends the valid start of UTF-8.
pub(crate) fn utf8(bytes: &[u8], out: &mut String) -> Decoded {
    let (valid, is_invalid) = match str::from_utf8(bytes) {
        Ok(text) => (text, false),
        Err(error) => {
            (bytes.utf8_chunks().next().map_or("", |chunk| chunk.valid()), error.error_len().is_some())
        }
    };
    out.push_str(valid);
    (valid.len(), is_invalid)
}

/// Appends the valid start of `bytes`. The decoder keeps an incomplete character.
pub(crate) fn decode(decoder: &mut Decoder, bytes: &[u8], is_last: bool, out: &mut String) -> Decoded {
    let length = decoder.max_utf8_buffer_length_without_replacement(bytes.len());
    out.reserve(length.expect("the bytes are in memory, so three times their length does not overflow"));
    let (result, used) = decoder.decode_to_string_without_replacement(bytes, out, is_last);
    (used, result != DecoderResult::InputEmpty)
}

/// Checks that bytes are probably Western text in Windows-1252, in which almost any byte is valid.
pub(crate) struct WesternCheck {
    /// The last three bytes, the newest one last.
    before: [u8; 3],
}

impl WesternCheck {
    /// Continues after the ASCII character `last`.
    pub(crate) fn after(last: u8) -> WesternCheck {
        WesternCheck { before: [0, 0, last] }
    }

    /// The number of bytes before the first one that shows another encoding.
    pub(crate) fn accept(&mut self, bytes: &[u8]) -> usize {
        let is_foreign = |&byte: &u8| {
            let [a, b, c] = self.before;
            self.before = [b, c, byte];
            (c | byte) >= 0x80 && shows_other_encoding([a, b, c, byte])
        };
        bytes.iter().position(is_foreign).unwrap_or(bytes.len())
    }
}

fn shows_other_encoding(bytes: [u8; 4]) -> bool {
    match bytes {
        // Windows-1252 does not define these.
        [.., 0x81 | 0x8d | 0x8f | 0x90 | 0x9d] => true,
        // Accents and punctuation in UTF-8.
        [.., 0xc2 | 0xc3, 0x80..0xc0] | [_, 0xe2, 0x80..0xc0, 0x80..0xc0] => true,
        // Words in another script.
        _ if bytes.iter().all(|byte| *byte > 0xa0) => true,
        // Symbols and capitals after a small letter: accents of Mac Roman and of the DOS code pages.
        [.., b'a'..=b'z', 0x82..=0x84 | 0x88 | 0x8a | 0x8c | 0x8e | 0x9f] => true,
        // Symbols inside a word: letters of Windows-1250.
        [_, before, 0xa1 | 0xa3 | 0xa5 | 0xaf | 0xb1 | 0xb3 | 0xb9 | 0xbe | 0xbf, b'a'..=b'z'] => {
            before.is_ascii_alphabetic()
        }
        _ => false,
    }
}
