//! Reading a properties file or a secret from disk.

use crate::encoding;
use model::config::properties;
use std::fs::File;
use std::io::Read;
use std::path::Path;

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
    encoding::decode(&bytes)
}
