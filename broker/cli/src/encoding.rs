//! The text encodings of the files that operators write: UTF-8, Latin-1, and UTF-16 or UTF-32.

/// The byte order mark of UTF-8.
pub const UTF8_BOM: &[u8] = b"\xef\xbb\xbf";

/// An encoding with more than one byte for each ASCII character.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Wide {
    /// The encoding's name, as `iconv` spells it.
    pub name: &'static str,
    /// The byte order mark, which is as long as a code unit.
    bom: &'static [u8],
}

/// UTF-32 comes first, because its little-endian byte order mark begins with that of UTF-16.
const WIDE: [Wide; 4] = [
    Wide { name: "UTF-32LE", bom: b"\xff\xfe\0\0" },
    Wide { name: "UTF-32BE", bom: b"\0\0\xfe\xff" },
    Wide { name: "UTF-16LE", bom: b"\xff\xfe" },
    Wide { name: "UTF-16BE", bom: b"\xfe\xff" },
];

/// How many code units decide whether text without a byte order mark is in a wide encoding.
const SAMPLE_UNITS: usize = 64;

impl Wide {
    /// The encoding that the byte order mark at the start of `bytes` declares.
    pub fn declared(bytes: &[u8]) -> Option<Wide> {
        WIDE.into_iter().find(|wide| bytes.starts_with(wide.bom))
    }

    /// The encoding in which at least two, and most, of the first code units are ASCII text.
    pub fn guessed(bytes: &[u8]) -> Option<Wide> {
        WIDE.into_iter().find(|wide| {
            let sample: Vec<u32> = wide.units(bytes).take(SAMPLE_UNITS).collect();
            let ascii = sample.iter().filter(|unit| matches!(unit, 0x9 | 0xa | 0xd | 0x20..0x7f)).count();
            ascii >= 2 && ascii * 4 >= sample.len() * 3
        })
    }

    fn units(self, bytes: &[u8]) -> impl Iterator<Item = u32> {
        let push = |unit: u32, byte: &u8| unit << 8 | u32::from(*byte);
        bytes.chunks_exact(self.bom.len()).map(move |unit| match self.bom[0] {
            0xff => unit.iter().rev().fold(0, push),
            _ => unit.iter().fold(0, push),
        })
    }

    fn decode(self, bytes: &[u8]) -> Option<String> {
        if !bytes.len().is_multiple_of(self.bom.len()) {
            return None;
        }
        match self.bom.len() {
            2 => char::decode_utf16(self.units(bytes).map(|unit| unit as u16)).map(Result::ok).collect(),
            _ => self.units(bytes).map(char::from_u32).collect(),
        }
    }
}

/// Decodes a text file, or says why it is not one.
///
/// A byte order mark selects UTF-16 or UTF-32. Otherwise each line is UTF-8 if it is valid UTF-8, and Latin-1
/// (which Kafka assumes) if it is not. So one Latin-1 comment does not garble a UTF-8 path in another line.
pub fn decode(bytes: &[u8]) -> Result<String, String> {
    let text = match Wide::declared(bytes) {
        Some(wide) => wide.decode(bytes).ok_or_else(|| {
            format!("the file begins with the byte order mark of {0}, but is not valid {0}", wide.name)
        })?,
        None => bytes.split_inclusive(|byte| matches!(byte, b'\n' | b'\r')).map(utf8_or_latin1).collect(),
    };
    // Lines that a UTF-16 editor appends to a UTF-8 file, or the reverse, cannot be decoded either.
    if let Some(at) = text.find('\0') {
        let line = text[..at].matches('\n').count() + 1;
        return Err(match Wide::guessed(bytes).filter(|_| Wide::declared(bytes).is_none()) {
            Some(Wide { name, .. }) => format!(
                "the file is {name} without a byte order mark: convert it with `iconv -f {name} -t UTF-8`"
            ),
            None => {
                format!("line {line} contains a NUL byte, as UTF-16 or binary data does: save it as UTF-8")
            }
        });
    }
    // Files that were concatenated have a byte order mark at the start of a later line.
    Ok(text.split_inclusive(['\n', '\r']).map(|line| line.trim_start_matches('\u{feff}')).collect())
}

fn utf8_or_latin1(line: &[u8]) -> String {
    let line = line.strip_prefix(UTF8_BOM).unwrap_or(line);
    match str::from_utf8(line) {
        Ok(text) => text.to_owned(),
        Err(_) => line.iter().copied().map(char::from).collect(),
    }
}

#[cfg(test)]
#[path = "encoding_test.rs"]
mod tests;
