//! The checks that a file passes before protox and prost-reflect see it.
//!
//! Both libraries are written for files that the user trusts. They recurse without a limit in option values,
//! take quadratic or exponential time on some files, and panic on some that `protoc` would reject.

use std::collections::BTreeSet;

use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};
use prost_reflect::prost_types::{
    DescriptorProto, EnumDescriptorProto, FieldDescriptorProto, FileDescriptorProto,
};

use super::names::join;
use crate::ParseError;
use crate::error::shorten;

/// The deepest nesting of braces and brackets: messages, and the values of options.
pub(super) const MAX_NESTING: usize = 32;

/// The longest name, with its package and the messages around it, in bytes.
pub(super) const MAX_NAME_BYTES: usize = 512;

/// The most dots in the name of an option or of a field's type. Each can add a level to an option's value.
const MAX_NAME_DOTS: usize = 48;

/// The most ranges in an `extensions` statement with options, which protox copies for each range.
const MAX_RANGES_WITH_OPTIONS: usize = 8;

/// The most reserved and extension ranges of one type. prost-reflect compares each with each field.
const MAX_RANGES: usize = 1000;

/// The most messages, fields, enums and enum values of a schema with its imports.
pub(super) const MAX_DECLARATIONS: usize = 20_000;

/// The most extensions of a schema with its imports. prost-reflect finds one by a linear search.
const MAX_EXTENSIONS: usize = 1000;

/// The most public imports of a schema with its imports. prost-reflect follows every path through them.
const MAX_PUBLIC_IMPORTS: usize = 32;

pub(super) fn at_most(count: usize, limit: usize, what: &'static str) -> Result<(), ParseError> {
    if count > limit { Err(ParseError::Limit { what, limit }) } else { Ok(()) }
}

/// Checks the limits that must hold before parsing, and returns the text with spaces for its comments. protox
/// then cannot disagree with this function about where a comment ends.
pub(super) fn prepare_text(text: &str) -> Result<String, ParseError> {
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    let mut prepared = String::with_capacity(text.len());
    let mut statement = Statement::default();
    let mut rest = text;
    while !rest.is_empty() {
        let (token, after) = rest.split_at(token_length(rest).map_err(|problem| {
            let line = 1 + text[..text.len() - rest.len()].matches('\n').count();
            ParseError::Invalid(format!("line {line}: {problem}"))
        })?);
        if token.starts_with("//") || token.starts_with("/*") {
            prepared.extend(token.chars().map(|c| if c == '\n' { c } else { ' ' }));
        } else {
            statement.add(token)?;
            push_ascii(&mut prepared, token);
        }
        rest = after;
    }
    Ok(prepared)
}

/// The strings, words and other characters of a prepared text.
pub(super) fn tokens(mut text: &str) -> Vec<&str> {
    let mut tokens = Vec::new();
    while !text.is_empty() {
        let (token, rest) = text.split_at(token_length(text).unwrap_or(text.len()));
        tokens.push(token);
        text = rest;
    }
    tokens
}

/// Appends a token, with escapes for the characters of a string that are not ASCII. Unless it is optimized,
/// protox's lexer takes a stack frame for each of those.
fn push_ascii(prepared: &mut String, token: &str) {
    if token.is_ascii() || !token.starts_with(['"', '\'']) {
        return prepared.push_str(token);
    }
    for byte in token.bytes() {
        if byte.is_ascii() { prepared.push(byte.into()) } else { *prepared += &format!("\\x{byte:02x}") }
    }
}

/// The length of the comment, string, word or character that `text` starts with.
fn token_length(text: &str) -> Result<usize, &'static str> {
    let in_word = |byte: &u8| byte.is_ascii_alphanumeric() || *byte == b'_';
    match text.as_bytes() {
        [b'/', b'/', ..] => Ok(text.find('\n').unwrap_or(text.len())),
        [b'/', b'*', ..] => text[2..].find("*/").map(|end| end + 4).ok_or("the comment does not end"),
        [b'#', ..] => Err("a comment starts with //, not with #"),
        [quote @ (b'"' | b'\''), rest @ ..] => {
            let mut escaped = false;
            for (index, byte) in rest.iter().enumerate().take_while(|(_, byte)| **byte != b'\n') {
                if byte == quote && !escaped {
                    return Ok(index + 2);
                }
                escaped = *byte == b'\\' && !escaped;
            }
            Err("the string does not end on its line")
        }
        bytes @ [first, ..] if in_word(first) => Ok(bytes.iter().take_while(|byte| in_word(byte)).count()),
        _ => Ok(text.chars().next().map_or(0, char::len_utf8)),
    }
}

/// What the tokens so far say about the current statement.
#[derive(Default)]
struct Statement {
    depth: usize,
    /// The dots since the last token that cannot be in the name of an option.
    dots: usize,
    /// The number of ranges, after the word `extensions`.
    ranges: Option<usize>,
}

impl Statement {
    fn add(&mut self, token: &str) -> Result<(), ParseError> {
        match token {
            "{" | "[" | "<" => self.depth += 1,
            "}" | "]" | ">" => self.depth = self.depth.saturating_sub(1),
            "." => self.dots += 1,
            "=" => at_most(self.dots, MAX_NAME_DOTS, "dots in a name")?,
            "extensions" => self.ranges = Some(1),
            "," => self.ranges = self.ranges.map(|ranges| ranges + 1),
            _ if !token.starts_with(['"', '\'']) => at_most(token.len(), MAX_NAME_BYTES, "bytes in a name")?,
            _ => {}
        }
        if token == "[" {
            at_most(
                self.ranges.unwrap_or(0),
                MAX_RANGES_WITH_OPTIONS,
                "extension ranges that share options",
            )?;
        }
        if matches!(token, ";" | "=" | "{" | "[") {
            (self.dots, self.ranges) = (0, None);
        }
        at_most(self.depth, MAX_NESTING, "levels of nesting")
    }
}

/// Checks the parsed files of one schema before they are linked.
#[derive(Default)]
pub(super) struct Declarations {
    count: usize,
    public_imports: usize,
    /// The last part of the extended message's name, and the number, of each extension.
    extensions: BTreeSet<(String, i32)>,
}

impl Declarations {
    pub(super) fn add_file(&mut self, file: &FileDescriptorProto) -> Result<(), ParseError> {
        self.public_imports += file.public_dependency.len();
        at_most(self.public_imports, MAX_PUBLIC_IMPORTS, "public imports")?;
        self.add_scope(file.package(), &file.message_type, &file.enum_type, &file.extension)
    }

    fn add_scope(
        &mut self,
        scope: &str,
        messages: &[DescriptorProto],
        enums: &[EnumDescriptorProto],
        extensions: &[FieldDescriptorProto],
    ) -> Result<(), ParseError> {
        at_most(scope.len(), MAX_NAME_BYTES, "bytes in a name")?;
        self.count += messages.iter().map(|message| 1 + message.field.len()).sum::<usize>();
        self.count += enums.iter().map(|declared| 1 + declared.value.len()).sum::<usize>();
        at_most(self.count, MAX_DECLARATIONS, "messages, fields, enums and enum values")?;
        for extension in extensions {
            let extended = extension.extendee().rsplit('.').next().unwrap_or_default();
            if !self.extensions.insert((extended.to_owned(), extension.number())) {
                return invalid(
                    extended,
                    &format!("has two extensions with the number {}", extension.number()),
                );
            }
            at_most(self.extensions.len(), MAX_EXTENSIONS, "extensions")?;
        }
        for declared in enums {
            let ranges = declared.reserved_range.iter().map(|range| (range.start(), range.end()));
            check_ranges(declared.name(), ranges.collect())?;
        }
        for message in messages {
            let name = join(scope, message.name());
            check_message(&name, message)?;
            self.add_scope(&name, &message.nested_type, &message.enum_type, &message.extension)?;
        }
        Ok(())
    }
}

fn check_message(name: &str, message: &DescriptorProto) -> Result<(), ParseError> {
    if name.starts_with("google.protobuf.") && name.ends_with("Options") {
        return invalid(name, "is built in, and only descriptor.proto may declare it");
    }
    let mut options = message.options.iter().flat_map(|options| &options.uninterpreted_option);
    let declares_entry = options.any(|option| {
        option.identifier_value() == "true" && option.name.iter().any(|part| part.name_part == "map_entry")
    });
    if declares_entry && !has_key_and_value(message) {
        return invalid(name, "is a map entry, so it needs exactly the fields key = 1 and value = 2");
    }
    let reserved = message.reserved_range.iter().map(|range| (range.start(), range.end() - 1));
    let extensions = message.extension_range.iter().map(|range| (range.start(), range.end() - 1));
    check_ranges(name, reserved.chain(extensions).collect())
}

fn has_key_and_value(entry: &DescriptorProto) -> bool {
    let [key, value] = &entry.field[..] else { return false };
    let is = |field: &FieldDescriptorProto, name: &str, number: i32| {
        (field.name(), field.number(), field.label()) == (name, number, Label::Optional)
            && field.oneof_index.is_none()
            && field.r#type() != Type::Group
    };
    let valid_key =
        key.type_name.is_none() && !matches!(key.r#type(), Type::Double | Type::Float | Type::Bytes);
    is(key, "key", 1) && is(value, "value", 2) && valid_key
}

/// Rejects inclusive ranges that overlap: prost-reflect would report each field once for each range.
fn check_ranges(name: &str, mut ranges: Vec<(i32, i32)>) -> Result<(), ParseError> {
    at_most(ranges.len(), MAX_RANGES, "reserved and extension ranges in one type")?;
    ranges.sort_unstable();
    if let Some((start, end)) = ranges.iter().find(|(start, end)| start > end) {
        return invalid(name, &format!("has the empty range {start} to {end}"));
    }
    match ranges.windows(2).find(|pair| pair[0].1 >= pair[1].0) {
        Some(pair) => invalid(name, &format!("has the number {} in two ranges", pair[1].0)),
        None => Ok(()),
    }
}

fn invalid(name: &str, problem: &str) -> Result<(), ParseError> {
    Err(ParseError::Invalid(format!("{} {problem}", shorten(name))))
}

#[cfg(test)]
#[path = "guard_test.rs"]
mod tests;

#[cfg(test)]
#[path = "guard_prop.rs"]
mod props;
