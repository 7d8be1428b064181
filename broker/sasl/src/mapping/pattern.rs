//! Java's regular expressions on regex-lite, which matches in linear time.
//!
//! A pattern either means what it means in Java or is rejected: a different match would give a client
//! another principal.

use super::replacement::Replacement;
use regex_lite::{Regex, RegexBuilder};

/// The most memory that one compiled pattern may use.
const COMPILED_BYTES_MAX: usize = 256 << 10;

/// What `.` matches in Java: everything but its five line terminators.
const JAVA_DOT: &str = "[^\n\r\u{85}\u{2028}\u{2029}]";

#[derive(Clone, Debug)]
pub(super) struct Pattern {
    anywhere: Regex,
    whole: Regex,
}

impl Pattern {
    pub fn compile(java: &str) -> Result<Pattern, String> {
        let unsupported = |problem: &str| format!("its pattern is invalid or not supported: {problem}");
        let build = |pattern: &str| {
            let regex = RegexBuilder::new(pattern).size_limit(COMPILED_BYTES_MAX).build();
            regex.map_err(|error| unsupported(&error.to_string()))
        };
        let pattern = translate(java).map_err(unsupported)?;
        Ok(Pattern { anywhere: build(&pattern)?, whole: build(&format!("^(?:{pattern})$"))? })
    }

    /// The name, if any, of each group. Group 0 is the whole match.
    pub fn group_names(&self) -> Vec<Option<&str>> {
        self.anywhere.capture_names().collect()
    }

    /// If the pattern matches all of `name`, replaces every match as Java's `replaceAll` does. That is what
    /// Kafka calls, so `(.*)` matches a second time, with the empty text at the end.
    pub fn replace(&self, name: &str, replacement: &Replacement) -> Option<String> {
        if !self.whole.is_match(name) {
            return None;
        }
        let (mut result, mut copied, mut from) = (String::new(), 0, 0);
        while from <= name.len()
            && let Some(captures) = self.anywhere.captures_at(name, from)
        {
            let found = captures.get(0).expect("group 0 is the match");
            result.push_str(&name[copied..found.start()]);
            replacement.append(&captures, &mut result);
            (copied, from) = (found.end(), found.end());
            if found.is_empty() {
                from += name[from..].chars().next().map_or(1, char::len_utf8);
            }
        }
        Some(result + &name[copied..])
    }
}

/// Rewrites or rejects the syntax that both libraries accept with different meanings. regex-lite itself
/// rejects look-around, backreferences and the intersection of classes.
fn translate(java: &str) -> Result<String, &'static str> {
    let mut pattern = String::new();
    let mut characters = java.chars();
    // The length of `pattern` after the opening bracket of the current class.
    let mut class_start = None;
    let mut after_quantifier = false;
    while let Some(character) = characters.next() {
        let rest = characters.as_str();
        let in_class = class_start.is_some();
        let follows_quantifier =
            std::mem::replace(&mut after_quantifier, !in_class && "*+?}".contains(character));
        match character {
            '\\' => match characters.next().ok_or("it ends with a backslash")? {
                literal @ ('<' | '>') => pattern.push(literal),
                'v' | 'b' | 'B' => return Err("\\v, \\b and \\B are not supported"),
                'p' | 'P' => return Err("POSIX and Unicode classes such as \\p{L} are not supported"),
                // In `[\w-.]`, Java takes the hyphen as a member. The backslash escapes it.
                class @ ('w' | 'W' | 'd' | 'D' | 's' | 'S') if in_class && rest[1..].starts_with('-') => {
                    pattern.extend(['\\', class, '\\']);
                }
                escaped => pattern.extend(['\\', escaped]),
            },
            '[' if in_class => return Err("nested character classes are not supported"),
            '[' => {
                pattern.push('[');
                class_start = Some(pattern.len());
            }
            ']' => {
                // A bracket at the start of a class is a member of it.
                class_start = class_start.filter(|start| matches!(&pattern[*start..], "" | "^"));
                pattern.push(']');
            }
            _ if in_class => pattern.push(character),
            '.' => pattern.push_str(JAVA_DOT),
            '+' if follows_quantifier => return Err("possessive quantifiers are not supported"),
            '(' if has_other_flags(rest) => return Err("the only supported flag is (?i)"),
            _ => pattern.push(character),
        }
    }
    Ok(pattern)
}

/// Whether the text after an opening parenthesis sets a flag other than `i`.
fn has_other_flags(group: &str) -> bool {
    let after_flags = group.strip_prefix('?').map(|flags| flags.trim_start_matches(['i', '-']));
    after_flags.is_some_and(|rest| rest.starts_with(|flag: char| flag.is_ascii_alphabetic()))
}
