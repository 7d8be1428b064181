//! Reads a schema from a file, and finds its format.

use formats::{ImportOptions, Importer};
use schema::Format;
use schema::limits::MAX_SCHEMA_BYTES;
use serde_json::Value;
use std::io::Read;
use std::path::Path;

/// The largest file. UTF-16 takes twice the bytes of UTF-8.
const FILE_BYTES_MAX: usize = 2 * MAX_SCHEMA_BYTES;

/// The format and the text of the schema in a file, or in standard input for `-`.
pub fn read(path: &Path, format: Option<Format>) -> Result<(Format, String), String> {
    let input: Box<dyn Read> = match path == Path::new("-") {
        true => Box::new(std::io::stdin()),
        false => Box::new(std::fs::File::open(path).map_err(|error| error.to_string())?),
    };
    let mut bytes = Vec::new();
    if input.take(FILE_BYTES_MAX as u64 + 1).read_to_end(&mut bytes).map_err(|error| error.to_string())?
        > FILE_BYTES_MAX
    {
        return Err(format!("the file is too large: a schema may have {MAX_SCHEMA_BYTES} bytes"));
    }
    let extension = path.extension().map(|extension| extension.to_ascii_lowercase());
    let by_extension = match extension.as_ref().and_then(|extension| extension.to_str()) {
        Some("avsc") => Some(Format::Avro),
        Some("proto") => Some(Format::Protobuf),
        _ => None,
    };
    parse(&bytes, format.or(by_extension))
}

fn parse(bytes: &[u8], format: Option<Format>) -> Result<(Format, String), String> {
    let text = decode(bytes)?;
    if text.trim().is_empty() {
        return Err("the file is empty".to_owned());
    }
    let is_protobuf = || {
        text.lines().any(|line| {
            ["syntax", "message ", "enum "].iter().any(|start| line.trim_start().starts_with(start))
        })
    };
    if format == Some(Format::Protobuf) || (format.is_none() && is_protobuf()) {
        return Ok((Format::Protobuf, text));
    }
    // The importer also rejects a key that an object has twice, of which a registry would keep one.
    let options = ImportOptions { record_bytes_max: Some(FILE_BYTES_MAX), ..ImportOptions::default() };
    Importer::read_all(formats::Format::Json, options, text.as_bytes()).map_err(|error| error.to_string())?;
    let json: Value = serde_json::from_str(&text).map_err(|error| format!("invalid JSON: {error}"))?;
    let ambiguous = "it may be an Avro schema or a JSON Schema: use --type avro or --type json";
    Ok((format.or_else(|| format_of(&json)).ok_or(ambiguous)?, text))
}

/// The text with LF line ends, so that every copy of a file gives the same schema.
fn decode(bytes: &[u8]) -> Result<String, String> {
    let text = formats::decode(bytes).map_err(|error| error.to_string())?;
    Ok(text.replace("\r\n", "\n").replace('\r', "\n"))
}

/// The format, if `json` can be a schema in only one.
fn format_of(json: &Value) -> Option<Format> {
    let has_any = |keys: &[&str]| keys.iter().any(|key| json.get(key).is_some());
    match json["type"].as_str() {
        _ if json.is_string() || json.is_array() => Some(Format::Avro),
        Some(
            "record" | "error" | "enum" | "fixed" | "map" | "int" | "long" | "float" | "double" | "bytes",
        ) => Some(Format::Avro),
        Some("object" | "integer" | "number") => Some(Format::Json),
        _ if has_any(&["$schema", "$ref", "properties", "oneOf", "anyOf", "allOf"]) => Some(Format::Json),
        _ => None,
    }
}

#[cfg(test)]
#[path = "file_test.rs"]
mod tests;
