//! Decodes the bytes of a file as they arrive, and counts lines and columns.

use crate::error::{Cause, ImportError, Position};
use crate::import_options::ImportOptions;
use crate::options::Format;
use encoding_rs::{Decoder, DecoderResult, UTF_8};

/// The first bytes of the files that are not text, and what those files are.
const SIGNATURES: [(&[u8], &str); 4] = [
    (b"PK\x03\x04", "a workbook or a ZIP archive"),
    (b"\xd0\xcf\x11\xe0", "an Excel 97 workbook"),
    (b"\x1f\x8b", "compressed with gzip"),
    (b"Obj\x01", "an Avro container"),
];

/// The text of a whole file, which has a byte order mark or is UTF-8.
pub fn decode(bytes: &[u8]) -> Result<String, ImportError> {
    let mut text = Text::new(Format::Json, &ImportOptions::default());
    text.push(bytes);
    text.finish();
    let (valid, end) = match text.rest().split_once('\0') {
        Some((before, _)) => (before, Err(Cause::Nul)),
        None => (text.rest(), text.has_ended()),
    };
    end.map_err(|cause| cause.at(Cursor::START.after(valid.as_bytes()).position))?;
    // Concatenated files have a byte order mark at the start of a later line.
    Ok(valid.split_inclusive(['\n', '\r']).map(|line| line.trim_start_matches('\u{feff}')).collect())
}

/// The decoded text that a reader has not consumed yet.
pub(crate) struct Text {
    /// A byte order mark replaces its encoding.
    decoder: Decoder,
    /// The first bytes, while they may be the start of a signature.
    start: Option<Vec<u8>>,
    decoded: String,
    consumed: usize,
    /// The characters with which the input may end. `None` allows all.
    endings: Option<&'static [char]>,
    last: Option<char>,
    /// Why no more text follows `decoded`: the input has ended, or is invalid.
    end: Option<Result<(), Cause>>,
}

impl Text {
    pub(crate) fn new(format: Format, options: &ImportOptions) -> Text {
        // A JSON document shows its own end.
        let endings: &[char] = if format == Format::Json { &['\n', '\r', ']', '}'] } else { &['\n', '\r'] };
        Text {
            decoder: options.encoding.map_or(UTF_8, |declared| declared.0).new_decoder(),
            start: Some(Vec::new()),
            decoded: String::new(),
            consumed: 0,
            endings: options.needs_line_end.then_some(endings),
            last: None,
            end: None,
        }
    }

    pub(crate) fn push(&mut self, bytes: &[u8]) {
        if self.end.is_none() {
            self.decoded.drain(..std::mem::take(&mut self.consumed));
            self.end = self.decode(bytes, false).err().map(Err);
        }
    }

    pub(crate) fn finish(&mut self) {
        if self.end.is_none() {
            self.end = Some(self.decode(&[], true).and_then(|()| match self.endings.zip(self.last) {
                Some((endings, last)) if !endings.contains(&last) => Err(Cause::UnendedLine),
                _ => Ok(()),
            }));
        }
    }

    pub(crate) fn rest(&self) -> &str {
        &self.decoded[self.consumed..]
    }

    pub(crate) fn consume(&mut self, bytes: usize) {
        self.consumed += bytes;
    }

    /// Whether the input ends after [`Text::rest`]. An error means that the text stops there too early.
    pub(crate) fn has_ended(&self) -> Result<bool, Cause> {
        self.end.clone().transpose().map(|end| end.is_some())
    }

    fn decode(&mut self, bytes: &[u8], is_last: bool) -> Result<(), Cause> {
        if let Some(mut start) = self.start.take() {
            start.extend_from_slice(bytes);
            if let Some((_, kind)) = SIGNATURES.iter().find(|(signature, _)| start.starts_with(signature)) {
                return Err(Cause::NotText(kind));
            }
            if is_last || !SIGNATURES.iter().any(|(signature, _)| signature.starts_with(&start)) {
                return self.decode(&start, is_last);
            }
            self.start = Some(start);
            return Ok(());
        }
        let length = self.decoder.max_utf8_buffer_length_without_replacement(bytes.len());
        self.decoded
            .reserve(length.expect("the bytes are in memory, so their text's length does not overflow"));
        let (result, _) =
            self.decoder.decode_to_string_without_replacement(bytes, &mut self.decoded, is_last);
        self.last = self.decoded.chars().next_back().or(self.last);
        match result {
            DecoderResult::InputEmpty => Ok(()),
            _ => Err(Cause::Encoding(self.decoder.encoding().name())),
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
        let mut line_start = 0;
        for at in memchr::memchr2_iter(b'\n', b'\r', text) {
            let after_cr = at.checked_sub(1).map_or(self.after_cr, |before| text[before] == b'\r');
            let line = self.position.line + u64::from(!(after_cr && text[at] == b'\n'));
            (self.position, line_start) = (Position { line, column: 1 }, at + 1);
        }
        let characters = text[line_start..].iter().filter(|byte| !matches!(byte, 0x80..0xc0)).count();
        self.position.column += characters as u64;
        self.after_cr = text.last().map_or(self.after_cr, |last| *last == b'\r');
        self
    }
}
