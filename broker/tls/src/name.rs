//! Formats a distinguished name as Java's `X500Principal.getName()` does (RFC 2253). ACLs and principal
//! mapping rules that were written for Kafka depend on this exact form.

use crate::der::{self, Element, SEQUENCE, SET};

const COMMON_NAME: &str = "2.5.4.3";

/// The attribute types that RFC 2253 names. Others are written as an OID with a hexadecimal value.
const KEYWORDS: [(&str, &str); 9] = [
    (COMMON_NAME, "CN"),
    ("2.5.4.6", "C"),
    ("2.5.4.7", "L"),
    ("2.5.4.8", "ST"),
    ("2.5.4.9", "STREET"),
    ("2.5.4.10", "O"),
    ("2.5.4.11", "OU"),
    ("0.9.2342.19200300.100.1.1", "UID"),
    ("0.9.2342.19200300.100.1.25", "DC"),
];

/// The RFC 2253 form of a DER-encoded name, or `None` if it is malformed.
pub(crate) fn rfc2253(name: &[u8]) -> Option<String> {
    let join = |rdn: &Vec<Attribute>| rdn.iter().map(Attribute::format).collect::<Vec<_>>().join("+");
    Some(parse(name)?.iter().rev().map(join).collect::<Vec<_>>().join(","))
}

/// The most specific common name: the first one in the last relative distinguished name that has any.
pub(crate) fn common_name(name: &[u8]) -> Option<String> {
    let rdns = parse(name)?;
    rdns.iter().rev().flatten().find(|attribute| attribute.oid == COMMON_NAME)?.any_text()
}

struct Attribute<'a> {
    oid: String,
    value: Element<'a>,
}

/// The attributes of each relative distinguished name, in the order of the encoding. A name that is only
/// partly readable must not become a principal.
fn parse(name: &[u8]) -> Option<Vec<Vec<Attribute<'_>>>> {
    fn attribute(pair: Element<'_>) -> Option<Attribute<'_>> {
        let [oid, value] = der::children(pair.of(SEQUENCE)?)?[..] else { return None };
        Some(Attribute { oid: oid.oid()?, value })
    }
    let rdns = der::children(der::only(name, SEQUENCE)?)?;
    rdns.into_iter().map(|rdn| der::children(rdn.of(SET)?)?.into_iter().map(attribute).collect()).collect()
}

impl Attribute<'_> {
    /// The value, if it is a valid string or a UniversalString, which a principal has in hexadecimal.
    fn any_text(&self) -> Option<String> {
        let (0x1c, (units, [])) = (self.value.tag, self.value.contents.as_chunks()) else {
            return self.text();
        };
        units.iter().map(|unit| char::from_u32(u32::from_be_bytes(*unit))).collect()
    }

    fn format(&self) -> String {
        let keyword = KEYWORDS.iter().find(|(oid, _)| *oid == self.oid).map(|(_, keyword)| *keyword);
        if let (Some(keyword), Some(text)) = (keyword, self.text()) {
            return format!("{keyword}={}", escape(&text));
        }
        format!("{}=#{}", keyword.unwrap_or(&self.oid), der::hex(self.value.encoded))
    }

    /// The value, if it is a valid string. Nothing is replaced, so different texts stay different.
    fn text(&self) -> Option<String> {
        let bytes = self.value.contents;
        match self.value.tag {
            // UTF8String, PrintableString, IA5String and GeneralString.
            0x0c | 0x13 | 0x16 | 0x1b => String::from_utf8(bytes.to_vec()).ok(),
            // T61String, which is Latin-1 in practice.
            0x14 => Some(bytes.iter().copied().map(char::from).collect()),
            // BMPString.
            0x1e => {
                let (units, []) = bytes.as_chunks() else { return None };
                char::decode_utf16(units.iter().copied().map(u16::from_be_bytes)).map(Result::ok).collect()
            }
            _ => None,
        }
    }
}

fn escape(text: &str) -> String {
    let blank = [' ', '\r'];
    let inner = text.len() - text.trim_start_matches(blank).len()..text.trim_end_matches(blank).len();
    let mut escaped = String::new();
    for (at, character) in text.char_indices() {
        if character == '\0' {
            escaped.push_str("\\00");
            continue;
        }
        if ",=+<>#;\"\\".contains(character) || !inner.contains(&at) {
            escaped.push('\\');
        }
        escaped.push(character);
    }
    escaped
}
