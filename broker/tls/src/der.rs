//! Splits and builds DER elements, for the few places that need bytes which the libraries do not expose.

pub(crate) const BOOLEAN: u8 = 0x01;
pub(crate) const INTEGER: u8 = 0x02;
pub(crate) const BIT_STRING: u8 = 0x03;
pub(crate) const OCTET_STRING: u8 = 0x04;
pub(crate) const OID: u8 = 0x06;
pub(crate) const SEQUENCE: u8 = 0x30;
pub(crate) const SET: u8 = 0x31;

/// One element with a tag of one byte.
#[derive(Clone, Copy)]
pub(crate) struct Element<'a> {
    pub tag: u8,
    pub contents: &'a [u8],
    /// The tag, the length and the contents.
    pub encoded: &'a [u8],
}

impl<'a> Element<'a> {
    /// The contents, if the element has this tag.
    pub fn of(&self, tag: u8) -> Option<&'a [u8]> {
        (self.tag == tag).then_some(self.contents)
    }

    /// The text, such as `2.5.4.3`, if the element is an OBJECT IDENTIFIER in its only valid encoding.
    pub fn oid(&self) -> Option<String> {
        let contents = self.of(OID).filter(|contents| contents.last().is_some_and(|last| *last < 0x80))?;
        let append = |number: u128, digit: &u8| Some(number.checked_mul(128)? | u128::from(digit & 0x7f));
        let mut arcs = contents
            .split_inclusive(|byte| *byte < 0x80)
            .map(|digits| digits.iter().try_fold(0, append).filter(|_| digits[0] != 0x80));
        let both = arcs.next()??;
        let first = both.min(80) / 40;
        arcs.try_fold(format!("{first}.{}", both - first * 40), |text, arc| {
            Some(text + &format!(".{}", arc?))
        })
    }
}

pub(crate) fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// All elements of `input`, or `None` if one is malformed.
pub(crate) fn children(input: &[u8]) -> Option<Vec<Element<'_>>> {
    let children: Vec<_> = elements(input).collect();
    let bytes: usize = children.iter().map(|child| child.encoded.len()).sum();
    (bytes == input.len() && children.iter().all(|child| child.tag & 0x1f != 0x1f)).then_some(children)
}

/// The contents of `input`, if it is exactly one element with this tag.
pub(crate) fn only(input: &[u8], tag: u8) -> Option<&[u8]> {
    elements(input).next().filter(|element| element.encoded.len() == input.len())?.of(tag)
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
