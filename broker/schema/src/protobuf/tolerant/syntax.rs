//! Parses the syntax that the parsers of Confluent's registry and Karapace accept and protox does not: names
//! with hyphens or with a part that starts with a digit, a list as an option's value, defaults in proto3,
//! unknown escapes, and a `reserved` statement with both numbers and names.
//!
//! The text is rewritten to valid syntax with placeholders, which are replaced again after parsing.

use prost_reflect::prost_types::FileDescriptorProto;

use super::walk;
use crate::ParseError;
use crate::origin::Origin;
use crate::protobuf::{compile, guard};

/// The placeholder for a hyphen in a name.
const HYPHEN: &str = "Qx2dQ";

/// The prefix of a part of a name that starts with a digit.
const BEFORE_DIGIT: &str = "Qx00Q";

/// An option's value `[...]` is parsed as a message with this one field.
pub(in crate::protobuf) const LIST_KEY: &str = "Qx5bQ";

pub(super) fn parse(text: &str, origin: Origin) -> Result<FileDescriptorProto, ParseError> {
    let prepared = guard::prepare_text(text)?;
    if [HYPHEN, BEFORE_DIGIT, LIST_KEY].iter().any(|placeholder| prepared.contains(placeholder)) {
        return Err(ParseError::Invalid(
            "the schema is not valid, and has a name that prevents repairs".to_owned(),
        ));
    }
    let tokens = guard::tokens(&prepared);
    let mut file = compile::parse(&rewrite(&tokens, false)).or_else(|error| {
        let file = compile::parse(&rewrite(&tokens, true)).ok();
        file.filter(|file| origin == Origin::Stored || file.syntax() == "proto3").ok_or(error)
    })?;
    restore_names(&mut file);
    Ok(file)
}

/// With `hide_defaults`, a default becomes the undeclared option `(default)`, which protox does not check.
fn rewrite(tokens: &[&str], hide_defaults: bool) -> String {
    let is_word = |token: &str| token.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '_');
    let is_space = |token: &str| token.trim().is_empty();
    let (mut text, mut previous, mut in_name, mut list_depth) = (String::new(), "", false, 0usize);
    let mut in_reserved = false;
    for (index, &token) in tokens.iter().enumerate() {
        let rest = &tokens[index + 1..];
        let starts_with_digit = token.starts_with(|c: char| c.is_ascii_digit());
        let next = || rest.iter().copied().find(|next| !is_space(next)).unwrap_or_default();
        in_reserved = match token {
            "reserved" => matches!(previous, ";" | "{" | "}"),
            ";" | "=" | ":" | "{" | "}" | "[" => false,
            _ => in_reserved,
        };
        match token {
            "," if in_reserved && is_string(previous) != is_string(next()) => text.push_str("; reserved "),
            _ if is_string(token) => push_string(&mut text, token),
            "-" if in_name && rest.first().is_some_and(|next| is_word(next)) => text.push_str(HYPHEN),
            "default" if hide_defaults && matches!(previous, "[" | ",") && is_hideable_value(rest) => {
                text.push_str("(default)");
            }
            "[" if list_depth == 0 && previous == "=" => {
                list_depth = 1;
                text.extend(["{", LIST_KEY, ":["]);
            }
            "[" | "]" if list_depth > 0 => {
                list_depth = if token == "[" { list_depth + 1 } else { list_depth - 1 };
                text.extend([token, if list_depth == 0 { "}" } else { "" }]);
            }
            _ if in_name && starts_with_digit && previous == "." => text.extend([BEFORE_DIGIT, token]),
            _ => text.push_str(token),
        }
        in_name = if is_word(token) {
            in_name || !starts_with_digit
        } else {
            in_name && matches!(token, "." | "-")
        };
        if !is_space(token) {
            previous = token;
        }
    }
    text
}

/// Whether the tokens start with `=` and a value that a custom option may have. Only a default may be `-inf`.
fn is_hideable_value(tokens: &[&str]) -> bool {
    let start: Vec<_> = tokens.iter().copied().filter(|token| !token.trim().is_empty()).take(3).collect();
    start.first() == Some(&"=") && !matches!(start[..], [_, "-", "inf" | "nan"])
}

fn is_string(token: &str) -> bool {
    token.starts_with(['"', '\''])
}

/// Appends a string. A backslash that starts no escape stands for itself, because Karapace stores a pattern
/// such as `\d` without escaping it.
fn push_string(text: &mut String, literal: &str) {
    let mut characters = literal.chars();
    while let Some(character) = characters.next() {
        text.push(character);
        if character == '\\'
            && let Some(escaped) = characters.next()
        {
            if !"abfnrtvxXuU01234567?\\'\"".contains(escaped) {
                text.push('\\');
            }
            text.push(escaped);
        }
    }
}

/// `text` without the placeholders in names.
pub(super) fn restore(text: &str) -> String {
    text.replace(HYPHEN, "-").replace(BEFORE_DIGIT, "")
}

fn restore_names(file: &mut FileDescriptorProto) {
    let restore_name = |name: &mut Option<String>| *name = name.as_deref().map(restore);
    restore_name(&mut file.package);
    walk::type_names(file, &mut |_, name| *name = restore(name));
    walk::scopes(file, &mut |scope| {
        scope.messages.iter_mut().for_each(|message| restore_name(&mut message.name));
        for field in scope.fields.iter_mut().chain(scope.extensions.iter_mut()) {
            restore_name(&mut field.name);
            restore_name(&mut field.json_name);
        }
        for declared in scope.enums.iter_mut() {
            restore_name(&mut declared.name);
            declared.value.iter_mut().for_each(|value| restore_name(&mut value.name));
        }
    });
}
