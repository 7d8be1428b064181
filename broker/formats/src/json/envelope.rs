//! Reads the object that holds a record's key, value and headers, as `json/writer.rs` writes it.

use super::syntax;
use crate::convert::{Draft, Headers, Part};
use crate::error::Cause;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;

/// Parses compact JSON. The topic and the offset are the original record's and are ignored.
pub(crate) fn parse(line: u64, json: &str) -> Result<Draft, Cause> {
    let shape = Cause::Envelope(
        "expected an object with \"value\", and optionally \"key\", \"headers\", \"encoding\", \"partition\", \
         \"offset\" and \"timestamp\"",
    );
    let (mut key, mut value, mut encoding, mut headers) = (Part::Null, None, None, Vec::new());
    let (mut partition, mut timestamp) = (None, None);
    for member in syntax::each_member(json) {
        match &*member.name {
            "key" => {
                key = base64(member.json).map_or_else(|| Part::from_json(member.json.to_owned()), Part::Bytes)
            }
            "value" => value = Some(member.json),
            "encoding" => encoding = Some(member.json),
            "headers" => headers = parse_headers(member.json)?,
            "partition" => partition = Some(member.json.to_owned()),
            "timestamp" => timestamp = Some(member.json.to_owned()),
            "topic" | "offset" => {}
            _ => return Err(shape),
        }
    }
    let value = value.ok_or(shape)?;
    let value = match encoding {
        None => Some(Part::from_json(value.to_owned())),
        Some("\"text\"" | "\"base64\"") => bytes(value).map(Part::Bytes),
        Some(_) => None,
    };
    let invalid = "\"encoding\" must be \"text\" for a string, or \"base64\" for {\"base64\": ...}";
    Ok(Draft { line, partition, timestamp, key, value: value.ok_or(Cause::Envelope(invalid))?, headers })
}

/// Parses compact JSON such as `[{"key":"source","value":"import"}]`.
pub(crate) fn parse_headers(json: &str) -> Result<Headers, Cause> {
    let header = |element: syntax::Member<'_>| {
        let members = syntax::members(element.json).filter(|members| members.len() == 2)?;
        let member = |name: &str| members.iter().find(|member| member.name == name).map(|member| member.json);
        let value = match member("value")? {
            "null" => None,
            value => Some(bytes(value)?.into()),
        };
        Some((syntax::string(member("key")?)?.into_owned(), value))
    };
    let headers = syntax::elements(json).and_then(|elements| elements.into_iter().map(header).collect());
    headers.ok_or(Cause::Envelope("the headers must be an array of objects with \"key\" and \"value\""))
}

/// The bytes of a string or of `{"base64": ...}`.
fn bytes(json: &str) -> Option<Vec<u8>> {
    syntax::string(json).map(|text| text.into_owned().into_bytes()).or_else(|| base64(json))
}

fn base64(json: &str) -> Option<Vec<u8>> {
    STANDARD.decode(json.strip_prefix("{\"base64\":\"")?.strip_suffix("\"}")?).ok()
}
