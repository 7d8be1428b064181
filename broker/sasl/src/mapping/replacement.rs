//! The replacement of a mapping rule, in Java's syntax: `$1`, `${name}`, and a backslash before a literal.

use regex_lite::Captures;

#[derive(Clone, Debug)]
enum Part {
    Literal(char),
    Group(usize),
}

#[derive(Clone, Debug)]
pub(super) struct Replacement(Vec<Part>);

impl Replacement {
    /// `groups` has an entry for each group of the pattern, with its name if it has one.
    pub fn parse(text: &str, groups: &[Option<&str>]) -> Result<Replacement, &'static str> {
        let mut parts = Vec::new();
        let mut characters = text.chars();
        while let Some(character) = characters.next() {
            parts.push(match character {
                '\\' => Part::Literal(characters.next().ok_or("its replacement ends with a backslash")?),
                '$' => {
                    let (part, rest) = reference(characters.as_str(), groups)?;
                    characters = rest.chars();
                    part
                }
                literal => Part::Literal(literal),
            });
        }
        Ok(Replacement(parts))
    }

    pub fn append(&self, captures: &Captures<'_>, result: &mut String) {
        for part in &self.0 {
            match part {
                Part::Literal(character) => result.push(*character),
                Part::Group(index) => {
                    result.push_str(captures.get(*index).map_or("", |group| group.as_str()))
                }
            }
        }
    }
}

/// Parses the reference after a dollar sign, and returns the text after it.
fn reference<'a>(text: &'a str, groups: &[Option<&str>]) -> Result<(Part, &'a str), &'static str> {
    let unknown = "its replacement refers to a group that the pattern does not have";
    if let Some((name, rest)) = text.strip_prefix('{').and_then(|text| text.split_once('}')) {
        return Ok((Part::Group(groups.iter().position(|group| *group == Some(name)).ok_or(unknown)?), rest));
    }
    // The reference is the longest run of digits that is the number of a group.
    let (mut group, mut digits) = (0, 0);
    for digit in text.bytes().take_while(u8::is_ascii_digit) {
        let longer = group * 10 + usize::from(digit - b'0');
        if longer >= groups.len() {
            break;
        }
        (group, digits) = (longer, digits + 1);
    }
    match digits {
        0 if !text.starts_with(|digit: char| digit.is_ascii_digit()) => {
            Err("its replacement has a $ without a group; write a dollar sign as \\$")
        }
        0 if groups.len() == 1 => Err(unknown),
        // Kafka keeps a number that is too high as text, if the pattern has any group.
        0 => Ok((Part::Literal('$'), text)),
        _ => Ok((Part::Group(group), &text[digits..])),
    }
}
