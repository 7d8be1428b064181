//! Decodes the bytes of a file as they arrive, and counts lines and columns.

use crate::error::{Cause, Position};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Encoding {
    Utf8,
    Utf16 { big_endian: bool },
}

/// The first bytes of a file and what they mean. UTF-32LE comes before UTF-16LE, whose mark it starts with.
const SIGNATURES: [(&[u8], Result<Encoding, Cause>); 8] = [
    (b"\xef\xbb\xbf", Ok(Encoding::Utf8)),
    (b"\xff\xfe\0\0", Err(Cause::Encoding("UTF-8 or UTF-16"))),
    (b"\xff\xfe", Ok(Encoding::Utf16 { big_endian: false })),
    (b"\xfe\xff", Ok(Encoding::Utf16 { big_endian: true })),
    (b"PK\x03\x04", Err(Cause::NotText("a workbook or a ZIP archive"))),
    (b"\xd0\xcf\x11\xe0", Err(Cause::NotText("an Excel 97 workbook"))),
    (b"\x1f\x8b", Err(Cause::NotText("compressed with gzip"))),
    (b"Obj\x01", Err(Cause::NotText("an Avro container"))),
];

/// The decoded text that a reader has not consumed yet.
#[derive(Default)]
pub(crate) struct Text {
    encoding: Option<Encoding>,
    /// An incomplete signature or character, or the bytes from the first invalid one.
    undecoded: Vec<u8>,
    decoded: String,
    consumed: usize,
    /// Why no more text follows `decoded`: the input has ended, or is invalid.
    end: Option<Result<(), Cause>>,
}

impl Text {
    pub(crate) fn push(&mut self, bytes: &[u8]) {
        if self.end.is_none() {
            self.decoded.drain(..std::mem::take(&mut self.consumed));
            self.undecoded.extend_from_slice(bytes);
            self.end = self.decode(false).err().map(Err);
        }
    }

    pub(crate) fn finish(&mut self) {
        if self.end.is_none() {
            self.end = Some(self.decode(true));
        }
    }

    pub(crate) fn rest(&self) -> &str {
        &self.decoded[self.consumed..]
    }

    pub(crate) fn consume(&mut self, bytes: usize) {
        self.consumed += bytes;
    }

    /// Whether the input ends after [`Text::rest`]. An error means that invalid bytes follow it.
    pub(crate) fn has_ended(&self) -> Result<bool, Cause> {
        self.end.clone().transpose().map(|end| end.is_some())
    }

    fn decode(&mut self, is_last: bool) -> Result<(), Cause> {
        if self.encoding.is_none() {
            let start = self.undecoded.as_slice();
            if !is_last
                && SIGNATURES.iter().any(|(bytes, _)| bytes.len() > start.len() && bytes.starts_with(start))
            {
                return Ok(());
            }
            let found = SIGNATURES.into_iter().find(|(bytes, _)| start.starts_with(bytes));
            let (mark, encoding) = found.unwrap_or((b"", Ok(Encoding::Utf8)));
            self.encoding = Some(encoding?);
            self.undecoded.drain(..mark.len());
        }
        let (name, (used, is_invalid)) = match self.encoding {
            Some(Encoding::Utf16 { big_endian }) => {
                ("UTF-16", utf16(&self.undecoded, big_endian, &mut self.decoded))
            }
            _ => ("UTF-8", utf8(&self.undecoded, &mut self.decoded)),
        };
        self.undecoded.drain(..used);
        if is_invalid || (is_last && !self.undecoded.is_empty()) {
            Err(Cause::Encoding(name))
        } else {
            Ok(())
        }
    }
}

/// Appends the valid start of `bytes`. Returns its length, and whether more bytes cannot make the rest valid.
fn utf8(bytes: &[u8], out: &mut String) -> (usize, bool) {
    let (valid, is_invalid) = match str::from_utf8(bytes) {
        Ok(text) => (text, false),
        Err(error) => {
            (bytes.utf8_chunks().next().map_or("", |chunk| chunk.valid()), error.error_len().is_some())
        }
    };
    out.push_str(valid);
    (valid.len(), is_invalid)
}

/// Like [`utf8`].
fn utf16(bytes: &[u8], big_endian: bool, out: &mut String) -> (usize, bool) {
    let unit =
        |pair: &[u8; 2]| if big_endian { u16::from_be_bytes(*pair) } else { u16::from_le_bytes(*pair) };
    let mut used = 0;
    for decoded in char::decode_utf16(bytes.as_chunks().0.iter().map(unit)) {
        let Ok(c) = decoded else { return (used, bytes.len() - used >= 4) };
        out.push(c);
        used += 2 * c.len_utf16();
    }
    (used, false)
}

/// The position of the next character.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Cursor {
    pub(crate) position: Position,
    after_cr: bool,
}

impl Cursor {
    pub(crate) const START: Cursor = Cursor { position: Position { line: 1, column: 1 }, after_cr: false };

    /// The cursor after `text`, which is UTF-8 and may end inside a character.
    pub(crate) fn after(mut self, text: &[u8]) -> Cursor {
        for &byte in text {
            match byte {
                b'\n' if self.after_cr => {}
                b'\n' | b'\r' => self.position = Position { line: self.position.line + 1, column: 1 },
                0x80..0xc0 => {}
                _ => self.position.column += 1,
            }
            self.after_cr = byte == b'\r';
        }
        self
    }
}
