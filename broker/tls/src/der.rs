//! Splits and builds DER elements, for the few places that need bytes which the libraries do not expose.

pub(crate) const INTEGER: u8 = 0x02;
pub(crate) const BIT_STRING: u8 = 0x03;
pub(crate) const OCTET_STRING: u8 = 0x04;
pub(crate) const OID: u8 = 0x06;
pub(crate) const SEQUENCE: u8 = 0x30;
pub(crate) const EXPLICIT_0: u8 = 0xa0;
pub(crate) const EXPLICIT_1: u8 = 0xa1;

/// One element with a tag of one byte.
#[derive(Clone, Copy)]
pub(crate) struct Element<'a> {
    pub tag: u8,
    pub contents: &'a [u8],
    /// The tag, the length and the contents.
    pub encoded: &'a [u8],
}

/// The consecutive elements of `input`, up to the first that is malformed.
pub(crate) fn elements(mut input: &[u8]) -> impl Iterator<Item = Element<'_>> {
    std::iter::from_fn(move || {
        let (&[tag, first], rest) = input.split_first_chunk()?;
        let (length, rest) = match first {
            0..=0x7f => (usize::from(first), rest),
            0x81..=0x83 => {
                let (digits, rest) = rest.split_at_checked(usize::from(first & 0x7f))?;
                (digits.iter().fold(0, |length, &digit| length << 8 | usize::from(digit)), rest)
            }
            _ => return None,
        };
        let (contents, rest) = rest.split_at_checked(length)?;
        let encoded = &input[..input.len() - rest.len()];
        input = rest;
        Some(Element { tag, contents, encoded })
    })
}

/// The contents of the element at `index`.
pub(crate) fn nth(input: &[u8], index: usize) -> Option<&[u8]> {
    elements(input).nth(index).map(|element| element.contents)
}

/// An element whose contents are the concatenation of `parts`.
pub(crate) fn encode(tag: u8, parts: &[&[u8]]) -> Vec<u8> {
    let contents = parts.concat();
    let digits = contents.len().to_be_bytes();
    let digits = &digits[contents.len().leading_zeros() as usize / 8..];
    match contents.len() {
        length @ 0..=0x7f => [&[tag, length as u8], &contents[..]].concat(),
        _ => [&[tag, 0x80 | digits.len() as u8], digits, &contents].concat(),
    }
}
