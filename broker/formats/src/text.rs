//! Decodes the bytes of a file as they arrive, and counts lines and columns.

use crate::encoding::{self, WesternCheck};
use crate::error::{Cause, Position};
use crate::import_options;
use crate::options::Format;
use encoding_rs::{Decoder, Encoding, UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252};

/// The first bytes of a file and what they mean. UTF-32LE comes before UTF-16LE, whose mark it starts with.
static SIGNATURES: [(&[u8], Result<&Encoding, Cause>); 8] = [
    (b"\xef\xbb\xbf", Ok(UTF_8)),
    (b"\xff\xfe\0\0", Err(Cause::Encoding("UTF-8 or UTF-16"))),
    (b"\xff\xfe", Ok(UTF_16LE)),
    (b"\xfe\xff", Ok(UTF_16BE)),
    (b"PK\x03\x04", Err(Cause::NotText("a workbook or a ZIP archive"))),
    (b"\xd0\xcf\x11\xe0", Err(Cause::NotText("an Excel 97 workbook"))),
    (b"\x1f\x8b", Err(Cause::NotText("compressed with gzip"))),
    (b"Obj\x01", Err(Cause::NotText("an Avro container"))),
];

enum Decoding {
    /// The signature is not complete yet.
    Unknown,
    /// UTF-8 or Windows-1252, of which only ASCII has appeared. The byte is the last one.
    Ascii(u8),
    Utf8,
    Guessed(Decoder, WesternCheck),
    Known(Decoder),
}

/// The decoded text that a reader has not consumed yet.
pub(crate) struct Text {
    /// The encoding of a file without a byte order mark, or `None` if the bytes decide.
    declared: Option<&'static Encoding>,
    decoding: Decoding,
    /// An incomplete signature or character, or the bytes from the first invalid one.
    undecoded: Vec<u8>,
    decoded: String,
    consumed: usize,
    /// Why no more text follows `decoded`: the input has ended, or is invalid.
    end: Option<Result<(), Cause>>,
}

impl Text {
    pub(crate) fn new(format: Format, declared: Option<import_options::Encoding>) -> Text {
        Text {
            // RFC 8259 requires UTF-8 for JSON.
            declared: declared.map(|declared| declared.0).or((format != Format::Csv).then_some(UTF_8)),
            decoding: Decoding::Unknown,
            undecoded: Vec::new(),
            decoded: String::new(),
            consumed: 0,
            end: None,
        }
    }

    /// Whether the text is read as Windows-1252 because it is not UTF-8.
    pub(crate) fn is_guessed(&self) -> bool {
        matches!(self.decoding, Decoding::Guessed(..)) && !matches!(self.end, Some(Err(_)))
    }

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
        if matches!(self.decoding, Decoding::Unknown) {
            let start = self.undecoded.as_slice();
            if !is_last
                && SIGNATURES.iter().any(|(bytes, _)| bytes.len() > start.len() && bytes.starts_with(start))
            {
                return Ok(());
            }
            let found = SIGNATURES.iter().find(|(bytes, _)| start.starts_with(bytes));
            let marked = found.map(|(_, encoding)| encoding.clone()).transpose()?;
            self.decoding = match marked.or(self.declared) {
                None => Decoding::Ascii(0),
                Some(encoding) if encoding == UTF_8 => Decoding::Utf8,
                Some(encoding) => Decoding::Known(encoding.new_decoder_without_bom_handling()),
            };
            self.undecoded.drain(..found.map_or(0, |(mark, _)| mark.len()));
        }
        let (bytes, out) = (self.undecoded.as_slice(), &mut self.decoded);
        let (name, (used, is_invalid)) = match &mut self.decoding {
            Decoding::Known(decoder) => {
                let name = decoder.encoding().name();
                let name = if name.starts_with("UTF-16") { "UTF-16" } else { name };
                (name, encoding::decode(decoder, bytes, is_last, out))
            }
            Decoding::Guessed(decoder, check) => {
                let accepted = check.accept(bytes);
                let (used, _) = encoding::decode(decoder, &bytes[..accepted], false, out);
                ("UTF-8 or Windows-1252", (used, used < bytes.len()))
            }
            _ => ("UTF-8", encoding::utf8(bytes, out)),
        };
        if let Decoding::Ascii(last) = self.decoding {
            let valid = &bytes[..used];
            self.decoding = match valid.is_ascii() {
                true => Decoding::Ascii(valid.last().copied().unwrap_or(last)),
                false => Decoding::Utf8,
            };
        }
        self.undecoded.drain(..used);
        match (is_invalid || (is_last && !self.undecoded.is_empty()), &self.decoding) {
            (false, _) => Ok(()),
            (true, &Decoding::Ascii(last)) => {
                let decoder = WINDOWS_1252.new_decoder_without_bom_handling();
                self.decoding = Decoding::Guessed(decoder, WesternCheck::after(last));
                self.decode(is_last)
            }
            (true, _) => Err(Cause::Encoding(name)),
        }
    }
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
