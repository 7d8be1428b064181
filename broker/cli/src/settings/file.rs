//! Reading a properties file or a secret from disk, and escaping a value for such a file.

use formats::Cause;
use model::config::properties;
use std::fs::File;
use std::io::Read;
use std::ops::RangeInclusive;
use std::path::Path;

/// A setting as one source gives it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Property {
    pub name: String,
    pub value: String,
    /// Its lines, if the source is a file.
    pub lines: Option<RangeInclusive<usize>>,
    /// Whether a backslash has joined several lines.
    pub is_continued: bool,
}

impl From<(String, String)> for Property {
    fn from((name, value): (String, String)) -> Property {
        Property { name, value, lines: None, is_continued: false }
    }
}

/// The properties of a file, in the file's order.
pub fn read(path: &Path) -> Result<Vec<Property>, String> {
    parse(&text(path)?)
}

/// The properties in the text of a file.
pub fn parse(text: &str) -> Result<Vec<Property>, String> {
    let parsed = properties::parse_with_lines(text).map_err(|error| error.to_string())?;
    let property = |(lines, name, value): (RangeInclusive<usize>, String, String)| {
        let is_continued = lines.start() != lines.end();
        Property { name, value, lines: Some(lines), is_continued }
    };
    Ok(parsed.into_iter().map(property).collect())
}

/// A value for a properties file, which Java reads as ISO 8859-1 and without leading spaces.
pub fn java_escape(value: &str) -> String {
    let escape = |(at, unit): (usize, u16)| match u8::try_from(unit) {
        Ok(byte @ b' '..=b'~') if byte != b'\\' && (byte != b' ' || at > 0) => char::from(byte).to_string(),
        _ => format!("\\u{unit:04x}"),
    };
    value.encode_utf16().enumerate().map(escape).collect()
}

/// The path in a Java system property, whose value may be a `file:` URL and start with `=`.
pub fn without_scheme(value: &str) -> &str {
    let path = value.trim_start_matches('=');
    path.strip_prefix("file://").or(path.strip_prefix("file:")).unwrap_or(path)
}

/// The pairs of a properties file, in the file's order.
pub fn pairs(path: &Path) -> Result<Vec<(String, String)>, String> {
    properties::parse(&text(path)?).map_err(|error| error.to_string())
}

/// The text of a file of at most [`properties::BYTES_MAX`] bytes.
pub fn text(path: &Path) -> Result<String, String> {
    text_of(File::open(path).map_err(|error| error.to_string())?)
}

/// Like [`text`], for an open file.
pub fn text_of(file: impl Read) -> Result<String, String> {
    let mut bytes = Vec::new();
    let limit = properties::BYTES_MAX as u64 + 1;
    let read = file.take(limit).read_to_end(&mut bytes);
    if read.map_err(|error| error.to_string())? > properties::BYTES_MAX {
        return Err(properties::PropertiesError::TooLong.to_string());
    }
    // Kafka reads properties as ISO 8859-1, so its files may have lines that are not UTF-8.
    let line = |line: &[u8]| {
        String::from_utf8(line.to_vec()).unwrap_or_else(|_| line.iter().copied().map(char::from).collect())
    };
    let text = formats::decode(&bytes).or_else(|error| match error.cause {
        Cause::Encoding("UTF-8") => {
            let unmarked = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&bytes);
            let lines = unmarked.split_inclusive(|byte| matches!(byte, b'\n' | b'\r'));
            formats::decode(lines.map(line).collect::<String>().as_bytes())
        }
        _ => Err(error),
    });
    text.map_err(|error| error.to_string())
}
